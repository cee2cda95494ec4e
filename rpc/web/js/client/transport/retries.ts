import { anySignal, throwIfAborted, untilAborted } from "../base/abort.ts";
import {
  ChatError,
  isBeforeLog,
  maxDeniedTime,
  retryable,
  Streak,
  toFailure,
  unknownOutcome,
  type Failure,
} from "../base/errors.ts";
import { sleep } from "../base/sleep.ts";
import type { Visibility } from "../base/visibility.ts";
import type { Endpoint, EndpointList } from "./endpoints.ts";
import { AttemptTokens } from "./renewal.ts";
import { maxSilence, maxTimeout, minTimeout, slowResponse } from "./retrypolicy.ts";
import type { Session } from "./session.ts";
import { TimeLimit } from "./timelimit.ts";
import { Watchdog, type Attempt } from "./watchdog.ts";

/** Each retry after BUCKET_UNAVAILABLE sends a whole file again, so they are few. */
const maxBucketRetries = 3;
const bucketRetryDelay = 1000;

/**
 * A transfer may take any time, so it has a timeout only for the milliseconds
 * in which nothing moves. This timeout doubles after each attempt that it ends.
 * Its maximum is above the timeouts of the nodes, whose errors name the cause.
 */
export const stallTimeout = 10_000;
const maxStallTimeout = 80_000;

/**
 * A large response takes long on a slow link. So each of its bytes adds a
 * millisecond to the default time limit, which suffices for 8 kbit/s. A page
 * has about 1 MiB at most, and bytes beyond maxCreditedBytes add nothing.
 */
const msPerByte = 1;
const maxCreditedBytes = 2 << 20;

/** Call describes a call for Retries. */
export interface Call {
  signal?: AbortSignal;

  /** A fixed time limit. The default limit grows while a response arrives. */
  timeoutMs?: number;
  header?: HeadersInit;

  /**
   * The least milliseconds that a node has for a call that can take long in any
   * cluster, such as a search. The RetryPolicy learns nothing from such a call.
   */
  ownTimeout?: number;

  /** Whether an attempt without a response may have taken effect. */
  changesState?: boolean;

  /**
   * Whether a lost attempt leaves only something that nobody uses, such as a
   * file or a first session. Such an attempt must not hide a rejection.
   */
  isHarmless?: boolean;

  /** Whether the call fails with errDropped while the cluster is slow or may be electing. */
  isSignal?: boolean;
  replacesSession?: boolean;

  /** The token of the first attempt. The default is that of the session. */
  token?: string;

  /**
   * The attempts of an upload or a download update this position, in bytes. The
   * time limit of the call then ends no attempt, and begins anew with progress.
   */
  transfer?: { position: number };
}

export const errDropped = new ChatError("OVERLOADED", "the cluster is slow, so the signal was dropped");

const errElecting = new ChatError("NO_LEADER", "the cluster is electing a leader");
const errSilent = new ChatError("NO_LEADER", "no node responds");

/** Run makes one attempt. isAfterTimeout says that an earlier one has timed out. */
export type Run<T> = (endpoint: Endpoint, attempt: Attempt, isAfterTimeout: boolean) => Promise<T>;

/** Retries makes the attempts of one call, and decides what follows a failure. */
export class Retries {
  #call: Call;
  #endpoints: EndpointList;
  #session: Session;
  #visibility: Visibility;
  #fetch?: typeof fetch;

  /**
   * All attempts use this token or its successor, even after a login to another
   * account during the call.
   */
  #token: string;
  #tokens?: AttemptTokens;

  #limit: TimeLimit;

  /** The next attempt gets this time, even if other calls have been fast. */
  #timeout: number;

  #maybeDone = false; // An attempt without a response may have taken effect.
  #lastError?: ChatError; // of the last attempt that the time limit has not cut short
  #tried = new Set<Endpoint>();
  #timedOut = new Set<Endpoint>();
  #hasLeftBusyNode = false;
  #bucketRetries = 0;
  #furthest = 0; // position in the transfer or in the response
  #denied = new Streak();

  constructor(
    call: Call,
    t: { endpoints: EndpointList; session: Session; visibility: Visibility; fetch?: typeof fetch },
  ) {
    this.#call = call;
    this.#endpoints = t.endpoints;
    this.#session = t.session;
    this.#visibility = t.visibility;
    this.#fetch = t.fetch;
    this.#token = call.token ?? t.session.token;
    this.#tokens = t.session.source && new AttemptTokens(t.session.source);
    this.#limit = startTimeLimit(call);
    this.#timeout = call.ownTimeout ?? minTimeout;
  }

  /**
   * tryNodes calls run for one node after another, until a node serves or
   * rejects the call, or the time is up. If run throws a ChatError, the call
   * ends with that error.
   */
  async tryNodes<T>(run: Run<T>): Promise<T> {
    try {
      return await this.#makeAttempts(run);
    } finally {
      this.#limit.stop();
    }
  }

