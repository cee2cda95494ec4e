import { css } from "lit";
import { define, PublicElement } from "../core/element.ts";
import { theme } from "../core/theme.ts";
import { filterProperty, type RoomFilter } from "../rooms/filter.ts";
import { badgeStyles, UnreadCount } from "./unreadcount.ts";

/**
 * ChatUnread is the element <chat-unread>, a badge with the number of unread
 * messages about which the user wants to be told. It takes no space while that
 * number is 0. It fires "chat-unread" with { count } after each change.
 */
export class ChatUnread extends PublicElement {
  static properties = { roomKey: { attribute: "room-key" }, room: {}, filter: filterProperty };

  /** The Room.key of the one room to count. By default, all rooms count. */
  declare roomKey?: string;

  /** The Room.id of the one room to count. It has priority over roomKey. */
  declare room?: string;

  /** filter chooses the conversations to count, unless the element names a room. */
  declare filter?: RoomFilter;

  static styles = [
    theme,
    badgeStyles,
    css`
      :host {
        display: inline-block;
        vertical-align: middle;
      }
      :host(:state(zero)) {
        display: none;
      }
    `,
  ];

  protected readonly takesFocus = false;
  #unread = new UnreadCount(this);
  #states = this.attachInternals().states;

  /** The number of unread messages, from 0 to 100. 100 means "or more". */
  get count(): number {
    return this.#unread.value;
  }

  protected willUpdate() {
    this.#unread.update();
    if (this.count) this.#states.delete("zero");
    else this.#states.add("zero");
  }

  protected content() {
    return this.#unread.render();
  }
}
define("chat-unread", ChatUnread);

declare global {
  interface HTMLElementTagNameMap {
    "chat-unread": ChatUnread;
  }
}
