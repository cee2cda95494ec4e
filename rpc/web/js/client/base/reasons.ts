// The declarations of this file are generated from the table of reasons in
// internal/base/grpcerr. Change the table, and run its tests with -update.

/** Any other reason is a rejection. */
export const reasonClasses: Record<string, "notDone" | "outcomeUnknown" | "overloaded"> = {
  UNKNOWN_OUTCOME: "outcomeUnknown",
  NO_TOKEN: "notDone",
  NO_LEADER: "notDone",
  DRAINING: "notDone",
  STREAM_EXPIRED: "notDone",
  CLOSED: "notDone",
  NODE_REMOVED: "notDone",
  OVERLOADED: "overloaded",
  FAULT: "notDone",
  DIVERGED: "notDone",
};

/** The client waits for the delay that such an error names. */
export const delayedReasons = ["OVERLOADED", "RATE_LIMITED", "SLOW_DOWN"];

/** The client does not keep retrying a transfer that has failed like this. */
export const transferReasons = ["BUCKET_UNAVAILABLE", "TRANSFER_STALLED"];

/** These rejections do not prove that an earlier attempt had no effect. */
export const reasonsBeforeLog = [
  "ACCOUNT_DISABLED",
  "BUCKET_UNAVAILABLE",
  "HOST_REJECTED",
  "HTTP_REQUIRED",
  "INTERNAL",
  "LOGIN_TOO_OLD",
  "NOT_ALLOWED",
  "NO_SPACE",
  "NO_SUCH_ROOM",
  "OPERATION_TOO_OLD",
  "OTHER_CLUSTER",
  "PEER_REJECTED",
  "RATE_LIMITED",
  "TLS_REQUIRED",
  "UNAUTHENTICATED",
  "UNIMPLEMENTED",
  "UPGRADE_NEEDED",
];
