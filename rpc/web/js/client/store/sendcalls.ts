// This file turns a stored message into calls: the lookup of its mentions, its
// uploads, and the send. It stores each result, so that any tab can continue.
import { create, fromJson, toJson, type JsonObject } from "@bufbuild/protobuf";
import { AttachmentSchema, MessageSchema } from "../../gen/raftchat/v1/message_pb.ts";
import type { Message, Receipt, SendRequest } from "../../gen/raftchat/v1/message_pb.ts";
import { lookUpMentions, maxMentions } from "../api/mention.ts";
import { throwIfAborted, untilAborted } from "../base/abort.ts";
import { reason, retryable } from "../base/errors.ts";
import { sleep } from "../base/sleep.ts";
import { atCheckpoint } from "../transport/checkpoint.ts";
import type { Sender } from "./changecalls.ts";
import { parseThreadKey, type OutgoingFile } from "./mirroredroom.ts";
import { isMessage, requestOf, withRequest, type Sending, type StoredOperation } from "./storedoperation.ts";

/** Each attempt may send the whole file, so the backoff grows to this limit. */
const maxBackoffMs = 15_000;

/**
 * DraftMentions has the fields of a Draft that say whom it mentions. It may also
 * replace the text.
 */
export type DraftMentions = Pick<SendRequest, "mentions" | "mentionsEveryone"> & { text?: string };

/**
 * sendMessage returns when the cluster has a message. Uploads expire, and a restore
 * can lose them. So it begins again if the cluster lacks a file, but only once.
 */
export async function sendMessage(s: Sender, op: StoredOperation<Sending>): Promise<Receipt> {
  const { id } = op;
  if (read(s, id).pendingLookup) await lookUpAgain(s, id);

  for (let isFirst = true; ; isFirst = false) {
    if (op.change.files.length) await uploadFiles(s, id);
    try {
      return await deliver(s, op, withUploaded(read(s, id)));
    } catch (err) {
      if (reason(err) !== "NO_SUCH_FILE" || !op.change.files.length || !isFirst) throw err;
      change(s, id, (m) => ({ ...m, uploaded: [] }));
    }
  }
}

/** read returns the newest state of a message. A frozen page has missed the events of the storage. */
function read({ journal, signal }: Sender, id: string): Sending {
  journal.sync();
  throwIfAborted(signal);
  return journal.get(id)!.change as Sending;
}

function change({ journal }: Pick<Sender, "journal">, id: string, f: (m: Sending) => Sending) {
  journal.update(id, (op) => (isMessage(op) ? { change: f(op.change) } : {}));
}

/** storeMentions stores the result of a lookup of mentions. */
export function storeMentions(s: Pick<Sender, "journal">, id: string, found: Partial<DraftMentions>) {
  change(s, id, (m) => {
    const old = requestOf(m);
    const { mentions = old.mentions, mentionsEveryone = old.mentionsEveryone, text = old.text } = found;
    const pendingLookup = found.mentions ? undefined : m.pendingLookup;
    return m.pendingLookup ? { ...withRequest(m, { mentions, mentionsEveryone, text }), pendingLookup } : m;
  });
}

/**
 * The program's lookup of mentions may have failed, or ended with its page. The
 * message would then notify nobody, so lookUpAgain repeats the lookup.
 */
async function lookUpAgain(s: Sender, id: string) {
  const m = read(s, id);
  const { text, mentions } = requestOf(m);
  const found = await lookUpMentions(s.client, roomOf(m), text);
  storeMentions(s, id, {
    text: await s.completeText?.(text),
    mentions: [...new Set([...mentions, ...found.mentions])].slice(0, maxMentions),
    mentionsEveryone: m.pendingLookup?.mentionsEveryone ?? found.mentionsEveryone,
  });
}

/**
 * uploadFiles uploads the files of a message that have no result yet, until the
 * cluster has accepted all or rejected one. An interrupted upload begins again,
 * so the files go one after the other, and an interruption costs only one.
 */
async function uploadFiles(s: Sender, id: string) {
  const m = read(s, id);
  let { files, uploaded } = m;
  const weigh = (some: readonly OutgoingFile[]) => some.reduce((sum, file) => sum + file.size + 1, 0);

  let shown = { progress: 0, isInterrupted: false };
  const show = () => s.journal.updateLocally(id, (op) => ({ change: { ...(op.change as Sending), upload: shown } }));
  let failedAt = -1; // the highest progress of an attempt that has failed
  const report = (progress: number) => {
    const isInterrupted = progress <= failedAt;
    if (s.signal.aborted || (progress === shown.progress && isInterrupted === shown.isInterrupted)) return;
    shown = { progress, isInterrupted };
    show();
  };
  const reportFailure = () => {
    failedAt = Math.max(failedAt, shown.progress);
    report(shown.progress);
  };

  show();
  let backoff = 1000;
  while (uploaded.length < files.length) {
    throwIfAborted(s.signal);
    const file = files[uploaded.length];
    const done = weigh(files.slice(0, uploaded.length));
    let hasBegun = false;
    const onProgress = (bytes: number, size: number) => {
      if (hasBegun && !bytes && size) reportFailure(); // Files.upload begins again.
      hasBegun = true;

      const part = (done + (file.size * bytes) / (size || 1)) / weigh(files);
      report(Math.round(100 * part) / 100);
    };

    try {
      const call = s.upload!(file, { name: file.name, roomId: roomOf(m), signal: s.signal, onProgress });
      uploaded = [...uploaded, toJson(AttachmentSchema, await untilAborted(call, s.signal)) as JsonObject];
      failedAt = -1;
      change(s, id, (m) => ({ ...m, uploaded }));
    } catch (err) {
      if (!retryable(err)) throw err;
      reportFailure();
      await sleep(backoff * (0.5 + Math.random() / 2), s.signal);
      backoff = Math.min(2 * backoff, maxBackoffMs);
    }
  }
}

/** deliver omits the quote if a restore has lost the quoted message. */
async function deliver(s: Sender, op: StoredOperation, request: SendRequest): Promise<Receipt> {
  const o = { ...atCheckpoint(op.checkpoint), signal: s.signal };
  try {
    return (await s.client.messages.send(request, o)).receipt!;
  } catch (err) {
    if (reason(err) !== "OTHER_CLUSTER" || !request.replyTo) throw err;
    return deliver(s, op, { ...request, replyTo: 0n });
  }
}

const roomOf = ({ roomId }: Sending) => parseThreadKey(roomId)?.roomId ?? roomId;

/** withUploaded returns the request of a message whose files are uploaded. */
function withUploaded(m: Sending): SendRequest {
  const request = requestOf(m);
  return { ...request, attachments: [...request.attachments, ...m.uploaded.map((a) => fromJson(AttachmentSchema, a))] };
}

/** toMessage returns a message as its event will have it, as far as the sender knows. */
export function toMessage(m: Sending, { roomId, seq, createTime }: Receipt, sender: string): Message {
  const { text, replyTo, mentions, mentionsEveryone, silent, attachments, data, type, seenSeq } = withUploaded(m);
  const content = { text, replyTo, mentions, mentionsEveryone, silent, attachments, data, type };
  const keepsReadMarker = seenSeq !== undefined; // The event has the exact value.
  return create(MessageSchema, { ...content, roomId, seq, createTime, sender, keepsReadMarker });
}
