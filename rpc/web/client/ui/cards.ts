import type { Message } from "chat-client";
import { html } from "lit";
import { ChatElement, define } from "./element.ts";
import { renderText } from "./markdown.ts";

export class Content extends ChatElement {
  static properties = { message: { attribute: false } };
  declare message: Message;

  protected render() {
    return html`${renderText(this.message)}`;
  }
}
define("chat-content", Content);
