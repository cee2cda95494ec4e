import type { Event } from "../../gen/raftchat/v1/event_pb.ts";
import type { Message } from "../../gen/raftchat/v1/message_pb.ts";
import type { Room } from "../../gen/raftchat/v1/room_pb.ts";
import {
  compareRooms,
  createMirroredRoom,
  createThread,
  hasEvents,
  hasSameAccess,
  heldMessages,
  initialMessages,
  keepQuoted,
  maxSignalMembers,
  parseThreadKey,
  roomKey,
  threadKey,
  withPendingMarker,
  type MirroredMessage,
  type MirroredRoom,
  type OutgoingMessage,
} from "./mirroredroom.ts";
import type { OutboxViews } from "./outboxviews.ts";
import { collapseRuns } from "./runs.ts";

/**
 * RoomStore holds the rooms and threads of a Mirror by MirroredRoom.key, and
 * the listeners of the mirror. Only notify and publish call the listeners. The
 * store makes no calls to the cluster.
 */
export class RoomStore {
  /** The name of the user whose rooms these are. */
  readonly user: string;

  /**
   * The keys of the watched rooms, once for each active call of Mirror.watch.
   */
  readonly watched: string[] = [];

  /** The keys of the rooms whose window a reader has moved. */
  readonly opened = new Set<string>();

  /** The keys of the threads whose root messages the program has asked for. */
  readonly wantedRoots = new Set<string>();

  /**
   * The user's own read markers that the cluster may not have yet, by Room.id.
   */
  readonly markers = new Map<string, bigint>();

  /** collapse returns consecutive messages in the form that a window holds. */
  readonly collapse: (messages: readonly MirroredMessage[]) => readonly MirroredMessage[];

  #rooms = new Map<string, MirroredRoom>();
  #threadKeys = new Map<string, string>(); // by Room.id
  #lost = new Set<string>(); // the keys of removed rooms with outgoing messages
  #sorted: { rooms?: readonly MirroredRoom[]; threads?: readonly MirroredRoom[] } = {};
  #outbox: OutboxViews;
  #listeners = new Set<(event?: Event) => void>();
  #onMessages: (messages: Message[]) => void;

  /** onMessages receives the messages of a room after each of its changes. */
  constructor(user: string, outbox: OutboxViews, onMessages: (messages: Message[]) => void, collapsesRuns = false) {
    this.user = user;
    this.collapse = collapsesRuns ? collapseRuns : (messages) => messages;
    this.#outbox = outbox;
    this.#onMessages = onMessages;
  }

