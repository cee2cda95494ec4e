// This file turns the text of a message into a tree, without a DOM.
//
// The client decides what is a mention, code or a link, so what is shown agrees
// with who is notified. Placeholders stand for these parts while marked finds
// the blocks and the emphasis around them.
import { findLiterals, type Literal, type Mentions } from "chat-client";
import type { Token, Tokens } from "marked";
import type { ChatLexer } from "./lexer.ts";
import { email, readAddress, toLink } from "./links.ts";
import { allowWideEmphasis, emptyPlaceholder, isWide, placeholder, reserved, textOf, type Part } from "./part.ts";

const maxParts = 1500;

// A longer label could push the real target of its link out of view.
const maxSuspectLabel = 300;

/**
 * runParser returns the tree of a text. A text that needs too much work or too
 * many elements is one paragraph without formatting.
 */
export function runParser(parser: Pick<Parser, "parse">, text: string, mentions: Mentions["ranges"]): Part[] {
  try {
    const parts = parser.parse(text, mentions);
    if (!shorten(parts, maxParts)) return parts;
  } catch {
    // The text is shown as it was typed.
  }
  return [{ kind: "paragraph", parts: [text] }];
}

/**
 * shorten returns the beginning of a tree that needs about this many elements,
 * or undefined if the whole tree needs no more.
 */
export function shorten(tree: Part[], elements: number): Part[] | undefined {
  const take = (parts: Part[]): Part[] =>
    parts.flatMap((p) => {
      if (elements < 0) return [];
      if (typeof p === "string") return p;
      const taken = { ...p, parts: take(p.parts) } as Part;
      if (p.kind === "codeblock") elements -= 10;
      else if (p.kind === "formula") elements -= 4;
      else elements--;
      return taken;
    });

  const beginning = take(tree);
  return elements < 0 ? beginning : undefined;
}

