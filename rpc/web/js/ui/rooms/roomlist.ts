import {
  compareRooms,
  countNotifying,
  isMuted,
  MemberRole,
  timestampDate,
  type MirroredRoom,
  type Room,
} from "chat-client";
import { css, html, nothing, type PropertyValues } from "lit";
import { guard } from "lit/directives/guard.js";
import { live } from "lit/directives/live.js";
import { repeat } from "lit/directives/repeat.js";
import { Back } from "../widgets/back.ts";
import { onDemand } from "../widgets/dialog.ts";
import { hasDirectory } from "../core/directory.ts";
import { ChatElement, define } from "../core/element.ts";
import { isComposing } from "../core/input.ts";
import { filterProperty, MoreRooms, RoomSelection, type RoomFilter } from "./filter.ts";
import type { Finder } from "./finder.ts";
import { icon, iconButton } from "../core/icons.ts";
import { formatDate, formatTime, formatUnread, locale, t } from "../core/locale.ts";
import { openMenu } from "../widgets/menu.ts";
import { renderAddition, rendererOf } from "../message/addition.ts";
import { summarize } from "../message/message.ts";
import { declineInvitation } from "../widgets/entrance.ts";
import { renderWaiting } from "../widgets/notice.ts";
import {
  isGuest,
  isolate,
  isolateText,
  listNames,
  nameText,
  presenceState,
  previewName,
  watchPeople,
} from "../core/person.ts";
import { showProgress } from "../widgets/progress.ts";
import { isDirect, mayStart, parentRoom, partnerOf, renderSign, renderTitle, title } from "../core/room.ts";
import { operation, session } from "../core/session.ts";
import { listUnsent } from "../composer/drafts.ts";
import { previewDraft, previewEdit, renderUnsent, toUnsentThread } from "./unsent.ts";

/** The number of recent threads that the list shows even if they are read. */
const recentThreads = 3;

/** The number of conversations that a list without a filter shows before a click, and adds with each. */
const roomsPerClick = 200;

/** RoomList shows the conversations of the user, and a field to find more. */
export class RoomList extends ChatElement {
  static properties = {
    key: {},
    filter: filterProperty,
    text: { state: true },
    listing: { state: true },
    showsAllThreads: { state: true },
  };

  /** The key of the open conversation in the mirror. */
  declare key: string;

  /** The filter of the page. It does not apply to the search and the archive. */
  declare filter?: RoomFilter;

  declare private text?: string;
  declare private listing?: Finder["listing"];
  declare private showsAllThreads?: boolean;

