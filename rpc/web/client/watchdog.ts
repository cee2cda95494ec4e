/**
 * Watchdog aborts a call or a stream that makes no progress. Each byte of the
 * response counts, because a large response can take long on a slow link. The
 * watchdog uses the time of day, because other clocks may stop during a
 * suspension. All times are in milliseconds.
 */
export class Watchdog {
  /** Whether the watchdog has aborted the call because of its silence. */
  timedOut = false;

  #call = new AbortController();
  #lastProgress = Date.now();
  #paused = false;
  #timer: ReturnType<typeof setInterval>;

  /** timeout is the longest silence. It can be changed later. onProgress is called when bytes arrive. */
  constructor(public timeout: number, readonly onProgress?: () => void) {
    this.#timer = setInterval(() => this.cancelAfter(this.timeout), 250);
  }

  get signal(): AbortSignal {
    return this.#call.signal;
  }

  /** fetch is the global function of this name, and reports to the watchdog. */
  readonly fetch: typeof fetch = async (input, init) => {
    const response = await fetch(input, init);
    this.#lastProgress = Date.now();
    if (!response.ok || !response.body) return response;
    const transform = (bytes: Uint8Array, next: TransformStreamDefaultController) => {
      this.#lastProgress = Date.now();
      this.onProgress?.();
      next.enqueue(bytes);
    };
    return new Response(response.body.pipeThrough(new TransformStream({ transform })), response);
  };

  /** cancelAfter aborts the call if it has been silent for so long. */
  cancelAfter(silence: number) {
    if (this.#paused || Date.now() - this.#lastProgress < silence) return;
    this.timedOut = true;
    this.#call.abort(new DOMException("the node has not answered", "TimeoutError"));
  }

  /** pause stops the timeout while the program processes a frame. */
  pause() {
    this.#paused = true;
  }

  resume() {
    this.#paused = false;
    this.#lastProgress = Date.now();
  }

  /** stop also ends the call. */
  stop() {
    clearInterval(this.#timer);
    this.#call.abort();
  }
}
