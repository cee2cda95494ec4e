import { create, getOption, toBinary } from "@bufbuild/protobuf";
import type { DescMessage, DescMethodUnary, MessageInitShape, MessageShape } from "@bufbuild/protobuf";
import type { ContextValues, StreamResponse, Transport, UnaryResponse } from "@connectrpc/connect";
import { createConnectTransport } from "@connectrpc/connect-web";
import type { LoginResponse } from "../../gen/raftchat/v1/account_pb.ts";
import { method_kind, MethodKind } from "../../gen/raftchat/v1/method_pb.ts";
import {
  checkpointKey,
  hasMoved,
  hasSurvived,
  movedError,
  type Checkpoint,
  type CheckpointTracker,
} from "./checkpoint.ts";
import type { Endpoint, EndpointList } from "./endpoints.ts";
import { ChatError, errorMetadata, reason, toFailure } from "../base/errors.ts";
import { createOperationId } from "../base/operation.ts";
import { hasCredentials, tlsRequired } from "../base/plaintext.ts";
import { errDropped, Retries, type Call, type Run } from "./retries.ts";
import { minTimeout } from "./retrypolicy.ts";
import type { Session } from "./session.ts";
import { toResponse, type Socket } from "./socket.ts";
import { Visibility } from "../base/visibility.ts";
import type { Attempt, Watchdog } from "./watchdog.ts";

/** For Diagnose, the node waits for servers that do not respond. */
const diagnoseTimeout = 10_000;

/**
 * A call follows only a few restores. Otherwise it would never end behind a
 * proxy that alternates between the nodes of two clusters.
 */
const maxClusterChanges = 5;

/** This size is far above that of any request within the documented limits. */
const maxRequestBytes = 1 << 20;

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

    const kind = getOption(method, method_kind);
    const call = {
      signal,
      timeoutMs,
      header,
      ownTimeout: ownTimeout(method, kind),
      isSignal: kind === MethodKind.SIGNAL,
      changesState: kind !== MethodKind.READ && kind !== MethodKind.LONG_READ,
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

  async #send<I extends DescMessage, O extends DescMessage>(
    call: Call,
    method: DescMethodUnary<I, O>,
    request: MessageShape<I>,
    size: number,
  ): Promise<UnaryResponse<I, O>> {
    let last: { socket?: Socket; watchdog: Watchdog } | undefined; // attempt
    const run: Run<UnaryResponse<I, O>> = async (endpoint, attempt, isAfterTimeout) => {
      // Only HTTP reaches another node behind a proxy, and shows the progress of
      // a large response on a slow link. So HTTP follows a timeout on a socket. If
      // that fails too, the cluster is slow, and a working socket costs it less.
      const justTimedOut = last?.watchdog.timedOut ? last.socket : undefined;
      const sockets = [...endpoint.sockets].filter((s) => s !== justTimedOut && (!isAfterTimeout || s.isResponsive));
      const socket = sockets.find((s) => s.accepts(method, size, attempt.headers));
      last = { socket, watchdog: attempt.watchdog };

      const overSocket = await socket?.call(method, request, attempt).catch((err) => {
        if (toFailure(err).error.reason !== "HTTP_REQUIRED") throw err; // This socket accepts no more calls.
      });

      const response = overSocket ?? (await post(endpoint, method, request, attempt));
      this.session.updateIndex(Number(response.header.get("Chat-Index")));
      return response;
    };

    try {
      return await new Retries(call, this).tryNodes(run);
    } catch (err) {
      if (err !== errDropped) throw err;
      return toResponse(method, create(method.output), new Headers()); // as from a node that drops a signal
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

/** ownTimeout returns Call.ownTimeout for a method of a kind. */
function ownTimeout({ name }: { name: string }, kind: MethodKind): number | undefined {
  if (name === "Diagnose") return diagnoseTimeout;
  return kind === MethodKind.LONG_READ || kind === MethodKind.LONG_CHANGE ? minTimeout : undefined;
}

/** endsSession reports whether a request ends the session of the caller. */
const endsSession = ({ name, parent }: DescMethodUnary, { sessionId }: Record<string, unknown>) =>
  parent.name === "AccountService" && (name === "DeleteAccount" || (name === "Logout" && !sessionId));
