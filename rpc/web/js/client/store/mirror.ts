import type { Client } from "../api/client.ts";
import type { Account, Presence } from "../../gen/raftchat/v1/account_pb.ts";
import type { Event } from "../../gen/raftchat/v1/event_pb.ts";
import type { Message } from "../../gen/raftchat/v1/message_pb.ts";
import type { NotificationSettings } from "../../gen/raftchat/v1/room_pb.ts";
import { ChatError, reason } from "../base/errors.ts";
import { hasMoved, type Checkpoint } from "../transport/checkpoint.ts";
import type { Change, PendingChange } from "./changes.ts";
import { ClusterFollower } from "./follower.ts";
import { maxSignalMembers, parseThreadKey, type MirroredRoom, type OutgoingMessage } from "./mirroredroom.ts";
import type { MirrorOptions } from "./mirroroptions.ts";
import { MirrorParts } from "./mirrorparts.ts";
import type { Draft } from "./outbox.ts";
import type { Profile } from "./profiles.ts";
import type { DraftMentions } from "./sendcalls.ts";
import { watchRoom } from "./watch.ts";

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
 * {@link send} and {@link change} show what the user does at once, and store it
 * until the cluster has it. For a change that a dialog waits for, see Operation.
 * If the program changes something with the client, such as the topic of a
 * room, the change appears in the copy through its event. The name of a
 * deleted account remains in the copy until {@link profile} notices the deletion.
 *
 * After a restore of the cluster, the mirror reads everything again and keeps
 * its unsent messages; see {@link checkpoint} and {@link rollbacks}. After a move
 * to an unrelated cluster, all rooms have other keys, and the unsent messages are
 * in {@link listStranded}.
 */
export class Mirror {
  /** The tag keeps Vue from using a proxy, which would lack the private fields. */
  readonly [Symbol.toStringTag] = "Mirror";

  /** The name of the user; see {@link MirrorOptions.user}. */
  readonly user: string;

  /**
   * The state is "loading" until the rooms are known, "connecting" until a node
   * has accepted the subscription, and then "live". It is "lost" after a failure
   * of the connection, until a node serves the subscription again. It is "ended"
   * after the mirror has stopped with an {@link error}.
   */
  state: "loading" | "connecting" | "live" | "lost" | "ended" = "loading";

  /**
   * The reason why the mirror has ended, such as the end of the session. While
   * the mirror is loading or lost, it is the error of the last attempt, if there
   * is one; see {@link EventOptions.onError}.
   */
  error?: unknown;

  /** The current account of the user, including the privacy settings. */
  account?: Account;

  /** The names of the users whom this user blocks, sorted. */
  blocked: readonly string[] = [];

  /**
   * The number of restores that have lost messages of this copy, and of moves.
   * When it grows, discard the messages that the program has taken from the
   * mirror, because other messages may have their sequence numbers.
   */
  rollbacks = 0;

  #client: Client;
  #closed = new AbortController();
  #parts: MirrorParts;
  #follower: ClusterFollower;

