import { MemberRole, RestrictionKind, threadKey, type Message } from "chat-client";
import { css, html, nothing } from "lit";
import {
  composerOf,
  isWithin,
  listOwnActions,
  loadReactors,
  mayEdit,
  offers,
  toggleReaction,
  type Action,
} from "./actions.ts";
import { ask } from "../widgets/dialog.ts";
import { adopt, navigate } from "../core/element.ts";
import { pickEmoji } from "../emoji/emoji.ts";
import { icon } from "../core/icons.ts";
import { formatList, t } from "../core/locale.ts";
import { openMenu, separator, type MenuItem, type MenuItems } from "../widgets/menu.ts";
import { summarize } from "./message.ts";
import { nameText } from "../core/person.ts";
import { restrictionItem } from "./moderation.ts";
import { blockItem, reportDeleted, reportMessage } from "../account/privacy.ts";
import { may, maySend, parentRoom } from "../core/room.ts";
import { session } from "../core/session.ts";
import { openSheet } from "../widgets/sheet.ts";

const commonEmoji = ["👍", "❤️", "😂", "🎉", "👀", "✅"];

const styles = css`
  .menu > .quick {
    display: flex;
  }
  .menu > .quick:not(:last-child) {
    margin-bottom: 5px;
    padding-bottom: 5px;
    border-bottom: 1px solid var(--line);
  }
  .menu > .quick button {
    display: grid;
    place-items: center;
    flex: 1;
    min-width: 36px;
    height: 36px;
    border-radius: var(--radius);
    font-size: 1.25em;
    outline-offset: -2px;
  }
  @media (hover) {
    .menu > .quick button:hover {
      background: var(--hover);
    }
  }
  .sheet .quick button {
    font-size: 1.6em;
  }
  .reactors {
    display: grid;
    grid-template-columns: auto 1fr;
    gap: 8px 12px;
    margin: 0;
    color: var(--ink);
  }
  .reactors dd {
    margin: 0;
  }
`;

/** openReactions offers the common reactions beside a button. */
export const openReactions = (anchor: HTMLElement, m: Message) => openMenu(anchor, [], renderEmoji(anchor, m));

/**
 * openMessageMenu offers everything that the user may do with a message of the
 * conversation key. The anchor is a button, or the row after a long press.
 */
export function openMessageMenu(anchor: HTMLElement, m: Message, key: string) {
  const { settings, user, mirror } = session;
  const { roomId, seq } = m;
  const room = parentRoom(key)!;
  const row = anchor.closest<HTMLElement>(".row")!; // the button may disappear

  const open = (items: MenuItems, top?: unknown) =>
    anchor === row ? openSheet(row, summarize(m), items, top ?? nothing) : openMenu(anchor, items, top);
  if (m.deleteTime) return open([{ label: t("reportItem"), run: () => reportDeleted(row, m), danger: true }]);

  const isOwn = m.sender === user;
  const isOperator = !!mirror.account?.operator;
  const isThread = room.id !== key;
  const isPayer = isOwn || (m.requester === user && !m.system);
  const mayDelete = (isPayer && !m.type && isWithin(m, settings?.deleteWindow)) || room.role >= MemberRole.MODERATOR;

  const root = row.getRootNode(); // and so may the row
  const copy = (label: string, text: string) => ({
    label,
    run: () => navigator.clipboard.writeText(text),
    done: t("codeCopied"),
  });
  const select = (actions: Partial<Record<Action, MenuItem | false | "">>) =>
    Object.entries(actions).flatMap(([action, item]) => (item && offers(row, action as Action) ? item : []));

  const common = select({
    reply: maySend(key) && { label: t("reply"), run: () => composerOf(row)?.reply(m) },
    thread: !isThread &&
      may(room, "threadReply") && { label: t("replyInThread"), run: () => navigate(row, { key: threadKey(m) }) },
    edit: mayEdit(m, key) && { label: t("edit"), run: () => composerOf(row)?.edit(m) },
    react: m.reactions.length > 0 && { label: t("showReactions"), run: () => showReactors(row, m) },
    copy: m.text && copy(t("copyText"), m.text),
    // The ID is for the tools of operators.
    "copy-id": isOperator && !room.key && copy(t("copyID"), `${roomId}:${seq}`),
    pin: !isThread &&
      may(room, "pin") && {
        label: t(m.pinTime ? "unpin" : "pin"),
        run: () => mirror.change({ kind: "pin", roomId, seq, remove: !!m.pinTime }),
      },
    save:
      offers(row, "save") && mirror.isSaved(m)
        ? { label: t("savedRemove"), run: () => mirror.change({ kind: "save", roomId, seq, remove: true }) }
        : { label: t("saveMessage"), run: () => mirror.change({ kind: "save", roomId, seq }), done: t("saved") },
    hide: { label: t("hideMessage"), run: () => confirmDelete(root, m, t("hideQuestion"), "hide") },
  });
  const dangerous = select({
    report: !isOwn && { label: t("reportItem"), run: () => reportMessage(row, m), danger: true },
    block: !mirror.blocked.includes(m.sender) && blockItem(row, m.sender),
    mute: restrictionItem(row, room, { name: m.sender }, RestrictionKind.MUTE),
    ban: restrictionItem(row, room, { name: m.sender }, RestrictionKind.BAN),
    delete: mayDelete && {
      label: t("deleteItem"),
      run: () => confirmDelete(root, m, t("deleteQuestion"), "delete", room.keepsVersions),
      danger: true,
    },
  });

  const groups = [listOwnActions(row, m, room), common, dangerous].filter((group) => group.length);
  const items = groups.flatMap((group, i): MenuItems => (i ? [separator, ...group] : group));
  const emoji = may(room, "react") && offers(row, "react") ? renderEmoji(anchor, m) : nothing;
  open(items, emoji);
}

function renderEmoji(anchor: HTMLElement, m: Message) {
  const root = anchor.getRootNode();
  adopt(root, styles);
  const pick = async () => {
    const key = await pickEmoji(anchor);
    if (key) toggleReaction(m, key);
  };

  return html`<div class="quick">
    ${commonEmoji.map(
      (key) => html`<button type="button" role="menuitem" @click=${() => toggleReaction(m, key)}>${key}</button>`,
    )}
    <button type="button" role="menuitem" title=${t("otherReaction")} @click=${pick}>${icon("plus")}</button>
  </div>`;
}

/** showReactors is for users without a mouse, who see no tooltips. */
async function showReactors(from: Element, m: Message) {
  const root = from.getRootNode();
  const users = await loadReactors(m);
  const text = html`<dl class="reactors">
    ${m.reactions.map(({ key }) => html`<dt>${key}</dt><dd>${formatList(users(key).map(nameText))}</dd>`)}
  </dl>`;
  adopt(root, styles);
  ask(root, { title: t("reactions"), text });
}

function confirmDelete(root: Node, m: Message, title: string, kind: "hide" | "delete", staysOnRecord = false) {
  const run = () => void session.mirror.change({ kind, roomId: m.roomId, seq: m.seq });
  const text = staysOnRecord ? html`<p>${summarize(m)}</p><p><b>${t("recordOfDeletion")}</b></p>` : summarize(m);
  ask(root, { title, text, action: t("delete"), danger: true }, run);
}
