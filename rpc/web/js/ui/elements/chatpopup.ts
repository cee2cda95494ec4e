import { css, html, nothing, type PropertyValues } from "lit";
import { Back, watchesBack } from "../widgets/back.ts";
import type { Conversation } from "../conversation/conversation.ts";
import { define, type Place } from "../core/element.ts";
import { icon } from "../core/icons.ts";
import { mayPrefetch } from "../core/lazy.ts";
import { t } from "../core/locale.ts";
import { rendererProperty, type RoomRenderer } from "../message/renderers.ts";
import { session } from "../core/session.ts";
import { filterProperty, type RoomFilter } from "../rooms/filter.ts";
import type { RoomList } from "../rooms/roomlist.ts";
import { readPopup, writePopup } from "../core/storage.ts";
import { ChatRoom } from "./chatroom.ts";
import { loadViews, requestViews, views } from "./loadviews.ts";
import { fireOpen } from "./openevent.ts";
import { badgeStyles, UnreadCount } from "./unreadcount.ts";

/** On a screen of this size, the window fills the screen, and is modal. */
const phoneSize = "(width < 520px), (height < 480px)";

/** These events show that a user is at the page, and may soon open the window. */
const signsOfUser = ["pointermove", "pointerdown", "keydown", "wheel"];

const styles = css`
  :host {
    position: fixed;
    inset-inline-end: 20px;
    bottom: 20px;
    z-index: 1000;
    display: block;
    height: auto;
  }
  .frame {
    display: block;
    overflow: visible;
    background: none;
    outline: none;
  }
  .launcher {
    position: relative;
    display: grid;
    place-items: center;
    width: 56px;
    height: 56px;
    border-radius: 50%;
    background: var(--accent);
    color: var(--on-accent);
    box-shadow: var(--shadow);
    outline-offset: 3px;
  }
  .launcher > svg {
    width: 26px;
    height: 26px;
  }
  .launcher > .badge {
    position: absolute;
    top: -3px;
    inset-inline-end: -3px;
    box-shadow: 0 0 0 2px var(--paper);
    background: var(--ink);
    color: var(--paper);
  }
  .window {
    position: absolute;
    inset: auto;
    bottom: 68px;
    inset-inline-end: 0;
    display: flex;
    overflow: clip;
    max-width: none;
    max-height: none;
    margin: 0;
    padding: 0;
    outline: none;
    color: inherit;
    width: 380px;
    height: min(600px, 100dvh - 160px);
    border: 1px solid var(--line);
    border-radius: calc(var(--radius) * 2);
    background: var(--paper);
    box-shadow: var(--shadow);
    animation: rise 0.15s ease-out;
  }
  @keyframes rise {
    from {
      opacity: 0;
      translate: 0 12px;
    }
  }
  .window > .inbox {
    display: flex;
    flex: 1;
    flex-direction: column;
    min-width: 0;
  }
  .inbox > h2 {
    padding: 0 16px;
    font-size: 1.13em;
    line-height: 52px;
  }
  .inbox > chat-rooms {
    --behind: var(--paper);
    flex: 1;
  }
  .window > chat-panel {
    position: absolute;
    inset: 0;
  }
  .window:has(> chat-panel:not([hidden])) > .inbox {
    visibility: hidden;
  }
  .window > .minimize {
    position: absolute;
    top: 10px;
    inset-inline-end: 10px;
    z-index: 5;
    display: none;
  }
  .window:modal {
    position: fixed;
    inset: var(--visible-top) 0 auto;
    width: auto;
    height: var(--visible-height);
    border: 0;
    border-radius: 0;
    box-shadow: none;
    touch-action: pinch-zoom;
  }
  .window::backdrop {
    background: var(--paper);
  }
  .window:modal > .minimize {
    display: block;
  }
  .window:modal :is(.pane > header, chat-panel > header) {
    padding-inline-end: 48px;
  }
  @media (pointer: coarse) {
    .window > .minimize {
      top: 4px;
      inset-inline-end: 4px;
    }
  }
`;

/**
 * ChatPopup is the element <chat-popup>: a button with an unread badge in the
 * corner of the page, which opens a window. On a phone, that fills the screen.
 *
 *     <chat-popup room-key="help:4711"></chat-popup>
 *
 * Without a room, the window lists the conversations of the user. The element
 * shows nothing while nobody is logged in. It fires "chat-unread" and
 * "chat-open" like <chat-unread> and <chat-room-list>, and "chat-missing-room"
 * only when its window opens. A window that does not fill the screen stays open
 * on the next page of the tab.
 */
