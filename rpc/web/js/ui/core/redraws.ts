import { isBrowser } from "./browser.ts";

/**
 * The milliseconds after which a quiet page is drawn again. Only that makes the
 * mirror replace old profiles, such as that of a renamed or erased account.
 */
const redrawInterval = 60_000;

/** Redraws calls its listeners at most once for each frame of the screen. */
export class Redraws {
  #listeners = new Set<() => void>();
  #isPlanned = false;

  /** start follows the changes of the page that no event of the chat reports. */
  start() {
    setInterval(() => {
      if (!document.hidden) this.plan();
    }, redrawInterval);

    document.addEventListener("visibilitychange", this.#flush); // a hidden page gets no frames
    addEventListener("focus", this.plan); // see hasAttention
  }

  /** add returns a function that removes the listener. */
  add(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  readonly plan = () => {
    if (this.#isPlanned || !this.#listeners.size || !isBrowser) return;
    this.#isPlanned = true;
    if (document.hidden) setTimeout(this.#flush);
    else requestAnimationFrame(this.#flush);
  };

  #flush = () => {
    if (!this.#isPlanned) return;
    this.#isPlanned = false;
    for (const listener of this.#listeners) listener();
  };
}
