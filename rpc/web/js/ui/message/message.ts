import { threadKey, timestampDate } from "chat-client";
import type { Message, MirroredMessage, OutgoingMessage, PendingEdit } from "chat-client";
import { css, html, nothing } from "lit";
import { guard } from "lit/directives/guard.js";
import { composerOf, mayReportDeleted, nameReactors, renderActions, toggleReaction } from "./actions.ts";
import { renderAddition, rendererOf } from "./addition.ts";
import { describeProgress, isOpen, renderChoices, renderProgress } from "./answer.ts";
import "../media/attachments.ts";
import "./cards.ts";
import { navigate } from "../core/element.ts";
import { explainUnsent } from "../core/errors.ts";
import { attachmentName, summarizeFiles } from "../media/file.ts";
import { icon } from "../core/icons.ts";
import { formatDate, formatDayAndTime, formatNumber, formatTime, formatUnread, locale, t } from "../core/locale.ts";
import { plainText } from "./markdown.ts";
import { nameText, presenceState, renderAvatar, renderName } from "../core/person.ts";
import { may, maySend, muteIn, parentRoom } from "../core/room.ts";
import type { Row } from "./rows.ts";
import { session } from "../core/session.ts";

export const messageStyles = css`
  .row {
    display: flow-root;
    outline: none;
  }
  /* When the oldest row is dropped, the others move without a new paint. */
  .row:not(.active) {
    contain: content;
  }
  .divider {
    display: flex;
    align-items: center;
    gap: 12px;
    padding: 14px var(--gutter) 2px;
    color: var(--soft);
    font-size: 0.8em;
    font-weight: 600;
  }
  .divider::before,
  .divider::after {
    content: "";
    flex: 1;
    border-top: 1px solid var(--line);
  }
  .divider.unread {
    --line: var(--accent);
    color: var(--accent);
  }

  .message {
    position: relative;
    padding: 2px var(--gutter);
    padding-inline-start: calc(var(--gutter) + 48px);
  }
  .starts > .message {
    margin-top: 8px;
    padding-top: 4px;
  }
  .row:focus-visible > .message {
    background: var(--side);
  }
  @media (hover) {
    .message:hover {
      background: var(--side);
    }
  }
  .row:focus-visible > .message {
    outline: 2px solid var(--accent);
    outline-offset: -2px;
  }
  .row.mentioned > .message {
    background: color-mix(in srgb, var(--accent) 6%, var(--paper));
  }
  .row.mentioned > .message::before {
    content: "";
    position: absolute;
    inset-block: 0;
    inset-inline-start: 0;
    width: 3px;
    background: var(--accent);
  }
  .row.root {
    padding-bottom: 10px;
    border-bottom: 1px solid var(--line);
  }
  .row.found > .message {
    animation: found 2.5s ease-in;
  }
  @keyframes found {
    from,
    50% {
      background: var(--tint);
    }
  }
  .message > .avatar {
    --size: 36px;
    position: absolute;
    top: 7px;
    inset-inline-start: var(--gutter);
  }
  .message > .avatar.sign {
    background: var(--hover);
  }
  .message > .head {
    position: relative;
    display: flex;
    align-items: baseline;
    gap: 8px;
    font-weight: 650;
    overflow: clip;
  }
  .message time {
    flex: none;
    color: var(--soft);
    font-size: 0.8em;
    font-weight: 400;
    white-space: nowrap;
  }
  .message > time {
    position: absolute;
    inset-inline-start: 0;
    width: calc(var(--gutter) + 44px);
    font-size: 0.68em;
    line-height: 2.2;
    text-align: center;
  }

  /* Nothing that a user sends is drawn outside of its message. */
  .message > .body {
    margin: 0 -4px;
    padding: 0 4px;
    contain: paint;
    overflow-wrap: anywhere;
  }
  .row:is(.late, .failed, .deleted) .body {
    color: var(--soft);
  }
  .row.deleted .body {
    font-style: italic;
  }
  /* A run must not look like a message of the sender above it. */
  .row.deleted.run > .message {
    align-items: center;
    margin-top: 8px;
    padding-inline: var(--gutter);
    font-size: 0.87em;
    text-align: center;
  }
  .message > .quote {
    display: flex;
    gap: 6px;
    width: 100%;
    margin: 2px 0;
    padding: 2px 0;
    padding-inline-start: 10px;
    border-inline-start: 3px solid var(--line);
    color: var(--soft);
    font-size: 0.9em;
  }
  @media (hover) {
    .message > .quote:hover {
      border-color: var(--accent);
      color: var(--ink);
    }
  }
  .message > .quote b {
    flex: none;
    max-width: 60%;
    font-weight: 600;
  }
  .message > .marks {
    display: flex;
    align-items: center;
    gap: 3px;
    color: var(--soft);
    font-size: 0.8em;
  }
  .message > .marks svg {
    width: 13px;
    height: 13px;
    color: var(--warn);
  }
  .message > .marks span + svg {
    margin-inline-start: 6px;
  }
  .message > .note {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 0 12px;
    font-size: 0.87em;
  }
  .message > .note .error {
    width: 100%;
    font-size: inherit;
  }
  .message > .note button {
    padding: 3px 0;
    color: var(--accent);
    font-weight: 600;
  }
  .message > .note button:hover {
    text-decoration: underline;
  }
  .message > .note.uploading {
    width: 320px;
    max-width: 100%;
    color: var(--soft);
  }
  .message > .note.uploading span {
    flex: 1;
  }
  .message > .note progress {
    width: 100%;
    height: 4px;
    margin: 3px 0 1px;
    overflow: hidden;
    border: 0;
    border-radius: 2px;
    appearance: none;
    background: var(--line);
  }
  .message > .note progress::-webkit-progress-bar {
    background: none;
  }
  .message > .note progress::-webkit-progress-value {
    background: var(--accent);
  }
  .message > .note progress::-moz-progress-bar {
    background: var(--accent);
  }
  @media (pointer: coarse) {
    .message > .note button {
      min-width: 44px;
      padding-block: 12px;
      text-align: center;
    }
  }

  .message > .reactions {
    display: flex;
    flex-wrap: wrap;
    gap: 4px;
    margin: 4px 0 2px;
  }
  .message > .reactions button {
    display: flex;
    align-items: center;
    gap: 5px;
    max-width: 100%;
    height: 26px;
    padding: 0 9px;
    overflow: clip;
    border: 1px solid var(--line);
    border-radius: 13px;
    font-size: 0.87em;
    font-weight: 550;
    white-space: nowrap;
  }
  .message > .reactions button:hover {
    border-color: var(--soft);
  }
  .message > .reactions button[aria-disabled] {
    border-color: var(--line);
    cursor: default;
  }
  .message > .reactions [aria-pressed="true"] {
    border-color: var(--accent);
    background: var(--tint);
  }
  .message > .replies {
    display: flex;
    align-items: center;
    gap: 7px;
    max-width: 100%;
    margin: 2px -6px 0;
    padding: 3px 6px;
    border-radius: var(--radius);
    color: var(--accent);
    font-size: 0.87em;
    font-weight: 600;
    white-space: nowrap;
  }
  @media (hover) {
    .message > .replies:hover {
      background: var(--hover);
    }
  }
  .message > .replies svg {
    width: 16px;
    height: 16px;
  }
  .message > .replies .ellipsis {
    color: var(--soft);
    font-weight: 400;
  }
  .message > .replies .count {
    padding: 0 7px;
    border-radius: 9px;
    background: var(--accent);
    color: var(--on-accent);
  }
`;

