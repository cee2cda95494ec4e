import { h } from "./dom.js";

const link = /https?:\/\/[^\s<>"\p{Bidi_Control}]+/u;
const name = /(?<![\p{L}\p{N}@._-])@[\p{L}\p{N}][\p{L}\p{N}._-]*/u;
const tokens = new RegExp(`${link.source}|${name.source}`, "gu");

/**
 * render returns the text of a message as nodes, with links and marked
 * mentions. The text itself stays the same.
 */
export function render(text, mentions, me) {
  const nodes = [];
  let end = 0;
  for (const { 0: found, index } of text.matchAll(tokens)) {
    const token = trim(found);
    const node = token.startsWith("@") ? mention(token, mentions, me) : anchor(token);
    if (!node) continue;
    nodes.push(text.slice(end, index), node);
    end = index + token.length;
  }
  return [...nodes, text.slice(end)];
}

/** trim removes the punctuation after a link or a name. */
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

function mention(token, mentions, me) {
  const name = token.slice(1).toLowerCase();
  return (
    mentions.includes(name) &&
    h("span", { className: name === me || name === "everyone" ? "mention own" : "mention" }, token)
  );
}

/** mentionsIn returns the names that a text mentions. */
export const mentionsIn = (text) => [
  ...new Set([...text.matchAll(new RegExp(name, "gu"))].map(([found]) => trim(found).slice(1).toLowerCase())),
];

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
