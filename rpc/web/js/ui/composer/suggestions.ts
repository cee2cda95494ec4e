import { findMentions, type Client, type Profile, type Room } from "chat-client";
import { css, html, nothing } from "lit";
import type { Typed } from "./drafts.ts";
import { adopt, type ChatElement } from "../core/element.ts";
import { searchEmoji } from "../emoji/emoji.ts";
import { icon } from "../core/icons.ts";
import { t } from "../core/locale.ts";
import { namePauseMs } from "../widgets/pages.ts";
import { displayName, profile, renderAvatar, renderName } from "../core/person.ts";
import { may, parentRoom } from "../core/room.ts";
import { session, sleep } from "../core/session.ts";

const maxShown = 6;

/** The search among the members ends when it has this many to choose from. */
const enoughMembers = 30;
const pageSize = 100; // the limit of BatchGetAccounts
const maxNameLength = 256; // the longest display name
const maxPatternLength = 64; // characters that always fit into a pattern

/** Suggestion is a way to complete the word before the cursor. */
export interface Suggestion {
  /** The text that replaces the word and its sign. */
  text: string;

  /** The whole names by which the user finds the suggestion, its own first. */
  names: string[];
  render(): unknown;

  /** The name of the member whom the text mentions. */
  user?: string;
  chosen?: Typed["chosen"][0];
}