  static styles = css`
    chat-rooms {
      --behind: var(--side);
      display: flex;
      flex-direction: column;
      min-height: 0;
    }
    chat-rooms .find {
      position: relative;
      display: flex;
      align-items: center;
      gap: 4px;
      padding: 0 10px 8px;
    }
    chat-rooms .find > svg {
      position: absolute;
      inset-inline-start: 20px;
      width: 16px;
      color: var(--soft);
    }
    chat-rooms .find input {
      padding-block: 6px;
      padding-inline-start: 33px;
    }
    chat-rooms nav {
      position: relative;
      flex: 1;
      padding: 0 8px 12px;
      overflow-y: auto;
      contain: inline-size;
    }
    chat-rooms .heading {
      padding: 12px 8px 4px;
      color: var(--soft);
      font-size: 0.8em;
      font-weight: 600;
    }
    chat-rooms .entry {
      --size: 38px;
      display: flex;
      align-items: center;
      gap: 10px;
      width: 100%;
      min-height: 54px;
      padding: 5px 8px;
      border-radius: var(--radius);
      line-height: 1.3;
      outline-offset: -2px;
    }
    @media (hover) {
      chat-rooms button.entry:hover {
        --behind: var(--hover);
        background: var(--hover);
      }
    }
    chat-rooms button.entry[aria-current] {
      --behind: var(--tint);
      background: var(--tint);
    }
    chat-rooms .entry .sign {
      border-radius: var(--radius);
      background: color-mix(in srgb, var(--ink) 7%, transparent);
    }
    chat-rooms .entry[aria-current] .sign {
      background: var(--paper);
      color: var(--accent);
    }
    chat-rooms .lines {
      display: grid;
      flex: 1;
      gap: 1px;
      min-width: 0;
    }
    chat-rooms .line {
      display: flex;
      align-items: center;
      gap: 6px;
      min-width: 0;
    }
    chat-rooms .line > :first-child {
      flex: 1;
      min-width: 0;
    }
    chat-rooms .line > svg {
      width: 14px;
      height: 14px;
      color: var(--soft);
    }
    chat-rooms .person {
      flex: 1;
    }
    chat-rooms .person > .unique {
      max-width: 55%;
    }
    chat-rooms .label {
      display: flex;
      font-weight: 500;
    }
    chat-rooms .unread .label {
      font-weight: 700;
    }
    chat-rooms .muted .label {
      color: var(--soft);
    }
    chat-rooms .preview {
      color: var(--soft);
      font-size: 0.87em;
    }
    chat-rooms .preview svg {
      display: inline;
      width: 1em;
      height: 1em;
      margin-inline-end: 4px;
      vertical-align: -0.15em;
    }
    chat-rooms .preview b {
      color: var(--accent);
      font-weight: 600;
    }
    chat-rooms .preview b.error {
      color: var(--bad);
      font-size: inherit;
    }
    chat-rooms .unread .preview {
      color: var(--ink);
    }
    chat-rooms time {
      color: var(--soft);
      font-size: 0.75em;
      white-space: nowrap;
    }
    chat-rooms .count {
      flex: none;
      min-width: 1.55em;
      padding: 0 0.45em;
      border-radius: 1em;
      font-size: 0.77em;
      font-weight: 650;
      line-height: 1.55;
      text-align: center;
      background: color-mix(in srgb, var(--ink) 13%, transparent);
    }
    chat-rooms .count:is(.mentions, .dot) {
      background: var(--accent);
      color: var(--on-accent);
    }
    chat-rooms .count.dot {
      min-width: 9px;
      height: 9px;
      padding: 0;
    }
    chat-rooms .count.dot.quiet {
      background: color-mix(in srgb, var(--ink) 35%, transparent);
    }
    chat-rooms .invitation {
      margin-bottom: 6px;
      border: 1px solid var(--line);
      border-radius: var(--radius);
      background: var(--paper);
    }
    chat-rooms .answers {
      display: flex;
      gap: 8px;
      padding: 2px 8px 8px;
      font-size: 0.9em;
    }
    chat-rooms .answers .button {
      flex: 1;
      padding: 4px;
      text-align: center;
    }
    chat-rooms .more {
      width: 100%;
      margin-top: 8px;
      font-size: 0.9em;
      text-align: center;
    }
    chat-rooms .note {
      padding: 20px 12px;
      color: var(--soft);
      font-size: 0.9em;
      text-align: center;
    }
    chat-rooms .note.unmatched {
      outline-offset: -2px;
    }
    chat-rooms .note > .button {
      margin-top: 12px;
      font-size: 1em;
    }
    chat-rooms .note > .button:not(.primary) {
      color: var(--ink);
    }
  `;

  #selection = new RoomSelection();
  #listed: MirroredRoom[] = []; // the rooms and threads that pass the filter
  #maxShown = roomsPerClick;
  #moreRooms = new MoreRooms(this);

