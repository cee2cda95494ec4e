// The files of drafts and unsent messages are too large for localStorage, so
// their content is in IndexedDB. One rule says how long: a file stays while a
// stored text of the present user names it. Each user has a database, because
// the browser completes its deletion even if the page ends at that moment.
import type { OutgoingFile } from "chat-client";
import { createStore, delMany, get, keys, set, type UseStore } from "idb-keyval";
import { localStore, usersWithTexts, type Store } from "./storage.ts";

const uriPrefix = "chat-local:";
const uris = /chat-local:[\d-]+/g;
const databasePrefix = "chat files ";

/** The milliseconds in which the texts of one tab reach the other tabs. */
const settleTime = 1000;

/** newLocalURI returns the URI for a file that is only on this device. */
export const newLocalURI = () => uriPrefix + crypto.getRandomValues(new Uint32Array(4)).join("-");

export const isLocalURI = (uri: string) => uri.startsWith(uriPrefix);

/**
 * The files that this page has added, by their URIs. They outlast a session, so
 * that the next one of the same user needs no IndexedDB.
 */
const added = new Map<string, { user: string; content: Blob; isStored: boolean }>();

/** If localStorage fails, no text names a file, and only its object has it. */
const contents = new WeakMap<OutgoingFile, Blob>();

/**
 * LocalFiles holds the content of a user's unsent files, for all tabs. If the
 * browser forbids the storage or if it is full, a file lasts as long as the page.
 */
export class LocalFiles {
  #user: string;
  #texts: Store;
  #signal: AbortSignal;
  #known = new Set<string>(); // the URIs that may have to be removed
  #wereUnused = new Set<string>(); // at the last check
  #timer?: ReturnType<typeof setTimeout>;

