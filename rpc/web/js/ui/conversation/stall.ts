import type { MirroredRoom } from "chat-client";
import type { ReactiveControllerHost } from "lit";
import { session } from "../core/session.ts";

/** The milliseconds without progress after which a page says so. Elections take less. */
const stallTime = 6000;

/**
 * Stall notices that a cluster responds but accepts no changes, like a node that
 * waits for its bucket.
 */
export class Stall {
  #host: ReactiveControllerHost;
  #waiting?: unknown; // identifies the oldest message or change that waits
  #timer = 0;
  #isLong = false;

  constructor(host: ReactiveControllerHost) {
    this.#host = host;
  }

  /** check reports whether the same message or change has been waiting for long. */
  check(room: MirroredRoom): boolean {
    const { state, changes } = session.mirror;
    const message = room.outgoing.find((o) => !o.error);
    const oldest = message && !message.upload ? message.request.operationId : changes.find((c) => !c.error)?.result;
    const waiting = state === "live" ? oldest : undefined;
    if (waiting === this.#waiting) return this.#isLong;

    this.#waiting = waiting;
    this.#isLong = false;
    clearTimeout(this.#timer);
    if (waiting) this.#timer = setTimeout(() => this.#report(), stallTime);
    return false;
  }

  #report() {
    this.#isLong = true;
    this.#host.requestUpdate();
  }
}
