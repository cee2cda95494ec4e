import { toRoom } from "chat-client";
import { css, html, nothing } from "lit";
import { define } from "../core/element.ts";
import { t } from "../core/locale.ts";
import { renderFilter, type ReadPage } from "../widgets/pages.ts";
import { openPanel } from "../widgets/panel.ts";
import { isolate } from "../core/person.ts";
import { ResultList, type Result } from "./results.ts";
import { hasRoomList, title } from "../core/room.ts";
import { session } from "../core/session.ts";

const pageSize = 30;

// On a phone, the jump to a result closes the panel. So the words stay for the
// next search, but not for the next user.
const lastWords = new WeakMap<object, string>(); // by mirror

/**
 * showSearch opens the search for messages in the panel. roomId is the open
 * room, or "". Without words, it repeats the last search.
 */
export function showSearch(from: Element, roomId: string, words = lastWords.get(session.mirror) ?? "") {
  const body = html`<chat-search .roomId=${roomId} .words=${words}></chat-search>`;
  openPanel(from, { title: t("searchMessages"), body });
}

/** Search finds messages while the user types. */
class Search extends ResultList {
  static properties = { roomId: {}, words: {} };
  declare roomId: string;
  declare words: string;

  static styles = [
    ...ResultList.styles,
    css`
      chat-search {
        display: block;
      }
      chat-search .scope {
        display: flex;
        align-items: center;
        gap: 8px;
        padding: 2px 18px;
        font-size: 0.9em;
      }
      chat-search .scope input {
        flex: none;
        width: 16px;
        height: 16px;
        margin: 4px 0;
        accent-color: var(--accent);
      }
    `,
  ];

  #isOnlyHere = false;

  protected firstUpdated() {
    this.#find(this.words, true);
    this.querySelector("input")!.focus({ preventScroll: true });
    this.querySelector("input")!.select();
  }

  #find(words: string, isFinal: boolean) {
    lastWords.set(session.mirror, words);

    // A lone room is about one matter, such as an order.
    const target = this.roomId && (this.#isOnlyHere || !hasRoomList(this)) ? toRoom(this.roomId) : undefined;
    const read: ReadPage<Result> = async (pageToken, o) => {
      const page = await session.client.messages.searchMessages({ words, target, pageSize, pageToken }, o);
      return [page.messages.map((message, i) => ({ message, ranges: page.highlights[i]?.ranges })), page.nextPageToken];
    };

    if (isFinal) this.pages.start(words ? read : undefined);
    else this.pages.startAfterPause(words ? read : undefined);
  }

  #setScope(e: Event) {
    this.#isOnlyHere = (e.target as HTMLInputElement).checked;
    this.#find(this.querySelector("input")!.value.trim(), true);
  }

  protected render() {
    const room = hasRoomList(this) ? session.mirror.get(this.roomId)?.room : undefined;
    const { isComplete, items } = this.pages;
    const empty = t(isComplete ? "searchEmpty" : "searchHint");
    return html`${renderFilter(t("searchWords"), this.words, (words, isFinal) => this.#find(words, isFinal))}
      ${
        room
          ? html`<label class="scope"><input type="checkbox" @change=${this.#setScope} />
            <span class="ellipsis">${t("searchOnlyIn", { name: isolate(title(room)) })}</span></label>`
          : nothing
      }
      ${this.renderResults(room && !this.#isOnlyHere ? "" : this.roomId)}
      ${this.pages.renderEnd("search", empty, t("searchCount", { count: items.length }))}`;
  }
}
define("chat-search", Search);
