import { html, LitElement, nothing, type CSSResult, type CSSResultOrNative } from "lit";
import { keyed } from "lit/directives/keyed.js";
import { loadExtras } from "./lazy.ts";
import { locale, setLanguage } from "./locale.ts";
import { session } from "./session.ts";

/** Place names a room or a thread, and optionally a message in it. */
export interface Place {
  /** The key in the mirror, or the ID of a thread. "" names no room. */
  key: string;
  seq?: bigint;
}

/**
 * ChatElement is a part of the interface. It draws itself again after each
 * change of the session, and its parent shows it only while the session is
 * open.
 *
 * It has no shadow root. It lives in that of a {@link PublicElement}, so that
 * parts, slots and ARIA references work across all inner elements.
 */
export class ChatElement extends LitElement {
  #unsubscribe?: () => void;

  /** The public element that contains this element. */
  get host(): PublicElement {
    return (this.getRootNode() as ShadowRoot).host as PublicElement;
  }

  protected createRenderRoot(): HTMLElement | DocumentFragment {
    return this;
  }

  connectedCallback() {
    super.connectedCallback();
    adopt(this.renderRoot, ...(this.constructor as typeof ChatElement).elementStyles);
    this.#unsubscribe = session.subscribe(() => this.sessionChanged());
  }

  disconnectedCallback() {
    super.disconnectedCallback();
    this.#unsubscribe?.();
  }

  /**
   * sessionChanged is called at most once for each frame. An element that
   * exists many times overrides it, and draws only if its inputs have changed.
   */
  protected sessionChanged() {
    this.requestUpdate();
  }

  /** navigate asks the enclosing elements to show a place. */
  navigate(place: Place) {
    navigate(this, place);
  }
}

/**
 * PublicElement is an element that the application's page uses. Its shadow root
 * keeps the styles of that page out.
 */
export abstract class PublicElement extends ChatElement {
  constructor() {
    super();
    // The node that has served the page may be gone at the first click.
    for (const type of ["pointerenter", "focusin", "dragenter"])
      this.addEventListener(type, () => loadExtras().catch(() => {}));
  }

  protected createRenderRoot() {
    const root = this.attachShadow({ mode: "open" });
    // To the page, a key comes from this element and not from a field, so a
    // shortcut such as "/" would take it. Its dialogs need Tab and Escape.
    const keep = (e: Event) => {
      const { key, ctrlKey, metaKey, target } = e as KeyboardEvent & { target: Element };
      const isTyped = !ctrlKey && !metaKey && key !== "Tab" && key !== "Escape";
      if (isTyped && root.contains(target) && target.matches("input, textarea")) e.stopPropagation();
    };
    for (const type of ["keydown", "keypress", "keyup"]) root.addEventListener(type, keep);
    return root;
  }

  /** A page can change its language without loading again. */
  #languages = new MutationObserver(() => this.#readLanguage());

  connectedCallback() {
    super.connectedCallback();
    this.#languages.observe(document, { subtree: true, attributeFilter: ["lang", "dir"] });
    this.#readLanguage();
  }

  disconnectedCallback() {
    super.disconnectedCallback();
    this.#languages.disconnect();
  }

  #readLanguage() {
    setLanguage(this.closest("[lang]")?.getAttribute("lang") || navigator.language);
    this.requestUpdate(); // for the direction
  }

  protected render() {
    // The language decides the direction only if the page does not.
    const direction = this.closest("[dir]") ? nothing : locale.direction;
    // Nothing of one session, not even an open dialog, may stay for the next.
    return keyed(
      session.state === "open" && session.mirror,
      html`<div class="frame" part="frame" lang=${locale.language} dir=${direction}>${this.content()}</div>`,
    );
  }

  /** content returns everything that the element shows. */
  protected abstract content(): unknown;
}

/** navigate fires the event "navigate", which stays in the shadow root. */
export function navigate(from: Element, place: Place) {
  from.dispatchEvent(new CustomEvent("navigate", { detail: place, bubbles: true }));
}

/** frameOf returns the outermost element in the shadow root of an element. */
export const frameOf = (e: Node) => (e.getRootNode() as ShadowRoot).querySelector<HTMLElement>(".frame")!;

/**
 * adopt adds styles to the shadow root that contains a node. Unlike a style
 * element, this is allowed by every content security policy.
 */
export function adopt(node: Node, ...styles: CSSResultOrNative[]) {
  const sheets = (node.getRootNode() as ShadowRoot).adoptedStyleSheets;
  for (const style of styles) {
    const sheet = (style as CSSResult).styleSheet ?? (style as CSSStyleSheet);
    if (!sheets.includes(sheet)) sheets.push(sheet);
  }
}

/** define registers an element, unless the page has loaded it twice. */
export function define(tag: string, element: CustomElementConstructor) {
  if (!customElements.get(tag)) customElements.define(tag, element);
}

/**
 * isComposing reports whether a key belongs to an input method. Safari ends the
 * composition before it reports the key, which then has only the code 229.
 */
export const isComposing = (e: KeyboardEvent) => e.isComposing || e.keyCode === 229;

/** isTouch reports whether the device has a touch screen and no mouse. */
export const isTouch = () => matchMedia("(pointer: coarse)").matches;