/**
 * renderRow shows a row of a list with the key of its room. A row is not a
 * separate element, and is drawn again only if one of its inputs has changed.
 * Only an active row, which has the pointer or the focus, has buttons for
 * actions.
 */
export function renderRow(row: Row, list: Node & { key: string }, isActive: boolean, hasMouse: boolean) {
  const { mirror } = session;
  const { key } = list;
  const { message: m, quoted } = row;
  const unreadReplies = (m.threadId && mirror.get(m.threadId)?.room.unread) || 0n;
  const mayAnswer = (isOpen(m) || !!row.offersChoices) && maySend(row.isRoot ? m.roomId : key);
  const room = parentRoom(key);
  const mayReact = !!room && may(room, "react");
  const mayRetry = !!row.outgoing && !muteIn(room);
  const isReportable = !!room && mayReportDeleted(list, m, room);

  // A translation of a growing answer would begin again with each word.
  const isFinal = !row.outgoing && !m.deleteTime && !isOpen(m);
  const footerRoom = isFinal && rendererOf(list, "messageFooter") ? room : undefined;

  const inputs = [
    m,
    footerRoom?.data,
    mayAnswer,
    mayReact,
    mayRetry,
    isReportable,
    row.hasUnsentReply,
    row.outgoing,
    row.isLate,
    row.isChanging,
    row.lateEdit,
    (row.startsDay || m.threadReplies) && new Date().toDateString(),
    new Date().getTimezoneOffset(),
    row.startsUnread,
    row.showsQuote,
    row.startsGroup,
    row.startsGroup && mirror.profile(m.sender),
    row.startsGroup && presenceState(m.sender),
    quoted && nameText(quoted.sender) + summarize(quoted),
    unreadReplies,
    locale.strings,
    isActive && {}, // the actions also depend on the rules of the room
  ];

  return guard(inputs, () => {
    const isMentioned = m.sender !== session.user && (m.mentionsEveryone || m.mentions.includes(session.user));
    const isOwn = m.sender === session.user && !m.deletedRun;
    const classes = Object.entries({
      row: true,
      active: isActive,
      starts: row.startsGroup,
      root: row.isRoot,
      own: isOwn,
      mentioned: isMentioned,
      deleted: m.deleteTime,
      reportable: isReportable,
      run: m.deletedRun,
      pending: row.outgoing,
      late: row.isLate,
      failed: row.outgoing?.error,
    }).flatMap(([name, isSet]) => (isSet ? name : []));

    const time = isActive && !row.startsGroup ? renderTime(row.date) : nothing;
    const hasActions = isActive && !row.outgoing && !row.isRoot && (!m.deleteTime || isReportable);
    return html`<li class=${classes.join(" ")} tabindex="-1" data-id=${row.id}>${renderDivider(row)}<div
      class="message" part=${isOwn ? "message own-message" : "message"}>${[
        row.startsGroup ? renderHead(row) : time,
        row.showsQuote ? renderQuote(row, key) : nothing,
        renderBody(m),
        renderAddition(list, "messageFooter", footerRoom, m),
        renderProgress(m, mayAnswer),
        mayAnswer && !isOpen(m) ? renderChoices(m, key) : nothing,
        renderMarks(m),
        m.reactions.length ? renderReactions(m, mayReact) : nothing,
        (m.threadReplies || row.hasUnsentReply) && !row.isRoot ? renderReplies(row, unreadReplies) : nothing,
        renderNote(row, mayRetry),
        hasActions ? renderActions(list, m, key, hasMouse) : nothing,
      ]}</div></li>`;
  });
}

