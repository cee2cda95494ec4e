import { create } from "@bufbuild/protobuf";
import { Badge } from "./badge.ts";
import { getMessages, listMessages, listThreads } from "./calls.ts";
import type { Client, Subscription } from "../api/client.ts";
import { isRejectedByHost, reason } from "../base/errors.ts";
import type { Account, Presence } from "../../gen/raftchat/v1/account_pb.ts";
import type { Event, MessageAppended, Signal } from "../../gen/raftchat/v1/event_pb.ts";
import { StreamState, type Message } from "../../gen/raftchat/v1/message_pb.ts";
import {
  MemberRole,
  NotificationSettingsSchema,
  type NotificationSettings,
  type Room,
} from "../../gen/raftchat/v1/room_pb.ts";
import {
  awaitsMessages,
  canRead,
  hasEvents,
  hasSameAccess,
  lacksLastMessage,
  mayChangeCounts,
  parseThreadKey,
  quotedSeqs,
  roomKey,
  threadKey,
  withAppended,
  withMarker,
  withMessage,
  withPartlyRead,
  type MirroredRoom,
  type OutgoingMessage,
} from "./mirroredroom.ts";
import { Outbox, type Draft, type DraftMentions } from "./outbox.ts";
import { ProfileCache } from "./profiles.ts";
import { retry } from "../base/retry.ts";
import { RoomStore } from "./roomstore.ts";
import type { FailoverTransport } from "../transport/transport.ts";
import { TypingTracker } from "./typing.ts";
import { contains, keepNewest, keepOldest, maxWindowSize, windowSize, withMessages } from "./window.ts";
import type { MessageWindow } from "./window.ts";

/** Rooms with more members than this have no signals. */
const maxSignalMembers = 100;

/**
 * The milliseconds for which the mirror waits before it reads a room again, so
 * that one call covers several changes.
 */
const reloadDelay = 50;

/**
 * The milliseconds for which the mirror waits before it sends a read marker,
 * because each marker is a write on all nodes.
 */
const markerDelay = 1000;

/** The milliseconds between two reads of a thread that nothing reports on. */
const pollInterval = 5000;

/** The milliseconds between two reads of a growing message without events. */
const openPollInterval = 1000;

/** MirrorOptions configures a {@link Mirror}. */
export interface MirrorOptions {
  /** The name of the user who is logged in, as in Account.name. */
  user: string;

  /**
   * The number of messages that the mirror keeps of a room that nobody has
   * opened. It is also the number of messages that {@link Mirror.loadEarlier}
   * reads. The default is 50, and the maximum 100.
   */
  recent?: number;

  /**
   * The number of rooms that the mirror loads at the start, and with each call
   * of {@link Mirror.loadRooms}. The default is 50, and the maximum 500.
   */
  rooms?: number;

  /**
   * The place where the mirror stores unsent messages, so that it can send them
   * after a reload of the page. Without a storage, a reload loses them. Tabs
   * can share localStorage: a message that one tab has left is sent once by the
   * next. Remove the item "chat outgoing USER" when the user logs out.
   */
  storage?: Pick<Storage, "getItem" | "setItem">;
}

/**
 * Mirror is a local copy of a user's rooms and threads, and of their newest
 * messages. The events and signals of the session keep the copy current.
 *
 *     const mirror = new Mirror(chat, { user: "alice" });
 *     mirror.subscribe(() => draw(mirror.rooms));
 *
 * The mirror starts with the rooms that have the newest messages. It adds each
 * other active room at its next event, or with {@link loadRooms}. It drops a
 * room that is archived, and reads the room again when it becomes active.
 *
 * The mirror never modifies an object that it has returned. It replaces the
 * object, as React and other frameworks expect:
 *
 *     const rooms = useSyncExternalStore(mirror.subscribe, () => mirror.rooms);
 *
 * If the program changes something with the client, such as the text of a
 * message, the change appears in the copy through its event. The name of a
 * deleted account remains in the copy until the mirror reads the room and its
 * messages again.
 */
export class Mirror {
  /** The name of the user; see {@link MirrorOptions.user}. */
  readonly user: string;

  /**
   * The state is "loading" until the rooms are known, and then "live". It is
   * "lost" while no node serves the subscription, and "ended" after the mirror
   * has stopped with an {@link error}.
   */
  state: "loading" | "live" | "lost" | "ended" = "loading";

  /**
   * The reason why the mirror has ended, such as the end of the session. While
   * the mirror is loading or lost, it is the last error of the subscription, if
   * there is one; see {@link EventOptions.onError}.
   */
  error?: unknown;

  /** The names of the users whom this user blocks, sorted. */
  blocked: readonly string[] = [];

  #client: Client;
  #recent: number;
  #pageSize: number; // MirrorOptions.rooms
  #nextPage = ""; // token of the rooms that are not loaded
  #closed = new AbortController();
  #listeners = new Set<(event?: Event) => void>();
  #events: Subscription;
  #outbox: Outbox;
  #store: RoomStore;
  #badge: Badge;
  #typing: TypingTracker;
  #profiles: ProfileCache;
  #account?: Account; // of the mirror's own user
  #presences = new Map<string, Presence | undefined>();
  #loading?: Promise<void>; // the first call of #loadAll

