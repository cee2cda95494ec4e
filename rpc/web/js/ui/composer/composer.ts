import { cleanText, type Message, type MirroredMessage, type OutgoingMessage, type PendingEdit } from "chat-client";
import { html, nothing, type PropertyValues } from "lit";
import { keyed } from "lit/directives/keyed.js";
import { live } from "lit/directives/live.js";
import { mayEdit, offers, type ComposerElement } from "../message/actions.ts";
import { renderAddition } from "../message/addition.ts";
import { composerStyles } from "./composerstyles.ts";
import { ask } from "../widgets/dialog.ts";
import { draftOf, type Draft, type Edit, type Typed } from "./drafts.ts";
import { ChatElement, define, isTouch } from "../core/element.ts";
import { isComposing } from "../core/input.ts";
import type { Outcome, Recording } from "./recording.ts";
import { pickEmoji } from "../emoji/emoji.ts";
import { explain, explainEdit, isOutage, loaded } from "../core/errors.ts";
import { icon, iconButton, type Icon } from "../core/icons.ts";
import { loadExtras } from "../core/extras.ts";
import { retry } from "../core/lazy.ts";
import { withoutLinkPreview } from "../media/linkpreview.ts";
import { t } from "../core/locale.ts";
import { summarize } from "../message/message.ts";
import { displayName, hasID, isolate, listNames, nameText, senderName } from "../core/person.ts";
import { afterReconnection } from "../core/reconnection.ts";
import { listTerms } from "../core/restriction.ts";
import { covers } from "../message/rows.ts";
import { renderStop } from "./stop.ts";
import { addressee, blockedPartner, isDirect, maySend, muteIn, parentRoom } from "../core/room.ts";
import { excess, pause, saveEdit, send, trim } from "./sending.ts";
import { session } from "../core/session.ts";
import type { Suggestion, Suggestions } from "./suggestions.ts";
import { describeProblem, renderOriginalChoice, renderUploads, toUpload, type Upload } from "../media/uploads.ts";

/** This many characters fill the field at its largest height. */
const maxMeasured = 4000;

/** Page Up and Page Down scroll by this share of the visible height. */
const pageShare = 0.9;

let composers = 0;

/** The voice messages that are not sent yet. They outlive their composers. */
const recordings = new WeakMap<Draft, Recording>();

/** VoiceHost is a public element with the attribute voice-messages. */
type VoiceHost = HTMLElement & { voiceMessages?: boolean };

const loadRecording = () => retry(import("./recording.ts"));

/**
 * Composer is the field for the messages of a room or a thread. It also holds
 * replies, edits and files, and shows who is typing. It fires the event "sent"
 * when the user sends a message.
 */
export class Composer extends ChatElement implements ComposerElement {
  static properties = { key: {} };
  static styles = composerStyles;

  /** The key of the room or the thread in the mirror. */
  declare key: string;

  #opened?: Draft;
  #redraw = () => this.requestUpdate();
  #id = `composer-${++composers}`;
  #suggestions?: Suggestions; // loaded for the first sign
  #error = ""; // until the next input
  #quoted?: Message; // the mirror may drop the message before the user replies
  #asText = new WeakMap<Upload, Typed>(); // returns if its file is removed
  #chooser?: HTMLInputElement; // iOS may free it while the user chooses
  #timer?: ReturnType<typeof setTimeout>; // of the countdown in a slow mode

