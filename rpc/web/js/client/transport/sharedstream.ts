import { create } from "@bufbuild/protobuf";
import { anySignal } from "../base/abort.ts";
import { isAfter, isSameCluster } from "../base/cursor.ts";
import { steadyNow } from "../base/clock.ts";
import { ChatError, reason } from "../base/errors.ts";
import { SubscribeResponseSchema, type SubscribeResponse } from "../../gen/raftchat/v1/event_pb.ts";
import { SharedSignals } from "./sharedsignals.ts";
import { SignalRequest } from "../base/signals.ts";
import { sleep } from "../base/sleep.ts";
import { maxSilence, minTimeout } from "./retrypolicy.ts";
import type { SubscriptionOptions } from "./subscription.ts";

/** Post is what the tab with the connection sends to the other tabs. */
interface Post {
  /** The cursor before the frame. */
  after: string;

  /** A post without a frame says that the connection is lost. */
  frame?: SubscribeResponse;
}

/** With this message, a tab asks the tab with the connection for a post. */
const ping = "ping";

/**
 * The number of posts that a tab stores. A tab that falls further behind drops
 * posts, and later reads the missing frames from a node.
 */
const maxQueueLength = 1_000;

export type Subscribe = (o: SubscriptionOptions) => AsyncGenerator<SubscribeResponse>;

/**
 * canShare reports whether the runtime has all that SharedStream uses: Web
 * Locks, which need HTTPS or localhost and an origin, BroadcastChannel, and the
 * events of a page. Servers and web workers may have all but the last.
 */
export const canShare = () =>
  !!globalThis.navigator?.locks &&
  globalThis.origin !== "null" &&
  !!globalThis.addEventListener &&
  "onpagehide" in globalThis &&
  canOpenChannel();

/** Firefox refuses a channel if the user has forbidden the storage. */
function canOpenChannel(): boolean {
  try {
    new BroadcastChannel("chat").close();
    return true;
  } catch {
    return false;
  }
}

/**
 * subscribeShared yields the frames of a SharedStream, with the same guarantees
 * as subscribe. If the shared stream is ahead of this subscription,
 * subscribeShared reads the missing frames over a connection of its own.
 *
 * A browser that forbids the storage has Web Locks, but rejects each request.
 * The subscription then continues over its own connection, too.
 */
export async function* subscribeShared(
  stream: SharedStream,
  subscribe: Subscribe,
  o: SubscriptionOptions,
): AsyncGenerator<SubscribeResponse> {
  let position = o.cursor ?? "";
  try {
    for (let post = await stream.next(); post; post = await stream.next()) {
      const { after, frame } = post;
      if (!frame) {
        o.onLost();
        continue;
      }

      // After a restore, only a node knows which tab has the outdated cursor.
      const isComparable = () => position === after || isSameCluster(frame.cursor, position);
      const isBehind = () => isComparable() && isAfter(after || frame.cursor, position);
      if (position && (!isComparable() || isBehind())) {
        for await (const missing of subscribe({ ...o, cursor: position, request: new SignalRequest() })) {
          yield missing;
          position = missing.cursor;
          if (!isBehind()) break;
        }
      }
      if (!isComparable()) continue;

      if (position && position !== after) frame.events = frame.events.filter((e) => isAfter(e.cursor, position));
      yield frame;
      if (!isAfter(position, frame.cursor)) position = frame.cursor;
      stream.enterCluster(position);
    }
    return;
  } catch (err) {
    if (err instanceof ChatError) throw err;
  } finally {
    stream.close();
  }

  yield* subscribe({ ...o, cursor: position });
}

/**
 * SharedStream is a subscription that the tabs of a session share.
 *
 * Each stream costs the node memory and a write for each event. And without a
 * socket, six streams over HTTP/1.1 would block all calls of a browser.
 * Therefore only the tab that holds a Web Lock has a connection, and it sends
 * the frames to the other tabs. If that tab closes, the next tab gets the lock,
 * and continues at the same cursor. If that tab does not respond, another tab
 * takes the lock from it.
 */
export class SharedStream {
  #name: string;
  #subscribe: Subscribe;
  #signal: AbortSignal;
  #channel: BroadcastChannel;
  #signals: SharedSignals;
  #closed = new AbortController();

  /**
   * #left aborts when the user leaves the page. The browser may keep the page
   * and show it again.
   */
  #left = new AbortController();

  /** Aborting #lockRequest makes this tab take the lock from another tab. */
  #lockRequest = new AbortController();

  /**
   * #connection aborts when the connection of this tab ends, for example
   * because another tab has taken the lock.
   */
  #connection?: AbortSignal;

  /** Whether a node serves the connection of this tab. */
  #live = false;

  /**
   * The time at which the connection of this tab last received bytes, or was
   * still trying to reach a node.
   */
  #lastActive = 0;

  /** The cursor of the last frame. */
  #received: string;
  #queue: Post[] = [];
  #hasPosts = false; // whether any post has arrived

  /** The reason why the cluster has rejected the connection, or the browser a lock. */
  #error?: unknown;

  /** #notify is called after a change of #queue or #error. */
  #notify = () => {};

  /** onFrame receives each frame from another tab as soon as it arrives. */
  constructor(name: string, subscribe: Subscribe, o: SubscriptionOptions, onFrame: (frame: SubscribeResponse) => void) {
    this.#name = name;
    this.#subscribe = subscribe;
    this.#signal = anySignal(o.signal, this.#closed.signal);
    this.#received = o.cursor ?? "";

    this.#signals = new SharedSignals(name, o.request);
    this.#channel = new BroadcastChannel(name);
    this.#channel.onmessage = ({ data }: MessageEvent<Post | typeof ping>) => {
      if (data === ping) return this.#respondToPing();
      if (data.frame) onFrame(data.frame);
      this.#add(data);
    };