/** summarize returns the content of a message as one short text. */
export function summarize(m: Message): string {
  if (m.deleteTime) return t("messageDeleted");
  return (plainText(m) || summarizeFiles(m.attachments) || describeProgress(m)).slice(0, 300);
}

function renderDivider({ date, startsDay, startsUnread, isRoot }: Row) {
  const text = [startsDay && !isRoot && formatDay(date), startsUnread && t("newMessages")].filter(Boolean).join(" · ");
  if (startsUnread) return html`<p class="divider unread" part="divider unread-divider">${text}</p>`;
  return text ? html`<p class="divider" part="divider">${text}</p>` : nothing;
}

function formatDay(date: Date): string {
  const day = new Date();
  if (date.toDateString() === day.toDateString()) return t("today");
  day.setDate(day.getDate() - 1);
  if (date.toDateString() === day.toDateString()) return t("yesterday");
  return formatDate(date, { weekday: "long", day: "numeric", month: "long" });
}

function renderHead({ message: m, date, isRoot }: Row) {
  const avatar = m.system ? html`<span class="avatar sign">${icon("bell")}</span>` : renderAvatar(m.sender);
  // No user can pass for the application, because each user has a name.
  const name = m.system ? html`<span class="spoken">${t("system")}</span>` : renderName(m.sender);
  return html`${avatar}<p class="head">${name} ${renderTime(date, isRoot)}</p>`;
}

const renderTime = (date: Date, hasDay = false) =>
  html`<time part="time" datetime=${date.toISOString()} title=${formatDayAndTime(date)}
    >${hasDay ? formatDayAndTime(date) : formatTime(date)}</time>`;

const renderQuote = ({ message, quoted }: Row, key: string) =>
  html`<button type="button" class="quote" part="quote"
    @click=${(e: Event) => navigate(e.target as Element, { key, seq: message.replyTo })}>${
      quoted && !quoted.system ? html`<b class="ellipsis">${nameText(quoted.sender)}</b> ` : nothing
    }<span class="ellipsis" dir="auto">${(quoted && summarize(quoted)) || t("earlierMessage")}</span></button>`;

