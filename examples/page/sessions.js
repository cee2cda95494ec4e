import { timestampDate } from "/chat/client.js";
import { ask, showError } from "./dialog.js";
import { dayAndTime, h, icon, setText } from "./dom.js";
import { explain } from "./errors.js";
import { openPanel } from "./panel.js";

// The first match counts, because browsers also name their predecessors.
const browsers = { Edge: /Edg/, Firefox: /Firefox|FxiOS/, Chrome: /Chrom|CriOS/, Safari: /Safari/, Browser: /^/ };
const systems = {
  Android: /Android/,
  iOS: /iPhone|iPad/,
  Windows: /Windows/,
  macOS: /Mac/,
  ChromeOS: /CrOS/,
  Linux: /Linux/,
};

/**
 * describeDevice returns the label for a new session, such as "Firefox on
 * Linux".
 */
export function describeDevice() {
  const find = (patterns) => Object.keys(patterns).find((name) => patterns[name].test(navigator.userAgent));
  return [find(browsers), find(systems)].filter(Boolean).join(" on ");
}

/**
 * showSessions lists the sessions of the user in the panel. The current session
 * is first, and the other sessions follow, newest first.
 */
export function showSessions({ chat }) {
  const list = h("ul", { className: "entries" });
  const note = h("p", { className: "empty" }, "Loading…");
  const load = async () => {
    try {
      const { sessions } = await chat.accounts.listSessions({});
      sessions.reverse().sort((a, b) => b.current - a.current);
      list.replaceChildren(...sessions.map((s) => createEntry(chat, s, load)));
      setText(note, "If you do not know a session, change your password.");
    } catch (err) {
      setText(note, explain(err));
    }
  };
  openPanel("Sessions", [list, note], {});
  load();
}

function createEntry(chat, { id, label, current, createTime }, reload) {
  const name = label || "Session without a name";
  const fields = [{ name: "label", label: "Name", value: label, required: true, maxLength: 64 }];
  const rename = () =>
    ask({ title: "Rename this session", fields, action: "Save" }, (v) => chat.accounts.updateSession(v).then(reload));
  const end = () => chat.accounts.logout({ sessionId: id }).then(reload, showError);
  const detail = current ? "This session" : `Since ${dayAndTime.format(timestampDate(createTime))}`;
  return h(
    "li",
    {},
    icon("device"),
    h("span", { className: "name" }, name, h("small", {}, detail)),
    current
      ? h("button", { type: "button", onclick: rename }, "Rename…")
      : h("button", { type: "button", ariaLabel: `End session ${name}`, onclick: end }, "End"),
  );
}