export class ChatPopup extends ChatRoom {
  static properties = {
    ...ChatRoom.properties,
    open: { attribute: false },
    lazy: { type: Boolean },
    filter: filterProperty,
    roomLabel: rendererProperty,
  };

  /** Whether the window is open. The page can set it, too. */
  declare open: boolean;

  /**
   * Whether the element connects only when its window opens, so that a page view
   * creates no account. The button then also appears without a user.
   */
  declare lazy?: boolean;

  /** filter chooses the conversations that the list shows and the badge counts. */
  declare filter?: RoomFilter;

  /** roomLabel returns what the list adds to the row of a room, such as a status. */
  declare roomLabel?: RoomRenderer;

  static styles = [...ChatRoom.styles, badgeStyles, styles];

  #unread = new UnreadCount(this);
  #user = ""; // who has seen the window
  #chosen: Place = { key: "" }; // in the list
  #owesFocus = false; // the user has opened the window, whose content is not there yet
  #hasOutage = false; // since the user was last known, or known to be logged out
  #stored = ""; // the state that this element has last written for the next page
  #screen?: MediaQueryList;
  #redraw = () => this.requestUpdate();

  /** A modal window in an element that the page hides would block the page. */
  #sizes = new ResizeObserver(this.#redraw);

  constructor() {
    super();
    this.layout = "bubbles";
    new Back(this, () => (this.#window ? ["window", () => this.#toggle(false)] : undefined));
  }

  connectedCallback() {
    super.connectedCallback();
    this.#screen ??= matchMedia(phoneSize);
    this.#screen.addEventListener("change", this.#redraw);
    this.#sizes.observe(this);
    for (const type of signsOfUser) addEventListener(type, this.#prepareWindow, { capture: true, passive: true });
  }

  disconnectedCallback() {
    super.disconnectedCallback();
    this.#screen?.removeEventListener("change", this.#redraw);
    this.#sizes.disconnect();
    for (const type of signsOfUser) removeEventListener(type, this.#prepareWindow, true);
  }

  #prepareWindow = () => {
    if ((this.hasUser || this.lazy) && mayPrefetch()) requestViews();
  };

  get #window() {
    return this.renderRoot.querySelector<HTMLDialogElement>(".window");
  }

  get #home() {
    return this.room || this.roomKey || "";
  }

  get listsRooms() {
    return !this.roomKey && !this.room;
  }

  protected get needsSession() {
    return !this.lazy || this.open;
  }

  protected get showsRoom() {
    return this.open;
  }

  protected willUpdate(changed: PropertyValues) {
    if (!this.hasUpdated) this.#restore();
    if (this.needsSession) session.start();
    if (this.hasUser) this.#followUser();

    // A closed popup also tells the user about a failed change.
    const isNeeded = () => session.mirror.changes.length || session.mirror.listStranded().length;
    if (!views && this.hasUser && isNeeded()) requestViews();

    if (session.hasFailed || session.isUnreachable) this.#hasOutage = true;
    else if (this.hasUser || session.state === "loggedOut") this.#hasOutage = false;

    super.willUpdate(changed);
    this.#unread.update();
  }

  protected updated() {
    this.#showWindow();
    super.updated();
    if (this.hasUser) this.#store();
    if (this.#owesFocus) requestAnimationFrame(() => this.#focusLateContent());
  }

  /**
   * #showWindow makes the window modal if it fills the screen. Only that puts it
   * above all bars of the page, and keeps the focus and screen readers in it.
   */
  #showWindow() {
    const dialog = this.#window;
    if (!dialog || !this.isConnected) return;

    const isModal = this.#screen!.matches && this.checkVisibility();
    if (!dialog.open || isModal !== dialog.matches(":modal")) {
      const focused = this.shadowRoot!.activeElement as HTMLElement | null;
      dialog.close();
      // The method show would take the focus from the page.
      if (isModal) dialog.showModal();
      else dialog.open = true;
      if (dialog.contains(focused)) focused!.focus({ preventScroll: true });
    }

    // Otherwise one request could close the window together with a view in it.
    dialog.setAttribute("closedby", isModal && !watchesBack(this.renderRoot) ? "closerequest" : "none");
  }

  /** #restore opens the window if it was open on the previous page. */
  #restore() {
    const stored = readPopup();
    // On a phone, the window would cover the page that the user has asked for.
    if (stored?.home !== this.#home || this.open !== undefined || this.#screen!.matches) return;

    this.open = true;
    this.#user = stored.user;
    this.#chosen = { key: String(stored.chosen ?? "") };
    this.#stored = JSON.stringify(stored);
  }

  #store() {
    const popup = this.open ? { user: this.#user, home: this.#home, chosen: this.#chosen.key } : undefined;
    const state = JSON.stringify(popup) ?? "";
    if (state !== this.#stored) writePopup(popup);
    this.#stored = state;
  }

  /** #focusLateContent focuses a room or a list that has had to load first. */
  #focusLateContent() {
    if (!this.#owesFocus || !this.renderRoot.querySelector("chat-composer, chat-rooms")) return;

    this.#owesFocus = false;
    const focused = this.shadowRoot!.activeElement ?? document.activeElement;
    const hasMovedOn = !focused?.matches("body, .frame, .window, .launcher, .minimize");
    if (!hasMovedOn) void this.#focusWindow();
  }

  /** #followUser closes the window of the previous user. */
  #followUser() {
    if (this.#user && this.#user !== session.user) {
      this.open = false;
      this.#chosen = { key: "" };
    }
    this.#user = session.user;
  }

  protected content() {
    if (!this.hasUser && !this.lazy && !this.#hasOutage) return nothing;
    const toggle = () => this.#toggle(!this.open);
    return html`<button type="button" class="launcher" part="launcher" aria-expanded=${!!this.open} @click=${toggle}
        @keydown=${this.#closeByKey}><span class="spoken">${t(this.open ? "closeChat" : "openChat")}</span
        >${icon(this.open ? "down" : "thread")}${this.open ? nothing : this.#unread.render()}</button>
      ${this.open ? this.#renderWindow() : nothing}`;
  }

  #renderWindow() {
    const content = this.hasUser && views && this.listsRooms ? this.#renderInbox() : super.content();
    const closed = ({ target }: Event) => {
      if (target === this.#window && !this.#window!.open) void this.#toggle(false);
    };
    return html`<dialog class="window" part="window" aria-label=${t("messages")} @close=${closed}
      @keydown=${this.#closeByKey}>${content}
      <button type="button" class="icon minimize" aria-label=${t("closeChat")} @click=${() => this.#toggle(false)}
        >${icon("close")}</button></dialog>`;
  }

  #renderInbox() {
    const { key, seq } = this.#chosen;
    if (key) return html`<chat-conversation .key=${key} .seq=${seq} back @navigate=${this.#go}></chat-conversation>`;
    return html`<div class="inbox"><h2 part="header">${t("messages")}</h2>
      <chat-rooms key="" .filter=${this.filter} @navigate=${this.#go}></chat-rooms></div
      ><chat-panel @navigate=${this.#go}></chat-panel>`;
  }

  async #go({ detail: place }: CustomEvent<Place>) {
    const previous = this.#chosen.key;
    this.#chosen = { ...place, key: fireOpen(this, place) };
    this.requestUpdate();
    if (!previous || !place.key) await this.#focusWindow(previous);
  }

