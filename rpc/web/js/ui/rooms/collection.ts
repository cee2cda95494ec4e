import { MessageFilter, toRoom, type Change, type Event as ChatEvent, type Message } from "chat-client";
import { html } from "lit";
import { define } from "../core/element.ts";
import { iconButton } from "../core/icons.ts";
import { t } from "../core/locale.ts";
import { withoutLinkPreview } from "../media/linkpreview.ts";
import { openPanel } from "../widgets/panel.ts";
import { ResultList, type Result } from "./results.ts";
import { session } from "../core/session.ts";

/** collections has the lists of messages. Those of a room have a filter. */
export const collections = {
  pinned: { sign: "pin", title: "pinnedTitle", empty: "pinnedEmpty", filter: MessageFilter.PINNED },
  files: { sign: "file", title: "filesTitle", empty: "filesEmpty", filter: MessageFilter.FILES },
  mentions: { sign: "mention", title: "mentionsTitle", empty: "mentionsEmpty", filter: MessageFilter.MENTIONS },
  saved: { sign: "save", title: "savedTitle", empty: "savedEmpty", filter: undefined },
} as const;

type Kind = keyof typeof collections;

/** showCollection lists some of the messages of a room in the panel. */
export function showCollection(from: Node, kind: Kind, roomId: string, back?: () => void) {
  const body = html`<chat-collection .kind=${kind} .roomId=${roomId}></chat-collection>`;
  openPanel(from, { title: t(collections[kind].title), body, back, roomId });
}

/** showSaved lists the messages that the user has saved in all rooms. */
export const showSaved = (from: Element) => showCollection(from, "saved", "");

class Collection extends ResultList {
  static properties = { kind: {}, roomId: {} };
  declare kind: Kind;
  declare roomId: string;

  protected firstUpdated() {
    const { messages } = session.client;
    const { filter } = collections[this.kind];
    this.pages.start(async (pageToken, o) => {
      const page = await (filter
        ? messages.listMessages({ target: toRoom(this.roomId), filter, pageToken }, o)
        : messages.listSavedMessages({ pageToken }, o));
      return [page.messages.map((message) => ({ message })), page.nextPageToken];
    });
  }

  protected isOutdatedBy(kind: ChatEvent["kind"]) {
    if (super.isOutdatedBy(kind)) return true;
    if (kind.case === "savedChanged") return this.kind === "saved";

    let m: Message | undefined;
    if (kind.case === "message") m = kind.value;
    if (kind.case === "messageChanged") m = kind.value.message;
    if (m?.roomId !== this.roomId) return false;

    const files = withoutLinkPreview(m.attachments).length;
    const belongs = { pinned: m.pinTime, files, mentions: m.mentionsEveryone || m.mentions.includes(session.user) };
    return this.kind !== "saved" && !!belongs[this.kind];
  }

  protected isChangedBy(change: Change) {
    return this.#isOwnKind(change) || super.isChangedBy(change);
  }

  protected removes(change: Change) {
    return (this.#isOwnKind(change) && "remove" in change && !!change.remove) || super.removes(change);
  }

  /** #isOwnKind reports whether a change adds to this list or removes from it. */
  #isOwnKind({ kind }: Change) {
    return (kind === "save" && this.kind === "saved") || (kind === "pin" && this.kind === "pinned");
  }

  protected withChanged(results: Result[], changed: Message) {
    if (this.kind !== "pinned") return super.withChanged(results, changed);

    const newer = results.filter(({ message }) => message.seq > changed.seq);
    const older = results.filter(({ message }) => message.seq < changed.seq);
    const isOnLaterPage = newer.length === results.length && !this.pages.isComplete;
    return changed.pinTime && !isOnLaterPage ? [...newer, { message: changed }, ...older] : [...newer, ...older];
  }

  #unsave({ roomId, seq }: Message) {
    void session.mirror.change({ kind: "save", roomId, seq, remove: true });
  }

  protected render() {
    const { sign, empty } = collections[this.kind];
    const unsave = (m: Message) => iconButton("close", t("savedRemove"), () => this.#unsave(m));
    return html`${this.renderResults(this.roomId, this.kind === "saved" ? unsave : undefined)}
      ${this.pages.renderEnd(sign, t(empty))}`;
  }
}
define("chat-collection", Collection);
