import { timestampDate } from "/chat/client.js";
import { dayAndTime, h, icon, setText, sync } from "./dom.js";
import { explain } from "./errors.js";
import { createFile } from "./files.js";
import { formatUnread } from "./notifications.js";
import { drawAvatar, drawName, nameText } from "./person.js";
import { attachmentName, render } from "./text.js";

export const time = new Intl.DateTimeFormat(undefined, { hour: "numeric", minute: "2-digit" });
const onlyEmoji = /^[\p{Extended_Pictographic}\p{Emoji_Modifier}\u200d\ufe0f ]{1,12}$/u;

/**
 * createMessage creates the empty elements of a message. updateMessage fills
 * them from an item of the class Messages.
 */
export function createMessage() {
  const parts = {
    line: h("div", { className: "line" }),
    avatar: h("span", { className: "avatar", ariaHidden: "true" }),
    by: h("span", { className: "by" }),
    time: h("time"),
    quote: h(
      "button",
      { type: "button", className: "quote" },
      h("span", { className: "by" }),
      h("span", { dir: "auto" }),
    ),
    text: h("p", { className: "text", dir: "auto" }),
    edited: h("small", { className: "edited" }),
    files: h("ul", { className: "files" }),
    reactions: h("ul", { className: "reactions" }),
    replies: h("button", { type: "button", className: "replies" }),
    note: h("p", { className: "note", role: "alert" }),
    choices: h(
      "div",
      { className: "choices" },
      h("button", { type: "button", className: "resend" }, "Try again"),
      h("button", { type: "button", className: "discard" }, "Discard"),
    ),
  };
  const { line, avatar, by, time, quote, text, edited, files, reactions, replies, note, choices } = parts;
  const head = h("div", { className: "head" }, by, time);
  const bubble = h("div", { className: "bubble" }, quote, text, edited, files);
  const more = h("div", { className: "more" }, reactions, replies);
  return Object.assign(h("li", { tabIndex: -1 }, line, avatar, head, bubble, more, note, choices), {
    parts: { ...parts, bubble },
  });
}

export function updateMessage(e, item, { mirror, me }) {
  const { m, date, outgoing } = item;
  const old = e.item;
  e.item = item;
  const { parts } = e;
  const hasChanged = (k) => old?.[k] !== item[k];
  if (item.starts && ["m", "starts", "profile", "presence"].some(hasChanged)) {
    drawAvatar(parts.avatar, mirror, m.sender);
    if (m.system) parts.by.replaceChildren(h("span", { className: "tag" }, "system"));
    else drawName(parts.by, mirror, m.sender);
  }
  const inputs = [
    outgoing ? "outgoing" : "m",
    "quoted",
    "quotedProfile",
    "mentionedNames",
    "day",
    "isNew",
    "starts",
    "isLate",
    "unreadReplies",
  ];
  if (!inputs.some(hasChanged)) return;
  const isDeleted = !!m.deleteTime;
  const classes = {
    mine: m.sender === me,
    root: !!item.isRoot,
    starts: item.starts,
    new: item.isNew,
    deleted: isDeleted,
    pinned: !!m.pinTime,
    pending: !!outgoing,
    late: !!item.isLate,
    failed: !!outgoing?.error,
    large: onlyEmoji.test(m.text) && !m.replyTo,
  };
  e.className = Object.keys(classes)
    .filter((c) => classes[c])
    .join(" ");
  setText(parts.line, [item.day, item.isNew && "New"].filter(Boolean).join(" · "));
  drawQuote(parts.quote, mirror, item);
  drawReplies(parts.replies, item);
  setText(parts.time, time.format(date));
  parts.time.dateTime = date.toISOString();
  parts.text.replaceChildren(...(isDeleted ? ["Message deleted"] : render(m, mirror)));
  setText(parts.edited, [m.revision && !isDeleted && "edited", m.pinTime && "pinned"].filter(Boolean).join(", "));
  sync(
    parts.files,
    [...m.attachments.entries()],
    ([i, a]) => `${i} ${a.uri} ${a.name}`,
    ([, a]) => h("li", {}, createFile(a)),
    () => {},
  );
  sync(
    parts.reactions,
    m.reactions,
    (r) => r.key,
    () => h("li", {}, h("button", { type: "button" })),
    (li, r) => drawReaction(li.firstChild, r, m.ownReactions),
  );
  setText(parts.note, outgoing?.error ? `Not sent. ${explain(outgoing.error)}` : item.isLate ? "Sending…" : "");
}

function drawQuote(e, mirror, { m, quoted, isRoot }) {
  e.hidden = !m.replyTo || !!m.deleteTime || !!isRoot;
  setText(e.firstChild, nameText(mirror, quoted?.sender ?? ""));
  setText(
    e.lastChild,
    !quoted
      ? "An earlier message"
      : quoted.deleteTime
        ? "Message deleted"
        : quoted.text || attachmentName(quoted.attachments[0]),
  );
}

/** drawReplies shows the button that opens the thread of a message. */
function drawReplies(b, { m, unreadReplies, isRoot }) {
  b.hidden = !m.threadReplies || !!isRoot;
  if (b.hidden) return;
  const count = `${m.threadReplies} ${m.threadReplies === 1n ? "reply" : "replies"}`;
  b.title = `Last reply: ${dayAndTime.format(timestampDate(m.threadReplyTime))}`;
  b.replaceChildren(
    icon("thread"),
    count,
    unreadReplies ? h("span", { className: "count mentions" }, ` ${formatUnread(unreadReplies)} new`) : "",
  );
}

function drawReaction(b, { key, count }, own) {
  setText(b, `${key} ${count}`);
  b.value = key;
  b.ariaPressed = String(own.includes(key));
}
