import { AccountKind, findMentions, type Message } from "chat-client";
import { css, html, nothing } from "lit";
import { ifDefined } from "lit/directives/if-defined.js";
import { isOpen } from "./answer.ts";
import "./code.ts";
import "./formula.ts";
import { completeMarkdown } from "./growing.ts";
import { icon } from "../core/icons.ts";
import { optional, retry } from "../core/lazy.ts";
import { locale, redrawTexts, t } from "../core/locale.ts";
import { displayName, hasID, profile, shortName } from "../core/person.ts";
import { session } from "../core/session.ts";
import { textOf, type Part } from "./part.ts";
import { isPlain, parsePlain } from "./plain.ts";
import { shorten } from "./syntax.ts";

/** Written is the part of a message or a draft that makes up its text. */
export type Written = Pick<Message, "text"> &
  Partial<Pick<Message, "mentions" | "mentionsEveryone" | "streamState" | "sender" | "system" | "type">>;

interface Formatted {
  inputs: unknown[];
  parts: Part[];
  awaitsFormatting: boolean;
  rendered?: Rendered;
  plain?: string;
}

const formatted = new WeakMap<Written, Formatted>();

let formatting: typeof import("./formatting.ts") | undefined;

/** loadFormatting never fails. Until it has succeeded, texts show their signs of Markdown. */
export async function loadFormatting() {
  const module = await retry(import("./formatting.ts")).catch(() => undefined);
  if (formatting || !module) return;
  formatting = module;
  redrawTexts();
}

/** awaitFormatting is for a text that cannot be drawn again, such as an announcement. */
export async function awaitFormatting(m: Written) {
  if (format(m).awaitsFormatting) await optional(loadFormatting());
}

/** Rendered has the templates of a text, which need {@link textStyles}. */
export interface Rendered {
  whole(): unknown;

  /** A text with many elements shows only these until it is unfolded. */
  beginning?: unknown;
}

/** A room full of long lists would otherwise freeze the page for seconds. */
const maxFoldedElements = 200;

/** renderText returns the same object while nothing has changed. */
export function renderText(m: Written): Rendered {
  const f = format(m);
  const isLarge = !isOpen(m) && isOnlyEmoji(m.text);
  const classes = `markdown${isLarge ? " large" : ""}${f.awaitsFormatting ? " unformatted" : ""}`;
  const draw = (parts?: Part[]) => parts && html`<div class=${classes}>${renderAll(parts)}</div>`;
  f.rendered ??= { whole: () => draw(f.parts), beginning: draw(shorten(f.parts, maxFoldedElements)) };
  return f.rendered;
}

/**
 * plainText returns the text of a message on one line and without the signs of
 * Markdown, for previews, quotes and screen readers.
 */
export function plainText(m: Written): string {
  const f = format(m);
  f.plain ??= f.parts.map(toPlain).join("").replace(/\s+/g, " ").trim();
  return f.plain;
}

/** isFromProgram reports whether a bot or the application has written a text. */
const isFromProgram = (m: Written) =>
  !!(m.system || m.type || m.streamState) || profile(m.sender ?? "")?.kind === AccountKind.BOT;

/** The result depends on profiles, which arrive later and can change. */
function format(m: Written): Formatted {
  const members = (m.mentions ?? []).map((name) => profile(name) ?? { name, displayName: "" });
  const isStandard = isFromProgram(m);
  const inputs = [
    m.text,
    isStandard,
    locale.strings,
    ...members.flatMap((a) => [a.name, a.displayName, hasID(a.name)]),
  ];

  const cached = formatted.get(m);
  const isCurrent = cached?.inputs.length === inputs.length && cached.inputs.every((input, i) => input === inputs[i]);
  if (isCurrent) return cached;

  const text = isOpen(m) ? completeMarkdown(m.text) : m.text;
  const ranges = members.length || m.mentionsEveryone ? findMentions(text, members, members).ranges : [];
  // If several members have the same name, the first range counts.
  ranges.sort((a, b) => Number(b.name === session.user) - Number(a.name === session.user));
  const mentions = ranges.filter((r) => r.name || m.mentionsEveryone);

  const awaitsFormatting = !formatting && !isPlain(text, isStandard);
  if (awaitsFormatting) void loadFormatting();

  const parts = formatting?.parse(text, mentions, isStandard) ?? parsePlain(text, mentions);
  const f = { inputs, parts, awaitsFormatting };
  formatted.set(m, f);
  return f;
}

// The alternatives exclude each other, so that a mismatch is found immediately.
const emoji =
  String.raw`\p{RI}{2}|[#*\d]\ufe0f?\u20e3|` +
  String.raw`(?![\p{EMod}\p{RI}])\p{EPres}|\P{EPres}(?<=\p{ExtPict})(?=\ufe0f|\p{EMod})`;
