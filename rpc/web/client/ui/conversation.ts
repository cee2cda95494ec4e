import { html } from "lit";
import { ChatElement, define } from "./element.ts";
import "./panel.ts";

export class Conversation extends ChatElement {
  static properties = { key: {}, seq: { attribute: false }, back: { type: Boolean } };
  declare key: string;
  declare seq?: bigint;
  declare back: boolean;

  protected render() {
    return html`${this.key}<chat-panel></chat-panel>`;
  }
}
define("chat-conversation", Conversation);
