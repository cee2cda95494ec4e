import { create, toJson, type JsonObject, type MessageInitShape } from "@bufbuild/protobuf";
import { OperationOutcome, type GetOperationResponse } from "../../gen/raftchat/v1/account_pb.ts";
import { SendRequestSchema, type Receipt } from "../../gen/raftchat/v1/message_pb.ts";
import { throwIfAborted, untilAborted } from "../base/abort.ts";
import { ChatError, mayPrecedeLog, reason, retryable, toStoredError, unknownOutcome } from "../base/errors.ts";
import { operationTime } from "../base/operation.ts";
import { retry } from "../base/retry.ts";
import { sleep } from "../base/sleep.ts";
import type { Visibility } from "../base/visibility.ts";
import { hasMoved, movedError, type Checkpoint } from "../transport/checkpoint.ts";
import { sendChange, type Sender } from "./changecalls.ts";
import { findBase, type Change, type PendingChange, type Withdrawal } from "./changes.ts";
import { Journal } from "./journal.ts";
import { checkStorage, type MirrorStorage } from "./journalstorage.ts";
import { parseThreadKey, targetKey, toTarget } from "./mirroredroom.ts";
import type { MirroredRoom, OutgoingFile, OutgoingMessage } from "./mirroredroom.ts";
import { OutboxViews, type OutboxListener } from "./outboxviews.ts";
import { sendMessage, storeMentions, toMessage, type DraftMentions } from "./sendcalls.ts";
import { earlierLists, isMessage, prefixOf, revive, withRequest, withTarget } from "./storedoperation.ts";
import type { Sending, StoredOperation } from "./storedoperation.ts";

const { OPEN, DONE, FORGOTTEN } = OperationOutcome;

/**
 * Draft is the content of a new message. SendRequest in the schema describes
 * the fields.
 */
export type Draft = Omit<
  MessageInitShape<typeof SendRequestSchema>,
  "operationId" | "target" | "stream" | "$typeName" | "$unknown"
> & {
  /** The files that the mirror uploads, and adds to the attachments. */
  files?: readonly OutgoingFile[];
};

/** The cluster rejects an operation ID after this many milliseconds. */
const operationWindow = 24 * 3_600_000;

/** The number of changes that may be waiting or failed. */
const maxChanges = 1000;

/** An event waits this many milliseconds for a receipt, and then ten times as long for a lookup. */
const receiptTime = 300;

/** The key of the messages from before a move. No room has this ID. */
const movedKey = "moved";

interface OutboxOptions extends Omit<Sender, "journal">, OutboxListener {
  user: string;
  storage?: MirrorStorage;
  visibility: Visibility;
  getRoom: (key: string) => MirroredRoom | undefined;
}

/** Own is what a tab knows about an operation that it has added. */
interface Own {
  /** The operation runs after this promise, which is not stored. */
  after?: Promise<unknown>;

  /** Whether an attempt without a response may have taken effect. */
  mayHaveArrived?: boolean;
}

/**
 * Outbox keeps the messages and changes of a Mirror in its journal, until they
 * are done or the user has seen why they have failed.
 *
 * Only the cluster says what has become of an operation. Before the outbox reports
 * a failure, it uses up the operation ID. So neither another tab nor a delayed
 * request can carry out what the user has seen fail, or has withdrawn.
 */
export class Outbox {
  readonly views: OutboxViews;

  #options: OutboxOptions;
  #journal: Journal<StoredOperation>;
  #own = new Map<string, Own>(); // by operation ID
  #current?: { cluster: string }; // see enterCluster
  #onUpdate?: () => void; // see awaitReceipt