  constructor(user: string, texts: Store, signal: AbortSignal) {
    this.#user = user;
    this.#texts = texts;
    this.#signal = signal;

    for (const [uri, file] of added) {
      if (file.user === user) this.#store(uri);
      else added.delete(uri);
    }
    this.#findStored().catch(() => {});
    addEventListener("storage", (e) => this.#followOtherTab(e), { signal });
  }

  /** add keeps the content of a file, which a stored text must name at once. */
  add(file: OutgoingFile, content: Blob) {
    contents.set(file, content);
    added.set(file.uri, { user: this.#user, content, isStored: false });
    this.#store(file.uri);
  }

  /** read returns the content of a file, or undefined if it is lost. */
  async read(file: OutgoingFile): Promise<Blob | undefined> {
    if (this.#signal.aborted) return;
    this.#known.add(file.uri);
    const content = contents.get(file) ?? added.get(file.uri)?.content;
    if (content && (await isReadable(content))) return content;
    return (await this.#use((store) => get<Blob>(file.uri, store))) ?? content;
  }

  /** removeOthers removes the files of all other users. It never fails. */
  async removeOthers() {
    for (const user of usersWithTexts()) if (user !== this.#user) markFilesLost(user);

    const users = await listUsers().catch(() => []);
    if (this.#signal.aborted) return;
    for (const user of users) if (user !== this.#user) removeStoredFiles(user);
  }

  /** isAtRisk reports whether the end of the page would lose a file. */
  isAtRisk({ uri }: OutgoingFile): boolean {
    return added.get(uri)?.isStored === false;
  }

  /** removeUnusedSoon is called after a text may have changed. It is cheap. */
  removeUnusedSoon() {
    if (this.#known.size) this.#timer ??= setTimeout(() => this.#removeUnused(), settleTime);
  }

  /**
   * A tab that sends a draft first removes its text, and then stores the message.
   * Other tabs see the moment in between, in which no text names the file. So a
   * file is removed only if it is unused at two checks in a row.
   */
  #removeUnused() {
    this.#timer = undefined;
    if (this.#signal.aborted) return;

    const texts = this.#texts.keys().map((key) => this.#texts.getItem(key));
    const unused = [...this.#known].filter((uri) => !texts.some((text) => text?.includes(uri)));
    const removed = unused.filter((uri) => this.#wereUnused.has(uri));
    this.#wereUnused = new Set(unused);

    for (const uri of removed) {
      this.#known.delete(uri);
      added.delete(uri);
    }
    if (removed.length) void this.#use((store) => delMany(removed, store));
    if (unused.length) this.removeUnusedSoon();
  }

  #store(uri: string) {
    const file = added.get(uri)!;
    this.#known.add(uri);
    if (file.isStored) return;

    void this.#use(async (store) => {
      await set(uri, file.content, store);
      file.isStored = true;
    });
  }

  /** The tab that has added a file may close before the file is unused. */
  #followOtherTab({ newValue }: StorageEvent) {
    for (const uri of newValue?.match(uris) ?? []) {
      this.#known.add(uri);
      this.#wereUnused.delete(uri);
    }
    this.removeUnusedSoon();
  }

  /** #findStored looks for the files that earlier pages have left. */
  async #findStored() {
    const users = await listUsers();
    if (!users.includes(this.#user)) return;

    for (const uri of (await this.#use(keys<string>)) ?? []) this.#known.add(uri);
    this.removeUnusedSoon();
  }

  /**
   * #use returns undefined after any failure. An open connection would delay the
   * deletion of the database, so each transaction has its own.
   */
  async #use<T>(access: (store: UseStore) => Promise<T>): Promise<T | undefined> {
    if (this.#signal.aborted) return; // A logout may have deleted the database.

    const open = createStore(databasePrefix + this.#user, "files");
    const once: UseStore = (mode, run) =>
      open(mode, (store) => {
        store.transaction.db.close(); // after the transaction
        return run(store);
      });

    try {
      return await access(once);
    } catch {
      return undefined;
    }
  }
}

/**
 * A File of the user refers to the disk, where it may have been changed or
 * deleted. IndexedDB has a copy.
 */
async function isReadable(content: Blob): Promise<boolean> {
  const firstByte = content.slice(0, 1).arrayBuffer();
  return firstByte.then(Boolean, () => false);
}

/**
 * markFilesLost removes the names and the finished uploads of a user's files
 * from the stored drafts and messages. An Upload with isLost remains, so that
 * the user learns at the next visit what was not sent.
 */
function markFilesLost(user: string) {
  const replace = (field: string, value: Partial<OutgoingFile> | null) => {
    if (field === "uploaded") return [];
    return value?.uri && isLocalURI(value.uri) ? { uri: value.uri, name: "", size: 0, isLost: true } : value;
  };

  const texts = localStore(user);
  for (const key of texts.keys()) {
    const text = texts.getItem(key);
    try {
      if (text?.includes(uriPrefix)) texts.setItem(key, JSON.stringify(JSON.parse(text), replace));
    } catch {
      // The text is not from these components.
    }
  }
}

/** removeStoredFiles leaves the files of a user only in the memory of the page. */
export function removeStoredFiles(user: string) {
  for (const file of added.values()) if (file.user === user) file.isStored = false;
  try {
    indexedDB.deleteDatabase(databasePrefix + user);
  } catch {
    // The browser forbids the storage.
  }
}

/**
 * forgetFiles removes the files of a user, or with "" those of all users. Call
 * it before the texts are removed.
 */
export function forgetFiles(user: string) {
  added.clear();
  if (user) return removeStoredFiles(user);

  const removeAll = (users: string[]) => users.forEach(removeStoredFiles);
  removeAll(usersWithTexts()); // The page may end before the full list arrives.
  listUsers().then(removeAll, () => {});
}

async function listUsers(): Promise<string[]> {
  const names = (await indexedDB.databases()).map(({ name = "" }) => name);
  return names.filter((name) => name.startsWith(databasePrefix)).map((name) => name.slice(databasePrefix.length));
}
