import { nothing, render } from "lit";

/**
 * Card is one place that a renderer of the page fills, such as a card or the
 * footer of a message. It stays the same while the renderer is called again.
 */
export interface Card {
  /** The signal aborts when the card leaves the page. */
  readonly signal: AbortSignal;

  /** fail removes the content, after an error that came later. */
  fail(error: unknown): void;

  /**
   * show replaces the content. React knows only later whether there is any.
   *
   * @internal
   */
  show(content: unknown): void;
}

/** Renderer is a function of the page. Its last argument is a Card. */
export type Renderer = (...args: any[]) => unknown;

/**
 * Box keeps the result of a renderer among the children of a public element, so
 * that the styles of the page apply. Its owner shows it through a slot.
 */
export class Box implements Card {
  // A page may restore HTML with the boxes of an earlier visit, as htmx does.
  readonly slot = `card-${Math.random()}`;
  isShown = false;

  readonly #element = Object.assign(document.createElement("div"), { slot: this.slot });
  readonly #closed = new AbortController();
  readonly signal = this.#closed.signal;
  #inputs?: unknown[];

  constructor(
    readonly name: string,
    readonly renderer: Renderer,
    readonly host: Element,
    readonly onChange: () => void,
  ) {}

  /** update calls the renderer with args, unless the inputs are the same. */
  update(inputs: unknown[], args: () => unknown[]) {
    if (this.#inputs?.every((input, i) => input === inputs[i])) return;
    this.#inputs = inputs;

    const isCurrent = () => this.#inputs === inputs && !this.signal.aborted;
    const show = (result: unknown) => isCurrent() && this.show(result);
    const fail = (err: unknown) => isCurrent() && this.fail(err);

    pace(this.renderer, () => {
      try {
        const result = isCurrent() && this.renderer(...args(), this);
        if (result instanceof Promise) result.then(show).catch(fail);
        else show(result);
      } catch (err) {
        fail(err);
      }
    });
  }

  show(content: unknown) {
    if (this.signal.aborted) return;

    const isShown = content !== undefined && content !== null && content !== "" && content !== false;
    if (!isShown) this.#element.remove();
    else if (!this.#element.parentNode) this.host.append(this.#element);
    render(isShown ? content : nothing, this.#element);

    this.isShown = isShown;
    this.onChange();
  }

  readonly fail = (err: unknown) => {
    console.error(`chat: ${this.name} has failed:`, err);
    this.show(undefined);
  };

  /** restore returns a box that the page has removed from the host. */
  restore() {
    if (this.isShown && this.#element.parentNode !== this.host) this.host.append(this.#element);
  }

  close() {
    this.show(undefined);
    this.#closed.abort();
  }
}

/** A renderer's turn ends when its calls have taken these milliseconds. */
const turnTime = 50;

const turns = new Map<Renderer, { spent: number; waiting: (() => void)[] }>();

/**
 * A slow renderer would block the page until it has drawn every row of a list.
 * So pace makes its calls in turns, between which the browser can do other work.
 */
function pace(renderer: Renderer, call: () => void) {
  const turn = turns.get(renderer) ?? { spent: 0, waiting: [] };
  if (!turns.has(renderer)) {
    turns.set(renderer, turn);
    setTimeout(() => {
      turns.delete(renderer);
      // The user sees one end of a list, so the turns alternate between its ends.
      for (const next of turn.waiting.reverse()) pace(renderer, next);
    });
  }

  if (turn.spent > turnTime) return void turn.waiting.push(call);
  const start = performance.now();
  call();
  turn.spent += performance.now() - start;
}
