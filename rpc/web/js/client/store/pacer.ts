/** The shortest and the longest period, in milliseconds. */
const minPeriod = 15_000;
const maxPeriod = 45_000;

/** Period is the time in which each topic of a room has one turn. */
interface Period {
  /** The topics that have had their turn. */
  served: Set<unknown>;

  /** The newest task of each topic that waits for the next period. */
  waiting: Map<unknown, () => unknown>;
  timer: ReturnType<typeof setTimeout>;
}

/**
 * Pacer limits the calls that the events of a large room cause.
 *
 * All members receive the same events, so one call for each event would be
 * thousands of calls for the node. In a large room, the first task of a topic
 * therefore runs immediately, and later ones about twice a minute. The periods
 * are random, so that the members do not call together.
 */
export class Pacer {
  #isLarge: (key: string) => boolean;
  #closed: AbortSignal;
  #periods = new Map<string, Period>(); // by room

  constructor(isLarge: (key: string) => boolean, closed: AbortSignal) {
    this.#isLarge = isLarge;
    this.#closed = closed;
    closed.addEventListener("abort", () => {
      for (const { timer } of this.#periods.values()) clearTimeout(timer);
    });
  }

  /** run implements Mirror.pace. */
  run(key: string, topic: unknown, task: () => unknown) {
    if (this.#closed.aborted) return;
    if (!this.#isLarge(key)) return void task();

    const { served, waiting } = this.#periods.get(key) ?? this.#startPeriod(key);
    if (served.has(topic)) return void waiting.set(topic, task);

    served.add(topic);
    task();
  }

  #startPeriod(key: string): Period {
    const end = () => {
      this.#periods.delete(key);
      for (const [topic, task] of period.waiting) this.run(key, topic, task);
    };
    const timer = setTimeout(end, minPeriod + Math.random() * (maxPeriod - minPeriod));

    const period: Period = { served: new Set(), waiting: new Map(), timer };
    this.#periods.set(key, period);
    return period;
  }
}
