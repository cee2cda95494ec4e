import type { Client } from "../api/client.ts";
import { retryable } from "../base/errors.ts";
import type { Visibility } from "../base/visibility.ts";
import { awaitsMessages, withMarker, withPartlyRead } from "./mirroredroom.ts";
import type { Pacer } from "./pacer.ts";
import type { RoomStore } from "./roomstore.ts";
import { keepNewest, windowSize } from "./window.ts";

/**
 * The milliseconds for which the mirror waits before it sends a read marker,
 * because each marker is a write on all nodes.
 */
const markerDelay = 1000;

/**
 * OwnMarkers moves the read markers of the mirror's own user: immediately in
 * the store, and after a delay in the cluster.
 */
export class OwnMarkers {
  #client: Client;
  #store: RoomStore;
  #pacer: Pacer;

  // These fields are by Room.id.
  #planned = new Set<string>(); // markerDelay is running
  #calls = new Map<string, { seq: bigint; done: Promise<void>; replaced: AbortController }>();

  constructor(client: Client, store: RoomStore, pacer: Pacer, visibility: Visibility, signal: AbortSignal) {
    this.#client = client;
    this.#store = store;
    this.#pacer = pacer;

    // A page that is closed, or an app that is suspended, would lose the
    // markers that still wait.
    const sendAll = () => {
      for (const roomId of store.markers.keys()) void this.send(roomId);
    };
    const unsubscribe = visibility.subscribe(() => {
      if (visibility.isHidden) sendAll();
    });
    signal.addEventListener("abort", unsubscribe);
    signal.addEventListener("abort", sendAll);
  }

  /** markRead implements Mirror.markRead. */
  markRead(key: string, seq?: bigint) {
    const r = this.#store.get(key);
    if (!r) return;

    const { room } = r;
    // The last sequence numbers may belong to messages that the user cannot see.
    const isAll = seq === undefined || (!awaitsMessages(r) && seq >= (r.last?.seq ?? room.lastSeq));
    const marker = isAll ? room.lastSeq : seq;
    const clearsUnread = isAll && room.unread > 0n;
    if (marker <= room.readSeq && !clearsUnread) return;

    if (!this.#store.markers.has(room.id)) this.#plan(room.id);
    this.#store.markers.set(room.id, marker);

    this.#store.publish(key, {
      ...keepNewest(r, windowSize + r.messages.filter((m) => m.seq > marker).length),
      room: isAll ? withMarker(room, marker) : withPartlyRead(r, marker, this.#store.user),
    });
  }

  #plan(roomId: string) {
    if (this.#planned.has(roomId)) return;

    this.#planned.add(roomId);
    setTimeout(() => {
      this.#planned.delete(roomId);
      this.#pacer.run(roomId, "marker", () => this.send(roomId));
    }, markerDelay);
  }

  /** send sends the pending marker of a room now, if there is one. */
  async send(roomId: string) {
    const seq = this.#store.markers.get(roomId);
    if (!seq) return;

    const running = this.#calls.get(roomId);
    if (running?.seq === seq) return running.done;

    // A retry of the older marker could otherwise follow sendLastTime.
    running?.replaced.abort();
    const replaced = new AbortController();
    const done = this.#call(roomId, seq, replaced.signal);
    this.#calls.set(roomId, { seq, done, replaced });
    await done;
  }

  /** sendLastTime is like send, but the marker is not retried after it returns. */
  async sendLastTime(roomId: string) {
    const { markers } = this.#store;
    const seq = markers.get(roomId);
    await this.send(roomId);
    if (markers.get(roomId) === seq) markers.delete(roomId);
  }

  async #call(roomId: string, seq: bigint, signal: AbortSignal) {
    // An overload or an outage can last longer than a call.
    const mustRetry = await this.#client.messages.markRead({ roomId, seq }, { signal }).then(() => false, retryable);
    if (signal.aborted) return; // The newer call takes over.

    if (this.#calls.get(roomId)?.seq === seq) this.#calls.delete(roomId);
    if (!mustRetry && this.#store.markers.get(roomId) === seq) this.#store.markers.delete(roomId);
    else this.#plan(roomId);
  }
}
