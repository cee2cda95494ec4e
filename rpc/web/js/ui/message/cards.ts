import type { Message } from "chat-client";
import { css, html, nothing } from "lit";
import { guard } from "lit/directives/guard.js";
import { isOpen } from "./answer.ts";
import { Box } from "./box.ts";
import { ChatElement, define } from "../core/element.ts";
import { icon } from "../core/icons.ts";
import { t } from "../core/locale.ts";
import { renderText, textStyles, type Rendered } from "./markdown.ts";
import { findCardRenderer, type CardRenderer } from "./renderers.ts";
import { session } from "../core/session.ts";

function parseData(data: string): unknown {
  try {
    return JSON.parse(data);
  } catch {
    return data;
  }
}

/**
 * Content shows the card or the text of a message. Nothing in it can draw
 * outside of it, and a very long text is folded.
 */
class Content extends ChatElement {
  static properties = { message: { attribute: false }, isLong: { state: true }, isUnfolded: { state: true } };

  static styles = [
    textStyles,
    css`
      chat-content {
        display: block;
        position: relative;
        min-width: 0;
      }
      chat-content > .card {
        margin: -3px;
        padding: 3px;
        contain: paint;
        overflow-x: auto;
        overflow-wrap: anywhere;
      }
      chat-content > .text {
        contain: paint;
      }
      chat-content > .text.folded {
        max-height: 32em;
      }
      chat-content > .text.folded.long {
        mask: linear-gradient(to top, transparent 2em, #000 6em);
      }
      chat-content > .fold {
        display: flex;
        align-items: center;
        gap: 2px;
        padding-block: 3px;
        color: var(--accent);
        font-size: 0.9em;
        font-weight: 550;
      }
      chat-content > .fold:hover {
        text-decoration: underline;
      }
      chat-content > .fold[aria-expanded="false"] {
        position: absolute;
        bottom: 0;
      }
      chat-content > .fold[aria-expanded="true"] svg {
        scale: 1 -1;
      }
    `,
  ];

  // The height of a folded text is the same with and without its button, so
  // nothing moves when the text has been measured.
  static #sizes =
    globalThis.ResizeObserver &&
    new ResizeObserver((entries) => {
      for (const { target } of entries) {
        const content = target.closest<Content>("chat-content");
        if (content && !content.isUnfolded)
          content.isLong = target.clientHeight > target.parentElement!.clientHeight + 1;
      }
    });

  declare message: Message;
  declare private isLong: boolean;
  declare private isUnfolded: boolean;

  #card?: Box;
  #text?: Rendered;
  #measured: Element | null = null;

  connectedCallback() {
    super.connectedCallback();
    this.requestUpdate();
  }

  disconnectedCallback() {
    super.disconnectedCallback();
    this.requestUpdate(); // by then, a row that has only moved is connected again
  }

  protected sessionChanged() {
    if (session.state !== "open" || !this.message) return;
    this.#card?.restore();
    if (this.#card?.renderer !== this.#findRenderer() || this.#text !== renderText(this.message)) this.requestUpdate();
  }

  protected willUpdate() {
    const m = this.message;
    const renderer = this.#findRenderer();
    if (renderer !== this.#card?.renderer) {
      this.#card?.close();
      const redraw = () => this.requestUpdate();
      this.#card = renderer && new Box(`the renderer for the type "${m.type}"`, renderer, this.host, redraw);
    }
    this.#card?.update([m.roomId, m.seq, m.data, m.text], () => [parseData(m.data), m]);

    // The reader follows a growing text, and may still be reading at its end.
    if (isOpen(this.message)) this.isUnfolded = true;
    if (this.isConnected && this.message && session.state === "open") this.#text = renderText(this.message);
  }

  protected render() {
    if (this.#card?.isShown) return html`<div class="card" part="card"><slot name=${this.#card.slot}></slot></div>`;
    if (!this.message?.text) return this.message?.type ? html`<em>${t("unknownCard")}</em>` : nothing;

    const beginning = !this.isUnfolded && this.#text?.beginning;
    const isLong = !isOpen(this.message) && (this.isLong || this.#text?.beginning);
    const classes = `text${this.isUnfolded ? "" : " folded"}${isLong ? " long" : ""}`;
    return html`<div class=${classes} part="text" @focusin=${this.#reveal}
        >${guard([this.#text, beginning], () => beginning || this.#text?.whole())}</div>
      ${
        isLong
          ? html`<button type="button" class="fold" aria-expanded=${!!this.isUnfolded} @click=${this.#toggle}
            >${t(this.isUnfolded ? "showLess" : "showMore")}${icon("down")}</button>`
          : nothing
      }`;
  }

  protected updated() {
    const text = this.isConnected ? this.querySelector(".markdown") : null;
    if (text === this.#measured) return;

    if (this.#measured) Content.#sizes.unobserve(this.#measured);
    this.#measured = text;
    if (text) Content.#sizes.observe(text);
  }

  #findRenderer(): CardRenderer | undefined {
    const type = this.isConnected && this.message?.type;
    return type ? findCardRenderer(this.host, type) : undefined;
  }

  async #toggle({ currentTarget }: Event) {
    this.isUnfolded = !this.isUnfolded;
    await this.updateComplete;
    if (!this.isUnfolded) (currentTarget as Element).scrollIntoView({ block: "nearest" });
  }

  /** The keyboard can reach a link in the hidden part of a text. */
  #reveal({ target }: Event) {
    const bottom = this.getBoundingClientRect().bottom;
    if (this.isLong && (target as Element).getBoundingClientRect().top > bottom - 48) this.isUnfolded = true;
  }
}
define("chat-content", Content);
