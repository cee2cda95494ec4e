import { anySignal } from "../base/abort.ts";
import type { StoredError } from "../base/errors.ts";
import { sleep } from "../base/sleep.ts";
import { attempt, decode, encode, listNames, type MirrorStorage } from "./journalstorage.ts";

/** The milliseconds between two runs of an item. Each call has its own retries. */
const retryDelay = 1000;

/** The number of ended items that a journal remembers. */
const maxEnded = 1000;

/** Item is one operation in a journal. It is stored as JSON, and never modified. */
export interface Item {
  readonly id: string;

  /** The time by the device's clock. It gives the order among all tabs. */
  readonly time: number;

  /** Why the operation has failed. Until then, it is waiting. */
  readonly rejection?: StoredError;

  /** Whether its page has closed, so that another tab has to run it. */
  readonly isLeft?: boolean;
}

interface JournalOptions<T> {
  storage?: MirrorStorage;

  /** The name of an item in the storage is this prefix and its ID. */
  prefix: string;
  signal: AbortSignal;

  /** The items of one lane run one after the other. */
  laneOf(item: T): string;

  /** run removes or rejects an item. After an error, it is called again. */
  run(item: T, signal: AbortSignal): Promise<void>;

  /** isOpen asks the cluster whether an item that has left the storage is still to do. */
  isOpen?(item: T, signal: AbortSignal): Promise<boolean>;

  /** revive completes an item from the storage. It throws an error if that is corrupt. */
  revive?(item: T): T;

  /** The converters for the lists that earlier releases have stored, by their names. */
  earlier: Record<string, (stored: never) => T[]>;
  onChange(): void;
}

/** Entry is what one tab knows about an item. */
interface Entry<T> {
  item: T;
  text?: string; // as this tab has last read or written it
  isAdopted?: boolean; // this tab runs it
  isMissing?: boolean; // somebody else has removed it from the storage
}

/**
 * Journal stores operations until they have ended, and runs them in order.
 *
 * Each operation is an item of its own in the storage, so tabs never overwrite
 * each other's operations. A tab runs those that it has added or adopted, and the
 * earlier ones of their lanes. Two tabs may thus run the same operation, whose ID
 * lets only one of them succeed. A lock would stay with a suspended tab.
 */
export class Journal<T extends Item> {
  /** The items, oldest first. */
  items: readonly T[] = [];

  #options: JournalOptions<T>;
  #entries = new Map<string, Entry<T>>();
  #ended = new Set<string>(); // which a slow tab may store again
  #running = new Map<string, { id: string; stopped: AbortController }>(); // by lane
  #isStarted = false;
  #isPublishing = false;
  #isOutdated = false;

