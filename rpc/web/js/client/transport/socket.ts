// socket.proto in the schema describes the protocol.
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import type { DescMessage, DescMethodUnary, MessageInitShape, MessageShape } from "@bufbuild/protobuf";
import { Code, ConnectError, type UnaryResponse } from "@connectrpc/connect";
import { throwIfAborted, untilAborted } from "../base/abort.ts";
import { SubscribeRequestSchema, type SubscribeResponse } from "../../gen/raftchat/v1/event_pb.ts";
import { SocketRequestSchema, SocketResponseSchema, type SocketResponse } from "../../gen/raftchat/v1/socket_pb.ts";
import { ErrorInfoSchema, RetryInfoSchema } from "../../gen/google/rpc/error_details_pb.ts";
import { checkSocket } from "./redirect.ts";
import { heartbeatInterval, maxPatience, minTimeout } from "./retrypolicy.ts";
import { steadyNow } from "../base/clock.ts";
import { sleep } from "../base/sleep.ts";
import type { Attempt, Watchdog } from "./watchdog.ts";

/** A node takes 100 calls at a time. The rest is for the subscription. */
const maxCalls = 90;

/** A node takes messages of 256 KiB. The rest is for the token. */
const maxRequestBytes = 200 << 10;

/**
 * A WebSocket cannot make the node wait for a slow program. If frames of this
 * many bytes are unread, the client cancels the subscription, and continues it
 * when the program has read them.
 */
const maxUnreadBytes = 1 << 20;

/**
 * The headers that a SocketRequest can express, with their valid values. A call
 * with any other header uses HTTP.
 */
const socketHeaders: Record<string, RegExp> = {
  authorization: /^Bearer [ -~]{1,16384}$/,
  "chat-index": /^\d{1,19}$/,
  "chat-consistency": /^\w{1,32}$/,
  "chat-user": /^[ -~]{1,1024}$/,
  "chat-cluster": /^[ -~]{1,256}$/,
};

/** SocketEnd says how a socket has ended. */
export type SocketEnd =
  | "notOpened" // the node is down, or something blocks sockets
  | "broken" // cut off or unresponsive
  | "closed"; // by the client or the node

/** Call is a call or a subscription that waits for its response. */
interface Call {
  onResponse: (response: SocketResponse | ConnectError) => void;
  onFrame?: (frame: SubscribeResponse, bytes: number) => void;
  hasFrames?: boolean;
  isCancelled?: boolean;
}

/**
 * Socket is a WebSocket to one node. It makes single attempts of calls and
 * subscriptions, and fails with the same errors as an attempt over HTTP.
 */
export class Socket {
  /** The time, as in steadyNow, at which the handshake began. */
  readonly startTime = steadyNow();

  state: "opening" | "open" | "ended" = "opening";

  /**
   * Whether the node may accept further requests. A socket that a cookie has
   * authenticated serves only its first subscription.
   */
  isReusable = true;

  #ws?: WebSocket;
  #onEnd: (end: SocketEnd) => void;
  #calls = new Map<number, Call>(); // oldest first
  #lastId = 0;
  #token = ""; // that the node has
  #lastMessageTime = 0;
  #isReleased = false;
  #ended = new AbortController();
  #handshakeTimer: ReturnType<typeof setTimeout>;
  #endHandshake = () => {};
  #handshake = new Promise<void>((resolve) => (this.#endHandshake = resolve));

  /**
   * The socket gives up its handshake after handshakeTimeout milliseconds. onEnd
   * is called once, and never by the constructor.
   */
  constructor(baseUrl: string, handshakeTimeout: number, onEnd: (end: SocketEnd) => void) {
    this.#onEnd = onEnd;
    this.#handshakeTimer = setTimeout(() => this.#end("notOpened"), handshakeTimeout);
    const fail = () => this.#end(this.state === "open" ? "broken" : "notOpened");
    try {
      this.#ws = new WebSocket(`${baseUrl.replace(/^http/, "ws")}/socket`, "raftchat.v1");
    } catch {
      queueMicrotask(fail); // A policy of the page forbids the socket.
      return;
    }

    this.#ws.binaryType = "arraybuffer";
    const open = () => {
      if (this.state === "opening") this.state = "open";
      this.#lastMessageTime = steadyNow();
      clearTimeout(this.#handshakeTimer);
      this.#endHandshake();
    };
    this.#ws.onopen = () => void checkSocket(this.#ws!, `${baseUrl}/socket`, this.#ended.signal).then(open, fail);
    this.#ws.onmessage = ({ data }) => {
      try {
        this.#receive(fromBinary(SocketResponseSchema, new Uint8Array(data)), data.byteLength);
      } catch {
        fail();
      }
    };
    this.#ws.onerror = fail;
    this.#ws.onclose = ({ code }) => (code === 1000 || code === 1001 ? this.#end("closed", true) : fail());
  }

