import type { PropertyValues } from "lit";
import type { Conversation } from "../conversation/conversation.ts";
import { PublicElement } from "../core/element.ts";
import { pressedTab } from "../core/input.ts";
import { session } from "../core/session.ts";
import type { ActionSource, MessageActions } from "../message/actions.ts";
import { rendererProperty, type MessageRenderer, type RoomRenderer } from "../message/renderers.ts";
import { viewsSettled } from "./loadviews.ts";

/**
 * ConversationElement is a public element that shows messages. A child with
 * slot="composer" appears above the field for a new message.
 */
export abstract class ConversationElement extends PublicElement implements ActionSource {
  static properties: Record<string, object> = {
    layout: {},
    hideActions: { attribute: "hide-actions" },
    voiceMessages: { attribute: "voice-messages", type: Boolean },
    messageFooter: rendererProperty,
    readOnlyNotice: rendererProperty,
  };

  /**
   * "bubbles" puts texts into bubbles, and the user's own on the other side.
   * "rows" lists them below the names of their senders.
   */
  declare layout?: "rows" | "bubbles";

  /** The names of the built-in actions to leave out, such as "thread pin". */
  declare hideActions?: string;

  /** Whether users can record voice messages. Each element can play them. */
  declare voiceMessages?: boolean;

  /**
   * messageActions returns further items whenever the user opens the menu of a
   * message. If it throws, the menu has only the built-in actions.
   */
  declare messageActions?: MessageActions;

  /** messageFooter returns what appears below a message, such as a translation. */
  declare messageFooter?: MessageRenderer;

  /**
   * readOnlyNotice returns what replaces the message field while the user may
   * not send. If it returns nothing, the disabled field gives the reason.
   */
  declare readOnlyNotice?: RoomRenderer;

  /** The part that holds the focus until the field is there. */
  #holder?: Element | null;

  /** Whether an update has changed the room since focus was called. */
  #hasNewRoom = false;

  /**
   * focus puts the cursor into the field for a new message. If the room is still
   * loading, that happens later, unless the focus has moved on by then.
   */
  focus(options?: FocusOptions) {
    // The page may just have chosen another room. The field that has the cursor
    // is then about to be replaced.
    this.#hasNewRoom = false;
    if (this.isConnected) this.performUpdate();
    if (this.#hasNewRoom) (this.shadowRoot!.activeElement as HTMLElement | null)?.blur();
    super.focus(options);

    // A dialog that traps Tab wants the first or the last stop.
    const focused = this.shadowRoot?.activeElement;
    const isDone = pressedTab || focused?.matches("chat-composer textarea");
    this.#holder = isDone ? undefined : focused;
    this.requestUpdate();
  }

  /**
   * insertText types a text at the cursor of the message field, where the user
   * can edit or undo it. It returns false if no field is shown, or if the user may
   * not send. If the code of the field is still loading, as in a popup that has
   * just opened, it returns true, and types the text afterwards.
   *
   * A model's draft can arrive after the user has left its conversation. With
   * room, which is an ID, a key or "ID/SEQ", it goes only into that field.
   */
  insertText(text: string, room?: string): boolean {
    if (this.isConnected) this.performUpdate(); // the page may just have chosen another room
    if (!this.hasUser || !this.firstRoom || !viewsSettled) return this.#insertText(text, room);

    const { mirror } = session;
    const shown = JSON.stringify(this.firstRoom);
    void viewsSettled.then(() => {
      this.requestUpdate();
      if (mirror === session.mirror && shown === JSON.stringify(this.firstRoom)) this.insertText(text, room);
    });
    return true;
  }

  #insertText(text: string, room?: string): boolean {
    return !!this.shadowRoot?.querySelector<Conversation>("chat-conversation")?.insertText(text, room);
  }

  get #holdsFocus(): boolean {
    return !!this.#holder && this.#holder === this.shadowRoot!.activeElement;
  }

  protected update(changed: PropertyValues) {
    this.#hasNewRoom = changed.has("room") || changed.has("roomKey");
    if (!this.#holdsFocus) this.#holder = undefined;
    super.update(changed);
    if (this.#holder) void this.#passFocus();

    this.renderRoot.querySelector(".frame")!.classList.toggle("bubbles", this.layout === "bubbles");
    if (changed.has("voiceMessages")) session.notify(); // for the composers
  }

  /** #passFocus moves the focus from its holder to a room that has loaded. */
  async #passFocus() {
    // The start of the session replaces all parts.
    if (!this.#holder!.isConnected) {
      super.focus({ preventScroll: true });
      this.#holder = this.shadowRoot!.activeElement;
    }

    const conversation = this.renderRoot.querySelector<Conversation>("chat-conversation");
    await conversation?.updateComplete;
    if (!this.#holdsFocus || !conversation?.querySelector("chat-composer")) return;

    this.#holder = undefined;
    await conversation.focus();
  }
}
