import type { Position } from "./positions.ts";

/** Origin is the place from which a reader has jumped. */
export interface Origin extends Position {
  /** The message that was in view at the side away from the jump. */
  far: bigint;

  /** The message that had the focus, such as that of a quote. */
  focused?: bigint;
  wasAtEnd: boolean;
}

const maxOrigins = 20;

/** WayBack remembers the origins of a reader's jumps, until the reader returns. */
export class WayBack {
  #origins: Origin[] = [];

  /** The origin of the last jump. */
  get next(): Origin | undefined {
    return this.#origins.at(-1);
  }

  /** The first origin always stays, because the reader was reading there. */
  add(origin: Origin) {
    if (this.#origins.length === maxOrigins) this.#origins.splice(1, 1);
    this.#origins.push(origin);
  }

  /** remove forgets an origin, and the jumps that have followed it. */
  remove(origin?: Origin) {
    const i = this.#origins.indexOf(origin!);
    if (i >= 0) this.#origins.length = i;
  }

  /** notice takes the messages in view, to which the reader may have scrolled. */
  notice(first: bigint, last: bigint) {
    this.remove(this.#origins.find(({ far }) => first <= far && far <= last));
  }

  clear() {
    this.#origins = [];
  }
}
