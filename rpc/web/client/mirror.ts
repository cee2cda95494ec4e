import { create } from "@bufbuild/protobuf";
import { getMessages, listMessages, listThreads } from "./calls.ts";
import type { Client, Subscription } from "./client.ts";
import { reason } from "./errors.ts";
import type { Account, Presence } from "./gen/chat/v1/account_pb.ts";
import type { Event, Signal } from "./gen/chat/v1/event_pb.ts";
import type { Message } from "./gen/chat/v1/message_pb.ts";
import { MemberRole, NotificationSettingsSchema, type NotificationSettings, type Room } from "./gen/chat/v1/room_pb.ts";
import {
  canRead,
  hasEvents,
  hasSameAccess,
  insertMessages,
  mayChangeCounts,
  parseThreadKey,
  roomKey,
  threadKey,
  withMarker,
  withMessage,
  type MirroredRoom,
  type OutgoingMessage,
} from "./mirroredroom.ts";
import { Outbox, type Draft, type DraftMentions } from "./outbox.ts";
import { ProfileCache } from "./profiles.ts";
import { repeat } from "./repeat.ts";
import { RoomStore } from "./roomstore.ts";
import { TypingTracker } from "./typing.ts";

/** Rooms with more members than this have no signals. */
const maxSignalMembers = 100;

/**
 * The number of new messages that a room may receive before the mirror drops
 * older messages that the reader has loaded.
 */
const maxNewMessages = 500;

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

/** MirrorOptions configures a {@link Mirror}. */
export interface MirrorOptions {
  /** The name of the user who is logged in, as in Account.name. */
  user: string;

  /**
   * The number of messages that the mirror keeps of a room that nobody has
   * opened. It is also the number of messages that {@link Mirror.loadEarlier}
   * reads. The default is 50.
   */
  recent?: number;

  /**
   * The number of rooms that the mirror loads at the start, and with each call
   * of {@link Mirror.loadRooms}. The default is 50, and the maximum 500.
   */
  rooms?: number;

  /**
   * The place where the mirror stores unsent messages, so that it can send them
   * after a reload of the page. Without a storage, a reload loses them. Use
   * sessionStorage, because the tabs would overwrite each other's messages in
   * localStorage.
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

  /** The running calls of loadEarlier, by key. */
  #earlier = new Map<string, Promise<void>>();

