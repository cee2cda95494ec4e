import { create, toBinary } from "@bufbuild/protobuf";
import type { DescMessage, DescMethodUnary, MessageInitShape, MessageShape } from "@bufbuild/protobuf";
import type { ContextValues, StreamResponse, Transport, UnaryResponse } from "@connectrpc/connect";
import { createConnectTransport } from "@connectrpc/connect-web";
import type { LoginResponse } from "../../gen/raftchat/v1/account_pb.ts";
import { anySignal, throwIfAborted, timeoutSignal, untilAborted } from "../base/abort.ts";
import {
  checkpointKey,
  hasMoved,
  hasSurvived,
  movedError,
  type Checkpoint,
  type CheckpointTracker,
} from "./checkpoint.ts";
import type { Endpoint, EndpointList } from "./endpoints.ts";
import {
  ChatError,
  errorMetadata,
  maxDeniedTime,
  reason,
  retryable,
  Streak,
  toFailure,
  type Failure,
} from "../base/errors.ts";
import { createOperationId } from "../base/operation.ts";
import { hasCredentials, tlsRequired } from "../base/plaintext.ts";
import { AttemptTokens } from "./renewal.ts";
import type { Session } from "./session.ts";
import { sleep } from "../base/sleep.ts";
import { Visibility } from "../base/visibility.ts";
import { Watchdog, type Attempt } from "./watchdog.ts";

/** The milliseconds after which a call without the option timeoutMs fails. */
const callTimeout = 30_000;

/**
 * The milliseconds that a node has to respond to a call before the client tries
 * another node. The time doubles after each node that does not respond, up to
 * maxResponseTimeout.
 */
export const responseTimeout = 2_000;
export const maxResponseTimeout = 10_000;
const minOverloadDelay = 200;

/**
 * A call follows only a few restores. Otherwise it would never end behind a
 * proxy that alternates between the nodes of two clusters.
 */
const maxClusterChanges = 5;

/** Each retry after BUCKET_UNAVAILABLE sends a whole file again, so they are few. */
const maxBucketRetries = 3;
const bucketRetryDelay = 1000;

/**
 * A transfer may take any time, so it has a timeout only for the milliseconds
 * in which nothing moves. This timeout doubles in the same way. Its maximum is
 * above the timeouts of the nodes, whose errors name the cause.
 */
export const stallTimeout = 10_000;
const maxStallTimeout = 80_000;

/** This size is far above that of any request within the documented limits. */
const maxRequestBytes = 1 << 20;

/** Call describes a call for FailoverTransport.tryNodes. */
export interface Call {
  signal?: AbortSignal;
  timeoutMs?: number;
  header?: HeadersInit;

  /** The milliseconds for which the first node may be unresponsive. */
  timeout: number;

  /** Whether an attempt without a response may have taken effect. */
  changesState?: boolean;

  /**
   * Whether a lost attempt leaves only something that nobody uses, such as a
   * file or a first session. Such an attempt must not hide a rejection.
   */
  isHarmless?: boolean;
  replacesSession?: boolean;

  /** The token of the first attempt. The default is that of the session. */
  token?: string;

  /**
   * The attempts of an upload or a download update this position, in bytes. The
   * time limit of the call then ends no attempt, and begins anew with progress.
   */
  transfer?: { position: number };
}

/**
 * FailoverTransport sends each call to one node, and retries the call at
 * another node if the first node cannot serve it. All attempts have the same
 * operation ID, so the call takes effect only once. An attempt uses the socket
 * of a subscription if the node has one, and otherwise HTTP.
 */
export class FailoverTransport implements Transport {
  /** These functions receive the ID of a room after NO_SUCH_ROOM. */
  readonly onMissingRoom = new Set<(roomId: string) => void>();

  /** The checkpoints of the open mirrors. Calls use the first one by default. */
  readonly trackers = new Set<CheckpointTracker>();

  /** The subscriptions and the mirrors of a client share this state. */
  readonly visibility = new Visibility();

  /** The token whose session a call in progress is ending. */
  #endingToken?: string;

  constructor(
    readonly endpoints: EndpointList,
    readonly session: Session,
    /** The URL of an endpoint that must get no password and issue no token. */
    readonly exposed?: string,
    /** The replacement for the global function fetch, and for all sockets. */
    public fetch?: typeof globalThis.fetch,
  ) {}

