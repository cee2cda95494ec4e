import { MemberRole, reason, RoomKind, type Account, type Room } from "chat-client";
import { css, html, nothing, type PropertyValues } from "lit";
import { keyed } from "lit/directives/keyed.js";
import { renderAddition } from "../message/addition.ts";
import { ask } from "../widgets/dialog.ts";
import { hasDirectory, ignoreRejection, toPattern } from "../core/directory.ts";
import { ChatElement, define, navigate } from "../core/element.ts";
import { explain, isOutage } from "../core/errors.ts";
import { icon, iconButton, type Icon } from "../core/icons.ts";
import { t } from "../core/locale.ts";
import { displayName, hasID, isGuest, isolate, profile, renderAvatar, renderName } from "../core/person.ts";
import { changesAccess } from "../core/events.ts";
import { afterReconnection } from "../core/reconnection.ts";
import { withTerms } from "../core/restriction.ts";
import { namePauseMs } from "../widgets/pages.ts";
import { showProgress } from "../widgets/progress.ts";
import { givenTitle, mayStart, parentRoom, renderSign, renderTitle, uniqueName, withRoomName } from "../core/room.ts";
import { OwnRooms } from "./archive.ts";
import { showSearch } from "./search.ts";
import { operation, session } from "../core/session.ts";

/** The number of users, and of rooms, that one page of results has. */
const searchSize = 8;
const listingSize = 50;

/** The milliseconds for which a reload waits for further changes. */
const reloadPauseMs = 300;

/** Found has the results of the cluster, and the tokens of their next pages. */
interface Found {
  rooms: Room[];
  accounts: Account[];
  nextRooms?: string;
  nextAccounts?: string;
}

/**
 * Finder lists the rooms and users that match a text, or the archived rooms. It
 * is a child of RoomList, and uses its styles.
 */
export class Finder extends ChatElement {
  static properties = { text: {}, listing: {}, found: { state: true }, error: { state: true } };
  declare text: string;

  /** What to show in place of the matches of a text. */
  declare listing?: "all" | "archived";

  /** The key of the open conversation, to which a search can be limited. */
  declare roomKey: string;

  /** close returns to the list of conversations. */
  declare close: () => void;

  declare private found?: Found;
  declare private error?: string;

  static styles = css`
    chat-finder {
      display: block;
    }
    chat-rooms chat-finder .entry {
      --size: 28px;
      min-height: 38px;
    }
    chat-finder .entry > .label {
      flex: 1;
      min-width: 0;
    }
    chat-finder .heading {
      display: flex;
      align-items: center;
      justify-content: space-between;
    }
    chat-rooms chat-finder .heading:has(button) {
      padding-block: 0;
      padding-inline-end: 2px;
    }
    chat-finder .error {
      padding: 8px;
    }
  `;

  #search = new AbortController();
  #own = new OwnRooms();

  #unsubscribe?: () => void;
  #reloadTimer = 0;

  constructor() {
    super();
    afterReconnection(this, () => {
      if (isOutage(this.error)) this.#reloadIn(0);
    });
  }

