import { css, html } from "lit";
import type { ChatRoom } from "./chatroom.ts";
import { define, PublicElement, type Place } from "../core/element.ts";
import { rendererProperty, type RoomRenderer } from "../message/renderers.ts";
import { noticeStyles, renderClosed } from "../widgets/notice.ts";
import { filterProperty, type RoomFilter } from "../rooms/filter.ts";
import { renderMissingViews, requestViews, views } from "./loadviews.ts";
import { fireOpen } from "./openevent.ts";
import { session } from "../core/session.ts";
import { fillParent, theme } from "../core/theme.ts";

/**
 * ChatRoomList is the element <chat-room-list>, which shows and finds the
 * conversations of the user. It fires "chat-open" when the user chooses one.
 */
export class ChatRoomList extends PublicElement {
  static properties = { for: {}, room: {}, filter: filterProperty, roomLabel: rendererProperty };

  /** The id of a <chat-room>, which then shows the chosen conversation. */
  declare for?: string;

  /** Without for, the conversation that is marked; see OpenDetail.room. */
  declare room?: string;

  /** filter chooses the conversations that the list shows. */
  declare filter?: RoomFilter;

  /** roomLabel returns what the list adds to the row of a room, such as a status. */
  declare roomLabel?: RoomRenderer;

  static styles = [
    theme,
    fillParent,
    noticeStyles,
    css`
      .frame {
        display: flex;
        overflow: clip;
        background: var(--side);
      }
      .frame > chat-rooms {
        flex: 1;
        min-width: 0;
        padding-top: 10px;
      }
      .frame > chat-panel {
        position: absolute;
        inset: 0;
      }
      .frame:has(> chat-panel:not([hidden])) > chat-rooms {
        visibility: hidden;
      }
    `,
  ];

  get #target() {
    const root = this.getRootNode() as Document | ShadowRoot;
    return this.for && this.isConnected ? (root.getElementById(this.for) as ChatRoom | null) : null;
  }

  #open({ detail: place }: CustomEvent<Place>) {
    this.room = fireOpen(this, place);
    void this.#target?.show(this.room, place.seq);
  }

  protected willUpdate() {
    requestViews();
  }

  protected updated() {
    views?.showPending(this);
  }

  protected content() {
    if (!this.hasUser) return renderClosed();
    if (!views) return renderMissingViews();
    const { roomKey, room } = this.#target ?? { roomKey: "", room: this.room };
    const open = room || (roomKey && session.mirror.rooms.find((r) => r.room.key === roomKey)?.key);
    return html`<chat-rooms .key=${open ?? ""} .filter=${this.filter} @navigate=${this.#open}></chat-rooms>
      <chat-panel @navigate=${this.#open}></chat-panel>`;
  }
}
define("chat-room-list", ChatRoomList);

declare global {
  interface HTMLElementTagNameMap {
    "chat-room-list": ChatRoomList;
  }
}