  async unary<I extends DescMessage, O extends DescMessage>(
    method: DescMethodUnary<I, O>,
    signal: AbortSignal | undefined,
    timeoutMs: number | undefined,
    header: HeadersInit | undefined,
    init: MessageInitShape<I>,
    context?: ContextValues,
  ): Promise<UnaryResponse<I, O>> {
    // The users of the application share one session among their devices, so
    // these requests name the device by its push token.
    const { pushToken = this.session.pushToken, oldPushToken } = init as Record<string, string | undefined>;
    if (method.name === "Logout") init = { ...init, pushToken };
    if (method.name === "UpdateSession") init = { ...init, oldPushToken: oldPushToken || this.session.pushToken };

    const checkpoint = context?.get(checkpointKey) ?? [...this.trackers][0]?.checkpoint ?? this.session.checkpoint;
    const call = this.#call(method, signal, timeoutMs, header, init, checkpoint);
    call.catch((err) => {
      const { roomId, room, target } = init as Record<string, any>;
      const id = roomId ?? (room ?? target?.to)?.value;
      if (reason(err) !== "NO_SUCH_ROOM" || typeof id !== "string") return;
      for (const f of this.onMissingRoom) f(id);
    });

    if (method.name === "UpdateSession") {
      await call;
      this.session.pushToken = pushToken;
    }
    if (endsSession(method, init)) {
      const login = this.session.bind();
      this.#endingToken = this.session.token;
      const response = await call.finally(() => {
        this.#endingToken = undefined;
      });
      login.end();
      return response;
    }
    if (!replacesSession(method)) return call;

    // A logout that has begun earlier must not continue with the new session.
    const { token: old, account: previous } = this.session;
    if (method.name === "Login" && old === this.#endingToken) return call;

    const replacement = call.then(({ message }) => {
      // If the response to an earlier attempt of a login was lost, that attempt
      // has ended the old session, and this one has replaced nothing.
      const { token = "", replacedSession = true, account } = message as Partial<LoginResponse>;
      if (!replacedSession && account?.name !== previous) return "";

      if (this.session.token === old) this.session.token = token;
      return token;
    });
    this.session.trackReplacement(old, replacement);
    await replacement;
    return call;
  }

  async #call<I extends DescMessage, O extends DescMessage>(
    method: DescMethodUnary<I, O>,
    signal: AbortSignal | undefined,
    timeoutMs: number | undefined,
    header: HeadersInit | undefined,
    init: MessageInitShape<I>,
    checkpoint?: Checkpoint,
  ): Promise<UnaryResponse<I, O>> {
    const hasOperationId = "operationId" in method.input.field;
    const { request, size } = this.#createRequest(method.input, init, hasOperationId);
    if (this.exposed && hasCredentials(method, request)) throw tlsRequired(this.exposed);

    // For this method, the node waits for servers that do not respond.
    const timeout = method.name === "Diagnose" ? maxResponseTimeout : responseTimeout;
    const call = {
      signal,
      timeoutMs,
      header,
      timeout,
      changesState: !isRead(method),
      isHarmless: ["Login", "CreateGuest"].includes(method.name) && !this.session.token,
      replacesSession: replacesSession(method),
    };
    if (!checkpoint) return this.#send(call, method, request, size);

    // After a restore, the call continues in the new cluster, unless it would
    // change another message there.
    const { token } = this.session;
    let { cluster } = checkpoint;
    for (let changes = 0; ; changes++) {
      const headers = new Headers(header);
      headers.set("Chat-Cluster", cluster);
      try {
        return await this.#send({ ...call, header: headers, token }, method, request, size);
      } catch (err) {
        const namesCluster = reason(err) === "OTHER_CLUSTER" && errorMetadata(err).cluster;
        if (!namesCluster || changes === maxClusterChanges) throw err;
        cluster = errorMetadata(err).cluster;
      }

      if (this.session.cluster) this.session.cluster = cluster;
      for (const t of this.trackers) if (t.checkpoint.cluster !== cluster) t.replaced.abort();
      if (hasOperationId && hasMoved(checkpoint, { cluster })) throw movedError();

      const isSafe = !hasOperationId || (await hasSurvived(this, checkpoint, request as object, { signal, timeoutMs }));
      if (!isSafe) throw new ChatError("OTHER_CLUSTER", "the message was lost in a restore of the cluster");
    }
  }

