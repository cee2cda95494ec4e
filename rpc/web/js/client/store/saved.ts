import type { Client } from "../api/client.ts";
import { listPages } from "./calls.ts";
import type { PendingChange } from "./changes.ts";
import type { TaskQueue } from "./tasks.ts";

type MessageId = { roomId: string; seq: bigint };

const toKey = ({ roomId, seq }: MessageId) => `${roomId} ${seq}`;

/**
 * SavedMessages knows which messages the user has saved. It reads the list only
 * for a program that has asked for it, and again after each change.
 */
export class SavedMessages {
  #client: Client;
  #tasks: TaskQueue;
  #onChange: () => void;
  #keys = new Set<string>();
  #isWanted = false;
  #isStale = true;
  #isLoading = false;

  constructor(client: Client, tasks: TaskQueue, onChange: () => void) {
    this.#client = client;
    this.#tasks = tasks;
    this.#onChange = onChange;
  }

  /** has reports whether a message is saved after some pending changes. */
  has(m: MessageId, changes: readonly PendingChange[]): boolean {
    this.request();

    let isSaved = this.#keys.has(toKey(m));
    for (const { change, error } of changes)
      if (change.kind === "save" && !error && toKey(change) === toKey(m)) isSaved = !change.remove;
    return isSaved;
  }

  request() {
    this.#isWanted = true;
    void this.#load();
  }

  /** set takes a change that is done. Its event may come later. */
  set(m: MessageId, isSaved: boolean) {
    if (isSaved) this.#keys.add(toKey(m));
    else this.#keys.delete(toKey(m));
    if (this.#isLoading) this.expire();
  }

  expire() {
    this.#isStale = true;
    if (this.#isWanted) void this.#load();
  }

  /** The list can take ten calls, so it is not a task, which events wait for. */
  async #load() {
    if (this.#isLoading) return;

    this.#isLoading = true;
    while (this.#isStale) {
      this.#isStale = false;
      const keys = await this.#tasks.retryOptional(() => this.#read());
      if (!keys || this.#isStale) continue;

      this.#keys = keys;
      this.#onChange();
    }
    this.#isLoading = false;
  }

  async #read(): Promise<Set<string>> {
    const pages = await listPages((pageToken) => this.#client.messages.listSavedMessages({ pageSize: 100, pageToken }));
    return new Set(pages.flatMap((page) => page.messages.map(toKey)));
  }
}