  constructor(o: JournalOptions<T>) {
    const { signal } = o;
    this.#options = o;
    globalThis.addEventListener?.("storage", () => this.sync(), { signal });
    globalThis.addEventListener?.("pagehide", () => this.#leave(), { signal });
  }

  get(id: string): T | undefined {
    return this.#entries.get(id)?.item;
  }

  /** isStored reports whether an item would outlast the page. */
  isStored(id: string): boolean {
    return !!this.#entries.get(id)?.text;
  }

  /** adopt takes over all stored items. Nothing runs before its first call. */
  adopt() {
    this.#isStarted = true;
    this.#read();
    for (const entry of this.#entries.values()) entry.isAdopted = true;
    this.#publish();
  }

  /** sync follows the other tabs, and stores what the storage has rejected so far. */
  sync() {
    this.#read();
    this.#publish();
  }

  /** add stores an item after all others, even if the clock has gone back. */
  add(fields: Omit<T, "time">) {
    this.#read();
    const time = Math.max(Date.now(), ...[...this.#entries.values()].map(({ item }) => item.time + 1));
    const entry = { item: { ...fields, time } as T };
    this.#entries.set(entry.item.id, entry);

    const { laneOf } = this.#options;
    for (const other of this.#entries.values()) other.isAdopted ||= laneOf(other.item) === laneOf(entry.item);
    this.#write(entry);
    this.#publish();
  }

  /** update changes an item. It does not store one that another tab has removed. */
  update(id: string, change: (item: T) => Partial<T>) {
    this.#read();
    const entry = this.#entries.get(id);
    if (entry) {
      entry.item = { ...entry.item, ...change(entry.item) };
      entry.isAdopted = true;
      if (!entry.isMissing) this.#write(entry);
    }
    this.#publish();
  }

  /** updateLocally is update for what concerns only this tab. */
  updateLocally(id: string, change: (item: T) => Partial<T>) {
    const entry = this.#entries.get(id);
    if (entry) entry.item = { ...entry.item, ...change(entry.item) };
    this.#publish();
  }

  /** remove ends an item in all tabs. */
  remove(id: string) {
    this.#entries.delete(id);
    this.#ended = new Set([...this.#ended, id].slice(-maxEnded));
    attempt(() => this.#storage?.removeItem(this.#options.prefix + id));
    this.sync();
  }

  /** After the end, a logout may have emptied the storage. */
  get #storage() {
    return this.#options.signal.aborted ? undefined : this.#options.storage;
  }

  /** A full or forbidden storage keeps an item only as long as the page. */
  #write(entry: Entry<T>) {
    const name = this.#options.prefix + entry.item.id;
    const text = encode(entry.item);
    attempt(() => this.#storage?.setItem(name, text));
    if (attempt(() => this.#storage?.getItem(name)) === text) entry.text = text;
  }

  #read() {
    const { prefix } = this.#options;
    const storage = this.#isStarted && this.#storage;
    const names = storage && attempt(() => listNames(storage).filter((name) => name.startsWith(prefix)));
    if (!names) return;

    const stored = new Set(names.map((name) => name.slice(prefix.length)));
    for (const id of stored) attempt(() => this.#readItem(id, storage.getItem(prefix + id)!));
    for (const [id, entry] of this.#entries) if (!stored.has(id)) this.#handleAbsence(entry);
    for (const name of Object.keys(this.#options.earlier)) attempt(() => this.#migrate(storage, name));
  }

  #readItem(id: string, text: string) {
    const known = this.#entries.get(id);
    if (this.#ended.has(id)) return this.#storage!.removeItem(this.#options.prefix + id);
    if (known?.text === text) return;

    const { revive = (item: T) => item } = this.#options;
    const item = revive(decode<T>(text));
    if (item.id === id) this.#entries.set(id, { item, text, isAdopted: known?.isAdopted || item.isLeft });
  }

  /**
   * Usually another tab has ended an item that has left the storage. But the page
   * may also have cleared its storage, so a tab asks before it drops its own work.
   */
  #handleAbsence(entry: Entry<T>) {
    const { item } = entry;
    if (!entry.text) return this.#write(entry);
    if (!entry.isAdopted || item.rejection) return void this.#entries.delete(item.id);
    if (entry.isMissing) return;

    entry.isMissing = true;
    for (const { id, stopped } of this.#running.values()) if (id === item.id) stopped.abort();
  }

  /** #migrate removes a list of an earlier release once each item is stored or has ended. */
  #migrate(storage: MirrorStorage, name: string) {
    const text = storage.getItem(name);
    if (!text) return;

    const items = this.#options.earlier[name](decode(text)).filter(({ id }) => !this.#ended.has(id));
    for (const item of items.filter(({ id }) => !this.#entries.has(id))) {
      const entry = { item, isAdopted: true };
      this.#entries.set(item.id, entry);
      this.#write(entry);
    }
    if (items.every(({ id }) => this.isStored(id))) storage.removeItem(name);
  }

  #leave() {
    for (const { item, isAdopted } of [...this.#entries.values()]) {
      if (isAdopted && !item.rejection) this.update(item.id, () => ({ isLeft: true }) as Partial<T>);
    }
  }

  /** #publish reports the items, and runs those whose turn it is. onChange may change them. */
  #publish() {
    const items = [...this.#entries.values()].map(({ item }) => item);
    this.items = items.sort((a, b) => a.time - b.time || (a.id < b.id ? -1 : 1));
    this.#isOutdated = true;
    if (this.#isPublishing || this.#options.signal.aborted) return;

    this.#isPublishing = true;
    try {
      while (this.#isOutdated) {
        this.#isOutdated = false;
        this.#options.onChange();
      }
    } finally {
      this.#isPublishing = false;
    }

    for (const { id, stopped } of this.#running.values()) if (!this.get(id) || this.get(id)!.rejection) stopped.abort();
    for (const item of this.#isStarted ? this.items : []) this.#runLaneOf(item);
  }

  /** #runLaneOf runs the first waiting item in the lane of an adopted one. */
  #runLaneOf(item: T) {
    const { laneOf, signal } = this.#options;
    const lane = laneOf(item);
    if (item.rejection || !this.#entries.get(item.id)?.isAdopted || this.#running.has(lane) || signal.aborted) return;

    const { id } = this.items.find((other) => !other.rejection && laneOf(other) === lane)!;
    const stopped = new AbortController();
    this.#running.set(lane, { id, stopped });
    void this.#run(this.#entries.get(id)!, anySignal(signal, stopped.signal)).finally(() => {
      stopped.abort();
      this.#running.delete(lane);
      this.sync();
    });
  }

  async #run(entry: Entry<T>, signal: AbortSignal) {
    entry.isAdopted = true;
    try {
      if (!entry.isMissing) return await this.#options.run(entry.item, signal);
      if (!(await this.#options.isOpen?.(entry.item, signal))) return this.remove(entry.item.id);
      Object.assign(entry, { isMissing: false, text: undefined });
    } catch {
      await sleep(retryDelay, signal).catch(() => {}); // which an abort ends
    }
  }
}