  constructor(o: OutboxOptions) {
    const { user, storage, signal, visibility } = o;
    if (storage) checkStorage(storage);

    this.#options = o;
    this.views = new OutboxViews(o);
    this.#journal = new Journal({
      storage,
      signal,
      revive,
      prefix: prefixOf(user),
      earlier: earlierLists(user),
      // An upload delays no reaction, and a withdrawal neither waits nor delays.
      laneOf: (op) => (op.change.kind === "withdraw" ? op.id : `${isMessage(op)} ${op.change.roomId}`),
      run: (op, signal) => this.#run(op, signal),
      isOpen: (op, signal) => this.#isOpen(op, signal),
      onChange: () => this.#update(),
    });

    // A phone suspends or kills a hidden tab without an event. So the tab that
    // the user turns to takes over all operations.
    const unsubscribe = visibility.subscribe(() => {
      if (this.#current && !visibility.isHidden) this.adopt();
    });
    signal.addEventListener("abort", unsubscribe);
  }

  /** Whether the end of the page would lose a text of the user. */
  get isAtRisk(): boolean {
    const hasText = ({ change }: StoredOperation) => change.kind === "send" || change.kind === "edit";
    return this.#journal.items.some((op) => hasText(op) && !this.#journal.isStored(op.id));
  }

  /** adopt sends what earlier visits and other tabs have stored. Call it after enterCluster. */
  adopt() {
    this.#journal.adopt();
  }

  /** enterCluster tells the outbox to which cluster the keys of the mirror belong. */
  enterCluster(cluster: string) {
    this.#current = { cluster };
    this.views.forgetPreviews();
    this.#journal.sync();
  }

  /** send shows and stores a message now. With an error, the message is not sent. */
  send(
    key: string,
    draft: Draft,
    o: { lookup?: Promise<Partial<DraftMentions>>; checkpoint?: Checkpoint; error?: unknown },
  ) {
    const { files = [], ...content } = draft;
    const { lookup, checkpoint, error } = o;
    if (files.length && !this.#options.upload) throw new TypeError("a draft with files needs MirrorOptions.upload");

    const id = this.#options.client.newOperationId();
    const init = create(SendRequestSchema, { ...content, target: toTarget(key), operationId: id });
    const request = toJson(SendRequestSchema, init) as JsonObject;
    const pendingLookup = lookup && { mentionsEveryone: draft.mentionsEveryone };
    const change: Sending = { kind: "send", roomId: key, request, files, uploaded: [], pendingLookup };

    const after = lookup?.then((found) => storeMentions({ journal: this.#journal }, id, found)).catch(() => {});
    this.#own.set(id, { after });
    this.#journal.add({ id, change, checkpoint, rejection: error ? toStoredError(error) : undefined });
  }

  /** change stores a change before it returns. marker is a read marker that has to precede it. */
  change(
    change: Change | Withdrawal,
    checkpoint?: Checkpoint,
    marker?: { seq?: bigint; sent: Promise<unknown> },
  ): PendingChange {
    const { client, getRoom } = this.#options;
    if (this.views.changes.length >= maxChanges && change.kind !== "withdraw")
      throw new ChatError("LIMIT", "too many changes are waiting for the connection");

    const id = client.newOperationId();
    const room = getRoom(change.roomId);
    const base = room && findBase(change, room, this.views.preview(room));
    const fields = change.kind === "settings" ? Object.keys(change.settings) : undefined;
    const view = this.views.viewOf({ id, time: Date.now(), change });

    this.#own.set(id, { after: marker?.sent });
    this.#journal.add({ id, change, checkpoint, base, fields, readSeq: marker?.seq });
    return view;
  }

  /** resend keeps an operation ID that may still have an effect, so that the message arrives once. */
  resend({ request }: OutgoingMessage) {
    this.#journal.sync();
    const old = this.#journal.get(request.operationId);
    if (!isMessage(old) || !old.rejection) return;

    const id = this.#options.client.newOperationId();
    const isOld = operationTime(id) - operationTime(old.id) > operationWindow;
    const mayTakeEffect = old.isLocalFailure || old.rejection.reason === "UNKNOWN_OUTCOME";
    if (mayTakeEffect && !isOld) {
      return this.#journal.update(old.id, () => ({ rejection: undefined, isLocalFailure: undefined }));
    }

    // The uploads of an old message have expired, or are used.
    const uploaded = isOld || old.rejection.reason === "OPERATION_TOO_OLD" ? [] : old.change.uploaded;
    const change = { ...withRequest(old.change, { operationId: id }), uploaded };
    this.#own.set(id, {});
    this.#journal.add({ id, change, checkpoint: old.checkpoint });
    this.#end(old.id, false);
  }

  /** discard withdraws a waiting message, even if it has arrived since the user saw it. */
  discard({ request, error, checkpoint }: OutgoingMessage) {
    const id = request.operationId;
    if (error && !this.#journal.get(id)?.isLocalFailure) return this.#end(id, false);
    this.change({ kind: "withdraw", roomId: targetKey(request.target!), id }, checkpoint);
  }

  /** dismiss removes a change that has failed, and withdraws one that is waiting. */
  dismiss({ id, change, error }: PendingChange) {
    if (error) return this.#end(id, false);
    if (change.kind === "withdraw") return;
    this.change({ kind: "withdraw", roomId: change.roomId, id, of: change.kind }, this.#journal.get(id)?.checkpoint);
  }

  /**
   * The event of a message can overtake its receipt, and the mirror would then show
   * the message twice. So an event of the user's own message waits here until the
   * first waiting message of its room has ended, or is known to be another one.
   */
  async awaitReceipt(key: string) {
    const op = this.#journal.items.filter(isMessage).find((op) => op.change.roomId === key && !op.rejection);
    if (!op || op.change.pendingLookup || op.change.uploaded.length < op.change.files.length) return;

    const { client, signal } = this.#options;
    const hasEnded = () => !this.#journal.get(op.id);
    const ended = new Promise<void>((resolve) => {
      this.#onUpdate = () => hasEnded() && resolve();
    });
    const lookUp = async () => {
      await sleep(receiptTime, signal);
      if (hasEnded()) return;
      const found = await client.accounts.getOperation({ id: op.id }, { signal, timeoutMs: 10 * receiptTime });
      if (found.outcome === DONE) this.#end(op.id, true, found.receipt);
    };
    await Promise.race([ended, lookUp().catch(() => {})]); // At worst, it shows twice until its receipt.
  }

  /** #update applies the withdrawals and a move to the journal, and shows the result. */
  #update() {
    for (const { change } of this.#journal.items) {
      if (change.kind === "withdraw" && this.#journal.get(change.id)) this.#end(change.id, false);
    }

    // The keys of an unrelated cluster name other rooms here.
    for (const op of this.#journal.items) {
      const isRejected = isMessage(op) ? op.change.roomId === movedKey : op.rejection;
      if (isRejected || !hasMoved(op.checkpoint, this.#current)) continue;

      const change = isMessage(op) ? withTarget(op.change, movedKey) : op.change;
      this.#journal.update(op.id, () => ({ change, rejection: toStoredError(movedError()) }));
    }

    for (const id of this.#own.keys()) if (!this.#journal.get(id)) this.#own.delete(id);
    this.views.update(this.#journal.items);
    this.#onUpdate?.();
  }

  async #run(op: StoredOperation, signal: AbortSignal) {
    const own = this.#own.get(op.id);
    try {
      if (own?.after) await untilAborted(own.after, signal);
      throwIfAborted(signal); // The client may belong to another user by now.

      const sender = { ...this.#options, journal: this.#journal, signal };
      const { change } = op;
      const sent =
        change.kind === "send" ? sendMessage(sender, { ...op, change }) : sendChange(sender, { ...op, change });
      this.#end(op.id, true, (await sent) ?? undefined);
    } catch (err) {
      if (own && reason(err) === "UNKNOWN_OUTCOME") own.mayHaveArrived = true;
      throwIfAborted(signal);

      // A change waits for the next login. A message must not hide the logout from its sender.
      const waitsForLogin = reason(err) === "UNAUTHENTICATED" && !isMessage(op);
      const waitsForUpgrade = reason(err) === "UNIMPLEMENTED" && op.change.kind === "withdraw";
      if (retryable(err) || waitsForLogin || waitsForUpgrade) throw err;
      await this.#settle(op, err, signal);
    }
  }

  /** #settle ends or rejects an operation whose call has failed for good. */
  async #settle(op: StoredOperation, err: unknown, signal: AbortSignal) {
    const own = this.#own.get(op.id);
    if (!reason(err) && !own) {
      // The tab that has added the message may have its files, and still be sending it.
      return this.#journal.updateLocally(op.id, () => ({ rejection: toStoredError(err), isLocalFailure: true }));
    }

    const cancel = () => this.#options.client.accounts.cancelOperation({ id: op.id }, { signal });
    const found = await retry(signal, cancel).catch(() => throwIfAborted(signal));
    if (found?.outcome === DONE) return this.#end(op.id, true, found.receipt);

    // A proxy or a node of an earlier release may reject that call, too.
    const mayBeDone = reason(err) === "OPERATION_MISMATCH" || (mayPrecedeLog(err) && (!own || own.mayHaveArrived));
    const isUnknown = found ? found.outcome === FORGOTTEN : mayBeDone;
    const rejection = toStoredError(isUnknown ? unknownOutcome(err as ChatError) : err);

    // A later edit expects the revision of this one, which somebody else's edit may have.
    const later = this.#journal.items.filter((other) => other.time > op.time && editsSame(op.change, other.change));
    for (const { id } of later) this.#journal.update(id, () => ({ rejection }));

    this.#journal.update(op.id, (op) => {
      // Another tab that has used up the ID knows the better reason.
      if (op.rejection && reason(err) === "OPERATION_MISMATCH") return {};

      // If a restore has lost its thread, the key may name another thread.
      const root = reason(err) === "OTHER_CLUSTER" && parseThreadKey(op.change.roomId);
      return { rejection, change: root && isMessage(op) ? withTarget(op.change, root.roomId) : op.change };
    });
  }

  /** #isOpen implements JournalOptions.isOpen. */
  async #isOpen({ id }: StoredOperation, signal: AbortSignal): Promise<boolean> {
    const lookUp = () => this.#options.client.accounts.getOperation({ id }, { signal });
    const assumeOpen = (err: unknown) => (reason(err) === "UNAUTHENTICATED" ? undefined : { outcome: OPEN });
    const found: Partial<GetOperationResponse> | undefined = await retry(signal, lookUp).catch(assumeOpen);
    throwIfAborted(signal);
    if (found?.outcome === OPEN) return true;

    this.#end(id, found?.outcome === DONE, found?.receipt);
    return false;
  }

  #end(id: string, isDone: boolean, receipt?: Receipt) {
    const op = this.#journal.get(id);
    const sent = receipt && isMessage(op) ? toMessage(op.change, receipt, this.#options.user) : undefined;
    this.views.endings.set(id, { isDone, sent });
    this.#journal.remove(id);
  }
}

const editsSame = (a: StoredOperation["change"], b: StoredOperation["change"]) =>
  a.kind === "edit" && b.kind === "edit" && a.roomId === b.roomId && a.seq === b.seq;
