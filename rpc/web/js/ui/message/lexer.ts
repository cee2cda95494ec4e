import { Lexer, Tokenizer, type Token } from "marked";

const maxDepth = 8;
const maxCells = 1000;

// For each sign of emphasis, marked may search the rest of the paragraph. This
// many characters take some milliseconds.
const maxSearched = 200_000;
const maxSigns = 3000;

const skip = () => undefined;
const never = /(?!)/g;

/**
 * ChatLexer is the lexer of marked without the rules that surprise people in a
 * chat. It finds blocks and emphasis. Code and links have been taken out of its
 * input, and HTML is text. It throws a RangeError after too much work.
 */
export class ChatLexer {
  readonly #lexer: Lexer;
  #signs = 0;

  constructor() {
    const tokenizer = new ChatTokenizer();
    this.#lexer = new Lexer({ gfm: true, tokenizer });

    // These patterns look ahead for links, HTML and e-mail addresses, which
    // takes quadratic time.
    const unused = { reflinkSearch: never, blockSkip: never, text: /^[^][^*_~\\]*/ };
    tokenizer.rules = { ...tokenizer.rules, inline: { ...tokenizer.rules.inline, ...unused } };
  }

  /** blocks returns the blocks of a text, without their inline tokens. */
  blocks(text: string): Token[] {
    return this.#lexer.blockTokens(text, []);
  }

  /** inlines returns the tokens of the text of a block. */
  inlines(text: string): Token[] {
    const signs = text.match(/[*_~]/g)?.length ?? 0;
    this.#signs += signs;
    if (this.#signs > maxSigns) throw new RangeError("too many signs");
    return signs ? this.#lexer.inlineTokens(text) : [{ type: "text", raw: text, text }];
  }
}

class ChatTokenizer extends Tokenizer {
  #depth = 0;
  #searched = 0;

  code = skip;
  fences = skip;
  html = skip;
  def = skip;
  lheading = skip;
  tag = skip;
  link = skip;
  reflink = skip;
  codespan = skip;
  br = skip;
  autolink = skip;
  url = skip;

  heading(src: string) {
    return /^ *#+ +[^\s#]/.test(src) ? super.heading(src) : undefined;
  }

  // In Markdown, the line after a quote, a list or a table continues it. In a
  // chat, that line is the answer. Texts such as ">5" and "2024." are not
  // blocks.
  blockquote(src: string) {
    const lines = /^ {0,3}>+(?: +\S|\p{L}).*(?:\n {0,3}>.*)*/u.exec(src)?.[0];
    return lines ? this.#nest(lines.length, () => super.blockquote(lines)) : undefined;
  }

  list(src: string) {
    const lines = /^ {0,3}(?:[-+*]|\d{1,3}[.)])[ \t]+\S.*(?:\n+(?:(?:[-+*]|\d{1,3}[.)])[ \t]|[ \t]).*)*/.exec(src)?.[0];
    if (!lines) return;

    // In Markdown, only a list that begins with 1 can follow a line of text.
    const { state } = this.lexer;
    if (state.lastToken?.type === "paragraph") state.lastToken = undefined;
    return this.#nest(lines.length, () => super.list(lines));
  }

  // A numbered list continues after a line of text.
  paragraph(src: string) {
    const token = super.paragraph(src);
    const end = token?.raw.search(/\n\d{1,3}[.)] +\S/) ?? -1;
    if (end < 0) return token;
    this.#search(token!.raw.length);
    return super.paragraph(src.slice(0, end));
  }

  table(src: string) {
    const lines = /^[^\n|]*\|.*\n[ \t|:-]+(?=\n|$)(?:\n[^\n|]*\|.*)*/.exec(src)?.[0];
    if (!lines) return;
    this.#search(lines.length);

    // marked drops the cells that the header lacks, and adds those that a row
    // lacks, which could be millions.
    const widths = lines.split("\n").map(countCells);
    if (widths[0] * widths.length > maxCells || widths.some((width) => width > widths[0])) return;
    return super.table(lines);
  }

  emStrong(src: string, masked: string, before?: string) {
    return /^[*_]{1,6}[^\s*_]/.test(src)
      ? this.#nest(src.length, () => super.emStrong(src, masked, before))
      : undefined;
  }

  // A single tilde means "about" or a home directory.
  del(src: string, masked: string, before?: string) {
    return src.startsWith("~~") ? this.#nest(src.length, () => super.del(src, masked, before)) : undefined;
  }

  #nest<T extends { raw: string }>(length: number, lex: () => T | undefined): T | undefined {
    if (this.#depth === maxDepth) return;
    this.#depth++;
    const token = lex();
    this.#depth--;
    this.#search(token?.raw.length ?? length);
    return token;
  }

  #search(length: number) {
    this.#searched += length;
    if (this.#searched > maxSearched) throw new RangeError("too much Markdown");
  }
}

const countCells = (row: string) =>
  row
    .trim()
    .replace(/^\||\\\||\|$/g, "")
    .split("|").length;