  async #toggle(open: boolean) {
    this.open = open;
    if (open) loadViews();
    if (open && session.hasFailed) session.reconnect();
    this.#owesFocus = open;
    await this.updateComplete;
    if (open) await this.#focusWindow();
    else this.renderRoot.querySelector<HTMLElement>(".launcher")?.focus();
  }

  /** #focusWindow moves the focus to the composer, or to an entry of the list. */
  async #focusWindow(entry = "") {
    await this.updateComplete;
    // On a phone, the launcher disappears, and the room may still be loading.
    this.renderRoot.querySelector<HTMLElement>(".minimize")?.focus();
    const list = this.renderRoot.querySelector<RoomList>("chat-rooms");
    await list?.updateComplete;
    list?.focusEntry(entry);
    await this.renderRoot.querySelector<Conversation>("chat-conversation")?.focus();
  }

  #closeByKey(e: KeyboardEvent) {
    if (e.key !== "Escape" || e.defaultPrevented || !this.open) return;
    // The browser turns the key into a close request, which goes up one level.
    if (watchesBack(this.renderRoot) || this.#window?.querySelector(":popover-open, :modal")) return;
    e.preventDefault();
    void this.#toggle(false);
  }
}
define("chat-popup", ChatPopup);

declare global {
  interface HTMLElementTagNameMap {
    "chat-popup": ChatPopup;
  }
}