  /**
   * The constructor starts to load the rooms, and subscribes to the events of
   * the client's session. Call {@link close} to end the subscription.
   */
  constructor(client: Client, o: MirrorOptions) {
    this.#client = client;
    this.user = o.user;
    this.#parts = new MirrorParts(client, o, this.#closed.signal, {
      isBlocked: (user) => this.blocked.includes(user),
      onMessages: (messages) => this.addProfiles(messages),
      onFailure: (err) => this.#follower.end(err),
    });
    this.#follower = new ClusterFollower(client, o, this.#closed, this.#parts, this);
  }

  /**
   * subscribe calls the listener after each change of the copy. The argument of
   * the listener is the event that caused the change, if there is one. The
   * result of subscribe is a function that removes the listener.
   */
  readonly subscribe = (listener: (event?: Event) => void): (() => void) => this.#parts.store.subscribe(listener);

  /**
   * The active rooms of the user that are loaded, including the rooms to which
   * the user is invited. The room with the newest message is first.
   */
  get rooms(): readonly MirroredRoom[] {
    return this.#parts.store.rooms;
  }

  /**
   * The number for a badge, from 0 to 100: the unread messages about which the
   * user wants to be told, in all active rooms and followed threads; see
   * RoomService.GetUnreadCount. Reading it adds the rooms that count to {@link rooms}.
   */
  get unread(): number {
    return this.#parts.countUnread();
  }

  /** Whether {@link loadRooms} may find further rooms. */
  get hasMoreRooms(): boolean {
    return this.#parts.rooms.hasNextPage;
  }

  /**
   * loadRooms adds the next page to {@link rooms}, for example when the user
   * scrolls down. It fails if the cluster cannot be reached for 30 seconds, and
   * may then be called again.
   */
  loadRooms(): Promise<void> {
    return this.#parts.rooms.loadNextPage();
  }

  /**
   * The threads that the user follows. The thread with the newest message is
   * first. Reading this property makes the mirror load the missing
   * {@link MirroredRoom.root} of each thread in the background.
   */
  get threads(): readonly MirroredRoom[] {
    this.requestRoots(this.#parts.store.threads);
    return this.#parts.store.threads;
  }

  /**
   * peekThreads returns {@link threads}, but loads no roots. The web components
   * show few of the threads, and pass those to requestRoots.
   *
   * @internal
   */
  peekThreads(): readonly MirroredRoom[] {
    return this.#parts.store.threads;
  }

  /**
   * requestRoots loads the missing roots of some threads in the background.
   *
   * @internal
   */
  requestRoots(threads: readonly MirroredRoom[]) {
    this.#parts.rooms.requestRoots(threads);
  }

  /**
   * get returns a room or a thread by its {@link MirroredRoom.key} or its
   * Room.id. It returns undefined if the mirror has no such room.
   */
  get(key: string): MirroredRoom | undefined {
    return this.#parts.store.get(key);
  }

  /**
   * The checkpoint of the sequence numbers in the copy. It is undefined while
   * the mirror is loading.
   *
   * After a restore, a new message can have the number of a lost one. Each call
   * of the client keeps the checkpoint of its start, and fails with
   * OTHER_CLUSTER instead of changing such a message. A program that keeps a
   * number for later also keeps the checkpoint, and passes it to atCheckpoint,
   * {@link send} or {@link hasSurvived}.
   */
  get checkpoint(): Checkpoint | undefined {
    return this.#follower.checkpoint;
  }

  /**
   * hasSurvived reports whether a sequence number in a room or a thread names
   * the same message as at a checkpoint. It is false if the user cannot read the
   * message. It makes a call, and waits while the cluster cannot be reached.
   */
  hasSurvived(checkpoint: Checkpoint, key: string, seq: bigint): Promise<boolean> {
    return this.#follower.hasSurvived(checkpoint, key, seq);
  }

  /**
   * checkRoom returns the rejection if a room does not exist for the user. It
   * makes a call, and waits while the cluster cannot be reached.
   *
   * @internal
   */
  async checkRoom(roomId: string): Promise<unknown> {
    try {
      await this.#parts.tasks.retry(() => this.#client.rooms.getRoom({ roomId }));
    } catch (err) {
      if (["NO_SUCH_ROOM", "NOT_MEMBER"].includes(reason(err))) return err;
    }
  }

  /**
   * resolve returns the key in the mirror for the Room.key that the application
   * has given to a room, such as "order:4711". It waits while the cluster
   * cannot be reached, and fails with NO_SUCH_ROOM unless the user is a member.
   * Pass the result to {@link watch}, which loads the room.
   */
  async resolve(roomKey: string): Promise<string> {
    const loaded = this.rooms.find(({ room }) => room.key && room.key === roomKey);
    if (loaded) return loaded.key;

    const { room } = await this.#parts.tasks.retry(() => this.#client.rooms.getRoom({ roomKey }));
    return room!.id;
  }

  /**
   * profile returns the profile of a user, or undefined until it is loaded.
   *
   * Messages carry the profiles of their users, but no event reports a change.
   * So call profile whenever the program draws a user: the mirror then reads
   * the profiles that are missing or older than five minutes, and those of users
   * who have left a room or were erased. A mention carries no picture, so pass
   * picture: false to show only a name without a call.
   *
   * Users choose displayName and avatarUri freely. Always show the unique name,
   * too, and load no pictures from foreign servers without avatarFromHost.
   */
  profile(user: string, { picture = true } = {}): Profile | undefined {
    return user === this.user ? this.account : this.#parts.profiles.get(user, picture);
  }

  /**
   * addProfiles gives {@link profile} the profiles in messages that the program
   * has just read with the client, such as the results of a search.
   */
  addProfiles(messages: readonly Message[]) {
    this.#parts.profiles.add(messages);
    this.#follower.advanceCheckpoint(messages);
  }

  /**
   * isLarge reports whether a room, or the room of a thread, has more than 100
   * members.
   */
  isLarge(key: string): boolean {
    return this.#parts.store.isLarge(key);
  }

  /**
   * pace runs a task that makes a call because of an event in a room. All
   * members receive that event, and their calls could overload the node. So in
   * a large room, only the first task of a topic runs immediately. After that,
   * the newest task of the topic runs about twice a minute. A topic is any
   * object or symbol. In other rooms, each task runs immediately.
   */
  pace(key: string, topic: object | symbol, task: () => unknown) {
    this.#parts.pacer.run(key, topic, task);
  }

  /**
   * presence returns the last known presence of a user. It returns undefined
   * unless the user is in {@link watchPresence}, and a presence has arrived.
   */
  presence(user: string): Presence | undefined {
    return this.#follower.presence(user);
  }

  /**
   * watchPresence replaces the set of users whose presence the mirror holds.
   * {@link Subscription.watchPresence} describes the limits.
   */
  watchPresence(users: Iterable<string>) {
    this.#follower.watchPresence(users);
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
   * A thread that the user does not follow has no events, and neither has an
   * archived room. The mirror reads them twice a minute, and the thread also when
   * a reply is added or deleted, or every 5 seconds if its root is unreadable.
   * In both, the mirror reads a message that is being streamed once a second.
   * In a large room, all these reads follow {@link pace}. A new reply does not
   * wait for them, because the event of its root message carries it.
   */
  watch(key: string): () => void {
    return watchRoom(this.#parts, key, this.state === "loading");
  }

  /**
   * refresh reads an archived room again, or a thread that the user does not
   * follow. They have no events, so call refresh after the program has changed
   * one of their messages.
   */
  refresh(key: string) {
    this.#parts.rooms.refresh(key);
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
    return this.#parts.messages.loadEarlier(key);
  }

  /**
   * loadLater adds the next newer messages to a window that is not current.
   * Above 200 messages, the window drops its oldest ones.
   */
  loadLater(key: string): Promise<void> {
    return this.#parts.messages.loadLater(key);
  }

  /**
   * loadAround moves the window to the message with a sequence number, such as
   * the first unread one, or to its neighbors if the user cannot read it.
   */
  loadAround(key: string, seq: bigint): Promise<void> {
    return this.#parts.messages.loadAround(key, seq);
  }

  /**
   * loadNewest moves a window that is not current to the newest messages. If
   * the room has outgoing messages, the window shrinks to the last message
   * immediately, so that a program can show them below it without a connection.
   */
  loadNewest(key: string): Promise<void> {
    return this.#parts.messages.loadNewest(key);
  }

  /**
   * markRead moves the read marker of the user forward to a message, by default
   * to the last one. The copy changes immediately, and the cluster receives the
   * marker about a second later. In a large room, further markers follow
   * {@link pace}. A waiting marker is sent when the program stops watching the
   * room, when the page is hidden or Client.background is set, and when the
   * mirror is closed. Until then, the mirror retries it during an outage.
   *
   * A window drops old messages only when it knows where the reader is: more
   * than 200 messages before a new marker. Without markers, it stops being
   * current at 300 messages.
   */
  markRead(key: string, seq?: bigint) {
    this.#parts.ownMarkers.markRead(key, seq);
  }

  /**
   * change makes a change that the program shows at once, such as a reaction or an edit:
   *
   *     mirror.change({ kind: "react", roomId, seq, key: "👍" });
   *     draw(mirror.withChanges(mirror.get(roomId)));
   *
   * The change is stored, and stays in {@link changes} until it is done. The
   * changes of a room arrive once and in order, also from several tabs. The
   * promise has false if the change has failed, or if the mirror has closed first.
   *
   * A change fails with CHANGED_ELSEWHERE if it would replace a setting or remove
   * a pin that the user has not seen. After 24 hours, only deletions are still
   * sent. More than 1,000 pending changes cause the error LIMIT. Pass a checkpoint
   * if the sequence number is older than the current one.
   */
  change(change: Change, checkpoint = this.checkpoint): Promise<boolean> {
    return this.#addChange(change, checkpoint).result;
  }

  #addChange(change: Change, checkpoint = this.checkpoint): PendingChange {
    const roomId = this.get(change.roomId)?.room.id || change.roomId;

    // A read marker clears the mark, so a pending marker has to go first.
    const marksUnread = change.kind === "settings" && change.settings.markedUnread;
    const seq = this.#parts.store.markers.get(roomId);
    const marker = marksUnread ? { seq, sent: this.#parts.ownMarkers.sendLastTime(roomId) } : undefined;
    return this.#parts.outbox.change({ ...change, roomId }, checkpoint, marker);
  }

  /**
   * The changes that are waiting or have failed, oldest first, including those of
   * earlier visits. Show each failure to the user, and then {@link dismiss} it.
   */
  get changes(): readonly PendingChange[] {
    return this.#parts.outbox.views.changes;
  }

  /** withChanges returns a room as it will be after the waiting {@link changes}. */
  withChanges(room: MirroredRoom): MirroredRoom {
    return this.#parts.outbox.views.preview(room);
  }

  /**
   * isSaved reports whether the user has saved a message, including the waiting
   * {@link changes}. The first call makes the mirror load the saved messages in
   * the background, and the result is false until then.
   */
  isSaved(m: { roomId: string; seq: bigint }): boolean {
    return this.#parts.saved.has(m, this.changes);
  }

  /**
   * requestSaved prepares for {@link isSaved}.
   *
   * @internal
   */
  requestSaved() {
    this.#parts.saved.request();
  }

  /** dismiss removes a change that has failed from {@link changes}. */
  dismiss({ id }: PendingChange) {
    const failed = this.changes.find((c) => c.id === id && c.error);
    if (failed) this.#parts.outbox.dismiss(failed);
  }

  /**
   * withdraw takes back a change that is waiting. The withdrawal is in
   * {@link changes}, and fails with TOO_LATE if the change has already arrived.
   */
  withdraw(change: PendingChange) {
    this.#parts.outbox.dismiss(change);
  }

  /**
   * Whether the storage lacks an unsent message or a waiting edit.
   *
   * @internal
   */
  get isAtRisk(): boolean {
    return this.#parts.outbox.isAtRisk;
  }

  /**
   * updateSettings changes some notification settings of a room, and keeps the
   * other settings. In a thread, the level NONE makes the user stop following
   * the thread, and any other level makes the user follow it. It works like
   * {@link change}, but its promise rejects if the change fails.
   */
  async updateSettings(key: string, settings: Partial<NotificationSettings>): Promise<void> {
    // The mirror may lack the room, for example because it is archived.
    const roomId = parseThreadKey(key) ? this.#parts.store.require(key).room.id : key;
    const { id, result } = this.#addChange({ kind: "settings", roomId, settings });
    if (await result) return;

    const failed = this.changes.find((c) => c.id === id);
    if (failed) this.dismiss(failed);
    throw failed?.error ?? new ChatError("UNKNOWN_OUTCOME", "the mirror has closed before the change was done");
  }

  /**
   * sendTyping tells the other members that the user is typing. Call it for
   * each input, because it sends at most one signal in 3 seconds. It does
   * nothing in a room of more than 100 members.
   */
  sendTyping(key: string) {
    const room = this.get(key)?.room;
    if (room?.id && room.members <= maxSignalMembers) this.#parts.typing.sendSignal(room.id);
  }

  /**
   * send sends a message to a room or a thread. The message appears in
   * {@link MirroredRoom.outgoing} immediately. The mirror retries it under one
   * operation ID until the cluster accepts or rejects it. send throws an error
   * if the mirror does not have the room.
   *
   * Pass Room.readSeq as seenSeq, so that the message marks only as read what the
   * user has seen.
   *
   * The mirror first uploads the files of the draft with MirrorOptions.upload.
   * Later messages to the same room wait, so that the order remains.
   *
   * mentions is a result of lookUpMentions. The message waits for it in
   * outgoing. If it rejects or has no field mentions, or if the page is reloaded
   * first, the mirror looks up the mentions itself, and adds them to those of
   * the draft. That lookup is retried or rejected like the message.
   *
   * If a restore loses the quoted message, the message is sent without a quote.
   * If it loses the root of the thread, the message is rejected with
   * OTHER_CLUSTER, and moves to the room. Pass a checkpoint if the draft is older
   * than the current one. A draft from before a move goes to {@link listStranded}.
   */
  send(key: string, draft: Draft, mentions?: Promise<Partial<DraftMentions>>, checkpoint = this.checkpoint) {
    this.#parts.typing.cancelSignal();
    if (!hasMoved(checkpoint, this.checkpoint)) key = this.#parts.store.require(key).key;
    this.#parts.outbox.send(key, draft, { lookup: mentions, checkpoint });
  }

  /**
   * strand adds the draft for a missing room to {@link listStranded}, without an
   * attempt to send it.
   *
   * @internal
   */
  strand(key: string, draft: Draft, error: unknown, checkpoint: Checkpoint) {
    this.#parts.outbox.send(key, draft, { error, checkpoint });
  }

  /** resend sends a message with an OutgoingMessage.error again. */
  resend(m: OutgoingMessage) {
    this.#parts.outbox.resend(m);
  }

  /**
   * discard removes a message from {@link MirroredRoom.outgoing}. It withdraws a
   * message that is still waiting: the message is not sent, or is deleted if it
   * has arrived already. Until that is sure, the withdrawal is in {@link changes}.
   */
  discard(m: OutgoingMessage) {
    this.#parts.outbox.discard(m);
  }

  /** @internal The unsent messages by the keys of all rooms and threads. */
  get outgoing(): ReadonlyMap<string, readonly OutgoingMessage[]> {
    return this.#parts.outbox.views.byKey;
  }

  /**
   * listStranded returns the rejected messages whose room or thread the user
   * has lost. Show them to the user, and then {@link discard} them. Until then
   * they stay in the storage, and are in {@link MirroredRoom.outgoing} again if
   * the user regains the room.
   */
  listStranded(): OutgoingMessage[] {
    return this.#parts.store.listStranded();
  }
}
