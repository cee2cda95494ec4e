import { isFollowed, type MirroredRoom } from "chat-client";
import { css, html, nothing } from "lit";
import { repeat } from "lit/directives/repeat.js";
import { actionStyles, composerOf, offers } from "../message/actions.ts";
import { announce } from "../message/announcer.ts";
import { answerStyles, isOpen } from "../message/answer.ts";
import { hasAttention } from "../core/attention.ts";
import { Backlog } from "./backlog.ts";
import { bubbleStyles } from "../message/bubbles.ts";
import { listUnsent } from "../composer/drafts.ts";
import { onDemand, showError } from "../widgets/dialog.ts";
import { ChatElement, define, isTouch } from "../core/element.ts";
import { isComposing } from "../core/input.ts";
import { explain } from "../core/errors.ts";
import { icon } from "../core/icons.ts";
import { formatUnread, t } from "../core/locale.ts";
import { onLongPress } from "./longpress.ts";
import { messageStyles, renderRow } from "../message/message.ts";
import { listNames, nameText } from "../core/person.ts";
import { isDirect, mayInvite, maySend, parentRoom, partnerOf, renderSign, title } from "../core/room.ts";
import { covers, lateTime, listRows, listWaitingEdits } from "../message/rows.ts";
import { PictureQueue } from "./pictures.ts";
import { positionsOf, type Position } from "./positions.ts";
import { Scroller, type Margin } from "./scroller.ts";
import { session } from "../core/session.ts";
import { Sight } from "./sight.ts";
import { limitTabStops } from "./tabstops.ts";
import { WayBack, type Origin } from "./wayback.ts";

/** Further messages are loaded this many pixels before an end of the list. */
const loadDistance = 800;

/** The milliseconds over which the members of a room spread their refills. */
const refillTimePerMember = 5;
const maxRefillTime = 30_000;

/**
 * No event reports that the page has uncovered the list. While messages are
 * unread, the timeline looks again after these milliseconds.
 */
const lookInterval = 500;

/** Above this number of messages, a load drops the far end of the window. */
const fullWindow = 150;

/**
 * The timelines of one room share its window in the mirror, and would pull it
 * back and forth without end. So only the one that the user has turned to last
 * moves a full window.
 */
const leaders = new Map<string, Timeline>();

const styles = css`
  chat-timeline {
    position: relative;
    display: block;
    flex: 1;
    min-height: 0;
  }
  chat-timeline > .scroll {
    position: absolute;
    inset: 0;
    overflow: hidden auto;
    overflow-anchor: none;
    overscroll-behavior-y: contain;
    contain: strict;
    scrollbar-gutter: stable;
    outline-offset: -2px;
  }
  chat-timeline > .scroll > div {
    display: flex;
    flex-direction: column;
    justify-content: flex-end;
    min-height: 100%;
  }
  .thread > chat-timeline > .scroll > div {
    justify-content: flex-start;
  }
  chat-timeline > .scroll > .strut {
    position: absolute;
    top: 0;
    width: 1px;
  }
  chat-timeline > .scroll.opening .rows {
    visibility: hidden;
  }
  chat-timeline .edge {
    display: flex;
    align-items: center;
    justify-content: center;
    gap: 12px;
    height: 64px;
    padding: 0 var(--gutter);
    color: var(--soft);
    font-size: 0.9em;
  }
  chat-timeline .edge .button {
    flex: none;
    color: var(--ink);
  }
  chat-timeline .beginning {
    padding: 32px var(--gutter) 8px;
    overflow: clip;
    overflow-wrap: anywhere;
  }
  chat-timeline .beginning .avatar {
    --size: 52px;
    margin-bottom: 10px;
  }
  chat-timeline .beginning .sign {
    background: var(--tint);
    color: var(--accent);
  }
  chat-timeline .beginning .avatar svg {
    width: 26px;
    height: 26px;
  }
  chat-timeline .beginning b {
    font-size: 1.3em;
  }
  chat-timeline .beginning p {
    color: var(--soft);
  }
  chat-timeline .beginning .button {
    margin-top: 12px;
  }
  chat-timeline .receipt {
    height: 20px;
    padding: 0 var(--gutter);
    color: var(--soft);
    font-size: 0.8em;
    text-align: end;
  }
  chat-timeline > :is(.newest, .way-back) {
    position: absolute;
    inset: auto 0 10px;
    z-index: 2;
    display: flex;
    align-items: center;
    gap: 4px;
    width: fit-content;
    margin: auto;
    padding: 5px 14px;
    padding-inline-start: 9px;
    border-radius: 20px;
    box-shadow: 0 1px 6px #0003;
    font-size: 0.87em;
  }
  chat-timeline > :is(.newest, .way-back):not(.primary) {
    background: var(--raised);
  }
  chat-timeline > .way-back.down:has(+ :not([hidden])) {
    bottom: 56px;
  }
  chat-timeline > .way-back:not(.down) {
    inset: 10px 0 auto;
  }
  chat-timeline > .way-back:not(.down) svg {
    rotate: 180deg;
  }
`;