  subscribe(listener: (event?: Event) => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  notify(event?: Event) {
    for (const listener of this.#listeners) listener(event);
  }

  /** publish changes a room and calls the listeners. */
  publish(key: string, change: Partial<MirroredRoom>) {
    this.update(key, change);
    this.notify();
  }

  get rooms(): readonly MirroredRoom[] {
    this.#sorted.rooms ??= this.#select((room) => !room.threadRoot && hasEvents(room)).sort(compareRooms);
    return this.#sorted.rooms;
  }

  get threads(): readonly MirroredRoom[] {
    this.#sorted.threads ??= this.#select((room) => !!room.threadRoot && hasEvents(room)).sort(compareRooms);
    return this.#sorted.threads;
  }

  get(keyOrId: string): MirroredRoom | undefined {
    return this.#rooms.get(this.toKey(keyOrId));
  }

  /** isLarge implements Mirror.isLarge. */
  isLarge(key: string): boolean {
    const room = this.get(key)?.room;
    if (room?.threadRoot) return this.isLarge(room.threadRoot.roomId);
    return !!room && room.members > maxSignalMembers;
  }

  listMessages(): Message[] {
    return [...this.#rooms.values()].flatMap(heldMessages);
  }

  /** require is like get, but throws an error if the room is missing. */
  require(key: string): MirroredRoom {
    const r = this.get(key);
    if (!r) throw new Error(`the mirror of ${this.user} has no room "${key}"; see Mirror.rooms and Mirror.state`);
    return r;
  }

  /**
   * setRoom stores a room as the cluster has returned it. hasStaleMessages says
   * that the mirror may have missed events. The room then drops its old
   * messages, unless the program watches the room.
   */
  setRoom(room: Room, hasStaleMessages: boolean) {
    const key = roomKey(room);
    room = withPendingMarker(room, this.markers.get(room.id) ?? 0n);
    if (room.threadRoot) this.#threadKeys.set(room.id, key);

    const old = this.get(key);
    if (!old) {
      this.#add(createMirroredRoom(room));
    } else if (!hasSameAccess(old.room, room) || (hasStaleMessages && !this.watched.includes(key))) {
      this.update(key, { room, ...initialMessages(room) });
    } else {
      // The messages before firstSeq have expired.
      const messages = old.messages.filter((m) => m.seq >= room.firstSeq);
      const isExpired = !messages.length && !(hasStaleMessages && old.current);
      this.update(key, { room, ...(isExpired ? initialMessages(room) : { messages, last: room.lastMessage }) });
      if (old.room.firstSeq !== room.firstSeq) this.forgetQuoted(key, (seq) => seq < room.firstSeq);
    }

    this.removeIfUnused(key);
  }

  /**
   * addThread adds an empty thread if the mirror has the room of the thread,
   * but not the thread itself. It returns whether it has added the thread.
   */
  addThread(key: string): boolean {
    const root = parseThreadKey(key);
    const parent = root && this.#rooms.get(root.roomId);
    if (!parent || this.#rooms.has(key)) return false;
    this.#add(createThread(parent, root.seq));
    return true;
  }

  /**
   * setThreadId sets the ID of a thread that was added before its first reply.
   */
  setThreadId(key: string, id: string) {
    const room = this.get(key)?.room;
    if (!room?.threadRoot) return;
    this.#threadKeys.set(id, key);
    if (!room.id) this.update(key, { room: { ...room, id } });
  }

  #add(r: MirroredRoom) {
    this.#lost.delete(r.key);
    this.#set({ ...r, outgoing: this.#outbox.outgoing(r.key) });
  }

  #set(r: MirroredRoom) {
    this.#rooms.set(r.key, r);
    this.#sorted = {};
    this.#onMessages(heldMessages(r));
  }

  /** update changes a room if the mirror has it. */
  update(key: string, change: Partial<MirroredRoom>) {
    const r = this.get(key);
    if (!r) return;

    const next = { ...r, ...change };
    // An empty window has no place from which a reader could move on.
    if (!next.current && !next.messages.length)
      Object.assign(next, initialMessages({ ...next.room, lastMessage: next.last }));

    // A run whose first message has left the window has to be counted again.
    if (next.messages[0]?.deletedRun) {
      const [end, ...later] = next.messages;
      next.messages = [{ ...end, deletedRun: undefined }, ...later];
      next.complete = false;
    }

    if (change.messages) {
      next.messages = this.collapse(next.messages);
      next.quoted = change.quoted ?? keepQuoted(r, next.messages, change.messages);
    }
    if (next.current) next.last = next.messages.at(-1);

    this.#set(next);
  }

  /**
   * changeMessage passes each copy of a message to change, and stores the
   * result. A message can be in the window, the last one, quoted, and the root
   * of a thread. The copies may have been read at different times.
   */
  changeMessage(id: { roomId: string; seq: bigint }, change: (m: Message) => Message) {
    const { roomId, seq } = id;
    const r = this.get(roomId);
    const quoted = r?.quoted.get(seq);
    const root = this.get(threadKey(id))?.root;
    const changeInWindow = (m: MirroredMessage) =>
      m.deletedRun ? { ...change(m), deletedRun: m.deletedRun } : change(m);

    if (r?.messages.some((m) => m.seq === seq))
      this.update(roomId, { messages: r.messages.map((m) => (m.seq === seq ? changeInWindow(m) : m)) });
    else if (quoted) this.update(roomId, { quoted: new Map(r!.quoted).set(seq, change(quoted)) });
    if (r?.last?.seq === seq) this.update(roomId, { last: change(r.last) });
    if (root) this.update(threadKey(id), { root: change(root) });
  }

  /** forgetQuoted hides the quoted messages that the user can no longer read. */
  forgetQuoted(key: string, isGone: (seq: bigint) => boolean) {
    const quoted = [...(this.get(key)?.quoted ?? [])].map(([seq, m]) => [seq, isGone(seq) ? undefined : m] as const);
    this.update(key, { quoted: new Map(quoted) });
  }

  /** setArchived marks a room and its threads as archived. */
  setArchived(roomId: string) {
    const all = [...this.selectThreads(roomId), this.get(roomId)].filter((r) => !!r);
    for (const { key, room } of all) this.update(key, { room: { ...room, archived: true } });
    for (const { key } of all) this.removeIfUnused(key);
  }

  /**
   * removeIfUnused removes a room or thread for which the user receives no
   * events, unless it or one of its threads is watched or has outgoing
   * messages.
   */
  removeIfUnused(key: string) {
    const r = this.get(key);
    if (!r || hasEvents(r.room)) return;

    const isUsed = (k: string) => k === key || parseThreadKey(k)?.roomId === key;
    if (this.watched.some(isUsed)) return;
    if ([r, ...this.selectThreads(key)].some((r) => r.outgoing.length)) return;

    this.remove(key);
    if (r.room.threadRoot) this.removeIfUnused(r.room.threadRoot.roomId);
  }

  /**
   * remove leaves the outgoing messages in the outbox, because nobody else has
   * their texts.
   */
  remove(key: string) {
    for (const thread of this.selectThreads(key)) this.remove(thread.key);
    this.#threadKeys.delete(this.get(key)?.room.id ?? "");
    this.#rooms.delete(key);
    this.opened.delete(key);
    this.wantedRoots.delete(key);
    if (this.#outbox.outgoing(key).length) this.#lost.add(key);
    this.#sorted = {};
  }

  /** clear forgets all that is from the cluster, and the pending markers. */
  clear() {
    for (const key of this.#rooms.keys()) this.remove(key);
    this.markers.clear();
  }

  /** listStranded omits a room while one of its messages may still arrive. */
  listStranded(): OutgoingMessage[] {
    return [...this.#lost]
      .map((key) => this.#outbox.outgoing(key))
      .flatMap((messages) => (messages.every((m) => m.error) ? messages : []));
  }

  #select(match: (room: Room) => boolean): MirroredRoom[] {
    return [...this.#rooms.values()].filter((r) => match(r.room));
  }

  /** selectThreads returns the threads of one room or of all, including those that the user only watches. */
  selectThreads(roomId?: string): MirroredRoom[] {
    return this.#select(({ threadRoot }) => !!threadRoot && threadRoot.roomId === (roomId ?? threadRoot.roomId));
  }

  toKey(keyOrId: string): string {
    return this.#threadKeys.get(keyOrId) ?? keyOrId;
  }
}