  /**
   * waitUntilOpen reports whether the socket is open. It waits until the
   * handshake has taken ms milliseconds.
   */
  async waitUntilOpen(ms: number, signal: AbortSignal): Promise<boolean> {
    const rest = Math.min(this.startTime + ms - steadyNow(), maxPatience);
    if (this.state === "opening" && rest > 0) await Promise.race([this.#handshake, sleep(rest, signal)]);
    return this.state === "open";
  }

  /** release closes the socket as soon as its calls have their responses. */
  release() {
    this.#isReleased = true;
    this.isReusable = false;
    if ([...this.#calls.values()].every((call) => call.isCancelled)) this.#end("closed");
  }

  /** Whether the node has responded to all cancellations. */
  get isResponsive(): boolean {
    return ![...this.#calls.values()].some((call) => call.isCancelled);
  }

  /** accepts reports whether the socket can make a call now. */
  accepts(method: DescMethodUnary, requestBytes: number, headers: Headers): boolean {
    let fits = headers.has("Authorization") && requestBytes <= maxRequestBytes;
    headers.forEach((value, name) => (fits &&= !!socketHeaders[name]?.test(value)));
    const isReady = this.isReusable && this.#ws?.readyState === 1 /* OPEN */ && this.#calls.size < maxCalls;
    return fits && isReady && method.parent.typeName.startsWith("raftchat.v1.");
  }

  /** call makes one attempt of a call that the socket accepts. */
  async call<I extends DescMessage, O extends DescMessage>(
    method: DescMethodUnary<I, O>,
    request: MessageShape<I>,
    { headers, signal }: Attempt,
  ): Promise<UnaryResponse<I, O>> {
    throwIfAborted(signal);

    const path = `/${method.parent.typeName}/${method.name}`;
    let id = 0;
    const responded = new Promise<SocketResponse | ConnectError>((onResponse) => {
      id = this.#start(path, toBinary(method.input, request), headers, { onResponse });
    });
    const response = await untilAborted(responded, signal).finally(() => this.#cancel(id));
    if (response instanceof ConnectError || response.kind.case !== "response") throw toError(response);

    const header = new Headers({ "Chat-Index": String(response.index) });
    return toResponse(method, fromBinary(method.output, response.kind.value), header);
  }

  /**
   * subscribe works like readStream. It returns if the program reads too
   * slowly, and the caller must then continue at the last cursor.
   */
  async *subscribe(
    request: MessageInitShape<typeof SubscribeRequestSchema>,
    { headers, signal, watchdog }: Attempt,
  ): AsyncGenerator<SubscribeResponse> {
    throwIfAborted(signal);

    const unread: { frame: SubscribeResponse; bytes: number }[] = [];
    let unreadBytes = 0;
    let response: SocketResponse | ConnectError | undefined;
    let notify = () => {};
    const call: Call = {
      onResponse: (r) => {
        response = r;
        notify();
      },
      onFrame: (frame, bytes) => {
        if (unreadBytes > maxUnreadBytes) return this.#cancel(id);
        call.hasFrames = true;
        unread.push({ frame, bytes });
        unreadBytes += bytes;
        watchdog.markProgress();
        notify();
      },
    };

    const message = toBinary(SubscribeRequestSchema, create(SubscribeRequestSchema, request));
    const id = this.#start("/raftchat.v1.EventService/Subscribe", message, headers, call);
    // The program may abort without reading on, so that finally does not run.
    const cancel = () => this.#cancel(id, watchdog);
    signal.addEventListener("abort", cancel);

    try {
      for (;;) {
        throwIfAborted(signal);
        const next = unread.shift();
        if (next) {
          unreadBytes -= next.bytes;
          yield next.frame;
        } else if (call.isCancelled) return;
        else if (response) throw toError(response);
        else await untilAborted(new Promise<void>((resolve) => (notify = resolve)), signal);
      }
    } finally {
      signal.removeEventListener("abort", cancel);
      cancel();
    }
  }

  #start(method: string, request: Uint8Array, headers: Headers, call: Call): number {
    this.#lastId++;
    const id = this.#lastId;
    const token = headers.get("Authorization")?.slice("Bearer ".length) ?? "";
    if (this.state !== "open") {
      call.onResponse(cutOff());
      return id;
    }

    this.#calls.set(id, call);
    this.#send({
      id,
      method,
      request,
      token: token === this.#token ? undefined : token,
      index: BigInt(headers.get("Chat-Index") ?? 0),
      consistency: headers.get("Chat-Consistency") ?? "",
      user: headers.get("Chat-User") ?? "",
      cluster: headers.get("Chat-Cluster") ?? "",
    });

    this.#token = token;
    if (!token) this.isReusable = false;
    return id;
  }

  /**
   * #cancel does nothing if the call has its response. watchdog is that of a
   * subscription, because only its heartbeats can tell a silent node from a slow
   * one. A call that times out never ends the socket.
   */
  #cancel(id: number, watchdog?: Watchdog) {
    const call = this.#calls.get(id);
    if (!call || call.isCancelled) return;

    call.isCancelled = true;
    this.#send({ id, cancel: true }); // an overloaded node then skips the call

    const silence = steadyNow() - this.#lastMessageTime;
    const isBroken = watchdog?.timedOut && silence >= (call.hasFrames ? minTimeout : heartbeatInterval);
    if (isBroken) this.#end("broken");
    else if (this.#isReleased) this.release();
  }

  #send(request: MessageInitShape<typeof SocketRequestSchema>) {
    // The event of a socket that is closing ends the call.
    if (this.#ws?.readyState !== 1 /* OPEN */) return;
    this.#ws.send(toBinary(SocketRequestSchema, create(SocketRequestSchema, request)));
  }

  #receive(response: SocketResponse, bytes: number) {
    const { id, kind } = response;
    this.#lastMessageTime = steadyNow();
    if (kind.case === "frame") {
      const oldest = [...this.#calls.values()].find((call) => call.onFrame);
      if (!oldest?.isCancelled) oldest?.onFrame?.(kind.value, bytes);
    } else if (kind.case) {
      if (kind.case === "failure" && kind.value.reason === "HTTP_REQUIRED") this.isReusable = false;
      this.#calls.get(id)?.onResponse(response);
      this.#calls.delete(id);
      if (this.#isReleased) this.release();
    }
  }

  /**
   * byNode says that the node has closed the socket in order. The calls without
   * a response have then had no effect.
   */
  #end(end: SocketEnd, byNode = false) {
    if (this.state === "ended") return;

    this.state = "ended";
    this.isReusable = false;
    clearTimeout(this.#handshakeTimer);
    this.#endHandshake();
    this.#ended.abort();
    this.#ws?.close();

    const error = byNode ? chatError(Code.Unavailable, "CLOSED", "the node has closed the connection") : cutOff();
    for (const call of this.#calls.values()) call.onResponse(error);
    this.#calls.clear();
    this.#onEnd(end);
  }
}

/** toResponse returns the response of a unary call. */
export function toResponse<I extends DescMessage, O extends DescMessage>(
  method: DescMethodUnary<I, O>,
  message: MessageShape<O>,
  header: Headers,
): UnaryResponse<I, O> {
  return { stream: false, service: method.parent, method, header, message, trailer: new Headers() };
}

const cutOff = () => new ConnectError("the connection was cut off", Code.Unavailable);

/** toError returns the error that the same response has over HTTP. */
function toError(response: SocketResponse | ConnectError): ConnectError {
  if (response instanceof ConnectError) return response;
  if (response.kind.case !== "failure") return new ConnectError("the stream has ended");
  const { code, reason, message, metadata, retryDelay, details } = response.kind.value;
  const error = chatError(code in Code ? code : Code.Unknown, reason, message, metadata);
  if (retryDelay) error.details.push({ desc: RetryInfoSchema, value: { retryDelay } });
  for (const { typeUrl, value } of details) error.details.push({ type: typeUrl.replace(/.*\//, ""), value });
  return error;
}

const chatError = (code: Code, reason: string, message: string, metadata?: Record<string, string>) =>
  new ConnectError(message, code, undefined, [{ desc: ErrorInfoSchema, value: { domain: "chat", reason, metadata } }]);
