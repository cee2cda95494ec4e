import { toRoom } from "/chat/client.js";
import { entry } from "./collection.js";
import { h, setText } from "./dom.js";
import { explain } from "./errors.js";
import { openPanel } from "./panel.js";
import { shortTitle } from "./room.js";

const pageSize = 30;
const maxExcerpt = 200; // characters of a result
const unspaced = /[\p{sc=Han}\p{sc=Hira}\p{sc=Kana}\p{sc=Thai}\p{sc=Laoo}\p{sc=Khmr}\p{sc=Mymr}\p{So}]/u.source;

/** word matches a whole word. The node also finds parts of words and other spellings, which get no mark. */
const word = new RegExp(`${unspaced}|(?:(?!${unspaced})[\\p{L}\\p{N}\\p{M}])+`, "gu");

// On a phone, the jump to a result closes the panel. So the page remembers the
// words for the next search.
let lastWords = "";

/**
 * showSearch opens the search for messages in the panel. Without words, it
 * repeats the last search.
 */
export function showSearch(app, words = lastWords) {
  const { room } = app.main;
  const input = h("input", { type: "search", value: words, placeholder: "Words", ariaLabel: "Words", maxLength: 80 });
  const onlyHere = h("input", { type: "checkbox", onchange: start });
  const form = h("form", { className: "search", role: "search", onsubmit: start }, input);
  if (room)
    form.append(
      h(
        "label",
        { className: "checkbox" },
        h("span", { className: "name" }, `Only in ${shortTitle(room, app.mirror)}`),
        onlyHere,
      ),
    );
  const list = h("ul", { className: "collection" });
  const note = h("p", { className: "empty", role: "status" });
  const more = h("button", { type: "button" }, "Show more");
  let running;

  function start(event) {
    event?.preventDefault();
    running?.abort();
    running = new AbortController();
    lastWords = input.value.trim();
    list.replaceChildren();
    more.hidden = true;
    if (!lastWords) return setText(note, "Type words and press Enter. Quotes find a phrase.");
    const { signal } = running;
    load(
      app.chat.search(
        { words: lastWords, target: onlyHere.checked ? toRoom(room.id) : undefined, pageSize },
        { signal },
      ),
      signal,
    );
  }

  async function load(results, signal) {
    more.hidden = true;
    setText(note, "Searching…");
    try {
      for (let n = 0; n < pageSize; n++) {
        const { value: m, done } = await results.next();
        signal.throwIfAborted();
        if (done) return setText(note, list.childElementCount ? "" : "No message has all these words.");
        list.append(entry(app, m, { content: markWords(m.text, lastWords), withPlace: true }));
      }
      setText(note, "");
      more.hidden = false;
      more.onclick = () => load(results, signal);
    } catch (err) {
      if (!signal.aborted) setText(note, explain(err));
    }
  }

  openPanel("Search messages", [form, list, note, more], { whenClosed: () => running.abort() });
  start();
  input.focus();
  input.select();
}

/**
 * markWords returns the part of a text around the first match of the words. The
 * result is a list of nodes in which the words are marked.
 */
function markWords(text, words) {
  const wanted = new Set(words.toLowerCase().match(word));
  const matches = [...text.matchAll(word)].filter(([found]) => wanted.has(found.toLowerCase()));
  let at = text.length > maxExcerpt ? Math.max(0, (matches[0]?.index ?? 0) - maxExcerpt / 4) : 0;
  const end = at + maxExcerpt;
  const nodes = at ? ["…"] : [];
  for (const { 0: found, index } of matches.filter((m) => m.index < end)) {
    nodes.push(text.slice(at, index), h("mark", {}, found));
    at = index + found.length;
  }
  return [...nodes, text.slice(at, end), end < text.length ? "…" : ""];
}
