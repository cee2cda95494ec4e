import type { Message } from "../../gen/raftchat/v1/message_pb.ts";
import { fromStoredError } from "../base/errors.ts";
import { sleep } from "../base/sleep.ts";
import { findMessage, previewRoom, type Change, type PendingChange, type Withdrawal } from "./changes.ts";
import type { MirroredRoom, OutgoingMessage } from "./mirroredroom.ts";
import { isMessage, requestOf, type Sending, type StoredOperation } from "./storedoperation.ts";

/** The milliseconds for which the preview of a done change waits for its event. */
const eventTime = 10_000;

/** OutboxListener learns what has changed in an outbox. */
export interface OutboxListener {
  /** onOutgoing receives the key of a room, and the message that the cluster has accepted, if any. */
  onOutgoing(key: string, sent?: Message): void;

  /** onChanges is called after the pending changes have changed. done is one that is done. */
  onChanges(done?: Change | Withdrawal): void;
}

/** Ending says how an operation has ended in this tab. */
type Ending = { isDone: boolean; sent?: Message };

type ChangeView = PendingChange & { settle(isDone: boolean): void };

/** OutboxViews has the operations of a journal in the form that programs see. */
export class OutboxViews {
  /** The changes that are waiting or have failed, oldest first. */
  changes: readonly ChangeView[] = [];
  byKey = new Map<string, readonly OutgoingMessage[]>();

  /** Set an entry before its operation leaves the journal. Otherwise another tab has ended it. */
  readonly endings = new Map<string, Ending>();

  #options: OutboxListener & { signal: AbortSignal };
  #messages = new WeakMap<StoredOperation, OutgoingMessage>();
  #views = new Map<string, ChangeView>(); // by operation ID
  #done = new Set<{ change: Change | Withdrawal }>(); // whose events may be missing

  constructor(o: OutboxListener & { signal: AbortSignal }) {
    this.#options = o;
    o.signal.addEventListener("abort", () => this.#views.forEach((view) => view.settle(false)));
  }

  outgoing(key: string): readonly OutgoingMessage[] {
    return this.byKey.get(key) ?? [];
  }

  /** preview returns a room with the changes that it does not have yet. */
  preview(r: MirroredRoom): MirroredRoom {
    for (const done of this.#done) {
      const { change } = done;
      const changed = previewRoom(r, change);
      if (changed === r && "seq" in change && findMessage(r, change)) this.#done.delete(done);
      r = changed;
    }
    for (const { change, error } of this.changes) if (!error) r = previewRoom(r, change);
    return r;
  }

  forgetPreviews() {
    this.#done.clear();
  }

  /** update follows the journal, and tells the listener of each difference. */
  update(all: readonly StoredOperation[]) {
    const endings = new Map(this.endings);
    this.endings.clear();
    this.#updateChanges(all, endings);
    this.#updateMessages(all.filter(isMessage), endings);
  }

  #updateMessages(all: StoredOperation<Sending>[], endings: Map<string, Ending>) {
    const before = this.byKey;
    const outgoing = new Map<string, OutgoingMessage[]>();
    for (const op of all) {
      if (!this.#messages.has(op)) this.#messages.set(op, toOutgoing(op));
      outgoing.set(op.change.roomId, [...(outgoing.get(op.change.roomId) ?? []), this.#messages.get(op)!]);
    }

    const keys = new Set([...before.keys(), ...outgoing.keys()]);
    const changed = [...keys].filter((key) => !isSameList(before.get(key), outgoing.get(key)));
    this.byKey = new Map([...outgoing].map(([key, now]) => [key, changed.includes(key) ? now : before.get(key)!]));
    for (const key of changed) {
      const sent = before.get(key)?.flatMap((m) => endings.get(m.request.operationId)?.sent ?? []);
      this.#options.onOutgoing(key, sent?.[0]);
    }
  }

  #updateChanges(all: readonly StoredOperation[], endings: Map<string, Ending>) {
    const before = this.changes;
    const changes = all.flatMap(({ change, ...op }) => (change.kind === "send" ? [] : this.viewOf({ ...op, change })));
    if (isSameList(before, changes)) return;
    this.changes = changes;

    const left = new Set(changes.map(({ id }) => id));
    const done: (Change | Withdrawal)[] = [];
    for (const { id, change, error, settle } of before.filter(({ id }) => !left.has(id))) {
      const isWithdrawn = changes.some(({ change: c }) => c.kind === "withdraw" && c.id === id);
      const isDone = endings.get(id)?.isDone ?? !(error || isWithdrawn);
      this.#views.delete(id);
      settle(isDone);
      if (isDone) done.push(change);
    }

    for (const change of done) this.#keepPreview(change);
    for (const change of done.length ? done : [undefined]) this.#options.onChanges(change);
  }

  /** viewOf returns the same object until the change fails. */
  viewOf({ id, time, change, rejection }: StoredOperation<Change | Withdrawal>): ChangeView {
    let view = this.#views.get(id);
    if (!view) {
      let settle!: (isDone: boolean) => void;
      const result = new Promise<boolean>((resolve) => {
        settle = resolve;
      });
      view = { id, time: new Date(time), change, result, settle };
    }
    if (rejection && !view.error) view = { ...view, error: fromStoredError(rejection) };
    if (rejection || this.#options.signal.aborted) view.settle(false);

    this.#views.set(id, view);
    return view;
  }

  /** The response of a change of settings has the room, so it needs no event. */
  #keepPreview(change: Change | Withdrawal) {
    if (!("seq" in change)) return;

    const done = { change };
    this.#done.add(done);
    const expire = () => this.#done.delete(done) && this.#options.onChanges();
    sleep(eventTime, this.#options.signal).then(expire, () => {});
  }
}

const isSameList = <T>(a: readonly T[] = [], b: readonly T[] = []) =>
  a.length === b.length && a.every((item, i) => item === b[i]);

function toOutgoing({ change, time, checkpoint, rejection }: StoredOperation<Sending>): OutgoingMessage {
  const { files, uploaded, upload = { progress: 0, isInterrupted: false } } = change;
  return {
    request: requestOf(change),
    files,
    upload: !rejection && uploaded.length < files.length ? upload : undefined,
    time: new Date(time),
    checkpoint,
    error: rejection && fromStoredError(rejection),
  };
}
