import type { MirroredRoom, Room } from "chat-client";
import type { LitElement } from "lit";
import { parentRoom } from "../core/room.ts";
import { retryDelay, session, sleep } from "../core/session.ts";

/**
 * RoomFilter reports whether a list shows a room, as in
 * `(room) => room.unread > 0`. If it throws, the list shows the room.
 *
 * For a thread, it receives the room of the thread, with the threadRoot, the
 * counts, the last message and the notification settings of the thread.
 */
export type RoomFilter = (room: Room) => unknown;

/**
 * filterProperty declares the property filter of an element. Each assignment
 * counts as a change, because the same function may read other variables.
 */
export const filterProperty = { attribute: false, hasChanged: () => true };

/** matches reports whether a room or a thread passes a filter, if there is one. */
export function matches(filter: RoomFilter | undefined, r: MirroredRoom): boolean {
  if (!filter) return true;

  const parent = parentRoom(r.key);
  if (!parent) return false; // the room of a thread is not loaded yet

  const { threadRoot, lastSeq } = r.room;
  try {
    return !!filter({ ...parent, ...readState(r.room), threadRoot, lastSeq, lastMessage: r.last });
  } catch (err) {
    report(filter, err);
    return true;
  }
}

/** readState returns the fields of a room that change when the user reads it. */
function readState({ unread, unreadMentions, readSeq, notificationSettings }: Room) {
  return { unread, unreadMentions, readSeq, notificationSettings };
}

/**
 * reported has the source texts of the filters that have thrown. Their identity
 * would not do, because React creates a new function for each rendering.
 */
const reported = new Set<string>();

function report(filter: RoomFilter, err: unknown) {
  if (reported.has(String(filter))) return;
  reported.add(String(filter));
  console.error("chat: filter has failed, so the list shows the room:", err);
}

/** MoreRooms loads further pages of rooms for an element, one at a time. */
export class MoreRooms {
  readonly #host: LitElement;
  #isLoading = false;
  #failures = 0; // in a row

  constructor(host: LitElement) {
    this.#host = host;
  }

  /**
   * load loads the next page, if there is one, and then updates the element.
   * After an error, it delays that update.
   */
  async load() {
    if (this.#isLoading || !this.#host.isConnected || !session.mirror.hasMoreRooms) return;

    this.#isLoading = true;
    try {
      await session.mirror.loadRooms();
      this.#failures = 0;
    } catch {
      this.#failures++;
      await sleep(retryDelay(this.#failures));
    }

    this.#isLoading = false;
    if (this.#host.isConnected) this.#host.requestUpdate();
  }
}

/**
 * RoomSelection chooses the entries of one list.
 *
 * With a filter for unread rooms, an entry would vanish as soon as the user
 * opens it. So an open entry also stays if it would match without being read.
 */
export class RoomSelection {
  /** The entries of the previous call by key, as they were when they matched. */
  #matched = new Map<string, Room>();

  select(filter: RoomFilter | undefined, all: readonly MirroredRoom[], openKeys: string[]): MirroredRoom[] {
    const previous = this.#matched;
    this.#matched = new Map();

    for (const r of all) {
      const old = openKeys.includes(r.key) && previous.get(r.key);
      if (matches(filter, r)) this.#matched.set(r.key, r.room);
      else if (old && matches(filter, { ...r, room: { ...r.room, ...readState(old) } })) this.#matched.set(r.key, old);
    }
    return all.filter((r) => this.#matched.has(r.key));
  }
}