  /** The last task in the queue of #exclusive. */
  #lastTask: Promise<unknown> = Promise.resolve();

  /**
   * The rooms that have to be read again. The value says whether to read their
   * messages, too.
   */
  #stale = new Map<string, boolean>();

  /** The running calls of loadEarlier and loadLater, by direction and key. */
  #moves = new Map<string, Promise<void>>();

  /**
   * The constructor subscribes to the events of the client's session, and
   * starts to load the rooms. Call {@link close} to end the subscription.
   */
  constructor(client: Client, o: MirrorOptions) {
    const { signal } = this.#closed;
    this.#client = client;
    this.user = o.user;
    this.#recent = Math.min(o.recent || 50, windowSize / 2);
    this.#pageSize = o.rooms || 50;
    this.#outbox = new Outbox(client, { ...o, signal, onChange: (key, sent) => this.#updateOutgoing(key, sent) });
    this.#store = new RoomStore(this.#outbox);
    this.#badge = new Badge(client, this.#store, signal, () => this.#notify());
    this.#typing = new TypingTracker(client, (roomId, typing) => this.#publish(roomId, { typing }));
    this.#profiles = new ProfileCache(client, () => this.#notify());
    this.#events = client.events({
      signal,
      onLive: (live) => this.#setLive(live),
      onError: (err) => this.#setError(err),
      onSignal: (s) => this.#applySignal(s),
      onStream: () => this.#loadReadMarkers(this.#store.watched),
    });
    // A page that is closed or reloaded would lose the markers that still wait.
    const sendMarkers = () => document.hidden && [...this.#store.markers.keys()].forEach((id) => this.#sendMarker(id));
    globalThis.document?.addEventListener("visibilitychange", sendMarkers, { signal });
    // No event tells an invited user that the room is deleted.
    const { onMissingRoom } = client.transport as FailoverTransport;
    const check = (roomId: string) => this.get(roomId) && this.#reload(roomId);
    onMissingRoom.add(check);
    signal.addEventListener("abort", () => onMissingRoom.delete(check));
    void this.#run();
  }

  /**
   * subscribe calls the listener after each change of the copy. The argument of
   * the listener is the event that caused the change, if there is one. The
   * result of subscribe is a function that removes the listener.
   */
  readonly subscribe = (listener: (event?: Event) => void): (() => void) => {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  };

  /**
   * The active rooms of the user that are loaded, including the rooms to which
   * the user is invited. The room with the newest message is first.
   */
  get rooms(): readonly MirroredRoom[] {
    return this.#store.rooms;
  }

  /**
   * The number for a badge, from 0 to 100: the unread messages about which the
   * user wants to be told, in all active rooms and followed threads, including
   * those that are not loaded. See RoomService.GetUnreadCount.
   */
  get unread(): number {
    return this.#badge.count(this.hasMoreRooms);
  }

  /** Whether {@link loadRooms} may find further rooms. */
  get hasMoreRooms(): boolean {
    return this.#nextPage !== "";
  }

  /**
   * loadRooms adds the next page to {@link rooms}, for example when the user
   * scrolls down. It fails if the cluster cannot be reached for 30 seconds, and
   * may then be called again.
   */
  loadRooms(): Promise<void> {
    return this.#exclusive(async () => {
      if (!this.#nextPage) return;
      const page = await this.#client.rooms.listRooms({ pageSize: this.#pageSize, pageToken: this.#nextPage });
      this.#nextPage = page.nextPageToken;
      for (const room of page.rooms) if (!this.get(room.id)) this.#setRoom(room, true);
      this.#notify();
    });
  }

  /**
   * The threads that the user follows. The thread with the newest message is
   * first.
   */
  get threads(): readonly MirroredRoom[] {
    return this.#store.threads;
  }

  /**
   * get returns a room or a thread by its {@link MirroredRoom.key} or its
   * Room.id. It returns undefined if the mirror has no such room.
   */
  get(key: string): MirroredRoom | undefined {
    return this.#store.get(key);
  }

  /**
   * resolve returns the key in the mirror for the Room.key that the application
   * has given to a room, such as "order:4711". It waits while the cluster
   * cannot be reached, and fails with NO_SUCH_ROOM unless the user is a member.
   * Pass the result to {@link watch}, which loads the room.
   */
  async resolve(roomKey: string): Promise<string> {
    const loaded = this.rooms.find(({ room }) => room.key && room.key === roomKey);
    return loaded?.key ?? (await this.#retry(() => this.#client.rooms.getRoom({ roomKey }))).room!.id;
  }

  /**
   * profile returns the account of a user, or undefined until the account is
   * loaded.
   *
   * There are no events for the profiles of other users. So call profile
   * whenever the program draws a user: the mirror then reads the accounts that
   * are missing or older than five minutes. The account of the mirror's own
   * user is always current, and includes the privacy settings.
   *
   * Users choose displayName and avatarUri freely. Always show the unique name,
   * too, and load no pictures from foreign servers.
   */
  profile(user: string): Account | undefined {
    return user === this.user ? this.#account : this.#profiles.get(user);
  }

  /**
   * presence returns the last known presence of a user. It returns undefined
   * unless the user is in {@link watchPresence}, and a presence has arrived.
   */
  presence(user: string): Presence | undefined {
    return this.#presences.get(user);
  }

  /**
   * watchPresence replaces the set of users whose presence the mirror holds.
   * {@link Subscription.watchPresence} describes the limits.
   */
  watchPresence(users: Iterable<string>) {
    const presences = new Map([...users].map((user) => [user, this.presence(user)]));
    this.#events.watchPresence(presences.keys());
    this.#presences = presences;
  }

  /**
   * watch tells the mirror that the program shows a room or a thread. Call the
   * returned function when the program stops showing it.
   *
   * A watched room has {@link MirroredRoom.readMarkers}. A watched thread is in
   * the mirror even if the user does not follow it, or if it has no replies
   * yet. The mirror reads a watched room that it has not loaded. If the room is
   * archived, {@link get} returns it, but it is not in {@link rooms}.
   *
   * The user receives no events from a thread without following it. The mirror
   * reads such a thread again when a reply is added or deleted. Edits and
   * reactions in the thread appear only then, or after {@link refresh}. If
   * its root has expired or is hidden, the mirror reads it every 5 seconds. An
   * archived room has no events either, until a new message makes it active.
   * In both, the mirror reads a message that is being streamed once a second.
   */
  watch(key: string): () => void {
    key = this.#store.toKey(key);
    this.#store.watched.push(key);
    if (this.#store.addThread(key)) this.#reload(key);
    const roomId = parseThreadKey(key)?.roomId ?? key;
    // The key may come from an address, so a rejection must not end the mirror.
    if (roomId && !this.get(roomId) && this.state !== "loading")
      void this.#exclusive(() => this.#retryOptional(() => this.#loadRoom(roomId, true))).then(() => this.#notify());
    this.#loadReadMarkers([key]);
    this.#notify();
    let isWatching = true;
    const poll = () => {
      if (!isWatching || this.#closed.signal.aborted) return;
      if (!this.get(key)?.root) this.refresh(key);
      setTimeout(poll, pollInterval);
    };
    if (roomId !== key) setTimeout(poll, pollInterval);
    const pollOpen = async () => {
      if (!isWatching || this.#closed.signal.aborted) return;
      await this.#reloadOpen(key);
      setTimeout(pollOpen, openPollInterval);
    };
    setTimeout(pollOpen, openPollInterval);
    return () => {
      if (isWatching) this.#store.watched.splice(this.#store.watched.indexOf(key), 1);
      isWatching = false;
      if (!this.#store.watched.includes(key)) this.#closeWindow(key);
      this.#store.removeIfUnused(key);
    };
  }

  /**
   * refresh reads an archived room again, or a thread that the user does not
   * follow. They have no events, so call refresh after the program has changed
   * one of their messages.
   */
  refresh(key: string) {
    const r = this.get(key);
    if (r && !hasEvents(r.room)) this.#reload(r.key, true);
  }

  /** close ends the subscription. The copy remains readable. */
  close() {
    this.#closed.abort();
  }

  /**
   * loadEarlier adds the next older messages to MirroredRoom.messages. Call it
   * when the reader opens a room or scrolls up. Above 200 messages, the window
   * drops its newest ones, and is no longer MirroredRoom.current.
   *
   * Like the other methods that move the window, it fails if the cluster cannot
   * be reached for 30 seconds, and may then be called again.
   */
  loadEarlier(key: string): Promise<void> {
    return this.#moveOnce("earlier", key, async ({ key, messages, complete }) => {
      if (complete) return;
      const page = await listMessages(this.#client, key, this.#recent, { beforeSeq: messages[0]?.seq });
      // During the call, the window may have gained a sent message. It may also
      // have lost its oldest ones, and the page would then leave a gap.
      const now = this.get(key);
      if (!now || (messages.length && messages[0].seq !== now.messages[0]?.seq)) return;
      return keepOldest({ ...withMessages(now, page.messages), complete: page.isAll }, windowSize);
    });
  }

  /**
   * loadLater adds the next newer messages to a window that is not current.
   * Above 200 messages, the window drops its oldest ones.
   */
  loadLater(key: string): Promise<void> {
    return this.#moveOnce("later", key, async (r) =>
      r.current ? undefined : keepNewest(await this.#readAfter(r.key, r, r.messages.at(-1)!.seq), windowSize),
    );
  }

  /**
   * loadAround moves the window to the message with a sequence number, such as
   * the first unread one, or to its neighbors if the user cannot read it.
   */
  loadAround(key: string, seq: bigint): Promise<void> {
    return this.#move(key, async (r) => {
      if (contains(r, seq)) return;
      const { messages, isAll } = await listMessages(this.#client, r.key, this.#recent, { beforeSeq: seq || 1n });
      return this.#readAfter(r.key, { messages, complete: isAll, current: false }, seq && seq - 1n);
    });
  }

  /**
   * loadNewest moves a window that is not current to the newest messages. If
   * the room has outgoing messages, the window shrinks to the last message
   * immediately, so that a program can show them below it without a connection.
   */
  loadNewest(key: string): Promise<void> {
    const old = this.get(key);
    if (old?.outgoing.length && !old.current) this.#publish(key, { messages: [] });
    return this.#move(key, async (r) => (r.current ? undefined : this.#readNewest(r.key, this.#recent)));
  }

  /**
   * markRead moves the read marker of the user forward to a message, by default
   * to the last one. The copy changes immediately, and the cluster receives the
   * marker about a second later.
   *
   * A window drops old messages only when it knows where the reader is: more
   * than 200 messages before a new marker. Without markers, it stops being
   * current at 300 messages.
   */
  markRead(key: string, seq?: bigint) {
    const r = this.get(key);
    if (!r) return;
    const { room } = r;
    // The last sequence numbers may belong to messages that the user cannot see.
    const isAll = seq === undefined || (!awaitsMessages(r) && seq >= (r.last?.seq ?? room.lastSeq));
    const marker = isAll ? room.lastSeq : seq;
    if (marker <= room.readSeq && !(isAll && room.unread)) return;
    if (!this.#store.markers.has(room.id)) setTimeout(() => this.#sendMarker(room.id), markerDelay);
    this.#store.markers.set(room.id, marker);
    this.#publish(key, {
      ...keepNewest(r, windowSize + r.messages.filter((m) => m.seq > marker).length),
      room: isAll ? withMarker(room, marker) : withPartlyRead(r, marker, this.user),
    });
  }

  /**
   * updateSettings changes some notification settings of a room, and keeps the
   * other settings. In a thread, the level NONE makes the user stop following
   * the thread, and any other level makes the user follow it. The errors are
   * those of RoomService.UpdateNotificationSettings.
   */
  updateSettings(key: string, change: Partial<NotificationSettings>): Promise<void> {
    return this.#exclusive(async () => {
      const { id: roomId, notificationSettings: old } = this.#require(key).room;
      // A read marker clears the mark, so a pending marker has to go first.
      if (change.markedUnread) await this.#sendMarker(roomId);
      const notificationSettings = { ...create(NotificationSettingsSchema, old), ...change };
      const { room } = await this.#client.rooms.updateNotificationSettings({ roomId, notificationSettings });
      this.#setRoom(room!, false);
      this.#notify();
    });
  }

  /**
   * sendTyping tells the other members that the user is typing. Call it for
   * each input, because it sends at most one signal in 3 seconds. It does
   * nothing in a room of more than 100 members.
   */
  sendTyping(key: string) {
    const room = this.get(key)?.room;
    if (room?.id && room.members <= maxSignalMembers) this.#typing.sendSignal(room.id);
  }

  /**
   * send sends a message to a room or a thread. The message appears in
   * {@link MirroredRoom.outgoing} immediately. The mirror retries it under one
   * operation ID until the cluster accepts or rejects it. send throws an error
   * if the mirror does not have the room.
   *
   * mentions is a result of findRoomMentions. The message waits for it in
   * outgoing, and keeps the mentions of the draft if it rejects, or if the page
   * is reloaded first.
   */
  send(key: string, draft: Draft, mentions?: Promise<DraftMentions>) {
    this.#typing.cancelSignal();
    this.#outbox.send(this.#require(key).key, draft, mentions);
  }

  /** resend sends a rejected message again, with a new operation ID. */
  resend(m: OutgoingMessage) {
    this.#outbox.resend(m);
  }

  /** discard removes a rejected message from {@link MirroredRoom.outgoing}. */
  discard(m: OutgoingMessage) {
    this.#outbox.discard(m);
  }

  /**
   * listStranded returns the rejected messages whose room or thread the user
   * has lost. Show them to the user, and then {@link discard} them. Until then
   * they stay in the storage, and are in {@link MirroredRoom.outgoing} again if
   * the user regains the room.
   */
  listStranded(): OutgoingMessage[] {
    return this.#store.listStranded();
  }

  // The subscription

  async #run() {
    try {
      for await (const event of this.#events) {
        await this.#exclusive(() => this.#apply(event));
        this.#notify(event);
      }
    } catch (err) {
      this.#end(err);
    }
  }

  /**
   * #exclusive runs a task after the previous task has ended.
   *
   * A response from the cluster could overwrite the effect of a newer event. To
   * prevent that, both reading from the cluster and applying an event are
   * tasks. A read thus gets a state that includes all earlier events, and later
   * events change that state. Applying an event whose effect the state already
   * includes is harmless, because an event carries the current state of its
   * object.
   */
  #exclusive<T>(task: () => T | Promise<T>): Promise<T> {
    const result = this.#lastTask.then(task);
    this.#lastTask = result.catch(() => {});
    return result;
  }

  #setLive(live: boolean) {
    if (live && this.state !== "ended") this.error = undefined;
    // The rooms are read after the subscription has started, so that no change
    // is missing.
    if (live) this.#loading ??= this.#exclusive(() => this.#loadAll()).catch((err) => this.#end(err));
    if (this.state === "loading") return;
    this.#setState(live ? "live" : "lost");
    if (live) this.#outbox.restore(); // a tab may have closed without a connection
  }

  #setError(err: unknown) {
    if (this.#closed.signal.aborted) return;
    this.error = err;
    this.#notify();
  }

  #end(err: unknown) {
    if (this.#closed.signal.aborted) return;
    this.#closed.abort();
    this.error = err;
    this.#setState("ended");
  }

  #setState(state: Mirror["state"]) {
    if (state === this.state || this.state === "ended") return;
    this.state = state;
    this.#notify();
  }

  #notify(event?: Event) {
    for (const f of this.#listeners) f(event);
  }

  // Events and signals

  /**
   * #apply changes the copy according to an event. If the event does not
   * contain enough data for that, the mirror reads the room again.
   */
  #apply({ kind }: Event) {
    switch (kind.case) {
      case "message":
        return this.#addMessage(kind.value);
      case "messageChanged":
        return this.#replaceMessage(kind.value.message!, kind.value.userReactions);
      case "messageAppended":
        return this.#appendText(kind.value);
      case "messagesHidden": {
        const { roomId, seqs } = kind.value;
        const r = this.get(roomId);
        const isShown = (m?: Message) => !!m && !seqs.includes(m.seq);
        this.#store.update(roomId, { messages: r?.messages.filter(isShown), last: [r?.last].find(isShown) });
        this.#store.forgetQuoted(roomId, (seq) => seqs.includes(seq));
        for (const seq of seqs) this.#store.update(threadKey({ roomId, seq }), { root: undefined });
        return this.#reload(roomId);
      }
      case "markerMoved": {
        const { roomId, seq } = kind.value;
        const room = this.get(roomId)?.room;
        this.#badge.markerMoved();
        if (!room) return this.hasMoreRooms ? this.#reload(roomId) : undefined;
        if (seq > room.readSeq && seq >= room.lastSeq) this.#store.update(roomId, { room: withMarker(room, seq) });
        // Also a marker that stays clears the mentions that edits have added.
        else if (room.unread || seq > room.readSeq) this.#reload(roomId);
        return;
      }
      case "roomChanged":
        return this.#changeRoom(kind.value.room!, kind.value.imported);
      case "memberChanged": {
        const { roomId, member } = kind.value;
        // The user may have left the room and joined it again. The events
        // between never arrive, so the old messages may be stale. A user who
        // joins has the role MEMBER. With another role that case is rare, so
        // the old messages remain until the new messages are read.
        const isOwn = member!.name === this.user;
        if (isOwn && member!.role === MemberRole.MEMBER)
          this.#store.update(roomId, { messages: [], complete: false, current: true });
        // The number of members may have changed, too.
        return this.#reload(roomId, isOwn);
      }
      case "settingsChanged": {
        const { roomId, notificationSettings } = kind.value;
        const room = this.get(roomId)?.room;
        // A user who begins to follow a thread has missed its events.
        if (!room || room.threadRoot) return this.#reload(roomId, true);
        return this.#store.update(roomId, { room: { ...room, notificationSettings } });
      }
      case "archiveChanged": {
        // The room may have changed while it was archived.
        const { roomId, archived } = kind.value;
        if (!archived) return this.#reload(roomId, true);
        this.#store.setArchived(roomId);
        if (!this.get(roomId)) this.#stale.delete(roomId);
        return;
      }
      case "accountChanged":
        this.#account = kind.value;
        // New privacy settings may hide or show the read markers.
        return this.#loadReadMarkers(this.#store.watched);
      case "blocksChanged":
        return this.#loadAll();
    }
  }

  #applySignal({ kind }: Signal) {
    switch (kind.case) {
      case "presence":
        this.#presences.set(kind.value.user, kind.value);
        return this.#notify();
      case "userSignal":
        if (kind.value.name === "typing") this.#typing.addUser(kind.value.roomId, kind.value.user);
        return;
      case "readMarker":
        return void this.#exclusive(() => this.#moveReadMarker(kind.value.roomId, kind.value.user, kind.value.seq));
    }
  }

  /**
   * #changeRoom applies a change of the room itself. All members receive it at
   * the same time, so the mirror makes as few calls as possible.
   */
  #changeRoom(changed: Room, imported: boolean) {
    const room = this.get(changed.id)?.room;
    // Events were omitted for the messages that become readable.
    if (!room || imported || !room.rules?.hideHistory !== !changed.rules?.hideHistory)
      return this.#reload(changed.id, true);
    // Only the node knows the counts after messages have expired.
    if (room.firstSeq !== changed.firstSeq || changed.deleteTime) return this.#reload(changed.id);
    const { name, displayName, topic, avatarUri, data, rules, members } = changed;
    this.#store.update(room.id, { room: { ...room, name, displayName, topic, avatarUri, data, rules, members } });
    // The event may stand for the changes of members.
    this.#loadReadMarkers([room.id]);
  }

  #addMessage(m: Message) {
    const r = this.get(m.roomId);
    if (!r) return this.#reload(m.roomId, true);
    const { key } = r;
    this.#outbox.removeArrived(key, m);
    this.#store.update(key, {
      ...this.#withNewMessage(r, m),
      last: r.last && r.last.seq > m.seq ? r.last : m,
      room: withMessage(r.room, m, this.user),
      outgoing: this.#outbox.get(key),
    });
    this.#typing.removeUser(m.roomId, m.sender);
    this.#moveReadMarker(key, m.sender, m.seq);
    // If the call fails, the reply is shown without the quoted text.
    if (m.replyTo) void this.#exclusive(() => this.#loadQuoted(key)).catch(() => {});
  }

  /**
   * #withNewMessage returns the window after a new message. A reader may be
   * looking at its oldest messages, so only their own message displaces those.
   */
  #withNewMessage(r: MirroredRoom, m: Message): MessageWindow {
    const fits = !r.messages.length || contains(r, m.seq);
    const all = withMessages(r, fits ? [m] : []);
    if (!this.#store.opened.has(r.key)) return keepNewest(all, this.#recent);
    return fits && m.sender === this.user ? keepNewest(all, windowSize) : keepOldest(all, maxWindowSize);
  }

  #replaceMessage(m: Message, reactions?: { user: string; keys: string[] }) {
    const r = this.get(m.roomId);
    if (!r) return;
    const thread = this.get(threadKey(m));
    const old = r.messages.find((o) => o.seq === m.seq);
    // A moderator may have removed a reaction of this user.
    const kept = (old ?? thread?.root)?.ownReactions.filter((key) => m.reactions.some((r) => r.key === key)) ?? [];
    m = { ...m, ownReactions: reactions?.user === this.user ? reactions.keys : kept };
    // A read can be newer than the event, and a reader must not lose words.
    const isOpen = m.streamState === StreamState.OPEN && !m.deleteTime;
    this.#store.changeMessage(m, ({ text }) => (isOpen && text.startsWith(m.text) ? { ...m, text } : m));
    if (thread && m.threadId) {
      this.#store.setThreadId(thread.key, m.threadId);
      this.refresh(thread.key);
    }
    if (mayChangeCounts(r.room, m, this.user, reactions?.user)) this.#reload(r.key);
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
    if (hasGap) return this.#reloadSome(appended.roomId, [appended.seq]);
  }

  #moveReadMarker(key: string, user: string, seq: bigint) {
    const markers = this.get(key)?.readMarkers;
    if (seq > (markers?.get(user) ?? seq)) this.#publish(key, { readMarkers: new Map(markers).set(user, seq) });
  }

  /**
   * #updateOutgoing copies the outgoing messages of a room from the outbox.
   * sent is a message that the cluster has accepted. It is added to the room
   * unless its event has arrived first, or it was accepted in an earlier visit.
   */
  #updateOutgoing(key: string, sent?: Message) {
    const r = this.get(key);
    if (!r) return this.#reload(key);
    if (sent && sent.seq > (r.last?.seq ?? 0n)) {
      this.#store.setThreadId(key, sent.roomId);
      this.#addMessage(sent);
    }
    this.#publish(key, { outgoing: this.#outbox.get(key) });
  }

  // Calls

  /**
   * #loadAll reads the first page of rooms and everything else that the mirror
   * holds. The mirror needs that at the start, and after a change of the
   * blocked users, which affects all rooms.
   */
  async #loadAll() {
    const { accounts } = this.#client;
    const loaded = new Set(this.rooms.map((r) => r.key));
    const [{ rooms, nextPageToken }, threads, own, blocked] = await Promise.all([
      this.#retry(() => this.#client.rooms.listRooms({ pageSize: Math.max(this.#pageSize, loaded.size) })),
      this.#retryOptional(() => listThreads(this.#client, "")),
      this.#retryOptional(() => accounts.getOwnAccount({})),
      this.#retryOptional(() => accounts.listBlockedAccounts({})),
    ]);
    this.#account = own?.account;
    this.blocked = blocked?.users ?? [];
    for (const room of [...rooms, ...(threads ?? [])]) this.#setRoom(room, true);
    this.#nextPage = nextPageToken;
    for (const { id } of rooms) loaded.delete(id);
    for (const key of [...loaded, ...this.#store.watched]) this.#reload(key, true);
    if (this.state === "loading") {
      this.#setState("live");
      this.#outbox.restore();
    }
    // The roots of the threads can wait. The delay lets the program load the
    // messages that it shows first.
    const parents = new Set(threads?.map((t) => t.threadRoot!.roomId));
    setTimeout(async () => {
      for (const id of parents) await this.#exclusive(() => this.#loadRoots(id, this.#store.selectThreads(id)));
    }, reloadDelay);
  }

  /**
   * #setRoom stores a room from a response. If the response lacks the last
   * message, #loadRoom searches for it later.
   */
  #setRoom(room: Room, hasStaleMessages: boolean) {
    this.#store.setRoom(room, hasStaleMessages);
    if (lacksLastMessage(room)) this.#reload(room.id);
  }

  /** #reload schedules a new read of a room after reloadDelay. */
  #reload(key: string, withMessages = false) {
    if (!this.#stale.size)
      setTimeout(() => this.#exclusive(() => this.#reloadAll()).catch((err) => this.#end(err)), reloadDelay);
    this.#stale.set(key, withMessages || !!this.#stale.get(key));
  }

  async #reloadAll() {
    // #stale may have a thread twice, under its key and under its ID.
    const stale = new Map<string, boolean>();
    for (const [keyOrId, withMessages] of this.#stale) {
      const key = this.#store.toKey(keyOrId);
      stale.set(key, withMessages || !!stale.get(key));
    }
    this.#stale.clear();
    for (const [key, withMessages] of stale) {
      try {
        await this.#retry(() =>
          parseThreadKey(key) ? this.#loadThread(key, withMessages) : this.#loadRoom(key, withMessages),
        );
      } catch (err) {
        const lost = ["NO_SUCH_ROOM", "NOT_MEMBER", "NO_SUCH_MESSAGE", "NOT_ALLOWED"];
        if (!lost.includes(reason(err)) && !isRejectedByHost(err)) throw err;
        this.#store.remove(this.#store.toKey(key));
      }
    }
    this.#notify();
  }

  /** #loadThread reads a thread whose ID may be unknown. */
  async #loadThread(key: string, withMessages: boolean) {
    const { roomId } = parseThreadKey(key)!;
    if (!this.get(roomId) && this.#store.watched.includes(key)) await this.#loadRoom(roomId, true);
    this.#store.addThread(key);
    let r = this.get(key);
    if (r && !r.room.id) await this.#loadRoots(r.room.threadRoot!.roomId, [r]);
    r = this.get(key);
    if (r && !r.room.id && !r.root) {
      // The root has expired or is hidden, but each reply has the ID, too.
      const [reply] = (await listMessages(this.#client, key, 1, {})).messages;
      if (reply) this.#store.setThreadId(key, reply.roomId);
      r = this.get(key);
    }
    if (r?.room.id) await this.#loadRoom(r.room.id, withMessages);
    else if (!r?.root) this.#store.remove(key);
  }

  async #loadRoom(roomId: string, withMessages: boolean) {
    const room = (await this.#client.rooms.getRoom({ roomId })).room!;
    const key = roomKey(room);
    if (lacksLastMessage(room)) {
      const list = () => listMessages(this.#client, key, 1, { beforeSeq: room.lastSeq + 1n });
      room.lastMessage = (await this.#retryOptional(list))?.messages[0];
    }
    const old = this.get(key);
    this.#store.setRoom(room, withMessages);
    const isShown = canRead(room) && this.#store.watched.includes(key);
    if (withMessages && isShown) await this.#retryOptional(() => this.#reloadMessages(key));
    if (room.threadRoot) {
      const r = this.get(key);
      if (r && !r.root) await this.#loadRoots(room.threadRoot.roomId, [r]);
      return;
    }
    if (room.archived) this.#store.setArchived(key);
    if (!this.get(key)) return;
    this.#loadReadMarkers([key]);
    // The user gains or loses threads together with a room or its history. No
    // events report that, so the threads are read again.
    if (withMessages || !old || !hasSameAccess(old.room, room) || old.room.firstSeq !== room.firstSeq)
      await this.#loadThreads(roomId);
  }

  /**
   * #loadThreads reads the threads that the user follows or watches in a room.
   */
  async #loadThreads(roomId: string) {
    const followed = (await this.#retryOptional(() => listThreads(this.#client, roomId))) ?? [];
    for (const thread of followed) this.#setRoom(thread, true);
    const others = this.#store.selectThreads(roomId).filter((r) => !followed.some((thread) => thread.id === r.room.id));
    for (const { key } of others) this.#reload(key);
    for (const key of this.#store.watched) if (parseThreadKey(key)?.roomId === roomId) this.#reload(key, true);
    await this.#loadRoots(roomId, this.#store.selectThreads(roomId));
  }

  /** #loadRoots reads the root messages of some threads of a room. */
  async #loadRoots(roomId: string, threads: MirroredRoom[]) {
    const seqs = threads.map((r) => r.room.threadRoot!.seq);
    for (const [seq, root] of (await this.#retryOptional(() => getMessages(this.#client, roomId, seqs))) ?? []) {
      this.#store.update(threadKey({ roomId, seq }), { root });
      if (root?.threadId) this.#store.setThreadId(threadKey(root), root.threadId);
    }
    this.#notify();
  }

  /**
   * #reloadMessages reads the messages of a room again. It replaces them in one
   * step, so that the reader keeps the scroll position.
   */
  async #reloadMessages(key: string) {
    const { room, messages: old, current } = this.#require(key);
    const first = old[0]?.seq ?? room.lastSeq;
    const span = this.#store.opened.has(key) ? Number(room.lastSeq - first) + 1 : 0;
    const window =
      current && span <= maxWindowSize
        ? await this.#readNewest(key, Math.max(span, this.#recent))
        : await this.#readAfter(key, { messages: [], complete: false, current }, first - 1n, old.length + this.#recent);
    for (const m of window.messages) if (m.seq > (old.at(-1)?.seq ?? 0n)) this.#outbox.removeArrived(key, m);
    this.#store.update(key, {
      ...keepOldest(window, maxWindowSize),
      // The window may have been current, and may not be so any more.
      ...(awaitsMessages(this.#require(key)) && { last: room.lastMessage }),
      quoted: new Map(),
      outgoing: this.#outbox.get(key),
    });
    await this.#loadQuoted(key);
  }

  /** #reloadOpen reads the growing messages of a room that has no events. */
  async #reloadOpen(key: string) {
    const r = this.get(key);
    if (!r || hasEvents(r.room)) return;
    const seqs = r.messages.filter((m) => m.streamState === StreamState.OPEN).map((m) => m.seq);
    if (seqs.length) await this.#exclusive(() => this.#reloadSome(r.room.id, seqs)).then(() => this.#notify());
  }

  /** #reloadSome reads some messages of a room again. */
  async #reloadSome(roomId: string, seqs: bigint[]) {
    const found = await this.#retryOptional(() => getMessages(this.#client, roomId, seqs));
    for (const m of found?.values() ?? []) if (m) this.#store.changeMessage(m, () => m);
  }

  /** #move replaces the window of a room by the result of read, if it has one. */
  #move(key: string, read: (r: MirroredRoom) => Promise<MessageWindow | undefined>): Promise<void> {
    return this.#exclusive(async () => {
      const r = this.get(key);
      if (!r) return;
      this.#store.opened.add(r.key);
      const window = await read(r);
      if (!window) return;
      this.#store.update(r.key, window);
      await this.#loadQuoted(r.key).finally(() => this.#notify());
    });
  }

  /** #moveOnce is #move for a call that each step of scrolling repeats. */
  #moveOnce(direction: string, key: string, read: (r: MirroredRoom) => Promise<MessageWindow | undefined>) {
    const id = `${direction} ${this.#store.toKey(key)}`;
    const move = this.#moves.get(id) ?? this.#move(key, read).finally(() => this.#moves.delete(id));
    this.#moves.set(id, move);
    return move;
  }

  /** #closeWindow frees the messages of a room that is no longer shown. */
  #closeWindow(key: string) {
    const r = this.get(key);
    if (!r || !this.#store.opened.delete(key)) return;
    this.#store.update(key, r.current ? keepNewest(r, this.#recent) : { messages: [] });
  }

  #readNewest(key: string, limit: number): Promise<MessageWindow> {
    return this.#read(key, async () => {
      const { messages, isAll } = await listMessages(this.#client, key, limit, {});
      return withMessages({ messages: [], complete: isAll, current: true }, messages);
    });
  }

  /** #readAfter returns a window with the messages that follow a number. */
  #readAfter(key: string, window: MessageWindow, afterSeq: bigint, limit = this.#recent): Promise<MessageWindow> {
    return this.#read(key, async () => {
      const { messages, isAll } = await listMessages(this.#client, key, limit, { afterSeq });
      return { ...withMessages(window, messages), current: isAll };
    });
  }

  /**
   * Events wait for a read, but receipts do not. So #read adds a message that
   * was sent during the call.
   */
  async #read(key: string, call: () => Promise<MessageWindow>): Promise<MessageWindow> {
    const before = this.get(key)?.last;
    const window = await call();
    const last = this.get(key)?.last;
    const isMissing = last && last !== before && window.current && last.seq > (window.messages.at(-1)?.seq ?? 0n);
    return isMissing ? withMessages(window, [last]) : window;
  }

  /**
   * #loadQuoted reads the older messages to which the loaded messages of a room
   * reply.
   */
  async #loadQuoted(key: string) {
    const r = this.get(key);
    if (!r) return;
    const seqs = [...quotedSeqs(r.messages)].filter((seq) => !r.quoted.has(seq));
    if (!seqs.length) return;
    const found = await getMessages(this.#client, r.messages[0].roomId, seqs);
    this.#publish(key, { quoted: new Map([...(this.get(key)?.quoted ?? []), ...found]) });
  }

  /**
   * #loadReadMarkers reads the read markers of the other members of watched
   * rooms. It waits for reloadDelay, so that the program can load the messages
   * first.
   */
  #loadReadMarkers(keys: string[]) {
    const load = async (roomId: string) => {
      const room = this.get(roomId)?.room;
      if (!room || room.threadRoot || !this.#store.watched.includes(roomId)) return;
      const list = () => this.#client.rooms.listMembers({ roomId, pageSize: maxSignalMembers });
      const page = room.members <= maxSignalMembers ? await this.#retryOptional(list) : undefined;
      const others = page?.members.filter(({ name }) => name && name !== this.user && !this.blocked.includes(name));
      this.#publish(roomId, { readMarkers: new Map(others?.map((m) => [m.name, m.readSeq])) });
    };
    for (const key of keys) setTimeout(() => this.#exclusive(() => load(key)), reloadDelay);
  }

  async #sendMarker(roomId: string) {
    const seq = this.#store.markers.get(roomId);
    if (!seq) return;
    // After a failure, the marker for the next message makes up for this one.
    await this.#client.messages.markRead({ roomId, seq }).catch(() => {});
    if (this.#store.markers.get(roomId) === seq) this.#store.markers.delete(roomId);
    else setTimeout(() => this.#sendMarker(roomId), markerDelay);
  }

  #retry<T>(call: () => Promise<T>): Promise<T> {
    return retry(this.#closed.signal, call);
  }

  /**
   * #retryOptional is #retry for data without which the mirror still works. It
   * returns undefined if the call is rejected, for example by the application.
   */
  #retryOptional<T>(call: () => Promise<T>): Promise<T | undefined> {
    return this.#retry(call).catch(() => undefined);
  }

  /** #publish changes a room and calls the listeners. */
  #publish(key: string, change: Partial<MirroredRoom>) {
    this.#store.update(key, change);
    this.#notify();
  }

  #require(key: string): MirroredRoom {
    const r = this.get(key);
    if (!r) throw new Error(`the mirror of ${this.user} has no room "${key}"; see Mirror.rooms and Mirror.state`);
    return r;
  }
}
