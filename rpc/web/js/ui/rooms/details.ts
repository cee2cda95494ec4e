import { MemberRole, RoomKind, type Consequences, type Room, type Settings } from "chat-client";
import { css, html, nothing } from "lit";
import { offers } from "../message/actions.ts";
import { collections, showCollection } from "./collection.ts";
import { unlessGone, unlessLeft } from "../core/errors.ts";
import { confirmPlan, type Execute } from "../widgets/confirm.ts";
import { ask, type Submit } from "../widgets/dialog.ts";
import { ChatElement, define } from "../core/element.ts";
import { icon } from "../core/icons.ts";
import { formatDuration, t } from "../core/locale.ts";
import "./members.ts";
import { showRestrictions } from "./restrictions.ts";
import { planChange, sendChange, sendSeen, type RoomChange } from "../widgets/roomchange.ts";
import type { MenuItem } from "../widgets/menu.ts";
import { openPanel, panelOf } from "../widgets/panel.ts";
import { showProgress } from "../widgets/progress.ts";
import { isolate, presenceText, renderName } from "../core/person.ts";
import { blockItem, reportItem } from "../account/privacy.ts";
import {
  blockedPartner,
  givenTitle,
  hasRoomList,
  isDirect,
  may,
  mayModerate,
  renderSign,
  title,
  withRoomName,
} from "../core/room.ts";
import { changeRules, changeSlowMode, retentionOf } from "./rules.ts";
import { session } from "../core/session.ts";

/** Rooms with more members than this cannot be archived. */
const maxArchiveMembers = 100;

/** showDetails shows the topic, the actions and the members of a room. */
export function showDetails(from: Node, roomId: string) {
  openPanel(from, { title: t("detailsTitle"), body: html`<chat-details .roomId=${roomId}></chat-details>`, roomId });
}

class Details extends ChatElement {
  static properties = { roomId: {} };
  declare roomId: string;

  static styles = css`
    chat-details {
      display: block;
    }
    chat-details > header {
      --size: 56px;
      display: grid;
      grid-template-columns: minmax(0, 1fr);
      justify-items: center;
      gap: 2px;
      padding: 20px 20px 16px;
      text-align: center;
      overflow-wrap: anywhere;
    }
    chat-details > header > * {
      max-width: 100%;
    }
    chat-details > header .avatar {
      margin-block-end: 8px;
    }
    chat-details > header .avatar.sign {
      background: var(--tint);
      color: var(--accent);
    }
    chat-details > header .avatar.sign svg {
      width: 26px;
      height: 26px;
    }
    chat-details > header .avatar[data-presence]::after {
      width: 14px;
      height: 14px;
    }
    chat-details > header h3 {
      overflow: hidden;
      font-size: 1.13em;
    }
    chat-details > header .kind {
      color: var(--soft);
      font-size: 0.87em;
    }
    chat-details > header .topic {
      margin-block-start: 8px;
      overflow: hidden;
      white-space: pre-line;
    }
    chat-details > .rows {
      padding: 6px 8px;
      border-top: 1px solid var(--line);
    }
    chat-details > .rows button {
      display: flex;
      align-items: center;
      gap: 12px;
      width: 100%;
      padding: 8px 10px;
      border-radius: var(--radius);
      outline-offset: -2px;
      overflow-wrap: anywhere;
    }
    @media (hover) {
      chat-details > .rows button:hover {
        background: var(--hover);
      }
    }
    chat-details > .rows svg {
      color: var(--soft);
    }
    chat-details > .rows .danger,
    chat-details > .rows .danger svg {
      color: var(--bad);
    }
  `;

  /** The settings of the session are as old as the page. */
  #settings?: Settings = session.settings;

  protected async firstUpdated() {
    const response = await session.client.cluster.getSettings({}).catch(() => undefined);
    this.#settings = response?.settings ?? this.#settings;
    this.requestUpdate();
  }

