import { reason, retryable } from "chat-client";
import { locale, t, type Strings } from "./locale.ts";
import { en } from "./strings/en.ts";

/** explain says in plain words why a call has failed. */
export function explain(err: unknown): string {
  const message = err instanceof Error ? err.message : String(err);
  // Details, such as a text of the application, say more than a fixed text.
  const hasDetails = message.startsWith("not allowed: ");
  if (reason(err) in locale.strings && !hasDetails) return t(reason(err) as keyof Strings);
  if (retryable(err)) return t("unreachable");
  // A node names the field and the rule, but only in English.
  const field = /^invalid argument: (\w+)/.exec(message)?.[1];
  if (field && locale.strings.invalidValue !== en.invalidValue)
    return t(field === "name" ? "invalidName" : field.endsWith("password") ? "invalidPassword" : "invalidValue");
  const text = message.replace(/^(invalid argument|not allowed): (?=.)/, "").replace(/^display_/, "display ");
  return text.charAt(0).toUpperCase() + text.slice(1);
}

/** loaded turns the failure of an import into an error for the user. */
export const loaded = <M>(module: Promise<M>) => module.catch(() => Promise.reject(new Error(t("notLoaded"))));
