import { ChatError, fromStoredError, reason, retryable, toStoredError } from "../base/errors.ts";
import { sleep } from "../base/sleep.ts";
import type { Visibility } from "../base/visibility.ts";
import { hasMoved, movedError, type Checkpoint } from "../transport/checkpoint.ts";
import { sendChange, type Sender } from "./changecalls.ts";
import { describePin, describeSettings, findMessage, previewRoom } from "./changes.ts";
import type { Base, Change, PendingChange, Withdrawal } from "./changes.ts";
import { decode, encode, merge, type Journal, type StoredChange } from "./changestorage.ts";
import type { MirroredRoom } from "./mirroredroom.ts";

/** The number of changes that may be waiting or failed. */
const maxChanges = 1000;

/** The milliseconds for which the preview of a done change waits for its event. */
const eventTime = 10_000;

/** The milliseconds between two runs of a change. Each call has its own retries. */
const retryDelay = 1000;

interface QueueOptions extends Sender {
  storage?: Pick<Storage, "getItem" | "setItem">;
  visibility: Visibility;
  getRoom: (key: string) => MirroredRoom | undefined;

  /** onChange is called after the list has changed. done is a change that is done. */
  onChange: (done?: Change | Withdrawal) => void;
}

/** Marker is a read marker that has to precede a change, and its last call. */
export interface Marker {
  seq?: bigint;
  sent: Promise<unknown>;
}

/**
 * ChangeQueue holds and sends the changes of a Mirror, until they are done or
 * the user has seen why they have failed.
 *
 * All tabs share one journal in the storage, and each tab sends the first waiting
 * change of each room. The operation ID lets only one of them take effect. So
 * the order holds without a lock, which would stay with a suspended tab.
 */
export class ChangeQueue {
  /** The changes that are waiting or have failed, oldest first. */
  list: readonly PendingChange[] = [];

  #options: QueueOptions;
  #journal: Journal = { changes: [], ended: [] };
  #views = new Map<string, PendingChange & { settle(isDone: boolean): void }>(); // by operation ID
  #markers = new Map<string, Promise<unknown>>(); // by operation ID
  #done = new Set<{ change: Change | Withdrawal }>(); // whose events may be missing
  #sending = new Set<string>(); // the IDs of rooms
  #current?: { cluster: string }; // see enterCluster

  constructor(o: QueueOptions) {
    this.#options = o;
    const { signal, visibility } = o;

    const sync = () => this.sync();
    globalThis.addEventListener?.("storage", sync, { signal });
    signal.addEventListener("abort", visibility.subscribe(sync));
    signal.addEventListener("abort", () => {
      for (const view of this.#views.values()) view.settle(false);
    });
  }

  /**
   * enterCluster tells the queue to which cluster the keys of the mirror belong.
   * It takes over the stored changes, and begins to send.
   */
  enterCluster(cluster: string) {
    this.#current = { cluster };
    this.#done.clear();
    this.sync();
  }

  /** add stores a change before it returns. */
  add(change: Change | Withdrawal, checkpoint?: Checkpoint, marker?: Marker): PendingChange {
    const { client, signal } = this.#options;
    if (signal.aborted) return { change, result: Promise.resolve(false) };

    this.sync();
    const { changes } = this.#journal;
    if (changes.length >= maxChanges) throw new ChatError("LIMIT", "too many changes are waiting for the connection");

    const id = client.newOperationId();
    const order = (changes.at(-1)?.order ?? 0) + 1;
    if (marker) this.#markers.set(id, marker.sent);
    const base = this.#findBase(change);
    changes.push({ id, time: Date.now(), change, order, checkpoint, base, readSeq: marker?.seq });
    this.sync();
    return this.#views.get(id)!;
  }

  /** #findBase returns what a change replaces, if a later value can differ from it. */
  #findBase(change: Change | Withdrawal): Base | undefined {
    const r = this.#options.getRoom(change.roomId);
    if (!r) return;

    if (change.kind === "settings" && !r.room.threadRoot) {
      return describeSettings(this.preview(r).room.notificationSettings, Object.keys(change.settings));
    }

    // Only the cluster knows the time of a pin that is still a preview.
    if (change.kind !== "pin" || !change.remove) return;
    const m = findMessage(r, change);
    return m?.pinTime && m.pinTime === findMessage(this.preview(r), change)?.pinTime ? describePin(m) : undefined;
  }

