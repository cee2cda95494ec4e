import { retry } from "./lazy.ts";
import { session } from "./session.ts";
import type { admin } from "./strings/admin.ts";
import { en } from "./strings/en.ts";
import type { Text } from "./strings/text.ts";

/** Strings is the table of all texts of the elements. */
export type Strings = Record<keyof typeof en | keyof typeof admin, Text>;

/** The tables that come with the elements, by language. */
const builtIn: Record<string, () => Promise<{ default: Partial<Strings> }>> = {
  ar: () => retry(import("./strings/ar.ts")),
  de: () => retry(import("./strings/de.ts")),
  es: () => retry(import("./strings/es.ts")),
  fr: () => retry(import("./strings/fr.ts")),
  ja: () => retry(import("./strings/ja.ts")),
  pt: () => retry(import("./strings/pt.ts")),
  zh: () => retry(import("./strings/zh.ts")),
};

/** The English texts. Those of admin.ts are missing until addEnglish. */
let english = en as Strings;
const added = new Map<string, Partial<Strings>>();
const rightToLeft = /^(ar|ckb|dv|fa|he|ps|sd|ug|ur|yi)\b/;

/** locale is the language of all elements of the page. */
export const locale = {
  /** A language tag of BCP 47, such as "de-AT". */
  language: "en",
  direction: "ltr" as "ltr" | "rtl",

  /** The table. It is replaced after each change, so caches can compare it. */
  strings: english,
};

const formats = new Map<string, unknown>();

/**
 * setLanguage changes the language, and loads its table. Texts without a
 * translation stay English.
 */
export function setLanguage(tag: string) {
  try {
    tag = new Intl.Locale(tag.replace("_", "-")).baseName;
  } catch {
    tag = "en";
  }
  if (tag === locale.language) return;

  locale.language = tag;
  locale.direction = rightToLeft.test(tag) ? "rtl" : "ltr";
  formats.clear();
  void loadStrings();
}

/**
 * addStrings adds a language, or replaces some texts of one. The strings for
 * "pt" also apply to "pt-BR", unless that language has its own.
 */
export function addStrings(language: string, strings: Partial<Strings>) {
  added.set(language, { ...added.get(language), ...strings });
  void loadStrings();
}

/** addEnglish adds the English texts of a module that is loaded on demand. */
export function addEnglish(strings: Partial<Strings>) {
  english = { ...strings, ...english };
  locale.strings = { ...strings, ...locale.strings };
}

/** redrawTexts makes each cache of texts draw them again. */
export function redrawTexts() {
  locale.strings = { ...locale.strings };
  session.notify();
}

async function loadStrings() {
  const { language } = locale;
  const [base] = language.split("-");
  const table = await builtIn[base]?.().catch(() => undefined);
  if (language !== locale.language) return;

  locale.strings = { ...english, ...table?.default, ...added.get(base), ...added.get(language) };
  session.notify();
}

/** t returns a text in the language of the page, with its placeholders set. */
export function t(key: keyof Strings, values: Record<string, string | number | bigint> = {}): string {
  let text = locale.strings[key];
  if (typeof text !== "string") {
    const rules = cached("plural", () => new Intl.PluralRules(locale.language));
    text = text[rules.select(Number(values.count))] ?? text.other;
  }

  return text.replace(/\{(\w+)\}/g, (placeholder, name) => {
    const value = values[name] ?? placeholder;
    return typeof value === "string" ? value : formatNumber(value);
  });
}

/** Creating a format takes much longer than using it. */
function cached<T>(key: string, create: () => T): T {
  if (!formats.has(key)) formats.set(key, create());
  return formats.get(key) as T;
}

export const formatNumber = (n: number | bigint, o: Intl.NumberFormatOptions = {}) =>
  cached(`number ${JSON.stringify(o)}`, () => new Intl.NumberFormat(locale.language, o)).format(n);

/** formatList returns a text such as "alice, bob, and carol". */
export const formatList = (items: string[]) => cached("list", () => new Intl.ListFormat(locale.language)).format(items);

/** formatDate adds the year to each day that is not in the current year. */
export function formatDate(date: Date, o: Intl.DateTimeFormatOptions): string {
  if (o.day && date.getFullYear() !== new Date().getFullYear()) o = { ...o, year: "numeric" };

  // A format keeps its time zone, but the device can move to another one.
  const zone = date.toTimeString().slice("00:00:00 ".length);
  return cached(`date ${zone} ${JSON.stringify(o)}`, () => new Intl.DateTimeFormat(locale.language, o)).format(date);
}

export const formatTime = (date: Date) => formatDate(date, { hour: "numeric", minute: "2-digit" });

export const formatDayAndTime = (date: Date) =>
  formatDate(date, { day: "numeric", month: "short", hour: "numeric", minute: "2-digit" });

const timeUnits = Object.entries({ day: 86400, hour: 3600, minute: 60, second: 1 });

/** formatDuration uses the largest unit that needs no rounding. */
export function formatDuration(seconds: number): string {
  const [unit, size] = timeUnits.find(([, size]) => seconds % size === 0)!;
  return formatNumber(seconds / size, { style: "unit", unit, unitDisplay: "long" });
}

const longUnits = Object.entries({ year: 365 * 86400, month: 30 * 86400, week: 7 * 86400 });

/** formatAgo returns a text such as "3 hours ago", and at least one minute. */
export function formatAgo(seconds: number): string {
  seconds = Math.max(seconds, 60);
  const [unit, size] = [...longUnits, ...timeUnits].find(([, size]) => seconds >= size)!;
  const format = cached("ago", () => new Intl.RelativeTimeFormat(locale.language));
  return format.format(-Math.floor(seconds / size), unit as Intl.RelativeTimeFormatUnit);
}

/** formatUnread formats an unread count, which the cluster stops at 100. */
export const formatUnread = (n: number | bigint) => (n > 99 ? `${formatNumber(99)}+` : formatNumber(n));

/** formatSize formats a number of bytes in units of 1,000. */
export function formatSize(bytes: number | bigint): string {
  const units = ["kilobyte", "megabyte", "gigabyte"];
  let size = Math.ceil(Number(bytes) / 1000);
  while (size >= 1000 && units.length > 1) {
    size /= 1000;
    units.shift();
  }
  return formatNumber(size, { style: "unit", unit: units[0], maximumFractionDigits: 1 });
}
