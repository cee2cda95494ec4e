import { create, fromJson, fromJsonString, toJson, toJsonString } from "@bufbuild/protobuf";
import type { JsonObject, MessageInitShape } from "@bufbuild/protobuf";
import { anySignal, throwIfAborted } from "../base/abort.ts";
import type { Client } from "../api/client.ts";
import { lookUpMentions, maxMentions } from "../api/mention.ts";
import { fromStoredError, mayPrecedeLog, reason, toStoredError, unknownOutcome } from "../base/errors.ts";
import type { ChatError, StoredError } from "../base/errors.ts";
import {
  AttachmentSchema,
  MessageSchema,
  SendRequestSchema,
  TargetSchema,
  type Message,
  type Receipt,
  type SendRequest,
} from "../../gen/raftchat/v1/message_pb.ts";
import { findSent } from "./calls.ts";
import type { Withdrawal } from "./changes.ts";
import { parseThreadKey, targetKey, toTarget, type OutgoingFile, type OutgoingMessage } from "./mirroredroom.ts";
import { uploadFiles, type Uploaded, type UploadFunction } from "./outboxfiles.ts";
import { atCheckpoint, hasMoved, movedError, type Checkpoint } from "../transport/checkpoint.ts";
import { operationTime } from "../base/operation.ts";
import { retry } from "../base/retry.ts";
import type { Visibility } from "../base/visibility.ts";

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

/**
 * DraftMentions has the fields of a Draft that say whom it mentions. It may also
 * replace the text.
 */
export type DraftMentions = Pick<SendRequest, "mentions" | "mentionsEveryone"> & { text?: string };

/** The cluster rejects an operation ID after this many milliseconds. */
const operationWindow = 24 * 3_600_000;

/** The number of removed messages that an outbox remembers. */
const maxRemoved = 200;

/** The key of the messages from before a move. No room has this ID. */
const movedKey = "moved";

interface OutboxOptions {
  user: string;
  storage?: Pick<Storage, "getItem" | "setItem">;
  upload?: UploadFunction;
  completeText?: (text: string) => Promise<string>;
  visibility: Visibility;
  signal: AbortSignal;

  /**
   * onChange is called after the outgoing messages of a room have changed. sent
   * is set if the cluster has accepted a message.
   */
  onChange: (key: string, sent?: Message) => void;

  /** onWithdraw takes over a discarded message that may have left the device. */
  onWithdraw: (withdrawal: Withdrawal, checkpoint?: Checkpoint) => void;
}

/**
 * Outbox holds and sends the messages of a Mirror until the cluster accepts
 * them. It identifies a room by MirroredRoom.key, and a message by its request.
 *
 * Several tabs may send a stored message, and its operation ID lets only one of
 * them succeed. But a tab must also stop an upload that has become useless, or
 * that the user has cancelled elsewhere, and must remove a rejected message that
 * another tab has settled. So these messages, and a withdrawn one, leave a tombstone
 * in the storage. Their mere absence would prove nothing, because tabs that write
 * at the same moment overwrite each other.
 */
export class Outbox {
  #client: Client;
  #options: OutboxOptions;
  #messages = new Map<string, readonly Entry[]>();
  #sending = new Map<string, Sending>(); // one message for each room
  #lookups = new WeakMap<SendRequest, Promise<void>>(); // see send

  /** The operation IDs of the stored messages that this outbox owns. */
  #stored = new Set<string>();
  #removed = new Set<string>(); // another tab may store them again
  #isSaved = true; // whether the storage has accepted the last change
  #hasRestored = false;
  #current?: { cluster: string }; // see enterCluster

