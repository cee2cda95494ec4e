import type {
  Event,
  MarkerMoved,
  MemberChanged,
  MessageAppended,
  MessagesHidden,
  RestrictionChanged,
  SettingsChanged,
} from "../../gen/raftchat/v1/event_pb.ts";
import { StreamState, type Message } from "../../gen/raftchat/v1/message_pb.ts";
import { MemberRole, type Room } from "../../gen/raftchat/v1/room_pb.ts";
import type { MemberMarkers } from "./membermarkers.ts";
import type { MessageLoader } from "./messageloader.ts";
import {
  hasAllAfter,
  hasEvents,
  hasReadUpTo,
  isMentioned,
  heldMessages,
  mayChangeCounts,
  namedUsers,
  threadKey,
  withAppended,
  withMarker,
  withMessage,
  withPartlyRead,
} from "./mirroredroom.ts";
import type { Outbox } from "./outbox.ts";
import type { ProfileCache } from "./profiles.ts";
import type { RoomLoader } from "./roomloader.ts";
import type { RoomStore } from "./roomstore.ts";
import { isInRun } from "./runs.ts";
import type { TypingTracker } from "./typing.ts";

/** Parts has what RoomEvents needs from MirrorParts. */
interface Parts {
  rooms: RoomLoader;
  messages: MessageLoader;
  memberMarkers: MemberMarkers;
  outbox: Outbox;
  typing: TypingTracker;
  profiles: ProfileCache;
}

/**
 * RoomEvents applies the events of rooms and messages to the store of a Mirror.
 * It makes no calls itself. If an event does not contain enough data, it asks a
 * loader to read the room or the message again. That read must be paced if all
 * members receive the event; see Pacer.
 */
export class RoomEvents {
  #store: RoomStore;
  #parts: Parts;

  constructor(store: RoomStore, parts: Parts) {
    this.#store = store;
    this.#parts = parts;
  }

  /** apply changes the store according to an event. Call it in a task. */
  async apply({ kind, quotedMessage, threadReply }: Event) {
    switch (kind.case) {
      case "message":
        await this.#awaitReceipt(kind.value.roomId, kind.value);
        return this.#addMessage(kind.value, quotedMessage);
      case "messageChanged":
        if (threadReply) await this.#awaitReceipt(threadKey(kind.value.message!), threadReply);
        this.#updateThread(kind.value.message!, threadReply);
        return this.#replaceMessage(kind.value.message!, kind.value.userReactions);
      case "messageAppended":
        return this.#appendText(kind.value);
      case "messagesHidden":
        return this.#hideMessages(kind.value);
      case "markerMoved":
        return this.#moveMarker(kind.value);
      case "roomChanged":
        return this.#changeRoom(kind.value.room!, kind.value.imported);
      case "memberChanged":
        return this.#changeMember(kind.value);
      case "settingsChanged":
        return this.#changeSettings(kind.value);
      case "archiveChanged":
        return this.#changeArchive(kind.value.roomId, kind.value.archived);
      case "restrictionChanged":
        return this.#changeRestriction(kind.value);
    }
  }

  #awaitReceipt(key: string, m: Message) {
    const r = this.#store.get(key);
    if (r && m.sender === this.#store.user && m.seq > (r.last?.seq ?? 0n))
      return this.#parts.outbox.awaitReceipt(r.key);
  }

  /**
   * updateOutgoing copies the outgoing messages of a room from the outbox.
   * sent is a message that the cluster has accepted. It is added to the room
   * unless its event has arrived first, or it was accepted in an earlier visit.
   */
  updateOutgoing(key: string, sent?: Message) {
    const r = this.#store.get(key);
    if (!r) return this.#parts.rooms.reload(key);

    if (sent && sent.seq > (r.last?.seq ?? 0n)) {
      this.#store.setThreadId(key, sent.roomId);
      // The events of the messages before it will not count any more.
      if (sent.keepsReadMarker && !hasReadUpTo(r.room, sent)) this.#parts.rooms.reloadPaced(sent.roomId);
      this.#store.update(key, { outgoing: this.#parts.outbox.views.outgoing(key) });
      this.#addMessage(sent);
    }
    this.#store.publish(key, { outgoing: this.#parts.outbox.views.outgoing(key) });
  }

  #addMessage(m: Message, quoted?: Message) {
    const r = this.#store.get(m.roomId);
    if (!r) return this.#parts.rooms.reload(m.roomId, true);

