import { reason, retryable } from "../client.js";

/** texts has the explanation for each reason of an error. */
const texts = {
  ACCOUNT_DISABLED: "An operator has disabled this account.",
  BUCKET_UNAVAILABLE: "Files are not available at the moment. Try again later.",
  DIRECT_ROOM: "This is not possible in a direct room.",
  HOST_ACCOUNTS: "The host program authenticates its users itself, so accounts have neither passwords nor tokens.",
  LIMIT: "The limit is reached. Remove something first.",
  LOGIN_TOO_OLD:
    "Changes need a login within the last hour. Go back to the chat, log out, log in again, and repeat the change.",
  NAME_TAKEN: "This name is taken, or looks like one that is. Choose another one.",
  NOT_ALLOWED: "You may not do this in this room.",
  NO_BUCKET: "This chat stores no files.",
  NO_SUCH_FILE: "This file no longer exists.",
  NO_SUCH_MESSAGE: "There is no message with this ID.",
  NO_SUCH_REPORT: "This report has expired.",
  NO_SUCH_ROOM: "This room no longer exists.",
  NO_SUCH_USER: "There is no account with this name.",
  UNAUTHENTICATED:
    "You are not logged in. Log in to the chat as an operator, and choose Administration in the menu of your name.",
  UNIMPLEMENTED: "This server does not offer the administration. The application has to set Options.Web.Admin.",
  UNKNOWN_OUTCOME: "The cluster has not answered, and may have made the change. Load the page again to check it.",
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
