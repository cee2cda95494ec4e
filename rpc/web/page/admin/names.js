import { AccountKind, RoomKind } from "../client.js";

/** kindLabels has the labels beside the names of guests and bots. */
export const kindLabels = { [AccountKind.GUEST]: "guest", [AccountKind.BOT]: "bot" };

export const isDirect = (room) => room.kind === RoomKind.DIRECT;

// With these characters, a display name could imitate the unique name, reverse
// it, or push it out of view.
const misleading = /[@＠﹫\s\p{Cc}\p{Bidi_Control}\u115f\u1160\u2800\u3164\uffa0]+/gu;

/**
 * bothNames returns the display name and the unique name of a user. It shortens
 * the display name, so that the unique name remains visible.
 */
export function bothNames(user, account) {
  const letters = [...(account?.displayName ?? "").replace(misleading, " ").trim()];
  if (!letters.length) return user;
  // The two control characters isolate the name's direction, as <bdi> does.
  return `\u2068${letters.slice(0, 24).join("")}${letters.length > 24 ? "…" : ""}\u2069 @${user}`;
}

/**
 * attachmentName returns the name of an attachment without the characters that
 * reverse text. With those, "fdp.exe" could look like "exe.pdf".
 */
export const attachmentName = (a) => (a.name || a.uri).replace(/\p{Bidi_Control}/gu, "");