    const { key } = r;
    this.#store.update(key, {
      ...this.#parts.messages.withNewMessage(r, m),
      last: r.last && r.last.seq > m.seq ? r.last : m,
      room: withMessage(r.room, m, this.#store.user),
    });

    this.#parts.typing.removeUser(m.roomId, m.sender);
    if (!m.keepsReadMarker) this.#parts.memberMarkers.move(key, m.sender, m.seq);
    const parent = r.room.threadRoot?.roomId;
    if (parent && !this.#store.get(parent)) this.#parts.rooms.reload(parent); // for the badge
    if (m.replyTo) this.#parts.messages.addQuoted(m, quoted);
  }

  /**
   * #updateThread takes the change of a root message, which is the only event
   * for a thread that the user does not follow.
   */
  #updateThread(root: Message, reply?: Message) {
    const thread = this.#store.get(threadKey(root));
    if (!thread || !root.threadId) return;

    const { key } = thread;
    this.#store.setThreadId(key, root.threadId);
    if (hasEvents(thread.room)) return;

    if (reply && reply.seq > (thread.last?.seq ?? 0n)) {
      // Only followers have unread replies.
      this.#store.update(key, { room: withMarker(this.#store.require(key).room, reply.seq) });
      this.#addMessage(reply);
    }

    // Only a read finds edits and reactions. A deleted or missing reply has its
    // own topic, so that it need not wait for the next of those reads.
    const expectedReplies = (thread.root?.threadReplies ?? 0n) + (reply ? 1n : 0n);
    this.#parts.rooms.refreshPaced(key, root.threadReplies === expectedReplies ? "edits" : "replies");
  }

  #replaceMessage(m: Message, reactions?: { user: string; keys: string[] }) {
    const r = this.#store.get(m.roomId);
    if (!r) {
      if (m.revision && isMentioned(m, this.#store.user)) this.#parts.rooms.reload(m.roomId); // for the badge
      return;
    }

    const thread = this.#store.get(threadKey(m));
    const old = r.messages.find((o) => o.seq === m.seq);
    const hasLostSender = old?.sender && !m.sender;
    if (hasLostSender) this.#parts.profiles.expire(m.roomId, [old.sender]);

    // A moderator may have removed a reaction of this user.
    const kept = (old ?? thread?.root)?.ownReactions.filter((key) => m.reactions.some((r) => r.key === key)) ?? [];
    m = { ...m, ownReactions: reactions?.user === this.#store.user ? reactions.keys : kept };

    // A read can be newer than the event, and a reader must not lose words.
    const isOpen = m.streamState === StreamState.OPEN && !m.deleteTime;
    this.#store.changeMessage(m, ({ text }) => (isOpen && text.startsWith(m.text) ? { ...m, text } : m));

    // A reply splits the run of its root, and only a read can count the parts.
    if (m.deleteTime && m.threadReplies && isInRun(r.messages, m.seq)) this.#parts.rooms.reloadPaced(m.roomId, true);
    if (mayChangeCounts(r.room, m, this.#store.user, reactions?.user)) this.#parts.rooms.reloadPaced(m.roomId);
  }

  /**
   * #appendText adds text to a message that is being streamed. A copy that was
   * read after the event has the text already, or has even ended.
   */
  #appendText(appended: MessageAppended) {
    let hasGap = false;
    this.#store.changeMessage(appended, (m) => {
      const longer = m.streamState === StreamState.OPEN ? withAppended(m, appended) : m;
      hasGap ||= !longer;
      return longer ?? m;
    });

    if (hasGap) this.#parts.messages.reloadPaced(appended.roomId, [appended.seq]);
  }

  #hideMessages({ roomId, seqs }: MessagesHidden) {
    const messages = this.#store.get(roomId)?.messages ?? [];
    const shortensRun = seqs.some((seq) => isInRun(messages, seq));

    this.#dropMessages(roomId, (seq) => seqs.includes(seq));
    this.#parts.rooms.reload(roomId, shortensRun);
  }

  /** #dropMessages removes the messages that the user can no longer read. */
  #dropMessages(roomId: string, isGone: (seq: bigint) => boolean) {
    const r = this.#store.get(roomId);
    const isShown = (m?: Message) => !!m && !isGone(m.seq);
    this.#store.update(roomId, { messages: r?.messages.filter(isShown), last: [r?.last].find(isShown) });
    this.#store.forgetQuoted(roomId, isGone);

    for (const { key, root } of this.#store.selectThreads(roomId))
      if (root && isGone(root.seq)) this.#store.update(key, { root: undefined });
  }

  #moveMarker({ roomId, seq }: MarkerMoved) {
    const r = this.#store.get(roomId);
    if (!r) {
      if (this.#parts.rooms.hasNextPage) this.#parts.rooms.reload(roomId);
      return;
    }

    const { room } = r;
    const hasMoved = seq > room.readSeq;
    if (hasMoved && seq >= room.lastSeq) return this.#store.update(roomId, { room: withMarker(room, seq) });
    if (!hasMoved && !room.unread) return;

    const marker = hasMoved ? seq : room.readSeq;
    this.#store.update(roomId, { room: withPartlyRead(r, marker, this.#store.user) });
    // Only the node knows which of the mentions that edits have added remain.
    if (room.unreadMentions || !hasAllAfter(r, marker)) this.#parts.rooms.reloadPaced(roomId);
  }

  /**
   * #changeRoom applies a change of the room itself. All members receive it at
   * the same time, so the mirror makes as few calls as possible.
   */
  #changeRoom(changed: Room, imported: boolean) {
    const room = this.#store.get(changed.id)?.room;
    // Events were omitted for the messages that become readable.
    const togglesHistory = !room?.rules?.hideHistory !== !changed.rules?.hideHistory;
    if (!room || togglesHistory) return this.#parts.rooms.reload(changed.id, true);
    if (changed.deleteTime) return this.#parts.rooms.reload(changed.id);

    if (imported) this.#parts.rooms.reloadPaced(room.id, true);
    if (room.firstSeq !== changed.firstSeq) this.#expireMessages(changed);

    const { name, displayName, topic, avatarUri, avatarFromHost, data, rules, members, hidesAudience } = changed;
    const shared = { name, displayName, topic, avatarUri, avatarFromHost, data, rules, members, hidesAudience };
    this.#store.update(room.id, { room: { ...room, ...shared, keepsVersions: changed.keepsVersions } });

    // The event may stand for the changes of members.
    this.#parts.memberMarkers.reload([room.id]);
  }

  #expireMessages({ id, firstSeq }: Room) {
    this.#dropMessages(id, (seq) => seq < firstSeq);
    // Only the node knows the counts, and the threads that have remained.
    this.#parts.rooms.reloadPaced(id);
  }

  #changeMember({ roomId, member }: MemberChanged) {
    if (member!.role === MemberRole.NONE) this.#expireProfile(roomId, member!.name);

    // The event lacks the old role, so only the node knows the member count.
    if (member!.name !== this.#store.user) return this.#parts.rooms.reloadPaced(roomId);

    // The user may have left the room and joined it again. The events
    // between never arrive, so the old messages may be stale. A user who
    // joins has the role MEMBER. With another role that case is rare, so
    // the old messages remain until the new messages are read.
    if (member!.role === MemberRole.MEMBER)
      this.#store.update(roomId, { messages: [], complete: false, current: true });

    this.#parts.rooms.reload(roomId, true);
  }

  /**
   * #expireProfile takes a user who has left a room, which may be the only sign
   * of a deleted account. If the event has lost the name, it can be any user.
   */
  #expireProfile(roomId: string, user: string) {
    const r = this.#store.get(roomId);
    if (r) this.#parts.profiles.expire(roomId, user ? [user] : heldMessages(r).flatMap(namedUsers));
  }

  #changeSettings({ roomId, notificationSettings }: SettingsChanged) {
    const room = this.#store.get(roomId)?.room;
    // A user who begins to follow a thread has missed its events.
    if (!room || room.threadRoot) return this.#parts.rooms.reload(roomId, true);

    this.#store.update(roomId, { room: { ...room, notificationSettings } });
  }

  #changeRestriction({ roomId, restriction }: RestrictionChanged) {
    for (const r of [this.#store.get(roomId), ...this.#store.selectThreads(roomId)])
      if (r) this.#store.update(r.key, { room: { ...r.room, restriction } });
  }

  #changeArchive(roomId: string, archived: boolean) {
    // The room may have changed while it was archived.
    if (!archived) return this.#parts.rooms.reload(roomId, true);

    this.#store.setArchived(roomId);
    if (!this.#store.get(roomId)) this.#parts.rooms.cancelReload(roomId);
  }
}
