import { Code, ConnectError } from "@connectrpc/connect";
import { durationMs } from "@bufbuild/protobuf/wkt";
import { steadyNow } from "./clock.ts";
import { delayedReasons, reasonClasses, reasonsBeforeLog, transferReasons } from "./reasons.ts";
import { ErrorInfoSchema, RetryInfoSchema } from "../../gen/google/rpc/error_details_pb.ts";

/**
 * ChatError is the error of a call. Its message is meant for users, and its
 * reason for programs.
 */
export class ChatError extends Error {
  override readonly name = "ChatError";
  readonly reason: string;
  readonly metadata: Record<string, string>;
  readonly details?: ErrorDetails;

  constructor(
    reason: string,
    message: string,
    cause?: unknown,
    metadata: Record<string, string> = {},
    details?: ErrorDetails,
  ) {
    super(message, { cause });
    this.reason = reason;
    this.metadata = metadata;
    this.details = details;
  }

  /** The components have their own copy of this class, whose errors count too. */
  static [Symbol.hasInstance](value: unknown): boolean {
    return value instanceof Error && value.name === "ChatError";
  }
}

/**
 * reason returns the stable name of an error's cause, such as "NO_SUCH_USER".
 * examples/docs/reference/errors.md lists all reasons.
 *
 * If the application or a proxy has denied access, the result is the name of
 * the status code, such as "PERMISSION_DENIED". The result is "" for an error
 * that does not come from a call.
 */
export const reason = (err: unknown): string => (err instanceof ChatError ? err.reason : "");

/**
 * errorMetadata returns the facts that belong to the {@link reason} of an
 * error, or an empty object. "source" is "application" if a hook of the
 * application has written the message, and "middleware" if its server has ended
 * an upload. RATE_LIMITED has "limit" and "scope".
 */
export const errorMetadata = (err: unknown): Record<string, string> => (err instanceof ChatError ? err.metadata : {});

/** ErrorDetails tell a program why the application has rejected a call. */
export interface ErrorDetails {
  /** The application's own name for the cause, such as "MUTED", or "". */
  reason: string;

  /** Further facts, such as the end of a mute. */
  metadata: Record<string, string>;

  /** The time in milliseconds that the user should wait before trying again, or 0. */
  retryDelay: number;
}

/**
 * detailsOf returns the details that a hook has passed to chat.RejectWith, or
 * has put into its gRPC status. For other errors, the fields are empty, except
 * that retryDelay is also set for chat's own delays, as after RATE_LIMITED.
 */
export const detailsOf = (err: unknown): ErrorDetails =>
  (err instanceof ChatError && err.details) || { reason: "", metadata: {}, retryDelay: 0 };

/** StoredError is an error in the storage of a browser. */
export interface StoredError {
  reason: string;
  message: string;
  metadata: Record<string, string>;
  details?: ErrorDetails;
}

export const toStoredError = (err: unknown): StoredError => ({
  reason: reason(err),
  message: err instanceof Error ? err.message : String(err),
  metadata: errorMetadata(err),
  details: detailsOf(err),
});

export const fromStoredError = (e: StoredError) => new ChatError(e.reason, e.message, undefined, e.metadata, e.details);

/**
 * retryable reports whether a call has failed because the cluster could not
 * complete it, or because the token function has failed. The program can then
 * retry the request with the same operation ID. Otherwise the cluster has
 * rejected the request, and would reject it again.
 */
export const retryable = (err: unknown): boolean => {
  if (!(err instanceof ChatError)) return false;
  return err.reason in reasonClasses || transferReasons.includes(err.reason);
};

/**
 * isRejectedByApplication reports whether a hook has rejected a call with a
 * status of its own, although it knows the user.
 */
export function isRejectedByApplication(err: unknown): boolean {
  if (!(err instanceof ChatError) || err.reason === "UNAUTHENTICATED") return false;
  const { byChat, errorClass } = toFailure(err.cause);
  return !byChat && errorClass === "rejected";
}

