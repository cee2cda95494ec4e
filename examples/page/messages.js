import { timestampDate } from "/chat/client.js";
import { Actions } from "./actions.js";
import { showFrom } from "./collection.js";
import { dateFormat, setText, sync } from "./dom.js";
import { createMessage, updateMessage } from "./message.js";
import { formatUnread } from "./notifications.js";
import { listNames } from "./person.js";
import { isDirect, title } from "./room.js";

const day = dateFormat({ weekday: "long", day: "numeric", month: "long" });

/** The longest time in milliseconds between two messages of one group. */
const groupTime = 300_000;

/**
 * The largest number of messages that the page loads to show an old message.
 */
const maxJump = 1000n;

/** The milliseconds after which an outgoing message shows that it is unsent. */
const lateTime = 1000;

/**
 * Messages shows the messages of a View. The list grows upwards, so scrollTop
 * is 0 at the end of the list, and negative above the end.
 */
export class Messages {
  /**
   * The number of the first message that was unread when the room was opened.
   */
  #firstNew = 0n;

  /** The timer of the next draw while messages are being sent. */
  #timer = 0;

  /** The key of the room whose earlier messages are being loaded. */
  #loading = "";

  constructor(app, view) {
    this.app = app;
    this.view = view;
    this.scroll = this.view.$(".scroll");
    this.scroll.ariaLabel = view.isThread ? "Replies" : "Messages";
    this.scroll.onscroll = () => this.#follow();
    document.addEventListener("visibilitychange", () => this.#follow());
    this.view.$(".newest").onclick = () => this.toEnd();
    this.view.$(".beginning button").onclick = () => this.#loadEarlier();
    new Actions(app, view);
  }

  open() {
    const r = this.view.mirrored;
    this.#firstNew = r?.room.unread ? r.room.readSeq + 1n : 0n;
    this.view.$(".messages").replaceChildren();
    this.scroll.scrollTop = 0;
    if (this.view.key) this.#loadEarlier();
  }

  toEnd() {
    this.scroll.scrollTop = 0;
    this.#firstNew = 0n;
  }

  draw() {
    const r = this.view.mirrored;
    const isAtEnd = this.#isAtEnd();
    if (r.room.unread && !this.#firstNew && !(isAtEnd && this.view.isVisible)) this.#firstNew = r.room.readSeq + 1n;
    this.#keepPosition(isAtEnd, () =>
      sync(
        this.view.$(".messages"),
        this.#items(r),
        (i) => i.key,
        createMessage,
        (e, i) => updateMessage(e, i, this.app),
      ),
    );
    this.view.$(".messages").classList.toggle("direct", isDirect(this.view.room));
    this.#drawReceipt(r);
    this.#drawBeginning(r);
    this.#follow();
    clearTimeout(this.#timer);
    if (r.outgoing.some((o) => !o.error)) this.#timer = setTimeout(() => this.view.draw(), lateTime);
  }

  /**
   * #keepPosition calls change, which changes the list. The messages in view
   * stay where they are, unless the reader is at the end of the list.
   */
  #keepPosition(isAtEnd, change) {
    if (isAtEnd) return change();
    const top = this.scroll.getBoundingClientRect().top;
    const items = [...this.view.$(".messages").children];
    const first = items.find((e) => e.getBoundingClientRect().bottom > top)?.parts.bubble;
    const before = first?.getBoundingClientRect().top;
    change();
    if (first?.isConnected) this.scroll.scrollTop += first.getBoundingClientRect().top - before;
  }

  /**
   * #drawReceipt says who has read the last message, if the user has sent that
   * message. The line always has the same height, so that the list does not
   * move.
   */
  #drawReceipt({ room, messages, outgoing, readMarkers }) {
    const last = messages.at(-1);
    const isOwn = last?.sender === this.app.me && !last.deleteTime && !outgoing.length;
    const readers = isOwn ? [...readMarkers.keys()].filter((user) => readMarkers.get(user) >= last.seq) : [];
    const e = this.view.$(".receipt");
    setText(e, !readers.length ? "" : isDirect(room) ? "Read" : `Read by ${listNames(this.app.mirror, readers)}`);
    e.title = readers.join(", ");
  }

