import { data } from "./emojidata.ts";
import { readPreference, writePreference } from "../core/preferences.ts";

/** Choice is an emoji in the skin tone of the user. */
export interface Choice {
  emoji: string;
  shortcode: string;
}

interface Entry {
  plain: string;
  light: string; // in the lightest skin tone, or "" if the emoji has no tones
  shortcodes: string[];
  words: string; // each after a space
}

const groups: Entry[][] = data.map((group) =>
  group.split("\n").map((line) => {
    const [plain, light, names, keywords] = line.split("|");
    return { plain, light, shortcodes: names.split(" "), words: ` ${names.replace(/[_-]/g, " ")} ${keywords}` };
  }),
);
const entries = groups.flat();
const byShortcode = new Map(entries.flatMap((e) => e.shortcodes.map((name) => [name, e])));

/** The picker offers these emoji until the user has chosen others. */
const popular = "+1 heart joy tada eyes pray white_check_mark fire smile thinking clap rocket 100 wave cry -1".split(
  " ",
);

/** skinTone returns 0 for yellow, or 1 to 5 from light to dark. */
export const skinTone = () => Number(/^[1-5]$/.exec(readPreference("skin tone")));

export const setSkinTone = (tone: number) => writePreference("skin tone", String(tone));

const withTone = (e: Entry, tone: number) =>
  tone && e.light ? e.light.replaceAll("\u{1f3fb}", String.fromCodePoint(0x1f3fa + tone)) : e.plain;

/** lookUp returns the emoji with a shortcode, which has no colons. */
export function lookUp(shortcode: string, tone = skinTone()): string | undefined {
  const entry = byShortcode.get(shortcode.toLowerCase());
  return entry && withTone(entry, tone);
}

/** offer returns the entries that the device can draw. */
function offer(list: Entry[], prefix = ""): Choice[] {
  const tone = skinTone();
  return list.filter(canDraw).map((e) => ({
    emoji: withTone(e, tone),
    shortcode: e.shortcodes.find((name) => name.startsWith(prefix)) ?? e.shortcodes[0],
  }));
}

/** listGroup returns a category, in the order of Unicode. */
export const listGroup = (index: number) => offer(groups[index]);

/** listRecent returns exactly 16 emoji, the last one that was chosen first. */
export const listRecent = () => offer(recent());

function recent(): Entry[] {
  const names = [...readPreference("recent emoji").split(" "), ...popular];
  return [...new Set(names.flatMap((name) => byShortcode.get(name) ?? []))].slice(0, popular.length);
}

export function addRecent(shortcode: string) {
  writePreference("recent emoji", [shortcode, ...recent().map((e) => e.shortcodes[0])].join(" "));
}

/**
 * search returns the emoji that have a word beginning with each word of a
 * query. Those whose shortcode is the query come first, then those whose
 * shortcode begins with it, and recent ones before others.
 */
export function search(query: string): Choice[] {
  const typed = query.normalize("NFKC").toLowerCase().replaceAll(":", "").trim();
  const prefix = typed.replaceAll(" ", "_");
  const words = typed.split(/[\s_]+/);

  const favorites = recent();
  const ranks: Entry[][] = [[], [], [], [], []];
  for (const e of entries) {
    const isNew = Number(!favorites.includes(e));
    if (e.shortcodes.includes(prefix) || e.plain === query) ranks[0].push(e);
    else if (e.shortcodes.some((name) => name.startsWith(prefix))) ranks[1 + isNew].push(e);
    else if (words.every((word) => e.words.includes(` ${word}`))) ranks[3 + isNew].push(e);
  }
  return offer(ranks.flat(), prefix);
}

const canvas = globalThis.OffscreenCanvas && new OffscreenCanvas(1, 1).getContext("2d");
const drawable = new Map<Entry, boolean>();

/**
 * An older device draws a new emoji as a narrow box, or as its parts side by
 * side. Only recent code points and joined sequences need the test.
 */
function canDraw(e: Entry): boolean {
  if (!canvas || !/[\u{1fa70}-\u{1faff}\u{1f6d5}-\u{1f6df}\u200d]/u.test(e.plain)) return true;
  if (!drawable.has(e)) {
    const width = canvas.measureText(e.plain).width / canvas.measureText("😀").width;
    drawable.set(e, width > 0.75 && width < 1.8);
  }
  return drawable.get(e)!;
}
