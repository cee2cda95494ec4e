// IndexedDB holds the content of unsent files. Each user has their own databases,
// because the browser completes a deletion even if the page ends at that moment.
import { createStore, delMany, get, keys, set, type UseStore } from "idb-keyval";
import { decryptBlob, encryptBlob, hideName } from "./cipher.ts";
import { attempt } from "./storage.ts";

/** Form says how a database holds its files. */
interface Form {
  /** The name of a database is this prefix and the user. */
  prefix: string;

  /** idOf returns the key of a file in the database. */
  idOf(uri: string): string;
  encode?(uri: string, content: Blob): Promise<unknown>;
  decode(uri: string, value: unknown): Promise<Blob>;
}

/** Only earlier releases have written this form. */
export const plainForm: Form = {
  prefix: "chat files ",
  idOf: (uri) => uri,
  decode: async (_, value) => value as Blob,
};

const secretOf = (uri: string) => new TextEncoder().encode(uri);

/**
 * The URI of a file is random, and occurs only in encrypted texts. So it serves
 * as the secret of the file, which need not change with the key of those texts.
 */
export const encryptedForm: Form = {
  prefix: "chat encrypted files ",
  idOf: (uri) => hideName(secretOf(uri), ""),
  encode(uri, content) {
    const header = JSON.stringify([(content as File).name ?? "", content.type]);
    return encryptBlob(secretOf(uri), new Blob([new Uint32Array([new Blob([header]).size]), header, content]));
  },
  async decode(uri, value) {
    const blob = await decryptBlob(secretOf(uri), value as Blob);
    const start = 4 + new Uint32Array(await blob.slice(0, 4).arrayBuffer())[0];
    const [name, type] = JSON.parse(await blob.slice(4, start).text());
    return new File([blob.slice(start)], name, { type });
  },
};

/** FileDatabase has the files of a user in one form. No method fails. */
export class FileDatabase {
  #form: Form;
  #user: string;
  #signal: AbortSignal;

  constructor(form: Form, user: string, signal: AbortSignal) {
    this.#form = form;
    this.#user = user;
    this.#signal = signal;
  }

  /** write reports whether the file is stored. */
  async write(uri: string, content: Blob): Promise<boolean> {
    const value = await this.#form.encode?.(uri, content).catch(() => {});
    return !!value && !!(await this.#use((store) => set(this.#form.idOf(uri), value, store).then(() => true)));
  }

  /** read returns undefined for a file that is missing or corrupt. */
  async read(uri: string): Promise<Blob | undefined> {
    const value = await this.#use((store) => get(this.#form.idOf(uri), store));
    return value && this.#form.decode(uri, value).catch(() => undefined);
  }

  /** listIds returns the results of Form.idOf for all files. */
  async listIds(): Promise<string[]> {
    const exists = (await listOwners(this.#form)).includes(this.#user);
    return (exists && (await this.#use(keys<string>))) || [];
  }

  async remove(ids: string[]) {
    if (ids.length) await this.#use((store) => delMany(ids, store));
  }

  /**
   * #use returns undefined after any failure. An open connection would delay the
   * deletion of the database, so each transaction has its own.
   */
  async #use<T>(access: (store: UseStore) => Promise<T>): Promise<T | undefined> {
    if (this.#signal.aborted) return; // A logout may have deleted the database.

    const open = createStore(this.#form.prefix + this.#user, "files");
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

export const deleteDatabase = ({ prefix }: Form, user: string) =>
  attempt(() => indexedDB.deleteDatabase(prefix + user));

/** listOwners returns the users who have a database in a form. */
export async function listOwners({ prefix }: Form): Promise<string[]> {
  const databases = (await attempt(() => indexedDB.databases().catch(() => []))) ?? [];
  return databases.flatMap(({ name = "" }) => (name.startsWith(prefix) ? name.slice(prefix.length) : []));
}
