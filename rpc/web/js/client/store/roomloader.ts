import type { Client } from "../api/client.ts";
import { isRejectedByApplication, reason } from "../base/errors.ts";
import type { Room } from "../../gen/raftchat/v1/room_pb.ts";
import { getMessages, listMessages, listThreads } from "./calls.ts";
import type { FirstPage } from "./firstreads.ts";
import type { MemberMarkers } from "./membermarkers.ts";
import type { MessageLoader } from "./messageloader.ts";
import {
  canRead,
  hasEvents,
  hasSameAccess,
  lacksLastMessage,
  maxUnread,
  parseThreadKey,
  roomKey,
  threadKey,
  type MirroredRoom,
} from "./mirroredroom.ts";
import type { OwnMarkers } from "./ownmarkers.ts";
import type { Pacer } from "./pacer.ts";
import type { RoomStore } from "./roomstore.ts";
import { reloadDelay, type TaskQueue } from "./tasks.ts";

/**
 * Later pages grow to this number of rooms, so that a long list needs few calls.
 * A larger page would delay the events and the reads that wait for it.
 */
const maxGrownPage = 200;

interface RoomLoaderOptions {
  messages: MessageLoader;
  memberMarkers: MemberMarkers;
  ownMarkers: OwnMarkers;
  pacer: Pacer;
  pageSize: number; // MirrorOptions.rooms

  /** onFailure is called if a stale room can be neither read nor dropped. */
  onFailure: (err: unknown) => void;
}

/**
 * RoomLoader reads the rooms and threads of a Mirror: in pages at first, and
 * one by one when they have become stale.
 */
export class RoomLoader {
  #client: Client;
  #store: RoomStore;
  #tasks: TaskQueue;
  #options: RoomLoaderOptions;
  #nextPage = ""; // token of the rooms that are not loaded
  #unreadPage?: string; // token of the unread ones among them; "" for the first page

  /**
   * The rooms that have to be read again. The value says whether to read their
   * messages, too.
   */
  #stale = new Map<string, boolean>();

  constructor(client: Client, store: RoomStore, tasks: TaskQueue, o: RoomLoaderOptions) {
    this.#client = client;
    this.#store = store;
    this.#tasks = tasks;
    this.#options = o;
  }