/**
 * Timeline shows the messages of a room or a thread, loads further ones while
 * the reader scrolls, and moves the read marker. Its key never changes, and the
 * mirror has that key when the element is created.
 */
export class Timeline extends ChatElement {
  static properties = { key: {} };
  declare key: string;

  static styles = [styles, messageStyles, actionStyles, answerStyles, bubbleStyles];

  #scroller!: Scroller;
  #sight = new Sight(this);
  #backlog = new Backlog();
  #pictures = new PictureQueue(this, () => this.#scroller);

  /** The sequence number at which the line for new messages is, or 0. */
  #firstUnread = 0n;

  /** The room as it was at the previous update. */
  #before?: MirroredRoom;

  /** Later messages are news for a screen reader. It is unset until loaded. */
  #announced?: bigint;

  /** The move to another place that waits for its messages. */
  #move?: { seq?: bigint };

  /** Whether a jump has left out unread messages. The marker then stays. */
  #hasSkipped = false;
  #wayBack = new WayBack();

  /** Where the button for the way back leads: to an origin, or to the marker. */
  #backTo?: "up" | "down" | "unread";
  #isOpening = true;
  #distance: "none" | "short" | "long" = "none"; // from the end
  #hadFocus = false; // before the update
  #rowWithFocus?: HTMLElement | null; // before the update
  #isLoading = false;
  #failure?: { error: unknown; retry: () => void };
  #hovered?: string; // Row.id
  #focused?: string;
  #clicked?: string; // #focused, if the mouse has been there
  #lateTimer = 0;
  #lookTimer = 0;
  #refillTimer = 0;
  #wasFilled = false; // since the last move
  #wasLost = false; // the connection, at the previous update

  /** Where the reader was when the element left the page. */
  #leftAt?: Position;

  /** A timeline that ends after a logout or a restore writes to the old map. */
  #positions = positionsOf(session.mirror);

  constructor() {
    super();
    for (const type of ["pointerover", "focusin"]) this.addEventListener(type, () => leaders.set(this.key, this));
    this.addEventListener("source", (e) => {
      if (session.mirror.isLarge(this.key)) this.#pictures.add(e as CustomEvent);
    });
    onLongPress(this, findMenuRow, (row) => this.#openMenu(row));
  }

  /** Whether the user looks at the list. */
  get isWatched(): boolean {
    return hasAttention() && this.#sight.sees();
  }

  get #room() {
    return session.mirror.get(this.key);
  }

