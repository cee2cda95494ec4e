import { isWebKit } from "../core/element.ts";

/** A reader who is this many pixels above the end is still at the end. */
const endDistance = 8;

/** The pixels above a row that is moved to the top. */
const topMargin = 24;

/** Margin is the place of a row in the view, in pixels from its top. */
export type Margin = number | "center";

interface ScrollerOptions {
  /** onChange is called after each movement and each change of the layout. */
  onChange(): void;

  /** findSuccessor returns the row that has replaced a removed row, if any. */
  findSuccessor(row?: HTMLElement): HTMLElement | undefined;
}

/**
 * Scroller keeps the rows that a reader sees in their place while the list or
 * the space for it changes. A reader who is at the end stays at the end.
 *
 * Safari lacks the scroll anchoring of other browsers, so this class replaces
 * it everywhere. It corrects the position in a ResizeObserver, which runs after
 * the layout and before the paint, whatever has caused the change.
 */
export class Scroller {
  /** Whether the list has the newest rows, so that its end is the real end. */
  hasEnd = true;
  isAtEnd = true;

  /** The rows that are in view, at least in part. */
  visible: HTMLElement[] = [];

  /** The margins of these rows. A list that has left the page still has them. */
  margins = new Map<HTMLElement, number>();

  #view: HTMLElement;
  #list: HTMLElement;
  #options: ScrollerOptions;

  /**
   * A list can be too short for a moment, while its new rows are still empty. A
   * layout in that moment would move the view up. The strut prevents that: it
   * keeps the old height until the next correction.
   */
  #strut = Object.assign(document.createElement("span"), { className: "strut" });
  #observer = new ResizeObserver(() => this.#correct());

  // The state after the last correction. An anchor is the text of a visible row
  // with its distance from the top of the content. There are several anchors,
  // because a change can remove rows.
  #top = 0;
  #max = 0;
  #anchors: [HTMLElement, number][] = [];

  /** The position that {@link moveTo} has asked for. */
  #goal?: () => number;

  /** view is the element that scrolls. Its first child contains list. */
  constructor(view: HTMLElement, list: HTMLElement, options: ScrollerOptions) {
    this.#view = view;
    this.#list = list;
    this.#options = options;
    view.append(this.#strut);

    const onScroll = () => {
      if (!this.#goal) this.#correct();
    };
    view.addEventListener("scroll", onScroll, { passive: true });
  }

  /**
   * check corrects the position before the next paint. Rows can change without
   * a change of the total height, so call check after each change of the rows.
   */
  check() {
    this.stop();
    for (const e of [this.#view, this.#view.firstElementChild!]) this.#observer.observe(e);
  }

  stop() {
    this.#observer.disconnect();
  }

  /**
   * moveTo puts a row at a place in the view, by default the top, as soon as the
   * row has its size. Without a row, it goes to the end.
   */
  moveTo(row?: HTMLElement, margin: Margin = topMargin) {
    if (row) this.isAtEnd = false; // A list that is on its way follows no new rows.
    this.#goal = () => {
      if (!row?.isConnected) return Infinity;
      if (margin !== "center") return this.#offset(row) - margin;

      const centered = (this.#view.clientHeight - row.offsetHeight) / 2;
      return this.#offset(row) - Math.max(topMargin, centered);
    };
    this.check();
  }

  #correct() {
    const view = this.#view;
    if (!view.clientHeight) {
      // A browser forgets the position of an element that it does not show.
      const top = this.isAtEnd ? Infinity : this.#top;
      this.#goal ??= () => top;
      return;
    }

    // If the view has become higher, the browser has moved it, not the reader.
    const limit = view.scrollHeight - view.clientHeight;
    const wasMovedByBrowser = this.#top > limit && view.scrollTop >= limit - 1;
    const from = wasMovedByBrowser ? this.#top : view.scrollTop;

    this.#strut.style.height = `${(view.firstElementChild as HTMLElement).offsetHeight - 1}px`;
    const max = view.scrollHeight - view.clientHeight;
    const top = Math.min(max, this.#goal?.() ?? this.#findTop(from, max));

    // Safari reports a position beyond the end while the list bounces there.
    const readTop = () => Math.min(max, view.scrollTop);
    if (Math.abs(top - readTop()) >= 0.5) this.#setTop(top);

    this.#goal = undefined;
    this.#top = readTop();
    this.#max = max;
    this.isAtEnd = this.hasEnd && this.#top >= max - endDistance;
    this.#findAnchors();
    this.#options.onChange();
  }

  /**
   * iOS ignores a new position during momentum scrolling, which a hidden
   * overflow ends. See https://github.com/inokawa/virtua/issues/43.
   */
  #setTop(top: number) {
    const view = this.#view;
    const isIOS = isWebKit() && navigator.maxTouchPoints > 0; // An iPad calls itself a Mac.
    if (isIOS) view.style.overflowY = "hidden";
    view.scrollTop = top;
    if (isIOS) view.style.overflowY = "";
  }

  /** #findTop adds the changes of the layout to the position of the reader. */
  #findTop(top: number, max: number): number {
    const staysAtEnd = this.isAtEnd && this.hasEnd && top >= this.#max - endDistance;
    if (staysAtEnd) return max === this.#max ? top : max;

    const anchor = this.#anchors.find(([e]) => e.isConnected);
    if (anchor) return top + this.#offset(anchor[0]) - anchor[1];

    const successor = this.#options.findSuccessor(this.visible[0]);
    return successor ? this.#offset(successor) - topMargin : top;
  }

  #findAnchors() {
    const top = this.#top;
    const bottom = top + this.#view.clientHeight;
    const rows = this.#list.children as HTMLCollectionOf<HTMLElement>;

    let first = 0;
    for (let end = rows.length; first < end;) {
      const middle = (first + end) >> 1;
      if (this.#offset(rows[middle]) + rows[middle].offsetHeight > top) end = middle;
      else first = middle + 1;
    }

    this.visible = [];
    for (let i = first; rows[i] && this.#offset(rows[i]) < bottom; i++) this.visible.push(rows[i]);
    this.margins = new Map(this.visible.map((row) => [row, this.#offset(row) - top]));

    // A row can lose its date and its sender when earlier rows arrive, so the
    // anchor is its text. A row that begins above the view is the last choice,
    // because it would push the others away if it grew.
    const texts = this.visible.map((row) => row.querySelector<HTMLElement>(".body") ?? row);
    if (texts[0] && this.#offset(texts[0]) < top) texts.push(texts.shift()!);
    this.#anchors = texts.map((e) => [e, this.#offset(e)]);
  }

  /**
   * #offset returns the distance from the top of the content. Rectangles would
   * be wrong while the page scales the element, as when it opens a popup.
   */
  #offset(e: HTMLElement | null): number {
    return e && e !== this.#view ? e.offsetTop + this.#offset(e.offsetParent as HTMLElement | null) : 0;
  }
}
