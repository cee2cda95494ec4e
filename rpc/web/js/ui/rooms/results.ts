import {
  MemberRole,
  threadKey,
  timestampDate,
  type Change,
  type Event as ChatEvent,
  type Message,
  type PendingChange,
  type Room,
  type TextRange,
} from "chat-client";
import { css, html, nothing } from "lit";
import { repeat } from "lit/directives/repeat.js";
import "../media/attachments.ts";
import { ChatElement } from "../core/element.ts";
import { icon } from "../core/icons.ts";
import { formatDayAndTime, t } from "../core/locale.ts";
import { plainText } from "../message/markdown.ts";
import { listStyles, Pages } from "../widgets/pages.ts";
import { isolate, renderAvatar, renderName, senderName } from "../core/person.ts";
import { isDirect, renderTitle, title } from "../core/room.ts";
import { session } from "../core/session.ts";

/** Result is a message in a list, with the parts of its text to mark. */
export interface Result {
  message: Message;
  ranges?: TextRange[];
}

/** An excerpt has this many characters, and this many before its first mark. */
const maxExcerpt = 240;
const maxLead = 40;

/** These characters are for private use, so no ordinary text has them. */
const markStart = "\u{10fffc}";
const markEnd = "\u{10fffd}";
const markBounds = /[\u{10fffc}\u{10fffd}]/gu;

/** ResultList is a list of messages, each of which leads to its place. */
export abstract class ResultList extends ChatElement {
  static styles = [
    listStyles,
    css`
      chat-panel .results {
        padding: 4px 8px 0;
      }
      chat-panel .results > li {
        position: relative;
        display: grid;
        grid-template-columns: auto minmax(0, 1fr) auto;
        align-items: start;
        padding: 9px 8px;
        border-radius: var(--radius);
      }
      @media (hover) {
        chat-panel .results > li:hover {
          --behind: var(--side);
          background: var(--side);
        }
      }
      chat-panel .results > li > .avatar {
        margin-block-start: 3px;
        margin-inline-end: 10px;
      }
      chat-panel .results > li > :is(.icon, chat-attachments) {
        position: relative;
      }
      chat-panel .results chat-attachments {
        grid-column: 2 / -1;
      }
      chat-panel .jump {
        display: grid;
        grid-template-columns: minmax(0, 1fr);
        gap: 1px;
        outline: none;
      }
      chat-panel .jump::before {
        content: "";
        position: absolute;
        inset: 0;
        border-radius: var(--radius);
      }
      chat-panel .jump:focus-visible::before {
        outline: 2px solid var(--accent);
        outline-offset: -2px;
      }
      chat-panel .jump .by {
        display: flex;
        font-weight: 600;
      }
      chat-panel .jump small {
        display: flex;
        align-items: center;
        gap: 4px;
        color: var(--soft);
        font-size: 0.83em;
      }
      chat-panel .jump small svg {
        width: 14px;
        height: 14px;
      }
      chat-panel .jump small .unique {
        font-size: inherit;
      }
      chat-panel .jump time {
        flex: none;
      }
      chat-panel .jump .ellipsis + time::before {
        content: "·" / "";
        margin-inline-end: 4px;
      }
      chat-panel .excerpt {
        display: -webkit-box;
        -webkit-box-orient: vertical;
        -webkit-line-clamp: 4;
        overflow: hidden;
        justify-self: start;
        max-width: 100%;
        overflow-wrap: anywhere;
        text-align: start;
      }
      chat-panel .excerpt mark {
        border-radius: 3px;
        background: light-dark(#ffe58a, #6b5410);
        color: light-dark(#1d1e21, #fff);
      }
    `,
  ];

