import type { Client } from "../api/client.ts";
import { maxSignalMembers, parseThreadKey } from "./mirroredroom.ts";
import type { RoomStore } from "./roomstore.ts";
import { reloadDelay, type TaskQueue } from "./tasks.ts";

/** Read is a call for the markers of a room that is under way. */
interface Read {
  /** The markers that have moved meanwhile, by the names of their members. */
  moved: Map<string, bigint>;

  /** Whether another read has to follow. */
  isStale: boolean;
}

/**
 * MemberMarkers keeps MirroredRoom.readMarkers current: the read markers of the
 * other members of watched rooms and threads.
 *
 * Each new stream needs a read, which must not delay the stream's events. So a
 * read only begins as a task, and adds the moves that it has missed at its end.
 */
export class MemberMarkers {
  #client: Client;
  #store: RoomStore;
  #tasks: TaskQueue;
  #isBlocked: (user: string) => boolean;
  #reads = new Map<string, Read>();
  #planned?: Set<string>; // not set before start

  constructor(client: Client, store: RoomStore, tasks: TaskQueue, isBlocked: (user: string) => boolean) {
    this.#client = client;
    this.#store = store;
    this.#tasks = tasks;
    this.#isBlocked = isBlocked;
  }

  /** start is called when a stream has begun or failed. It would repeat an earlier read. */
  start() {
    if (this.#planned) return;
    this.#planned = new Set();
    this.reload(this.#store.watched);
  }

  /**
   * reload reads the markers of some rooms, and of their watched threads. It
   * waits for reloadDelay, so that the program can load the messages first.
   */
  reload(keys: string[]) {
    const threads = this.#store.watched.filter((key) => keys.includes(parseThreadKey(key)?.roomId ?? ""));
    for (const key of [...keys, ...threads]) {
      if (!this.#planned || this.#planned.has(key)) continue;
      this.#planned.add(key);
      setTimeout(() => this.#tasks.run(() => void this.#load(key)), reloadDelay);
    }
  }

  async #load(key: string) {
    this.#planned!.delete(key);

    // A thread has no ID before its first reply.
    const roomId = this.#store.get(key)?.room.id;
    if (!roomId || !this.#store.watched.includes(key)) return;

    const running = this.#reads.get(key);
    if (running) {
      running.isStale = true;
      return;
    }

    const read: Read = { moved: new Map(), isStale: false };
    this.#reads.set(key, read);
    const list = () => this.#client.rooms.listMembers({ roomId, pageSize: maxSignalMembers });
    const page = this.#store.isLarge(key) ? undefined : await this.#tasks.retryOptional(list);
    this.#reads.delete(key);

    const others = page?.members.filter(({ name }) => name && name !== this.#store.user && !this.#isBlocked(name));
    this.#store.publish(key, { readMarkers: new Map(others?.map((m) => [m.name, m.readSeq])) });
    for (const [user, seq] of read.moved) this.move(key, user, seq);
    if (read.isStale) this.reload([key]);
  }

  /** move moves the marker of a member forward, if that marker is loaded. */
  move(key: string, user: string, seq: bigint) {
    const moved = this.#reads.get(this.#store.toKey(key))?.moved;
    if (moved && seq > (moved.get(user) ?? 0n)) moved.set(user, seq);

    const markers = this.#store.get(key)?.readMarkers;
    const old = markers?.get(user);
    if (old === undefined || seq <= old) return;

    this.#store.publish(key, { readMarkers: new Map(markers).set(user, seq) });
  }
}
