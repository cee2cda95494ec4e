import { MemberRole, reason, threadKey, type MirroredRoom, type Room } from "chat-client";
import { css, html, nothing, type PropertyValues } from "lit";
import { keyed } from "lit/directives/keyed.js";
import { composerOf } from "../message/actions.ts";
import { prepareAnnouncer } from "../message/announcer.ts";
import { hasAttention } from "../core/attention.ts";
import { Back, type Level } from "../widgets/back.ts";
import { storesFiles } from "../composer/composer.ts";
import { findDraft } from "../composer/drafts.ts";
import { ChatElement, define, isTouch, type Place } from "../core/element.ts";
import { isComposing, passToField } from "../core/input.ts";
import { headerStyles, renderBack, renderRoomHeader, renderThreadHeader } from "./header.ts";
import { icon } from "../core/icons.ts";
import { t } from "../core/locale.ts";
import { renderInvitation, renderPublicRoom } from "../widgets/entrance.ts";
import { noticeStyles, renderNotice, renderRejection, renderWaiting, retryRejection } from "../widgets/notice.ts";
import "../widgets/panel.ts";
import type { Panel } from "../widgets/panel.ts";
import { watchPeopleIn } from "../core/person.ts";
import { banOf } from "../core/restriction.ts";
import { maySend, title } from "../core/room.ts";
import { session } from "../core/session.ts";
import { Stall } from "./stall.ts";
import "./timeline.ts";
import type { Timeline } from "./timeline.ts";

const styles = css`
  chat-conversation {
    position: relative;
    display: flex;
    min-width: 0;
    min-height: 0;
    container: conversation / inline-size;
    background: var(--paper);
  }
  chat-conversation > .pane {
    --gutter: 18px;
    position: relative;
    display: flex;
    flex-direction: column;
    flex: 1;
    min-width: 0;
    background: var(--paper);
    outline: none;
  }
  chat-conversation > :is(.thread, chat-panel) {
    flex: none;
    width: clamp(340px, 38%, 460px);
    border-inline-start: 1px solid var(--line);
  }
  chat-conversation > .thread {
    --gutter: 14px;
  }
  chat-conversation.with-panel > .thread {
    display: none;
  }
  @container conversation (width < 720px) {
    chat-conversation > .pane {
      --gutter: 12px;
    }
    chat-conversation > :is(.thread, chat-panel) {
      position: absolute;
      inset: 0;
      width: auto;
      border: 0;
    }
    chat-conversation:is(.with-thread, .with-panel) > .room {
      visibility: hidden;
    }
  }
  .pane > .connection {
    position: absolute;
    inset: 60px 0 auto;
    z-index: 3;
    width: fit-content;
    margin: auto;
  }
  .pane > .connection span {
    display: block;
    padding: 3px 14px;
    border-radius: 20px;
    background: var(--ink);
    color: var(--paper);
    font-size: 0.87em;
    animation: appear 0.2s 0.8s backwards;
  }
  .pane > .lost-draft {
    margin: var(--gutter);
    color: var(--soft);
  }
  .pane > .drop {
    position: absolute;
    inset: 8px;
    z-index: 4;
    display: none;
    border: 2px dashed var(--accent);
    border-radius: calc(var(--radius) * 1.5);
    background: var(--tint);
    color: var(--ink);
    opacity: 0.95;
  }
  .pane.dropping > .drop {
    display: flex;
  }
  .pane > .drop > * {
    pointer-events: none;
  }
`;

/** Lookup is a call that asks why the mirror lacks a room, and its result. */
interface Lookup {
  key: string;
  room?: Room;
  error?: unknown;
}

/** roomOf returns the key of a room, also for the key of its thread. */
export const roomOf = (key: string) => (session.mirror.get(key)?.key ?? key).split("/")[0];

/**
 * Conversation shows a room with its header, its messages and its composer.
 * A thread or the panel is beside the room, or above it if space is short.
 */
export class Conversation extends ChatElement {
  static properties = { key: {}, seq: { attribute: false }, back: { type: Boolean } };

  /** The key of a room or a thread in the mirror, the ID of a thread, or "". */
  declare key: string;

  /** The message to jump to. */
  declare seq?: bigint;

  /** Whether the header has a button that navigates to the key "". */
  declare back: boolean;

  static styles = [styles, headerStyles, noticeStyles];

  #watched = new Map<string, () => void>();
  #roomKey = "";
  #threadKey = "";
  #shown?: string; // #roomKey, once the user has seen the room

  /** The jump that waits until its conversation is shown. */
  #jump?: bigint;

  /** Whether the user has opened or closed a thread in the last update. */
  #movesFocus = false;

  #stall = new Stall(this);
  #lookup?: Lookup;

  /** The pane that the user has turned to last. */
  #usedPane?: Element;