/**
 * isBeforeLog reports whether a call can be rejected for a reason before the
 * cluster has looked up its operation ID. Such a rejection does not prove that
 * an earlier attempt had no effect. OTHER_CLUSTER does not count, because the
 * transport continues such a call in the new cluster.
 */
export const isBeforeLog = (name: string): boolean => name !== "OTHER_CLUSTER" && reasonsBeforeLog.includes(name);

/** mayPrecedeLog reports whether a rejection says nothing about earlier attempts. */
export const mayPrecedeLog = (err: unknown): boolean => isBeforeLog(reason(err)) || isRejectedByApplication(err);

/** unknownOutcome returns the error of a call whose earlier attempt may have succeeded. */
export const unknownOutcome = (err: ChatError, cause = err.message) =>
  new ChatError("UNKNOWN_OUTCOME", `the outcome is unknown: ${cause}`, err, {}, err.details);

/** ErrorClass says how the client proceeds after a failed attempt. */
export type ErrorClass =
  | "rejected" // other nodes would reject it, too
  | "notDone" // no effect; try another node
  | "outcomeUnknown" // may have taken effect; try another node
  | "overloaded"; // no effect; retry after a backoff

/** Failure describes the error of one attempt. */
export interface Failure {
  error: ChatError;
  errorClass: ErrorClass;

  /**
   * Whether the error comes from chat, and not from the application, a proxy or
   * the browser.
   */
  byChat: boolean;

  /** Whether the caller lacks credentials or rights. */
  denied: boolean;

  /**
   * The time in milliseconds that the cluster asks the client to wait, because
   * the call came too early or the node is busy. It is 0 if the cluster names
   * no time.
   */
  retryDelay: number;
}

/**
 * toFailure converts an error of the library connect. An error without a reason
 * comes from the browser or from a proxy, so it says nothing about what the
 * cluster has done.
 */
export function toFailure(err: unknown): Failure {
  const e = ConnectError.from(err);
  const infos = e.findDetails(ErrorInfoSchema);
  const info = infos.find((i) => i.domain === "chat");
  const named = info?.reason;
  const byChat = !!named && named !== "HOST_REJECTED";

  const own = infos.find((i) => i.domain !== "chat");
  const delay = e.findDetails(RetryInfoSchema)[0]?.retryDelay;
  const retryDelay = delay ? durationMs(delay) : 0;
  const details = { reason: own?.reason ?? "", metadata: own?.metadata ?? {}, retryDelay };
  const message = e.rawMessage || codeName(e.code);

  return {
    error: new ChatError(byChat ? named : codeName(e.code), message, err, info?.metadata, details),
    errorClass: named ? (reasonClasses[named] ?? "rejected") : "outcomeUnknown",
    byChat,
    denied: e.code === Code.Unauthenticated || e.code === Code.PermissionDenied,
    retryDelay: named && delayedReasons.includes(named) ? retryDelay : 0,
  };
}

/**
 * The time in milliseconds for which a call is retried while a proxy denies
 * access. A proxy that reloads its rules denies access for a moment. If the
 * denial lasts longer, only the user can help.
 */
export const maxDeniedTime = 2_000;

/**
 * Streak measures how long consecutive attempts have failed in the same way.
 */
export class Streak {
  #since = 0;

  /**
   * update records whether the latest attempt continues the streak. It returns
   * the milliseconds since the streak began, or 0 if the streak has ended.
   */
  update(continues: boolean): number {
    this.#since = continues ? this.#since || steadyNow() : 0;
    return this.#since && steadyNow() - this.#since;
  }
}

/**
 * codeName returns the name that a status code has in the schema, such as
 * PERMISSION_DENIED.
 */
const codeName = (code: Code) => Code[code].replace(/(?<=.)[A-Z]/g, "_$&").toUpperCase();
