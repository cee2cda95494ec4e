import { countNotifying, muteTimeLeft } from "../base/notifications.ts";
import { maxUnread } from "./mirroredroom.ts";
import type { RoomLoader } from "./roomloader.ts";
import type { RoomStore } from "./roomstore.ts";

/** A timer cannot wait for more than 24 days. */
const maxDelay = 24 * 3600_000;

/**
 * createBadge returns a function that counts the unread messages of all active rooms of a Mirror.
 *
 * It adds up the loaded rooms, so it counts only what a list can show. Until it is
 * full, it loads the other rooms that would count. Later news needs no call,
 * because the mirror loads each room that has an event.
 */
export function createBadge(store: RoomStore, rooms: RoomLoader, signal: AbortSignal): () => number {
  let muteTimer: ReturnType<typeof setTimeout> | undefined; // No event reports the end of a mute.
  signal.addEventListener("abort", () => clearTimeout(muteTimer));

  return () => {
    let count = 0n;
    for (const { room } of store.rooms) count += countNotifying(room);
    for (const { room } of store.threads) {
      const parent = store.get(room.threadRoot!.roomId);
      if (parent) count += countNotifying(room, parent.room);
    }

    if (!signal.aborted) {
      const next = store.rooms.reduce((ms, { room }) => Math.min(ms, muteTimeLeft(room) || ms), Infinity);
      clearTimeout(muteTimer);
      if (next < Infinity) muteTimer = setTimeout(() => store.notify(), Math.min(next, maxDelay));
      if (count < maxUnread) rooms.loadUnread();
    }
    return Number(count < maxUnread ? count : maxUnread);
  };
}
