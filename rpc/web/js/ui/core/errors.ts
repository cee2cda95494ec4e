import { errorMetadata, isRejectedByApplication, reason, rejectionOf, retryable } from "chat-client";
import { locale, t, type Strings } from "./locale.ts";
import { banOf, termsOf, withTerms } from "./restriction.ts";
import { en } from "./strings/en.ts";

/** Labeled is a field of a form. Its name is that of the request's field. */
type Labeled = { name: string; label: string };

/**
 * explain says in plain words why a call has failed. A form passes its fields,
 * so that the text can name them as the user sees them.
 *
 * The errors of nodes and browsers are written for programmers. So a user sees
 * a text of the table, the application's own text, or the plain clauses of a
 * node's rule. Everything else goes to the console.
 */
export function explain(err: unknown, fields?: Labeled[]): string {
  const message = err instanceof Error ? err.message : String(err);
  const { source, moved } = errorMetadata(err);
  const key = reason(err) === "OTHER_CLUSTER" ? "NO_SUCH_MESSAGE" : reason(err); // lost in a restore
  if (source === "application" && key === "NOT_ALLOWED") return toSentence(message);
  if (moved) return t("moved");
  if (termsOf(err)) return withTerms(t(banOf(err) ? "youAreBanned" : (key as keyof Strings)), termsOf(err));

  if (key === "NOT_ALLOWED" || key === "LIMIT") return plainRule(message, key);
  if (key === "BAD_CREDENTIALS" && fields) return t("wrongPassword"); // only the login has a username
  if (key in locale.strings) return t(key as keyof Strings);
  if (retryable(err)) return t("unreachable");

  // A limit of the application's server has ended an upload.
  if (source === "middleware") return t("uploadRejected");
  if (key === "INVALID") return explainInvalid(message.replace(prefix, ""), fields);

  const isWrittenForUsers = key ? isRejectedByApplication(err) : !isFault(err);
  if (isWrittenForUsers) return toSentence(message);

  console.warn("chat:", err);
  return t(key === "PERMISSION_DENIED" ? "NOT_ALLOWED" : "unexpectedError");
}

/** isFault reports whether the browser or a library has thrown an error. */
const isFault = (err: unknown) =>
  [TypeError, RangeError, SyntaxError, ReferenceError, DOMException].some((type) => err instanceof type) ||
  /cannot (en|de)code /.test(String(err));

/** explainInvalid explains a rule that begins with its field, or with a sentence. */
function explainInvalid(rule: string, fields: Labeled[] = []): string {
  const [field] = rule.split(" ");
  if (/^(the|an?|another|you|only|guests)$/.test(field)) return plainRule(rule, "invalidValue");
  if (field === "user" || field === "target.user") return t("NO_SUCH_USER");
  if (field === "words") return t("invalidSearch");

  if (/bytes long|longer than \d+ bytes|too long/.test(rule)) {
    const label = fields.find(({ name }) => name.toLowerCase() === field.replaceAll("_", ""))?.label;
    return label ? t("fieldTooLong", { field: label }) : t("invalidValue");
  }
  if (field.endsWith("password")) return t(rule.includes("shorter") ? "shortPassword" : "invalidPassword");
  if (field === "name") return t(rule.includes("reserved") ? "NAME_TAKEN" : "invalidName");
  return t("invalidValue");
}

const prefix = /^(invalid argument|not allowed|limit reached): (?=.)/;

/** jargon matches the fields, constants and functions of the API, and advice about requests. */
const jargon = /\w[_.]\w|\b(?!UTC|PNG|JPEG|GIF)[A-Z]{3,}\b|\b(omit|field|bytes|credentials|state)\b/;

/**
 * plainRule returns the rule and the next step that a node names, without a
 * clause for programmers. A node speaks only English, so its text replaces only
 * the English general text.
 */
function plainRule(message: string, general: keyof typeof en): string {
  const isPlain = (clause: string) => !jargon.test(clause.replace(/".*"/, "")); // a quoted name is the user's
  const [rule, ...steps] = message.replace(prefix, "").split("; ");
  if (locale.strings[general] !== en[general] || !isPlain(rule)) return t(general);
  return toSentence(toUsersWords([rule, ...steps.filter(isPlain)].join("; ")));
}

/** explainUnsent says why a message has failed, and whether it may have arrived. */
export function explainUnsent(err: unknown): string {
  if (reason(err) === "UNKNOWN_OUTCOME") return t("mayNotBeSent");
  // The composer shows the terms of a mute, and only while they apply.
  return t("notSent", { reason: reason(err) === "MUTED" ? t("MUTED") : explain(err) });
}

/** explainEdit says why an edit has failed, to a user who has its text in the field again. */
export function explainEdit(err: unknown): string {
  if (reason(err) === "REVISION_CHANGED") return t("editedElsewhere");
  if (reason(err) === "UNKNOWN_OUTCOME") return t("mayNotBeSaved");
  return reason(err) === "LIMIT" ? t("editLimit") : explain(err);
}

/**
 * explainOutage says why the chat does not start, while it keeps trying. The
 * error of a proxy or of a wrong setup would mean nothing to users.
 */
export function explainOutage(err: unknown): string {
  const isForUsers = reason(err) in locale.strings && !retryable(err);
  return isForUsers ? explain(err) : t("keepsTrying");
}

/** A node uses the words of the API, some of which users do not know. */
const toUsersWords = (message: string) =>
  message.replace(/\boperator(?=s?\b)/g, "admin").replaceAll("direct room", "direct message");

function toSentence(message: string): string {
  const text = message.replace(prefix, "");
  return text.charAt(0).toUpperCase() + text.slice(1);
}

/** loaded turns the failure of an import into an error for the user. */
export const loaded = <M>(module: Promise<M>) => module.catch(() => Promise.reject(new Error(t("notLoaded"))));

/** unlessGone throws the error of a call that ends a room, unless the room is gone. */
export function unlessGone(err: unknown) {
  if (rejectionOf(err) !== "NO_SUCH_ROOM") throw err;
}

/** unlessLeft throws the error of LeaveRoom, unless the user is no longer in the room. */
export function unlessLeft(err: unknown) {
  if (rejectionOf(err) !== "NOT_MEMBER") unlessGone(err);
}

/** isOutage reports whether a text of explain is outdated once the page has reconnected. */
export const isOutage = (text?: string) => text === t("unreachable") || text === t("notLoaded");
