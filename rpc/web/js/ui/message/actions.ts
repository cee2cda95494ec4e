import {
  hasReacted,
  threadKey,
  timestampDate,
  type Message,
  type MirroredMessage,
  type OutgoingMessage,
  type PendingEdit,
  type Room,
  type Settings,
} from "chat-client";
import { css, html, nothing } from "lit";
import { onDemand } from "../widgets/dialog.ts";
import type { MenuItem } from "../widgets/menu.ts";
import { hostOf, navigate } from "../core/element.ts";
import { iconButton } from "../core/icons.ts";
import { t } from "../core/locale.ts";
import { listNames, loadNames } from "../core/person.ts";
import { may, maySend, parentRoom } from "../core/room.ts";
import { session } from "../core/session.ts";

export const actionStyles = css`
  .message > .actions {
    position: absolute;
    top: -20px;
    inset-inline-end: var(--gutter);
    z-index: 1;
    display: flex;
    padding: 1px;
    border: 1px solid var(--line);
    border-radius: calc(var(--radius) + 2px);
    background: var(--raised);
    box-shadow: 0 1px 4px #0001;
  }
  .message > .actions svg {
    width: 18px;
    height: 18px;
  }
  /* A row keeps the focus after a click, while the pointer moves on. */
  :is(.row:not(:hover) .actions, .actions.lone):not(:focus-within) {
    opacity: 0;
    pointer-events: none;
  }

  @media (pointer: coarse) {
    /* A long press opens the menu, which can copy the text. */
    .row:not(.root, .pending) {
      -webkit-touch-callout: none;
      -webkit-user-select: none;
      user-select: none;
    }

    /* A reaction looks smaller than the area that a finger can hit. */
    .row .message > .reactions {
      gap: 0 4px;
      margin-block: -3px -5px;
    }
    .row .message > .reactions button {
      position: relative;
      isolation: isolate;
      border-width: 0;
      background: none;
    }
    .row .message > .reactions button::before {
      content: "";
      position: absolute;
      inset: 7px 0;
      z-index: -1;
      border: 1px solid var(--line);
      border-radius: 15px;
    }
    .row .message > .reactions [aria-pressed="true"]::before {
      border-color: var(--accent);
      background: var(--tint);
    }

    /* A quote fills the height that a finger needs with two lines. */
    .row .message > .quote {
      display: grid;
      align-content: center;
      gap: 0;
      line-height: 1.35;
    }
    .row .message > .quote b {
      max-width: none;
    }
  }
`;

/**
 * MessageActions returns the page's own items for the menu of a message. For a
 * reply in a thread, room is the room of that thread.
 */
export type MessageActions = (message: Message, room: Room) => (MenuItem | false | undefined)[] | undefined;

/** ActionSource has the properties with which a page changes the actions. */
export interface ActionSource {
  hideActions?: string;
  messageActions?: MessageActions;
}

/** Action is the name of a built-in action in the attribute hide-actions. */
export type Action =
  | ("react" | "reply" | "thread" | "edit" | "copy" | "copy-id")
  | ("pin" | "save" | "hide" | "report" | "block" | "delete" | "mute" | "ban");

/** offers reports whether the page around a node has left an action in place. */
export const offers = (from: Node, action: Action) =>
  !(hostOf(from) as ActionSource | undefined)?.hideActions?.split(/[\s,]+/).includes(action);

/** listOwnActions returns the items that the page adds for a message. */
export function listOwnActions(from: Node, m: Message, room: Room): MenuItem[] {
  try {
    const items = (hostOf(from) as ActionSource).messageActions?.(m, room) ?? [];
    return items.filter((item) => !!item).map((item) => ({ ...item, label: String(item.label) }));
  } catch (err) {
    console.error("chat: messageActions has failed:", err);
    return [];
  }
}

/** ComposerElement has the methods of <chat-composer> that others call. */
export interface ComposerElement extends HTMLElement {
  insertText(text: string, room?: string): boolean;
  reply(m: Message): void;
  edit(m: Message): void;
  takeBack(outgoing: OutgoingMessage): void;
  takeBackEdit(pending: PendingEdit): void;
  addFiles(files: Iterable<File>): void;
}

/** composerOf returns the composer below the messages that contain from. */
export const composerOf = (from: Element) => from.closest(".pane")?.querySelector<ComposerElement>("chat-composer");

/**
 * isWithin reports whether a message is younger than a duration from the
 * settings. A duration of 0 means no limit.
 */
export const isWithin = (m: Message, limit: Settings["editWindow"]) =>
  !limit?.seconds || Date.now() - timestampDate(m.createTime!).getTime() < Number(limit.seconds) * 1000;

/** Only the application and bots can edit a message with a type. */
export const mayEdit = (m: Message, key: string) =>
  m.sender === session.user && maySend(key) && !m.type && isWithin(m, session.settings?.editWindow);

/** mayReportDeleted reports whether the record of a room has a deleted message of somebody else. */
export const mayReportDeleted = (from: Node, m: MirroredMessage, room: Room) =>
  !!m.deleteTime && room.keepsVersions && (m.sender !== session.user || !!m.deletedRun) && offers(from, "report");

/**
 * renderActions shows the toolbar for a message of the conversation key. Without
 * a mouse, it is only a button for the menu, which appears with the focus.
 */
export function renderActions(list: Node, m: Message, key: string, hasMouse: boolean) {
  const room = parentRoom(key);
  if (!room) return nothing;

  const react = (b: HTMLElement) => onDemand(b, (menu) => menu.openReactions(b, m));
  const more = (b: HTMLElement) => onDemand(b, (menu) => menu.openMessageMenu(b, m, key));
  const shows = (action: Action) => hasMouse && !m.deleteTime && offers(list, action);
  const hasThread = room.id === key && may(room, "threadReply") && shows("thread");
  return html`<div class="actions ${hasMouse ? "" : "lone"}" part="actions">${[
    may(room, "react") && shows("react") ? iconButton("smile", t("react"), react) : nothing,
    maySend(key) && shows("reply") ? iconButton("reply", t("reply"), (b) => composerOf(b)?.reply(m)) : nothing,
    hasThread ? iconButton("thread", t("replyInThread"), (b) => navigate(b, { key: threadKey(m) })) : nothing,
    iconButton("more", t("more"), more),
  ]}</div>`;
}

/** toggleReaction adds a reaction of the user, or removes it. */
export function toggleReaction(m: Message, key: string) {
  void session.mirror.change({ kind: "react", roomId: m.roomId, seq: m.seq, key, remove: hasReacted(m, key) });
}

const reactors = new WeakMap<Message, Promise<(key: string) => string[]>>();

/**
 * loadReactors returns a function that lists the users who have reacted with a
 * key, among the first 100 users who have reacted at all.
 */
export function loadReactors(m: Message) {
  const load = async () => {
    const { users } = await session.client.messages.listReactions({ roomId: m.roomId, seq: m.seq, pageSize: 100 });
    await loadNames(users.map((u) => u.user));
    return (key: string) => users.filter((u) => u.keys.includes(key)).map((u) => u.user);
  };

  const loading = reactors.get(m) ?? load();
  reactors.set(m, loading);
  loading.catch(() => reactors.delete(m));
  return loading;
}

/** nameReactors says in the tooltip of a reaction who has reacted. */
export async function nameReactors(button: HTMLButtonElement, m: Message) {
  // If the call fails, the button has no tooltip.
  const users = await loadReactors(m).catch(() => undefined);
  button.title = listNames(users?.(button.value) ?? []);
}
