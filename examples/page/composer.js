import { findRoomMentions, MemberRole, timestampDate } from "/chat/client.js";
import { lastOwn } from "./actions.js";
import { $, avatar, h, iconButton, isTouch, setText, sync } from "./dom.js";
import { explain } from "./errors.js";
import { chooseFile } from "./files.js";
import { hasID, senderName, shortName, typingText } from "./person.js";
import { isDirect, may, title } from "./room.js";

/** The largest number of names that are suggested for a mention. */
const maxNames = 6;
const maxBatch = 100; // the limit of BatchGetAccounts

/**
 * Composer is the field for new messages. It also holds replies and edits, and
 * completes names after "@".
 */
export class Composer {
  #form;
  #input;
  #drafts = new Map(); // unsent texts by room
  #draftKey = "";

  /**
   * The message that the text replaces or replies to, as { message, isEdit }.
   */
  #subject = null;

  /**
   * The members of the room, as { name, label }. They are loaded when a mention
   * needs them.
   */
  #members = null;

  /**
   * The accounts that the user has selected for the mentions of each draft. The
   * text has only their display names, which other members may have, too.
   */
  #chosen = new Map();
  #timer = 0; // of the next #drawPause

  constructor(app, view) {
    this.app = app;
    this.view = view;
    this.#form = view.$(".composer");
    this.#input = this.#form.elements.text;
    view.$(".names").id = `${view.element.id}-names`;
    this.#input.setAttribute("aria-controls", view.$(".names").id);
    this.view.$(".subject").append(iconButton("close", "Cancel", () => this.#setSubject(null)));
    this.view
      .$(".hint")
      .before(Object.assign(iconButton("send", "Send"), { type: "submit", className: "icon primary" }));
    const attach = iconButton("attach", "Send a file", () => chooseFile("", (file) => this.#upload(file)));
    this.#input.before(Object.assign(attach, { className: "icon attach" }));
    this.#form.onsubmit = (e) => {
      e.preventDefault();
      this.#submit();
    };
    this.#input.onkeydown = (e) => !e.isComposing && this.#key(e);
    this.#input.oninput = () => {
      if (this.#input.value.trim() && !this.#subject?.isEdit) app.mirror.sendTyping(view.key);
      // A choice ends with its mention, so that the user can correct it.
      const isInText = (a) => this.#input.value.includes(`@${a.displayName}`);
      this.#chosen.set(view.key, this.#chosen.get(view.key)?.filter(isInText));
      this.#suggest();
    };
    this.#input.onblur = () => this.#showNames([]);
  }

  /** open shows the draft of the conversation that the view has opened. */
  open() {
    if (this.#subject?.isEdit) this.#input.value = "";
    this.#drafts.set(this.#draftKey, this.#input.value);
    this.#draftKey = this.view.key;
    this.#members = null;
    this.#setSubject(null);
    this.#input.value = this.#drafts.get(this.#draftKey) ?? "";
  }

  focus() {
    this.#input.focus({ preventScroll: true });
  }

  draw() {
    const { room, mirrored, maySend } = this.view;
    this.#input.disabled = $(".attach", this.#form).disabled = !maySend;
    const placeholder = this.#describeInput();
    if (this.#input.placeholder !== placeholder) this.#input.placeholder = placeholder;
    setText(this.view.$(".typing"), typingText(this.app.mirror, mirrored.typing));
    this.#drawPause(room, mirrored.messages);
  }

  #describeInput() {
    const { room, maySend, isThread } = this.view;
    if (maySend) return isThread ? "Reply in thread" : `Send to ${title(room, this.app.mirror)}`;
    if (isDirect(room))
      return room.peer ? `You have blocked ${shortName(this.app.mirror, room.peer)}.` : "This account is deleted.";
    return `Your role in this room does not allow you to ${isThread ? "reply" : "send messages"}.`;
  }

  /**
   * #drawPause says how long the user has to wait in a room with a slow mode.
   */
  #drawPause(room, messages) {
    const last =
      room.role < MemberRole.MODERATOR && room.rules?.slowMode && messages.findLast((m) => m.sender === this.app.me);
    const rest = last
      ? Math.ceil((timestampDate(last.createTime) - Date.now()) / 1000) + Number(room.rules.slowMode.seconds)
      : 0;
    this.#form.classList.toggle("paused", rest > 0);
    $("button.primary", this.#form).disabled = rest > 0 && !this.#subject?.isEdit;
    // Screen readers must not read the countdown each second.
    this.view.$(".hint").ariaLive = rest > 0 ? "off" : "assertive";
    if (rest > 0) setText(this.view.$(".hint"), `Slow mode: you can send again in ${rest} s.`);
    else if (this.view.$(".hint").textContent.startsWith("Slow mode")) setText(this.view.$(".hint"), "");
    clearTimeout(this.#timer);
    if (rest > 0) this.#timer = setTimeout(() => this.view.draw(), 1000);
  }

  reply(message) {
    this.#setSubject({ message, isEdit: false });
  }

  edit(message) {
    this.#setSubject({ message, isEdit: true });
    this.#input.value = message.text;
  }

  #setSubject(subject) {
    if (this.#subject?.isEdit) this.#input.value = "";
    this.#subject = subject;
    setText(this.view.$(".hint"), "");
    this.view.$(".subject").hidden = !subject;
    if (!subject) return;
    setText(
      this.view.$(".subject p"),
      subject.isEdit
        ? "Edit message"
        : `Reply to ${senderName(this.app.mirror, subject.message)}: ${subject.message.text}`,
    );
    this.focus();
  }

  async #submit() {
    const { app } = this;
    const { room } = this.view;
    const text = this.#input.value.trim();
    if (!text || $("button.primary", this.#form).disabled) return;
    const { key } = this.view;
    const kept = this.#subject?.isEdit ? this.#subject.message.mentions.map((user) => app.mirror.profile(user)) : [];
    const chosen = [...kept, ...(this.#chosen.get(key) ?? [])].filter((a) => a?.nameIsId);
    const mentions = findRoomMentions(app.chat, room.threadRoot?.roomId ?? room.id, text, chosen).then((found) => ({
      mentions: found.mentions,
      mentionsEveryone: found.mentionsEveryone && may(room, "mentionEveryone"),
    }));
    const subject = this.#subject;
    const { message, isEdit } = subject ?? {};
    if (!isEdit) {
      app.mirror.send(key, { text, replyTo: message?.seq }, mentions);
      this.view.messages.toEnd();
    } else if (text !== message.text) {
      const { roomId, seq, attachments, data, revision } = message;
      try {
        await app.chat.messages.updateMessage({ roomId, seq, attachments, data, revision, text, ...(await mentions) });
        app.mirror.refresh(roomId);
      } catch (err) {
        if (this.#subject === subject) setText(this.view.$(".hint"), explain(err));
        return;
      }
      // Meanwhile, the user may have opened another room or cancelled the edit.
      if (this.#subject !== subject) return;
    }
    this.#setSubject(null);
    this.#input.value = "";
    this.#chosen.delete(key);
  }

  /** #upload sends a file as a message of its own, and shows the progress. */
  async #upload(file) {
    const { key, room } = this.view;
    const bar = h("progress", { max: file.size || 1, value: 0, ariaLabel: `Upload of ${file.name}` });
    const cancelled = new AbortController();
    const cancel = iconButton("close", "Cancel the upload", () => cancelled.abort());
    const row = h("div", { className: "upload" }, h("bdi", {}, file.name), bar, cancel);
    this.view.$(".subject").before(row);
    try {
      const attachment = await this.app.chat.files.upload(file, {
        roomId: room.threadRoot?.roomId ?? room.id,
        signal: cancelled.signal,
        onProgress: (bytes) => (bar.value = bytes),
      });
      this.app.mirror.send(key, { attachments: [attachment] });
      if (key === this.view.key) this.view.messages.toEnd();
    } catch (err) {
      if (!cancelled.signal.aborted) setText(this.view.$(".hint"), `${file.name} was not sent. ${explain(err)}`);
    }
    row.remove();
  }

  #key(e) {
    const names = [...this.view.$(".names").children];
    const at = names.findIndex((n) => n.ariaSelected === "true");
    const step = { ArrowDown: 1, ArrowUp: -1 }[e.key];
    if (names.length && step) this.#select(names.at((at + step) % names.length));
    else if (names.length && (e.key === "Enter" || e.key === "Tab")) this.#complete(names[at].member);
    else if (names.length && e.key === "Escape") this.#showNames([]);
    else if (e.key === "Enter" && !e.shiftKey && !isTouch()) this.#form.requestSubmit();
    else if (e.key === "Escape" && this.#subject) this.#setSubject(null);
    else if (e.key === "ArrowUp" && !this.#input.value && !this.#subject) this.#editLast();
    else return;
    e.preventDefault();
  }

  #editLast() {
    const message = lastOwn(this.view.mirrored, this.app);
    if (message) this.edit(message);
  }

  /**
   * #suggest lists the members whose names begin with the text between "@" and
   * the cursor.
   */
  async #suggest() {
    const start = /(?:^|\s)@([^\s@]*)$/.exec(this.#input.value.slice(0, this.#input.selectionStart))?.[1].toLowerCase();
    if (start === undefined) return this.#showNames([]);
    const { app } = this;
    const { room } = this.view;
    this.#members ??= this.#loadMembers(room).catch(() => []);
    const members = await this.#members;
    const all = may(room, "mentionEveryone") ? [...members, { name: "", label: "everyone" }] : members;
    // A complete name gets no suggestions, so that Enter sends the message.
    const isComplete = all.filter((m) => m.label.toLowerCase() === start).length === 1;
    const matches = (m) => m.name !== app.me && ` ${m.label.toLowerCase()}`.includes(` ${start}`);
    this.#showNames(isComplete ? [] : all.filter(matches).slice(0, maxNames));
  }

  async #loadMembers(room) {
    const { chat, mirror, me } = this.app;
    const { members } = await chat.rooms.listMembers({ roomId: room.id, pageSize: 500 });
    const names = members.map((m) => m.name).filter(Boolean);
    if (!hasID(mirror, me)) return names.map((name) => ({ name, label: name }));
    const all = [];
    while (names.length) {
      const { accounts } = await chat.accounts.batchGetAccounts({ names: names.splice(0, maxBatch) });
      all.push(...accounts.map((a) => ({ ...a, label: a.nameIsId ? a.displayName : a.name })));
    }
    return all.filter((m) => m.label);
  }

  #showNames(members) {
    const make = (member) => {
      const onpointerdown = (e) => (e.preventDefault(), this.#complete(member));
      const e = h(
        "li",
        { role: "option", id: `name-${encodeURIComponent(member.name)}`, onpointerdown },
        avatar(h("span", { className: "avatar", ariaHidden: "true" }), member.name, member.label),
        member.label,
      );
      return Object.assign(e, { member });
    };
    sync(
      this.view.$(".names"),
      members,
      (m) => m.name,
      make,
      () => {},
    );
    this.view.$(".names").hidden = !members.length;
    this.#select(this.view.$(".names").firstElementChild);
  }

  #select(name) {
    for (const e of this.view.$(".names").children) e.ariaSelected = String(e === name);
    if (name) this.#input.setAttribute("aria-activedescendant", name.id);
    else this.#input.removeAttribute("aria-activedescendant");
  }

  #complete(member) {
    const { value, selectionStart: end } = this.#input;
    const start = value.lastIndexOf("@", end - 1) + 1;
    this.#input.setRangeText(`${member.label} `, start, end, "end");
    this.#chosen.set(this.view.key, [...(this.#chosen.get(this.view.key) ?? []), member]);
    this.#showNames([]);
  }
}