  constructor() {
    super();
    afterReconnection(this, () => {
      if (isOutage(this.#error)) this.#error = "";
    });
  }

  /** reply lets the next message quote a message. */
  reply(message: Message) {
    this.#quoted = message;
    this.#afterEdit(() => this.#draft.change({ replyTo: Number(message.seq) }));
  }

  /** edit shows the text of a message in place of the draft. */
  edit({ seq, revision, text, mentions }: Message) {
    if (this.#draft.edit?.seq === Number(seq)) return this.focus();
    const edit = { seq: Number(seq), revision, original: text, text, chosen: toChosen(mentions) };
    this.#afterEdit(() => this.#draft.change({ edit }));
  }

  /** takeBack moves a message that is waiting or has failed into the draft. */
  takeBack(outgoing: OutgoingMessage) {
    const { text, mentions, replyTo, attachments } = outgoing.request;
    this.#afterEdit(() => {
      const uploads = [...attachments.map(toUpload), ...(outgoing.files as Upload[])];
      const typed = { text, chosen: toChosen(mentions) };
      this.#draft.putBack({ typed, replyTo: Number(replyTo), uploads, checkpoint: outgoing.checkpoint });
      session.mirror.discard(outgoing);
    });
  }

  /** takeBackEdit continues an edit that is waiting or has failed. */
  takeBackEdit(pending: PendingEdit) {
    const { seq, text, chosen = [] } = pending.change;
    const { mirror } = session;
    this.#afterEdit(() => {
      mirror.withdraw(pending);
      const mirrored = mirror.get(this.key);
      const m = mirrored && mirror.withChanges(mirrored).messages.find((m) => m.seq === seq && !m.deleteTime);
      const typed = { text, chosen: chosen as Typed["chosen"] };

      if (m) this.#draft.change({ edit: { ...typed, seq: Number(seq), revision: m.revision, original: m.text } });
      else this.#draft.putBack({ typed, replyTo: 0, uploads: [] });
      this.#draft.flush();
      if (pending.error) this.#fail(explainEdit(pending.error));
    });
  }

  /** addFiles attaches files to the next message. */
  addFiles(files: Iterable<File>) {
    const all = [...files];
    if (!all.length || !maySend(this.key)) return;
    if (!storesFiles()) return this.#fail(t("NO_BUCKET"));

    this.#afterEdit(() => {
      const free = Math.max(0, maxFiles() - this.#draft.uploads.length);
      for (const file of all.slice(0, free)) this.#draft.addFile(file);
      if (all.length > free) this.#fail(t("tooManyFiles", { count: maxFiles() }));
    });
  }

  /** insertText types a text of the page, unless that is for another room. */
  insertText(text: string, room?: string): boolean {
    this.performUpdate();
    const isMeant = !room || room === this.key || room === session.mirror.get(this.key)?.room.key;
    const isShown = this.#field?.checkVisibility({ visibilityProperty: true });
    if (!isMeant || !isShown || this.#field.disabled || this.#draft.hasRecording) return false;

    // Chromium would undo the text together with what the user has typed before.
    const { selectionStart, selectionEnd } = this.#field;
    this.#field.blur();
    this.#field.setSelectionRange(selectionStart, selectionEnd);
    if (text) this.#insert(text);
    return true;
  }

  focus() {
    void this.updateComplete.then(() => this.#entry?.focus({ preventScroll: true }));
  }

  connectedCallback() {
    super.connectedCallback();
    this.requestUpdate();
  }

  disconnectedCallback() {
    super.disconnectedCallback();
    this.#close();
  }

  get #draft(): Draft {
    if (this.#opened?.key !== this.key || this.#opened.mirror !== session.mirror) {
      this.#close();
      this.#opened = draftOf(this.key);
      this.#opened.listeners.add(this.#redraw);
    }
    return this.#opened;
  }

  #close() {
    const recording = this.#opened && recordings.get(this.#opened);
    this.#opened?.listeners.delete(this.#redraw);
    this.#opened?.flush();
    this.#opened = undefined;
    this.#error = "";
    this.#suggestions?.reset();
    clearTimeout(this.#timer);
    recording?.stop();
  }

  get #field() {
    return this.querySelector("textarea")!;
  }

  /** The bar of a recording takes the place of the field. */
  get #entry() {
    return this.querySelector<HTMLElement>(".recorder .send") ?? this.#field;
  }

  /** Whether the user can begin or see a voice message, which has no text. */
  get #offersVoice(): boolean {
    const { edit, typed, uploads } = this.#draft;
    const isEmpty = !edit && !typed.text && !uploads.length;
    return isEmpty && !!(this.host as VoiceHost).voiceMessages && maySend(this.key) && storesFiles();
  }

  get #typed(): Typed {
    return this.#draft.edit ?? this.#draft.typed;
  }

  get #mute() {
    return muteIn(parentRoom(this.key));
  }

  get #pause(): number {
    const room = parentRoom(this.key);
    return room && !this.#draft.edit ? pause(room, this.key) : 0;
  }

  get #canSubmit(): boolean {
    const { edit, uploads } = this.#draft;
    const text = trim(this.#typed.text);
    const hasFiles = edit
      ? !edit.original || withoutLinkPreview(this.#find(edit.seq)?.attachments).length
      : uploads.length;
    if (!text && !hasFiles) return false;
    return maySend(this.key) && !excess(text) && !this.#pause;
  }

  #find(seq: number): MirroredMessage | undefined {
    const mirrored = session.mirror.get(this.key);
    const isIt = (m?: Message) => covers(m, BigInt(seq)) && m?.roomId === mirrored?.room.id;
    return mirrored?.messages.find(isIt) ?? [this.#quoted].find(isIt);
  }

  // What the user sees

  protected shouldUpdate() {
    return this.isConnected && session.state === "open" && !!this.key;
  }

  /** The user may be offline when the first recording begins. */
  protected firstUpdated() {
    if ((this.host as VoiceHost).voiceMessages) loadRecording().catch(() => {});
  }

  /** The field takes over the focus from that of another room, or from a notice. */
  protected update(changed: PropertyValues) {
    const old = this.querySelector("chat-addition:focus-within") ?? this.#field;
    const hadFocus = old && (old === (this.getRootNode() as ShadowRoot).activeElement || old !== this.#field);
    super.update(changed);
    if (hadFocus && !old.isConnected) this.#field.focus({ preventScroll: true });
  }

  protected render() {
    const draft = this.#draft;
    const { text } = this.#typed;
    const rejection = this.#describeRejection();
    const label = draft.edit ? t("editMessage") : rejection || this.#describeTarget();
    const { index, selected } = this.#suggestions ?? {};
    const id = this.#id;
    const mayAttach = !rejection && !draft.edit && storesFiles();
    const submit = (e: Event) => {
      e.preventDefault();
      this.#submit();
    };

    // The undo history belongs to the element, so each conversation gets a new
    // field. Otherwise a text could return in another room.
    const field = html`<textarea part="input" name="text" rows="1" dir=${text ? "auto" : nothing} .value=${live(text)}
      placeholder=${label} aria-label=${label} ?disabled=${!!rejection} aria-autocomplete="list"
      aria-controls=${selected ? id : nothing} aria-activedescendant=${selected ? `${id}-${index}` : nothing}
      aria-describedby="${id}-pause"
      @input=${this.#onInput} @keydown=${this.#onKey} @paste=${this.#onPaste} @blur=${this.#onBlur}
      @keyup=${this.#followCursor} @click=${this.#followCursor}></textarea>`;

    return html`
      ${this.#suggestions?.render((s) => this.#complete(s))}
      <div class="notice" role="alert">${this.#renderNotice(rejection)}</div>
      ${rejection || this.key.includes("/") ? nothing : html`<slot name="composer"></slot>`}
      ${rejection && !this.#mute ? keyed(this.key, renderAddition(this, "readOnlyNotice", parentRoom(this.key))) : nothing}
      <form part="composer" class=${text || draft.uploads.length ? nothing : "blank"} @submit=${submit}>
        ${this.#renderSubject()} ${draft.edit ? nothing : renderUploads(draft.uploads, (u) => this.#remove(u))}
        ${draft.edit ? nothing : renderOriginalChoice(draft.uploads, () => draft.change({}))}
        <div class="line">
          ${mayAttach ? iconButton("attach", t("attachFiles"), () => this.#chooseFiles()) : nothing}
          <div class="grow">
            <div class=${text ? "copy" : "copy empty"} aria-hidden="true" data-text=${text.slice(0, maxMeasured) || label}></div>
            ${keyed(this.key, field)}
          </div>
          ${rejection ? nothing : this.#renderButtons()}
        </div>
        ${this.#offersVoice ? recordings.get(draft)?.render(this, this.#pause > 0) : nothing}
      </form>
      ${this.#renderStatus()}`;
  }

  #describeTarget(): string {
    const room = parentRoom(this.key);
    if (!room) return t("loading");
    if (room.id !== this.key) return t("sendToThread");
    return addressee(room) ? t("sendTo", { name: isolate(addressee(room)) }) : t("sendToRoom");
  }

  /** #describeRejection says why the user cannot write here, or returns "". */
  #describeRejection(): string {
    const room = parentRoom(this.key);
    if (!room || maySend(this.key)) return "";
    if (this.#mute) return t(this.#mute.roomId ? "youAreMuted" : "youAreMutedEverywhere");
    if (blockedPartner(room)) return t("peerBlocked", { name: nameText(blockedPartner(room)) });
    if (isDirect(room)) return t("peerDeleted");
    return t(room.id === this.key ? "mayNotSend" : "mayNotReply");
  }

  #renderNotice(rejection: string) {
    const { text } = this.#typed;
    const count = excess(trim(text));
    if (rejection && this.#mute) {
      return html`<div class="mute" part="mute-notice"><b>${rejection}</b>${listTerms(this.#mute).map(
        (term) => html` <div>${term}</div>`,
      )}</div>`;
    }

    // A text hides the placeholder, which has the rejection.
    if (text && rejection) return html`<p class="error rejection">${rejection}</p>`;
    if (this.#error) return html`<p class="error">${this.#error}</p>`;
    if (!count) return nothing;

    const asFile = html`<button type="button" class="link" @click=${this.#attachText}>${t("attachAsFile")}</button>`;
    const mayAttach = !this.#draft.edit && storesFiles();
    return html`<p class="error">${t("textTooLong", { count })} ${mayAttach ? asFile : nothing}</p>`;
  }

  #renderSubject() {
    const { edit, replyTo } = this.#draft;
    const cancel = () => {
      this.#cancel();
      this.focus();
    };
    const record = parentRoom(this.key)?.keepsVersions ? t("recordOfEdit") : "";
    if (edit) return renderBar("pencil", t("editMessage"), record, t("cancel"), cancel);
    if (!replyTo) return nothing;

    const m = this.#find(replyTo);
    const title = m && !m.deletedRun ? t("replyingTo", { name: senderName(m) }) : t("replyingToEarlier");
    return renderBar("reply", title, m ? summarize(m) : "", t("cancel"), cancel);
  }

  #renderButtons() {
    const label = t(this.#draft.edit ? "save" : "send");
    const pick = async (button: HTMLElement) => {
      const emoji = await pickEmoji(button);
      if (emoji) this.#insert(emoji);
    };

    // The field keeps the focus, and thus a phone its keyboard.
    return html`${iconButton("smile", t("insertEmoji"), pick)}${this.#offersVoice ? this.#renderMicrophone() : nothing}
      <button class="icon send" part="send" title=${label} aria-label=${label} ?disabled=${!this.#canSubmit}
        @mousedown=${(e: Event) => e.preventDefault()}>${icon(this.#draft.edit ? "check" : "send")}</button>`;
  }

  #renderMicrophone() {
    const label = t("recordVoice");
    return html`<button type="button" class="icon record" part="record" title=${label} aria-label=${label}
      @click=${this.#record}>${icon("microphone")}</button>`;
  }

  /** Screen readers must not read the countdown, so the line is not live. */
  #renderStatus() {
    const typing = session.mirror.get(this.key)?.typing ?? [];
    const count = this.#pause;
    clearTimeout(this.#timer);
    if (count) this.#timer = setTimeout(this.#redraw, 1000);

    const phrase = typing.length > 1 ? "areTyping" : "isTyping";
    const who = typing.length ? t(phrase, { names: listNames(typing) }) : "";
    return html`<div class="status"><span class="typing ellipsis" part="typing">${who}</span>
      ${renderStop(this, this.key)}
      <span class="pause ellipsis" id="${this.#id}-pause">${count ? describePause(count) : ""}</span></div>`;
  }

  // What the user does

  #onInput() {
    const field = this.#field;
    const text = cleanText(field.value);
    if (text !== field.value) {
      const cursor = cleanText(field.value.slice(0, field.selectionEnd)).length;
      field.value = text;
      field.setSelectionRange(cursor, cursor);
    }

    // A choice ends with its mention, so that the user can correct it.
    this.#setTyped({ text, chosen: this.#typed.chosen.filter((c) => text.includes(c.displayName)) });
    if (text.trim() && !this.#draft.edit) session.mirror.sendTyping(this.key);

    if (this.#suggestions) this.#suggest();
    else if (/[@＠:]/.test(text)) void this.#loadSuggestions();
  }

  /** If the module does not arrive, the user can still type a whole name. */
  async #loadSuggestions() {
    const module = await loadExtras().catch(() => {});
    if (!module || !this.#field.matches(":focus")) return;
    this.#suggestions ??= new module.Suggestions(this, this.#id);
    this.#suggest();
  }

  #suggest() {
    this.#suggestions?.update(this.key, this.#field.value, this.#field.selectionEnd);
  }

  #setTyped(typed: Typed) {
    const { edit } = this.#draft;
    this.#error = "";
    this.#draft.change(edit ? { edit: { ...edit, ...typed } } : { typed });
  }

  #followCursor() {
    if (this.#suggestions?.selected) this.#suggest();
  }

  #onBlur() {
    this.#suggestions?.reset();
    this.#opened?.flush();
  }

  #onKey(e: KeyboardEvent) {
    if (isComposing(e)) return;

    const { edit, replyTo, typed, uploads } = this.#draft;
    this.#followCursor();
    const { selected, isTypedOut } = this.#suggestions ?? {};
    const key = e.shiftKey || e.altKey ? "" : e.key;
    const completes = key === "Tab" || (key === "Enter" && !isTypedOut);
    const submits = key === "Enter" && (!isTouch() || e.ctrlKey || e.metaKey);
    const isEmpty = !typed.text && !edit && !replyTo && !uploads.length;
    const scrolls = (key === "PageUp" || key === "PageDown") && !e.ctrlKey && !e.metaKey && !this.#typed.text;

    if (selected && (key === "ArrowDown" || key === "ArrowUp")) this.#suggestions?.move(key === "ArrowUp" ? -1 : 1);
    else if (selected && completes) this.#complete(selected);
    else if (selected && key === "Escape") this.#suggestions?.close();
    else if (submits) this.#submit();
    else if (key === "Escape" && (edit || replyTo)) this.#cancel();
    else if (key === "ArrowUp" && isEmpty) this.#editLast();
    else if (scrolls) this.#scrollMessages(key === "PageUp" ? -1 : 1);
    else return;

    e.preventDefault();
    e.stopPropagation(); // Escape would also close the thread.
  }

  /** An office program copies a text together with a picture of that text. */
  #onPaste(e: ClipboardEvent) {
    const data = e.clipboardData;
    if (!data?.files.length) return;
    const hasText = data.types.includes("text/html") && data.getData("text/plain").trim();
    if (hasText) return;

    e.preventDefault();
    this.addFiles(data.files);
  }

  #submit() {
    if (!this.#canSubmit) return;

    const draft = this.#draft;
    this.#suggestions?.reset();
    this.#error = "";
    if (draft.edit) return this.#save(draft, draft.edit);

    const problem = draft.uploads.map(describeProblem).find(Boolean);
    if (problem) return this.#fail(problem);
    if (draft.uploads.length > maxFiles()) return this.#fail(t("tooManyFiles", { count: maxFiles() }));
    send(draft);
    this.dispatchEvent(new Event("sent", { bubbles: true }));
  }

  #save(draft: Draft, edit: Edit) {
    if (edit.text === edit.original) return this.#cancel();

    try {
      saveEdit(draft, edit);
    } catch (err) {
      this.#fail(explain(err));
    }
  }

  #fail(error: string) {
    this.#error = error;
    this.requestUpdate();
  }

  #cancel() {
    this.#error = "";
    this.#draft.change(this.#draft.edit ? { edit: undefined } : { replyTo: 0 });
  }

  /** #afterEdit asks before another action discards the changes of an edit. */
  #afterEdit(action: () => void) {
    const { edit } = this.#draft;
    const run = () => {
      if (edit) this.#cancel();
      action();
      this.focus();
    };
    if (!edit || edit.text === edit.original) return run();
    ask(this, { title: t("discardEdit"), action: t("discardChanges"), danger: true }, run);
  }

  #editLast() {
    const mirrored = session.mirror.get(this.key);
    // The user's last message may not be loaded, or not be sent yet.
    if (!mirrored?.current || mirrored.outgoing.length) return;

    const m = session.mirror.withChanges(mirrored).messages.findLast((m) => m.sender === session.user && !m.deleteTime);
    if (m && mayEdit(m, this.key) && offers(this, "edit")) this.edit(m);
  }

  #scrollMessages(pages: number) {
    const view = this.closest(".pane")?.querySelector("chat-timeline > .scroll");
    view?.scrollBy(0, pages * pageShare * view.clientHeight);
  }

  #complete({ text, chosen }: Suggestion) {
    const field = this.#field;
    const end = field.selectionEnd + (field.value[field.selectionEnd] === " " ? 1 : 0);
    field.setSelectionRange(this.#suggestions!.start, end);
    this.#insert(`${text} `);
    if (chosen) this.#setTyped({ text: field.value, chosen: [...this.#typed.chosen, chosen] });
  }

  /** Only execCommand lets the user undo an insertion. */
  #insert(text: string) {
    const field = this.#field;
    field.focus();
    // Behind a modal dialog, the command would type into a field of that dialog.
    const hasFocus = field === (this.getRootNode() as ShadowRoot).activeElement;
    const isInserted = hasFocus && document.execCommand("insertText", false, text);
    if (!isInserted) field.setRangeText(text, field.selectionStart, field.selectionEnd, "end");
    this.#onInput();
  }

  #chooseFiles() {
    this.#chooser = Object.assign(document.createElement("input"), { type: "file", multiple: true });
    this.#chooser.onchange = (e) => this.addFiles((e.target as HTMLInputElement).files!);
    this.#chooser.click();
  }

  async #record() {
    const draft = this.#draft;
    const module = await loaded(loadRecording()).catch((err) => this.#fail(explain(err)));
    if (!module || draft !== this.#opened || !this.#offersVoice || draft.hasRecording) return;

    const recording = new module.Recording(this, draft);
    recordings.set(draft, recording);
    draft.hasRecording = true;
    this.#fail("");
    this.focus();
    void recording.start();
  }

  /** endRecording is called once by each recording, and sends its file. */
  endRecording(draft: Draft, { file, error = "" }: Outcome) {
    recordings.delete(draft);
    draft.hasRecording = false;
    session.notify(); // for the list of rooms
    if (file) draft.addFile(file);
    draft.notify();
    if (draft !== this.#opened) return;

    // The field would open the keyboard of a phone.
    const focusNext = () => this.querySelector<HTMLElement>(isTouch() ? ".record" : "textarea")?.focus();
    if (this.matches(":focus-within")) void this.updateComplete.then(focusNext);
    if (file) this.#submit();
    else this.#fail(error);
  }

  /** #attachText leaves the field free for a caption. */
  #attachText() {
    const draft = this.#draft;
    const { typed } = draft;
    draft.change({ typed: { text: "", chosen: [] } });
    draft.addFile(new File([typed.text], t("textFileName"), { type: "text/plain; charset=utf-8" }));
    this.#asText.set(draft.uploads.at(-1)!, typed);
    this.focus();
  }

  #remove(upload: Upload) {
    const typed = this.#asText.get(upload);
    this.#error = "";
    this.#draft.change({ uploads: this.#draft.uploads.filter((u) => u !== upload) });
    if (typed) this.#draft.putBack({ typed, replyTo: 0, uploads: [] });
    this.focus();
  }
}
define("chat-composer", Composer);

const maxFiles = () => session.limits?.maxAttachments || Infinity;

/** storesFiles reports whether users can attach files. */
export const storesFiles = () => session.limits?.storesFiles ?? true;

/** toChosen keeps the mentions of users who are known by display names. */
const toChosen = (mentions: string[]) =>
  mentions.filter(hasID).map((name) => ({ name, displayName: displayName(session.mirror.profile(name)) }));

const describePause = (seconds: number) =>
  seconds > 99 ? t("slowModeMinutes", { count: Math.ceil(seconds / 60) }) : t("slowModeSeconds", { count: seconds });

/** renderBar shows what the next message depends on, and a way to end that. */
const renderBar = (sign: Icon, title: string, text: string, endLabel: string, end: () => void) =>
  html`<div class="subject">${icon(sign)}
    <p><b class="ellipsis">${title}</b> <bdi class="ellipsis">${text.slice(0, 200)}</bdi></p>
    ${iconButton("close", endLabel, end)}</div>`;
