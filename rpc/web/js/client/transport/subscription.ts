import { anySignal, throwIfAborted } from "../base/abort.ts";
import type { SubscribeResponse } from "../../gen/raftchat/v1/event_pb.ts";
import { steadyNow } from "../base/clock.ts";
import type { Endpoint } from "./endpoints.ts";
import { ChatError, maxDeniedTime, retryable, Streak, toFailure } from "../base/errors.ts";
import { AttemptTokens, type TokenSource } from "./renewal.ts";
import { maxSilence, minTimeout } from "./retrypolicy.ts";
import type { SignalRequest } from "../base/signals.ts";
import { sleep } from "../base/sleep.ts";
import { StreamSource } from "./streamsource.ts";
import type { FailoverTransport } from "./transport.ts";
import { Watchdog } from "./watchdog.ts";

/**
 * The milliseconds for which a subscription keeps trying while all nodes reject
 * it with LIMIT.
 */
const maxLimitedTime = 60_000;

/**
 * All clients of a failed node lose their streams in the same moment, and must
 * not return together. So each client waits for a random part of this many
 * milliseconds, or until it makes a change. Nobody watches a hidden page, so it
 * waits longer, but continues as soon as it becomes visible.
 */
const reconnectSpread = 500;
const hiddenReconnectSpread = 3_000;

export interface SubscriptionOptions {
  cursor?: string;
  signal: AbortSignal;
  request: SignalRequest;

  /**
   * Whether the program has received frames already, for example from another
   * tab. The subscription then counts as accepted from the start.
   */
  wasAccepted?: boolean;

  /** onLost is called when the connection is lost, or an attempt has failed. */
  onLost: (cause?: unknown) => void;

  /** onProgress is called when bytes arrive, also within a large frame. */
  onProgress?: () => void;
}

/**
 * subscribe yields the frames of a subscription without gaps or duplicates. If
 * a node fails, it continues on another node. It ends when o.signal aborts.
 *
 * subscribe throws a ChatError only if a node rejects the subscription with a
 * reason, if the user has logged out, or if access is denied from the start.
 */
export async function* subscribe(
  t: FailoverTransport,
  credentials: string | TokenSource,
  o: SubscriptionOptions,
): AsyncGenerator<SubscribeResponse> {
  const source = new StreamSource(!t.fetch);
  // The program may abort without reading on, so that finally does not run.
  const close = () => {
    source.close();
    t.endpoints.stopProbing();
    t.session.election.dismiss();
  };
  o.signal.addEventListener("abort", close);
  try {
    yield* readStreams(source, t, credentials, o);
  } finally {
    o.signal.removeEventListener("abort", close);
    close();
  }
}

async function* readStreams(
  source: StreamSource,
  t: FailoverTransport,
  credentials: string | TokenSource,
  o: SubscriptionOptions,
): AsyncGenerator<SubscribeResponse> {
  let cursor = o.cursor ?? "";
  let accepted = !!o.wasAccepted; // by any node
  // This is the node that has ended the last working stream with NO_LEADER,
  // until the client tries that node again.
  let leaderless: Endpoint | undefined;
  const limited = new Streak();
  const denied = new Streak();
  const tokens = typeof credentials === "string" ? undefined : new AttemptTokens(credentials);

  while (!o.signal.aborted) {
    let token: string;
    try {
      token = tokens ? await tokens.next(o.signal) : (credentials as string);
    } catch (err) {
      if (o.signal.aborted) return;
      if (!retryable(err)) throw err;
      o.onLost(err);
      continue; // TokenSource backs off between the calls of its function.
    }

    const endpoint = t.endpoints.pick();
    if (endpoint === leaderless) leaderless = undefined;
    const watchdog = new Watchdog(minTimeout, t.fetch, o.onProgress);
    t.endpoints.applyPolicy(endpoint, watchdog);
    endpoint.watchdogs.add(watchdog);

    const { fields, changed } = o.request;
    const headers = t.session.headers(token);
    let hasFrames = false;
    let electionStart: number | undefined; // unset unless the last frame has told of one
    let hasBroken = false;
    let cause: unknown;
    try {
      const attempt = { headers, signal: anySignal(o.signal, watchdog.signal, changed), watchdog };
      for await (const frame of source.read(endpoint, { cursor, ...fields }, attempt)) {
        if (!hasFrames) t.endpoints.policy.recordResponse(watchdog.waitTime);
        t.endpoints.policy.recordSuccess(hasFrames); // Without a leader, a node soon ends a stream.
        t.endpoints.markWorking(endpoint);
        t.session.updateFromFrame(frame);
        if (frame.electing) electionStart ??= steadyNow();
        else if (electionStart !== undefined) {
          t.endpoints.policy.recordElection(steadyNow() - electionStart);
          electionStart = undefined;
        }
        accepted = true;
        leaderless = undefined;
        limited.update(false);
        tokens?.markAccepted();

        cursor = frame.cursor;
        if (!hasFrames || frame.signals.length) o.request.deliver(frame.signals, !hasFrames);
        hasFrames = true;

        watchdog.timeout = maxSilence;
        watchdog.pause();
        yield frame;
        watchdog.resume();
        throwIfAborted(attempt.signal); // More frames may have arrived already.
      }
      continue;
    } catch (err) {
      if (o.signal.aborted) return;
      if (changed.aborted) continue;

      const failure = toFailure(err);
      const { error, errorClass } = failure;
      cause = watchdog.timedOut ? new ChatError("NO_LEADER", `${endpoint.baseUrl} has not responded`) : error;
      // Changes wait only for a slow node, and not for the backoff below.
      if (!watchdog.timedOut) t.session.election.dismiss();
      if (tokens?.markFailed(failure)) continue;
      if (hasFrames && error.reason === "STREAM_EXPIRED") continue;

      // After a failure, a node may count the former streams of the session
      // until it notices their broken connections. So LIMIT can be temporary.
      const isLimited = error.reason === "LIMIT";
      const limitedTime = limited.update(isLimited);
      const limitIsTemporary = isLimited && accepted && limitedTime < maxLimitedTime;
      if (errorClass === "rejected" && !limitIsTemporary) throw error;

      // Other errors do not end the streak, because one node that is down would
      // then hide the denials of all other nodes.
      if (!accepted && failure.denied) {
        const deniedTime = denied.update(true);
        if (deniedTime >= maxDeniedTime) throw error;
      }

      hasBroken = hasFrames && !watchdog.timedOut && !failure.byChat;
      if (hasFrames && error.reason === "NO_LEADER") leaderless = endpoint;
      if (!hasFrames) t.endpoints.learnFromFailure(watchdog, failure);
      t.endpoints.markFailed(endpoint, watchdog, failure);
    } finally {
      endpoint.watchdogs.delete(watchdog);
      watchdog.stop();
      if (electionStart !== undefined) t.session.election.record(false);
    }

    const spreadEnded = hasBroken ? anySignal(o.signal, t.session.election.suspect()) : o.signal;

    // A node without a leader still responds, so the subscription remains live
    // while it tries each other node once.
    if (!leaderless) o.onLost(cause);
    // The failed node may be due again after the backoff below.
    if (leaderless || hasFrames) t.endpoints.moveToBack(endpoint);

    const spread = globalThis.document?.hidden && fields.away ? hiddenReconnectSpread : reconnectSpread;
    const hasWaited = t.endpoints.waitForRetry(o.signal, 20);
    const hasSpread = hasFrames && sleep(20 + Math.random() * spread, spreadEnded);
    await Promise.allSettled([hasWaited, hasSpread]); // both reject if their signal aborts
  }
}
