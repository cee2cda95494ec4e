import type { MessageInitShape } from "@bufbuild/protobuf";
import type { Endpoint } from "./endpoints.ts";
import { steadyNow } from "../base/clock.ts";
import { Streak, toFailure } from "../base/errors.ts";
import type { SubscribeRequestSchema, SubscribeResponse } from "../../gen/raftchat/v1/event_pb.ts";
import { minTimeout } from "./retrypolicy.ts";
import { Socket, type SocketEnd } from "./socket.ts";
import { readStream } from "./stream.ts";
import type { Attempt } from "./watchdog.ts";

// All times are in milliseconds.

/** The least time after which the client gives up the handshake of a socket. */
const handshakeTimeout = 10_000;

/**
 * Some proxies, and the fetch of React Native, hold a response back until it is
 * complete, so the frames of an endless stream never arrive. After an HTTP
 * stream without any frame, the client therefore asks the node to end the next
 * one after this time. The client continues to poll in this way as long as the
 * frames arrive only at the end of a stream.
 */
const pollTime = 1_000;

/**
 * The time for which the client avoids sockets after a fault. It doubles with
 * each further fault, and is then stretched at random by up to a half.
 */
const minBackoff = 4_000;
const maxBackoff = 300_000;

/** The age at which a working socket proves that the faults are over. */
const healthyAge = 15_000;

/**
 * A socket stays with its node, even behind a load balancer that has better
 * nodes. So if nodes have rejected the stream for this time, HTTP takes over.
 */
const maxRejectedTime = 2_000;

type Request = MessageInitShape<typeof SubscribeRequestSchema>;

/**
 * StreamSource opens the streams of one subscription: over a WebSocket if
 * possible, and otherwise over HTTP. It owns the sockets, and lends the working
 * socket to the calls through Endpoint.sockets. So no call needs a handshake
 * of its own, and no socket outlives the subscription.
 *
 * A browser does not tell why a handshake has failed. So the same attempt
 * continues over HTTP. If that fails too, the node is down. If it works,
 * something blocks sockets, and the source tries them again after a backoff. But
 * after a working socket, the first refusal leads to another socket, because a load
 * balancer has probably picked the node that has just died.
 */
export class StreamSource {
  /** The sockets remain while nodes reject the stream, as in an election. */
  #sockets = new Map<Endpoint, Socket>();
  #hasWorked = false; // a socket, since the last failed handshake
  #hasBroken = false; // a socket, since the last healthy one
  #backoffs = 0; // since the last healthy socket
  #backoffEnd = 0; // as in steadyNow
  #rejected = new Streak();
  #polls = !("body" in (globalThis.Response?.prototype ?? {})); // see pollTime

  constructor(readonly useSockets: boolean) {}

  /** close releases the sockets. */
  close() {
    this.#releaseOthers();
  }

