// The files of drafts and unsent messages are too large for localStorage, so
// their content is in IndexedDB. One rule says how long: a file stays while a
// stored text of its user names it.
import type { OutgoingFile } from "chat-client";
import { deleteDatabase, encryptedForm, FileDatabase, listOwners, plainForm } from "./filedatabase.ts";
import { hasOtherKeys, listKeysInUse, plainTexts, usersWithTexts } from "./texts.ts";
import type { UserStore } from "./userstore.ts";

const uriPrefix = "chat-local:";
const uris = /chat-local:[\d-]+/g;

/** The milliseconds in which the texts of one tab reach the other tabs. */
const settleTime = 1000;

/** newLocalURI returns the URI for a file that is only on this device. It is secret. */
export const newLocalURI = () => uriPrefix + crypto.getRandomValues(new Uint32Array(4)).join("-");

export const isLocalURI = (uri: string) => uri.startsWith(uriPrefix);

/**
 * The files that this page has added, by their URIs. They outlast a session, so
 * that the next one of the same user needs no IndexedDB.
 */
const added = new Map<string, { user: string; content: Blob; isStored?: boolean }>();

/** If localStorage fails, no text names a file, and only its object has it. */
const contents = new WeakMap<OutgoingFile, Blob>();

/**
 * LocalFiles holds the content of a user's unsent files, for all tabs. If the
 * browser forbids the storage or if it is full, a file lasts as long as the page.
 */
export class LocalFiles {
  #user: string;
  #texts: UserStore;
  #signal: AbortSignal;
  #plain: FileDatabase;
  #encrypted: FileDatabase;
  #known = new Set<string>(); // the URIs that may have to be removed
  #wereUnused = new Set<string>(); // at the last check
  #timer?: ReturnType<typeof setTimeout>;