  /** #drawBeginning describes the room above its first message. */
  #drawBeginning({ key, room, complete, messages }) {
    this.view.$(".beginning button").hidden = complete || this.#loading === key;
    this.view.$(".beginning h2").hidden = this.view.$(".beginning p").hidden = !complete || this.view.isThread;
    setText(this.view.$(".beginning h2"), title(room, this.app.mirror));
    setText(
      this.view.$(".beginning p"),
      messages.length ? "The conversation begins here." : "There are no messages yet. Send the first one.",
    );
  }

  /**
   * #items returns the messages together with everything that depends on the
   * previous message: the start of a group, the start of a day, and the line
   * above the new messages.
   */
  #items({ root, complete, messages, quoted, outgoing }) {
    const { mirror, me } = this.app;
    let before = null;
    const first =
      root && complete ? [{ key: "root", m: root, date: timestampDate(root.createTime), isRoot: true }] : [];
    const sent = messages.map((m) => ({ key: m.seq, m, date: timestampDate(m.createTime) }));
    const unsent = outgoing.map((o) => ({
      key: o.request.operationId,
      m: { ...o.request, sender: me, seq: 0n, reactions: [] },
      date: o.time,
      outgoing: o,
      isLate: !o.error && Date.now() - o.time > lateTime,
    }));
    return [...first, ...sent, ...unsent].map((item) => {
      const { m, date } = item;
      item.day = before?.date.toDateString() === date.toDateString() ? "" : day.format(date);
      item.isUnread = this.#firstNew > 0n && m.seq >= this.#firstNew && !item.isRoot;
      item.isNew = item.isUnread && m.sender !== me && !before?.isUnread;
      item.starts =
        !!item.day ||
        item.isNew ||
        before.isRoot ||
        before.m.sender !== m.sender ||
        !!before.m.system !== !!m.system ||
        date - before.date > groupTime ||
        !!m.deleteTime !== !!before.m.deleteTime;
      item.quoted = m.replyTo ? (messages.find((q) => q.seq === m.replyTo) ?? quoted.get(m.replyTo)) : undefined;
      item.profile = mirror.profile(m.sender);
      item.quotedProfile = item.quoted && mirror.profile(item.quoted.sender);
      item.mentionedNames = m.mentions.map((user) => mirror.profile(user)?.displayName).join("\n");
      item.presence = mirror.presence(m.sender);
      item.unreadReplies = m.threadId && mirror.get(m.threadId)?.room.unread;
      return (before = item);
    });
  }

  #isAtEnd() {
    return this.scroll.scrollTop > -40;
  }

  /**
   * #follow marks visible messages as read, and loads earlier messages before
   * the reader arrives at them.
   */
  #follow() {
    const { mirror } = this.app;
    const { key } = this.view;
    const r = mirror.get(key);
    if (!r) return;
    const { scrollTop, scrollHeight, clientHeight } = this.scroll;
    const isAtEnd = this.#isAtEnd();
    if (isAtEnd && this.view.isVisible) mirror.markRead(key);
    const unread = isAtEnd ? 0n : r.room.unread;
    this.view.$(".newest").hidden = !unread && scrollTop > -2 * clientHeight;
    setText(
      this.view.$(".newest"),
      unread ? `${formatUnread(unread)} new ${unread === 1n ? "message" : "messages"}` : "Newest messages",
    );
    if (!r.complete && scrollHeight + scrollTop - clientHeight < 800) this.#loadEarlier();
  }

  async #loadEarlier() {
    const { mirror } = this.app;
    const { key } = this.view;
    if (this.#loading === key) return;
    this.#loading = key;
    try {
      await mirror.loadEarlier(key);
    } catch {
      return; // the user can try the button
    } finally {
      if (this.#loading === key) this.#loading = "";
    }
    this.view.draw();
  }

  /** jump shows a message, and loads earlier messages if that is necessary. */
  async jump(seq) {
    const { mirror } = this.app;
    const { key } = this.view;
    // The mirror reads an archived room only when it is opened, and the newest
    // messages are necessary to tell how far the jump is.
    if (!mirror.get(key)?.messages.length) await mirror.loadEarlier(key).catch(() => {});
    if (key !== this.view.key) return;
    const messages = mirror.get(key)?.messages ?? [];
    if (messages.length && messages[0].seq - seq > maxJump) return showFrom(this.app, messages[0].roomId, seq);
    // If the call fails, the message is not found below.
    await mirror.loadEarlier(key, seq).catch(() => {});
    this.view.draw();
    const e = this.view.$(`.messages [data-key="${seq}"]`);
    if (!e) return;
    e.scrollIntoView({ block: "center" });
    e.focus({ preventScroll: true });
    e.classList.add("found");
    e.addEventListener("animationend", () => e.classList.remove("found"), { once: true });
  }
}
