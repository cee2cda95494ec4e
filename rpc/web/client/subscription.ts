import { createClient } from "@connectrpc/connect";
import { EventService, type SubscribeResponse } from "./gen/chat/v1/event_pb.ts";
import { createTransport, type Endpoint } from "./endpoints.ts";
import { maxDeniedTime, Streak, toFailure } from "./errors.ts";
import type { SignalRequest } from "./signals.ts";
import { onReturn } from "./sleep.ts";
import { answerTimeout, maxAnswerTimeout, type FailoverTransport } from "./transport.ts";
import { Watchdog } from "./watchdog.ts";

/**
 * A node sends a heartbeat every 5 seconds. If a stream is silent for more than
 * this many milliseconds, the subscription continues on another node.
 */
export const heartbeatTimeout = 7_000;

/**
 * Some proxies hold a response back until it is complete, so the frames of an
 * endless stream never arrive. After a stream without any frame, the client
 * therefore asks the node to end the next stream after this many milliseconds.
 * The client continues to poll in this way as long as the frames arrive only at
 * the end of a stream.
 */
const pollTime = 1_000;

/**
 * After a suspension of the page, the stream has most likely failed. When the
 * page returns, a stream ends at once if it has been silent for this many
 * milliseconds.
 */
const returnTimeout = 6_000;

/**
 * The milliseconds for which a subscription keeps trying while all nodes refuse
 * it with LIMIT.
 */
const maxLimitedTime = 60_000;

export interface SubscriptionOptions {
  cursor?: string;
  signal: AbortSignal;
  request: SignalRequest;

  /** onLost is called when the connection is lost. */
  onLost: () => void;

  /** onProgress is called when bytes arrive, also within a large frame. */
  onProgress?: () => void;
}

/**
 * subscribe yields the frames of a subscription without a gap or a repetition.
 * If a node fails, it continues on another node. It ends when o.signal aborts.
 *
 * subscribe throws a ChatError only if a node refuses the subscription with a
 * reason, or if a proxy denies access from the start.
 */
export async function* subscribe(
  t: FailoverTransport,
  token: string,
  o: SubscriptionOptions,
): AsyncGenerator<SubscribeResponse> {
  let cursor = o.cursor ?? "";
  let accepted = false; // by any node
  // This is the time that the next stream has for its first frame.
  let timeout = answerTimeout;
  let polls = false; // see pollTime
  // This is the node that has ended the last working stream with NO_LEADER,
  // until the client tries that node again.
  let leaderless: Endpoint | undefined;
  const limited = new Streak();
  const denied = new Streak();
  while (!o.signal.aborted) {
    const endpoint = t.endpoints.pick();
    if (endpoint === leaderless) leaderless = undefined;
    const watchdog = new Watchdog(timeout, o.onProgress);
    onReturn(() => watchdog.cancelAfter(returnTimeout), watchdog.signal);
    endpoint.watchdogs.add(watchdog);
    const { fields, changed } = o.request;
    const headers = t.session.headers(token, polls ? { "Connect-Timeout-Ms": String(pollTime) } : undefined);
    let firstFrameTime = 0;
    try {
      const options = { signal: AbortSignal.any([o.signal, watchdog.signal, changed]), headers };
      for await (const frame of createClient(EventService, createTransport(endpoint, watchdog)).subscribe(
        { cursor, ...fields },
        options,
      )) {
        t.endpoints.markWorking(endpoint);
        t.session.updateFromFrame(frame);
        accepted = true;
        leaderless = undefined;
        timeout = answerTimeout;
        limited.update(false);
        cursor = frame.cursor;
        if (!firstFrameTime || frame.signals.length) o.request.deliver(frame.signals, !firstFrameTime);
        firstFrameTime ||= Date.now();
        watchdog.timeout = heartbeatTimeout;
        watchdog.pause();
        yield frame;
        watchdog.resume();
      }
      // A healthy node ends a stream only with an error.
      t.endpoints.markFailed(endpoint, false);
    } catch (err) {
      if (o.signal.aborted) return;
      if (changed.aborted) continue;
      const failure = toFailure(err);
      const { error, errorClass } = failure;
      if (polls && error.reason === "DEADLINE_EXCEEDED" && !watchdog.timedOut) {
        // Polling continues if the frames have arrived only at the end. It also
        // stops if no frame has arrived, because the node needs more time.
        polls = Date.now() - firstFrameTime < pollTime / 2;
        if (firstFrameTime) continue;
      }
      // After a failure, a node may count the former streams of the session
      // until it notices their broken connections. So LIMIT can be temporary.
      const isLimited = error.reason === "LIMIT";
      const limitIsTemporary = limited.update(isLimited) < maxLimitedTime && isLimited && accepted;
      const isDenied = denied.update(failure.denied) >= maxDeniedTime && !accepted;
      if ((errorClass === "refused" && !limitIsTemporary) || isDenied) throw error;
      if (firstFrameTime && error.reason === "NO_LEADER") leaderless = endpoint;
      if (!firstFrameTime && watchdog.timedOut) {
        timeout = Math.min(2 * timeout, maxAnswerTimeout);
        polls = true;
      }
      t.endpoints.markFailed(endpoint, errorClass === "notDone");
    } finally {
      endpoint.watchdogs.delete(watchdog);
      watchdog.stop();
    }
    // A node without a leader still answers, so the subscription remains live
    // while it tries each other node once.
    if (leaderless) t.endpoints.moveToBack(endpoint);
    else o.onLost();
    await t.endpoints.waitForRetry(o.signal, 20).catch(() => {}); // aborted
  }
}