  constructor(client: Client, o: OutboxOptions) {
    this.#client = client;
    this.#options = o;
    if (!o.storage) return;

    globalThis.addEventListener?.("storage", () => this.#followOtherTabs(), { signal: o.signal });
    globalThis.addEventListener?.("pagehide", () => this.#store({ isLeft: true }), { signal: o.signal });

    // A phone suspends or kills a hidden tab without an event. So the tab that
    // the user turns to takes over all messages.
    const unsubscribe = o.visibility.subscribe(() => {
      if (this.#hasRestored && !o.visibility.isHidden) this.restore();
    });
    o.signal.addEventListener("abort", unsubscribe);
  }

  get(key: string): readonly Entry[] {
    return this.#messages.get(key) ?? [];
  }

  /** The message is shown and stored now, and waits for its mentions. */
  send(
    key: string,
    { files = [], ...draft }: Draft,
    lookup?: Promise<Partial<DraftMentions>>,
    checkpoint?: Checkpoint,
  ) {
    if (files.length && !this.#options.upload) throw new TypeError("a draft with files needs MirrorOptions.upload");
    const operationId = this.#client.newOperationId();
    const request = create(SendRequestSchema, { ...draft, target: toTarget(key), operationId });

    if (lookup) {
      const completed = lookup.then((found) => this.#complete(key, request, found)).catch(() => {});
      this.#lookups.set(request, completed);
    }

    const pendingLookup = lookup && { mentionsEveryone: draft.mentionsEveryone };

    // The times decide the order among the tabs, even if the clock goes back.
    if (this.#hasRestored) this.restore(key);
    const time = new Date(Math.max(Date.now(), ...this.get(key).map((o) => +o.time + 1)));
    this.#add({ request, files, uploaded: [], time, checkpoint, pendingLookup });
  }

  /** addRejected stores a message that must not be sent. */
  addRejected(key: string, { files = [], ...draft }: Draft, error: unknown, checkpoint?: Checkpoint) {
    const operationId = this.#client.newOperationId();
    const request = create(SendRequestSchema, { ...draft, target: toTarget(key), operationId });
    this.#add({ request, files, uploaded: [], time: new Date(), checkpoint, error });
  }

  /** #complete stores the result of a lookup of mentions. */
  #complete(key: string, request: SendRequest, found: Partial<DraftMentions>) {
    const { mentions, mentionsEveryone = request.mentionsEveryone, text = request.text } = found;
    Object.assign(request, { mentions: mentions ?? request.mentions, mentionsEveryone, text });
    stored.delete(request);

    this.#update(key, request, mentions ? { pendingLookup: undefined } : {});
    this.#store();
  }

  resend({ request: old }: OutgoingMessage) {
    const key = targetKey(old.target!);
    const m = this.#find(key, old);
    if (!m) return;

    // While the cluster knows the operation ID, it keeps the message from
    // arriving twice. The uploads of an older message have expired, or are used.
    const operationId = this.#client.newOperationId();
    const isOld = operationTime(operationId) - operationTime(old.operationId) > operationWindow;
    const keepsId = reason(m.error) === "UNKNOWN_OUTCOME" && !isOld;
    const uploaded = isOld || reason(m.error) === "OPERATION_TOO_OLD" ? [] : m.uploaded;
    const request = keepsId ? old : { ...old, operationId };
    const outcome = { error: undefined, mayHaveArrived: keepsId, wasRejected: keepsId };
    const again = withUpload({ ...m, ...outcome, request, uploaded, time: new Date() });
    this.#messages.set(
      key,
      this.get(key).map((o) => (o === m ? again : o)),
    );
    if (keepsId) this.#set(key, this.get(key));
    else this.#remove(key, m);
    void this.#sendAll(key);
  }

  /** discard finds the message even if its event has just arrived. */
  discard(shown: OutgoingMessage) {
    const key = targetKey(shown.request.target!);
    const m = this.#find(key, shown.request) ?? (shown as Entry);
    const isWithdrawn = !m.error && !m.upload;
    if (isWithdrawn) {
      const request = toJson(SendRequestSchema, withUploaded(m)) as JsonObject;
      this.#options.onWithdraw({ kind: "withdraw", roomId: key, request }, m.checkpoint);
    }
    this.#remove(key, m, undefined, isWithdrawn);
  }

  /**
   * The event of a message can arrive before its receipt, and the mirror would
   * then show the message twice. So removeArrived removes the message that is
   * being sent if m has the same sender and text. The cluster changes a text
   * with control characters, so for such a text the sender is enough. Many
   * messages with files have no text, so these must have the same first upload.
   */
  removeArrived(key: string, m: Message) {
    const sending = this.#sending.get(key)?.message;
    if (!sending || m.sender !== this.#options.user) return;

    const { request, files, uploaded } = sending;
    const mayBeSame = files.length
      ? m.attachments.some((a) => a.uri === uploaded[0]?.uri)
      : m.text === request.text || /[^\P{Cc}\n\t]/u.test(request.text);
    if (mayBeSame) this.#messages.set(key, this.#getOthers(key, request));
  }

  /**
   * restore takes over the messages that an earlier visit or another tab has
   * stored. That tab may be sending them, too, but under the same operation
   * IDs. A rejected message stays rejected until the user decides. With a key,
   * restore takes only the waiting messages of that room.
   */
  restore(onlyKey?: string) {
    this.#hasRestored = true;
    const found = this.#readStored()
      .filter(({ id }) => !this.#stored.has(id) && !this.#removed.has(id))
      .flatMap((s) => toEntry(s) ?? [])
      .filter((m) => !onlyKey || (!m.error && targetKey(m.request.target!) === onlyKey));

    // No message may be sent before the earlier ones are in their places.
    const keys = new Set(found.map((m) => this.#insert(m)));
    for (const key of keys) {
      const sorted = [...this.get(key)].sort((a, b) => +a.time - +b.time);
      this.#set(key, sorted);
    }
    for (const key of keys) void this.#sendAll(key);
  }

  /**
   * enterCluster tells the outbox to which cluster the keys of the mirror belong.
   * A message for an unrelated cluster leaves its key, which now names another
   * room, and is rejected.
   */
  enterCluster(cluster: string) {
    this.#current = { cluster };
    for (const m of [...this.#messages.values()].flat()) {
      if (!hasMoved(m.checkpoint, this.#current)) continue;

      const key = targetKey(m.request.target!);
      this.#stop(key, m.request);
      this.#messages.set(key, this.#getOthers(key, m.request));
      this.#add(m);
    }

    this.storeUnsaved();
  }

  /** storeUnsaved is for a storage that has got its key, without which it accepts nothing. */
  storeUnsaved() {
    if (!this.#isSaved) this.#store();
  }

  /**
   * #followOtherTabs removes the messages that another tab has settled, and
   * takes over those of a tab that has closed.
   */
  #followOtherTabs() {
    const all = this.#readStored();
    for (const m of [...this.#messages.values()].flat()) {
      const key = targetKey(m.request.target!);
      const s = all.find((s) => s.id === m.request.operationId);
      const isSettled = s && !s.json;

      // A rejection without a reason concerns only the other tab, which may
      // lack the content of a file.
      if (isSettled) this.#remove(key, m);
      else if (s?.rejection?.reason && m.upload) this.#reject(key, { ...m, error: fromStoredError(s.rejection) });
    }

    if (this.#hasRestored && all.some((s) => s.isLeft && !this.#stored.has(s.id))) this.restore();
  }

  #add(m: Entry) {
    const key = this.#insert(m);
    this.#set(key, this.get(key));
    void this.#sendAll(key);
  }

  /** #insert appends a message to its room, and returns the key of that room. */
  #insert(m: Entry): string {
    if (hasMoved(m.checkpoint, this.#current)) {
      const request = { ...m.request, target: create(TargetSchema, toTarget(movedKey)) };
      m = { ...m, request, error: movedError() };
    }

    const key = targetKey(m.request.target!);
    this.#messages.set(key, [...this.get(key), withUpload(m)]);
    return key;
  }

  /**
   * #sendAll sends the messages of a room one after the other, so that their
   * order remains.
   */
  async #sendAll(key: string) {
    while (!this.#options.signal.aborted && !this.#sending.has(key)) {
      const message = this.get(key).find((o) => !o.error);
      if (!message) return;

      const sending = { message, ended: new AbortController() };
      const signal = anySignal(this.#options.signal, sending.ended.signal);
      this.#sending.set(key, sending);
      try {
        if (this.#lookups.has(message.request)) await this.#lookups.get(message.request);
        throwIfAborted(signal); // The client may belong to another user by now.
        if (sending.message.pendingLookup) await this.#lookUpMentions(key, sending, signal);
        const sent = await this.#uploadAndDeliver(key, sending, signal);
        this.#sending.delete(key);
        this.#remove(key, message, sent);
      } catch (error) {
        this.#sending.delete(key);
        // Another tab has sent the message, with its own uploads or mentions.
        if (reason(error) === "OPERATION_MISMATCH") this.#remove(key, message);
        else if (!signal.aborted) this.#reject(key, { ...sending.message, error });
      }
      sending.ended.abort();

      // Another tab may have a message that is older than the next one here.
      if (this.#hasRestored && this.get(key).some((o) => !o.error)) this.restore(key);
    }
  }

  /**
   * The program's lookup of mentions may have failed, or ended with its page.
   * The message would then notify nobody, so #lookUpMentions repeats the lookup.
   */
  async #lookUpMentions(key: string, { message: { request, pendingLookup } }: Sending, signal: AbortSignal) {
    const roomId = parseThreadKey(key)?.roomId ?? key;
    const found = await retry(signal, () => lookUpMentions(this.#client, roomId, request.text));
    this.#complete(key, request, {
      text: await this.#options.completeText?.(request.text),
      mentions: [...new Set([...request.mentions, ...found.mentions])].slice(0, maxMentions),
      mentionsEveryone: pendingLookup!.mentionsEveryone ?? found.mentionsEveryone,
    });
  }

  /**
   * Uploads expire, and a restore can lose them. So #uploadAndDeliver begins
   * again if the cluster lacks a file, but only once.
   */
  async #uploadAndDeliver(key: string, sending: Sending, signal: AbortSignal): Promise<Message> {
    const { request, files } = sending.message;
    for (let isFirst = true; ; isFirst = false) {
      if (files.length) await this.#upload(key, sending, signal);
      throwIfAborted(signal);

      try {
        return await this.#deliver(withUploaded(sending.message), sending, signal);
      } catch (err) {
        if (reason(err) !== "NO_SUCH_FILE" || !files.length || !isFirst) throw err;
        this.#update(key, request, { uploaded: [], upload: notBegun });
      }
    }
  }

  async #upload(key: string, { message: { request, files, uploaded } }: Sending, signal: AbortSignal) {
    await uploadFiles(files, uploaded, {
      upload: this.#options.upload!,
      roomId: parseThreadKey(key)?.roomId ?? key,
      signal,
      onProgress: (upload) => this.#update(key, request, { upload }),
      onUploaded: (uploaded) => {
        this.#update(key, request, { uploaded });
        this.#store();
      },
    });

    this.#followOtherTabs(); // A frozen page has missed the events of the storage.
    this.#update(key, request, { upload: undefined });
  }

  /** #deliver omits the quote if a restore has lost the quoted message. */
  async #deliver(request: SendRequest, sending: Sending, signal: AbortSignal): Promise<Message> {
    const o = { ...atCheckpoint(sending.message.checkpoint), signal };
    const attempt = () =>
      this.#client.messages.send(request, o).catch((err) => {
        if (reason(err) === "UNKNOWN_OUTCOME") sending.message = { ...sending.message, mayHaveArrived: true };
        throw err;
      });

    try {
      const { receipt } = await retry(signal, attempt);
      return toMessage(request, receipt!, this.#options.user);
    } catch (err) {
      if (sending.message.mayHaveArrived && mayPrecedeLog(err)) {
        return this.#lookUpOutcome(request, err as ChatError, signal);
      }
      if (reason(err) !== "OTHER_CLUSTER" || !request.replyTo) throw err;
      return this.#deliver({ ...request, replyTo: 0n }, sending, signal);
    }
  }

  /**
   * #lookUpOutcome returns the message if an earlier attempt has arrived. It
   * throws the rejection only if it is sure that none has.
   */
  async #lookUpOutcome(request: SendRequest, rejection: ChatError, signal: AbortSignal): Promise<Message> {
    const find = () => findSent(this.#client, this.#options.user, request, signal);
    const found = await retry(signal, find).catch(() => undefined);
    if (found?.message) return found.message;

    // A mere doubt must not hide a rejection that the user has to act on.
    const isInDoubt = found?.hasOthers && reason(rejection) === "OPERATION_TOO_OLD";
    if (found?.isCertain && !isInDoubt) throw rejection;
    throw unknownOutcome(rejection);
  }

  /**
   * #reject keeps a rejected message until the user decides. If a restore has
   * lost its thread, the key may name another thread, so it moves to the room.
   */
  #reject(key: string, m: Entry) {
    m = withUpload(m);
    this.#stop(key, m.request);
    const others = this.#getOthers(key, m.request);
    const root = parseThreadKey(key);
    if (!root || reason(m.error) !== "OTHER_CLUSTER") return this.#set(key, [...others, m]);

    this.#set(key, others);
    this.#add({ ...m, request: { ...m.request, target: create(TargetSchema, toTarget(root.roomId)), replyTo: 0n } });
  }

  /** #remove ends a message for good. sent is set if the cluster has it. */
  #remove(key: string, { request, files, error, wasRejected }: Entry, sent?: Message, isWithdrawn = false) {
    const needsTombstone = Boolean(files.length || isWithdrawn || error || wasRejected);

    this.#removed = new Set([...this.#removed, request.operationId].slice(-maxRemoved));
    this.#stop(key, request);
    this.#messages.set(key, this.#getOthers(key, request));
    this.#store({ removed: request.operationId, needsTombstone });
    this.#options.onChange(key, sent);
  }

  /** #stop ends the uploads and the calls of a message. */
  #stop(key: string, request: SendRequest) {
    const sending = this.#sending.get(key);
    if (sending?.message.request === request) sending.ended.abort();
  }

  #find(key: string, request: SendRequest) {
    return this.get(key).find((o) => o.request === request);
  }

  #getOthers(key: string, request: SendRequest) {
    return this.get(key).filter((o) => o.request !== request);
  }

  #set(key: string, messages: readonly Entry[]) {
    this.#messages.set(key, messages);
    this.#store();
    this.#options.onChange(key);
  }

  /** #update changes a message that is not rejected, and does not store it. */
  #update(key: string, request: SendRequest, change: Partial<Entry>) {
    const sending = this.#sending.get(key);
    if (sending?.message.request === request) sending.message = { ...sending.message, ...change };

    const messages = this.get(key).map((o) => (o.request === request && !o.error ? { ...o, ...change } : o));
    this.#messages.set(key, messages);
    this.#options.onChange(key);
  }

  /**
   * #store replaces the messages of this outbox, and keeps those of others.
   * removed is the operation ID of a message that has just ended. It leaves a
   * tombstone if needsTombstone is set, or if it is stored as rejected.
   */
  #store({ removed, needsTombstone, isLeft }: { removed?: string; needsTombstone?: boolean; isLeft?: boolean } = {}) {
    const { storage, signal } = this.#options;
    // After the end, a logout may have emptied the storage.
    if (!storage || signal.aborted) return;

    const sending = [...this.#sending.values()].flatMap((s) => (s.ended.signal.aborted ? [] : s.message));
    const waiting = [...this.#messages.values()].flat();
    const own = new Map([...sending, ...waiting].map((m) => [m.request.operationId, m]));
    if (isLeft && !own.size) return;

    const all = this.#readStored();
    const settled = (needsTombstone || all.some((s) => s.id === removed && s.rejection)) && removed;
    const tombstones = all.filter((s) => !s.json && Date.now() - s.time < operationWindow);
    if (settled && !tombstones.some((s) => s.id === settled)) tombstones.push({ id: settled, time: Date.now() });
    const others = all.filter(({ id, json }) => json && !this.#stored.has(id) && !own.has(id));
    this.#stored = new Set(own.keys());

    this.#isSaved = false;
    try {
      const messages = [...others, ...[...own.values()].map((m) => ({ ...toStored(m), isLeft }))];
      const unsettled = messages.filter(({ id }) => !tombstones.some((s) => s.id === id));
      const json = JSON.stringify([...tombstones, ...unsettled]);
      storage.setItem(this.#storageKey, json);
      this.#isSaved = storage.getItem(this.#storageKey) === json;
    } catch {
      // The storage is full. The messages are still sent, but a reload of the
      // page loses them.
    }
  }

  #readStored(): StoredMessage[] {
    try {
      return JSON.parse(this.#options.storage?.getItem(this.#storageKey) ?? "[]").filter((s: StoredMessage) => s.id);
    } catch {
      return []; // the text is not from this client
    }
  }

  get #storageKey() {
    return `chat outgoing ${this.#options.user}`;
  }
}

function toMessage(request: SendRequest, { roomId, seq, createTime }: Receipt, sender: string): Message {
  const { text, replyTo, mentions, mentionsEveryone, silent, attachments, data, type } = request;
  const content = { text, replyTo, mentions, mentionsEveryone, silent, attachments, data, type };
  return create(MessageSchema, { ...content, roomId, seq, createTime, sender });
}

/** Entry is an OutgoingMessage with the results of its finished uploads. */
interface Entry extends OutgoingMessage {
  readonly uploaded: readonly Uploaded[];

  /** Whether an attempt without a response may have sent the message. */
  readonly mayHaveArrived?: boolean;

  /** Whether other tabs may still show a rejection for its operation ID. */
  readonly wasRejected?: boolean;

  /** It is set until the mentions are known, and has what the draft decides. */
  readonly pendingLookup?: Pick<Draft, "mentionsEveryone">;
}

/** Sending is the message of a room whose turn it is. */
interface Sending {
  message: Entry;
  ended: AbortController;
}

const notBegun = { progress: 0, isInterrupted: false };

/** withUpload sets OutgoingMessage.upload of a message that is not under way. */
const withUpload = (m: Entry): Entry => ({
  ...m,
  upload: !m.error && m.uploaded.length < m.files.length ? notBegun : undefined,
});

/** withUploaded returns the request of a message whose files are uploaded. */
const withUploaded = ({ request, uploaded }: Entry): SendRequest => ({
  ...request,
  attachments: [...request.attachments, ...uploaded.map((a) => fromJson(AttachmentSchema, a))],
});

/** StoredMessage is an Entry in the storage, or its tombstone. */
interface StoredMessage {
  id: string; // the operation ID
  json?: string; // the request, which a tombstone lacks
  files?: readonly OutgoingFile[];
  uploaded?: readonly Uploaded[];
  time: number;
  checkpoint?: Checkpoint;
  pendingLookup?: Entry["pendingLookup"];
  rejection?: StoredError;
  isLeft?: boolean; // whether its page has closed
}

/** toEntry returns undefined for a tombstone, and for what it cannot read. */
function toEntry(s: StoredMessage): Entry | undefined {
  const { json, files = [], uploaded = [], time, checkpoint, pendingLookup, rejection } = s;
  try {
    const request = fromJsonString(SendRequestSchema, json!);
    if (!request.target) return;

    const error = rejection && fromStoredError(rejection);
    // The tab that has stored the message may have made a call.
    const mayHaveArrived = uploaded.length === files.length;
    return { request, files, uploaded, time: new Date(time), checkpoint, pendingLookup, error, mayHaveArrived };
  } catch {
    return undefined;
  }
}

/** Each change stores all unsent messages, so their JSON is cached. */
const stored = new WeakMap<SendRequest, string>();

function toStored({ request, files, uploaded, time, checkpoint, pendingLookup, error }: Entry): StoredMessage {
  let json = stored.get(request);
  if (!json) {
    json = toJsonString(SendRequestSchema, request);
    stored.set(request, json);
  }

  const rejection = error ? toStoredError(error) : undefined;
  return { id: request.operationId, json, files, uploaded, time: time.getTime(), checkpoint, pendingLookup, rejection };
}
