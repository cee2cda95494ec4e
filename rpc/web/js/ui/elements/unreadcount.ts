import type { Mirror, Room } from "chat-client";
import { css, html, nothing } from "lit";
import { countNotifying } from "../account/notifications.ts";
import type { PublicElement } from "../core/element.ts";
import { formatUnread, t } from "../core/locale.ts";
import { session } from "../core/session.ts";
import { matches, MoreRooms, type RoomFilter } from "../rooms/filter.ts";

export const badgeStyles = css`
  .badge {
    display: block;
    min-width: 1.5em;
    padding: 0 0.42em;
    border-radius: 1em;
    background: var(--accent);
    color: var(--on-accent);
    font-size: 0.8em;
    font-weight: 650;
    line-height: 1.5;
    text-align: center;
  }
`;

type Host = PublicElement & { roomKey?: string; room?: string; filter?: RoomFilter };

/**
 * UnreadCount is the badge of an element. It counts the room that the element
 * names, or else the rooms that pass the element's filter.
 */
export class UnreadCount {
  /** The number of unread messages, from 0 to 100. */
  value = 0;

  readonly #host: Host;
  readonly #moreRooms: MoreRooms;
  #loaded?: { mirror: Mirror; name: string };

  constructor(host: Host) {
    this.#host = host;
    this.#moreRooms = new MoreRooms(host);
  }

  /** update counts again, and fires "chat-unread" after a change. */
  update() {
    const count = this.#host.hasUser ? this.#read() : 0;
    if (count === this.value) return;
    this.value = count;
    this.#host.dispatchEvent(new CustomEvent("chat-unread", { detail: { count }, bubbles: true, composed: true }));
  }

  render() {
    const count = this.value;
    if (!count) return nothing;
    const label = count > 99 ? t("manyUnread") : t("unreadMessages", { count });
    return html`<span class="badge" part="badge" role="img" aria-label=${label}>${formatUnread(count)}</span>`;
  }

  #read(): number {
    const { mirror } = session;
    const { room: id, roomKey, filter } = this.#host;
    const name = id || roomKey;
    const total = mirror.unread; // which also makes the mirror report the end of each mute
    if (!name) return filter ? this.#countMatches(filter) : total;

    const room = mirror.rooms.find(({ room }) => (id ? room.id : room.key) === name)?.room;
    if (!room && mirror.hasMoreRooms) void this.#load(mirror, name);
    if (!room) return 0;
    this.#loaded = undefined; // the key may get another room, which the mirror lacks

    const threads = mirror
      .peekThreads()
      .map((r) => r.room)
      .filter((r) => r.threadRoot!.roomId === room.id);
    return countAll([room, ...threads]);
  }

  /** #countMatches needs all active rooms, because no node knows the filter. */
  #countMatches(filter: RoomFilter): number {
    const { mirror } = session;
    void this.#moreRooms.load();

    const unread = [...mirror.rooms, ...mirror.peekThreads()].filter((r) => r.room.unread);
    return countAll(unread.filter((r) => matches(filter, r)).map((r) => r.room));
  }

  /** #load adds a room that is older than those with which a mirror starts. */
  async #load(mirror: Mirror, name: string) {
    if (this.#loaded?.mirror === mirror && this.#loaded.name === name) return;
    this.#loaded = { mirror, name };

    // If the room does not exist yet, its first event adds it.
    const id = this.#host.room || (await mirror.resolve(name).catch(() => ""));
    if (!id) return;

    // A room that is no longer watched is loaded without its messages.
    const unwatch = mirror.watch(id);
    unwatch();
  }
}

function countAll(rooms: Room[]): number {
  const count = rooms.reduce((sum, room) => sum + countNotifying(room), 0n);
  return Math.min(100, Number(count));
}