  /**
   * readFirstPage changes nothing, so that the caller can wait for other data,
   * too. Pass the result to setFirstPage in the same task.
   */
  async readFirstPage(signal: AbortSignal): Promise<FirstPage> {
    const loaded = this.#store.rooms.map((r) => r.key);
    const pageSize = Math.max(this.#options.pageSize, loaded.length);
    let { rooms, nextPageToken, cursor } = await this.#client.rooms.listRooms({ pageSize }, { signal });

    // A response has at most 500 rooms, and each omitted room would cost a call.
    while (nextPageToken && rooms.length < loaded.length) {
      const request = { pageSize: loaded.length - rooms.length, pageToken: nextPageToken };
      const page = await this.#client.rooms.listRooms(request, { signal });
      rooms = [...rooms, ...page.rooms];
      nextPageToken = page.nextPageToken;
    }

    const omitted = new Set(loaded);
    for (const { id } of rooms) omitted.delete(id);
    return { rooms, nextPageToken, cursor, omitted };
  }

  /**
   * setFirstPage stores a page and the followed threads, and reloads the
   * omitted and watched rooms, and the roots that are loaded or requested.
   */
  setFirstPage({ rooms, nextPageToken, omitted }: FirstPage, threads: Room[]) {
    for (const room of [...rooms, ...threads]) this.setRoom(room, true);
    this.#nextPage = nextPageToken;
    this.#unreadPage = "";

    const listed = new Set(threads.map(roomKey));
    const omittedThreads = this.#store.threads.map((r) => r.key).filter((key) => !listed.has(key));
    for (const key of [...omitted, ...omittedThreads, ...this.#store.watched]) this.reload(key, true);
    this.#loadRootsLater(this.#store.selectThreads().filter(this.#needsRoot));
  }

  /**
   * requestRoots reads the root messages that some threads lack, once for each
   * thread. An old member follows up to 2,000 threads, so the mirror reads only
   * the roots that the program asks for.
   */
  requestRoots(threads: readonly MirroredRoom[]) {
    const { wantedRoots } = this.#store;
    const missing = threads.filter((r) => !r.root && !wantedRoots.has(r.key));
    for (const { key } of missing) wantedRoots.add(key);
    this.#loadRootsLater(missing);
  }

  /** loadRoot reads the root of a followed thread that the program opens. */
  loadRoot(key: string) {
    const r = this.#store.get(key);
    if (r?.room.threadRoot && !r.root) void this.#tasks.run(() => this.#loadRoots(r.room.threadRoot!.roomId, [r]));
  }

  #needsRoot = ({ key, root }: MirroredRoom) =>
    !!root || this.#store.wantedRoots.has(key) || this.#store.watched.includes(key);

  /** The delay lets the program load the messages that it shows first. */
  #loadRootsLater(threads: MirroredRoom[]) {
    if (!threads.length) return;

    const parentOf = (r: MirroredRoom) => r.room.threadRoot!.roomId;
    setTimeout(async () => {
      for (const id of new Set(threads.map(parentOf))) {
        const inRoom = threads.filter((r) => parentOf(r) === id);
        await this.#tasks.run(() => this.#loadRoots(id, inRoom));
      }
    }, reloadDelay);
  }

  get hasNextPage(): boolean {
    return this.#nextPage !== "";
  }

  loadNextPage(): Promise<void> {
    return this.#tasks.run(async () => {
      if (!this.#nextPage) return;
      const pageSize = Math.max(this.#options.pageSize, Math.min(this.#store.rooms.length, maxGrownPage));
      const page = await this.#client.rooms.listRooms({ pageSize, pageToken: this.#nextPage });

      this.#nextPage = page.nextPageToken;
      for (const room of page.rooms) if (!this.#store.get(room.id)) this.setRoom(room, true);
      this.#store.notify();
    });
  }

  /** loadUnread adds a page of the rooms that count for the badge, if any may be missing. */
  loadUnread() {
    const pageToken = this.#unreadPage;
    if (pageToken === undefined || !this.#nextPage) return;

    this.#unreadPage = undefined;
    const list = () => this.#client.rooms.listRooms({ unread: true, pageSize: Number(maxUnread), pageToken });
    void this.#tasks.run(async () => {
      const page = await this.#tasks.retryOptional(list);
      for (const room of page?.rooms ?? []) if (!this.#store.get(room.id)) this.setRoom(room, true);
      this.#unreadPage ??= page?.nextPageToken || undefined;
      this.#store.notify();
    });
  }

  /**
   * loadOptional reads a room that the program has asked for. The ID may come
   * from an address, so a rejection must not end the mirror.
   */
  async loadOptional(roomId: string) {
    await this.#tasks.run(() => this.#tasks.retryOptional(() => this.#loadRoom(roomId, true)));
    this.#store.notify();
  }

  /**
   * setRoom stores a room from a response. If the response lacks the last
   * message, #loadRoom searches for it later.
   */
  setRoom(room: Room, hasStaleMessages: boolean) {
    this.#store.setRoom(room, hasStaleMessages);
    if (lacksLastMessage(room)) this.reload(room.id);
  }

  /** refresh reloads a room and its messages, unless the room has events. */
  refresh(key: string) {
    const r = this.#store.get(key);
    if (r && !hasEvents(r.room)) this.reload(r.key, true);
  }

  /** refreshPaced is refresh for a cause that all members have in common. */
  refreshPaced(key: string, topic: "replies" | "edits") {
    const roomId = this.#store.get(key)?.room.id || key;
    this.#options.pacer.run(roomId, topic, () => this.refresh(key));
  }

  /** reloadPaced is reload for a cause that all members have in common. */
  reloadPaced(roomId: string, withMessages = false) {
    if (!this.#store.isLarge(roomId)) return this.reload(roomId, withMessages);

    this.#options.pacer.run(roomId, withMessages ? "messages" : "room", async () => {
      // The node would otherwise count mentions that the user has read long ago.
      await this.#options.ownMarkers.send(roomId);
      this.reload(roomId, withMessages);
    });
  }

  /** reloadNaming reads the rooms and the messages that name some users. */
  reloadNaming(users: string[]): Promise<void> {
    for (const { key, room } of this.#store.rooms)
      if ([room.peer, ...room.otherMembers].some((user) => users.includes(user))) this.reload(key);
    return this.#tasks.run(() => this.#options.messages.reloadNaming(users));
  }

  /** reload schedules a new read of a room after reloadDelay. */
  reload(key: string, withMessages = false) {
    if (!this.#stale.size)
      setTimeout(() => this.#tasks.run(() => this.#reloadAll()).catch(this.#options.onFailure), reloadDelay);
    this.#stale.set(key, withMessages || !!this.#stale.get(key));
  }

  cancelReload(key: string) {
    this.#stale.delete(key);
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
        await this.#tasks.retry(() =>
          parseThreadKey(key) ? this.#loadThread(key, withMessages) : this.#loadRoom(key, withMessages),
        );
      } catch (err) {
        const lost = ["NO_SUCH_ROOM", "NOT_MEMBER", "NO_SUCH_MESSAGE", "NOT_ALLOWED"];
        if (!lost.includes(reason(err)) && !isRejectedByApplication(err)) throw err;
        this.#store.remove(this.#store.toKey(key));
      }
    }

    this.#store.notify();
  }

  /** #loadThread reads a thread whose ID may be unknown. */
  async #loadThread(key: string, withMessages: boolean) {
    const { roomId } = parseThreadKey(key)!;
    if (!this.#store.get(roomId) && this.#store.watched.includes(key)) await this.#loadRoom(roomId, true);
    this.#store.addThread(key);

    let r = this.#store.get(key);
    if (r && !r.room.id) await this.#loadRoots(r.room.threadRoot!.roomId, [r]);

    r = this.#store.get(key);
    if (r && !r.room.id && !r.root) {
      // The root has expired or is hidden, but each reply has the ID, too.
      const [reply] = (await listMessages(this.#client, key, 1, {})).messages;
      if (reply) this.#store.setThreadId(key, reply.roomId);
      r = this.#store.get(key);
    }

    if (r?.room.id) await this.#loadRoom(r.room.id, withMessages);
    else if (!r?.root) this.#store.remove(key);
  }

  async #loadRoom(roomId: string, withMessages: boolean) {
    const room = (await this.#client.rooms.getRoom({ roomId })).room!;
    const key = roomKey(room);
    if (lacksLastMessage(room)) {
      const list = () => listMessages(this.#client, key, 1, { beforeSeq: room.lastSeq + 1n });
      room.lastMessage = (await this.#tasks.retryOptional(list))?.messages[0];
    }

    const old = this.#store.get(key);
    this.#store.setRoom(room, withMessages);
    const isShown = canRead(room) && this.#store.watched.includes(key);
    if (withMessages && isShown) await this.#tasks.retryOptional(() => this.#options.messages.reloadWindow(key));

    if (room.threadRoot) {
      const r = this.#store.get(key);
      if (r && !r.root) await this.#loadRoots(room.threadRoot.roomId, [r]);
      if (withMessages) this.#options.memberMarkers.reload([key]);
      return;
    }

    if (room.archived) this.#store.setArchived(key);
    if (!this.#store.get(key)) return;
    this.#options.memberMarkers.reload([key]);

    // The user gains or loses threads together with a room or its history. No
    // events report that, so the threads are read again.
    const hasSameHistory = old && hasSameAccess(old.room, room) && old.room.firstSeq === room.firstSeq;
    if (withMessages || !hasSameHistory) await this.#loadThreads(roomId);
  }

  /**
   * #loadThreads reads the threads that the user follows or watches in a room.
   */
  async #loadThreads(roomId: string) {
    const followed = (await this.#tasks.retryOptional(() => listThreads(this.#client, roomId))) ?? [];
    for (const thread of followed) this.setRoom(thread, true);

    const others = this.#store.selectThreads(roomId).filter((r) => !followed.some((thread) => thread.id === r.room.id));
    for (const { key } of others) this.reload(key);
    for (const key of this.#store.watched) if (parseThreadKey(key)?.roomId === roomId) this.reload(key, true);

    await this.#loadRoots(roomId, this.#store.selectThreads(roomId).filter(this.#needsRoot));
  }

  /** #loadRoots reads the root messages of some threads of a room. */
  async #loadRoots(roomId: string, threads: MirroredRoom[]) {
    const seqs = threads.map((r) => r.room.threadRoot!.seq);
    const roots = await this.#tasks.retryOptional(() => getMessages(this.#client, roomId, seqs));

    for (const [seq, root] of roots ?? []) {
      this.#store.update(threadKey({ roomId, seq }), { root });
      if (root?.threadId) this.#store.setThreadId(threadKey(root), root.threadId);
    }
    this.#store.notify();
  }
}
