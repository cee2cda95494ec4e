import { reason, retryable } from "/chat/client.js";

/** texts has the explanation for each reason of an error. */
export const texts = {
  ACCOUNT_DISABLED: "An operator has disabled this account.",
  BAD_CREDENTIALS: "The name or the password is wrong.",
  BUCKET_UNAVAILABLE: "Files are not available at the moment. Try again later.",
  DIRECT_ROOM: "This is not possible in a direct room.",
  LIMIT: "The limit is reached. Remove something first.",
  NAME_TAKEN: "This name is taken, or looks like one that is. Choose another one.",
  NOT_ACCEPTED: "This user does not accept messages or invitations from you.",
  NOT_ALLOWED: "You may not do this in this room.",
  NOT_MEMBER: "You are no longer a member of this room.",
  NO_BUCKET: "This chat stores no files.",
  NO_SUCH_FILE: "This file no longer exists.",
  NO_SUCH_MESSAGE: "This message no longer exists.",
  NO_SUCH_ROOM: "This room no longer exists.",
  NO_SUCH_USER: "There is no user with this name.",
  REGISTRATION_CLOSED: "The registration is closed. Ask an operator for an account.",
  REVISION_CHANGED: "This message was edited elsewhere in the meantime. Close the edit and start again.",
  QUOTA_EXCEEDED: "Your storage is full. Delete messages, or ask an operator for more.",
  SLOW_DOWN: "This room is in slow mode. Wait a moment before you send again.",
  TOO_LATE: "This message is too old for this change. Send a new one, or ask a moderator or an operator to delete it.",
  UNAUTHENTICATED: "Your session has ended. Log in again.",
};

/** explain says in plain words why a call has failed. */
export function explain(err) {
  // Details, such as a text of the host program, say more than a fixed text.
  const hasDetails = err.message.startsWith("not allowed: ");
  if (texts[reason(err)] && !hasDetails) return texts[reason(err)];
  if (retryable(err)) return "The chat cannot be reached at the moment. Try again.";
  const text = err.message.replace(/^(invalid argument|not allowed): (?=.)/, "");
  return text[0].toUpperCase() + text.slice(1);
}
