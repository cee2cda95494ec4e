// Most texts have no sign of Markdown, and need no library.
import type { Mentions } from "chat-client";
import type { Token } from "marked";
import type { Part } from "./part.ts";
import { Parser, runParser } from "./syntax.ts";

const signs = /[*_~|]|[^\S\n ]|^[ #>+=-]|^\d+[.)]/m;

/** In the text of a program, marked also finds the links, the code and the formulas. */
const standardSigns = /[`$<&@[\\]|:\/\/|www\.| $/im;

/** isPlain reports whether parsePlain has the same result as formatting.ts. */
export const isPlain = (text: string, isStandard: boolean): boolean =>
  !signs.test(text) && !(isStandard && standardSigns.test(text));

const lexer = {
  blocks: (text: string): Token[] =>
    text.split(/\n{2,}/).map((raw) => ({ type: "text", raw: raw.replace(/^\n/, ""), text: raw })),
  inlines: (raw: string): Token[] => [{ type: "text", raw, text: raw }],
};

/** parsePlain finds paragraphs, mentions, links and code, and leaves all other signs alone. */
export const parsePlain = (text: string, mentions: Mentions["ranges"]): Part[] =>
  runParser(new Parser(lexer), text, mentions);