  #send<I extends DescMessage, O extends DescMessage>(
    call: Call,
    method: DescMethodUnary<I, O>,
    request: MessageShape<I>,
    size: number,
  ): Promise<UnaryResponse<I, O>> {
    return this.tryNodes(call, async (endpoint, attempt) => {
      // A large response on a slow link shows its progress only over HTTP. So a
      // call that has had a timeout uses no socket.
      const sockets = attempt.watchdog.timeout === responseTimeout ? [...endpoint.sockets] : [];
      const socket = sockets.find((s) => s.accepts(method, size, attempt.headers));
      const overSocket = await socket?.call(method, request, attempt).catch((err) => {
        if (toFailure(err).error.reason !== "HTTP_REQUIRED") throw err; // This socket accepts no more calls.
      });

      const response = overSocket ?? (await post(endpoint, method, request, attempt));
      this.session.updateIndex(Number(response.header.get("Chat-Index")));
      return response;
    });
  }

  /**
   * tryNodes calls run for one node after another, until a node serves or
   * rejects the call, or the time is up. If run throws a ChatError, the call
   * ends with that error.
   */
  async tryNodes<T>(call: Call, run: (endpoint: Endpoint, attempt: Attempt) => Promise<T>): Promise<T> {
    const { signal, transfer } = call;
    // All attempts use this token or its successor, even after a login to
    // another account during the call.
    let token = call.token ?? this.session.token;
    const tokens = this.session.source && new AttemptTokens(this.session.source);
    let { deadline, ended } = startTimeLimit(call);

    // maybeDone says that an attempt without a response may have taken effect.
    let maybeDone = false;
    // triedOther says that the call has already moved away from a busy node.
    let triedOther = false;
    let bucketRetries = 0;
    // lastError is from the last attempt that the time limit has not cut short.
    let lastError: ChatError | undefined;
    let furthest = 0; // position of the transfer
    const tried = new Set<Endpoint>();
    const denied = new Streak();
    const maxTimeout = transfer ? maxStallTimeout : maxResponseTimeout;

    for (let timeout = call.timeout, isFirst = true; ; isFirst = false) {
      throwIfAborted(signal);
      try {
        if (tokens) token = await tokens.next(ended);
      } catch (err) {
        throwIfAborted(signal);
        throw maybeDone ? unknownOutcome(err as ChatError) : err;
      }

      throwIfAborted(signal);
      const endpoint = this.endpoints.pick(isFirst);
      tried.add(endpoint);
      const headers = this.session.headers(token, call.header);
      const watchdog = new Watchdog(timeout, this.fetch);
      const limit = transfer ? signal : ended;
      let failure: Failure;
      try {
        const attempt = { headers, signal: limit ? anySignal(limit, watchdog.signal) : watchdog.signal, watchdog };
        const result = await run(endpoint, attempt);
        this.endpoints.markWorking(endpoint);
        return result;
      } catch (err) {
        throwIfAborted(signal);
        if (err instanceof ChatError) throw err;
        failure = toFailure(err);
      } finally {
        watchdog.stop();
      }

      // A transfer gets more time if it has got further than before. After a
      // timeout, it also does if its next attempt will be more patient, or if a
      // node is still untried.
      const isWorthRetrying = watchdog.timedOut && (timeout < maxTimeout / 2 || this.endpoints.hasUntried(tried));
      if (transfer && (transfer.position > furthest || isWorthRetrying)) {
        furthest = Math.max(furthest, transfer.position);
        ({ deadline, ended } = startTimeLimit(call));
      }

      if (!lastError || !ended.aborted) lastError = failure.error;
      maybeDone ||= !!call.changesState && failure.errorClass === "outcomeUnknown";
      if (tokens?.markFailed(failure)) continue;

      let backoff: Promise<unknown>;
      if (failure.errorClass === "rejected") {
        this.endpoints.markWorking(endpoint);

        // Perhaps only this node cannot reach the bucket, or the bucket has
        // failed only this request.
        if (failure.error.reason === "BUCKET_UNAVAILABLE" && bucketRetries < maxBucketRetries) {
          bucketRetries++;
          if (bucketRetries === 1) {
            const hasOther = this.endpoints.preferOther(endpoint);
            if (hasOther) continue;
          }
          failure.retryDelay = bucketRetryDelay * (1 + Math.random() / 2);
        }

        // A call that replaces the session would wait for itself.
        const successor =
          !call.replacesSession && (await untilAborted(this.session.successor(token, failure.error), signal));
        if (successor) {
          token = successor;
          continue;
        }

        if (!failure.retryDelay || Date.now() + failure.retryDelay > deadline)
          throw rejectionError(failure, maybeDone && !call.isHarmless);
        backoff = sleep(failure.retryDelay, ended);
      } else if (failure.errorClass === "overloaded") {
        this.endpoints.markWorking(endpoint);
        if (!triedOther) {
          triedOther = this.endpoints.preferOther(endpoint);
          if (triedOther) continue;
        }

        const delay = Math.max(failure.retryDelay, minOverloadDelay);
        // A busy node rejects many clients at the same time. The backoff has
        // jitter, so that they do not return together.
        backoff = sleep(delay * (1 + Math.random() / 2), ended);
      } else {
        const deniedTime = denied.update(failure.denied);
        if (deniedTime >= maxDeniedTime) throw rejectionError(failure, maybeDone && !call.isHarmless);

        this.endpoints.markFailed(endpoint, failure.errorClass === "notDone", watchdog);
        if (watchdog.timedOut) {
          timeout = Math.min(2 * timeout, maxTimeout);
          this.endpoints.checkStreams(endpoint, responseTimeout);
        }
        backoff = this.endpoints.waitForRetry(ended);
      }

      try {
        await backoff;
      } catch {
        throwIfAborted(signal);
        throw giveUpError(lastError, maybeDone);
      }
    }
  }

  /**
   * #createRequest returns a valid request and its size in bytes. The request
   * has an operation ID if its schema has that field.
   */
  #createRequest<I extends DescMessage>(schema: I, init: MessageInitShape<I>, hasOperationId: boolean) {
    let request = create(schema, init);
    if (hasOperationId && !(request as { operationId?: string }).operationId) {
      // The request is copied, because the caller may use its object again.
      request = { ...request, operationId: createOperationId(this.session.time) };
    }

    let size: number;
    try {
      size = toBinary(schema, request).length;
    } catch (err) {
      throw new ChatError("INVALID", (err as Error).message, err);
    }
    if (size > maxRequestBytes)
      throw new ChatError("INVALID", `the request has ${size} bytes, more than any documented limit`);
    return { request, size };
  }

  /**
   * stream always fails. Client.events and Client.files have the streams of the
   * schema in a form that works in browsers.
   */
  stream<I extends DescMessage, O extends DescMessage>(): Promise<StreamResponse<I, O>> {
    return Promise.reject(new ChatError("UNIMPLEMENTED", "for a stream, use Client.events or Client.files"));
  }
}

