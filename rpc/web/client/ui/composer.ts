import type { Message } from "chat-client";
import { html } from "lit";
import { ChatElement, define } from "./element.ts";

export class Composer extends ChatElement {
  static properties = { key: {} };
  declare key: string;

  reply(_message: Message) {}
  edit(_message: Message) {}
  addFiles(_files: File[]) {}

  protected render() {
    return html`<textarea></textarea>`;
  }
}
define("chat-composer", Composer);
