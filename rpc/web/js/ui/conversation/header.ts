import { isFollowed, isMuted, NotificationLevel, type MirroredRoom, type Room } from "chat-client";
import { css, html, nothing } from "lit";
import { onDemand } from "../widgets/dialog.ts";
import { navigate } from "../core/element.ts";
import { icon, iconButton } from "../core/icons.ts";
import { formatList, t } from "../core/locale.ts";
import { openMenu } from "../widgets/menu.ts";
import { notificationItems } from "../account/notificationmenu.ts";
import { leaveButton } from "../widgets/panel.ts";
import { isolate, nameText, presenceText, renderName } from "../core/person.ts";
import { isDirect, partnerOf, renderSign, title, uniqueName } from "../core/room.ts";
import { session } from "../core/session.ts";

export const headerStyles = css`
  .pane > header {
    display: flex;
    align-items: center;
    gap: 2px;
    flex: none;
    height: 52px;
    padding: 0 10px;
    border-bottom: 1px solid var(--line);
  }
  .pane > header h2 {
    flex: 1;
    min-width: 0;
  }
  .pane > header .title {
    display: flex;
    align-items: center;
    gap: 8px;
    max-width: 100%;
    padding: 3px 6px;
    border-radius: var(--radius);
  }
  @media (hover) {
    .pane > header button.title:hover {
      background: var(--hover);
    }
  }
  .pane > header .avatar {
    --size: 32px;
  }
  .pane > header .sign {
    border-radius: var(--radius);
    background: var(--tint);
    color: var(--accent);
  }
  .pane > header .lines {
    display: grid;
    justify-items: start;
    min-width: 0;
    line-height: 1.3;
  }
  .pane > header .lines > * {
    max-width: 100%;
  }
  .pane > header .name {
    font-weight: 650;
  }
  .pane > header .topic {
    color: var(--soft);
    font-size: 0.83em;
    font-weight: 400;
  }
  .pane > header .title > svg {
    width: 16px;
    height: 16px;
    color: var(--soft);
  }
  .pane > header .follow {
    flex: none;
    margin: 0 4px;
    padding: 4px 10px;
    font-size: 0.87em;
  }
  .pane > .record {
    flex: none;
    padding: 4px 16px;
    border-bottom: 1px solid var(--line);
    color: var(--soft);
    font-size: 0.83em;
    text-align: center;
  }
  .menu > .caption {
    padding: 5px 11px 3px;
    color: var(--soft);
    font-size: 0.83em;
  }
  @media (pointer: coarse) {
    .pane > header {
      gap: 0;
      padding: 0 4px;
    }
  }
  @container conversation (width < 360px) {
    .pane > header .title > svg {
      display: none;
    }
  }
`;

/** renderBack shows the button that leaves a room. */
export const renderBack = () => iconButton("back", t("back"), (b) => navigate(b, { key: "" }));

/** renderRecordNotice is beside the header, so that it stays if a page hides the header. */
const renderRecordNotice = (room: Room) =>
  room.keepsVersions ? html`<p class="record" part="record-notice">${t("recordNotice")}</p>` : nothing;

/** renderRoomHeader shows the name and the buttons above a room. */
export function renderRoomHeader(room: Room, hasBack: boolean) {
  const details = ({ currentTarget }: Event) => {
    const b = currentTarget as Element;
    void onDemand(b, (m) => m.showDetails(b, room.id));
  };
  const search = (b: Element) => onDemand(b, (m) => m.showSearch(b, room.id));

  // For a screen reader, the menu has the name of its button.
  const caption = html`<p class="caption" aria-hidden="true">${t("notifyAbout")}</p>`;
  const notify = (b: HTMLElement) => openMenu(b, notificationItems(b, room), caption);

  const hasPartner = isDirect(room) || !!partnerOf(room);
  const lines = hasPartner
    ? [room.displayName, room.topic, presenceText(partnerOf(room))]
    : [uniqueName(room), room.topic || describeMembers(room)];
  const about = [room.archived ? t("archived") : "", ...lines].filter(Boolean);
  const name = hasPartner ? renderName(partnerOf(room)) : html`<bdi>${title(room)}</bdi>`;

  return html`<header part="header">
    ${hasBack ? renderBack() : nothing}
    <h2><button type="button" class="title" title=${t("showDetails")} @click=${details}>${renderSign(room)}<span
      class="lines"><span class="name ellipsis">${name}</span>
      <span class="topic ellipsis">${about.map(isolate).join(" · ")}</span></span>${icon("down")}</button></h2>
    ${iconButton("search", t("searchMessages"), search)}
    ${iconButton(isMuted(room) ? "muted" : "bell", t("notifications"), notify)}
  </header>${renderRecordNotice(room)}`;
}

/** A small room of the application names its members, unless its title does. */
const describeMembers = ({ key, displayName, members, otherMembers }: Room) =>
  key && displayName && (otherMembers.length || members < 2)
    ? formatList(otherMembers.map(nameText))
    : t("memberCount", { count: members });

/** renderThreadHeader shows the buttons above a thread of a room. */
export function renderThreadHeader({ key, room: thread }: MirroredRoom, room: Room) {
  const follow = () => {
    const level = isFollowed(thread) ? NotificationLevel.NONE : NotificationLevel.UNSPECIFIED;
    void session.mirror.change({ kind: "settings", roomId: key, settings: { level } });
  };

  // A thread cannot be followed before the first reply has created it.
  return html`<header part="header">
    <h2><span class="title"><span class="lines"><span class="name">${t("thread")}</span>
      <bdi class="topic ellipsis">${title(room)}</bdi></span></span></h2>
    <button type="button" class="follow button" value=${key} ?hidden=${!thread.id} @click=${follow}
      >${t(isFollowed(thread) ? "unfollow" : "follow")}</button>
    ${leaveButton(t("closeThread"), (b) => navigate(b, { key: room.id }))}
  </header>${renderRecordNotice(room)}`;
}
