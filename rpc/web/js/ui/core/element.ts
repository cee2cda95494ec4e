import type { RoomName } from "chat-client";
import { html, LitElement, nothing, type CSSResult, type CSSResultOrNative, type PropertyValues } from "lit";
import { keyed } from "lit/directives/keyed.js";
import { isBrowser } from "./browser.ts";
import { entryFromBehind, keepInput } from "./input.ts";
import { loadExtras } from "./extras.ts";
import { mayPrefetch } from "./lazy.ts";
import { locale, setLanguage } from "./locale.ts";
import { session } from "./session.ts";
import { guardTaps } from "./taps.ts";
import { viewportStyles } from "./viewport.ts";

/** Place names a room or a thread, and optionally a message in it. */
export interface Place {
  /** The key in the mirror, or the ID of a thread. "" names no room. */
  key: string;
  seq?: bigint;

  /** Whether the Back button has led here, so that history needs no step. */
  isBack?: boolean;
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
  #host!: PublicElement;

  /**
   * The public element that contains this element. It stays the same after the
   * element has left the page, when a timer may still draw it.
   */
  get host(): PublicElement {
    return this.#host;
  }

  /** Whether the element starts the session when it enters the page. */
  protected get needsSession(): boolean {
    return true;
  }

  protected createRenderRoot(): HTMLElement | DocumentFragment {
    return this;
  }

  connectedCallback() {
    this.#host = hostOf(this);
    super.connectedCallback();
    adopt(this.renderRoot, ...(this.constructor as typeof ChatElement).elementStyles);
    this.#unsubscribe = session.observe(() => this.sessionChanged());
    if (this.needsSession) session.start();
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

/** The public elements that are in the page. */
export const publicElements = new Set<PublicElement>();
session.findFirstRoom = () => [...publicElements].map((e) => e.firstRoom).find(Boolean);

/**
 * PublicElement is an element that the application's page uses. Its shadow root
 * keeps the styles of that page out.
 */
export abstract class PublicElement extends ChatElement {
  constructor() {
    super();
    // The node that has served the page may be gone at the first click.
    const prepare = () => {
      if (this.takesFocus && mayPrefetch()) loadExtras().catch(() => {});
    };
    for (const type of ["pointerenter", "focusin", "dragenter"]) this.addEventListener(type, prepare);
  }

  /** Whether the element may show the session, which is open. */
  get hasUser(): boolean {
    return session.state === "open" && !this.#confirmation;
  }

  /** Whether the user can move between rooms in this element. */
  get listsRooms(): boolean {
    return false;
  }

  /**
   * The room that the element shows as soon as it has a user.
   *
   * @internal
   */
  get firstRoom(): RoomName | undefined {
    return undefined;
  }

  /** Whether the element has parts that take the focus. */
  protected readonly takesFocus: boolean = true;

  #confirmation?: Promise<void>;
  #rollbacks = 0; // of the mirror, at the last update
  #isMoving = false; // whether the element has only just left the page

  protected createRenderRoot() {
    const root = this.attachShadow({ mode: "open", delegatesFocus: true });
    keepInput(root);
    guardTaps(root);
    root.addEventListener("play", pauseOtherPlayer, true);
    adopt(root, viewportStyles());
    return root;
  }

  focus(options?: FocusOptions) {
    const last = entryFromBehind(this.shadowRoot);
    if (last) last.focus(options);
    else super.focus(options);
  }

  /** A page can change its language without loading again. */
  #languages = new MutationObserver(() => this.#readLanguage());

  /**
   * A page that morphs its DOM, as Turbo does, removes the attributes and the
   * cards that its HTML lacks. That HTML may also be for another user.
   */
  #morphs = new MutationObserver(() => {
    if (this.takesFocus && !this.hasAttribute("tabindex")) void session.confirmUser();
    session.notify();
  });

  connectedCallback() {
    const confirmation = this.#isMoving ? undefined : session.confirmUser();
    if (confirmation) this.#confirmation = confirmation;
    void confirmation?.then(() => {
      if (this.#confirmation === confirmation) this.#confirmation = undefined;
      this.requestUpdate();
    });

    super.connectedCallback();
    publicElements.add(this);
    this.#languages.observe(document, { subtree: true, attributeFilter: ["lang", "dir"] });
    this.#morphs.observe(this, { childList: true, attributeFilter: ["tabindex"] });
    this.#readLanguage();
  }

  disconnectedCallback() {
    super.disconnectedCallback();
    publicElements.delete(this);
    this.#languages.disconnect();
    this.#morphs.disconnect();
    this.#isMoving = true;
    queueMicrotask(() => (this.#isMoving = false));
  }

  #readLanguage() {
    setLanguage(this.closest("[lang]")?.getAttribute("lang") || navigator.language);
    this.requestUpdate(); // for the direction
  }

  protected render() {
    // The language decides the direction only if the page does not.
    const direction = this.closest("[dir]") ? nothing : locale.direction;
    // Nothing of one session, not even an open dialog, may stay for the next.
    // Nor may a dialog or a panel keep a message that a restore has lost.
    const frame = html`<div class="frame" part="frame" lang=${locale.language} dir=${direction}
      tabindex=${this.takesFocus ? -1 : nothing}>${this.content()}</div>`;
    return keyed(this.hasUser && session.mirror, keyed(this.#rollbacks, frame));
  }

  protected update(changed: PropertyValues) {
    // A dialog does not look into shadow roots for the stops of Tab.
    if (this.takesFocus && !this.hasAttribute("tabindex")) this.tabIndex = 0;

    const rollbacks = session.mirror?.rollbacks ?? 0;
    const interruptsTyping = rollbacks > this.#rollbacks && this.shadowRoot!.activeElement?.closest("chat-composer");
    this.#rollbacks = rollbacks;
    super.update(changed);
    if (interruptsTyping) this.renderRoot.querySelector<HTMLElement>("chat-conversation")?.focus();
  }

  /** content returns everything that the element shows. */
  protected abstract content(): unknown;
}

/** The audio or video that has started last, in any element of the page. */
let player: HTMLMediaElement | undefined;

function pauseOtherPlayer({ target }: Event) {
  if (!(target instanceof HTMLMediaElement) || target.muted) return;
  if (player !== target) player?.pause();
  player = target;
}

/** navigate fires the event "navigate", which stays in the shadow root. */
export function navigate(from: Element, place: Place) {
  from.dispatchEvent(new CustomEvent("navigate", { detail: place, bubbles: true }));
}

/**
 * hostOf returns the public element that contains a node. For a node that has
 * left the page, the result may be undefined.
 */
export const hostOf = (e: Node) => (e.getRootNode() as ShadowRoot | ChatElement).host as PublicElement;

/**
 * frameOf returns the outermost element in the shadow root of an element. In an
 * open popup, that is its window, outside of which everything may be inert.
 */
export function frameOf(e: Node): HTMLElement {
  const frame = (e.getRootNode() as ShadowRoot).querySelector<HTMLElement>(".frame")!;
  return frame.querySelector(":scope > .window") ?? frame;
}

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
  if (isBrowser && !customElements.get(tag)) customElements.define(tag, element);
}

/** isTouch reports whether the device has a touch screen and no mouse. */
export const isTouch = () => matchMedia("(pointer: coarse)").matches;

/** isWebKit is true in Safari, and in all browsers of iOS. */
export const isWebKit = () => !!navigator.vendor?.startsWith("Apple");