type MemberSearch = Parameters<Client["rooms"]["listMembers"]>[0];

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
 * Suggestions completes members after "@", and emoji after ":". It offers the
 * senders of the loaded messages at once. The node then searches the members,
 * so the list is current in a room of any size.
 *
 * The word after "@" can contain spaces, as long as it is the beginning of a
 * member's name. Otherwise the user has gone on to write ordinary text.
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

  /** The senders whom the node has not found, until the next reset. */
  #absent = new Set<string>();

  /** The folded names of all who were offered, until the next reset. */
  #offered = new Set<string>();

  /** Whether the user has chosen the selection with the arrow keys. */
  #isPicked = false;

  /** The last folded word for which the node has returned all of its matches. */
  #exhausted?: { word: string; found: Suggestion[] };

  constructor(composer: ChatElement, id: string) {
    this.id = id;
    this.#onChange = () => composer.requestUpdate();
    adopt(composer, styles);
  }

  get selected(): Suggestion | undefined {
    return this.items[this.index];
  }

  /**
   * Whether the user has typed a mention of the selection and of nobody else, or
   * a name with ordinary text after it, or other text. Enter then sends the message.
   */
  get isTypedOut() {
    if (this.#isMereOffer) return true;

    const word = this.#token.slice(1);
    const isMention = (s: Suggestion) =>
      hasSpace(word) ? s.names.map(fold).includes(fold(word)) : s.text.toLowerCase() === `@${word.toLowerCase()}`;
    const same = this.items.filter(isMention);
    return same.length ? same.length === 1 && same[0] === this.selected : this.#endsWithText(word);
  }

  /**
   * Whether the word is probably meant as it is, as in "at :30" or "returns
   * :ok". The list then highlights nothing, and needs Tab, an arrow or a click.
   */
  get #isMereOffer(): boolean {
    if (this.#isPicked || !this.selected) return false;

    const word = fold(this.#token.slice(1));
    const beginsName = this.selected.names.some((name) => fold(name).startsWith(word));
    if (this.#token[0] !== ":") return /^\d+$/.test(word) && !beginsName;
    return !beginsName || !/^([a-z].{2}|\+1)/.test(word);
  }

  /**
   * #endsWithText tells "@Kim ok" from "@Kim Ok", if the room has Kim and Kim
   * Okada: after a whole name, only the exact spelling continues a longer one.
   */
  #endsWithText(word: string): boolean {
    const [, name, rest] = /^(.*\S)\s+(\S+)$/.exec(word) ?? [];
    if (!name || this.index > 0 || !this.#offered.has(fold(name))) return false;
    return !this.selected?.names.some((longer) => longer.includes(` ${rest}`));
  }

  /** update follows a change of the text or of the cursor. */
  update(key: string, text: string, cursor: number) {
    const token = findToken(text, cursor);
    const start = cursor - token.length;
    if (token === this.#token && start === this.start) return;

    // Until the response arrives, Enter must not select what no longer matches.
    const word = token.slice(1);
    const kept = token && start === this.start ? selectMatches(this.items, fold(word)) : [];
    this.close();
    this.#isPicked = false;
    this.#token = token;
    this.start = start;
    this.#show(kept);
    if (!token || endsMention(kept, fold(word)) || this.#isText(fold(word))) return;

    this.#search = new AbortController();
    const { signal } = this.#search;
    const search = token[0] === ":" ? this.#suggestEmoji(word, signal) : this.#suggestMembers(key, word, signal);
    search.catch(() => {
      // The user can still type the whole name. The text after it stays here.
      if (!signal.aborted && token[0] !== ":") this.#exhausted = { word: fold(word), found: this.items };
    });
  }

  /** #isText reports whether a search has shown that no name begins with words. */
  #isText(words: string): boolean {
    const last = this.#exhausted;
    return !!last && hasSpace(words) && words.startsWith(last.word) && !selectMatches(last.found, words).length;
  }

  async #suggestEmoji(word: string, signal: AbortSignal) {
    const items = await suggestEmoji(word);
    if (!signal.aborted) this.#show(items);
  }

  async #suggestMembers(key: string, word: string, signal: AbortSignal) {
    const room = parentRoom(key);
    if (!room) return;

    // Among equal matches, those who have written last come first.
    const senders = listSenders(room, key).filter((name) => !this.#absent.has(name));
    const show = (members: Suggestion[]) => {
      const unique = [...new Map(members.map((s) => [s.user, s])).values()];
      unique.sort((a, b) => senders.indexOf(b.user!) - senders.indexOf(a.user!));
      this.#show([...unique, ...suggestEveryone(room, word)]);
    };

    const known = senders.flatMap((name) => profile(name) ?? []).flatMap(toSuggestion);
    show(selectMatches([...known, ...this.items], fold(word)).filter((s) => s.user));
    const unconfirmed = this.items.filter((s) => s.user);
    await sleep(namePauseMs);

    const found: Suggestion[] = [];
    const pattern = [...word].slice(0, maxPatternLength).join("");
    const search = async (request: MemberSearch) => {
      const [members, next] = await searchMembers({ ...request, roomId: room.id, pattern }, signal);
      found.push(...members);
      signal.throwIfAborted();
      show([...unconfirmed, ...found]);
      return next;
    };

    let pageToken = "";
    do pageToken = await search({ pageToken });
    while (pageToken && found.length < enoughMembers);
    if (!pageToken) this.#exhausted = { word: fold(word), found };

    // Among thousands of matches, the best ones can be on any page: the member
    // whose whole name is the word, and those who were offered first.
    if (pageToken) pageToken = await search({ mentionTexts: [word, ...unconfirmed.map((s) => s.names[0])] });
    if (pageToken) return;

    // A large room has no event that tells the page that a sender has left.
    for (const { user } of unconfirmed) if (!found.some((s) => s.user === user)) this.#absent.add(user!);
    show(found);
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
    this.#absent.clear();
    this.#offered.clear();
    this.#exhausted = undefined;
  }

  move(step: number) {
    if (this.#isMereOffer && step > 0) step = 0;
    this.#isPicked = true;
    this.index = (this.index + step + this.items.length) % this.items.length;
    this.#onChange();
  }

  /** A selection that the user has moved stays on its item. */
  #show(items: Suggestion[]) {
    const id = (s?: Suggestion) => s?.user ?? s?.text;
    const moved = this.index > 0 && id(this.selected);
    for (const name of items.flatMap((s) => s.names)) this.#offered.add(fold(name));

    const word = fold(this.#token.slice(1));
    if (hasSpace(word)) items = endsMention(items, word) ? [] : selectMatches(items, word);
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
      <li id="${this.id}-${i}" role="option" aria-selected=${i === this.index && !this.#isMereOffer}
        @click=${() => choose(s)}>${s.render()}</li>`,
      )}</ul>`;
  }
}

/**
 * findToken returns the sign and the word before the cursor, or "". A sign
 * counts where findMentions accepts one, so not in code, links or addresses.
 * If the last word has no sign, the token begins at the last "@" of the line.
 */
function findToken(text: string, cursor: number): string {
  const before = text.slice(Math.max(0, cursor - maxNameLength - 1), cursor);
  const lastWord = /[@＠][^\s@＠]*$|(?<![\w:]):[a-z\d+][\w+-]+$/iu.exec(before);
  const token = (lastWord ?? /[@＠][^\s@＠][^\n@＠]*$/.exec(before))?.[0];
  if (!token) return "";

  const start = cursor - token.length;
  const probe = `${text.slice(0, start)}@everyone ${text.slice(cursor)}`;
  return findMentions(probe, []).ranges.some((r) => r.start === start) ? token : "";
}

async function suggestEmoji(word: string): Promise<Suggestion[]> {
  return (await searchEmoji(word.toLowerCase())).map(({ emoji, shortcode }) => ({
    text: emoji,
    names: [shortcode],
    render: () => html`<span class="symbol">${emoji}</span><bdi dir="ltr" class="ellipsis">:${shortcode}:</bdi>`,
  }));
}

function suggestEveryone(room: Room, word: string): Suggestion[] {
  if (!may(room, "mentionEveryone") || !"everyone".startsWith(word.toLowerCase())) return [];

  const render = () => html`<span class="symbol">${icon("bell")}</span><bdi>@everyone</bdi>
    <small class="ellipsis">${t("notifiesAll")}</small>`;
  return [{ text: "@everyone", names: ["everyone"], render }];
}

/**
 * listSenders returns the other users who have written in a room or in its open
 * thread, with the most recent one last. It omits those known to have left.
 */
function listSenders(room: Room, key: string): string[] {
  const { mirror, user } = session;
  const senders = [room.id, key].flatMap((k) => mirror.get(k)?.messages ?? []).map((m) => m.sender);
  const unique = [...new Set(senders.reverse())].reverse();

  // In a small room, each other member has a read marker.
  const markers = mirror.get(room.id)?.readMarkers;
  const mayBeMember = (name: string) => (markers?.size ? markers.has(name) : room.members > 1);
  return unique.filter((name) => name && name !== user && mayBeMember(name));
}

/** searchMembers returns a page of the other members, and the next token. */
async function searchMembers(request: MemberSearch, signal: AbortSignal): Promise<[Suggestion[], string]> {
  const { client, user } = session;
  const { members, nextPageToken } = await client.rooms.listMembers({ ...request, pageSize }, { signal });
  const names = members.map((m) => m.name).filter((name) => name && name !== user);
  if (!names.length) return [[], nextPageToken];

  const { accounts } = await client.accounts.batchGetAccounts({ names }, { signal });
  return [accounts.flatMap(toSuggestion), nextPageToken];
}

/**
 * A display name can imitate another one, so a mention has the unique name,
 * unless that is an ID.
 */
function toSuggestion(account: Profile): Suggestion[] {
  const { name, nameIsId } = account;
  const label = nameIsId ? displayName(account) : name;
  if (!label || fold(label) === "everyone") return [];
  const render = () => html`${renderAvatar(name)}${renderName(name, { account })}`;
  const chosen = nameIsId ? { name, displayName: label } : undefined;
  return [{ text: `@${label}`, names: [label, displayName(account)], render, user: name, chosen }];
}

/** fold approximates the rule of the node, which has the last word. */
const fold = (text: string) => text.normalize("NFKD").replace(/\p{M}/gu, "").toLowerCase();

const noMatch = 3;

const hasSpace = (word: string) => /\s/.test(word);

/**
 * rank is lowest for the best match of a folded word. A word with a space
 * matches only the beginning of a name.
 */
function rank({ names }: Suggestion, word: string): number {
  const folded = names.map(fold);
  if (hasSpace(word)) {
    if (folded.includes(word.trimEnd())) return 0;
    return folded.some((name) => name.startsWith(word)) ? 1 : noMatch;
  }

  if (folded[0] === word) return 0;
  if (folded.some((name) => ` ${name}`.includes(` ${word}`))) return 1;
  return folded.some((name) => name.includes(word)) ? 2 : noMatch;
}

const selectMatches = (items: Suggestion[], word: string) => items.filter((s) => rank(s, word) < noMatch);

/**
 * endsMention reports whether a folded word is a whole name and a space, as
 * after a completion. Enter must then send the text, not choose a longer name.
 */
const endsMention = (items: Suggestion[], word: string) => /\s$/.test(word) && items.some((s) => !rank(s, word));

declare module "../core/extras.ts" {
  interface Extras {
    Suggestions: typeof Suggestions;
  }
}