  constructor() {
    super();
    for (const type of ["pointerdown", "focusin"]) this.addEventListener(type, (e) => this.#notePane(e));
    this.addEventListener("panel", () => this.classList.toggle("with-panel", !!this.#panel?.content));
    this.addEventListener("navigate", (e) => this.#follow((e as CustomEvent<Place>).detail));
    new Back(this, () => this.#findLevel());
  }

  #notePane(e: Event) {
    const path = e.composedPath() as Element[];
    this.#usedPane = path[path.indexOf(this) - 1];
  }

  #findLevel(): Level | undefined {
    const goTo = (key: string) => () => this.navigate({ key, isBack: true });
    if (this.#threadKey) return ["thread", goTo(this.#roomKey)];
    return this.back && this.#roomKey ? ["room", goTo("")] : undefined;
  }

  get #panel() {
    return this.querySelector<Panel>("chat-panel");
  }

  /** The pane of the thread if one is open, and else that of the room. */
  get #pane() {
    return this.querySelector<HTMLElement>(this.#threadKey ? ".pane.thread" : ".pane.room");
  }

  connectedCallback() {
    super.connectedCallback();
    prepareAnnouncer(this);
    this.requestUpdate();
  }

  disconnectedCallback() {
    super.disconnectedCallback();
    this.#watch([]);
  }

  /** focus moves the focus to the composer. */
  async focus() {
    await this.updateComplete;
    const pane = this.#pane;
    // On a phone, the keyboard would cover the messages.
    if (pane && !isTouch() && maySend(this.#threadKey || this.#roomKey)) composerOf(pane)?.focus();
    else pane?.querySelector<HTMLElement>(".scroll")?.focus({ preventScroll: true });
  }

  /** insertText prefers the pane that the user has used last, and then the thread. */
  insertText(text: string, room?: string): boolean {
    this.performUpdate();
    const panes = [this.#usedPane, this.#pane, this.querySelector(".pane.room")];
    return panes.some((pane) => pane?.isConnected && composerOf(pane)?.insertText(text, room));
  }

  /**
   * #follow handles a navigation within the room. The parent sets the same key,
   * but it could not repeat a jump, because that changes no property.
   */
  #follow({ key, seq }: Place) {
    if (roomOf(key) !== this.#roomKey) return;

    this.seq = seq;
    this.#jump = seq;
    this.#movesFocus = !seq;
    this.key = key;
    this.requestUpdate();
  }

  protected willUpdate(changed: PropertyValues) {
    const { mirror } = session;
    const key = mirror.get(this.key)?.key ?? this.key ?? "";
    const roomKey = roomOf(key);
    const thread = key === roomKey ? "" : key;
    if (changed.has("key") || changed.has("seq")) this.#jump = this.seq;

    // The results of a search stay while the user visits one after the other.
    const outdatesPanel = roomKey !== this.#roomKey && (!this.#jump || this.#panel?.content?.roomId);
    const opensThread = thread && thread !== this.#threadKey;
    if (outdatesPanel || opensThread) void this.#panel?.close();

    this.#roomKey = roomKey;
    this.#threadKey = thread;
    if (this.isConnected && mirror.state !== "loading") this.#watch([roomKey, thread].filter(Boolean));

    const r = mirror.get(roomKey);
    const isReachable = mirror.state === "connecting" || mirror.state === "live";
    if (r || !roomKey) this.#lookup = undefined;
    else if (isReachable && this.#lookup?.key !== roomKey) void this.#lookUp(roomKey);
    if (r) watchPeopleIn(r);
    if (hasAttention()) this.#clearUnreadMark(r);
  }

  /** #clearUnreadMark undoes "Mark as unread" when the user enters the room. */
  #clearUnreadMark(r?: MirroredRoom) {
    const { mirror } = session;
    if (r && r.key !== this.#shown && mirror.withChanges(r).room.notificationSettings?.markedUnread)
      void mirror.change({ kind: "settings", roomId: r.key, settings: { markedUnread: false } });
    this.#shown = r?.key;
  }

  #watch(keys: string[]) {
    for (const key of keys) if (!this.#watched.has(key)) this.#watched.set(key, session.mirror.watch(key));
    for (const [key, stop] of this.#watched) {
      if (keys.includes(key)) continue;
      stop();
      this.#watched.delete(key);
    }
  }

  async #lookUp(key: string, failures = 0) {
    const lookup: Lookup = { key };
    this.#lookup = lookup;
    const call = session.client.rooms.getRoom({ roomId: key });
    Object.assign(lookup, await call.catch((error) => ({ error })));
    retryRejection(lookup.error, failures, () => {
      if (lookup === this.#lookup && this.isConnected) void this.#lookUp(key, failures + 1);
    });

    // The mirror has been rejected, too, and reads the room for a new watcher.
    if (lookup.room && lookup === this.#lookup && failures) this.#watch([]);

    // The mirror does not know the ID of a thread that the user does not
    // follow, but a search result or a saved message can name it.
    if (lookup.room?.threadRoot && lookup === this.#lookup) this.key = threadKey(lookup.room.threadRoot);
    this.requestUpdate();
  }

  protected render() {
    const r = session.mirror.get(this.#roomKey);
    const isReadable = !!r && r.room.role >= MemberRole.READER;
    const thread = isReadable ? session.mirror.get(this.#threadKey) : undefined;
    this.classList.toggle("with-thread", !!thread);
    return html`${isReadable ? this.#renderPane(r, r.room) : this.#renderVacant(r?.room)}
      ${thread ? this.#renderPane(thread, r!.room) : nothing}<chat-panel part="panel"></chat-panel>`;
  }

  #renderPane(r: MirroredRoom, room: Room) {
    const { key } = r;
    const isThread = key !== room.id;
    const kind = isThread ? "thread" : "room";
    // One notice is enough, and the room may be covered by the thread.
    const isOnTop = key === (this.#threadKey || key);
    const isLost = isOnTop && session.mirror.state === "lost";
    const isStalled = isOnTop && this.#stall.check(r);
    const trouble = isLost ? t("reconnectingNotice") : isStalled && t("unavailableNotice");
    const drag = (e: DragEvent) => handleDrag(e, key);
    const sent = (e: Event) => (e.currentTarget as Element).querySelector<Timeline>("chat-timeline")!.showNewest(true);
    const keydown = (e: KeyboardEvent) => {
      if (isThread) this.#closeThread(e);
      passToField(e, (e.currentTarget as Element).querySelector("chat-composer textarea:enabled"));
    };

    // With the tabindex, a click anywhere in the pane leaves the focus in it.
    return html`<section class="pane ${kind}" part=${kind} aria-label=${isThread ? t("thread") : title(room)}
      @dragenter=${drag} @dragover=${drag} @dragleave=${drag} @drop=${drag} @sent=${sent}
      tabindex="-1" @keydown=${keydown}>
      ${isThread ? renderThreadHeader(r, room) : renderRoomHeader(room, this.back)}
      <p class="connection" part="connection" role="status"
        >${trouble ? html`<span>${trouble}</span>` : nothing}</p>
      ${keyed(key, html`<chat-timeline .key=${key}></chat-timeline>`)}
      <chat-composer .key=${key}></chat-composer>
      <div class="drop vacant">${icon("attach")}<p>${t("dropFiles")}</p></div>
    </section>`;
  }

  #renderVacant(room?: Room) {
    const { error } = this.#lookup ?? {};
    let notice: unknown = renderWaiting(session.mirror.error);
    const hasNoRooms = session.mirror.state !== "loading" && !session.mirror.rooms.length;
    if (!this.#roomKey) notice = renderNotice("thread", t(hasNoRooms ? "noMessages" : "chooseConversation"));
    else if (reason(error) === "NOT_MEMBER" && !banOf(error)) notice = renderPublicRoom(this, this.#roomKey);
    else if (error) notice = renderRejection(error, () => this.#lookUp(this.#roomKey));
    else if (room?.role === MemberRole.INVITED) notice = renderInvitation(room);
    return html`<section class="pane room" part="room">
      ${this.back ? html`<header part="header">${renderBack()}</header>` : nothing}${notice}
      ${error ? renderLostDrafts([this.#roomKey, this.#threadKey]) : nothing}
    </section>`;
  }

  protected updated() {
    const pane = this.#pane;
    const timeline = pane?.querySelector<Timeline>("chat-timeline");
    if (!timeline) return;

    if (this.#jump) {
      if (pane!.matches(".thread") || getComputedStyle(pane!).visibility === "hidden") void this.#panel?.close();
      void timeline.jump(this.#jump);
    } else if (this.#movesFocus) {
      void this.focus();
    }

    this.#jump = undefined;
    this.#movesFocus = false;
  }

  #closeThread(e: KeyboardEvent) {
    if (isComposing(e) || e.key !== "Escape" || e.defaultPrevented) return;
    e.preventDefault();
    this.navigate({ key: this.#roomKey });
  }
}
define("chat-conversation", Conversation);

/** renderLostDrafts lets the user copy what they were writing when they lost a room. */
function renderLostDrafts(keys: string[]) {
  const text = keys.flatMap((key) => findDraft(key)?.text || []).join("\n");
  if (!text) return nothing;
  return html`<label class="lost-draft">${t("previewDraft")}
    <textarea class="field" dir="auto" rows="3" readonly .value=${text}></textarea></label>`;
}

/** handleDrag passes the files that are dropped on a pane to its composer. */
function handleDrag(e: DragEvent, key: string) {
  const pane = e.currentTarget as HTMLElement;
  if (!e.dataTransfer?.types.includes("Files")) return;

  // The browser would leave the page, and show the file.
  const isHandled = e.defaultPrevented;
  e.preventDefault();
  const isWelcome = maySend(key);
  if (!isWelcome) e.dataTransfer.dropEffect = "none";

  // The cover appears under the pointer, which thus leaves another element.
  if (e.type === "dragleave" && pane.contains(e.relatedTarget as Node)) return;

  // A chat without files invites no drop, but its composer explains one.
  const isOver = e.type === "dragenter" || e.type === "dragover";
  pane.classList.toggle("dropping", isOver && isWelcome && storesFiles());
  if (e.type === "drop" && isWelcome && !isHandled) composerOf(pane)?.addFiles([...e.dataTransfer.files]);
}
