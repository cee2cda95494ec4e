// All times are in milliseconds.

/** The time between two requests while new messages move the list. */
const requestInterval = 6000;

/** A picture that leaves the view within this time is not worth a download. */
const minViewTime = 2000;
const checkInterval = 500;

/** A reader who scrolls also gets the pictures within this many pixels. */
const preloadDistance = 800;

/** View says what the reader of a list sees. A Scroller has these fields. */
interface View {
  visible: HTMLElement[];
  isAtEnd: boolean;
}

/**
 * PictureQueue delays the avatars and attachments in the list of a large room.
 *
 * The URL of a file belongs to one session, so no event can carry it, and each
 * reader needs a call and a download. Therefore a picture waits until it is in
 * view. While new messages move the list, the pictures also share one call in
 * requestInterval, and those that only rush past are never loaded.
 */
export class PictureQueue {
  #list: HTMLElement;
  #getView: () => View | undefined;
  #waiting = new Map<Element, { row: HTMLElement; dueTime: number; load: () => void }>();
  #timer?: ReturnType<typeof setTimeout>;

  // The times of the last new message, picture and request.
  #newsTime = -Infinity;
  #pictureTime = -Infinity;
  #requestTime = -Infinity;

  constructor(list: HTMLElement, getView: () => View | undefined) {
    this.#list = list;
    this.#getView = getView;
  }

  /** add takes over an event "source" of the directive storedSource. */
  add(e: CustomEvent<() => void>) {
    const element = e.target as Element;
    const row = element.closest<HTMLElement>(".row:not(.own)");
    // Audio and video have a source only after the user has started them.
    if (!row || element.matches("audio, video")) return;
    e.preventDefault();

    const now = performance.now();
    const isFirst = now - this.#pictureTime > requestInterval;
    this.#pictureTime = now;
    this.#waiting.set(element, { row, dueTime: isFirst ? now : now + minViewTime, load: e.detail });
    this.#checkAfter(0);
  }

  /** noteNews tells the queue that a new message has arrived. */
  noteNews() {
    this.#newsTime = performance.now();
  }

  /** check loads the pictures that are due. Call it after each movement. */
  check() {
    const view = this.#getView();
    if (!view || !this.#list.isConnected) return;
    for (const element of this.#waiting.keys()) if (!element.isConnected) this.#waiting.delete(element);

    const inView = [...this.#waiting.values()].filter(({ row }) => view.visible.includes(row));
    if (!inView.length) return;

    const now = performance.now();
    const isMoving = view.isAtEnd && now - this.#newsTime < requestInterval;
    const isDue = now - this.#requestTime >= requestInterval && inView.some(({ dueTime }) => dueTime <= now);
    if (document.hidden || (isMoving && !isDue)) return this.#checkAfter(checkInterval);

    this.#requestTime = now;
    for (const [element, { row, load }] of this.#waiting) {
      const isWanted = view.visible.includes(row) || (!isMoving && this.#isNear(row));
      if (!isWanted) continue;
      this.#waiting.delete(element);
      load();
    }
  }

  #isNear(row: Element): boolean {
    const box = this.#list.getBoundingClientRect();
    const { top, bottom } = row.getBoundingClientRect();
    return bottom > box.top - preloadDistance && top < box.bottom + preloadDistance;
  }

  #checkAfter(ms: number) {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.check(), ms);
  }
}
