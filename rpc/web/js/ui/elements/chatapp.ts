import {
  hasMoved,
  type Checkpoint,
  MemberRole,
  type Event as ChatEvent,
  type Message,
  type MirroredRoom,
  type RoomName,
} from "chat-client";
import { css, html, type PropertyValues } from "lit";
import { rendererProperty, type RoomRenderer } from "../message/renderers.ts";
import type { Conversation } from "../conversation/conversation.ts";
import { define, type Place } from "../core/element.ts";
import { isComposing, isLetter } from "../core/input.ts";
import { icon } from "../core/icons.ts";
import { retry } from "../core/lazy.ts";
import { t } from "../core/locale.ts";
import type { MenuItems } from "../widgets/menu.ts";
import { noticeStyles, renderClosed, renderNotice, renderWaiting } from "../widgets/notice.ts";
import { notifies } from "../account/notifications.ts";
import { renderAvatar, renderName } from "../core/person.ts";
import { parentRoom, title } from "../core/room.ts";
import { filterProperty, matches, type RoomFilter } from "../rooms/filter.ts";
import type { RoomList } from "../rooms/roomlist.ts";
import { session } from "../core/session.ts";
import { fillParent, theme } from "../core/theme.ts";
import { ConversationElement } from "./conversationelement.ts";
import { renderMissingViews, requestViews, views } from "./loadviews.ts";
import { fireOpen } from "./openevent.ts";

/** Below this width in pixels, the list and the conversation alternate. */
const minWideWidth = 640;

/** TitleDetail is the detail of the event "chat-title". */
export interface TitleDetail {
  /** The title of the open room, or "". */
  title: string;

  /** The count of <chat-unread>, from 0 to 100. */
  unread: number;
}

/**
 * ChatApp is the element <chat-app>: the list of conversations beside the open
 * one, the menu of the account, and the form to log in.
 *
 * It changes neither the address nor the title of the page. It fires
 * "chat-open" and "chat-title", so that the page can do that.
 */
export class ChatApp extends ConversationElement {
  static properties = { room: {}, filter: filterProperty, roomLabel: rendererProperty };

  /**
   * The open conversation; see OpenDetail.room. If none is set at the start, a
   * wide element opens the newest room of its list that has nothing unread.
   */
  declare room?: string;

  /** filter chooses the conversations that the list shows. */
  declare filter?: RoomFilter;

  /** roomLabel returns what the list adds to the row of a room, such as a status. */
  declare roomLabel?: RoomRenderer;

  /** menuItems returns further items whenever the user opens the menu. */
  declare menuItems?: () => MenuItems;

  /**
   * beforeLogout runs when the user logs out in the menu, while the session is
   * still open. The logout waits up to 3 seconds for it, and ignores an error.
   */
  declare beforeLogout?: () => unknown;

  static styles = [
    theme,
    fillParent,
    noticeStyles,
    css`
      .frame {
        display: flex;
        overflow: clip;
        background: var(--paper);
      }
      .app {
        display: grid;
        grid-template: 100% / clamp(250px, 27%, 320px) minmax(0, 1fr);
        flex: 1;
        min-width: 0;
      }
      .app > .side {
        display: flex;
        flex-direction: column;
        border-inline-end: 1px solid var(--line);
        background: var(--side);
      }
      .app chat-rooms {
        flex: 1;
      }
      .account {
        --size: 32px;
        --behind: var(--side);
        display: flex;
        align-items: center;
        gap: 10px;
        flex: none;
        margin: 6px 8px;
        padding: 4px 8px;
        border-radius: var(--radius);
        line-height: 1.25;
      }
      @media (hover) {
        .account:hover {
          background: var(--hover);
        }
      }
      .account > .who {
        display: grid;
        flex: 1;
        min-width: 0;
        font-weight: 600;
      }
      .account > svg {
        color: var(--soft);
      }
      .account .connection {
        color: var(--soft);
        font-size: 0.8em;
        font-weight: 400;
      }
      .account .connection.lost {
        color: var(--warn);
      }
      .app.narrow {
        grid-template-columns: 100%;
      }
      .app.narrow > * {
        grid-area: 1 / 1;
        border: 0;
      }
      .app.narrow.reading > .side,
      .app.narrow:not(.reading) > chat-conversation {
        display: none;
      }
    `,
  ];