// A backslash is removed only where it prevents formatting: before a pair of
// signs around words, and before the sign of a block. Elsewhere it belongs to a
// path, a pattern or a shrug.
const escapes =
  /(?<=^|[\s(])(?:\\[*_~]){1,3}[^\s\\][^\n\\]*(?:\\[*_~]){1,3}|(?<=^ {0,3})(?:\\[#>*+-]|\d+\\\.)(?=[ #])/gm;

/** Parser reads the text of a person. */
export class Parser {
  readonly #lexer: Pick<ChatLexer, "blocks" | "inlines">;
  readonly #hidden: Part[] = [];

  constructor(lexer: Pick<ChatLexer, "blocks" | "inlines">) {
    this.#lexer = lexer;
  }

  parse(text: string, mentions: Mentions["ranges"]): Part[] {
    const source = this.#hideLiterals(text.replace(reserved, "\ufffd"), mentions)
      .replace(/\r\n?|[\u2028\u2029]/g, "\n")
      .replace(escapes, (escaped) => escaped.replace(/\\(.)/g, (_, sign) => this.#hide(sign)));
    const parts = this.#blocks(this.#lexer.blocks(source));
    // A line of signs that separates nothing is meant as it is.
    return parts.every((p) => typeof p !== "string" && p.kind === "rule") ? paragraph([text.trim()]) : parts;
  }

  #hide(part: Part): string {
    if (this.#hidden.length > maxParts) throw new RangeError("too many parts");
    this.#hidden.push(part);
    return `\ufdd0${this.#hidden.length - 1}\ufdd1`;
  }

  #hideLiterals(text: string, mentions: Mentions["ranges"], inLink = false): string {
    // A backtick in the name of a mentioned user does not begin code.
    let unnamed = text;
    for (const { start, end } of mentions)
      unnamed = unnamed.slice(0, start) + "@".repeat(end - start) + text.slice(end);

    let source = "";
    let at = 0;
    for (const range of [...mentions, ...findLiterals(unnamed)].sort((a, b) => a.start - b.start)) {
      if (range.start < at) continue;

      let { start } = range;
      let typed = text.slice(start, range.end);
      let part: Part;
      if ("name" in range) part = { kind: "mention", name: range.name, parts: [typed] };
      else if (range.kind === "code") part = toCode(typed, text, range.start);
      else if (range.link && inLink) part = range.link.label;
      else if (range.link) part = this.#link(range.link, text, range) ?? typed;
      else {
        const address = readAddress(text, range, at);
        const link = inLink ? undefined : address.link;
        ({ start, typed } = address);
        part = link ? { kind: "link", ...link, isAddress: true, parts: [typed] } : typed;
      }

      source += text.slice(at, start) + this.#hide(part);
      at = start + typed.length;
    }
    return source + text.slice(at);
  }

  // An image is a link too, because its server would learn who reads the text.
  #link({ label, href, title }: NonNullable<Literal["link"]>, text: string, { start, end }: Literal): Part | undefined {
    const parts = this.#inlines(this.#hideLiterals(label, [], true), true);
    const isAddress = !/[^\s\p{DI}\u2800]/u.test(textOf(parts));

    // The text around a label can complete an address: [bank](…).com
    const beginning = /[a-z\d.]*$/i.exec(text.slice(Math.max(0, start - 20), start))![0];
    const ending = /^[\w.:/-]*/.exec(text.slice(end, end + 1000).replace(/\]\([^()]*\)|[[*_]/g, ""))![0];
    const link = toLink(href, isAddress ? href : beginning + textOf(parts) + ending);
    if (link?.target && label.length > maxSuspectLabel) return;
    return link && { kind: "link", ...link, title, isAddress, parts: isAddress ? [href] : parts };
  }

  #blocks(tokens: Token[]): Part[] {
    return joinParagraphs(tokens).flatMap((token): Part[] => {
      switch (token.type) {
        case "space":
        case "checkbox":
          return [];
        case "hr":
          return [{ kind: "rule", parts: [] }];
        case "heading":
          return [{ kind: "heading", level: token.depth, parts: this.#inlines(token.text) }];
        case "blockquote":
          return [{ kind: "quote", parts: this.#blocks(token.tokens!) }];
        case "list":
          return [this.#list(token as Tokens.List)];
        case "table":
          return [this.#table(token as Tokens.Table)];
        default: {
          // Unlike text, raw has the indentation of the lines.
          const hasCheckbox = token.tokens?.[0]?.type === "checkbox";
          return splitAtCode(this.#inlines(token.raw.slice(hasCheckbox ? 4 : 0).trimEnd()));
        }
      }
    });
  }

  #list({ items, ordered, raw }: Tokens.List): Part {
    // Items keep their numbers, unless the author has left the counting to us.
    const numbers = items.map((item) => parseInt(item.raw));
    const counts = numbers.every((n) => n === numbers[0]);
    const parts = items.map(({ checked, tokens }, i): Part => {
      const number = counts ? numbers[0] + i : numbers[i];
      return { kind: "item", number: ordered ? number : undefined, checked, parts: this.#blocks(tokens) };
    });
    return { kind: "list", marker: /[^\s\d]/.exec(raw)![0], parts };
  }

  #table({ header, rows }: Tokens.Table): Part {
    const cell = ({ header, align, text }: Tokens.TableCell): Part => {
      return { kind: "cell", isHeader: header, align: align ?? "", parts: this.#inlines(text) };
    };
    return { kind: "table", parts: [header, ...rows].map((row) => ({ kind: "row", parts: row.map(cell) })) };
  }

  #inlines(source: string, inLink = false): Part[] {
    return this.#emphasis(this.#lexer.inlines(allowWideEmphasis(source)), inLink);
  }

  #emphasis(tokens: Token[], inLink: boolean): Part[] {
    const parts: Part[] = [];
    let text = "";
    for (const [i, token] of tokens.entries()) {
      if (token.type !== "em" && token.type !== "strong" && token.type !== "del") {
        text += token.raw;
        continue;
      }

      const inner = this.#emphasis(token.tokens!, inLink);
      const signs = token.raw.slice(0, token.type === "em" ? 1 : 2);
      parts.push(...this.#reveal(text, inLink));
      text = "";

      const [before, after] = [tokens[i - 1]?.raw ?? "", tokens[i + 1]?.raw ?? ""];
      if (isMeant(before, signs, token.text.replaceAll(emptyPlaceholder, ""), after))
        parts.push({ kind: token.type, parts: inner });
      else parts.push(signs, ...inner, signs);
    }
    return [...parts, ...this.#reveal(text, inLink)];
  }

  #reveal(source: string, inLink: boolean): Part[] {
    return source
      .split(placeholder)
      .flatMap((s, i) => {
        const isPlaceholder = i % 2 === 1;
        if (isPlaceholder) return s ? this.#hidden[+s] : "";
        return inLink ? s : linkEmails(s);
      })
      .filter(Boolean);
  }
}

/** marked ends a paragraph before a line that only looks like a block. */
function joinParagraphs(tokens: Tokens.Generic[]): Tokens.Generic[] {
  const joined: Tokens.Generic[] = [];
  for (const token of tokens) {
    const last = joined.at(-1);
    if (token.type === "paragraph" && last?.type === "paragraph") last.raw = `${last.raw.trimEnd()}\n${token.raw}`;
    else joined.push(token);
  }
  return joined;
}

const paragraph = (parts: Part[]): Part[] => (textOf(parts).trim() ? [{ kind: "paragraph", parts }] : []);

/** splitAtCode returns the paragraphs around the blocks of code in parts. */
function splitAtCode(parts: Part[]): Part[] {
  const blocks: Part[] = [];
  let line: Part[] = [];
  for (const part of parts) {
    if (typeof part !== "string" && part.kind === "codeblock") {
      const last = line.pop() ?? "";
      blocks.push(...paragraph([...line, typeof last === "string" ? last.trimEnd() : last]), part);
      line = [];
    } else {
      const followsCode = blocks.length > 0 && !line.length;
      line.push(followsCode && typeof part === "string" ? part.trimStart() : part);
    }
  }
  return [...blocks, ...paragraph(line)];
}

const linkEmails = (text: string) =>
  text.split(email).map((s, i): Part => {
    const link = i % 2 ? toLink(s.replace(/^(mailto:)?/i, "mailto:")) : undefined;
    return link ? { kind: "link", ...link, isAddress: true, parts: [s] } : s;
  });

const isWord = (c = "") => /[\p{sc=Latn}\p{sc=Grek}\p{sc=Cyrl}\d]/u.test(c);

/**
 * isMeant reports whether signs around a text are emphasis. CommonMark also
 * finds it in formulas, patterns of files, names in programs and emoticons.
 */
function isMeant(before: string, signs: string, text: string, after: string): boolean {
  const [left, right] = [before.at(-1) ?? "", after[0]];
  const [first, last] = [text[0] ?? "", text.at(-1) ?? ""];

  const isInWord = (isWord(left) && !isWide.test(first)) || (isWord(right) && !isWide.test(last)); // 2*3*4
  const isOperator = signs.length === 1 && /[)\]/^<>=.:;-]/.test(left) && /[!-/:-@[-`{-~]/.test(first); // (a)*(b)*(c)
  const isPattern = (signs === "*" && /^\.\w/.test(text)) || (first === "/" && last === "/"); // *.js,*.ts
  const isName = signs === "__" && /^\w+$/.test(text); // __init__
  return !isInWord && !isOperator && !isPattern && !isName && /[^ -/:-@[-`{-~]/.test(text); // *_*
}

/** toCode returns the part for the code that begins at text[start]. */
function toCode(typed: string, text: string, start: number): Part {
  const fence = /^(`+|~+)/.exec(typed)![0];
  let end = typed.length;
  while (end > fence.length && typed[end - 1] === fence[0]) end--;
  const isClosed = typed.length - end >= fence.length;
  const code = typed.slice(fence.length, isClosed ? end : undefined).replace(/\r\n?/g, "\n");
  if (!code.trim()) return typed;

  const isInline = fence.length < 3 || !code.includes("\n");
  if (isInline && !isClosed) return typed;
  if (isInline) return { kind: "code", parts: [/^ .* $/s.test(code) ? code.slice(1, -1) : code] };

  const before = text.slice(text.lastIndexOf("\n", start) + 1, start);
  const beginsLine = /^[ \t>]*(?:(?:[-+*]|\d+[.)]) +)?$/.test(before);
  const [first, ...rest] = code.split("\n");
  const lines = beginsLine ? rest.map((line) => removeMargin(line, before)) : rest;

  const isFenced = (beginsLine || !lines.at(-1)!.trim()) && lines.some((line) => line.trim());
  const isLabel = !first.trim() || (isFenced && /^ ?[\w+#.-]{1,32}( \w+=.*)?\s*$/.test(first));
  if (!isLabel) lines.unshift(first);
  return { kind: "codeblock", label: isLabel ? first.trim() : "", parts: [lines.join("\n").trimEnd()] };
}

/** In a list or a quote, each line of code repeats the margin of the first. */
function removeMargin(line: string, margin: string): string {
  const isMargin = (i: number) => line[i] === " " || (line[i] === margin[i] && /[\t>]/.test(line[i]));
  let n = 0;
  while (n < margin.length && isMargin(n)) n++;
  return line.slice(n);
}
