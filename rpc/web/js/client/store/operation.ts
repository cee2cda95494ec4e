import { create, getOption, toJsonString } from "@bufbuild/protobuf";
import type { DescMessage, DescMethodUnary, MessageInitShape } from "@bufbuild/protobuf";
import { createClient, type ContextValues, type Transport, type UnaryResponse } from "@connectrpc/connect";
import { AccountService } from "../../gen/raftchat/v1/account_pb.ts";
import { MessageService } from "../../gen/raftchat/v1/message_pb.ts";
import { replaces_value } from "../../gen/raftchat/v1/method_pb.ts";
import { RoomService } from "../../gen/raftchat/v1/room_pb.ts";
import type { Client } from "../api/client.ts";
import { anySignal, throwIfAborted } from "../base/abort.ts";
import { mayPrecedeLog, reason, retryable, unknownOutcome, type ChatError } from "../base/errors.ts";

/** The milliseconds for which a change waits for the cluster. */
const patience = 300_000;

/**
 * Operation makes the calls of a change for whose result the user waits, as in a
 * dialog. Create one when the dialog opens, and use it in place of the client:
 *
 *     const op = new Operation(chat);
 *     save.onclick = () => op.rooms.createRoom({ name: field.value });
 *     cancel.onclick = () => op.cancel() && alert("The room may still be created.");
 *
 * A change waits for the cluster for up to five minutes. If the program then
 * repeats the request, it has the same operation ID, and takes effect only once.
 * Nothing is stored, so use Mirror.change for what the program shows at once.
 */
export class Operation {
  /** The tag keeps Vue from using a proxy, which would lack the private fields. */
  readonly [Symbol.toStringTag] = "Operation";

  readonly accounts: Client["accounts"];
  readonly rooms: Client["rooms"];
  readonly messages: Client["messages"];

  /** The transport of these calls, with which createAdminClient takes an operation. */
  readonly transport: Transport;

  #client: Client;
  #cancelled = new AbortController();
  #ids = new Map<string, string>(); // by request, unless the cluster has rejected it
  #lastValues = new Map<string, string>(); // the last request of a setter, by its subject
  #unknown = new Set<string>(); // the requests that may have taken effect

  constructor(client: Client) {
    this.#client = client;
    this.transport = { unary: (...args) => this.#call(...args), stream: client.transport.stream };
    this.accounts = createClient(AccountService, this.transport);
    this.rooms = createClient(RoomService, this.transport);
    this.messages = createClient(MessageService, this.transport);
  }

  /**
   * cancel ends the calls, and prevents further ones. It returns true if a change
   * may have reached the cluster without a response. Tell the user then. The
   * client also tries to keep such a change from arriving later.
   */
  cancel(): boolean {
    const ids = this.#cancelled.signal.aborted ? [] : [...this.#unknown].flatMap((key) => this.#ids.get(key) ?? []);
    this.#cancelled.abort();
    for (const id of ids) this.#client.accounts.cancelOperation({ id }).catch(() => {});
    return this.#unknown.size > 0;
  }

  async #call<I extends DescMessage, O extends DescMessage>(
    method: DescMethodUnary<I, O>,
    callSignal: AbortSignal | undefined,
    timeoutMs: number | undefined,
    header: HeadersInit | undefined,
    init: MessageInitShape<I>,
    context?: ContextValues,
  ): Promise<UnaryResponse<I, O>> {
    const { transport } = this.#client;
    const signal = callSignal ? anySignal(callSignal, this.#cancelled.signal) : this.#cancelled.signal;
    throwIfAborted(signal);
    if (!("operationId" in method.input.field))
      return transport.unary(method, signal, timeoutMs, header, init, context);

    const key = `${method.parent.typeName} ${method.name} ${describe(method.input, init)}`;
    if (getOption(method, replaces_value)) this.#replaceValue(`${method.parent.typeName} ${method.name}`, init, key);

    const ownId = (init as { operationId?: string }).operationId;
    const operationId = ownId || this.#ids.get(key) || this.#client.newOperationId();
    const wasUnknown = this.#unknown.has(key);
    this.#ids.set(key, operationId);
    this.#unknown.add(key);

    try {
      const request = { ...init, operationId };
      const response = await transport.unary(method, signal, timeoutMs ?? patience, header, request, context);
      this.#unknown.delete(key);
      return response;
    } catch (err) {
      if (wasUnknown && mayPrecedeLog(err)) throw unknownOutcome(err as ChatError);

      const isUnknown = signal.aborted || reason(err) === "UNKNOWN_OUTCOME" || (wasUnknown && retryable(err));
      if (!isUnknown) {
        this.#unknown.delete(key);
        this.#ids.delete(key); // The cluster may have stored the rejection.
      }
      throw err;
    }
  }

  /**
   * After the values A and B, another A is a new change. With the ID of the first
   * A, the cluster would take it for a retry, and keep B.
   */
  #replaceValue(method: string, init: object, request: string) {
    const { roomId, seq, key, user } = init as Record<string, unknown>;
    const subject = [method, roomId, seq, key, user].join(" ");
    const last = this.#lastValues.get(subject);
    if (last && last !== request) this.#ids.delete(last);
    this.#lastValues.set(subject, request);
  }
}

/** describe returns "" for an invalid request, which the transport rejects. */
function describe<I extends DescMessage>(schema: I, init: MessageInitShape<I>): string {
  try {
    return toJsonString(schema, create(schema, init));
  } catch {
    return "";
  }
}

/**
 * rejectionOf returns the reason of the last attempt of a call, also if the
 * outcome of an earlier attempt is unknown. With it, a program can tell that its
 * goal is reached: after DeleteRoom, NO_SUCH_ROOM means that the room is gone.
 */
export const rejectionOf = (err: unknown): string =>
  reason(err) === "UNKNOWN_OUTCOME" ? reason((err as Error).cause) : reason(err);
