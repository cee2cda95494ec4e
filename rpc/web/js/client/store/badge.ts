import { countNotifying, muteTimeLeft } from "../base/notifications.ts";
import { maxUnread } from "./mirroredroom.ts";
import type { RoomLoader } from "./roomloader.ts";
import type { RoomStore } from "./roomstore.ts";

/** A timer cannot wait for more than 24 days. */
const maxDelay = 24 * 3600_000;

/**
 * Badge counts the unread messages of all active rooms of a Mirror.
 *
 * It adds up the loaded rooms, so it counts only what a list can show. Until it is
 * full, it loads the other rooms that would count. Later news needs no call,
 * because the mirror loads each room that has an event.
 */
export class Badge {
  #store: RoomStore;
  #rooms: RoomLoader;
  #signal: AbortSignal;
  #muteTimer?: ReturnType<typeof setTimeout>;

  constructor(store: RoomStore, rooms: RoomLoader, signal: AbortSignal) {
    this.#store = store;
    this.#rooms = rooms;
    this.#signal = signal;
    signal.addEventListener("abort", () => clearTimeout(this.#muteTimer));
  }

  count(): number {
    let count = 0n;
    for (const { room } of this.#store.rooms) count += countNotifying(room);
    for (const { room } of this.#store.threads) {
      const parent = this.#store.get(room.threadRoot!.roomId);
      if (parent) count += countNotifying(room, parent.room);
    }

    if (!this.#signal.aborted) {
      this.#watchMutes();
      if (count < maxUnread) this.#rooms.loadUnread();
    }
    return Number(count < maxUnread ? count : maxUnread);
  }

  /** No event reports the end of a mute. */
  #watchMutes() {
    const next = this.#store.rooms.reduce((ms, { room }) => Math.min(ms, muteTimeLeft(room) || ms), Infinity);
    clearTimeout(this.#muteTimer);
    if (next < Infinity) this.#muteTimer = setTimeout(() => this.#store.notify(), Math.min(next, maxDelay));
  }
}
