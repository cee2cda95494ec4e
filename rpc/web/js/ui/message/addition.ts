import type { Message, Room } from "chat-client";
import { css, html, nothing, type PropertyValues } from "lit";
import { Box, type Renderer } from "./box.ts";
import { ChatElement, define, hostOf } from "../core/element.ts";
import { assignments, isRenderer } from "./renderers.ts";
import { session } from "../core/session.ts";

/** RendererName names a property of a public element that has a renderer. */
export type RendererName = "messageFooter" | "roomLabel" | "readOnlyNotice";

/** rendererOf returns a renderer of the public element around a node. */
export function rendererOf(from: Node, name: RendererName): Renderer | undefined {
  const value = (hostOf(from) as unknown as Record<string, unknown> | undefined)?.[name];
  return isRenderer(value) ? value : undefined;
}

/** renderAddition shows what the page adds to a room or to one of its messages. */
export const renderAddition = (from: Node, name: RendererName, room?: Room, message?: Message) =>
  room && rendererOf(from, name)
    ? html`<chat-addition .name=${name} .room=${room} .message=${message}></chat-addition>`
    : nothing;

const parts = { messageFooter: "message-footer", roomLabel: "room-label", readOnlyNotice: "read-only-notice" };

/** Addition shows the box of a renderer. Nothing in it can draw outside of it. */
class Addition extends ChatElement {
  static properties = { name: {}, room: { attribute: false }, message: { attribute: false } };

  static styles = css`
    chat-addition {
      display: contents;
    }
    chat-addition > slot {
      display: block;
      flex: none;
      max-width: 100%;
      margin-inline: -3px;
      padding: 3px;
      contain: paint;
      color: var(--soft);
      font-size: 0.87em;
      overflow-wrap: anywhere;
    }
    chat-addition > ::slotted(*) {
      unicode-bidi: plaintext;
    }
    chat-addition > [part="room-label"] {
      padding-block: 1px;
    }
    .result > chat-addition > slot {
      max-width: 45%;
    }
    chat-addition > [part="read-only-notice"] {
      font-size: inherit;
    }
  `;

  declare name: RendererName;
  declare room: Room;
  declare message?: Message;

  #box?: Box;

  connectedCallback() {
    super.connectedCallback();
    this.requestUpdate();
  }

  disconnectedCallback() {
    super.disconnectedCallback();
    this.requestUpdate(); // by then, a row that has only moved is connected again
  }

  protected sessionChanged() {
    this.#box?.restore();
    this.#updateBox();
  }

  protected willUpdate(changed: PropertyValues) {
    // While the renderer works, an old translation must not stand below a new text.
    const old = changed.get("message") as Message | undefined;
    if (old && old.text !== this.message?.text) this.#box?.show(undefined);
    this.#updateBox();
  }

  #updateBox() {
    const { name, room, message } = this;
    const renderer = this.isConnected && session.state === "open" ? rendererOf(this, name) : undefined;
    if (renderer !== this.#box?.renderer) {
      this.#box?.close();
      this.#box = renderer && new Box(name, renderer, this.host, () => this.requestUpdate());
    }

    const args = message ? [message, room] : [room];
    this.#box?.update([args[0], room.data, assignments.get(renderer!)], () => args);
  }

  protected render() {
    return this.#box?.isShown ? html`<slot part=${parts[this.name]} name=${this.#box.slot}></slot>` : nothing;
  }
}
define("chat-addition", Addition);
