import type { Client } from "./client.ts";
import { retryable } from "./errors.ts";
import { toRoom } from "./target.ts";

// The schema specifies the first two times, see SendSignalRequest. All are in ms.
const sendInterval = 3_000;
const showTime = 6_000;
const refusalPause = 60_000; // for example because the room is too large for signals

/** TypingTracker knows who is typing in each room, and sends the signal for this user. */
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
    timers.set(user, setTimeout(() => this.removeUser(roomId, user), showTime));
    this.#timers.set(roomId, timers);
    if (!old) this.#onChange(roomId, [...timers.keys()]);
  }

  removeUser(roomId: string, user: string) {
    const timers = this.#timers.get(roomId);
    clearTimeout(timers?.get(user));
    if (!timers?.delete(user)) return;
    if (!timers.size) this.#timers.delete(roomId);
    this.#onChange(roomId, [...timers.keys()]);
  }

  /** sendSignal does nothing if the last signal to the room is recent. */
  sendSignal(roomId: string) {
    if (this.#lastSignal?.roomId === roomId && Date.now() < this.#lastSignal.nextTime) return;
    const sent = (this.#lastSignal = { roomId, nextTime: Date.now() + sendInterval, call: new AbortController() });
    this.#client
      .sendSignal({ target: toRoom(roomId), name: "typing" }, { timeoutMs: sendInterval, signal: sent.call.signal })
      .catch((err) => retryable(err) || (sent.nextTime += refusalPause));
  }

  /** cancelSignal ends the retries of the last signal, which must not arrive after the message. */
  cancelSignal() {
    this.#lastSignal?.call.abort();
    this.#lastSignal = undefined;
  }
}
