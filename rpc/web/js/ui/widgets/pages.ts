import { retryable, type Event as ChatEvent } from "chat-client";
import { css, html, nothing, type ReactiveController } from "lit";
import type { ChatElement } from "../core/element.ts";
import { explain } from "../core/errors.ts";
import { changesAccess, sharedRoomOf } from "../core/events.ts";
import { icon, type Icon } from "../core/icons.ts";
import { t } from "../core/locale.ts";
import { renderAvatar, renderName } from "../core/person.ts";
import { afterReconnection } from "../core/reconnection.ts";
import { session } from "../core/session.ts";

/** ReadPage returns the items of a page, and the token of the next page. */
export type ReadPage<T> = (pageToken: string, o: { signal: AbortSignal }) => Promise<[T[], string]>;

/** A node can return short pages, so a step reads until it has this many. */
export const minItems = 20;

/**
 * A search for names is cheap, and its results should follow each key. So it
 * waits only for keys that arrive together.
 */
export const namePauseMs = 15;

const typingPauseMs = 250;
const refreshPauseMs = 500;

/**
 * Some changes have no event, such as those in an archived room or in a thread
 * that the user does not follow. So an open list is read again at this interval.
 */
const pollMs = 30_000;

/** The lists that are in the page. */
const openLists = new Set<Pages<any>>();

/** refreshLists reads all lists again, after a change of the user that may have no event. */
export function refreshLists() {
  for (const list of openLists) void list.refresh();
}

/**
 * Pages loads the list of a panel page by page, and draws what follows the
 * items: the progress, an error, the empty state, or a button for more.
 */
export class Pages<T> implements ReactiveController {
  items: T[] = [];
  #state: "idle" | "loading" | "loaded" | "failed" = "idle";
  #error: unknown;
  #nextToken = "";
  #read?: ReadPage<T>;
  #running?: AbortController;
  #timer?: ReturnType<typeof setTimeout>;
  #pollTimer?: ReturnType<typeof setInterval>;
  #unsubscribe?: () => void;
  readonly #host: ChatElement;
  readonly #isOutdatedBy;
  readonly #patch;