  /**
   * The constructor subscribes to the events of the client's session, and
   * starts to load the rooms. Call {@link close} to end the subscription.
   */
  constructor(client: Client, o: MirrorOptions) {
    const { signal } = this.#closed;
    this.#client = client;
    this.user = o.user;
    this.#recent = o.recent || 50;
    this.#pageSize = o.rooms || 50;
    this.#outbox = new Outbox(client, { ...o, signal, onChange: (key, sent) => this.#updateOutgoing(key, sent) });
    this.#store = new RoomStore(this.#outbox);
    this.#typing = new TypingTracker(client, (roomId, typing) => this.#publish(roomId, { typing }));
    this.#profiles = new ProfileCache(client, () => this.#notify());
    this.#events = client.events({
      signal,
      onLive: (live) => this.#setLive(live),
      onError: (err) => this.#setError(err),
      onSignal: (s) => this.#applySignal(s),
      onStream: () => this.#loadReadMarkers(this.#store.watched),
    });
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
   * RoomService.GetUnreadCount also counts the messages of the other active
   * rooms.
   */
  get rooms(): readonly MirroredRoom[] {
    return this.#store.rooms;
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
      for (const room of page.rooms) if (!this.get(room.id)) this.#store.setRoom(room, true);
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
   * reactions in the thread appear only then, or after {@link refresh}. An
   * archived room has no events either, until a new message makes it active.
   */
  watch(key: string): () => void {
    key = this.#store.toKey(key);
    this.#store.watched.push(key);
    if (this.#store.addThread(key)) this.#reload(key);
    const roomId = parseThreadKey(key)?.roomId ?? key;
    // The key may come from an address, so a refusal must not end the mirror.
    if (roomId && !this.get(roomId) && this.state !== "loading")
      void this.#exclusive(() => this.#repeatOptional(() => this.#loadRoom(roomId, true))).then(() => this.#notify());
    this.#loadReadMarkers([key]);
    this.#notify();
    let isWatching = true;
    return () => {
      if (isWatching) this.#store.watched.splice(this.#store.watched.indexOf(key), 1);
      isWatching = false;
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
   * loadEarlier reads the next older messages of a room. If from is set, it
   * reads all messages from that sequence number on. Call loadEarlier when the
   * reader opens a room or scrolls up. It fails if the cluster cannot be
   * reached for 30 seconds.
   */
  loadEarlier(key: string, from?: bigint): Promise<void> {
    key = this.#store.toKey(key);
    const running = this.#earlier.get(key);
    if (running) return from ? running.then(() => this.loadEarlier(key, from)) : running;
    const load = this.#exclusive(() => this.#loadEarlier(key, from)).finally(() => this.#earlier.delete(key));
    this.#earlier.set(key, load);
    return load;
  }

  /**
   * markRead moves the read marker of the user to the last message of a room.
   * The copy changes at once, and the cluster receives the marker about a
   * second later.
   */
  markRead(key: string) {
    const room = this.get(key)?.room;
    if (!room || (room.readSeq >= room.lastSeq && !room.unread)) return;
    if (!this.#store.markers.has(room.id)) setTimeout(() => this.#sendMarker(room.id), markerDelay);
    this.#store.markers.set(room.id, room.lastSeq);
    this.#publish(key, { room: withMarker(room, room.lastSeq) });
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
      this.#store.setRoom(room!, false);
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
   * {@link MirroredRoom.outgoing} at once. The mirror repeats it under one
   * operation ID until the cluster accepts or refuses it. send throws an error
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

  /** resend sends a refused message again, with a new operation ID. */
  resend(m: OutgoingMessage) {
    this.#outbox.resend(m);
  }

  /** discard removes a refused message from {@link MirroredRoom.outgoing}. */
  discard(m: OutgoingMessage) {
    this.#outbox.discard(m);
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
   * An answer of the cluster could overwrite the effect of a newer event. To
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
    if (this.state !== "loading") this.#setState(live ? "live" : "lost");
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
      case "messagesHidden": {
        const { roomId, seqs } = kind.value;
        this.#store.update(roomId, { messages: this.get(roomId)?.messages.filter((m) => !seqs.includes(m.seq)) });
        for (const seq of seqs) this.#store.update(threadKey({ roomId, seq }), { root: undefined });
        return this.#reload(roomId);
      }
      case "markerMoved": {
        const { roomId, seq } = kind.value;
        const room = this.get(roomId)?.room;
        if (!room) return;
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
        if (isOwn && member!.role === MemberRole.MEMBER) this.#store.update(roomId, { messages: [], complete: false });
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
    const all = insertMessages(r.messages, [m]);
    const messages = all.slice(-(this.#store.limits.get(key) ?? this.#recent));
    const complete = r.complete && messages.length === all.length;
    this.#store.update(key, {
      room: withMessage(r.room, m, this.user),
      outgoing: this.#outbox.get(key),
      messages,
      complete,
    });
    this.#typing.removeUser(m.roomId, m.sender);
    this.#moveReadMarker(key, m.sender, m.seq);
    // If the call fails, the reply is shown without the quoted text.
    if (m.replyTo) void this.#exclusive(() => this.#loadQuoted(key)).catch(() => {});
  }

  #replaceMessage(m: Message, reactions?: { user: string; keys: string[] }) {
    const r = this.get(m.roomId);
    if (!r) return;
    const thread = this.get(threadKey(m));
    const old = r.messages.find((o) => o.seq === m.seq);
    // A moderator may have removed a reaction of this user.
    const kept = (old ?? thread?.root)?.ownReactions.filter((key) => m.reactions.some((r) => r.key === key)) ?? [];
    m = { ...m, ownReactions: reactions?.user === this.user ? reactions.keys : kept };
    if (old) this.#store.update(r.key, { messages: insertMessages(r.messages, [m]) });
    else if (r.quoted.has(m.seq)) this.#store.update(r.key, { quoted: new Map(r.quoted).set(m.seq, m) });
    if (thread?.root) this.#store.update(thread.key, { root: m });
    if (thread && m.threadId) {
      this.#store.setThreadId(thread.key, m.threadId);
      this.refresh(thread.key);
    }
    if (mayChangeCounts(r.room, m, this.user, reactions?.user)) this.#reload(r.key);
  }

  #moveReadMarker(key: string, user: string, seq: bigint) {
    const markers = this.get(key)?.readMarkers;
    if (seq > (markers?.get(user) ?? seq)) this.#publish(key, { readMarkers: new Map(markers).set(user, seq) });
  }

  /**
   * #updateOutgoing copies the outgoing messages of a room from the outbox.
   * sent is a message that the cluster has accepted. It is added to the room
   * unless its event has arrived first.
   */
  #updateOutgoing(key: string, sent?: Message) {
    const r = this.get(key);
    if (!r) return this.#reload(key);
    if (sent && !r.messages.some((m) => m.seq === sent.seq)) {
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
      this.#repeat(() => this.#client.rooms.listRooms({ pageSize: Math.max(this.#pageSize, loaded.size) })),
      this.#repeatOptional(() => listThreads(this.#client, "")),
      this.#repeatOptional(() => accounts.getOwnAccount({})),
      this.#repeatOptional(() => accounts.listBlockedAccounts({})),
    ]);
    this.#account = own?.account;
    this.blocked = blocked?.users ?? [];
    for (const room of [...rooms, ...(threads ?? [])]) this.#store.setRoom(room, true);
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
        await this.#repeat(() =>
          parseThreadKey(key) ? this.#loadThread(key, withMessages) : this.#loadRoom(key, withMessages),
        );
      } catch (err) {
        if (!["NO_SUCH_ROOM", "NOT_MEMBER", "NO_SUCH_MESSAGE"].includes(reason(err))) throw err;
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
    const old = this.get(key);
    this.#store.setRoom(room, withMessages);
    const isShown = canRead(room) && this.#store.watched.includes(key);
    if (withMessages && isShown) await this.#repeatOptional(() => this.#reloadMessages(key));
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
    const followed = (await this.#repeatOptional(() => listThreads(this.#client, roomId))) ?? [];
    for (const thread of followed) this.#store.setRoom(thread, true);
    const others = this.#store.selectThreads(roomId).filter((r) => !followed.some((thread) => thread.id === r.room.id));
    for (const { key } of others) this.#reload(key);
    for (const key of this.#store.watched) if (parseThreadKey(key)?.roomId === roomId) this.#reload(key, true);
    await this.#loadRoots(roomId, this.#store.selectThreads(roomId));
  }

  /** #loadRoots reads the root messages of some threads of a room. */
  async #loadRoots(roomId: string, threads: MirroredRoom[]) {
    const seqs = threads.map((r) => r.room.threadRoot!.seq);
    for (const [seq, root] of (await this.#repeatOptional(() => getMessages(this.#client, roomId, seqs))) ?? []) {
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
    const { room, messages: old } = this.#require(key);
    const limit = Math.min(Number(room.lastSeq - (old[0]?.seq ?? room.lastSeq)) + 1, this.#store.limits.get(key) ?? 0);
    const { messages, complete } = await listMessages(this.#client, key, Math.max(limit, this.#recent), {});
    for (const m of messages) if (m.seq > (old.at(-1)?.seq ?? 0n)) this.#outbox.removeArrived(key, m);
    // These messages were sent during the call.
    const sent = this.get(key)?.messages.filter((m) => !old.includes(m)) ?? [];
    this.#store.update(key, {
      messages: insertMessages(sent, messages),
      complete,
      quoted: new Map(),
      outgoing: this.#outbox.get(key),
    });
    await this.#loadQuoted(key);
  }

  async #loadEarlier(key: string, from?: bigint) {
    const r = this.get(key);
    this.#store.limits.set(key, (r?.messages.length ?? 0) + maxNewMessages);
    if (!r || r.complete || (from && r.messages.length && r.messages[0].seq <= from)) return;
    const range = { beforeSeq: r.messages[0]?.seq, afterSeq: from ? from - 1n : 0n };
    const loaded = await listMessages(this.#client, key, from ? Infinity : this.#recent, range);
    // The room may have gained a sent message during the call.
    const now = this.get(key)?.messages ?? [];
    if (r.messages.length && !now.length) return; // the thread was removed
    const messages = insertMessages(now, loaded.messages);
    this.#store.limits.set(key, messages.length + maxNewMessages);
    this.#store.update(key, { messages, complete: loaded.complete });
    await this.#loadQuoted(key);
    this.#notify();
  }

  /**
   * #loadQuoted reads the older messages to which the loaded messages of a room
   * reply.
   */
  async #loadQuoted(key: string) {
    const r = this.get(key);
    if (!r) return;
    const known = new Set([0n, ...r.quoted.keys(), ...r.messages.map((m) => m.seq)]);
    const seqs = [...new Set(r.messages.map((m) => m.replyTo))].filter((seq) => !known.has(seq));
    if (!seqs.length) return;
    const found = await getMessages(this.#client, r.messages[0].roomId, seqs);
    this.#publish(key, { quoted: new Map([...r.quoted, ...found]) });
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
      const page = room.members <= maxSignalMembers ? await this.#repeatOptional(list) : undefined;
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

  #repeat<T>(call: () => Promise<T>): Promise<T> {
    return repeat(this.#closed.signal, call);
  }

  /**
   * #repeatOptional is #repeat for data without which the mirror still works.
   * It returns undefined if the call is refused, for example by the host
   * program.
   */
  #repeatOptional<T>(call: () => Promise<T>): Promise<T | undefined> {
    return this.#repeat(call).catch(() => undefined);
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
