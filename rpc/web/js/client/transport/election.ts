import { untilAborted } from "../base/abort.ts";
import { steadyNow } from "../base/clock.ts";
import { maxSilence, slowResponse } from "./retrypolicy.ts";

/**
 * The time for which a frame counts, because the program may stop reading a
 * stream. It exceeds maxSilence, so that the client leaves a silent node first.
 */
const frameLifetime = maxSilence + slowResponse;

/**
 * Election is what a client knows about an election. A node that elects says so
 * in the frames of its subscriptions, and the client then holds its changes back.
 */
export class Election {
  /** Whether a node has rejected the last change for lack of a leader. */
  blocksChanges = false;

  #ended?: Promise<void>; // unset unless a node elects
  #end = () => {};
  #timer?: ReturnType<typeof setTimeout>;
  #suspectedUntil = 0; // as in steadyNow

  /** Whether a node has said that the cluster elects. */
  get isRunning(): boolean {
    return !!this.#ended;
  }

  /** Whether the cluster elects, or the client has lost the node that would say so. */
  get isPossible(): boolean {
    return this.isRunning || steadyNow() < this.#suspectedUntil;
  }

  /** suspect records that a stream has broken, perhaps with the leader. The next frame tells. */
  suspect() {
    this.#suspectedUntil = steadyNow() + frameLifetime;
  }

  /** record takes the field electing of a frame, or false at the end of a stream. */
  record(isElecting: boolean) {
    clearTimeout(this.#timer);
    this.#suspectedUntil = 0;
    if (isElecting) {
      this.#ended ??= new Promise((resolve) => (this.#end = resolve));
      this.#timer = setTimeout(() => this.record(false), frameLifetime);
    } else {
      this.#ended = undefined;
      this.#end();
    }
  }

  /** wait returns when the election is over, and throws if signal aborts first. */
  async wait(signal?: AbortSignal) {
    if (this.#ended) await untilAborted(this.#ended, signal);
  }
}