  async #makeAttempts<T>(run: Run<T>): Promise<T> {
    const { signal, transfer, header, isSignal } = this.#call;
    const { election } = this.#session;
    const visibility = this.#visibility;
    for (;;) {
      // An attempt would need a new connection, and the subscription opens one anyway.
      // But a hidden program may be about to close.
      if (this.#endpoints.isProbing && !visibility.isHidden) {
        if (isSignal) throw errDropped;
        await this.#wait(visibility.whileVisible(this.#endpoints.waitForProbe(this.#limit)));
      }

      // An attempt of a change could only delay the election. After a stream has
      // broken, the next one tells whether there is any.
      if (this.#isChange && election.isPossible && !election.isRunning && !visibility.isHidden) {
        await this.#wait(visibility.whileVisible(election.wait(this.#limit.ended)));
      }
      if (this.#isChange && election.isRunning) {
        this.#lastError = errElecting;
        await this.#wait(election.wait(this.#limit.ended));
      }

      if (this.#tokens) await this.#updateToken(this.#tokens);
      throwIfAborted(signal);
      if (isSignal && (this.#endpoints.policy.isSlow || election.isPossible)) throw errDropped;

      const endpoint = this.#endpoints.pick(!this.#tried.size);
      this.#tried.add(endpoint);
      const headers = this.#session.headers(this.#token, header);
      const watchdog = this.#startWatchdog(endpoint);
      const limit = transfer ? signal : this.#limit.ended;
      const attempt = { headers, signal: limit ? anySignal(limit, watchdog.signal) : watchdog.signal, watchdog };

      let failure: Failure;
      try {
        const result = await run(endpoint, attempt, this.#timedOut.size > 0);
        this.#recordSuccess(endpoint, watchdog);
        return result;
      } catch (err) {
        // A program that gives up before the timeout would stay with a frozen
        // node, unless a stream notices the silence.
        const hasGivenUp = signal?.aborted && watchdog.waitTime >= minTimeout;
        if (hasGivenUp && !endpoint.watchdogs.size) this.#endpoints.moveToBack(endpoint);
        throwIfAborted(signal);
        if (err instanceof ChatError) throw err;
        failure = toFailure(err);
      } finally {
        watchdog.stop();
      }

      this.#recordFailure(endpoint, watchdog, failure);
      await this.#prepareRetry(endpoint, watchdog, failure);
    }
  }

  get #isChange(): boolean {
    return !!this.#call.changesState && !this.#call.isSignal;
  }

  async #updateToken(tokens: AttemptTokens) {
    throwIfAborted(this.#call.signal);
    try {
      this.#token = await tokens.next(this.#limit.ended);
    } catch (err) {
      throwIfAborted(this.#call.signal);
      throw this.#maybeDone ? unknownOutcome(err as ChatError) : err;
    }
  }

  #startWatchdog(endpoint: Endpoint): Watchdog {
    const watchdog: Watchdog = new Watchdog(this.#timeout, this.#fetch, () => this.#extendCall(watchdog.receivedBytes));
    const mayBeSilent = (this.#call.ownTimeout ?? 0) > maxSilence;
    if (!mayBeSilent) this.#endpoints.applyPolicy(endpoint, watchdog);
    return watchdog;
  }

  /** #extendCall gives a call time for the bytes that no earlier attempt has received. */
  #extendCall(receivedBytes: number) {
    const { timeoutMs, transfer } = this.#call;
    const position = Math.min(receivedBytes, maxCreditedBytes);
    if (timeoutMs || transfer || position <= this.#furthest) return;

    this.#limit.extend((position - this.#furthest) * msPerByte);
    this.#furthest = position;
  }

  #recordSuccess(endpoint: Endpoint, watchdog: Watchdog) {
    const { ownTimeout } = this.#call;
    const { policy } = this.#endpoints;
    if (!ownTimeout) policy.recordResponse(watchdog.waitTime);
    policy.recordSuccess(this.#isChange);
    if (this.#isChange) this.#session.election.blocksChanges = false;
    this.#endpoints.markWorking(endpoint);

    // The cluster is fast, so the nodes that have not responded are down.
    if (watchdog.waitTime < slowResponse) for (const e of this.#timedOut) this.#endpoints.checkStreams(e);
  }

  #recordFailure(endpoint: Endpoint, watchdog: Watchdog, failure: Failure) {
    const { ownTimeout, changesState, transfer } = this.#call;
    if (!ownTimeout) this.#endpoints.learnFromFailure(watchdog, failure);
    if (transfer) this.#extendTransfer(watchdog, transfer.position);
    if (this.#isChange && failure.byChat) this.#session.election.blocksChanges = failure.error.reason === "NO_LEADER";

    if (watchdog.timedOut) {
      this.#timedOut.add(endpoint);
      this.#timeout = Math.min(2 * this.#timeout, transfer ? maxStallTimeout : maxTimeout);
    } else if (failure.byChat && !ownTimeout) this.#timeout = minTimeout;

    if (!this.#lastError || !this.#limit.ended.aborted) this.#lastError = failure.error;
    this.#maybeDone ||= !!changesState && failure.errorClass === "outcomeUnknown";
  }

  /**
   * #extendTransfer gives a transfer more time if it has got further than before.
   * After a timeout, it also does so if the next attempt will be more patient, or
   * if a node is still untried.
   */
  #extendTransfer({ timedOut }: Watchdog, position: number) {
    const mayImprove = this.#timeout < maxStallTimeout / 2 || this.#endpoints.hasUntried(this.#tried);
    if (position > this.#furthest || (timedOut && mayImprove)) {
      this.#limit.stop();
      this.#limit = startTimeLimit(this.#call);
    }
    this.#furthest = Math.max(this.#furthest, position);
  }

  /** #prepareRetry returns when the next attempt is due, or throws if there is none. */
  async #prepareRetry(endpoint: Endpoint, watchdog: Watchdog, failure: Failure) {
    if (this.#tokens?.markFailed(failure)) return;
    if (failure.errorClass === "rejected") return this.#handleRejection(endpoint, failure);
    if (failure.errorClass === "overloaded") return this.#handleOverload(endpoint, watchdog, failure);

    const deniedTime = this.#denied.update(failure.denied);
    if (deniedTime >= maxDeniedTime) throw this.#rejectionError(failure);

    this.#endpoints.markFailed(endpoint, watchdog, failure);
    await this.#wait(this.#endpoints.waitForRetry(this.#limit.ended));
  }

  /** #handleRejection throws, unless the cause of the rejection may pass. */
  async #handleRejection(endpoint: Endpoint, failure: Failure) {
    const { signal, replacesSession } = this.#call;
    this.#endpoints.markWorking(endpoint);

    // Perhaps only this node cannot reach the bucket, or the bucket has failed
    // only this request.
    let delay = failure.retryDelay;
    if (failure.error.reason === "BUCKET_UNAVAILABLE" && this.#bucketRetries < maxBucketRetries) {
      this.#bucketRetries++;
      if (this.#bucketRetries === 1 && this.#endpoints.preferOther(endpoint)) return;
      delay = addJitter(bucketRetryDelay);
    }

    // A call that replaces the session would wait for itself.
    const successor =
      !replacesSession && (await untilAborted(this.#session.successor(this.#token, failure.error), signal));
    if (successor) {
      this.#token = successor;
      return;
    }

    if (!delay || delay > this.#limit.rest) throw this.#rejectionError(failure);
    await this.#wait(sleep(delay, this.#limit.ended));
  }

  /** #handleOverload tries one other node, because only this node may be busy. */
  async #handleOverload(endpoint: Endpoint, { startTime }: Watchdog, { retryDelay }: Failure) {
    this.#endpoints.markWorking(endpoint);
    if (!this.#hasLeftBusyNode) {
      this.#hasLeftBusyNode = this.#endpoints.preferOther(endpoint);
      if (this.#hasLeftBusyNode) return;
    }

    const backoff = this.#endpoints.policy.recordFailure(startTime, true);
    await this.#wait(sleep(Math.max(addJitter(retryDelay), backoff), this.#limit.ended));
  }

  /** #wait waits for a backoff, and gives up the call if its time ends first. */
  async #wait(backoff: Promise<unknown>) {
    try {
      await backoff;
    } catch {
      throwIfAborted(this.#call.signal);
      const err = this.#lastError ?? (this.#session.election.isRunning ? errElecting : errSilent);
      if (this.#maybeDone) throw unknownOutcome(err);
      throw retryable(err) ? err : new ChatError("NO_LEADER", `no node responds: ${err.message}`, err);
    }
  }

  /**
   * #rejectionError returns the error of a rejected call.
   *
   * The cluster checks the operation ID before the rules, so most rejections
   * prove that an earlier attempt had no effect. But if the call was rejected
   * before it reached the log, the outcome remains unknown.
   */
  #rejectionError({ error: err, byChat }: Failure): ChatError {
    const provesNoEffect = byChat && !isBeforeLog(err.reason);
    if (!this.#maybeDone || this.#call.isHarmless || provesNoEffect) return err;

    const hasEnded = byChat && err.reason === "UNAUTHENTICATED";
    return unknownOutcome(err, hasEnded ? "the session has ended since the first attempt" : err.message);
  }
}

/** addJitter keeps clients that were rejected together from returning together. */
const addJitter = (delay: number) => delay * (1 + Math.random() / 2);

const startTimeLimit = ({ signal, timeoutMs }: Call) => new TimeLimit(timeoutMs || maxTimeout, signal);