  connectedCallback() {
    super.connectedCallback();
    const { mirror } = session;
    this.#unsubscribe = mirror.subscribe((event) => {
      if (event && (event.kind.case === "archiveChanged" || changesAccess(mirror, event)))
        this.#reloadIn(reloadPauseMs);
    });
  }

  disconnectedCallback() {
    super.disconnectedCallback();
    this.#search.abort();
    this.#unsubscribe?.();
    clearTimeout(this.#reloadTimer);
  }

  /** #reloadIn reads the results again, and shows the old ones meanwhile. */
  #reloadIn(ms: number) {
    const reload = async () => {
      const count = this.found?.rooms.length ?? 0;
      const { signal } = this.#restart();
      this.#own.expire();
      await this.#load(true);
      while (!signal.aborted && !this.error && this.found?.nextRooms && this.found.rooms.length < count)
        await this.#load();
    };
    clearTimeout(this.#reloadTimer);
    this.#reloadTimer = setTimeout(reload, ms);
  }

  #restart(): AbortController {
    this.#search.abort();
    this.#search = new AbortController();
    return this.#search;
  }

  /**
   * openFirst opens the first result. It does not wait for the cluster, so that
   * nobody joins a room without having seen its name.
   */
  openFirst() {
    this.querySelector<HTMLElement>(this.found ? "ul button" : ".result")?.click();
  }

  protected willUpdate(changed: PropertyValues) {
    if (!changed.has("text") && !changed.has("listing")) return;

    const { signal } = this.#restart();
    this.found = undefined;
    this.error = undefined;

    const load = () => {
      if (!signal.aborted) void this.#load();
    };
    setTimeout(load, this.listing ? 0 : namePauseMs);
  }

  /** #load adds the next page to the results, or replaces them with the first page. */
  async #load(isFirst = false) {
    const { rooms, accounts } = session.client;
    const { signal } = this.#search;
    const shown = this.found;
    const old = isFirst ? undefined : shown;
    const request = { pattern: this.#pattern, pageSize: this.listing ? listingSize : searchSize };
    const isArchive = this.listing === "archived";

    const roomPage = async (pageToken?: string) => {
      if (isArchive) return rooms.listRooms({ archived: true, pageToken }, { signal });
      const page = await rooms.searchRooms({ ...request, pageToken }, { signal }).catch(ignoreRejection);
      // Without a public directory, only the name of a room finds it. A user
      // who sees the title "Summer party" does not see "summer-party".
      const pattern = request.pattern.replace(/\s+/g, "-");
      const isFinal = !page || pageToken || page.rooms.length || page.nextPageToken || pattern === request.pattern;
      return isFinal ? page : rooms.searchRooms({ pattern }, { signal });
    };

    try {
      const [r, a] = await Promise.all([
        old?.nextRooms === "" ? undefined : roomPage(old?.nextRooms),
        old?.nextAccounts === "" || isArchive
          ? undefined
          : accounts.listAccounts({ ...request, pageToken: old?.nextAccounts }, { signal }).catch(ignoreRejection),
        !this.listing && this.#own.load().catch(ignoreRejection),
      ]);
      if (signal.aborted || shown !== this.found) return;

      const newRooms = r?.rooms.filter((room) => this.listing !== "all" || isJoinable(room)) ?? [];
      this.error = undefined;
      this.found = {
        rooms: [...(old?.rooms ?? []), ...newRooms],
        accounts: [...(old?.accounts ?? []), ...(a?.accounts ?? [])],
        nextRooms: r?.nextPageToken ?? "",
        nextAccounts: a && mayStart() ? a.nextPageToken : "", // others are offered no users
      };

      // A page can be empty although further results exist.
      if (this.#hasMore && !newRooms.length && !a?.accounts.length) await this.#load();
    } catch (err) {
      if (!signal.aborted) this.error = explain(err);
    }
  }

  get #pattern() {
    return toPattern(this.text);
  }

  /** Whether the user already has a room whose title is the text. */
  get #hasOwnRoom() {
    const rooms = [...session.mirror.rooms.map((r) => r.room), ...this.#own.archived];
    const wanted = fold(this.#pattern);
    return rooms.some((room) => !room.peer && fold(room.displayName || room.name) === wanted);
  }

  get #hasMore() {
    return !!(this.found?.nextRooms || this.found?.nextAccounts);
  }

  protected render() {
    const { text, listing, found, error } = this;
    const isArchive = listing === "archived";
    const results = this.#renderResults();
    const note = results.length ? "" : this.#describeEmptyList();

    const values = { text: isolate(text) };
    const searchMessages = () => {
      const list = this.closest("chat-rooms")!;
      const roomId = parentRoom(this.roomKey)?.id ?? "";
      this.close();
      showSearch(list, roomId, text);
    };
    const create = () => createRoom(this.closest("chat-rooms")!, text, this.close);
    // Late results would take the place of an offer at which the user is aiming.
    const hasOffers = text && (found || error);
    const loadOlder = () => showProgress(this, this.#own.loadMore()).then(() => this.requestUpdate());

    return html`<div class="heading" part="list-heading">
        <h2>${t(isArchive ? "archivedRooms" : "findResults")}</h2>
        ${listing ? iconButton("close", t("close"), this.close) : nothing}
      </div>
      <div role="status">
        ${note ? html`<p class="note">${note}</p>` : nothing}
        ${
          found && results.length
            ? html`<span class="spoken">${t("findCount", { count: results.length })}</span>`
            : nothing
        }
      </div>
      ${error ? html`<p class="error" role="alert">${error}</p>` : nothing}
      <ul>
        ${results}
        ${this.#hasMore ? renderOffer("down", t("showMoreResults"), () => this.#load()) : nothing}
        ${hasOffers ? renderOffer("search", t("findMessages", values), searchMessages) : nothing}
        ${error && !found ? renderOffer("down", t("retry"), () => this.#load()) : nothing}
        ${hasOffers && this.#own.hasMore ? renderOffer("down", t("findOlderRooms"), loadOlder) : nothing}
        ${hasOffers && mayStart() && !this.#hasOwnRoom ? renderOffer("plus", t("createNamedRoom", values), create) : nothing}
      </ul>`;
  }

  #describeEmptyList(): string {
    if (!this.found) return this.error ? "" : t("loading");
    if (this.listing === "archived") return t("noArchived");
    if (this.listing === "all") return t(hasDirectory() ? "directoryEmpty" : "findByNameHint");
    return t(isGuest() ? "guestHint" : "nothingFound");
  }

  #renderResults() {
    const { rooms = [], accounts = [] } = this.found ?? {};
    if (this.listing === "archived") return rooms.map((room) => this.#renderOwn(room));
    if (!this.listing) return this.#renderMatches(rooms, accounts);

    const people = accounts.filter(({ name }) => name !== session.user);
    return [...people.map((a) => this.#renderPerson(a)), ...rooms.map((room) => this.#renderJoinable(room))];
  }

  #renderMatches(rooms: Room[], accounts: Account[]) {
    const { mirror, user } = session;
    const rank = createRanking(this.#pattern);
    const joined = mirror.rooms.map((r) => r.room).filter((r) => r.role !== MemberRole.INVITED);
    const active = new Set(joined.map((r) => r.id));
    const isFound = (r: Room) => rooms.some(({ id }) => id === r.id) || accounts.some(({ name }) => name === r.peer);
    const select = (own: Room[]) =>
      own
        .map((room) => ({ room, rank: rank(namesOf(room)) }))
        .filter(({ room, rank }) => rank !== Rank.none || isFound(room))
        .sort((a, b) => a.rank - b.rank);

    const archived = select(this.#own.archived.filter((r) => !active.has(r.id))).slice(0, listingSize);
    const own = [...select(joined), ...archived];
    const others = rooms.filter(({ id }) => !own.some(({ room }) => room.id === id));
    const people = accounts.filter(
      ({ name }) => mayStart() && name !== user && !own.some(({ room }) => room.peer === name),
    );

    // Only an exact match overtakes the user's own rooms, which appear before the others.
    const results = [
      ...own.map(({ room, rank }) => ({ rank, result: this.#renderOwn(room) })),
      ...others.map((room) => ({ rank: rank(namesOf(room)), result: this.#renderJoinable(room) })),
      ...people.map((a) => ({ rank: rank(namesOfUser(a.name, a)), result: this.#renderPerson(a) })),
    ];
    return results.sort((a, b) => +(b.rank === Rank.exact) - +(a.rank === Rank.exact)).map(({ result }) => result);
  }

  #renderPerson(account: Account) {
    const { name } = account;
    const open = () => operation().rooms.openDirectRoom({ name });
    return this.#renderResult(renderAvatar(name), renderName(name, { account }), open);
  }

  #renderJoinable(room: Room) {
    const isBanned = room.role === MemberRole.BANNED;
    const join = () =>
      operation()
        .rooms.joinRoom({ room: { case: "name", value: room.name } })
        .catch((err) => {
          // A ban without an end and a reason looks like any other rejection.
          throw isBanned && reason(err) === "NOT_ALLOWED"
            ? new Error(withTerms(t("youAreBanned"), room.restriction))
            : err;
        });
    const tag = html`<span class="tag">${t(isBanned ? "roleBanned" : "join")}</span>`;
    return this.#renderResult(renderSign(room), renderTitle(room), join, tag);
  }

  #renderOwn(room: Room) {
    const archived = room.archived && !this.listing ? html`<span class="tag">${t("archived")}</span>` : nothing;
    const tags = [renderAddition(this, "roomLabel", room), archived];
    return keyed(
      room.id,
      this.#renderResult(renderSign(room), renderTitle(room), async () => ({ room }), tags),
    );
  }

  #renderResult(sign: unknown, label: unknown, enter: () => Promise<{ room?: Room }>, tag: unknown = nothing) {
    const open = async () => {
      const list = this.closest("chat-rooms")!;
      try {
        const { room } = await enter();
        this.close();
        navigate(list, { key: room!.id });
      } catch (err) {
        this.error = isGuest() && reason(err) === "NOT_ALLOWED" ? t("guestNeedsInvitation") : explain(err);
      }
    };

    return html`<li><button type="button" class="entry result" @click=${() => showProgress(this, open())}>
      ${sign}<span class="label">${label}</span>${tag}
    </button></li>`;
  }
}
define("chat-finder", Finder);

const isJoinable = (room: Room) => room.role < MemberRole.READER;

const renderOffer = (sign: Icon, label: string, run: () => unknown) =>
  html`<li><button type="button" class="entry" @click=${run}>
    <span class="avatar sign">${icon(sign)}</span><span class="ellipsis">${label}</span>
  </button></li>`;

/** namesOf returns the names that the elements show for a room, and the key of an archived one. */
const namesOf = (room: Room): string[] => [
  givenTitle(room),
  uniqueName(room) && room.name,
  room.archived ? room.key : "",
  ...[room.peer, ...room.otherMembers].flatMap((user) => (user ? namesOfUser(user) : [])),
];

const namesOfUser = (user: string, account = profile(user)) => [displayName(account), hasID(user) ? "" : user];

/** Rank says how well a text matches the names of a result. The best match has the lowest value. */
const Rank = { exact: 0, wholeWords: 1, parts: 2, none: 3 };

/** This collator ignores case, accents, strokes, and the kind of kana. */
const collator = new Intl.Collator("en", { sensitivity: "base" });

/** fold keeps the marks of Indic scripts, Thai and kana, which make letters. */
const fold = (text: string) =>
  text
    .normalize("NFKD")
    .toLowerCase()
    .replace(/(?![\u0900-\u0eff\u3099\u309a])[\p{Mn}\p{Default_Ignorable_Code_Point}'’\u0640]/gu, "")
    .replace(/[ıßæœ]/g, (letter) => ({ ı: "i", ß: "ss", æ: "ae", œ: "oe" })[letter]!)
    .normalize("NFC");

/**
 * createRanking returns a function that compares names with a text, all of whose
 * words they must contain. The nodes search only public rooms and users, so the
 * other rooms of the user need this approximation of their rule.
 */
function createRanking(text: string): (names: string[]) => number {
  const split = (text: string) => text.split(/[\s*]+/).filter(Boolean);
  const equals = (a: string, b: string) => collator.compare(a, b) === 0;
  const words = split(fold(text));

  return (names) => {
    const all = fold(names.join("\n"));
    const contains = (word: string) => {
      for (let i = 0; i + word.length <= all.length; i++) if (equals(all.slice(i, i + word.length), word)) return true;
      return false;
    };

    if (!words.every(contains)) return Rank.none;
    const spell = (words: string[]) => words.join(" ").replaceAll("-", " ");
    if (all.split("\n").some((name) => equals(spell(split(name)), spell(words)))) return Rank.exact;
    return words.every((word) => split(all).some((other) => equals(other, word))) ? Rank.wholeWords : Rank.parts;
  };
}

/** createRoom asks for the title of a new room, and opens the room. */
export function createRoom(from: Element, title: string, onCreated?: () => void) {
  const { publicRooms } = session;
  const fields = [
    { name: "title", label: t("newRoomTitle"), value: title, required: true },
    { name: "topic", label: t("newRoomTopic"), hint: t("newRoomTopicHint") },
    ...(publicRooms ? [{ name: "isPrivate", type: "checkbox", label: t("newRoomPrivate") }] : []),
  ];

  const random = Math.random();
  ask(from, { title: t("createRoom"), fields, action: t("createRoom") }, async ({ title, topic, isPrivate }, op) => {
    const kind = isPrivate || !publicRooms ? RoomKind.PRIVATE : RoomKind.PUBLIC;
    const { room } = await withRoomName(title, random, (names) => op.rooms.createRoom({ ...names, topic, kind }));
    onCreated?.();
    navigate(from, { key: room!.id });
  });
}
