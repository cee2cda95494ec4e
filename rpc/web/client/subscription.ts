import { createClient } from "@connectrpc/connect";
import { EventService, type SubscribeResponse } from "./gen/chat/v1/event_pb.ts";
import type { Endpoint } from "./endpoints.ts";
import { toFailure } from "./errors.ts";
import type { SignalRequest } from "./signals.ts";
import { onReturn } from "./sleep.ts";
import { answerTimeout, type FailoverTransport } from "./transport.ts";

/** A node sends a heartbeat every 5 s. A stream that is silent for longer than this time, in ms, continues on another node. */
export const heartbeatTimeout = 8_000;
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
}

/**
 * subscribe yields the frames of a subscription, from one node after another, without a gap or a repetition. It throws a
 * ChatError if the cluster refuses the subscription. It ends when signal aborts.
 */
export async function* subscribe(t: FailoverTransport, token: string, o: SubscriptionOptions): AsyncGenerator<SubscribeResponse> {
  let cursor = o.cursor ?? "";
  let accepted = false; // by any node
  let limitedSince = 0; // time of the first of the last consecutive refusals with LIMIT
  let leaderless: Endpoint | undefined; // has ended the last working stream with NO_LEADER, and has not been tried again
  while (!o.signal.aborted) {
    const endpoint = t.endpoints.pick();
    if (endpoint === leaderless) leaderless = undefined;
    const watchdog = new Watchdog();
    endpoint.watchdogs.add(watchdog.cancelIfSilent);
    const { fields, changed } = o.request;
    let isNewStream = true;
    try {
      const options = { signal: AbortSignal.any([o.signal, watchdog.signal, changed]), headers: t.session.headers(token) };
      for await (const frame of createClient(EventService, endpoint.transport).subscribe({ cursor, ...fields }, options)) {
        t.endpoints.markWorking(endpoint);
        t.session.updateFromFrame(frame);
        accepted = true;
        leaderless = undefined;
        limitedSince = 0;
        cursor = frame.cursor;
        if (isNewStream || frame.signals.length) o.request.deliver(frame.signals, isNewStream);
        isNewStream = false;
        watchdog.pause(); // while the program processes the frame
        yield frame;
        watchdog.resume();
      }
      t.endpoints.markFailed(endpoint, false); // nodes end a stream only with an error
    } catch (err) {
      if (o.signal.aborted) return;
      if (changed.aborted) continue;
      const { error, errorClass } = toFailure(err);
      // After a failure, a node may count the former streams of the session until it notices the broken connections.
      limitedSince = error.reason === "LIMIT" ? limitedSince || Date.now() : 0;
      const limitIsTemporary = accepted && limitedSince && Date.now() - limitedSince < maxLimitedTime;
      if (errorClass === "refused" && !limitIsTemporary) throw error;
      if (!isNewStream && error.reason === "NO_LEADER") leaderless = endpoint;
      t.endpoints.markFailed(endpoint, errorClass === "notDone");
    } finally {
      endpoint.watchdogs.delete(watchdog.cancelIfSilent);
      watchdog.stop();
    }
    // A node without a leader still answers, so the subscription remains live while it tries each other node once.
    if (leaderless) t.endpoints.moveToBack(endpoint);
    else o.onLost();
    await t.endpoints.waitForRetry(o.signal, 20).catch(() => {}); // aborted
  }
}

/** Watchdog aborts a stream that is silent. It uses the time of day, because other clocks may stop during a suspension. */
class Watchdog {
  #stream = new AbortController();
  #lastFrame = Date.now();
  #timer = setInterval(() => this.#cancelAfter(heartbeatTimeout), 1_000);

  constructor() {
    onReturn(() => this.#cancelAfter(returnTimeout), this.signal);
  }

  get signal(): AbortSignal {
    return this.#stream.signal;
  }

  /** cancelIfSilent is for a node that has not answered a call. */
  readonly cancelIfSilent = () => this.#cancelAfter(answerTimeout);

  #cancelAfter(silence: number) {
    if (Date.now() - this.#lastFrame > silence) this.#stream.abort();
  }

  pause() {
    this.#lastFrame = Infinity;
  }

  resume() {
    this.#lastFrame = Date.now();
  }

  /** stop also ends the stream, and removes the listeners. */
  stop() {
    clearInterval(this.#timer);
    this.#stream.abort();
  }
}