  connectedCallback() {
    super.connectedCallback();
    this.#sight.start();
    addEventListener("keydown", this.#prepareTab, true);
    // An element that returns has lost its position, and maybe its messages.
    if (this.#leftAt) void this.#moveTo(this.#leftAt.seq, this.#leftAt.margin);
    else this.#before = undefined;
    this.requestUpdate();
  }

  disconnectedCallback() {
    super.disconnectedCallback();
    this.#sight.stop();
    clearTimeout(this.#lateTimer);
    removeEventListener("keydown", this.#prepareTab, true);
    this.#scroller?.stop();
    if (leaders.get(this.key) === this) leaders.delete(this.key);
    if (this.#move || !this.#scroller) return;

    this.#leftAt = this.#findPosition();
    if (this.#leftAt) this.#positions.set(this.key, this.#leftAt);
    else this.#positions.delete(this.key);
  }

  #findPosition(evenAtEnd = false): Position | undefined {
    const { isAtEnd, visible, margins } = this.#scroller;
    const row = visible.find(isMessage);
    if ((isAtEnd && !evenAtEnd) || !row) return;

    return { seq: seqOf(row), margin: margins.get(row)!, lastSeq: this.#before?.room.lastSeq ?? 0n };
  }

  /** jump shows a message, and gives it the focus. */
  async jump(seq: bigint) {
    await this.updateComplete;
    const origin = this.#findOrigin(seq);
    if (origin) this.#wayBack.add(origin);

    const row = await this.#skipTo(seq, "center");
    if (!row || row !== this.#findRow(seq)) return;

    row.focus({ preventScroll: true });
    await this.updateComplete;
    row.classList.add("found");
    row.onanimationend = () => row.classList.remove("found");
  }

  /** #findOrigin returns the reader's place, unless the target is in view. */
  #findOrigin(target: bigint): Origin | undefined {
    const position = !this.#move && this.#scroller && this.#findPosition(true);
    if (!position) return;

    const rows = this.#scroller.visible.filter(isMessage);
    const last = seqOf(rows.at(-1)!);
    if (position.seq <= target && target <= last) return;

    const focused = rows.find((row) => row.matches(":focus-within"));
    return {
      ...position,
      far: target < position.seq ? last : position.seq,
      focused: focused && seqOf(focused),
      wasAtEnd: this.#scroller.isAtEnd,
    };
  }

  /** #goBack returns to the origin of the last jump, or else to the marker. */
  async #goBack() {
    const origin = this.#backTo === "unread" ? undefined : this.#wayBack.next;
    this.querySelector<HTMLElement>(".scroll")!.focus({ preventScroll: true });

    const moving = this.#skipTo(origin?.seq ?? this.#room!.room.readSeq + 1n, origin?.margin);
    if (!(await moving) && !this.#room?.current) return;

    this.#wayBack.remove(origin);
    if (origin?.focused) this.#findRow(origin.focused)?.focus({ preventScroll: true });
  }

  /** #skipTo is #moveTo for a move that marks nothing in between as read. */
  #skipTo(seq: bigint, margin?: Margin) {
    leaders.set(this.key, this);
    this.#hasSkipped = true; // until #look finds no unread message above the view
    return this.#moveTo(seq, margin);
  }

  /**
   * showNewest goes to the end, which is how a reader dismisses the unread
   * messages. hasSent removes the line for new messages.
   */
  showNewest(hasSent = false) {
    if (hasSent) this.#firstUnread = 0n;
    leaders.set(this.key, this);
    this.#hasSkipped = false;
    this.#wayBack.clear();
    this.#backlog.end();
    void this.#moveTo();
  }

  /**
   * #moveTo goes to the first message from a sequence number on, or to the end
   * without one. It returns the row of the message.
   */
  async #moveTo(seq?: bigint, margin?: Margin): Promise<HTMLElement | undefined> {
    const move = { seq };
    this.#move = move;
    this.#allowRefill();

    const { mirror } = session;
    const { messages = [], complete, current } = this.#room ?? {};
    const hasLater = current || (!!seq && messages.some((m) => m.seq >= seq));
    const isLoaded = hasLater && (!seq || complete || messages[0]?.seq <= seq);

    this.#clearFailure();
    try {
      // A call that has nothing to load still undoes an earlier move that is
      // under way, and makes the mirror keep the reader's messages.
      const call = seq ? mirror.loadAround(this.key, seq) : mirror.loadNewest(this.key);
      await (isLoaded ? void call.catch(() => {}) : call);
    } catch (error) {
      if (move !== this.#move) return;
      // A room that has not found its place must not be marked as read.
      if (this.#isOpening) {
        this.#failure = { error, retry: () => this.#moveTo(seq, margin) };
      } else {
        if (this.isConnected) showError(this, error);
        this.#move = undefined;
      }
      this.requestUpdate();
      return;
    }
    if (move !== this.#move) return;

    this.#isOpening = false;
    this.requestUpdate();
    await this.updateComplete;
    if (move !== this.#move) return;

    this.#move = undefined;
    const found = seq && this.#room?.messages.find((m) => m.seq >= seq);
    const row = found ? this.#findRow(found.seq) : undefined;
    this.#scroller.moveTo(row, margin);
    return row;
  }

  /** #findRow returns the row of a message, which may be that of its run. */
  #findRow(seq: bigint): HTMLElement | undefined {
    const m = this.#room?.messages.findLast((m) => covers(m, seq));
    return this.querySelector<HTMLElement>(`.row[data-id="${m?.seq}"]`) ?? undefined;
  }

  /** #findSuccessor returns the row of the run that has absorbed a row. */
  #findSuccessor(row?: HTMLElement | null): HTMLElement | undefined {
    return row && !row.isConnected && isMessage(row) ? this.#findRow(seqOf(row)) : undefined;
  }

  protected willUpdate() {
    this.#hadFocus = this.matches(":focus-within");
    this.#rowWithFocus = this.querySelector<HTMLElement>(".rows > .row:focus-within");
    const isLost = session.mirror.state === "lost";
    if (this.#wasLost && !isLost) this.#failure?.retry();
    this.#wasLost = isLost;

    const r = this.#room;
    const before = this.#before?.room;
    const missed = this.#backlog.update(r);
    if (!r || r === this.#before) return;
    this.#before = r;
    this.#announceNews(r);
    this.#keepPlace(r);

    const { unread, readSeq, lastSeq } = r.room;
    if (before && lastSeq > before.lastSeq) this.#pictures.noteNews();
    if (before && (lastSeq === before.lastSeq || !unread)) return;

    const isAtEnd = !before || (this.#scroller?.isAtEnd && !this.#move?.seq);
    const showsEnd = before && isAtEnd && !missed && this.#sight.sees();
    const hasUnread = unread > 0n && readSeq < lastSeq;
    const first = missed || (hasUnread ? readSeq + 1n : 0n);

    // A reader who is at the end and watches it needs no line.
    const watchesEnd = showsEnd && hasAttention();
    const hadReadAll = !before?.unread || readSeq >= before.lastSeq;
    if (hadReadAll && !watchesEnd) this.#firstUnread = first;

    if (!before) return this.#open(first, lastSeq);

    // A list in sight follows also without the focus, as on a second screen.
    if (showsEnd) {
      if (!r.current) void this.#moveTo();
      return;
    }

    // The list follows messages that nobody can see only until the first of
    // them reaches the top. The reader continues there.
    if (isAtEnd && !this.#move) void this.#moveTo(first);
  }

  /**
   * The mirror drops its window when the user's access changes, and a block or
   * the retention can remove all messages in view. The list would then show
   * some later messages, and mark the others as read. So it returns.
   */
  #keepPlace({ messages }: MirroredRoom) {
    if (this.#move || !this.#scroller || !this.#leads) return;

    const position = this.#findPosition();
    const isLost = (row: HTMLElement) => row.isConnected && !messages.some((m) => covers(m, seqOf(row)));
    if (position && this.#scroller.visible.filter(isMessage).every(isLost))
      void this.#skipTo(position.seq, position.margin);
  }

  /** #open returns to the reader's last position, unless there is news. */
  #open(firstUnread: bigint, lastSeq: bigint) {
    const position = this.#positions.get(this.key);
    if (!position || firstUnread || lastSeq > position.lastSeq) void this.#moveTo(firstUnread);
    else void this.#moveTo(position.seq, position.margin);
  }

  /** #announceNews tells a screen reader of messages that have just arrived. */
  #announceNews({ room, messages, last, complete }: MirroredRoom) {
    if (!complete && !last) return;
    // A reader who arrives during an answer hears it, too.
    if (this.#announced === undefined && isOpen(last)) announce(this, last!);

    this.#announced ??= last?.seq ?? 0n;
    const known = this.#announced;
    if (!last || last.seq <= known) return;
    this.#announced = last.seq;

    // Imported messages are read from the start.
    const read = isFollowed(room) ? room.readSeq : 0n;
    for (const m of new Set([...messages, last])) if (m.seq > known && m.seq > read) announce(this, m);
  }

  protected render() {
    const r = this.#room;
    if (!r) return nothing;
    const { threadRoot, unread } = r.room;
    const isActive = (id: string) => id === this.#hovered || id === this.#focused;
    const hasMouse = (id: string) => id === this.#hovered || id === this.#clicked;
    const hasNews = unread > 0n && this.#distance !== "none";

    return html`<div class="scroll ${this.#isOpening ? "opening" : ""}" part="messages"
        tabindex="0" role="group" aria-label=${t(threadRoot ? "replies" : "messages")} @keydown=${this.#handleKey}>
        <div>
          ${r.complete ? renderBeginning(this, r) : this.#renderEdge()}
          <ol class="rows" @pointerover=${this.#activate} @pointerleave=${this.#activate} @focusin=${this.#activate}
            >${repeat(
              listRows(session.mirror.withChanges(r), this.#firstUnread, listUnsent()),
              (row) => row.id,
              (row) => renderRow(row, this, isActive(`${row.id}`), hasMouse(`${row.id}`)),
            )}</ol>
          ${r.current && !this.#isOpening ? renderReceipt(r) : this.#renderEdge()}
        </div>
      </div>
      <button type="button" class="way-back button ${this.#backTo}" part="way-back" ?hidden=${!this.#backTo}
        @click=${this.#goBack}>${icon("down")}${t(this.#backTo === "unread" ? "firstUnread" : "jumpBack")}</button>
      <button type="button" class="newest button ${hasNews ? "primary" : ""}" part="newest"
        ?hidden=${!hasNews && this.#distance !== "long"} @click=${this.#goToEnd}>${icon("down")}${
          hasNews ? t("unreadCount", { count: unread, number: formatUnread(unread) }) : t("newestMessages")
        }</button>`;
  }

  /** #renderEdge stands for the messages that are not loaded. */
  #renderEdge() {
    const failure = this.#failure;
    if (!failure) return html`<p class="edge">${t("loading")}</p>`;
    return html`<p class="edge">${explain(failure.error)}
      <button type="button" class="button" @click=${failure.retry}>${t("retry")}</button></p>`;
  }

  protected updated() {
    const r = this.#room;
    const view = this.querySelector<HTMLElement>(".scroll");
    if (!r || !view || !this.isConnected) return;

    this.#scroller ??= new Scroller(view, view.querySelector(".rows")!, {
      onChange: () => this.#look(),
      findSuccessor: (row) => this.#findSuccessor(row),
    });
    removeStrayMarkers(view.querySelector(".rows")!);
    this.#scroller.hasEnd = r.current;
    this.#scroller.check();

    // A row or a button that disappears must not take the focus with it.
    const hasLostFocus = this.#hadFocus && !this.matches(":focus-within");
    if (hasLostFocus) (this.#findSuccessor(this.#rowWithFocus) ?? view).focus({ preventScroll: true });

    clearTimeout(this.#lateTimer);
    const isWaiting = r.outgoing.some((o) => !o.error) || listWaitingEdits(r.room.id).length > 0;
    if (isWaiting) this.#lateTimer = setTimeout(() => this.requestUpdate(), lateTime);
  }

  /** #look acts on what is in view. */
  #look() {
    const r = this.#room;
    const view = this.querySelector(".scroll");
    if (!r || !view || this.#move || !this.isConnected) return;

    const below = view.scrollHeight - view.clientHeight - view.scrollTop;
    const distanceIfAway = r.current && below < view.clientHeight ? "short" : "long";
    const distance = this.#scroller.isAtEnd ? "none" : distanceIfAway;
    this.#noticeSkip(r);
    const backTo = this.#findWayBack(r);
    // An update within the callback of an observer would be reported as a loop.
    if (distance !== this.#distance || backTo !== this.#backTo) session.notify();
    this.#distance = distance;
    this.#backTo = backTo;
    this.#markRead(r);
    this.#pictures.check();

    const isFull = r.messages.length > fullWindow;
    const needsEarlier = !r.complete && view.scrollTop < loadDistance;
    const needsLater = !r.current && below < loadDistance;
    if (!needsEarlier && !needsLater) {
      this.#wasFilled = true;
      return;
    }
    if (this.#failure || (isFull && !this.#leads)) return;

    const hasCollapsed = this.#wasFilled && this.#scroller.isAtEnd && r.messages.some((m) => m.deletedRun);
    if (hasCollapsed) return this.#refillLater();

    if (isFull) leaders.set(this.key, this);
    void this.#load(needsEarlier ? "loadEarlier" : "loadLater");
  }

  /**
   * An erasure empties the lists of all members at the same moment, and each
   * list then reads the whole run. So a list waits for a random time, which
   * grows with the room. The pacer would let all make their first read together.
   */
  #refillLater() {
    const members = Number(parentRoom(this.key)?.members ?? 0);
    const delay = Math.random() * Math.min(members * refillTimePerMember, maxRefillTime);
    this.#refillTimer ||= setTimeout(() => {
      this.#allowRefill();
      this.requestUpdate();
    }, delay);
  }

  #allowRefill() {
    clearTimeout(this.#refillTimer);
    this.#refillTimer = 0;
    this.#wasFilled = false;
  }

  get #leads(): boolean {
    return (leaders.get(this.key) ?? this) === this;
  }

  /** #noticeSkip ends a skip when no unread message is left above the view. */
  #noticeSkip(r: MirroredRoom) {
    const first = this.#scroller.visible.find(isMessage);
    if (!first) return;

    // The jump of another timeline skips messages in this one, too.
    const leader = leaders.get(this.key) ?? this;
    const wasMoved = leader !== this && (leader.#hasSkipped || !this.#scroller.isAtEnd);
    this.#hasSkipped = (this.#hasSkipped || wasMoved) && hasUnreadBefore(r, seqOf(first));
  }

  #findWayBack({ room }: MirroredRoom) {
    const rows = this.#scroller.visible.filter(isMessage);
    if (!rows.length) return;
    this.#wayBack.notice(seqOf(rows[0]), seqOf(rows.at(-1)!));

    // The other button leads to the end.
    const origin = this.#wayBack.next;
    const isEnd = origin?.wasAtEnd && origin.lastSeq === room.lastSeq;
    if (origin && !isEnd) return origin.seq < seqOf(rows[0]) ? "up" : "down";
    return this.#hasSkipped ? "unread" : undefined;
  }

  /** #markRead moves the marker to the last message whose end the user sees. */
  #markRead({ room }: MirroredRoom) {
    clearTimeout(this.#lookTimer);
    if (!room.unread && room.readSeq >= room.lastSeq) return;
    this.#lookTimer = setTimeout(() => this.#scroller.check(), lookInterval);
    if (!hasAttention()) return;

    const last = this.#scroller.visible.findLast((row) => isMessage(row) && this.#sight.sees(row));
    if (last && !this.#hasSkipped) session.mirror.markRead(this.key, seqOf(last));
  }

  async #load(method: "loadEarlier" | "loadLater") {
    if (this.#isLoading) return;
    this.#isLoading = true;
    this.#clearFailure();
    try {
      await session.mirror[method](this.key);
    } catch (error) {
      this.#failure = { error, retry: () => this.#load(method) };
    }
    this.#isLoading = false;
    session.notify();
  }

  #clearFailure() {
    if (this.#failure) session.notify();
    this.#failure = undefined;
  }

  /** #activate gives the buttons to the row with the pointer or the focus. */
  #activate(e: PointerEvent) {
    // The menu of a message has to know whether the message is saved.
    if (offers(this, "save")) session.mirror.requestSaved();

    // A card is not a descendant of its row.
    const path = e.composedPath() as HTMLElement[];
    const id = path[path.indexOf(e.currentTarget as HTMLElement) - 1]?.dataset.id;

    const old = [this.#hovered, this.#focused].join();
    if (e.type === "focusin") this.#focused = id;
    else if (e.pointerType === "mouse") this.#hovered = id;

    // A menu needs the button that has opened it, also after the mouse has left.
    if (this.#focused === this.#hovered) this.#clicked = this.#focused;
    else if (this.#focused !== this.#clicked) this.#clicked = undefined;
    if (old !== [this.#hovered, this.#focused].join()) this.requestUpdate();
  }

  #openMenu(row: HTMLElement) {
    return onDemand(this, ({ openMessageMenu }) => {
      const r = this.#room;
      const m = r && session.mirror.withChanges(r).messages.find((m) => m.seq === seqOf(row));
      if (!m || !row.isConnected) return;

      row.focus({ preventScroll: true }); // which closes the keyboard
      openMessageMenu(row, m, this.key);
    });
  }

  /** The current message has the focus, or else is the last one in view. */
  #prepareTab = (e: KeyboardEvent) => {
    if (e.key !== "Tab") return;
    const rows = [...this.querySelectorAll(".rows > .row")];
    const path = e.composedPath();
    limitTabStops(rows, rows.find((row) => path.includes(row)) ?? this.#scroller?.visible.at(-1));
  };

  /** #handleKey moves the focus between the messages. */
  #handleKey(e: KeyboardEvent) {
    if (isComposing(e) || e.defaultPrevented) return;
    const target = e.target as HTMLElement;
    // Players and cards have their own use for keys.
    if (!target.matches(".scroll, .row, a, button")) return;

    const row = target.closest(".rows > .row");
    const { visible } = this.#scroller;
    const opensMenu = e.key === "Enter" || e.key === "ContextMenu" || (e.key === "F10" && e.shiftKey);
    const next = {
      ArrowUp: row ? row.previousElementSibling : visible.at(-1),
      ArrowDown: row ? row.nextElementSibling : visible[0],
      Escape: !isTouch() && maySend(this.key) && composerOf(this),
    }[e.key];

    if (next) (next as HTMLElement).focus();
    else if (e.key === "End") this.#goToEnd();
    else if (opensMenu && target === row) row.querySelector<HTMLElement>(".actions > :last-child")?.click();
    else return;
    e.preventDefault();
  }

  #goToEnd() {
    this.querySelector<HTMLElement>(".scroll")!.focus({ preventScroll: true });
    this.showNewest();
  }
}
define("chat-timeline", Timeline);

/**
 * The directive repeat of lit-html 3.3 leaves a comment behind for each row
 * that it removes, and thousands of them slow the list down. The comments that
 * Lit needs are the first node, and the two neighbors of each row.
 */
function removeStrayMarkers(list: Element) {
  const isRow = (node: Node | null) => node instanceof Element;
  const isStray = (n: Node) => !isRow(n) && !isRow(n.previousSibling) && !isRow(n.nextSibling);
  for (const node of [...list.childNodes].slice(1).filter(isStray)) node.remove();
}

const isMessage = (row: HTMLElement) => !row.matches(".root, .pending");
const findMenuRow = (path: Element[]) =>
  path.find((e) => e.matches(".rows > .row:not(.root, .pending, .deleted:not(.reportable))")) as
    | HTMLElement
    | undefined;
const seqOf = (row: HTMLElement) => BigInt(row.dataset.id!);

/** hasUnreadBefore also counts on unread messages that are not loaded. */
function hasUnreadBefore({ room, messages, complete }: MirroredRoom, seq: bigint): boolean {
  if (!room.unread) return false;
  const lacksFirst = !complete && messages[0]?.seq > room.readSeq + 1n;
  return lacksFirst || messages.some((m) => m.seq > room.readSeq && m.seq < seq && !m.deleteTime);
}

/** renderBeginning describes a room above its first message. */
function renderBeginning(from: Node, { key, room, root, messages, outgoing }: MirroredRoom) {
  if (room.threadRoot) return root ? nothing : html`<p class="edge">${t("noThreadRoot")}</p>`;
  const isEmpty = !messages.length && !outgoing.length;
  const emptyText = maySend(key) ? "sendFirst" : "noMessages";

  // Such a room looks like a direct room, but it can get more members.
  const sharesHistory = !isDirect(room) && !!partnerOf(room) && !room.rules?.hideHistory;

  const offersInvite = room.members < 2 && mayInvite(room);
  const invite = () => onDemand(from, (m) => m.showInvitees(from, room.id));
  const inviteButton = html`<button type="button" class="button" @click=${invite}>${t("inviteItem")}</button>`;

  return html`<div class="beginning" part="beginning">${renderSign(room)}<b><bdi>${title(room)}</bdi></b>
    <p>${t(isEmpty ? emptyText : "beginning")}</p>
    ${sharesHistory ? html`<p>${t("sharedHistory")}</p>` : nothing}
    ${offersInvite ? inviteButton : nothing}</div>`;
}

/**
 * renderReceipt says that the last message is sent, or who has read it, if it is
 * the user's own. The line always has the same height, so that the list does not
 * move.
 */
function renderReceipt({ key, room, last, outgoing, readMarkers }: MirroredRoom) {
  const isOwn = last?.sender === session.user && !last.deleteTime && !outgoing.length;
  const readers = isOwn ? [...readMarkers].filter(([, seq]) => seq >= last.seq).map(([user]) => user) : [];

  let text = isOwn ? t("sent") : "";
  if (readers.length) text = isDirect(parentRoom(key) ?? room) ? t("read") : t("readBy", { names: listNames(readers) });
  const all = readers.map(nameText).join("\n");
  return html`<p class="receipt ellipsis" part="read-marker" title=${all}>${text}</p>`;
}
