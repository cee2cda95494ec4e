import { attempt } from "./storage.ts";
import { encryptedTexts, plainTexts, type Texts } from "./texts.ts";

/**
 * UserStore holds the texts of the user of a session. They are encrypted with a
 * key that only a node knows, so nobody can read them after the login has ended.
 * Until the key has arrived, the store is empty, and acts as if it were full.
 *
 * A timer may write a draft after the logout has removed it. So the store
 * changes nothing after the signal has aborted.
 */
export class UserStore implements Texts {
  /** The storage key of the account, unless the application denies GetOwnAccount. */
  key?: Uint8Array;

  #user: string;
  #signal: AbortSignal;
  #texts?: Texts; // those of the key
  #isLocked = true;

  /** The places of texts that have yet to move to #texts, by their names. */
  #sources = new Map<string, Texts>();

  constructor(user: string, signal: AbortSignal) {
    this.#user = user;
    this.#signal = signal;
  }

  get isLocked(): boolean {
    return this.#isLocked;
  }

  /**
   * unlock makes the texts available, and takes over the plain ones. After a
   * restore or a move, the account can have another key than before. The texts of
   * that previous key are taken over, too. Without a key, the store returns these
   * texts until they change, and keeps no new ones.
   */
  unlock(key?: Uint8Array, previousKey = this.key) {
    this.key = key;
    this.#isLocked = false;
    this.#texts = key && encryptedTexts(this.#user, key);

    const sources = [plainTexts(this.#user)];
    if (previousKey && String(previousKey) !== String(key)) sources.push(encryptedTexts(this.#user, previousKey));

    this.#sources.clear();
    for (const source of sources) for (const name of source.keys()) this.#takeOver(source, name);
  }

  /** Of two drafts, the newer one stays. Any other text waits until its name is free. */
  #takeOver(source: Texts, name: string) {
    const text = source.getItem(name) ?? "";
    const present = this.getItem(name) ?? text;
    const [time, presentTime] = [text, present].map((json) => attempt(() => JSON.parse(json).time));
    if (present !== text && !(time && presentTime)) return;
    if (time < presentTime) return source.removeItem(name);

    this.#sources.set(name, source);
    this.setItem(name, text);
  }

  keys(): string[] {
    return [...new Set([...(this.#texts?.keys() ?? []), ...this.#sources.keys()])];
  }

  getItem(name: string): string | null {
    return this.#sources.get(name)?.getItem(name) ?? this.#texts?.getItem(name) ?? null;
  }

  /** If the storage is full, a text stays at its source, so that it is not lost. */
  setItem(name: string, text: string) {
    if (this.#signal.aborted) return;
    this.#texts?.setItem(name, text);

    const isReplaced = this.#texts ? this.#texts.getItem(name) === text : this.getItem(name) !== text;
    if (isReplaced) this.#removeFromSources(name);
  }

  removeItem(name: string) {
    if (this.#signal.aborted) return;
    this.#texts?.removeItem(name);
    this.#removeFromSources(name);
  }

  #removeFromSources(name: string) {
    this.#sources.get(name)?.removeItem(name);
    this.#sources.delete(name);
  }
}
