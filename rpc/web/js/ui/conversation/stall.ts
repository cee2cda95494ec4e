import type { MirroredRoom } from "chat-client";
import type { ReactiveElement } from "lit";
import { session } from "../core/session.ts";

/** The milliseconds for which a change waits before a page explains why. Most elections take less. */
const stallTime = 3000;

/** The milliseconds between two looks at the client, while a change waits. */
const checkInterval = 1000;

/**
 * Stall notices that a cluster responds but accepts no changes, like one that
 * elects, or a node that waits for its bucket. Only the word of a node counts,
 * because a change also waits for a rate limit or on a slow link.
 */
export class Stall {
  #host: ReactiveElement;
  #waiting?: unknown; // identifies the oldest message or change that waits
  #timer = 0;
  #isStalled = false;

  constructor(host: ReactiveElement) {
    this.#host = host;
  }

  /** check reports whether a message or a change waits for the cluster. */
  check(room: MirroredRoom): boolean {
    const { state, changes } = session.mirror;
    const message = room.outgoing.find((o) => !o.error);
    const oldest = message && !message.upload ? message.request.operationId : changes.find((c) => !c.error)?.result;
    const waiting = state === "live" ? oldest : undefined;
    if (waiting === this.#waiting) return this.#isStalled;

    this.#waiting = waiting;
    this.#isStalled = false;
    clearTimeout(this.#timer);
    if (waiting) this.#timer = setTimeout(() => this.#update(), stallTime);
    return false;
  }

  #update() {
    if (!this.#host.isConnected) {
      this.#waiting = undefined; // The next call of check begins anew.
      return;
    }

    this.#timer = setTimeout(() => this.#update(), checkInterval);
    if (this.#isStalled === session.client.lacksLeader) return;
    this.#isStalled = !this.#isStalled;
    this.#host.requestUpdate();
  }
}