  protected readonly pages: Pages<Result> = new Pages(
    this,
    (kind) => this.isOutdatedBy(kind),
    (results, kind) =>
      kind.case === "messageChanged"
        ? this.withChanged(results, kind.value.message!)
        : results.filter(({ message }) => !this.#isLostBy(message, kind)),
  );

  /** The rooms and threads that the mirror lacks, such as archived ones. */
  #otherRooms = new Map<string, Room | undefined>();

  /** The results of the user's changes for which the list waits. */
  #awaited = new WeakSet<Promise<boolean>>();
  #unsubscribe?: () => void;

  connectedCallback() {
    super.connectedCallback();
    this.#unsubscribe = session.mirror.subscribe(() => this.#awaitChanges());
    this.#awaitChanges();
  }

  disconnectedCallback() {
    super.disconnectedCallback();
    this.#unsubscribe?.();
  }

  /** The user's own changes do not always have events, as in an archived room. */
  #awaitChanges() {
    for (const { change, result } of session.mirror.changes) {
      if (this.#awaited.has(result) || change.kind === "withdraw") continue;

      this.#awaited.add(result);
      void result.then((isDone) => {
        if (!isDone || !this.isChangedBy(change)) return;
        this.pages.items = this.pages.items.filter(({ message }) => !this.#isRemovedBy(message, change));
        this.pages.expire();
      });
    }
  }

  /** isChangedBy reports whether a change of the user may affect the list. */
  protected isChangedBy(change: Change): boolean {
    return this.pages.items.some(({ message }) => this.#isRemovedBy(message, change));
  }

  /** removes reports whether a change takes its message out of the list. */
  protected removes({ kind }: Change): boolean {
    return kind === "delete" || kind === "hide";
  }

  #isRemovedBy(m: Message, change: PendingChange["change"]): boolean {
    return "seq" in change && change.seq === m.seq && change.roomId === m.roomId && this.removes(change);
  }

  /** The results without those that a waiting change removes. */
  get #shown(): Result[] {
    const waiting = session.mirror.changes.filter(({ error }) => !error);
    return this.pages.items.filter(({ message }) => !waiting.some(({ change }) => this.#isRemovedBy(message, change)));
  }

  /** isOutdatedBy reports whether an event may have changed a listed message. */
  protected isOutdatedBy(kind: ChatEvent["kind"]): boolean {
    return this.pages.items.some(({ message: m }) => {
      if (kind.case === "messageChanged") {
        // A thread that the user does not follow has only the events of its root.
        const { roomId, seq, threadId } = kind.value.message!;
        return m.roomId === threadId || (m.roomId === roomId && m.seq === seq);
      }

      // A departure may be the only sign of a deleted account.
      const mayLoseName = kind.case === "memberChanged" && kind.value.member?.name === m.sender;
      return mayLoseName || this.#isLostBy(m, kind);
    });
  }

  /** #isLostBy reports whether an event says that a message is unreadable. */
  #isLostBy(m: Message, kind: ChatEvent["kind"]): boolean {
    const isIn = (roomId: string) => m.roomId === roomId || this.#findRoom(m.roomId)?.threadRoot?.roomId === roomId;
    switch (kind.case) {
      case "messagesHidden":
        return kind.value.roomId === m.roomId && kind.value.seqs.includes(m.seq);
      case "blocksChanged":
        return session.mirror.blocked.includes(m.sender);
      case "memberChanged": {
        const { roomId, member } = kind.value;
        return member?.name === session.user && member.role < MemberRole.READER && isIn(roomId);
      }
      case "roomChanged": {
        const { id, deleteTime, firstSeq } = kind.value.room!;
        return deleteTime ? isIn(id) : id === m.roomId && m.seq < firstSeq;
      }
      default:
        return false;
    }
  }

  /** withChanged returns the results after the change of a message. */
  protected withChanged(results: Result[], changed: Message): Result[] {
    return results.flatMap((result) => {
      const { roomId, seq, text } = result.message;
      if (roomId !== changed.roomId || seq !== changed.seq) return result;
      if (changed.deleteTime) return [];
      return { message: changed, ranges: text === changed.text ? result.ranges : [] };
    });
  }

  /**
   * renderResults shows the loaded messages. Those outside of the room with the
   * ID here name their place. action returns a button beside a message.
   */
  protected renderResults(here: string, action?: (message: Message) => unknown) {
    session.mirror.addProfiles(this.pages.items.map(({ message }) => message));

    const renderResult = ({ message: m, ranges = [] }: Result) => {
      const time = timestampDate(m.createTime!);
      return html`<li part="result">
        ${m.system ? html`<span class="avatar sign">${icon("bell")}</span>` : renderAvatar(m.sender)}
        <button type="button" class="jump" @click=${() => this.#jump(m)}>
          <span class="by">${m.system ? senderName(m) : renderName(m.sender)}</span>
          <small>
            ${m.roomId === here ? nothing : this.#renderPlace(m.roomId)}
            <time datetime=${time.toISOString()}>${formatDayAndTime(time)}</time>
          </small>
          <span class="excerpt" dir="auto">${excerpt(m, ranges)}</span>
        </button>
        ${action?.(m)}
        ${m.attachments.length ? html`<chat-attachments .attachments=${m.attachments}></chat-attachments>` : nothing}
      </li>`;
    };

    const keyOf = ({ message }: Result) => `${message.roomId} ${message.seq}`;
    return html`<ul class="results">${repeat(this.#shown, keyOf, renderResult)}</ul>`;
  }

  /** With the key of a thread, the conversation needs no call to find it. */
  #jump({ roomId, seq }: Message) {
    const root = this.#findRoom(roomId)?.threadRoot;
    this.navigate({ key: root ? threadKey(root) : roomId, seq });
  }

  #renderPlace(roomId: string) {
    const place = this.#findRoom(roomId);
    const room = place?.threadRoot ? this.#findRoom(place.threadRoot.roomId) : place;
    if (!room) return nothing;

    const sign = place!.threadRoot ? html`${icon("thread")}<span class="spoken">${t("thread")}</span>` : nothing;
    const name = isDirect(room) ? t("placeDirect", { name: isolate(title(room)) }) : renderTitle(room);
    return html`${sign} <span class="ellipsis">${name}</span>`;
  }

