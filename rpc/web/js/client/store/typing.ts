import type { Client } from "../api/client.ts";
import { steadyNow } from "../base/clock.ts";
import { retryable } from "../base/errors.ts";
import { toRoom } from "../base/target.ts";

// These times are in milliseconds. SendSignalRequest in the schema specifies
// the first two of them.
const sendInterval = 3_000;
const showTime = 6_000;

/**
 * The backoff after a rejected signal, as in a room that is too large for
 * signals.
 */
const rejectionBackoff = 60_000;

/**
 * TypingTracker knows who is typing in each room, and sends the signal "typing"
 * for the mirror's own user.
 */
export class TypingTracker {
  #client: Client;
  #onChange: (roomId: string, users: string[]) => void;
  #timers = new Map<string, Map<string, ReturnType<typeof setTimeout>>>(); // by room and user
  #lastSignal?: { roomId: string; nextTime: number; call: AbortController };

  constructor(client: Client, onChange: (roomId: string, users: string[]) => void) {
    this.#client = client;
    this.#onChange = onChange;
  }

  addUser(roomId: string, user: string) {
    const timers = this.#timers.get(roomId) ?? new Map();
    const old = timers.get(user);
    clearTimeout(old);

    const timer = setTimeout(() => this.removeUser(roomId, user), showTime);
    timers.set(user, timer);
    this.#timers.set(roomId, timers);
    if (!old) this.#onChange(roomId, [...timers.keys()]);
  }

  removeUsers(users: readonly string[]) {
    for (const roomId of this.#timers.keys()) for (const user of users) this.removeUser(roomId, user);
  }

  removeUser(roomId: string, user: string) {
    const timers = this.#timers.get(roomId);
    if (!timers?.has(user)) return;

    clearTimeout(timers.get(user));
    timers.delete(user);
    if (!timers.size) this.#timers.delete(roomId);
    this.#onChange(roomId, [...timers.keys()]);
  }

  /**
   * sendSignal sends the signal "typing", unless the last signal went to the
   * same room a short time ago.
   */
  sendSignal(roomId: string) {
    if (this.#lastSignal?.roomId === roomId && steadyNow() < this.#lastSignal.nextTime) return;

    const sent = { roomId, nextTime: steadyNow() + sendInterval, call: new AbortController() };
    this.#lastSignal = sent;
    this.#client
      .sendSignal({ target: toRoom(roomId), name: "typing" }, { timeoutMs: sendInterval, signal: sent.call.signal })
      .catch((err) => {
        if (!retryable(err)) sent.nextTime += rejectionBackoff;
      });
  }

  /**
   * cancelSignal ends the retries of the last signal. If the signal arrived
   * after the message, the other members would see the user typing again.
   */
  cancelSignal() {
    this.#lastSignal?.call.abort();
    this.#lastSignal = undefined;
  }
}
