import { findMentions, type Account } from "chat-client";
import { css, html, nothing } from "lit";
import type { Typed } from "./drafts.ts";
import { adopt, type ChatElement } from "../core/element.ts";
import { searchEmoji } from "../emoji/emoji.ts";
import { icon } from "../core/icons.ts";
import { t } from "../core/locale.ts";
import { displayName, renderAvatar, renderName } from "../core/person.ts";
import { may, parentRoom } from "../core/room.ts";
import { session, sleep } from "../core/session.ts";

const maxShown = 6;

/** The search among the members ends when it has this many to choose from. */
const enoughMembers = 30;
const maxBatch = 100; // the limit of BatchGetAccounts
const pageSize = 500;

/** Each search is a call, so it waits until the user pauses. */
const searchDelayMs = 80;

/** Suggestion is a way to complete the word before the cursor. */
export interface Suggestion {
  /** The text that replaces the word and its sign. */
  text: string;

  /** The names by which the user finds the suggestion. */
  words: string[];
  render(): unknown;
  chosen?: Typed["chosen"][0];
}

const styles = css`
  chat-composer .suggestions {
    position: absolute;
    z-index: 5;
    bottom: calc(100% + 6px);
    inset-inline-start: var(--gutter);
    width: min(380px, 100% - 2 * var(--gutter));
    padding: 4px;
    border: 1px solid var(--line);
    border-radius: calc(var(--radius) * 1.5);
    background: var(--raised);
    box-shadow: var(--shadow);
  }
  chat-composer .suggestions li {
    --size: 24px;
    display: flex;
    align-items: center;
    gap: 8px;
    padding: 4px 8px;
    border-radius: var(--radius);
    cursor: pointer;
  }
  chat-composer .suggestions li:hover {
    background: var(--hover);
  }
  chat-composer .suggestions li[aria-selected="true"] {
    background: var(--tint);
    outline: 1px solid transparent;
  }
  chat-composer .symbol {
    display: grid;
    place-items: center;
    flex: none;
    width: 24px;
    font-size: 1.2em;
    line-height: 24px;
  }
`;

/**
 * Suggestions completes members after "@", and emoji after ":". The node
 * searches the members, so the list is current in a room of any size.
 */
export class Suggestions {
  /** The ID of the list. That of an item also has "-" and its index. */
  readonly id: string;
  items: Suggestion[] = [];
  index = 0;

  /** The position of the sign in the text. */
  start = 0;

  #token = ""; // the sign and the word
  #search?: AbortController;
  #onChange: () => void;

  constructor(composer: ChatElement, id: string) {
    this.id = id;
    this.#onChange = () => composer.requestUpdate();
    adopt(composer, styles);
  }

  get selected(): Suggestion | undefined {
    return this.items[this.index];
  }

  /** Whether the user has typed the one thing that the selection inserts. */
  get isTypedOut() {
    const same = this.items.filter((s) => s.text.toLowerCase() === `@${this.#token.slice(1).toLowerCase()}`);
    return same.length === 1 && same[0] === this.selected;
  }