  #findRoom(roomId: string): Room | undefined {
    const room = session.mirror.get(roomId)?.room;
    if (room || this.#otherRooms.has(roomId)) return room ?? this.#otherRooms.get(roomId);

    this.#otherRooms.set(roomId, undefined);
    session.client.rooms.getRoom({ roomId }).then(
      (response) => {
        this.#otherRooms.set(roomId, response.room);
        this.requestUpdate();
      },
      () => {}, // the message is useful without the name of its place
    );
  }
}

/** A list is drawn again after each change of the session, but not parsed. */
const excerpts = new WeakMap<Message, unknown[]>();

/**
 * excerpt returns the plain text of a message around its first mark.
 *
 * The ranges refer to the text with its Markdown. So their bounds become
 * characters of this text, which stay in place when the Markdown is removed.
 */
function excerpt(message: Message, ranges: TextRange[]): unknown[] {
  if (excerpts.has(message)) return excerpts.get(message)!;

  const source = [...message.text.replace(markBounds, "\ufffd")];
  for (const { start, end } of ranges) {
    source[start] = markStart + source[start];
    source[end - 1] += markEnd;
  }

  const all = [...plainText({ ...message, text: source.join("") })];
  const first = all.indexOf(markStart);
  const start = first > 2 * maxLead ? first - maxLead : 0;
  const end = start + maxExcerpt;
  const text = (start ? "…" : "") + all.slice(start, end).join("") + (end < all.length ? "…" : "");

  const parts = text.split(markEnd).map((part) => {
    const [before, ...marked] = part.split(markStart);
    return marked.length ? html`${before}<mark>${marked.join("")}</mark>` : before;
  });
  excerpts.set(message, parts);
  return parts;
}