  #seq?: bigint;
  #placed?: string; // the value of room to which #seq belongs
  #user = ""; // who has opened room
  #checkpoint?: Checkpoint; // of the cluster in which room is an ID
  #hasStarted = false; // whether the rooms of this user have been loaded
  #isNarrow = false;
  #isFinding = false; // whether Ctrl+K has put the list above the conversation
  #title = JSON.stringify({ title: "", unread: 0 });
  #takesFocus = false; // whether the conversation gets the focus once it is loaded
  #unannounced?: Message;
  #unsubscribe?: () => void;
  #login?: "loading" | "failed" | "ready";

  #sizes = new ResizeObserver(() => {
    const isNarrow = this.clientWidth < minWideWidth;
    if (isNarrow === this.#isNarrow) return;
    this.#isNarrow = isNarrow;
    this.requestUpdate();
  });

  get listsRooms() {
    return true;
  }

  /** @internal */
  get firstRoom(): RoomName | undefined {
    return this.room ? { roomId: String(this.room).split("/")[0] } : undefined;
  }

  connectedCallback() {
    super.connectedCallback();
    this.#sizes.observe(this);
    document.addEventListener("keydown", this.#handleKey);
  }

  disconnectedCallback() {
    super.disconnectedCallback();
    this.#sizes.disconnect();
    this.#unsubscribe?.();
    document.removeEventListener("keydown", this.#handleKey);
  }

  /**
   * Ctrl+K belongs to the application's page while the focus is elsewhere in
   * it.
   */
  #handleKey = async (e: KeyboardEvent) => {
    const hasOnlyCtrl = (e.ctrlKey || e.metaKey) && !e.altKey && !e.shiftKey;
    if (isComposing(e) || e.defaultPrevented || !hasOnlyCtrl || !isLetter(e, "k")) return;

    const list = this.renderRoot.querySelector<RoomList>("chat-rooms");
    const isFocusElsewhere = e.target !== document.body && !e.composedPath().includes(this);
    if (!list || !this.clientWidth || isFocusElsewhere) return;

    e.preventDefault();
    this.#isFinding = true;
    this.#takesFocus = false;
    this.requestUpdate();
    await this.updateComplete;
    list.focus();
  };

  /** #follow opens what the user has chosen, and takes the focus along. */
  async #follow({ detail: place, target }: CustomEvent<Place>) {
    const previous = this.room ?? "";
    this.#open(place);
    this.#takesFocus = !!place.key && !!(target as Element).closest(".side");
    if (place.key) return;

    await this.updateComplete;
    this.renderRoot.querySelector<RoomList>("chat-rooms")?.focusEntry(previous);
  }

  /**
   * The conversation announces its own messages, and the app all others. The
   * first message of a room has to wait until the mirror has loaded the room.
   */
  #announce = (event?: ChatEvent) => {
    const m = event?.kind.case === "message" ? event.kind.value : this.#unannounced;
    const r = m && session.mirror.get(m.roomId);
    this.#unannounced = r ? undefined : m;

    const from = r && this.renderRoot.querySelector(".app");
    if (!from || !views) return;
    const isShown = [this.room, views.roomOf(this.room ?? "")].includes(r.key);
    if (isShown || !notifies(r.room, m)) return;
    views.announce(from, m, title(parentRoom(r.key) ?? r.room));
  };

  #open(place: Place, replace?: boolean) {
    this.#isFinding = false;
    this.#seq = place.seq;
    this.#placed = fireOpen(this, place, replace);
    this.room = this.#placed;
    this.requestUpdate();
  }

  protected willUpdate(changed: PropertyValues) {
    requestViews();
    if (changed.has("room") && this.room !== this.#placed) {
      this.#seq = undefined;
      this.#placed = undefined;
      this.#isFinding = false;
      this.#takesFocus = false;
    }

    const { state, user, mirror, error } = session;
    // After an expired session, the same user continues in the same room.
    const hasLoggedOut = state === "loggedOut" && !error;
    const isOtherUser = state === "open" && user !== this.#user;
    const hasOtherRooms = isOtherUser || hasMoved(this.#checkpoint, mirror?.checkpoint);
    this.#checkpoint = mirror?.checkpoint ?? this.#checkpoint;
    if (this.#user && (hasLoggedOut || hasOtherRooms)) {
      this.#user = "";
      this.#hasStarted = false;
      this.#open({ key: "" }, true);
    }

    if (!this.hasUser) return;
    this.#user = user;
    if (this.#hasStarted || mirror.state === "loading") return;

    // An open room is marked as read, so only the user opens an unread one.
    const isRead = (r: MirroredRoom) => r.last && !r.room.unread && !r.room.notificationSettings?.markedUnread;
    const first = mirror.rooms.find((r) => isRead(r) && matches(this.filter, r));
    const mayMatchLater = this.filter && !first && !this.room && mirror.hasMoreRooms;
    if (mayMatchLater) return;

    this.#hasStarted = true;
    if (first && !this.room && this.clientWidth >= minWideWidth) this.#open({ key: first.key }, true);
  }

  protected updated() {
    views?.showStranded(this);
    views?.showPending(this);

    const isOpen = this.hasUser;
    this.#unsubscribe?.();
    this.#unsubscribe = isOpen && this.isConnected ? session.mirror.subscribe(this.#announce) : undefined;

    const room = isOpen && parentRoom(this.room ?? "");
    if (this.#takesFocus && room && room.role >= MemberRole.READER) {
      this.#takesFocus = false;
      void this.renderRoot.querySelector<Conversation>("chat-conversation")!.focus();
    }

    const detail: TitleDetail = { title: room ? title(room) : "", unread: isOpen ? session.mirror.unread : 0 };
    if (JSON.stringify(detail) === this.#title) return;
    this.#title = JSON.stringify(detail);
    this.dispatchEvent(new CustomEvent("chat-title", { detail, bubbles: true, composed: true }));
  }

  protected content() {
    if (session.needsLogin) return this.#renderLogin();
    if (!this.hasUser) return renderClosed();
    if (!views) return renderMissingViews();

    const key = this.room ?? "";
    const hasPanel = this.hasUpdated && !!views.panelOf(this.renderRoot)?.content;
    const isReading = !this.#isFinding && (key || hasPanel);
    const onPanel = () => {
      this.#isFinding = false;
      this.requestUpdate();
    };

    return html`<div class="app ${this.#isNarrow ? "narrow" : ""} ${isReading ? "reading" : ""}"
      @navigate=${this.#follow}
      @panel=${onPanel}>
      <div class="side" part="side">${this.#renderAccount()}<chat-rooms .key=${key} .filter=${this.filter}></chat-rooms></div>
      <chat-conversation .key=${key} .seq=${this.#seq} ?back=${this.#isNarrow}></chat-conversation>
    </div>`;
  }

  #renderAccount() {
    const { state } = session.mirror;
    const waiting = state === "lost" ? "reconnectingNotice" : "connecting";
    const open = ({ currentTarget }: Event) =>
      views!.onDemand(this.renderRoot, (m) => m.openAccountMenu(currentTarget as HTMLElement, this));

    return html`<button type="button" class="account" part="account" aria-haspopup="menu" @click=${open}>
      ${renderAvatar(session.user)}
      <span class="who">${renderName(session.user)}
        <span class="connection ${state}">${t(state === "live" ? "connected" : waiting)}</span>
      </span>${icon("down")}
    </button>`;
  }

  #renderLogin() {
    if (this.#login === "ready") return html`<chat-login></chat-login>`;
    if (!this.#login) void this.#loadLogin();
    if (this.#login === "loading") return renderWaiting();
    return renderNotice("lock", t("notLoaded"), () => this.#loadLogin());
  }

  /**
   * drawLogin returns when the element shows the form for the login. Until then,
   * each redraw would remove a dialog.
   *
   * @internal
   */
  async drawLogin() {
    if (this.#login !== "ready") await this.#loadLogin();
    this.requestUpdate();
    await this.updateComplete;
  }

  async #loadLogin() {
    this.#login = "loading";
    this.#login = await retry(import("../account/login.ts")).then(
      () => "ready" as const,
      () => "failed" as const,
    );
    this.requestUpdate();
  }
}
define("chat-app", ChatApp);

declare global {
  interface HTMLElementTagNameMap {
    "chat-app": ChatApp;
  }
}
