import { findMentions } from "/chat/client.js";
import { h } from "./dom.js";

const link = /https?:\/\/[^\s<>"\p{Bidi_Control}]+/gu;

/**
 * render returns the text of a message as nodes, with links and marked
 * mentions. The text itself stays the same.
 */
export function render({ text, mentions, mentionsEveryone }, mirror) {
  const links = [...text.matchAll(link)].map(({ 0: found, index: start }) => {
    const href = trim(found);
    return { start, end: start + href.length, node: anchor(href) };
  });
  const members = mentions.map((name) => mirror.profile(name) ?? { name });
  const ranges = members.length || mentionsEveryone ? findMentions(text, members, members).ranges : [];
  const isOwn = (start) => ranges.some((r) => r.start === start && (r.name === "" || r.name === mirror.user));
  const marks = ranges
    .filter(({ name }) => name || mentionsEveryone)
    .map((r) => ({ ...r, node: mention(text.slice(r.start, r.end), isOwn(r.start)) }));
  const nodes = [];
  let end = 0;
  for (const part of [...links, ...marks].sort((a, b) => a.start - b.start)) {
    if (!part.node || part.start < end) continue;
    nodes.push(text.slice(end, part.start), part.node);
    end = part.end;
  }
  return [...nodes, text.slice(end)];
}

/** trim removes the punctuation after a link. */
function trim(token) {
  let end = token.length;
  // A regular expression would take quadratic time here.
  while (end > 0 && `.,;:!?'"`.includes(token[end - 1])) end--;
  token = token.slice(0, end);
  return token.endsWith(")") && !token.includes("(") ? token.slice(0, -1) : token;
}

function anchor(href) {
  return URL.canParse(href) && h("a", { href, dir: "ltr", target: "_blank", rel: "noopener noreferrer" }, href);
}

function mention(token, isOwn) {
  return h("span", { className: isOwn ? "mention own" : "mention" }, token);
}

/**
 * fileLink returns a link to an attachment. If the address could run a script,
 * the result is only text.
 */
export function fileLink({ uri, name }) {
  const url = URL.canParse(uri, location.href) && new URL(uri, location.href);
  const isSafe = url && ["http:", "https:"].includes(url.protocol);
  const text = attachmentName({ uri, name });
  return isSafe
    ? h("a", { href: url.href, dir: "ltr", target: "_blank", rel: "noopener noreferrer" }, text)
    : h("bdi", {}, text);
}

/**
 * attachmentName returns the name of an attachment without the characters that
 * reverse text. With those, "fdp.exe" could look like "exe.pdf".
 */
export const attachmentName = (a) => (a?.name || a?.uri || "").replace(/\p{Bidi_Control}/gu, "");