    const restart = () => {
      if (this.#left.signal.aborted) this.#start();
    };
    const listeners = { signal: this.#closed.signal };
    globalThis.addEventListener("pagehide", () => this.#left.abort(), listeners);
    globalThis.addEventListener("pageshow", restart, listeners);
    this.#start();
  }

  /**
   * enterCluster takes a cursor that a node has accepted. After a restore, this tab
   * then continues the connection from there, and not from the old cluster.
   */
  enterCluster(cursor: string) {
    if (!isSameCluster(cursor, this.#received)) this.#received = cursor;
  }

  close() {
    this.#closed.abort();
    this.#channel.close();
    this.#signals.close();
  }

  /**
   * next returns the next post. It returns undefined when the signal has
   * aborted, and fails if the cluster rejects the connection or the browser a lock.
   *
   * If no post arrives in time, next pings the tab with the connection. If the
   * ping gets no response, this tab takes the lock.
   */
  async next(): Promise<Post | undefined> {
    let pinged = !this.#hasPosts; // #start has sent a ping
    while (!this.#signal.aborted) {
      const post = this.#queue.shift();
      if (post) return post;
      if (this.#error) throw this.#error;

      const hasArrived = await this.#waitForPost(pinged ? minTimeout : maxSilence);
      if (hasArrived || this.#isConnected) {
        pinged = false;
      } else if (pinged) {
        this.#lockRequest.abort();
        pinged = false;
      } else {
        this.#channel.postMessage(ping);
        pinged = true;
      }
    }
  }

  /**
   * #waitForPost returns false if nothing arrives within ms milliseconds, or if
   * the page returns from a suspension.
   */
  async #waitForPost(ms: number): Promise<boolean> {
    const arrived = new AbortController();
    this.#notify = () => arrived.abort();
    const hasArrived = await sleep(ms, anySignal(this.#signal, arrived.signal)).then(
      () => false,
      () => true,
    );
    arrived.abort(); // see anySignal
    return hasArrived;
  }

  #start() {
    this.#left = new AbortController();
    this.#channel.postMessage(ping);
    const signal = anySignal(this.#signal, this.#left.signal);
    this.#signals.publishRequest(signal).catch((err) => this.#fail(err));
    void this.#holdLock(signal);
  }

  /**
   * #holdLock requests the lock again and again until signal aborts. While this
   * tab holds the lock, it has the connection.
   */
  async #holdLock(signal: AbortSignal) {
    for (let steal = false; !signal.aborted && !this.#error;) {
      this.#lockRequest = new AbortController();
      const lost = new AbortController();
      const options = steal ? { steal } : { signal: anySignal(signal, this.#lockRequest.signal) };
      await navigator.locks
        .request(this.#name, options, () => this.#connect(anySignal(signal, lost.signal), lost))
        // An AbortError means that the request was aborted, or that another tab
        // has taken the lock.
        .catch((err) => {
          if (err.name !== "AbortError") this.#fail(err);
        });

      lost.abort();
      steal = this.#lockRequest.signal.aborted;
    }
  }

  /**
   * #connect reads frames from a node and posts them to all tabs, until signal
   * aborts. If the token function of this tab fails, that of another tab may
   * still work, so #connect gives up the lock by aborting lost.
   */
  async #connect(signal: AbortSignal, lost: AbortController) {
    this.#connection = signal;
    // The last frames of the previous tab can arrive late and change #received.
    // So this connection keeps its own cursor.
    let after = this.#received;
    this.#lastActive = steadyNow();

    const onProgress = () => (this.#lastActive = steadyNow());
    const onLost = (cause: unknown) => {
      this.#lastActive = steadyNow();
      this.#live = false;
      this.#post({ after });
      if (reason(cause) === "NO_TOKEN") lost.abort();
    };

    // A slow cluster needs long attempts, which another tab would only begin
    // again. So the tab counts as active for as long as its timers run.
    const timer = setInterval(() => this.#live || onProgress(), minTimeout);

    try {
      const request = await this.#signals.combineRequests(signal, (err) => this.#fail(err));
      for await (const frame of this.#subscribe({ cursor: after, signal, request, onLost, onProgress })) {
        this.#lastActive = steadyNow();
        this.#live = true;
        this.#post({ after, frame });
        after = frame.cursor;
      }
    } catch (err) {
      this.#fail(err);
    } finally {
      clearInterval(timer);
    }
  }

  get #isConnected(): boolean {
    return !!this.#connection && !this.#connection.aborted;
  }

  /**
   * #respondToPing tells the other tabs that this tab still has a working
   * connection. A suspended page may receive pings while its connection stands
   * still, so #respondToPing does not respond if the connection makes no
   * progress.
   */
  #respondToPing() {
    if (!this.#isConnected || steadyNow() - this.#lastActive > maxSilence) return;

    const frame = this.#live ? create(SubscribeResponseSchema, { cursor: this.#received }) : undefined;
    this.#channel.postMessage({ after: this.#received, frame } satisfies Post);
  }

  #post(post: Post) {
    if (!this.#closed.signal.aborted) this.#channel.postMessage(post);
    this.#add(post);
  }

  #add(post: Post) {
    this.#hasPosts = true;
    const cursor = post.frame?.cursor ?? "";
    if (isSameCluster(cursor, this.#received) && isAfter(cursor, this.#received)) this.#received = cursor;
    if (this.#queue.length < maxQueueLength) this.#queue.push(post);
    this.#notify();
  }

  #fail(err: unknown) {
    this.#error = err;
    this.#notify();
  }
}
