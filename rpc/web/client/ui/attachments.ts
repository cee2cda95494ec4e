import type { Attachment } from "chat-client";
import { html } from "lit";
import { ChatElement, define } from "./element.ts";

export class Attachments extends ChatElement {
  static properties = { attachments: { attribute: false } };
  declare attachments: readonly Attachment[];

  protected render() {
    return html`${this.attachments.map((a) => a.name)}`;
  }
}
define("chat-attachments", Attachments);