/** startTimeLimit returns the time and the signal at which a call gives up. */
function startTimeLimit({ signal, timeoutMs }: Call) {
  const time = timeoutMs || callTimeout;
  const timeLimit = timeoutSignal(time);
  return { deadline: Date.now() + time, ended: signal ? anySignal(signal, timeLimit) : timeLimit };
}

/** post makes one attempt of a call over HTTP. */
function post<I extends DescMessage, O extends DescMessage>(
  { baseUrl }: Endpoint,
  method: DescMethodUnary<I, O>,
  request: MessageShape<I>,
  { headers, signal, watchdog }: Attempt,
): Promise<UnaryResponse<I, O>> {
  // A page sends its last read marker while it is being closed.
  const keepalive = method.name === "MarkRead";
  const fetch: typeof watchdog.fetch = (url, init) => watchdog.fetch(url, { ...init, keepalive });
  const transport = createConnectTransport({ baseUrl, useBinaryFormat: true, fetch });
  return transport.unary(method, signal, undefined, headers, request);
}

/**
 * replacesSession reports whether a method can end the session of the caller,
 * and return the token of a new one.
 */
const replacesSession = ({ name }: { name: string }) => name === "ChangePassword" || name === "Login";

/**
 * isRead reports whether a method is known to have no effect. The lack of an
 * operation ID does not show that: Login has none, and ends a session.
 */
const isRead = ({ name }: { name: string }) =>
  /^(Get|BatchGet|List|Search|Find|Read|Export|Diagnose)(?![a-z])/.test(name);

/** endsSession reports whether a request ends the session of the caller. */
const endsSession = ({ name, parent }: DescMethodUnary, { sessionId }: Record<string, unknown>) =>
  parent.name === "AccountService" && (name === "DeleteAccount" || (name === "Logout" && !sessionId));

/** A node rejects a call for these reasons before it checks the operation ID. */
const reasonsBeforeLog = [
  "UNAUTHENTICATED",
  "LOGIN_TOO_OLD",
  "ACCOUNT_DISABLED",
  "RATE_LIMITED",
  "TLS_REQUIRED",
  "NO_SPACE",
  "UPGRADE_NEEDED",
  "BUCKET_UNAVAILABLE",
  "INTERNAL",
];

/**
 * rejectionError returns the error of a rejected call. maybeDone says that an
 * earlier attempt may have taken effect.
 *
 * The cluster checks the operation ID before the rules, so most rejections
 * prove that the earlier attempt had no effect. But if the call was rejected
 * before it reached the log, the outcome remains unknown.
 */
function rejectionError({ error: err, byChat }: Failure, maybeDone: boolean): ChatError {
  const provesNoEffect = byChat && !reasonsBeforeLog.includes(err.reason);
  if (!maybeDone || provesNoEffect) return err;

  const hasEnded = byChat && err.reason === "UNAUTHENTICATED";
  return unknownOutcome(err, hasEnded ? "the session has ended since the first attempt" : err.message);
}

const unknownOutcome = (err: ChatError, cause = err.message) =>
  new ChatError("UNKNOWN_OUTCOME", `the outcome is unknown: ${cause}`, err);

/**
 * giveUpError returns the error of a call that no node has completed in time.
 */
function giveUpError(err: ChatError, maybeDone: boolean): ChatError {
  if (maybeDone) return unknownOutcome(err);
  return retryable(err) ? err : new ChatError("NO_LEADER", `no node responds: ${err.message}`, err);
}
