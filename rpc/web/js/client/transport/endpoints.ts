import { sleep } from "../base/sleep.ts";
import type { Socket } from "./socket.ts";
import type { Watchdog } from "./watchdog.ts";

/**
 * A node that responds but has no leader will probably work again soon, because
 * an election takes less than a second. So the first steadyRetries attempts
 * have a constant delay, in milliseconds, and only later attempts back off.
 */
const steadyRetryDelay = 100;
const steadyRetries = 50;
const maxRetryDelay = 5_000;

/** Endpoint is a node, together with what the client knows about its health. */
export interface Endpoint {
  readonly baseUrl: string;

  /** The number of consecutive calls that the node could not serve. */
  failures: number;

  /** The time, as in Date.now, before which the client avoids the node. */
  retryAt: number;

  /** Whether the last attempt has timed out. */
  isSilent: boolean;

  /** The watchdogs of the event streams that the node serves. */
  readonly watchdogs: Set<Watchdog>;

  /** The open sockets on which the node has accepted an event stream. */
  readonly sockets: Set<Socket>;
}

/**
 * EndpointList selects the node for each attempt. It holds the nodes in the
 * order of preference. All times are in milliseconds.
 */
export class EndpointList {
  #endpoints: Endpoint[] = [];

  constructor(baseUrls: string[]) {
    // A random order distributes the clients over the nodes, and the clients of
    // a failed node over the other nodes.
    for (const baseUrl of baseUrls) {
      const place = Math.floor(Math.random() * (this.#endpoints.length + 1));
      const e: Endpoint = {
        baseUrl,
        failures: 0,
        retryAt: 0,
        isSilent: false,
        watchdogs: new Set(),
        sockets: new Set(),
      };
      this.#endpoints.splice(place, 0, e);
    }
  }

  /**
   * pick returns the first node that may be tried now. If there is none, it
   * returns the node with the earliest retryAt. The result becomes the
   * preferred node. With preferSocket, a working node with a socket is first.
   */
  pick(preferSocket = false): Endpoint {
    const now = Date.now();
    const next =
      this.#endpoints.find((e) => preferSocket && e.sockets.size && !e.failures) ??
      this.#endpoints.find((e) => e.retryAt <= now) ??
      this.#endpoints.reduce((a, b) => (b.retryAt < a.retryAt ? b : a));
    this.#endpoints = [next, ...this.#endpoints.filter((e) => e !== next)];
    return next;
  }

  /**
   * preferOther prefers another node to e. It returns false if no other node
   * may be tried now.
   */
  preferOther(e: Endpoint): boolean {
    const other = this.#endpoints.find((o) => o !== e && o.retryAt <= Date.now());
    if (other) this.#endpoints = [other, ...this.#endpoints.filter((o) => o !== other)];
    return other !== undefined;
  }

  /** moveToBack makes pick prefer all other nodes to e. */
  moveToBack(e: Endpoint) {
    this.#endpoints = [...this.#endpoints.filter((o) => o !== e), e];
  }

  markWorking(e: Endpoint) {
    e.failures = 0;
    e.retryAt = 0;
    e.isSilent = false;
  }

  /** hasUntried reports whether a node that is not silent is missing in tried. */
  hasUntried(tried: Set<Endpoint>): boolean {
    return this.#endpoints.some((e) => !tried.has(e) && !e.isSilent);
  }

  /**
   * markFailed records that a node could not serve a call, and sets the time of
   * its next attempt. responded is true if the node itself has reported the
   * failure, and watchdog is that of the attempt. Concurrent calls that fail
   * together count as one failure.
   */
  markFailed(e: Endpoint, responded: boolean, { startTime, timedOut }: Watchdog) {
    const now = Date.now();
    e.isSilent = timedOut;

    // The backoff of one node can end while a call waits for another node. So
    // two nodes that fail slowly would get all attempts, unless they move to
    // the back. After a timeout, the nodes that respond come first again.
    if (timedOut || now - startTime >= steadyRetryDelay) this.moveToBack(e);
    if (timedOut) this.#endpoints.sort((a, b) => Number(a.isSilent) - Number(b.isSilent));

    if (now < e.retryAt) return;

    e.failures++;
    const backoff = Math.min(50 * 2 ** e.failures, maxRetryDelay) * (0.75 + Math.random() / 2);
    const isSteady = responded && e.failures <= steadyRetries;
    e.retryAt = now + (isSteady ? steadyRetryDelay : backoff);
  }

  /**
   * checkStreams is called when a node has not responded to a call. The event
   * streams of that node have then probably failed, too. So checkStreams ends
   * those that have been idle for the given time, without waiting for their own
   * timeout.
   */
  checkStreams(e: Endpoint, idleTime: number) {
    for (const watchdog of e.watchdogs) watchdog.cancelAfter(idleTime);
  }

  /**
   * waitForRetry waits until a node may be tried again, and for at least
   * minDelay. If the network or the page returns, it ends early, and all nodes
   * may be tried immediately.
   */
  async waitForRetry(signal?: AbortSignal, minDelay = 0) {
    const delay = Math.min(...this.#endpoints.map((e) => e.retryAt)) - Date.now();
    const hasReturned = await sleep(Math.max(delay, minDelay), signal);
    if (hasReturned) for (const e of this.#endpoints) e.retryAt = 0;
  }
}
