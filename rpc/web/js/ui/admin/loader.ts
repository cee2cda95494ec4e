import { reason, retryable } from "chat-client";
import { html, nothing } from "lit";
import { keyed } from "lit/directives/keyed.js";
import { explain } from "../core/errors.ts";
import { t } from "../core/locale.ts";
import { button, list, notice, when } from "./parts.ts";
import type { View } from "./section.ts";

type CallOptions = { signal: AbortSignal };

const pageSize = 50;

/** The largest page that a node returns. */
export const maxPageSize = 500;

/** Loader reads a value, and draws it or the reason why the read has failed. */
export class Loader<T> {
  #view: View;
  #read: (o: CallOptions) => Promise<T>;
  #result?: { value: T } | { error: unknown };
  #running?: AbortController;

  constructor(view: View, read: (o: CallOptions) => Promise<T>) {
    this.#view = view;
    this.#read = read;
    this.load();
  }

  /** load cancels an earlier read. The old value stays until the response. */
  readonly load = () => {
    this.#running?.abort();
    this.#running = new AbortController();
    const { signal } = this.#running;

    const finish = (result: { value: T } | { error: unknown }) => {
      if (signal.aborted) return;
      this.#result = result;
      this.#running = undefined;
      this.#view.requestUpdate();
      void this.#keepFocus();
    };
    this.#read({ signal }).then(
      (value) => finish({ value }),
      (error) => finish({ error }),
    );
    this.#view.requestUpdate();
  };

  /**
   * A new result replaces all rows. #keepFocus gives the focus to the row in the
   * place of the focused one, so that the user can work through a list.
   */
  async #keepFocus() {
    const view = this.#view;
    const findRows = () => [...view.querySelectorAll<HTMLElement>(".list > li")];
    const focused = (view.getRootNode() as ShadowRoot).activeElement;
    const index = findRows().findIndex((row) => row.contains(focused));
    if (index < 0) return;

    await view.updateComplete;
    if (focused!.isConnected) return;
    const rows = findRows();
    (rows[index] ?? rows.at(-1) ?? view.querySelector("h2"))?.focus();
  }

  render(draw: (value: T) => unknown) {
    const result = this.#result;
    const content = result && ("value" in result ? draw(result.value) : this.#renderFailure(result.error));
    // Without a leader, the client retries a call for 30 seconds. The styles
    // delay this notice, so that only such a slow call shows it.
    const waiting = html`<div class="waiting">${notice(t("adminWaiting"), this.#renderClusterLink())}</div>`;
    // With the key, a focused button never passes to another row.
    return html`<div class="loader">${keyed(result, content)}${when(this.#running, waiting)}</div>`;
  }

  #renderFailure(err: unknown) {
    if (reason(err) === "UNIMPLEMENTED") return html`<div class="denied">${notice(t("adminNotServed"))}</div>`;
    if (["UNAUTHENTICATED", "NOT_ALLOWED", "ACCOUNT_DISABLED"].includes(reason(err)))
      return html`<div class="denied">${notice(explain(err))}</div>`;
    return html`${retryable(err) ? notice(t("adminUnreachable"), this.#renderClusterLink()) : notice(explain(err))}
      <div class="buttons">${button(t("retry"), this.load)}</div>`;
  }

  #renderClusterLink() {
    if (this.#view.section === "cluster") return nothing;
    return html` ${button(t("adminShowCluster"), () => this.#view.open("cluster"), "link")}`;
  }
}

/** ReadPage returns the items of a page, and the token of the next page. */
type ReadPage<T> = (page: { pageSize: number; pageToken: string }, o: CallOptions) => Promise<[T[], string]>;

/** readAll yields the items of all pages of a list. */
export async function* readAll<T>(read: (page: { pageSize: number; pageToken: string }) => Promise<[T[], string]>) {
  let pageToken = "";
  do {
    const [items, next] = await read({ pageSize: maxPageSize, pageToken });
    yield* items;
    pageToken = next;
  } while (pageToken);
}

/** PagedList shows one page of a list, and buttons for its neighbors. */
export class PagedList<T> {
  #view: View;
  #loader: Loader<{ items: T[]; tokens: string[]; next: string }>;
  #tokens = [""]; // of all pages up to the current one

  constructor(view: View, read: ReadPage<T>) {
    this.#view = view;
    this.#loader = new Loader(view, async (o) => {
      const tokens = this.#tokens;
      // A node examines a limited number of records for each call, so a
      // response can be empty before the end.
      for (let pageToken = tokens.at(-1)!; ;) {
        const [items, next] = await read({ pageSize, pageToken }, o);
        if (items.length || !next) return { items, tokens, next };
        pageToken = next;
      }
    });
  }

  /** reload reads the current page again. */
  readonly reload = () => this.#loader.load();

  /** restart reads the first page, for example after a change of a filter. */
  restart() {
    this.#tokens = [""];
    this.reload();
  }

  #turnTo(tokens: string[]) {
    this.#tokens = tokens;
    this.#view.querySelector("h2")!.focus(); // which also scrolls up
    this.reload();
  }

  render(drawRow: (item: T) => unknown, emptyText: string) {
    return this.#loader.render(({ items, tokens, next }) => {
      const previous = button(t("adminPreviousPage"), () => this.#turnTo(tokens.slice(0, -1)));
      const following = button(t("adminNextPage"), () => this.#turnTo([...tokens, next]));
      const isFirst = tokens.length === 1;
      return html`${items.length ? list(items.map(drawRow)) : notice(isFirst ? emptyText : t("adminEndOfList"))}
        <div class="buttons">${when(!isFirst, previous)}${when(next, following)}</div>`;
    });
  }
}
