// The table of emoji is larger than all other code of the elements, so these
// functions load it when they first need it.
import { findLiterals, retryable } from "chat-client";
import { showError } from "../widgets/dialog.ts";
import { loaded } from "../core/errors.ts";
import { optional, retry } from "../core/lazy.ts";
import { session, sleep } from "../core/session.ts";

/**
 * pickEmoji opens the picker beside an element. It returns an emoji, a short
 * text that the user has typed, or undefined if the user chooses nothing.
 */
export async function pickEmoji(anchor: HTMLElement): Promise<string | undefined> {
  const root = anchor.getRootNode();
  const picker = await loaded(loadPicker()).catch((err) => showError(root, err));
  return picker?.showPicker(anchor);
}

/**
 * searchEmoji returns up to 20 emoji for the beginning of a name, the best one
 * first. A shortcode has no colons. Without the table, the result is empty.
 */
export async function searchEmoji(prefix: string): Promise<{ emoji: string; shortcode: string }[]> {
  const picker = await loadPicker().catch(() => undefined);
  return picker?.search(prefix).slice(0, 20) ?? [];
}

/**
 * shortcodes matches one or more names between colons that are not part of a
 * word, a time, a path or an address, as in 10:100:45 or fe80::a:b.
 */
const shortcodes = /(?<![\w:\\/])(?::[\w+-]+:)+(?![\w:])/g;

/**
 * replaceShortcodes replaces each name such as :tada: with its emoji, except in
 * code and links. Without the table, the text stays as it is.
 */
export async function replaceShortcodes(text: string): Promise<string> {
  const table = text.search(shortcodes) >= 0 && (await optional(loadPicker()));
  if (!table) return text;

  const kept = findLiterals(text);
  return text.replace(shortcodes, (run, at) => {
    if (kept.some(({ start, end }) => start <= at && at < end)) return run;
    const names = /:([\w+-]+):(?::skin-tone-([2-6]):)?/g; // as Slack writes a tone
    return run.replace(names, (typed, name, tone) => table.lookUp(name, tone && tone - 1) ?? typed);
  });
}

/**
 * completeText is replaceShortcodes for a new message. Without a network, the
 * table cannot arrive, but neither can the message leave. So it waits for that.
 */
export async function completeText(text: string): Promise<string> {
  if (text.search(shortcodes) < 0 || (await optional(loadPicker()))) return replaceShortcodes(text);

  const { client } = session;
  const isUnreachable = () => client.cluster.getSettings({}).then(() => false, retryable);
  while (client === session.client && (await isUnreachable())) await sleep(1000);
  return replaceShortcodes(text);
}

const loadPicker = () => retry(import("./emojipicker.ts"));
