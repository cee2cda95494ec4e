import { MemberRole, threadKey, timestampDate } from "/chat/client.js";
import { ask } from "./dialog.js";
import { h, iconButton, isTouch, setText } from "./dom.js";
import { explain } from "./errors.js";
import { openMenu, separator } from "./menu.js";
import { time } from "./message.js";
import { loadNames, shortName } from "./person.js";
import { blockItem, reportMessage } from "./privacy.js";
import { may } from "./room.js";

const emoji = ["👍", "❤️", "😂", "🎉", "👀", "✅"];

/**
 * Actions offers what the user may do with a message, in buttons beside the
 * message and in a menu.
 */
export class Actions {
  #time = h("time");
  #react = iconButton("smile", "React", () => this.#openEmoji());
  #reply = iconButton("reply", "Reply", () => this.view.composer.reply(this.#item.m));
  #thread = iconButton("thread", "Reply in thread", () => this.app.open(threadKey(this.#item.m)));
  #more = iconButton("more", "More", () => this.#openMenu(this.#more));
  #bar = h("div", { className: "actions" }, this.#time, this.#react, this.#reply, this.#thread, this.#more);

  constructor(app, view) {
    this.app = app;
    this.view = view;
    const list = this.view.$(".messages");
    const show = (e) => this.#show(e.target.closest(".messages > li"));
    list.onpointerover = (e) => {
      if (e.pointerType !== "mouse") return;
      show(e);
      if (e.target.matches(".reactions button")) this.#nameUsers(e.target);
    };
    list.onpointerleave = () => !this.#bar.contains(document.activeElement) && this.#bar.remove();
    list.addEventListener("focusin", show);
    list.onclick = (e) => this.#click(e.target, e.target.closest(".messages > li"));
    this.view.$(".scroll").onkeydown = (e) => this.#key(e);
  }

