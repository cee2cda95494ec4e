import type { Mirror } from "chat-client";
import { css, html, nothing } from "lit";
import { define, PublicElement } from "../core/element.ts";
import { formatUnread, t } from "../core/locale.ts";
import { countNotifying } from "../account/notifications.ts";
import { session } from "../core/session.ts";
import { theme } from "../core/theme.ts";

/**
 * ChatUnread is the element <chat-unread>, a badge with the number of unread
 * messages about which the user wants to be told. It takes no space while that
 * number is 0. It fires "chat-unread" with { count } after each change.
 */
export class ChatUnread extends PublicElement {
  static properties = { key: {}, room: {} };

  /** The Room.key of the one room to count. By default, all rooms count. */
  declare key?: string;

  /** The Room.id of the one room to count, in place of key. */
  declare room?: string;

  static styles = [
    theme,
    css`
      :host { display: inline-block; vertical-align: middle; }
      :host(:state(zero)) { display: none; }
      .badge {
        display: block; min-width: 1.5em; padding: 0 0.42em; border-radius: 1em; background: var(--accent);
        color: var(--on-accent); font-size: 0.8em; font-weight: 650; line-height: 1.5; text-align: center;
      }
    `,
  ];

  #count = 0;
  #states = this.attachInternals().states;
  #loaded?: { mirror: Mirror; name: string };

  /** The number of unread messages, from 0 to 100. 100 means "or more". */
  get count(): number {
    return this.#count;
  }

  protected willUpdate() {
    const count = session.state === "open" ? this.#read() : 0;
    this.#states[count ? "delete" : "add"]("zero");
    if (count === this.#count) return;
    this.#count = count;
    this.dispatchEvent(new CustomEvent("chat-unread", { detail: { count }, bubbles: true, composed: true }));
  }

  #read(): number {
    const { mirror } = session;
    const name = this.key || this.room;
    const total = mirror.unread; // which also makes the mirror report the end of each mute
    if (!name) return total;
    const room = mirror.rooms.find(({ room }) => (this.key ? room.key : room.id) === name)?.room;
    if (!room && mirror.hasMoreRooms) void this.#load(mirror, name);
    if (!room) return 0;
    const threads = mirror.threads.map((r) => r.room).filter((r) => r.threadRoot!.roomId === room.id);
    return Math.min(100, Number([room, ...threads].reduce((sum, r) => sum + countNotifying(r), 0n)));
  }

  /** #load adds a room that is older than those with which a mirror starts. */
  async #load(mirror: Mirror, name: string) {
    if (this.#loaded?.mirror === mirror && this.#loaded.name === name) return;
    this.#loaded = { mirror, name };
    // If the room does not exist yet, its first event adds it.
    const id = this.key ? await mirror.resolve(name).catch(() => "") : name;
    // A room that is no longer watched is loaded without its messages.
    if (id) mirror.watch(id)();
  }

  protected content() {
    const count = this.#count;
    if (!count) return nothing;
    const label = count > 99 ? t("manyUnread") : t("unreadMessages", { count });
    return html`<span class="badge" part="badge" role="img" aria-label=${label}>${formatUnread(count)}</span>`;
  }
}
define("chat-unread", ChatUnread);

declare global {
  interface HTMLElementTagNameMap {
    "chat-unread": ChatUnread;
  }
}
