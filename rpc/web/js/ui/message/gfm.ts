// Models and applications write standard Markdown, which the exceptions for
// typed text in syntax.ts would change. This file turns their texts into the
// same tree by the rules of GitHub (https://github.github.com/gfm), plus
// formulas. Line breaks stay, HTML other than <br> is text, and an image is a
// link.
import { findLiterals, type Mentions } from "chat-client";
import { Lexer, Tokenizer, type Token, type Tokens } from "marked";
import { readAddress, toLink, trimAddress } from "./links.ts";
import { allowWideEmphasis, placeholder, reserved, textOf, type Part } from "./part.ts";

const maxDepth = 8;
const maxBlocks = 1000;
const maxCells = 1000;

/**
 * For each sign, marked may search the rest of its paragraph. This many
 * characters take some milliseconds.
 */
const maxSearched = 2_000_000;

// TeX stands between the signs that models use, and has no empty line. Escaped
// brackets, as in \[1\], are not a formula. Dollars also stand for prices: two
// of them span lines only from the start of a line, and single ones follow
// Pandoc, so that "from $5 to $10" is not a formula either.
const inLine = String.raw`(?:\\.|[^$\\\n])`;
const inBlock = String.raw`(?:(?!\n[ \t>]*\n)[^])`;
const formula = new RegExp(
  String.raw`(?<![\\$])(?:(?<=^[ \t>]*)\$\$(?<lines>(?!\$)${inBlock}{1,2000}?)\$\$|\$\$(?<dollars>${inLine}{1,2000})\$\$(?!\$)|` +
    String.raw`\\\[(?!\w[\w ,.-]*\\\])(?<brackets>${inBlock}{1,2000}?)\\\]|\\\((?<inline>${inBlock}{1,500}?)\\\)|` +
    String.raw`(?<!\w)\$(?<dollar>(?!\s)${inLine}{1,500})(?<![\s/(,])\$(?![\w$]))`,
  "gm",
);

/** Several patterns of marked take quadratic time for such a run. */
const longRun = /(?<![ \t])[ \t]{200}|([^\w\0=-])(?<!\1\1)\1{200}|(?<![!-~])[!-~]{2100}/;

const skip = () => undefined;

/** StandardParser throws a RangeError after too much work. */
export class StandardParser {
  readonly #tokenizer = new BoundedTokenizer();
  readonly #lexer = new Lexer({ gfm: true, tokenizer: this.#tokenizer });
  readonly #hidden: { part: Part; typed: string }[] = [];

  parse(text: string, mentions: Mentions["ranges"]): Part[] {
    const source = this.#hide(text.replace(reserved, "\ufffd"), mentions).replace(/\r\n?/g, "\n");
    return this.#blocks(this.#lexer.blockTokens(source, []));
  }

  /** #hide puts placeholders in place of the mentions and the formulas. */
  #hide(text: string, mentions: Mentions["ranges"]): string {
    const ranges = mentions.map(({ name, start, end }) => {
      return { start, end, part: { kind: "mention", name, parts: [text.slice(start, end)] } as Part };
    });

    let masked = "";
    for (const { kind, start, end } of findLiterals(text))
      if (kind === "code") masked += text.slice(masked.length, start) + "\0".repeat(end - start);
    masked += text.slice(masked.length);
    if (longRun.test(masked)) throw new RangeError("too long a run");

    for (const { 0: typed, index: start, groups } of masked.matchAll(formula)) {
      const { lines, dollars, brackets, inline, dollar } = groups!;
      const before = text.slice(text.lastIndexOf("\n", start) + 1, start);
      const crossesCell = /^[ \t>]*\|/.test(before) && /(?<!\\)\|/.test(typed);

      // In a quote, each line repeats the signs of the first.
      const quoteDepth = /^[ >]*/.exec(before)![0].split(">").length - 1;
      const margin = new RegExp(String.raw`\n(?: *>){0,${quoteDepth}} *`, "g");
      const tex = (lines ?? dollars ?? brackets ?? inline ?? dollar).replace(margin, "\n").trim();
      const part: Part = { kind: "formula", tex, isBlock: !(inline ?? dollar), parts: [typed] };
      if (tex && !typed.includes("\0") && !crossesCell) ranges.push({ start, end: start + typed.length, part });
    }