  get #item() {
    return this.#bar.closest("li").item;
  }

  /** #show puts the buttons beside a message. */
  #show(li) {
    if (!li || li.contains(this.#bar)) return;
    const { m, date, outgoing, starts, isRoot } = li.item;
    const { room, maySend, isThread } = this.view;
    if (outgoing || isRoot || m.deleteTime) return this.#bar.remove();
    setText(this.#time, starts ? "" : time.format(date));
    this.#react.hidden = !may(room, "react");
    this.#reply.hidden = !maySend;
    this.#thread.hidden = isThread || !may(room, "threadReply");
    li.parts.bubble.append(this.#bar);
  }

  #click(target, li) {
    if (!li) return;
    const { m, outgoing } = li.item;
    const { mirror, open } = this.app;
    if (target.closest(".quote")) this.view.messages.jump(m.replyTo);
    else if (target.closest(".replies")) open(threadKey(m));
    else if (target.closest(".reactions button")) this.#toggle(li, target.closest("button").value);
    else if (target.closest(".resend")) mirror.resend(outgoing);
    else if (target.closest(".discard")) mirror.discard(outgoing);
    else if (target.closest(".bubble") && !target.closest("a, button") && isTouch()) {
      // A phone has no pointer that could hover over a message, so a tap shows
      // the actions.
      this.#show(li);
      if (li.contains(this.#bar)) this.#openMenu(li);
    }
  }

  /** #key moves the focus between the messages with the keyboard. */
  #key(e) {
    const li = e.target.closest(".messages > li");
    const to = {
      ArrowUp: li ? li.previousElementSibling : this.view.$(".messages").lastElementChild,
      ArrowDown: li?.nextElementSibling,
    }[e.key];
    if (to) to.focus();
    else if (e.key === "Enter" && e.target === li && li.contains(this.#bar)) this.#openMenu(li);
    else if (e.key === "Escape") this.view.composer.focus();
    else return;
    e.preventDefault();
  }

  #openEmoji() {
    const li = this.#bar.closest("li");
    openMenu(this.#react, [], this.#emojiRow(li));
  }

  /**
   * #emojiRow returns the buttons for reactions. The last button asks for any
   * other emoji or short text.
   */
  #emojiRow(li) {
    const react = (key) => () => {
      row.parentElement.hidePopover();
      this.#toggle(li, key);
    };
    const other = () => {
      row.parentElement.hidePopover();
      ask(
        {
          title: "React",
          fields: [{ name: "key", label: "Emoji or short text", required: true, maxLength: 32 }],
          action: "React",
        },
        ({ key }) => this.#call("react", li.item.m, { key }),
      );
    };
    const row = h(
      "div",
      { className: "emoji" },
      ...emoji.map((key) => h("button", { type: "button", role: "menuitem", onclick: react(key) }, key)),
      Object.assign(iconButton("plus", "Other reaction", other), { role: "menuitem" }),
    );
    return row;
  }

  #openMenu(anchor) {
    const li = this.#bar.closest("li");
    const { m } = li.item;
    const { me, open, settings } = this.app;
    const { room, maySend, isThread, composer } = this.view;
    const isOwn = m.sender === me;
    const run = (method, more) => () => this.#attempt(li, this.#call(method, m, more));
    openMenu(
      anchor,
      [
        maySend && { label: "Reply", run: () => composer.reply(m) },
        !isThread && may(room, "threadReply") && { label: "Reply in thread", run: () => open(threadKey(m)) },
        isOwn && maySend && isEditable(m, settings) && { label: "Edit", run: () => composer.edit(m) },
        m.text && { label: "Copy text", run: () => this.#attempt(li, navigator.clipboard.writeText(m.text)) },
        { label: "Copy ID", run: () => this.#attempt(li, navigator.clipboard.writeText(`${m.roomId}:${m.seq}`)) },
        !isThread &&
          may(room, "pin") && {
            label: m.pinTime ? "Unpin" : "Pin for everybody",
            run: run("pinMessage", { remove: !!m.pinTime }),
          },
        { label: "Save for me", run: run("saveMessage") },
        { label: "Hide for me", run: run("hideMessages") },
        separator,
        !isOwn && { label: "Report…", run: () => reportMessage(this.app, m), danger: true },
        blockItem(this.app, m.sender),
        ((isOwn && isWithin(m, settings.deleteWindow)) || room.role >= MemberRole.MODERATOR) && {
          label: "Delete for everybody…",
          run: () => this.#delete(m),
          danger: true,
        },
      ],
      may(room, "react") ? this.#emojiRow(li) : "",
    );
  }

  #delete(m) {
    const text = m.text.length > 200 ? `${m.text.slice(0, 200)}…` : m.text;
    ask({ title: "Delete message for everybody?", text, action: "Delete", danger: true }, () =>
      this.#call("deleteMessages", m),
    );
  }

  /** #nameUsers shows in the tooltip of a reaction who has reacted. */
  async #nameUsers(b) {
    const { roomId, seq } = b.closest(".messages > li").item.m;
    const { users } = await this.app.chat.messages.listReactions({ roomId, seq }).catch(() => ({ users: [] }));
    const names = users.filter((u) => u.keys.includes(b.value)).map((u) => u.user);
    await loadNames(this.app.mirror, names);
    b.title = names.map((user) => shortName(this.app.mirror, user)).join(", ");
  }

  /** #toggle adds a reaction of this user, or removes it. */
  #toggle(li, key) {
    const { m } = li.item;
    // The cluster adds the variation selectors that a keyboard has omitted.
    const bare = (emoji) => emoji.replace(/[\ufe0e\ufe0f]/g, "");
    const remove = m.ownReactions.map(bare).includes(bare(key));
    this.#attempt(li, this.#call("react", m, { key, remove }));
  }

  /** #call calls a method of the message service. */
  async #call(method, { roomId, seq }, more) {
    await this.app.chat.messages[method]({ roomId, seq, seqs: [seq], ...more });
    this.app.mirror.refresh(roomId);
  }

  /** #attempt shows below a message why an action has failed. */
  async #attempt(li, call) {
    setText(li.parts.note, "");
    await call.catch((err) => setText(li.parts.note, explain(err)));
  }
}

/** lastOwn returns the newest message that the user can edit, or undefined. */
export const lastOwn = ({ messages }, { me, settings }) =>
  messages.findLast((m) => m.sender === me && !m.deleteTime && isEditable(m, settings));

// Only the host program and bots can edit a message with a type.
const isEditable = (m, settings) => !m.type && isWithin(m, settings.editWindow);

/**
 * isWithin reports whether a message is younger than a duration from the
 * settings. A duration of 0 means no limit.
 */
const isWithin = (m, limit) =>
  !limit?.seconds || Date.now() - timestampDate(m.createTime) < Number(limit.seconds) * 1000;
