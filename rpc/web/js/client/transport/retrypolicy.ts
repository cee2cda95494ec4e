// rpc/internal/retry/DESIGN.md explains the rule that this file implements, and
// names its sources. All times are in milliseconds.
import { steadyNow } from "../base/clock.ts";

/** The time that a node of a fast cluster has to respond. */
export const minTimeout = 2_000;

/** The most that one call reaches by doubling, and the default of its timeoutMs. */
export const maxTimeout = 30_000;

/** A node sends a heartbeat on each stream that is idle for this time. */
export const heartbeatInterval = 5_000;

/** After this silence, the client leaves a working node, however slow the cluster is. */
export const maxSilence = heartbeatInterval + minTimeout;

/**
 * The limit of the timeout that a client learns, and of the silence of a node
 * that has already timed out. It is below the time that guarantees.md promises
 * for a failover behind a proxy.
 */
export const maxPatience = 2 * maxSilence;

/** A response that takes this time is slow. */
export const slowResponse = minTimeout / 2;

/** The time after which the client forgets half of what it has learned. */
const halfLife = 10_000;

export const minBackoff = 100;
const maxBackoff = 5_000;

/**
 * The backoff stays at minBackoff for this time while nodes respond that they
 * cannot serve. An election usually ends sooner, and finding the new leader
 * should not take longer than electing it.
 */
const steadyTime = 3_000;

/**
 * RetryPolicy is what a client has learned about the speed of its cluster. All
 * calls and streams share it, so that a slow cluster gets fewer attempts from
 * the client, and never more.
 */
export class RetryPolicy {
  #timeout = minTimeout;
  #learnTime = 0; // of #timeout, as in steadyNow
  #slowUntil = 0;

  /** The failures since the last success, if there are any. */
  #outage?: { start: number; end: number; blocksChanges: boolean };

  /** The time that a node has to respond to the next attempt. */
  get timeout(): number {
    return Math.max(this.#timeout / 2 ** this.#halfLives, minTimeout);
  }

  /** Whether the client should omit optional work, such as signals. */
  get isSlow(): boolean {
    return steadyNow() < this.#slowUntil;
  }

  get #halfLives(): number {
    return Math.floor((steadyNow() - this.#learnTime) / halfLife);
  }

  /** recordResponse learns from the time that a node has taken to respond. */
  recordResponse(duration: number) {
    this.#learn(Math.max(4 * duration, this.timeout / 2), duration >= slowResponse ? halfLife : 0);
  }

  /**
   * recordElection learns from the time for which an election has held the changes
   * back. All clients send theirs afterwards, so the responses may be as slow. The
   * cluster may also be idle, so signals wait only for twice that time.
   */
  recordElection(duration: number) {
    if (duration >= slowResponse) this.#learn(Math.max(4 * duration, this.timeout), Math.min(2 * duration, halfLife));
  }

  /** recordTimeout learns that a node has not responded within a time. */
  recordTimeout(expired: number) {
    this.#learn(Math.max(2 * expired, this.timeout), halfLife);
  }

  #learn(timeout: number, slowFor: number) {
    this.#timeout = Math.min(timeout, maxPatience);
    this.#learnTime = steadyNow();
    this.#slowUntil = this.#learnTime + slowFor;
  }

  /**
   * recordFailure records the failure of an attempt that began at startTime, and
   * returns the backoff: it grows by up to half the age of the outage.
   * blocksChanges says that the node has responded, but cannot serve.
   */
  recordFailure(startTime: number, blocksChanges: boolean): number {
    const now = steadyNow();
    const last = this.#outage;
    const start = last && startTime - last.end < halfLife ? last.start : now;
    this.#outage = { start, end: now, blocksChanges };

    const age = Math.max(now - start - (blocksChanges ? steadyTime : 0), 0);
    const growth = Math.min(age / 2, maxBackoff - minBackoff);
    return minBackoff + growth * (1 - Math.random() / 2);
  }

  /**
   * recordSuccess ends the outage. But a node that cannot make changes still serves
   * reads and short streams, so only a change or a lasting stream ends that outage.
   */
  recordSuccess(provesChanges: boolean) {
    if (provesChanges || !this.#outage?.blocksChanges) this.#outage = undefined;
  }

  /** reset forgets everything, because the device may have another network now. */
  reset() {
    this.#learn(minTimeout, 0);
    this.#outage = undefined;
  }
}