const modifier = String.raw`[\ufe0f\u{e0020}-\u{e007f}\p{EMod}]|\u200d\p{ExtPict}`;
const onlyEmoji = new RegExp(String.raw`^\s*(?:(?:${emoji})(?:${modifier})*\s*){1,6}$`, "u");
const isOnlyEmoji = (text: string) => text.length < 100 && onlyEmoji.test(text);

const renderAll = (parts: Part[]): unknown => (parts.length === 1 ? renderPart(parts[0]) : parts.map(renderPart));

// White space is visible in a text, so these templates must not contain any.
function renderPart(part: Part): unknown {
  if (typeof part === "string") return part;
  const inner = renderAll(part.parts);
  switch (part.kind) {
    case "paragraph":
      return html`<p dir="auto">${inner}</p>`;
    case "heading": // The outline of the page is not for its users to change.
      return html`<p dir="auto" class="heading" data-level=${part.level}><strong>${inner}</strong></p>`;
    case "quote":
      return html`<blockquote dir=${directionOf(part)}>${inner}</blockquote>`;
    case "rule":
      return html`<hr />`;
    case "list":
      return ".)".includes(part.marker)
        ? html`<ol dir=${directionOf(part)} data-marker=${part.marker} ?data-long=${part.parts.some(isAbove99)}
            >${inner}</ol>`
        : html`<ul dir=${directionOf(part)} data-marker=${part.marker}>${inner}</ul>`;
    case "item":
      return html`<li value=${ifDefined(part.number)}>${renderCheckbox(part.checked)}${inner}</li>`;
    case "table":
      return html`<div class="table" dir=${directionOf(part)} tabindex="0" role="group" aria-label=${t("table")}
        ><table><tbody>${inner}</tbody></table></div>`;
    case "row":
      return html`<tr>${inner}</tr>`;
    case "cell":
      return part.isHeader && part.parts.length
        ? html`<th scope="col" data-align=${part.align}>${inner}</th>`
        : html`<td data-align=${part.align}>${inner}</td>`;
    case "em":
      return html`<em>${inner}</em>`;
    case "strong":
      return html`<strong>${inner}</strong>`;
    case "del":
      return html`<del>${inner}</del>`;
    case "code":
      return html`<code part="code" dir="auto">${inner}</code>`;
    case "codeblock":
      return html`<chat-code part="code-block" dir="ltr" .code=${part.parts[0]} .label=${part.label}></chat-code>`;
    case "formula":
      return html`<chat-formula part="formula" dir="ltr" ?block=${part.isBlock} tabindex=${part.isBlock ? 0 : nothing}
        .tex=${part.tex} .typed=${part.parts[0]}></chat-formula>`;
    case "link":
      return html`<a part="link" href=${part.href} target="_blank" rel="noopener noreferrer ugc"
        dir=${part.isAddress ? "ltr" : "auto"}
        title=${part.isAddress ? nothing : [part.title, part.href].join("\n").trim()}
        >${inner}${part.target ? html` <bdi class="target">(${part.target})</bdi>` : nothing}</a>`;
    case "mention": {
      const isOwn = !part.name || part.name === session.user;
      return html`<bdi class=${isOwn ? "mention own" : "mention"} part=${isOwn ? "mention own-mention" : "mention"}
        title=${!part.name || hasID(part.name) ? nothing : `@${part.name}`}>${mentionText(part)}</bdi>`;
    }
  }
}

const isAbove99 = (item: Part) => (item as { number: number }).number > 99;

const renderCheckbox = (checked?: boolean) =>
  checked === undefined
    ? nothing
    : html`<span class="task" role="img" aria-label=${t(checked ? "taskDone" : "taskOpen")} ?data-done=${checked}
        >${checked ? icon("check") : nothing}</span>`;

const mentionText = ({ name, parts }: { name: string; parts: [string] }) =>
  name ? `@${displayName(profile(name)) || shortName(name)}` : parts[0];

/** dir="auto" skips the children that have a direction, as paragraphs do. */
const directionOf = (part: Part) =>
  /^\P{L}*[\p{sc=Arab}\p{sc=Hebr}\p{sc=Syrc}\p{sc=Thaa}\p{sc=Nkoo}\p{sc=Adlm}]/u.test(textOf([part])) ? "rtl" : "ltr";

function toPlain(part: Part): string {
  if (typeof part === "string") return part;
  const inner = part.parts.map(toPlain).join("");
  switch (part.kind) {
    case "mention":
      return mentionText(part);
    case "link":
      return part.target ? `${inner} (${part.target})` : inner;
    case "formula":
      return part.tex;
    case "del": // Without its signs, the text would say the opposite.
      return `~~${inner}~~`;
    case "em":
    case "strong":
    case "code":
      return inner;
    case "item":
      return `${part.number === undefined ? "•" : `${part.number}.`} ${part.checked ? "✓ " : ""}${inner} `;
    default:
      return `${inner} `;
  }
}