  protected render() {
    const room = session.mirror.get(this.roomId)?.room;
    if (!room) {
      void panelOf(this)?.close();
      return nothing;
    }

    const root = this.getRootNode();
    const back = () => showDetails(root, room.id);
    const kinds = (["pinned", "files", "mentions"] as const).filter((kind) => kind !== "pinned" || offers(this, "pin"));
    const lists: MenuItem[] = kinds.map((kind) => ({
      icon: collections[kind].sign,
      label: t(collections[kind].title),
      run: () => showCollection(root, kind, room.id, back),
    }));
    if (room.role >= MemberRole.MODERATOR)
      lists.push({ icon: "block", label: t("restrictionsTitle"), run: () => showRestrictions(root, room.id, back) });

    const retention = retentionOf(room.rules?.retention, this.#settings);
    // A record may be on a legal hold, which members do not see.
    const expiryText = room.keepsVersions ? "detailsRecordRetention" : "detailsRetention";
    const expiry = retention < Infinity && t(expiryText, { duration: formatDuration(retention) });

    return html`<header>
        ${renderSign(room)}
        <h3>${isDirect(room) ? renderName(room.peer) : html`<bdi>${title(room)}</bdi>`}</h3>
        <p class="kind">${describeKind(room)}</p>
        ${expiry ? html`<p class="kind">${expiry}</p>` : nothing}
        ${room.topic ? html`<p class="topic" dir="auto">${room.topic}</p>` : nothing}
      </header>
      ${renderRows(lists)} ${renderRows(this.#actions(room))}
      <chat-members .roomId=${room.id} .back=${back}></chat-members>`;
  }

  /** #actions returns what the user may do with a room. */
  #actions(room: Room): MenuItem[] {
    const isOwner = room.role === MemberRole.OWNER;
    // All members see the title, so it needs the right to send.
    const mayRename = may(room, "update") && (may(room, "send") || isOwner);
    const mayChangeRules = isOwner && mayModerate(room);
    const maySlowDown = !isOwner && may(room, "setSlowMode");
    const mayArchive = hasRoomList(this) && room.members <= maxArchiveMembers;
    // Only the application could bring the user back to one of its rooms.
    const mayLeave = !isDirect(room) && !room.key;
    const mayDelete = isOwner && !room.keepsVersions;
    const block = blockItem(this, room.peer || blockedPartner(room));
    const report = reportItem(this, blockedPartner(room), room.id);

    const all: (MenuItem | false | undefined)[] = [
      mayRename && { icon: "pencil", label: t("renameItem"), run: () => this.#rename(room) },
      mayChangeRules && {
        icon: "rules",
        label: t("rulesItem"),
        run: () => showProgress(this, changeRules(this, room)),
      },
      maySlowDown && { icon: "clock", label: `${t("rulesSlowMode")}…`, run: () => changeSlowMode(this, room) },
      mayArchive && {
        icon: "archive",
        label: t(room.archived ? "restoreItem" : "archiveItem"),
        run: () => this.#archive(room),
      },
      report && { ...report, icon: "block" },
      block && { ...block, icon: "block" },
      mayLeave && { icon: "leave", label: t("leaveItem"), run: () => this.#leave(room), danger: true },
      mayDelete && { icon: "trash", label: t("deleteRoomItem"), run: () => this.#delete(room), danger: true },
    ];
    return all.filter((item) => !!item);
  }

  #rename(room: Room) {
    // A field has only one line, and must not count as changed for that reason.
    const [old, oldTopic] = [givenTitle(room), room.topic].map((text) => text.replace(/[\r\n]+/g, " ").trim());
    const fields = [
      { name: "name", label: t("renameName"), value: old, required: !!old },
      { name: "topic", label: t("renameTopic"), value: oldTopic },
    ];

    const random = Math.random();
    ask(this, { title: t("renameTitle"), fields, action: t("save") }, ({ name, topic }, op) => {
      const update = (names: object) =>
        sendSeen(
          { case: "updateRoom", value: { roomId: room.id, ...names, ...(topic !== oldTopic && { topic }) } },
          op,
        );
      if (name === old) return update({});
      // The name of a room of the application is its key, which cannot change.
      const keepsName = room.key || (room.kind === RoomKind.PUBLIC && !session.publicRooms);
      return keepsName ? update({ displayName: name }) : withRoomName(name, random, update);
    });
  }

  #archive(room: Room) {
    const name = isolate(title(room));
    const restore = room.archived;
    const question = restore
      ? { title: t("restoreTitle", { name }), text: t("restoreText"), action: t("restoreAction") }
      : { title: t("archiveTitle", { name }), text: t("archiveText"), action: t("archiveAction") };
    const run: Submit = (_, op) => op.rooms.archiveRoom({ roomId: room.id, restore });
    ask(this, question, restore ? run : this.#thenClose(run));
  }

  #leave(room: Room) {
    const name = isolate(title(room));
    const question = { title: t("leaveTitle", { name }), action: t("leaveAction"), danger: true };
    const change: RoomChange = { case: "leaveRoom", value: { roomId: room.id } };
    const warning = room.role === MemberRole.OWNER || room.members === 1n ? t("deleteAccountRooms") : "";
    const readPlan = () => planChange(change, (c) => describeLeaving(room, c), warning);
    const leave: Execute = (_, op, expected) => sendChange(change, op, expected).catch(unlessLeft);
    void showProgress(this, confirmPlan(this, question, readPlan, this.#thenClose(leave)));
  }

  #delete(room: Room) {
    const name = isolate(title(room));
    const question = { title: t("deleteRoomTitle", { name }), action: t("deleteRoomAction"), danger: true };
    const change: RoomChange = { case: "deleteRoom", value: { roomId: room.id } };
    const readPlan = () => planChange(change, () => [t("deleteRoomText")]);
    const remove: Execute = (_, op, expected) => sendChange(change, op, expected).catch(unlessGone);
    void showProgress(this, confirmPlan(this, question, readPlan, this.#thenClose(remove)));
  }

  /** #thenClose returns a function that calls run, and then closes the room. */
  #thenClose<Args extends unknown[]>(run: (...args: Args) => unknown) {
    // The event of the change can remove this element before the call returns.
    const panel = panelOf(this)!;
    return async (...args: Args) => {
      await run(...args);
      panel.navigate({ key: "" });
      await panel.close();
    };
  }
}
define("chat-details", Details);

/** describeLeaving says whether the user can return to a room. */
function describeLeaving(room: Room, { deletesRoom }: Partial<Consequences>) {
  if (deletesRoom) return [t("leaveAsLast"), t("deleteRoomText")];

  const needsInvitation = room.kind === RoomKind.PRIVATE || !session.publicRooms;
  return [t(needsInvitation ? "leavePrivate" : "leavePublic"), room.rules?.hideHistory && t("leaveHistory")];
}

function describeKind(room: Room): string {
  if (isDirect(room)) return presenceText(room.peer);
  if (room.kind !== RoomKind.PUBLIC) return room.key ? "" : t("kindPrivate");
  // Anybody can choose any title, but only one public room has this name.
  return room.displayName ? t("kindPublicNamed", { name: isolate(room.name) }) : t("kindPublic");
}

function renderRows(items: MenuItem[]) {
  const renderRow = (item: MenuItem) =>
    html`<button type="button" class=${item.danger ? "danger" : ""} @click=${() => item.run()}
      >${icon(item.icon!)}${item.label}</button>`;
  return items.length ? html`<div class="rows">${items.map(renderRow)}</div>` : nothing;
}