  /** dismiss removes a change that has failed. */
  dismiss({ result }: PendingChange) {
    for (const [id, view] of this.#views) if (view.result === result && view.error) this.#end(id, false);
  }

  /** preview returns a room with the changes that it does not have yet. */
  preview(r: MirroredRoom): MirroredRoom {
    for (const done of this.#done) {
      const { change } = done;
      const changed = previewRoom(r, change);
      if (changed === r && "seq" in change && findMessage(r, change)) this.#done.delete(done);
      r = changed;
    }
    for (const { change, error } of this.list) if (!error) r = previewRoom(r, change);
    return r;
  }

  /** sync merges the journal of this tab with the stored one, and acts on the result. */
  sync() {
    const { storage, signal, user } = this.#options;
    if (signal.aborted) return; // A logout may have emptied the storage.

    const key = `chat changes ${user}`;
    try {
      const stored = decode(storage?.getItem(key));
      this.#journal = merge(stored, this.#journal);
      const text = encode(this.#journal);
      if (text !== encode(stored)) storage?.setItem(key, text);
    } catch {
      // The storage is full or forbidden. The changes last as long as the page.
      this.#journal = merge(decode(), this.#journal);
    }

    for (const c of this.#journal.changes) {
      if (!c.rejection && hasMoved(c.checkpoint, this.#current)) c.rejection = toStoredError(movedError());
    }
    this.#publish();
    for (const { change } of this.#journal.changes) void this.#sendAll(change.roomId);
  }

  /** #publish makes list and the results agree with the journal. */
  #publish() {
    const done: (Change | Withdrawal)[] = [];
    for (const [id, isDone] of this.#journal.ended) {
      const view = this.#views.get(id);
      this.#views.delete(id);
      this.#markers.delete(id);
      view?.settle(isDone);
      if (view && isDone) done.push(view.change);
    }
    this.#journal.ended = this.#journal.ended.slice(-maxChanges);

    const list = this.#journal.changes.map((c) => this.#updateView(c));
    if (list.length === this.list.length && list.every((view, i) => view === this.list[i])) return;
    this.list = list;

    for (const change of done) this.#keepPreview(change);
    for (const change of done.length ? done : [undefined]) this.#options.onChange(change);
  }

  #updateView({ id, change, rejection }: StoredChange): PendingChange {
    let view = this.#views.get(id);
    if (!view) {
      let settle!: (isDone: boolean) => void;
      const result = new Promise<boolean>((resolve) => {
        settle = resolve;
      });
      view = { change, result, settle };
    }
    if (rejection && !view.error) {
      view = { ...view, error: fromStoredError(rejection) };
      view.settle(false);
    }

    this.#views.set(id, view);
    return view;
  }

  /** The response of a change of settings has the room, so it needs no event. */
  #keepPreview(change: Change | Withdrawal) {
    if (!("seq" in change)) return;

    const done = { change };
    this.#done.add(done);
    const expire = () => this.#done.delete(done) && this.#options.onChange();
    sleep(eventTime, this.#options.signal).then(expire, () => {});
  }

  /** #sendAll sends the changes of a room one after the other. */
  async #sendAll(roomId: string) {
    const { signal } = this.#options;
    if (!this.#current || this.#sending.has(roomId)) return;

    this.#sending.add(roomId);
    for (;;) {
      const next = this.#journal.changes.find((c) => c.change.roomId === roomId && !c.rejection);
      if (!next || signal.aborted) break;
      await this.#send(next);
    }
    this.#sending.delete(roomId);
  }

  async #send(c: StoredChange) {
    const { signal } = this.#options;
    try {
      await this.#markers.get(c.id);
      if (signal.aborted) return; // The client may belong to another user by now.
      await sendChange(this.#options, c);
      this.#end(c.id, true);
    } catch (err) {
      // After the end of a login, the change waits for the next one.
      if (retryable(err) || reason(err) === "UNAUTHENTICATED") await sleep(retryDelay, signal).catch(() => {});
      else this.#journal.changes = this.#journal.changes.map((o) => (o.id === c.id ? reject(o, err) : o));
      this.sync();
    }
  }

  #end(id: string, isDone: boolean) {
    this.#journal.ended.push([id, isDone]);
    this.sync();
  }
}

const reject = (c: StoredChange, err: unknown): StoredChange => ({ ...c, rejection: toStoredError(err) });