/** textStyles has the styles for the result of {@link renderText}. */
export const textStyles = css`
  /* The formatting is usually in the cache, and the signs would only flash. */
  .markdown.unformatted {
    animation: appear 0s 0.2s backwards;
  }
  .markdown {
    width: fit-content;
    max-width: 100%;
    overflow-wrap: anywhere;
  }
  .markdown:has(chat-code) {
    width: auto;
  }
  .markdown.large {
    font-size: 2.2em;
    line-height: 1.25;
  }
  .markdown p {
    white-space: pre-wrap;
    unicode-bidi: plaintext;
    tab-size: 4;
  }
  .markdown > * + *,
  .markdown blockquote > * + *,
  .markdown li > :not(.task) + :not(ul, ol) {
    margin-top: 0.45em;
  }
  .markdown strong,
  .markdown th {
    font-weight: 650;
  }
  .markdown .heading[data-level="1"] {
    font-size: 1.2em;
  }
  .markdown .heading[data-level="2"] {
    font-size: 1.1em;
  }
  .markdown * + .heading {
    margin-top: 0.7em;
  }
  .markdown hr {
    min-width: 8em;
    margin-block: 0.7em;
    border: 0;
    border-top: 1px solid var(--line);
  }
  .markdown blockquote {
    margin-inline: 0;
    margin-bottom: 0;
    padding-inline-start: 0.75em;
    color: var(--soft);
    border-inline-start: 3px solid color-mix(in srgb, var(--ink) 22%, var(--paper));
  }
  .markdown blockquote:first-child {
    margin-top: 0;
  }

  .markdown ul {
    list-style: disc;
    padding-inline-start: 1.5em;
  }
  .markdown ul ul {
    list-style: circle;
  }
  .markdown ol {
    list-style: decimal;
    padding-inline-start: 1.9em;
  }
  .markdown ol[data-long] {
    padding-inline-start: 2.6em;
  }
  .markdown ol[data-marker=")"] > li::marker {
    content: counter(list-item) ") ";
  }
  /* Plus and minus may stand for arguments, or for the lines of a change. */
  .markdown ul[data-marker="+"] {
    list-style: "+  ";
  }
  .markdown [data-marker="+"] + [data-marker="-"],
  .markdown [data-marker="-"]:has(+ [data-marker="+"]) {
    list-style: "−  ";
  }
  .markdown li {
    position: relative;
    margin-top: 0.1em;
  }
  .markdown li::marker {
    color: var(--soft);
  }
  .markdown ul > li:has(> .task) {
    list-style: none;
  }
  .markdown .task {
    position: absolute;
    inset-inline-start: -1.45em;
    top: 0.22em;
    width: 1em;
    height: 1em;
    border: 1.5px solid var(--soft);
    border-radius: 4px;
  }
  .markdown ol > li:has(> .task) {
    padding-inline-start: 1.45em;
  }
  .markdown ol > li > .task {
    inset-inline-start: 0;
  }
  .markdown .task[data-done] {
    border: 0;
    background: var(--accent);
    color: var(--on-accent);
  }
  .markdown .task svg {
    width: 100%;
    height: 100%;
    stroke-width: 2.4;
  }

  .markdown .table {
    width: fit-content;
    max-width: 100%;
    overflow-x: auto;
    outline-offset: -2px;
    border: 1px solid var(--line);
    border-radius: var(--radius);
  }
  .markdown table {
    border-collapse: collapse;
    font-size: 0.93em;
    overflow-wrap: normal;
  }
  .markdown :is(th, td) {
    padding: 0.35em 0.8em;
    text-align: start;
    vertical-align: top;
    white-space: pre-line;
  }
  .markdown tr:first-child {
    background: var(--side);
  }
  .markdown tr + tr {
    border-top: 1px solid var(--line);
  }
  .markdown [data-align="center"]:is(th, td) {
    text-align: center;
  }
  .markdown [data-align="right"]:is(th, td) {
    text-align: end;
    font-variant-numeric: tabular-nums;
  }

  .markdown code[part] {
    padding: 0.1em 0.35em;
    border-radius: 5px;
    background: color-mix(in srgb, var(--ink) 8%, transparent);
    color: var(--ink);
    font: 0.87em var(--mono);
    box-decoration-break: clone;
  }
  .markdown a code[part] {
    color: inherit;
  }
  .markdown a {
    outline-offset: -1px;
  }
  .markdown .target {
    font-weight: 650;
  }
  .markdown .mention {
    padding: 0.05em 0.25em;
    border-radius: 5px;
    background: var(--tint);
    font-weight: 550;
    color: color-mix(in srgb, var(--accent) 80%, var(--ink));
    box-decoration-break: clone;
  }
  .markdown .mention.own {
    background: var(--accent);
    color: var(--on-accent);
  }
`;
