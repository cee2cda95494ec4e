import { steadyNow } from "../base/clock.ts";
import type { Failure } from "../base/errors.ts";
import { onReturn, sleep } from "../base/sleep.ts";
import {
  heartbeatInterval,
  maxPatience,
  maxSilence,
  minBackoff,
  minTimeout,
  RetryPolicy,
  slowResponse,
} from "./retrypolicy.ts";
import type { Socket } from "./socket.ts";
import type { TimeLimit } from "./timelimit.ts";
import type { Watchdog } from "./watchdog.ts";

/** Endpoint is a node, together with what the client knows about its health. */
export interface Endpoint {
  readonly baseUrl: string;

  /**
   * The time, as in steadyNow, before which the client avoids the node. It is 0
   * unless the last attempt has failed.
   */
  retryAt: number;

  /** The time of the last response or frame, as in steadyNow. */
  lastHeard: number;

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
  readonly policy = new RetryPolicy();
  #endpoints: Endpoint[] = [];

  /** When a node behind the only endpoint last seemed to freeze, as in steadyNow. */
  #frozenAt = -Infinity;

  /** Set from the timeout of a subscription until any attempt has another result. */
  #probe?: Promise<void>;
  #endProbe = () => {};

  constructor(baseUrls: string[]) {
    // A random order distributes the clients over the nodes, and the clients of
    // a failed node over the other nodes.
    for (const baseUrl of baseUrls) {
      const place = Math.floor(Math.random() * (this.#endpoints.length + 1));
      const e: Endpoint = {
        baseUrl,
        retryAt: 0,
        lastHeard: 0,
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
    const now = steadyNow();
    const next =
      this.#endpoints.find((e) => preferSocket && e.sockets.size && !e.retryAt) ??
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
    const other = this.#endpoints.find((o) => o !== e && o.retryAt <= steadyNow());
    if (other) this.#endpoints = [other, ...this.#endpoints.filter((o) => o !== other)];
    return other !== undefined;
  }

  /** moveToBack makes pick prefer all other nodes to e. */
  moveToBack(e: Endpoint) {
    this.#endpoints = [...this.#endpoints.filter((o) => o !== e), e];
  }

  /** applyPolicy gives an attempt at a node the time that the policy allows. */
  applyPolicy(e: Endpoint, watchdog: Watchdog) {
    // A proxy may route the retry to the frozen node again, and the failover must
    // not take longer than maxPatience then.
    const limit = steadyNow() - this.#frozenAt < maxSilence ? maxSilence : Infinity;
    watchdog.timeout = Math.max(watchdog.timeout, Math.min(this.policy.timeout, limit));

    // A node can die directly after an overload, so only a sign of life earns it
    // a long timeout. A node that was silent is tried only if no better one is left.
    const silence = e.isSilent ? maxPatience : maxSilence;
    watchdog.getLimit = () => (steadyNow() - e.lastHeard >= silence ? silence : Infinity);

    // After a suspension or a change of the network, the connection has most
    // likely failed, and the cluster may be fast again.
    onReturn(() => {
      this.policy.reset();
      watchdog.isOutdated = true;
      watchdog.timeout = Math.min(watchdog.timeout, maxSilence);
      watchdog.cancelAfter(heartbeatInterval + slowResponse);
    }, watchdog.signal);
  }

  /**
   * learnFromFailure updates the policy with an attempt that has failed. An early
   * error teaches nothing, because a node of a fast cluster may wait for a dead leader.
   */
  learnFromFailure({ timedOut, timeout, waitTime, isOutdated }: Watchdog, { byChat, errorClass }: Failure) {
    if (isOutdated) return;
    if (timedOut) this.policy.recordTimeout(Math.min(timeout, waitTime));
    else if (errorClass === "overloaded") this.policy.recordResponse(Math.max(waitTime, slowResponse));
    else if (byChat && waitTime >= minTimeout) this.policy.recordResponse(waitTime);
  }

  markWorking(e: Endpoint) {
    e.lastHeard = steadyNow();
    e.retryAt = 0;
    e.isSilent = false;
    this.stopProbing();
  }

  /** Whether the only endpoint has stopped responding, and a subscription keeps trying it. */
  get isProbing(): boolean {
    return !!this.#probe;
  }

  /**
   * waitForProbe waits for the result of that subscription. A proxy may have routed
   * it to the same frozen node, so the wait leaves the call time for a failover.
   */
  async waitForProbe({ rest, ended }: TimeLimit) {
    await Promise.race([this.#probe, sleep(Math.min(maxSilence, rest / 2), ended)]);
  }

  /** stopProbing lets the calls go on. */
  stopProbing() {
    this.#probe = undefined;
    this.#endProbe();
  }

  /** hasUntried reports whether a node that is not silent is missing in tried. */
  hasUntried(tried: Set<Endpoint>): boolean {
    return this.#endpoints.some((e) => !tried.has(e) && !e.isSilent);
  }

  /**
   * markFailed records that a node could not serve a call, and sets the time of
   * its next attempt. watchdog is that of the failed attempt.
   */
  markFailed(e: Endpoint, watchdog: Watchdog, { errorClass }: Failure) {
    const { startTime, timedOut } = watchdog;
    const now = steadyNow();
    const isFrozen = timedOut && this.#endpoints.length === 1 && now - e.lastHeard >= heartbeatInterval;
    if (isFrozen && !e.isSilent) this.#frozenAt = now;
    e.isSilent = timedOut;

    if (!timedOut) this.stopProbing();
    else if (isFrozen && e.lastHeard && e.watchdogs.has(watchdog)) {
      this.#probe ??= new Promise((resolve) => (this.#endProbe = resolve));
    }

    // The backoff of one node can end while a call waits for another node. So
    // two nodes that fail slowly would get all attempts, unless they move to
    // the back. After a timeout, the nodes that respond come first again.
    if (timedOut || now - startTime >= minBackoff) this.moveToBack(e);
    if (timedOut) this.#endpoints.sort((a, b) => Number(a.isSilent) - Number(b.isSilent));

    // An attempt that has timed out has waited long enough.
    const backoff = this.policy.recordFailure(startTime, errorClass === "notDone");
    if (now >= e.retryAt) e.retryAt = now + (timedOut ? minBackoff : backoff);
  }

  /**
   * checkStreams is called when a node has not responded to a call that the
   * cluster has then served quickly. It ends the idle event streams of that node,
   * without waiting for their own timeout.
   */
  checkStreams(e: Endpoint) {
    for (const watchdog of e.watchdogs) watchdog.cancelAfter(minTimeout);
  }

  /**
   * waitForRetry waits until a node may be tried again, and for at least
   * minDelay. If the network or the page returns, it ends early, and all nodes
   * may be tried immediately.
   */
  async waitForRetry(signal?: AbortSignal, minDelay = 0) {
    const delay = Math.min(...this.#endpoints.map((e) => e.retryAt)) - steadyNow();
    const hasReturned = await sleep(Math.max(delay, minDelay), signal);
    if (!hasReturned) return;

    this.policy.reset();
    for (const e of this.#endpoints) e.retryAt = 0;
  }
}