  constructor() {
    super();
    new Back(this, () => (this.text || this.listing ? ["search", () => this.#clear()] : undefined));
  }

  /** focus moves the focus to the search field. */
  focus() {
    this.querySelector("input")?.focus();
  }

  /** focusEntry moves the focus to a conversation, or else to the first. */
  focusEntry(key: string) {
    const entries = this.#entries;
    (entries.find((e) => e.dataset.key === key) ?? entries[0])?.focus();
  }

  /** If a filter leaves no conversation, the note about that takes their place. */
  get #entries() {
    return [...this.querySelectorAll<HTMLElement>("button.entry, .unmatched")];
  }

  /** An entry that leaves the list passes the focus to the one in its place. */
  protected update(changed: PropertyValues) {
    const focused = (this.getRootNode() as ShadowRoot).activeElement as HTMLElement;
    const index = this.#entries.indexOf(focused);
    super.update(changed);
    if (index < 0 || focused.isConnected) return;

    const entries = this.#entries;
    const successor = entries.find((e) => e.dataset.key === focused.dataset.key) ?? entries[index] ?? entries.at(-1);
    successor?.focus({ preventScroll: true });
  }

  protected render() {
    const isFinding = !!(this.text?.trim() || this.listing);
    return html`<div class="find" @keydown=${this.#handleKey}>
        ${icon("search")}
        <input class="field" part="search" type="search" autocomplete="off" spellcheck="false" maxlength="200"
          placeholder=${t("find")} aria-label=${t("findLabel")} .value=${live(this.text ?? "")} @input=${this.#type} />
        ${
          mayStart()
            ? iconButton("plus", t("addRooms"), (button) => this.#openMenu(button))
            : iconButton("archive", t("showArchived"), () => this.#showListing("archived"))
        }
      </div>
      <nav part="list" aria-label=${t("conversations")} @keydown=${this.#handleKey}>
        ${
          isFinding
            ? html`<chat-finder .text=${this.text?.trim() ?? ""} .listing=${this.listing} .roomKey=${this.key}
              .close=${() => this.#clear()}></chat-finder>`
            : this.#renderSections()
        }
      </nav>`;
  }

  protected updated() {
    const { mirror } = session;
    void mirror.unread; // which makes the mirror report the end of each mute

    // The number of watched users is limited, so those of the list come first.
    const rooms = new Set([...this.#listed, ...mirror.rooms]);
    watchPeople([session.user, ...[...rooms].map((r) => partnerOf(r.room))]);
    if (mayStart()) hasDirectory(); // so that the menu knows it in time

    // An old favorite or an old match of the filter would otherwise be missing.
    void this.#moreRooms.load();
  }

  #type(e: InputEvent) {
    const { value } = e.target as HTMLInputElement;
    if (!this.text) this.#find(undefined);
    this.text = value;
  }

  #find(listing: Finder["listing"]) {
    this.listing = listing;
    void onDemand(this, () => {});
  }

  #clear() {
    if (this.querySelector("nav:focus-within")) this.focus();
    this.text = "";
    this.listing = undefined;
  }

  #handleKey(e: KeyboardEvent) {
    if (isComposing(e)) return;

    const input = this.querySelector("input")!;
    const step = { ArrowDown: 1, ArrowUp: -1 }[e.key];
    if (step) {
      const all = [input, ...this.querySelectorAll<HTMLElement>("nav button")];
      all[Math.max(0, all.indexOf(e.target as HTMLElement)) + step]?.focus();
    } else if (e.key === "Escape" && (this.text || this.listing)) this.#clear();
    else if (e.key === "Enter" && e.target === input) this.querySelector<Finder>("chat-finder")?.openFirst?.();
    else return;
    e.preventDefault();
  }

  #openMenu(button: HTMLElement) {
    openMenu(button, [
      { label: t("createRoomItem"), run: () => onDemand(this, (m) => m.createRoom(this, "")) },
      { label: directoryLabel(), run: () => this.#showListing("all") },
      { label: t("showArchived"), run: () => this.#showListing("archived") },
    ]);
  }

  #showListing(listing: Finder["listing"]) {
    this.text = "";
    this.#find(listing);
    this.focus();
  }

  #renderSections() {
    const { mirror } = session;
    if (mirror.state === "loading") return renderWaiting(mirror.error);
    if (!mirror.rooms.length) return this.#renderEmpty();

    // An open thread has its room beside it.
    const open = mirror.get(this.key);
    const openKey = open?.key ?? this.key;
    const [openRoom] = openKey.split("/");
    const listed = this.#selection.select(this.filter, [...mirror.rooms, ...mirror.peekThreads()], [openKey, openRoom]);
    this.#listed = listed;
    if (!listed.length) return mirror.hasMoreRooms ? renderWaiting(mirror.error) : renderUnmatched();

    const select = (section: string) => listed.filter((r) => !r.room.threadRoot && sectionOf(r.room) === section);
    const threads = listed.filter((r) => r.room.threadRoot);
    const current = open && threads.includes(open) ? openKey : openRoom;

    // An entry that waits for the user is shown however old it is.
    const unsent = listUnsent();
    const isDue = (r: MirroredRoom) => r.key === current || isUnread(r) || unsent.has(r.key) || !!previewEdit(r);
    const recent = threads.filter((r, i) => i < recentThreads || r.room.unread || isDue(r));
    const shownThreads = this.showsAllThreads ? threads : recent;
    mirror.requestRoots(shownThreads);

    const unfollowed = [...unsent].flatMap((key) => {
      const isMissing = key.includes("/") && key !== openKey && !mirror.peekThreads().some((r) => r.key === key);
      const parent = isMissing && listed.find((r) => key.startsWith(`${r.key}/`));
      return parent ? toUnsentThread(key, parent) : [];
    });

    const invitations = select("invitations");
    const favorites = select("favorites");
    const conversations = [...select("conversations"), ...shownThreads, ...unfollowed].sort(compareRooms);
    const others = conversations.filter((r, i) => i < this.#maxShown || this.filter || isDue(r));

    // Tab stops at one conversation, and the arrow keys reach the others.
    const all = [...favorites, ...others];
    const tabStop = all.find((r) => r.key === current) ?? all[0];
    const entry = (r: MirroredRoom) => this.#renderEntry(r, r.key === current, r === tabStop);

    const more = (label: string, click: () => unknown) =>
      html`<button type="button" class="button more" @click=${click}>${label}</button>`;
    const toggleThreads = () => (this.showsAllThreads = !this.showsAllThreads);
    const showMore = () => {
      this.#maxShown += roomsPerClick;
      this.requestUpdate();
    };

    return [
      renderSection("invitations", invitations, (r) => this.#renderInvitation(r.room)),
      renderSection("favorites", favorites, entry),
      renderSection("conversations", others, entry, invitations.length + favorites.length > 0),
      recent.length < threads.length
        ? more(t(this.showsAllThreads ? "showFewerThreads" : "showAllThreads"), toggleThreads)
        : nothing,
      others.length < conversations.length ? more(t("showMoreRooms"), showMore) : nothing,
    ];
  }

  /** Only the application knows how its users begin a conversation. */
  #renderEmpty() {
    if (mayStart() && hasDirectory() === undefined) return renderWaiting();

    const memberHint = mayStart() ? "noRoomsHint" : "noRooms";
    const hint = isGuest() && session.publicRooms ? "guestHint" : memberHint;
    const buttons = html`
      <button type="button" class="button primary more" @click=${() => this.#showListing("all")}
        >${directoryLabel()}</button>
      <button type="button" class="button more" @click=${() => onDemand(this, (m) => m.createRoom(this, ""))}
        >${t("createRoomItem")}</button>`;
    return html`<div class="note"><slot name="empty"><p>${t(hint)}</p></slot>${mayStart() ? buttons : nothing}</div>`;
  }

  #renderEntry(r: MirroredRoom, isOpen: boolean, isTabStop: boolean) {
    const { mirror } = session;
    const { room, last } = r;
    const parent = parentOf(r);
    const muted = isMuted(room) || (!!parent && isMuted(parent));
    const count = countNotifying(room, parent);
    const partner = partnerOf(room);
    const people = [room.peer, ...room.otherMembers, last?.sender, ...r.typing].map(
      (user) => user && mirror.profile(user),
    );
    const today = new Date().toDateString();
    const draft = isOpen ? "" : previewDraft(r.key);
    const edit = previewEdit(r);
    const inputs = [
      r,
      draft,
      edit,
      isOpen,
      isTabStop,
      muted,
      mirror.presence(partner),
      locale.strings,
      today,
      ...people,
    ];
    const labeled = rendererOf(this, "roomLabel") && parentRoom(r.key);

    return guard([...inputs, labeled], () => {
      const presence = presenceState(partner);
      const label = room.threadRoot
        ? html`<bdi class="ellipsis">${(r.root && summarize(r.root)) || t("thread")}</bdi>`
        : renderTitle(room);
      const preview = renderUnsent(r, draft, edit) ?? previewText(r);

      return html`<li><button type="button" class="entry ${isUnread(r) ? "unread" : ""} ${muted ? "muted" : ""}"
        part="room-entry ${isOpen ? "open-room-entry" : ""}" aria-current=${isOpen ? "true" : nothing}
        data-key=${r.key} tabindex=${isTabStop ? 0 : -1} @click=${() => this.navigate({ key: r.key })}>
        ${renderSign(room)}
        <span class="lines">
          <span class="line">
            <span class="label">${label}</span>
            ${presence ? html`<span class="spoken">${t(presence)}</span>` : nothing}
            ${muted ? html`${icon("muted")}<span class="spoken">${t("muted")}</span>` : nothing}
            ${last?.createTime ? html`<time>${formatAge(timestampDate(last.createTime))}</time>` : nothing}
          </span>
          <span class="line">
            <span class="preview ellipsis" part="preview">${preview}</span>${renderCount(room, count)}
          </span>
          ${renderAddition(this, "roomLabel", labeled)}
        </span>
      </button></li>`;
    });
  }

  #renderInvitation(room: Room) {
    const decline = () => {
      this.focusEntry(this.key); // the button is about to disappear
      void showProgress(this, declineInvitation(room));
    };
    const join = async () => {
      await operation().rooms.joinRoom({ room: { case: "roomId", value: room.id } });
      this.navigate({ key: room.id });
    };

    const inviter = room.inviter ? t("invitesYou", { name: nameText(room.inviter) }) : t("invitedByNobody");
    return html`<li class="invitation" part="invitation">
      <div class="entry">${renderSign(room)}
        <span class="lines">
          <span class="label line">${renderTitle(room)}</span><span class="preview ellipsis">${inviter}</span>
          ${renderAddition(this, "roomLabel", room)}
        </span>
      </div>
      <div class="answers" role="group" aria-label=${title(room)}>
        <button type="button" class="button" @click=${decline}>${t("decline")}</button>
        <button type="button" class="button primary" @click=${() => showProgress(this, join())}>${t("join")}</button>
      </div>
    </li>`;
  }
}
define("chat-rooms", RoomList);

const directoryLabel = () => t(hasDirectory() ? "showDirectory" : "findByName");

const renderUnmatched = () =>
  html`<div class="note unmatched" role="status" tabindex="-1"><slot name="empty"><p>${t("noMatchingRooms")}</p></slot></div>`;

function sectionOf(room: Room) {
  if (room.role === MemberRole.INVITED) return "invitations";
  return room.notificationSettings?.favorite ? "favorites" : "conversations";
}

function renderSection(
  name: ReturnType<typeof sectionOf>,
  rooms: readonly MirroredRoom[],
  render: (r: MirroredRoom) => unknown,
  hasHeading = true,
) {
  if (!rooms.length) return nothing;
  return html`<div class=${name}>
    <h2 class=${hasHeading ? "heading" : "spoken"} part="list-heading">${t(name)}</h2>
    <ul>${repeat(rooms, (r) => r.key, render)}</ul>
  </div>`;
}

const parentOf = ({ room }: MirroredRoom) => room.threadRoot && session.mirror.get(room.threadRoot.roomId)?.room;

/** isUnread reports whether an entry adds to the badge, or the user has marked it. */
const isUnread = (r: MirroredRoom) =>
  !!r.room.notificationSettings?.markedUnread || countNotifying(r.room, parentOf(r)) > 0;

/** renderCount shows what a room adds to the badge. Other unread messages get only a gray dot. */
function renderCount(room: Room, count: bigint) {
  const render = (style: string, label: string, text = "") =>
    html`<span class="count ${style}" part="count" role="img" aria-label=${label}>${text}</span>`;
  if (!count && room.notificationSettings?.markedUnread) return render("dot", t("markedUnread"));
  if (!count) return room.unread ? render("dot quiet", t("newMessages")) : nothing;

  const mentions = isDirect(room) ? 0n : room.unreadMentions;
  const describe = (key: "mentionCount" | "unreadMessages", count: bigint) =>
    count > 99 ? t("manyUnread") : t(key, { count });
  if (mentions === count) return render("mentions", describe("mentionCount", count), `@${formatUnread(count)}`);

  const isPersonal = isDirect(room) || room.key;
  return [
    mentions ? render("mentions", describe("mentionCount", mentions), "@") : nothing,
    render(isPersonal ? "mentions" : "", describe("unreadMessages", count), formatUnread(count)),
  ];
}

/** previewText returns the newest message of a room as one line. */
function previewText({ room, last: m, typing }: MirroredRoom): string {
  if (typing.length) return t(typing.length > 1 ? "areTyping" : "isTyping", { names: listNames(typing, previewName) });
  if (!m) return room.topic ? isolate(room.topic) : t("previewEmpty");
  if (m.deleteTime) return t("messageDeleted");

  const text = isolateText(summarize(m));
  if (m.sender === session.user) return t("previewOwn", { text });
  const omitsSender = m.system || isDirect(room) || m.sender === partnerOf(room);
  return omitsSender ? text : t("preview", { name: previewName(m.sender), text });
}

/** formatAge returns the time for today, and otherwise the day. */
const formatAge = (date: Date) =>
  date.toDateString() === new Date().toDateString()
    ? formatTime(date)
    : formatDate(date, { day: "numeric", month: "short" });