function renderBody(m: MirroredMessage) {
  if (m.deletedRun) return html`<div class="body">${t("messagesDeleted", { count: m.deletedRun.count })}</div>`;
  if (m.deleteTime) return html`<div class="body">${t("messageDeleted")}</div>`;
  return html`<div class="body" aria-busy=${isOpen(m) || nothing}><chat-content .message=${m}></chat-content>${
    m.attachments.length ? html`<chat-attachments .attachments=${m.attachments}></chat-attachments>` : nothing
  }</div>`;
}

function renderMarks({ revision, type, pinTime, deleteTime }: Message) {
  const isEdited = revision && !type; // the update of a card is a new status
  if (deleteTime || (!isEdited && !pinTime)) return nothing;
  return html`<p class="marks">${isEdited ? html`<span class="edited">${t("edited")}</span> ` : nothing}${
    pinTime ? html`${icon("pin")}<span class="pinned">${t("pinned")}</span>` : nothing
  }</p>`;
}

function renderReactions(m: Message, mayReact: boolean) {
  const isLocked = (key: string) => !mayReact && !m.ownReactions.includes(key);
  // Each reaction that moves under a resting pointer would fire pointerenter.
  const name = (e: Event) => nameReactors(e.currentTarget as HTMLButtonElement, m);
  return html`<div class="reactions">${m.reactions.map(
    ({ key, count }) => html`<button type="button" part="reaction" value=${key}
      aria-pressed=${m.ownReactions.includes(key)} @pointermove=${name} @focus=${name}
      aria-disabled=${isLocked(key) || nothing} @click=${() => isLocked(key) || toggleReaction(m, key)}
      ><bdi>${key}</bdi> ${formatNumber(count)}</button>`,
  )}</div>`;
}

function renderReplies({ message: m, hasUnsentReply }: Row, unread: bigint) {
  const news = t("newReplies", { count: unread, number: formatUnread(unread) });
  const label = m.threadReplies ? t("replyCount", { count: m.threadReplies }) : t("thread");
  return html`<button type="button" class="replies" part="replies"
    @click=${(e: Event) => navigate(e.target as Element, { key: threadKey(m) })}
    >${icon("thread")}${label} ${
      unread ? html`<span class="count">${news}</span> ` : nothing
    }<span class="ellipsis">${hasUnsentReply ? t("unsentReply") : describeLastReply(m)}</span></button>`;
}

function describeLastReply(m: Message): string {
  const date = timestampDate(m.threadReplyTime!);
  const time = date.toDateString() === new Date().toDateString() ? formatTime(date) : formatDayAndTime(date);
  return t("lastReply", { time });
}

function renderUpload(outgoing: OutgoingMessage) {
  const { progress, isInterrupted } = outgoing.upload!;
  const name = outgoing.files.map(attachmentName).join(", ");
  return html`<p class="note uploading" part="progress">
    <progress aria-label=${t("uploadOf", { name })} value=${progress}></progress>
    <span role="status">${t(isInterrupted ? "uploadInterrupted" : "sending")}</span>
    ${renderTakeBack(outgoing, t("cancel"))}</p>`;
}

/** renderTakeBack shows a button that moves a message back into the composer. */
function renderTakeBack(outgoing: OutgoingMessage, label: string) {
  const takeBack = (e: Event) => {
    const composer = composerOf(e.target as Element);
    if (composer) composer.takeBack(outgoing);
    else session.mirror.discard(outgoing);
  };
  return html`<button type="button" @click=${takeBack}>${label}</button>`;
}

function renderWaitingEdit(edit: PendingEdit) {
  const takeBack = (e: Event) => composerOf(e.target as Element)?.takeBackEdit(edit);
  return html`<p class="note"><span>${t("sending")}</span><button type="button" @click=${takeBack}>${t("cancel")}</button></p>`;
}

function renderNote({ outgoing, isLate, isChanging, lateEdit }: Row, mayRetry: boolean) {
  if (lateEdit) return renderWaitingEdit(lateEdit);
  if (isChanging) return html`<p class="marks">${t("waitsForConnection")}</p>`;
  if (outgoing?.upload) return renderUpload(outgoing);
  if (isLate) return html`<p class="note"><span>${t("sending")}</span>${renderTakeBack(outgoing!, t("cancel"))}</p>`;
  if (!outgoing?.error) return nothing;
  return html`<p class="note">
    <span class="error" role="alert">${explainUnsent(outgoing.error)}</span>
    <button type="button" ?hidden=${!mayRetry} @click=${() => session.mirror.resend(outgoing)}>${t("retry")}</button>
    ${renderTakeBack(outgoing, t("edit"))}
    <button type="button" @click=${() => session.mirror.discard(outgoing)}>${t("discard")}</button></p>`;
}
