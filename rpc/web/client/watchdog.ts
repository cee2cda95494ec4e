/**
 * Watchdog aborts a call or a stream that makes no progress.
 *
 * A large response can take long on a slow link, so each byte of the response
 * counts as progress. Other clocks may stop while the device is suspended, so
 * the watchdog uses the time of day. All times are in milliseconds.
 */
export class Watchdog {
  /** Whether the watchdog has aborted the call because of its silence. */
  timedOut = false;

  #call = new AbortController();
  #lastProgress = Date.now();
  #paused = false;
  #timer: ReturnType<typeof setInterval>;

  /**
   * timeout is the longest allowed silence, and can be changed later.
   * onProgress is called when bytes arrive.
   */
  constructor(
    public timeout: number,
    readonly onProgress?: () => void,
  ) {
    this.#timer = setInterval(() => this.cancelAfter(this.timeout), 250);
  }

  get signal(): AbortSignal {
    return this.#call.signal;
  }

  /**
   * fetch works like the global function of this name, and reports the progress
   * of the response to the watchdog.
   */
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

  /**
   * cancelAfter aborts the call now if it has been silent for the given time.
   */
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

  /** stop ends the watchdog, and aborts the call if it still runs. */
  stop() {
    clearInterval(this.#timer);
    this.#call.abort();
  }
}