  /**
   * The list is read again after an event for which isOutdatedBy is true, and
   * after a change of the user's access. In a large room that can take a while,
   * so patch returns the items until then.
   */
  constructor(
    host: ChatElement,
    isOutdatedBy: (kind: ChatEvent["kind"]) => boolean,
    patch: (items: T[], kind: ChatEvent["kind"]) => T[] = (items) => items,
  ) {
    this.#host = host;
    this.#isOutdatedBy = isOutdatedBy;
    this.#patch = patch;
    host.addController(this);
    afterReconnection(host, () => {
      if (this.#state === "failed") void this.refresh();
    });
  }

  hostConnected() {
    openLists.add(this);
    const { mirror } = session;
    let { rollbacks } = mirror;
    this.#unsubscribe = mirror.subscribe((event) => {
      if (event) this.#follow(event);
      if (rollbacks === mirror.rollbacks) return;

      // After a restore, the numbers of the items may name other messages.
      rollbacks = mirror.rollbacks;
      this.items = [];
      this.start(this.#read);
    });
    this.#pollTimer = setInterval(() => {
      if (!document.hidden && this.#state === "loaded") this.expire();
    }, pollMs);
    void this.refresh(); // the page may have moved the element
  }

  #follow(event: ChatEvent) {
    const isUrgent = changesAccess(session.mirror, event);
    if (!isUrgent && !this.#isOutdatedBy(event.kind)) return;

    this.items = this.#patch(this.items, event.kind);
    session.mirror.pace(isUrgent ? "" : sharedRoomOf(event), this, () => this.expire());
  }

  /** expire makes the list refresh itself in a moment. */
  expire() {
    if (!this.#timer && this.#host.isConnected) this.#refreshSoon();
  }

  hostDisconnected() {
    openLists.delete(this);
    this.#unsubscribe?.();
    clearInterval(this.#pollTimer);
    this.#running?.abort();
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  /** Whether the last page has been read. */
  get isComplete() {
    return this.#state === "loaded" && !this.#nextToken;
  }

  /**
   * start replaces the list. The old items stay until the first page arrives,
   * so that nothing flickers. Without read, the list becomes empty.
   */
  start(read?: ReadPage<T>) {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#read = read;
    this.#state = "idle";
    this.#nextToken = "";
    if (!read) this.items = [];
    void this.#load("", minItems);
  }

  /** startAfterPause is start for a field in which the user may still type. */
  startAfterPause(read?: ReadPage<T>, pauseMs = typingPauseMs) {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.start(read), pauseMs);
  }

  /** refresh reads the loaded pages again, and shows the old ones meanwhile. */
  refresh() {
    return this.#load("", Math.max(this.items.length, minItems), this.#state === "loaded");
  }

  /** Many events in a row cause one call, which interrupts no other call. */
  #refreshSoon() {
    this.#timer = setTimeout(() => {
      this.#timer = undefined;
      if (this.#running) this.#refreshSoon();
      else void this.refresh();
    }, refreshPauseMs);
  }

  async #loadMore() {
    if (this.#state === "loading") return;
    const count = this.items.length;
    await this.#load(this.#nextToken, minItems);
    await this.#host.updateComplete;

    // The button is gone after the last page, so the focus needs a new place.
    const added = [...this.#host.querySelectorAll("li")].slice(count);
    added.flatMap((item) => item.querySelector("button") ?? [])[0]?.focus({ preventScroll: true });
  }

  /**
   * #load reads at least count items from a token on. A quiet load changes the
   * list only once, and keeps it while the cluster cannot be reached.
   */
  async #load(token: string, count: number, isQuiet = false) {
    this.#running?.abort();
    this.#running = undefined;
    this.#host.requestUpdate();
    const read = this.#read;
    if (!read) return;

    this.#running = new AbortController();
    const { signal } = this.#running;
    if (!isQuiet) this.#state = "loading";

    const kept = token ? this.items : [];
    const found: T[] = [];
    const show = () => {
      this.items = [...kept, ...found];
      this.#nextToken = token;
    };

    try {
      do {
        const [items, next] = await read(token, { signal });
        signal.throwIfAborted();
        found.push(...items);
        token = next;
        // A search can take long, so its first results appear immediately.
        if (!isQuiet) show();
        this.#host.requestUpdate();
      } while (token && found.length < count);
      show();
      this.#state = "loaded";
    } catch (err) {
      if (signal.aborted) return;
      // A rejection says that the user may no longer read the old items.
      if (!isQuiet || !retryable(err)) {
        show();
        this.#state = "failed";
        this.#error = err;
      }
    }

    this.#running = undefined;
    this.#host.requestUpdate();
  }

  /**
   * renderEnd returns what follows the items. empty describes a list without
   * items, and spoken is what a screen reader says about a list with items.
   */
  renderEnd(sign: Icon, empty: string, spoken = "") {
    const state = this.#state;
    const status = {
      idle: () => renderEmpty(sign, empty),
      loading: () => html`<p class="progress">${t("loading")}</p>`,
      loaded: () => (this.items.length ? html`<p class="spoken">${spoken}</p>` : renderEmpty(sign, empty)),
      failed: () => html`<p class="error">${explain(this.#error)}</p>`,
    }[state]();

    const hasButton = state === "failed" || (this.#nextToken && this.items.length > 0);
    return html`<div class="list-end">
      <div role="status">${status}</div>
      ${
        hasButton
          ? html`<button type="button" class="button" @click=${() => this.#loadMore()}
            >${t(state === "failed" ? "retry" : "showMore")}</button>`
          : nothing
      }
    </div>`;
  }
}

/** renderEmpty explains why a panel has nothing to show. */
export const renderEmpty = (sign: Icon, text: string) => html`<p class="empty">${icon(sign)}${text}</p>`;

/** renderUser returns a row for a list with the class "users". */
export const renderUser = (user: string, note: string, end: unknown) =>
  html`<li part="user">
    ${renderAvatar(user)}
    <span class="who">${renderName(user)} ${note ? html`<small>${note}</small>` : nothing}</span>
    ${end}
  </li>`;

/**
 * renderFilter returns a search field. It calls find with the trimmed text
 * after each input, and with isFinal after Enter. A text that an input method
 * still composes is not an input.
 */
export function renderFilter(label: string, value: string, find: (text: string, isFinal: boolean) => void) {
  const onEvent = (e: Event) => {
    const isFinal = e.type === "submit";
    if (isFinal) e.preventDefault();
    const input = (e.currentTarget as Element).querySelector("input")!;
    if (!(e as InputEvent).isComposing) find(input.value.trim(), isFinal);
  };

  return html`<form class="filter" @submit=${onEvent} @input=${onEvent} @compositionend=${onEvent}>
    ${icon("search")}
    <input class="field" type="search" enterkeyhint="search" autocomplete="off" maxlength="80" aria-label=${label}
      placeholder=${label} value=${value} />
  </form>`;
}

/** listStyles has the styles that the lists in the panel share. */
export const listStyles = css`
  chat-panel .filter {
    position: relative;
    margin: 12px 16px 8px;
  }
  chat-panel .filter svg {
    position: absolute;
    inset-block: 0;
    inset-inline-start: 10px;
    margin: auto;
    color: var(--soft);
  }
  chat-panel .filter input {
    padding-inline-start: 36px;
    text-overflow: ellipsis;
  }

  chat-panel .list-end {
    display: grid;
    justify-items: center;
    gap: 10px;
    padding: 8px 24px 16px;
    text-align: center;
  }
  chat-panel .progress {
    color: var(--soft);
    animation: delay 0.6s steps(1, end);
  }
  @keyframes delay {
    from {
      opacity: 0;
    }
  }
  chat-panel .empty {
    display: grid;
    justify-items: center;
    gap: 12px;
    margin-block: 32px;
    color: var(--soft);
    text-wrap: balance;
  }
  chat-panel .empty svg {
    width: 48px;
    height: 48px;
    padding: 12px;
    border-radius: 50%;
    background: var(--hover);
  }

  chat-panel .users {
    padding: 0 8px;
  }
  chat-panel .users li {
    --size: 32px;
    display: flex;
    align-items: center;
    gap: 10px;
    min-height: 46px;
    padding: 3px 8px;
  }
  chat-panel .users .who {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    flex: 1;
    line-height: 1.3;
  }
  chat-panel .users small {
    color: var(--soft);
    font-size: 0.85em;
    overflow: clip;
    overflow-wrap: anywhere;
  }
  chat-panel .users .button {
    flex: none;
    padding: 4px 10px;
    font-size: 0.9em;
  }
`;