  /**
   * read makes one attempt, and yields its frames. It throws the error with
   * which the stream ends. It returns if the caller should start the next
   * attempt immediately, for example because a socket has become available.
   */
  async *read(endpoint: Endpoint, request: Request, attempt: Attempt): AsyncGenerator<SubscribeResponse> {
    const { timeout } = attempt.watchdog;
    let socket = this.#connect(endpoint, timeout);
    let needsHttp = false;

    // Some proxies never respond to a handshake, so the stream starts over HTTP
    // while the handshake continues. But if sockets have worked before, the node
    // is rather slow, and a second connection would only burden it.
    const hadWorked = this.#hasWorked;
    if (await socket?.waitUntilOpen(hadWorked ? Infinity : timeout / 2, attempt.signal)) {
      attempt.watchdog.resume();
      needsHttp = yield* this.#readSocket(socket!, endpoint, request, attempt);
      if (!needsHttp) return;
    } else if (hadWorked && !this.#hasWorked && socket && steadyNow() - socket.startTime < minTimeout) return;

    for await (const frame of this.#readHttp(endpoint, request, attempt)) {
      this.#rejected.update(false);
      if (needsHttp || socket?.state === "ended") this.#backOff();
      needsHttp = false;
      yield frame;

      // Heartbeats bring the loop here every few seconds.
      socket = this.#connect(endpoint, timeout);
      if (socket?.state === "open") return;
    }
  }

  /** #readHttp returns at the end of a poll. */
  async *#readHttp({ baseUrl }: Endpoint, request: Request, attempt: Attempt): AsyncGenerator<SubscribeResponse> {
    const { headers, watchdog } = attempt;
    if (this.#polls) headers.set("Connect-Timeout-Ms", String(pollTime));
    watchdog.resume(this.#polls ? pollTime : 0);

    const start = steadyNow();
    let firstFrameTime = 0;
    try {
      for await (const frame of readStream(baseUrl, request, attempt)) {
        firstFrameTime ||= steadyNow();
        yield frame;
      }
    } catch (err) {
      if (watchdog.timedOut && !firstFrameTime) this.#polls = true;
      if (watchdog.timedOut || toFailure(err).error.reason !== "DEADLINE_EXCEEDED") throw err;

      // The node has ended a poll, or a stream that it cannot flush. A slow node
      // also sends its frames late, but not together with the end.
      const isLate = firstFrameTime - start > 0.9 * pollTime;
      this.#polls = isLate && watchdog.waitTime < pollTime / 2;
      if (!firstFrameTime) throw err;
    }
  }

  /** #readSocket returns true if the stream may work only over HTTP. */
  async *#readSocket(
    socket: Socket,
    endpoint: Endpoint,
    request: Request,
    attempt: Attempt,
  ): AsyncGenerator<SubscribeResponse, boolean> {
    const wasUsed = endpoint.sockets.has(socket);
    let isAccepted = false;
    try {
      for await (const frame of socket.subscribe(request, attempt)) {
        if (!isAccepted) this.#releaseOthers(socket);
        isAccepted = true;
        this.#hasWorked = true;
        this.#rejected.update(false);
        if (socket.state === "open") endpoint.sockets.add(socket);
        if (steadyNow() - socket.startTime > healthyAge) {
          this.#hasBroken = false;
          this.#backoffs = 0;
        }
        yield frame;
      }
      return false;
    } catch (err) {
      // A proxy may drop the messages of sockets. But if sockets have worked
      // before, the node is rather slow.
      if (attempt.watchdog.timedOut && !this.#hasWorked) this.#recordEnd("broken");
      if (isAccepted || attempt.signal.aborted) throw err;

      const { reason } = toFailure(err).error;
      // A cookie is good for one stream on each socket.
      if (reason === "HTTP_REQUIRED") return !wasUsed;
      // A middleware may check the token, and sees it only over HTTP.
      if (reason === "UNAUTHENTICATED" && !wasUsed) return true;

      // Without a token, each further attempt would need a handshake.
      const isLasting = this.#rejected.update(true) >= maxRejectedTime;
      if (isLasting || !attempt.headers.has("Authorization")) this.#backOff();
      throw err;
    }
  }

  /** #connect returns a socket, which may still be opening, or none. */
  #connect(endpoint: Endpoint, timeout: number): Socket | undefined {
    if (!this.useSockets || !globalThis.WebSocket || this.#isBackingOff) return undefined;

    const old = this.#sockets.get(endpoint);
    if (old?.isReusable) return old;
    old?.release();

    const socket = new Socket(endpoint.baseUrl, Math.max(timeout, handshakeTimeout), (end) => {
      endpoint.sockets.delete(socket);
      if (this.#sockets.get(endpoint) === socket) this.#recordEnd(end);
    });
    this.#sockets.set(endpoint, socket);
    return socket;
  }

  /**
   * One broken socket is a failed node or a change of the network. Several of
   * them may be a proxy that drops messages, or a link that is too slow for a
   * large frame, whose progress only HTTP shows.
   */
  #recordEnd(end: SocketEnd) {
    if (end === "notOpened") this.#hasWorked = false;
    if (end !== "broken") return;
    if (this.#hasBroken) this.#backOff();
    this.#hasBroken = true;
  }

  #backOff() {
    if (this.#isBackingOff) return;

    const backoff = Math.min(minBackoff * 2 ** this.#backoffs, maxBackoff);
    this.#backoffs++;
    this.#backoffEnd = steadyNow() + backoff * (1 + Math.random() / 2);
    this.#releaseOthers();
  }

  get #isBackingOff(): boolean {
    return steadyNow() < this.#backoffEnd;
  }

  #releaseOthers(kept?: Socket) {
    for (const [endpoint, socket] of this.#sockets) {
      if (socket === kept) continue;
      this.#sockets.delete(endpoint);
      socket.release();
    }
  }
}
