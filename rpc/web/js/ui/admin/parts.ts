import { timestampDate, type Message } from "chat-client";
import { html, nothing } from "lit";
import { toPattern } from "../core/directory.ts";
import { icon } from "../core/icons.ts";
import { formatDayAndTime, t } from "../core/locale.ts";
import { openMenu, type MenuItems } from "../widgets/menu.ts";

/** when returns a template or a text if a condition holds. */
export const when = (condition: unknown, content: unknown) => (condition ? content : nothing);

export const formatTimestamp = (time: Message["createTime"]) => (time ? formatDayAndTime(timestampDate(time)) : "");

export const button = (label: string, click: () => unknown, kind = "") =>
  html`<button type="button" class="button ${kind}" @click=${click}>${label}</button>`;

export const heading = (text: string, ...buttons: unknown[]) =>
  html`<header><h2 tabindex="-1">${text}</h2><div class="buttons">${buttons}</div></header>`;

export const notice = (...content: unknown[]) => html`<p class="notice" part="notice" role="status">${content}</p>`;

export const tag = (text: string, kind = "") => html`<span class="tag ${kind}">${text}</span>`;

export const list = (rows: unknown[]) => html`<ul class="list">${rows}</ul>`;

/** row returns an item of a list. It omits empty details. */
export const row = (name: string, tags: unknown[], details: (string | undefined)[], ...controls: unknown[]) =>
  html`<li tabindex="-1">
    <div>
      <p class="name"><bdi>${name}</bdi>${tags}</p>
      <small>${details.filter(Boolean).map((text) => html`<span><bdi>${text}</bdi></span>`)}</small>
    </div>${controls}
  </li>`;

export function menuButton(name: string, items: () => MenuItems) {
  const label = t("membersActions", { name });
  return html`<button type="button" class="icon" title=${label} aria-label=${label} aria-haspopup="menu"
    @click=${(e: Event) => openMenu(e.currentTarget as HTMLElement, items())}>${icon("more")}</button>`;
}

export const searchField = (label: string, initial: string, find: (pattern: string) => void) =>
  html`<input type="search" class="field filter" placeholder=${label} aria-label=${label} spellcheck="false"
    value=${initial} @input=${(e: Event) => find(toPattern((e.target as HTMLInputElement).value))} />`;

/** selectField returns a filter. options are pairs of a value and a label. */
export const selectField = (label: string, options: [unknown, string][], select: (value: string) => void) =>
  html`<select class="field filter" aria-label=${label}
    @change=${(e: Event) => select((e.target as HTMLSelectElement).value)}
    >${options.map(([value, text]) => html`<option value=${value}>${text}</option>`)}</select>`;
