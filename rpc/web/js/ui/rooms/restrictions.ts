import type { Restriction } from "chat-client";
import { css, html, nothing } from "lit";
import { repeat } from "lit/directives/repeat.js";
import { ChatElement, define } from "../core/element.ts";
import { t } from "../core/locale.ts";
import { shortName } from "../core/person.ts";
import { session } from "../core/session.ts";
import { describeRestriction, liftItem, unlessOldNode } from "../message/moderation.ts";
import { listStyles, Pages, renderUser, type ReadPage } from "../widgets/pages.ts";
import { openPanel } from "../widgets/panel.ts";
import { showProgress } from "../widgets/progress.ts";

const pageSize = 200;

/** readRestrictions reads the mutes and the bans that are in force in a room. */
export function readRestrictions(roomId: string): ReadPage<Restriction> {
  return async (pageToken, o) => {
    const page = await session.client.rooms.listRestrictions({ roomId, pageSize, pageToken }, o).catch(unlessOldNode);
    return [page?.restrictions ?? [], page?.nextPageToken ?? ""];
  };
}

/** showRestrictions lists the muted and the banned users of a room, including those who have left. */
export function showRestrictions(from: Node, roomId: string, back: () => void) {
  const body = html`<chat-restrictions .roomId=${roomId}></chat-restrictions>`;
  openPanel(from, { title: t("restrictionsTitle"), body, back, roomId });
}

class Restrictions extends ChatElement {
  static properties = { roomId: {} };
  declare roomId: string;

  static styles = [
    listStyles,
    css`
      chat-restrictions {
        display: block;
        padding-block: 8px;
      }
    `,
  ];

  #pages = new Pages<Restriction>(this, (kind) => kind.case === "memberChanged" && kind.value.roomId === this.roomId);

  protected firstUpdated() {
    this.#pages.start(readRestrictions(this.roomId));
  }

  protected render() {
    return html`<ul class="users">${repeat(
      this.#pages.items,
      (r) => `${r.kind} ${r.user}`,
      (r) => renderUser(r.user, describeRestriction(r), this.#renderLift(r)),
    )}</ul>
      ${this.#pages.renderEnd("block", t("restrictionsEmpty"))}`;
  }

  #renderLift(r: Restriction) {
    const room = session.mirror.get(this.roomId)?.room;
    const item = room && liftItem(room, r);
    if (!item) return nothing;

    return html`<button type="button" class="button" aria-label="${item.label}: ${shortName(r.user)}"
      @click=${() => showProgress(this, Promise.resolve(item.run()))}>${item.label}</button>`;
  }
}
define("chat-restrictions", Restrictions);