    let source = "";
    let at = 0;
    for (const { start, end, part } of ranges.sort((a, b) => a.start - b.start)) {
      if (start < at) continue;
      source += `${text.slice(at, start)}\ufdd0${this.#hidden.length}\ufdd1`;
      this.#hidden.push({ part, typed: text.slice(start, end) });
      at = end;
    }
    return source + text.slice(at);
  }

  /** #restore undoes #hide, for code and addresses. */
  #restore(source: string): string {
    return source.replace(new RegExp(placeholder, "g"), (_, i) => (i ? this.#hidden[i].typed : ""));
  }

  #blocks(tokens: Token[]): Part[] {
    return tokens.flatMap((token): Part[] | Part => {
      switch (token.type) {
        case "space":
        case "checkbox":
        case "def":
          return [];
        case "hr":
          return { kind: "rule", parts: [] };
        case "heading":
          return { kind: "heading", level: token.depth, parts: this.#line(token.text) };
        case "code":
          return { kind: "codeblock", label: this.#restore(token.lang ?? ""), parts: [this.#restore(token.text)] };
        case "blockquote":
          return { kind: "quote", parts: this.#blocks(token.tokens!) };
        case "list":
          return this.#list(token as Tokens.List);
        case "table":
          return this.#table(token as Tokens.Table);
        default: {
          const { text, tokens } = token as Tokens.Paragraph;
          const source = text.slice(tokens?.[0]?.type === "checkbox" ? 4 : 0);
          return { kind: "paragraph", parts: this.#line(source.replace(/\n[ \t]+/g, "\n").trim()) };
        }
      }
    });
  }

  #list({ items, ordered, start, raw }: Tokens.List): Part {
    const parts = items.map(({ checked, tokens }, i): Part => {
      return { kind: "item", number: ordered ? +start + i : undefined, checked, parts: this.#blocks(tokens) };
    });
    return { kind: "list", marker: ordered ? /[.)]/.exec(raw)![0] : "*", parts };
  }

  #table({ header, rows }: Tokens.Table): Part {
    const cell = ({ header, align, text }: Tokens.TableCell): Part => {
      return { kind: "cell", isHeader: header, align: align ?? "", parts: this.#line(text) };
    };
    return { kind: "table", parts: [header, ...rows].map((row) => ({ kind: "row", parts: row.map(cell) })) };
  }

  #line(source: string): Part[] {
    if (longRun.test(source)) throw new RangeError("too long a run");

    const signs = source.match(/[*_~[\]<`@\\(]/g)?.length ?? 0;
    this.#tokenizer.search(source.length * signs);
    return this.#inlines(this.#lexer.inlineTokens(allowWideEmphasis(source)));
  }

  #inlines(tokens: Token[]): Part[] {
    return tokens.flatMap((token): Part[] | Part => {
      switch (token.type) {
        case "em":
        case "strong":
        case "del":
          return { kind: token.type, parts: this.#inlines(token.tokens!) };
        case "codespan":
          return { kind: "code", parts: [this.#restore(token.text)] };
        case "br":
          return "\n";
        case "escape":
          return token.text;
        case "link":
        case "image":
          return this.#link(token as Tokens.Link);
        default:
          return decodeEntities(token.raw.replace(/<br ?\/?>/gi, "\n"))
            .split(placeholder)
            .flatMap((s, i) => (i % 2 && s ? [this.#hidden[+s].part] : linkBareAddresses(s ?? "")))
            .filter(Boolean);
      }
    });
  }

  #link({ href, title, tokens, raw }: Tokens.Link): Part {
    const address = decodeEntities(this.#restore(href));
    // A link in a label would lead to another place than the link around it.
    const label = this.#inlines(tokens).flatMap(withoutLinks);
    const isAddress = !/^!?\[/.test(raw) || !/[^\s\p{DI}\u2800]/u.test(textOf(label));
    const link = toLink(address, isAddress ? address : textOf(label), globalThis.location?.href ?? "https://page/");
    if (!link) return this.#restore(raw);

    // A formula can draw any address.
    if (hasFormula(label)) link.target = new URL(link.href).host || link.href;
    const parts = textOf(label).trim() ? label : [address];
    return { kind: "link", ...link, title: title ? this.#restore(title) : undefined, isAddress, parts };
  }
}

/** GitHub links no address such as example.com/returns, but messengers do. */
function linkBareAddresses(text: string): Part[] {
  const parts: Part[] = [];
  let at = 0;
  for (const found of findLiterals(text)) {
    if (found.kind !== "address") continue;
    const { start, typed, link } = readAddress(text, found, at);
    if (!link) continue;

    parts.push(text.slice(at, start), { kind: "link", ...link, isAddress: true, parts: [typed] });
    at = start + typed.length;
  }
  return [...parts, text.slice(at)];
}

const hasFormula = (parts: Part[]): boolean =>
  parts.some((p) => typeof p !== "string" && (p.kind === "formula" || hasFormula(p.parts)));

const withoutLinks = (p: Part): Part[] => {
  if (typeof p === "string") return [p];
  const parts = p.parts.flatMap(withoutLinks);
  return p.kind === "link" ? parts : [{ ...p, parts } as Part];
};

class BoundedTokenizer extends Tokenizer {
  #depth = 0;
  #searched = 0;
  #blocks = 0;

  html = skip;
  tag = skip;

  // marked calls this method first for each block.
  space(src: string) {
    this.#blocks++;
    if (this.#blocks > maxBlocks) throw new RangeError("too many blocks");
    return super.space(src);
  }

  // A footnote, or a field such as "[Name]: ____", defines no link.
  def(src: string) {
    return /^ {0,3}\[[^^\]][^\]]{0,200}\]:\s*<?([a-z]+:|[/.#])/i.test(src) ? super.def(src) : undefined;
  }

  // Chinese and Japanese continue after an address without a space.
  url(src: string) {
    if (!/^(https?:|www\.)/i.test(src)) return super.url(src);
    const [found] = findLiterals(src.slice(0, 2100));
    return found?.start === 0 ? super.url(trimAddress(src.slice(0, found.end), "")) : undefined;
  }

  blockquote(src: string) {
    return /^ {0,3}>/.test(src) ? this.#nest(src, () => super.blockquote(src)) : undefined;
  }

  list(src: string) {
    return /^ {0,3}([-+*]|\d+[.)])(\s|$)/.test(src) ? this.#nest(src, () => super.list(src)) : undefined;
  }

  // marked adds the cells that a row lacks, which could be millions.
  table(src: string) {
    const [lines, header] = /^(.*\|.*)(?:\n.+)*/.exec(src) ?? [];
    if (lines && header!.split("|").length * lines.split("\n").length > 2 * maxCells)
      throw new RangeError("too many cells");
    return super.table(src);
  }

  #nest<T>(src: string, lex: () => T): T {
    this.search(src.length);
    this.#depth++;
    if (this.#depth > maxDepth) throw new RangeError("too deep");
    const token = lex();
    this.#depth--;
    return token;
  }

  search(length: number) {
    this.#searched += length;
    if (this.#searched > maxSearched) throw new RangeError("too much Markdown");
  }
}

/** The entities that programs use. A table of all would double the first load. */
const entities = new Map(
  "amp& lt< gt> quot\" apos' nbsp\xa0 copy© reg® trade™ euro€ mdash— ndash– hellip… larr← rarr→ times× deg° le≤ ge≥"
    .split(" ")
    .map((entry) => [entry.slice(0, -1), entry.at(-1)]),
);

function decodeEntities(text: string): string {
  return text.replace(/&(?:#(\d{1,7}|x[\da-f]{1,6})|(\w+));/gi, (typed, number, name) => {
    if (name) return entities.get(name) ?? typed;
    const code = Number(`0${number}`);
    return code && code <= 0x10ffff ? String.fromCodePoint(code).replace(reserved, "\ufffd") : "\ufffd";
  });
}