  /** update follows a change of the text or of the cursor. */
  update(key: string, text: string, cursor: number) {
    const token = findToken(text, cursor);
    const start = cursor - token.length;
    if (token === this.#token && start === this.start) return;

    // Until the response arrives, Enter must not select what no longer matches.
    const matches = (s: Suggestion) => rank(s, fold(token.slice(1))) < noMatch;
    const kept = token && start === this.start ? this.items.filter(matches) : [];
    this.close();
    this.#token = token;
    this.start = start;
    this.#show(kept);
    if (!token) return;

    this.#search = new AbortController();
    const { signal } = this.#search;
    const show = (items: Suggestion[]) => {
      if (!signal.aborted) this.#show(items);
    };
    const word = token.slice(1);
    const search = token[0] === ":" ? suggestEmoji(word).then(show) : suggestMembers(key, word, signal, show);
    search.catch(() => {}); // The user can still type the whole name.
  }

  /** close hides the list until the word changes. */
  close() {
    this.#search?.abort();
    if (this.items.length) this.#show([]);
  }

  /** reset hides the list until the next update. */
  reset() {
    this.close();
    this.#token = "";
  }

  move(step: number) {
    this.index = (this.index + step + this.items.length) % this.items.length;
    this.#onChange();
  }

  /** A selection that the user has moved stays on its item. */
  #show(items: Suggestion[]) {
    const id = (s?: Suggestion) => s?.chosen?.name ?? s?.text;
    const moved = this.index > 0 && id(this.selected);
    const word = fold(this.#token.slice(1));
    this.items = items.sort((a, b) => rank(a, word) - rank(b, word)).slice(0, maxShown);

    const index = this.items.findIndex((s) => id(s) === moved);
    this.index = Math.max(0, index);
    this.#onChange();
  }

  render(choose: (s: Suggestion) => void) {
    if (!this.items.length) return nothing;
    // The field must keep the focus.
    return html`<ul class="suggestions" part="suggestions" id=${this.id} role="listbox" aria-label=${t("suggestions")}
      @mousedown=${(e: Event) => e.preventDefault()}>${this.items.map(
        (s, i) => html`
      <li id="${this.id}-${i}" role="option" aria-selected=${i === this.index}
        @click=${() => choose(s)}>${s.render()}</li>`,
      )}</ul>`;
  }
}

/**
 * findToken returns the sign and the word before the cursor, or "". A sign
 * counts where findMentions accepts one, so not in code, links or addresses.
 */
function findToken(text: string, cursor: number): string {
  const before = text.slice(Math.max(0, cursor - 64), cursor);
  const token = /[@＠][^\s@＠]*$|(?<![\w:]):[a-z\d+][\w+-]+$/iu.exec(before)?.[0] ?? "";
  if (!token) return "";

  const start = cursor - token.length;
  const probe = `${text.slice(0, start)}@everyone ${text.slice(cursor)}`;
  return findMentions(probe, []).ranges.some((r) => r.start === start) ? token : "";
}

async function suggestEmoji(word: string): Promise<Suggestion[]> {
  return (await searchEmoji(word.toLowerCase())).map(({ emoji, shortcode }) => ({
    text: emoji,
    words: [shortcode],
    render: () => html`<span class="symbol">${emoji}</span><bdi dir="ltr" class="ellipsis">:${shortcode}:</bdi>`,
  }));
}

/** suggestMembers calls show again for each page that has further members. */
async function suggestMembers(key: string, word: string, signal: AbortSignal, show: (s: Suggestion[]) => void) {
  const { client, mirror, user } = session;
  const room = parentRoom(key);
  if (!room) return;
  await sleep(searchDelayMs);

  const everyone: Suggestion[] = [];
  if (may(room, "mentionEveryone") && "everyone".startsWith(word.toLowerCase())) {
    const render = () => html`<span class="symbol">${icon("bell")}</span><bdi>@everyone</bdi>
      <small class="ellipsis">${t("notifiesAll")}</small>`;
    everyone.push({ text: "@everyone", words: ["everyone"], render });
  }

  // Among equal matches, those who have written last come first.
  const senders = mirror.get(key)?.messages.map((m) => m.sender) ?? [];
  const byActivity = (a: string, b: string) => senders.lastIndexOf(b) - senders.lastIndexOf(a);
  const byPrefix = (a: string, b: string) => +b.startsWith(fold(word)) - +a.startsWith(fold(word));

  const found: Account[] = [];
  let pageToken = "";
  do {
    const request = { roomId: room.id, pattern: word, pageSize, pageToken };
    const page = await client.rooms.listMembers(request, { signal });
    const others = page.members.map((m) => m.name).filter((name) => name && name !== user);
    const names = others.sort((a, b) => byPrefix(a, b) || byActivity(a, b)).slice(0, maxBatch);
    if (names.length) {
      const { accounts } = await client.accounts.batchGetAccounts({ names }, { signal });
      found.push(...accounts);
    }
    found.sort((a, b) => byActivity(a.name, b.name));

    pageToken = page.nextPageToken;
    if (names.length || !pageToken) show([...found.flatMap(toSuggestion), ...everyone]);
  } while (pageToken && found.length < enoughMembers);
}

/**
 * A display name can imitate another one, so a mention has the unique name,
 * unless that is an ID.
 */
function toSuggestion(account: Account): Suggestion[] {
  const { name, nameIsId } = account;
  const label = nameIsId ? displayName(account) : name;
  if (!label || fold(label) === "everyone") return [];
  const render = () => html`${renderAvatar(name)}${renderName(name)}`;
  const chosen = nameIsId ? { name, displayName: label } : undefined;
  return [{ text: `@${label}`, words: [label, ...displayName(account).split(" ")], render, chosen }];
}

/** fold serves only the order of the list. The node decides what matches. */
const fold = (text: string) => text.normalize("NFKD").replace(/\p{M}/gu, "").toLowerCase();

const noMatch = 3;

/** rank is lowest for the best match of a folded word. */
function rank({ words }: Suggestion, word: string): number {
  const folded = words.map(fold);
  if (folded[0] === word) return 0;
  if (folded.some((w) => w.startsWith(word))) return 1;
  return folded.some((w) => w.includes(word)) ? 2 : noMatch;
}
