import { css, html, nothing } from "lit";
import { keyed } from "lit/directives/keyed.js";
import { Back } from "./back.ts";
import { ChatElement, define, frameOf } from "../core/element.ts";
import { isComposing } from "../core/input.ts";
import { icon, iconButton } from "../core/icons.ts";
import { t } from "../core/locale.ts";

/** PanelContent is what a panel shows. */
export interface PanelContent {
  title: string;

  /** A template, usually with one inner element. */
  body: unknown;

  /** If it is set, the panel has a button that calls it. */
  back?: () => void;

  /** The ID of the room that the content is about, if it is about only one. */
  roomId?: string;
}

const arrowStyles = css`
  & .leave {
    order: -1;
  }
  & .leave > :first-child,
  & .icon ~ .leave {
    display: none;
  }
  & .leave > :last-child {
    display: block;
  }
`;

/** leaveButton returns the button that closes a panel or a thread. */
export const leaveButton = (label: string, click: (button: HTMLElement) => void) =>
  html`<button type="button" class="icon leave" title=${label} aria-label=${label}
    @click=${(e: Event) => click(e.currentTarget as HTMLElement)}>${icon("close")}${icon("back")}</button>`;

/**
 * Panel is the column for the details of a room, a search or a list. It is
 * hidden while it has no content. Its parent decides where it appears, and
 * learns of each change by the event "panel".
 */
export class Panel extends ChatElement {
  static properties = { content: { attribute: false } };
  declare content?: PanelContent;

  static styles = css`
    chat-panel {
      display: flex;
      flex-direction: column;
      min-width: 0;
      min-height: 0;
      background: var(--paper);
    }
    chat-panel > header {
      display: flex;
      align-items: center;
      gap: 4px;
      flex: none;
      height: 52px;
      padding: 0 10px;
      border-bottom: 1px solid var(--line);
    }
    chat-panel > header h2 {
      flex: 1;
      padding: 0 6px;
      font-weight: 650;
    }
    chat-panel > header h2:focus {
      outline: none;
    }
    chat-panel > .body {
      position: relative;
      flex: 1;
      overflow: hidden auto;
      overscroll-behavior: contain;
    }

    /* A view that covers its parent has an arrow in front, and no cross. */
    .leave > :last-child {
      display: none;
    }
    .window > chat-panel {
      ${arrowStyles}
    }
    @container conversation (width < 720px) {
      chat-conversation > * {
        ${arrowStyles}
      }
    }
  `;

  #opener?: Element | null;

  constructor() {
    super();
    this.addEventListener("keydown", (e) => {
      if (isComposing(e) || e.key !== "Escape" || e.defaultPrevented) return;
      e.preventDefault();
      this.#goUp();
    });
    new Back(this, () => this.content && [this.content.back ? "subpanel" : "panel", () => this.#goUp()]);
  }

  #goUp() {
    if (this.content?.back) this.content.back();
    else void this.close();
  }

  async open(content: PanelContent) {
    if (!this.matches(":focus-within")) this.#opener = (this.getRootNode() as ShadowRoot).activeElement;
    await this.#show(content);
    // A body with a search field may have taken the focus already.
    if (!this.querySelector(".body:focus-within")) this.querySelector("h2")?.focus({ preventScroll: true });
  }

  /** close hides the panel, and returns the focus to where it was before. */
  async close() {
    if (!this.content) return;
    const hadFocus = this.matches(":focus-within");
    await this.#show(undefined);
    if (hadFocus) (this.#opener as HTMLElement | null)?.focus({ preventScroll: true });
  }

  /** The focus stays in the panel when a row with the focus disappears. */
  #keepFocus(e: FocusEvent) {
    const lost = e.target as Element;
    queueMicrotask(() => {
      if (!lost.isConnected && document.activeElement === document.body) this.querySelector("h2")?.focus();
    });
  }

  #show(content?: PanelContent) {
    this.content = content;
    this.dispatchEvent(new Event("panel", { bubbles: true }));
    return this.updateComplete;
  }

  protected render() {
    this.hidden = !this.content;
    if (!this.content) return nothing;

    const { title, body, back } = this.content;
    this.role = "region";
    this.ariaLabel = title;
    return html`<header part="panel-header">
        ${back ? iconButton("back", t("back"), back) : nothing}
        <h2 class="ellipsis" tabindex="-1">${title}</h2>
        ${leaveButton(t("close"), () => this.close())}
      </header>
      ${keyed(this.content, html`<div class="body" @focusout=${this.#keepFocus}>${body}</div>`)}`;
  }
}
define("chat-panel", Panel);

/** panelOf returns the panel in the shadow root that contains a node. */
export const panelOf = (from: Node) => frameOf(from).querySelector<Panel>("chat-panel");

/** openPanel shows something in the panel, in place of what it has shown. */
export const openPanel = (from: Node, content: PanelContent) => void panelOf(from)?.open(content);
