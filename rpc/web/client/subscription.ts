import { createClient } from "@connectrpc/connect";
import { EventService, type SubscribeResponse } from "./gen/chat/v1/event_pb.ts";
import { createTransport, type Endpoint } from "./endpoints.ts";
import { maxDeniedTime, Streak, toFailure } from "./errors.ts";
import type { SignalRequest } from "./signals.ts";
import { onReturn } from "./sleep.ts";
import { answerTimeout, maxAnswerTimeout, type FailoverTransport } from "./transport.ts";
import { Watchdog } from "./watchdog.ts";

/** A node sends a heartbeat every 5 s. A stream that is silent for longer than this time, in ms, continues on another node. */
export const heartbeatTimeout = 7_000;
/**
 * Some proxies hold a response back until it is complete. So after a stream
 * without any frame, the client asks the node to end the next stream after this
 * time, in ms. It continues to poll while the frames arrive only at the end.
 */
const pollTime = 1_000;
/** After a suspension of the page, the stream has most likely failed. */
const returnTimeout = 6_000;
/** Longest time in ms that a subscription continues while all nodes refuse it with LIMIT. */
const maxLimitedTime = 60_000;

export interface SubscriptionOptions {
  cursor?: string;
  signal: AbortSignal;
  request: SignalRequest;
  /** Receives false when the connection is lost. */
  onLost: () => void;
  /** Is called when bytes arrive, also within a large frame. */
  onProgress?: () => void;
}

/**
 * subscribe yields the frames of a subscription, from one node after another, without a gap or a repetition. It throws a
 * ChatError only for a reason that chat has named, or if a proxy denies access from the start. It ends when signal aborts.
 */
export async function* subscribe(t: FailoverTransport, token: string, o: SubscriptionOptions): AsyncGenerator<SubscribeResponse> {
  let cursor = o.cursor ?? "";
  let accepted = false; // by any node
  let timeout = answerTimeout; // for the first frame of the next stream
  let polls = false; // see pollTime
  let leaderless: Endpoint | undefined; // has ended the last working stream with NO_LEADER, and has not been tried again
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
      for await (const frame of createClient(EventService, createTransport(endpoint, watchdog)).subscribe({ cursor, ...fields }, options)) {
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
      t.endpoints.markFailed(endpoint, false); // nodes end a stream only with an error
    } catch (err) {
      if (o.signal.aborted) return;
      if (changed.aborted) continue;
      const failure = toFailure(err);
      const { error, errorClass } = failure;
      if (polls && error.reason === "DEADLINE_EXCEEDED" && !watchdog.timedOut) {
        polls = Date.now() - firstFrameTime < pollTime / 2; // false without a frame: the node needs more time
        if (firstFrameTime) continue;
      }
      // After a failure, a node may count the former streams of the session until it notices the broken connections.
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
    // A node without a leader still answers, so the subscription remains live while it tries each other node once.
    if (leaderless) t.endpoints.moveToBack(endpoint);
    else o.onLost();
    await t.endpoints.waitForRetry(o.signal, 20).catch(() => {}); // aborted
  }
}