  constructor(user: string, texts: UserStore, signal: AbortSignal) {
    this.#user = user;
    this.#texts = texts;
    this.#signal = signal;
    this.#plain = new FileDatabase(plainForm, user, signal);
    this.#encrypted = new FileDatabase(encryptedForm, user, signal);

    for (const [uri, file] of added) if (file.user !== user) added.delete(uri);
    addEventListener("storage", () => this.#followTexts(), { signal });
  }

  /** unlock is called when the texts have got their key, or another one. */
  unlock() {
    for (const uri of added.keys()) void this.#store(uri);
    this.#followTexts();
    void this.#adoptPlain();
    void this.#removeOrphans();
  }

  /** add keeps the content of a file, which a stored text must name at once. */
  add(file: OutgoingFile, content: Blob) {
    contents.set(file, content);
    added.set(file.uri, { user: this.#user, content });
    if (!this.#texts.isLocked) void this.#store(file.uri);
  }

  /** read returns the content of a file, or undefined if it is lost. */
  async read(file: OutgoingFile): Promise<Blob | undefined> {
    if (this.#signal.aborted) return;
    this.#known.add(file.uri);
    const content = contents.get(file) ?? added.get(file.uri)?.content;
    if (content && (await isReadable(content))) return content;

    // A file moves from the first database to the second.
    return (await this.#plain.read(file.uri)) ?? (await this.#encrypted.read(file.uri)) ?? content;
  }

  /** removeOthers removes the plain and the unused files of all other users. */
  async removeOthers() {
    const isOther = (user: string) => user !== this.#user && !this.#signal.aborted;
    for (const user of usersWithTexts().filter(isOther)) markFilesLost(user);
    for (const user of (await listOwners(plainForm)).filter(isOther)) removePlainFiles(user);
    for (const user of (await listOwners(encryptedForm)).filter(isOther)) {
      if (!listKeysInUse(user).length) deleteDatabase(encryptedForm, user);
    }
  }

  /** isAtRisk reports whether the end of the page would lose a file. */
  isAtRisk({ uri }: OutgoingFile): boolean {
    return added.has(uri) && !added.get(uri)!.isStored;
  }

  /** removeUnusedSoon is called after a text may have changed. It is cheap. */
  removeUnusedSoon() {
    if (this.#known.size && !this.#texts.isLocked) this.#timer ??= setTimeout(() => this.#removeUnused(), settleTime);
  }

  /**
   * A tab that sends a draft first removes its text, and then stores the message.
   * Other tabs see the moment in between, in which no text names the file. So a
   * file is removed only if it is unused at two checks in a row.
   */
  #removeUnused() {
    this.#timer = undefined;
    if (this.#signal.aborted) return;

    const named = this.#listNamed();
    const unused = [...this.#known].filter((uri) => !named.includes(uri));
    const removed = unused.filter((uri) => this.#wereUnused.has(uri));
    this.#wereUnused = new Set(unused);

    for (const uri of removed) {
      this.#known.delete(uri);
      added.delete(uri);
    }
    if (!this.#mayHaveMoved) {
      void this.#plain.remove(removed);
      void this.#encrypted.remove(removed.map(encryptedForm.idOf));
    }
    if (unused.length) this.removeUnusedSoon();
  }

  /** Whether a tab with a newer key may have taken over the texts, and needs their files. */
  get #mayHaveMoved() {
    return this.#hasUnreadableTexts && !this.#texts.keys().length;
  }

  get #hasUnreadableTexts() {
    return hasOtherKeys(this.#user, this.#texts.key);
  }

  /** #listNamed returns the URIs in the stored texts. */
  #listNamed(): string[] {
    return this.#texts.keys().flatMap((key) => this.#texts.getItem(key)?.match(uris) ?? []);
  }

  async #store(uri: string) {
    const file = added.get(uri)!;
    this.#known.add(uri);
    if (file.isStored || !this.#texts.key) return;
    if (!(await this.#encrypted.write(uri, file.content))) return;

    file.isStored = true;
    this.#known.add(uri); // A large file may have become unused meanwhile.
    this.removeUnusedSoon();
  }

  /** The tab that has added a file may close before the file is unused. */
  #followTexts() {
    for (const uri of this.#listNamed()) {
      this.#known.add(uri);
      this.#wereUnused.delete(uri);
    }
    this.removeUnusedSoon();
  }

  /** #adoptPlain takes over the plain files of earlier pages, and encrypts them if it can. */
  async #adoptPlain() {
    for (const uri of await this.#plain.listIds()) {
      const content = this.#texts.key && (await this.#plain.read(uri));
      if (content && (await this.#encrypted.write(uri, content))) await this.#plain.remove([uri]);
      this.#known.add(uri);
    }
    this.removeUnusedSoon();
  }

  /** #removeOrphans removes the encrypted files whose URIs are gone. It also checks twice. */
  async #removeOrphans() {
    const omitNamed = (ids: string[]) => {
      const named = this.#listNamed().map(encryptedForm.idOf);
      return ids.filter((id) => !named.includes(id));
    };

    const ids = omitNamed(await this.#encrypted.listIds());
    if (!ids.length) return;
    await new Promise((resolve) => setTimeout(resolve, settleTime));
    if (!this.#hasUnreadableTexts) await this.#encrypted.remove(omitNamed(ids));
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
 * from the plain drafts and messages. An Upload with isLost remains, so that
 * the user learns at the next visit what was not sent.
 */
function markFilesLost(user: string) {
  const replace = (field: string, value: Partial<OutgoingFile> | null) => {
    if (field === "uploaded") return [];
    return value?.uri && isLocalURI(value.uri) ? { uri: value.uri, name: "", size: 0, isLost: true } : value;
  };

  const texts = plainTexts(user);
  for (const key of texts.keys()) {
    const text = texts.getItem(key);
    try {
      if (text?.includes(uriPrefix)) texts.setItem(key, JSON.stringify(JSON.parse(text), replace));
    } catch {
      // The text is not from these components.
    }
  }
}

/** removePlainFiles removes the files that an earlier release has stored for a user. */
export const removePlainFiles = (user: string) => deleteDatabase(plainForm, user);

/**
 * forgetFiles removes the files of a user, or with "" those of all users. Call
 * it before the texts are removed.
 */
export function forgetFiles(user: string) {
  added.clear();
  for (const form of [plainForm, encryptedForm]) {
    const removeAll = (owners: string[]) => owners.forEach((owner) => void deleteDatabase(form, owner));
    removeAll(user ? [user] : usersWithTexts()); // The page may end before the full list arrives.
    if (!user) void listOwners(form).then(removeAll);
  }
}
