import { Composer } from "./composer.js";
import { $ } from "./dom.js";
import { Messages } from "./messages.js";
import { may } from "./room.js";

/**
 * View shows a conversation with the field for new messages. The page has one
 * View for the open room, and one View for the open thread.
 */
export class View {
  /** The key of the conversation in the mirror. */
  key = "";
  #unwatch;

  constructor(app, element) {
    this.app = app;
    this.element = element;
    this.isThread = element.id === "thread";
    element.append($("#view").content.cloneNode(true));
    this.messages = new Messages(app, this);
    this.composer = new Composer(app, this);
  }

  /** The conversation in the mirror, or undefined. */
  get mirrored() {
    return this.app.mirror.get(this.key);
  }

  /** The open room, whose members and rules also apply to its threads. */
  get room() {
    return this.app.mirror.get(this.app.roomId)?.room;
  }

  get maySend() {
    return may(this.room, this.isThread ? "threadReply" : "send") && !this.app.mirror.blocked.includes(this.room.peer);
  }

  /**
   * Whether the user can see this view. On a small screen, another view or the
   * panel may cover it.
   */
  get isVisible() {
    return !document.hidden && getComputedStyle(this.element).visibility === "visible";
  }

  $(selector) {
    return $(selector, this.element);
  }

  open(key) {
    if (key === this.key) return;
    this.key = key;
    this.#unwatch?.();
    this.#unwatch = key ? this.app.mirror.watch(key) : undefined;
    this.composer.open();
    this.messages.open();
  }

  draw() {
    this.element.hidden = !this.mirrored || !this.room;
    if (this.element.hidden) return;
    this.messages.draw();
    this.composer.draw();
  }
}
