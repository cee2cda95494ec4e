import type { Link } from "./links.ts";

/** Part is a node of the tree of a text. */
export type Part =
  | string
  | { kind: "paragraph" | "quote" | "rule" | "em" | "strong" | "del" | "table" | "row"; parts: Part[] }
  | { kind: "heading"; level: number; parts: Part[] }
  | { kind: "list"; marker: string; parts: Part[] }
  | { kind: "item"; number?: number; checked?: boolean; parts: Part[] }
  | { kind: "cell"; isHeader: boolean; align: string; parts: Part[] }
  | ({ kind: "link"; title?: string; isAddress: boolean; parts: Part[] } & Link)
  | { kind: "mention"; name: string; parts: [string] }
  | { kind: "formula"; tex: string; isBlock: boolean; parts: [string] }
  | { kind: "code"; parts: [string] }
  | { kind: "codeblock"; label: string; parts: [string] };

/** textOf returns the text of inline parts. */
export const textOf = (parts: Part[]): string =>
  parts.map((p) => (typeof p === "string" ? p : textOf(p.parts))).join("");

// Unicode reserves these characters for the internal use of programs. To
// marked, a placeholder is a word.
export const placeholder = /\ufdd0(\d*)\ufdd1/;
export const reserved = /[\ufdd0\ufdd1]/g;
export const emptyPlaceholder = "\ufdd0\ufdd1";

const wide = String.raw`[\p{scx=Han}\p{scx=Hira}\p{scx=Kana}\p{sc=Hang}\p{sc=Thai}\uff01-\uff60]`;
export const isWide = new RegExp(wide, "u");
const sign = String.raw`(?![*_~])[\p{P}\p{S}]`;

// CommonMark expects a space beside emphasis that begins or ends with
// punctuation, as in **「重要」**です. An empty word beside the sign cures that.
const besideWide = new RegExp(
  String.raw`(?<=${wide}|\p{L}(?=[*~]{1,3}${wide}))(?:\*{1,3}|~~)(?=${sign})|` +
    String.raw`(?<=${sign})(?=(?:\*{1,3}|~~)(?:${wide}|(?<=${wide}[*~]{1,3})\p{L}))`,
  "gu",
);

export const allowWideEmphasis = (source: string) =>
  isWide.test(source) ? source.replace(besideWide, `$&${emptyPlaceholder}`) : source;
