// This module has the elements that several sections use. Names and texts of
// users always become text nodes, never markup or links.
import { reason, retryable, timestampDate } from "../client.js";
import { h } from "./dom.js";
import { explain } from "./errors.js";
import { openMenu } from "./menu.js";

const pageSize = 50;
const dateAndTime = new Intl.DateTimeFormat(undefined, { dateStyle: "medium", timeStyle: "short" });

export const formatTime = (timestamp) => dateAndTime.format(timestampDate(timestamp));

export const button = (label, onclick, className = "") => h("button", { type: "button", className, onclick }, label);
export const buttons = (...all) => h("div", { className: "buttons" }, ...all.filter(Boolean));
export const heading = (text, ...actions) => h("header", {}, h("h1", { tabIndex: -1 }, text), buttons(...actions));
export const notice = (...content) => h("p", { className: "notice", role: "status" }, ...content);
export const tag = (text, className = "") => h("span", { className: `tag ${className}` }, text);
export const list = (rows) => h("ul", { className: "list" }, ...rows);

/**
 * row returns an item of a list. Falsy tags, details and controls are left out.
 */
export function row(name, tags, details, ...controls) {
  const title = h("p", {}, h("bdi", {}, name), ...tags.filter(Boolean));
  const small = h("small", {}, ...details.filter(Boolean).map((text) => h("span", {}, h("bdi", {}, text))));
  return h("li", {}, h("div", {}, title, small), ...controls.filter(Boolean));
}

export function menuButton(name, items) {
  const b = button("", () => openMenu(b, items), "more");
  b.title = b.ariaLabel = `Actions for ${name}`;
  return Object.assign(b, { ariaHasPopup: "menu" });
}

export const searchField = (label, oninput) =>
  h("input", { type: "search", className: "filter", placeholder: label, ariaLabel: label, spellcheck: false, oninput });

/**
 * selectField returns a filter for a list. options are [value, label] pairs.
 */
export const selectField = (label, options, onchange) =>
  h(
    "select",
    { className: "filter", ariaLabel: label, onchange },
    ...options.map(([value, text]) => h("option", { value }, text)),
  );

/**
 * Loader shows the elements that an asynchronous function returns, or the
 * reason why the function has failed. The function receives the options for its
 * calls.
 */
export class Loader {
  element = h("div", { className: "loader" });
  #read;
  #calls = new AbortController();

  constructor(read) {
    this.#read = read;
    this.load();
  }

  /** load replaces the content, and cancels an earlier load. */
  load = async () => {
    this.#calls.abort();
    const { signal } = (this.#calls = new AbortController());
    // Without a leader, the client repeats a call for 30 seconds, so the page
    // says that it is waiting. admin.css delays this notice.
    this.element.querySelector(".waiting")?.remove();
    this.element.prepend(
      h("div", { className: "waiting" }, notice("The cluster has not answered yet. ", clusterLink())),
    );
    const content = await this.#read({ signal }).catch((err) => this.#describeFailure(err));
    if (!signal.aborted) this.element.replaceChildren(...content);
  };

  #describeFailure(err) {
    const isDenied = ["UNAUTHENTICATED", "NOT_ALLOWED", "ACCOUNT_DISABLED", "UNIMPLEMENTED"].includes(reason(err));
    if (isDenied) return [h("div", { className: "denied" }, notice(explain(err)))];
    const text = retryable(err) ? ["The cluster has no leader, or cannot be reached. ", clusterLink()] : [explain(err)];
    return [notice(...text), buttons(button("Try again", this.load))];
  }
}

const clusterLink = () => (location.hash === "#cluster" ? "" : h("a", { href: "#cluster" }, "Show its state"));

/**
 * createPagedList shows one page of a list, with buttons for the next and the
 * previous page.
 *
 * read makes the call. It receives the fields of the request that select a
 * page, and the call options. field is the name of the items in the response.
 *
 * In the result, reload reads the same page again, and restart reads the first
 * page.
 */
export function createPagedList({ read, field, createRow, emptyText }) {
  // These are the tokens of all pages up to the page that is shown.
  let tokens = [""];
  const showPage = (newTokens) => {
    tokens = newTokens;
    scrollTo(0, 0);
    loader.load();
  };
  const loader = new Loader(async (options) => {
    const shown = tokens;
    const items = [];
    let pageToken = shown.at(-1);
    // A node examines a limited number of records for each call, so a response
    // can be empty before the end.
    do {
      const response = await read({ pageSize, pageToken }, options);
      items.push(...response[field]);
      pageToken = response.nextPageToken;
    } while (pageToken && !items.length);
    return [
      items.length
        ? list(items.map(createRow))
        : notice(shown.length > 1 ? "The list has no further entries." : emptyText),
      buttons(
        shown.length > 1 && button("Previous page", () => showPage(shown.slice(0, -1))),
        pageToken && button("Next page", () => showPage([...shown, pageToken])),
      ),
    ];
  });
  return { element: loader.element, reload: () => void loader.load(), restart: () => showPage([""]) };
}
