import { untilAborted } from "../base/abort.ts";
import { maxSilence, slowResponse } from "./retrypolicy.ts";

/**
 * The time for which a frame counts, because the program may stop reading a
 * stream. It exceeds maxSilence, so that the client leaves a silent node first.
 */
const frameLifetime = maxSilence + slowResponse;

/**
 * Election is what a client knows about an election. A node that elects says so
 * in the frames of its subscriptions, and the client then holds its changes back.
 * So does a client that has lost that node, until another one responds.
 */
export class Election {
  /** Whether a node has rejected the last change for lack of a leader. */
  blocksChanges = false;

  /** Whether a node has said that the cluster elects. */
  isRunning = false;

  #ended?: Promise<void>; // unset unless an election is possible
  #end = () => {};
  #timer?: ReturnType<typeof setTimeout>;
  #wanted?: AbortController; // see suspect

  /** Whether the cluster elects, or the client has lost the node that would say so. */
  get isPossible(): boolean {
    return !!this.#ended;
  }

  /** record takes the field electing of a frame, or false at the end of a stream. */
  record(isElecting: boolean) {
    this.isRunning = isElecting;
    if (isElecting) this.#hold();
    else this.dismiss();
  }

  /**
   * suspect records that a stream has broken, perhaps with the leader. The next
   * frame tells. The result aborts when a change waits for that frame.
   */
  suspect(): AbortSignal {
    this.#hold();
    this.#wanted ??= new AbortController();
    return this.#wanted.signal;
  }

  /** dismiss undoes suspect, because no frame may follow. */
  dismiss() {
    if (this.isRunning) return;
    clearTimeout(this.#timer);
    this.#ended = undefined;
    this.#end();
    this.#want(); // frees the listeners of that signal
  }

  /** wait returns when no election is possible, and throws if signal aborts first. */
  async wait(signal?: AbortSignal) {
    this.#want();
    if (this.#ended) await untilAborted(this.#ended, signal);
  }

  #want() {
    this.#wanted?.abort();
    this.#wanted = undefined;
  }

  #hold() {
    this.#ended ??= new Promise((resolve) => (this.#end = resolve));
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.record(false), frameLifetime);
  }
}
