// This file turns a stored change into calls. Any tab may repeat them at any
// time, so each function must be safe after an earlier run has got part way.
import { create } from "@bufbuild/protobuf";
import type { CallOptions } from "@connectrpc/connect";
import { OperationOutcome } from "../../gen/raftchat/v1/account_pb.ts";
import { NotificationSettingsSchema, type Room } from "../../gen/raftchat/v1/room_pb.ts";
import type { Client } from "../api/client.ts";
import { lookUpMentions } from "../api/mention.ts";
import { ChatError, reason } from "../base/errors.ts";
import { atCheckpoint } from "../transport/checkpoint.ts";
import { describePin, describeSettings, expireMute } from "./changes.ts";
import type { Base, Change, Edit, MessageChange, SettingsChange, Withdrawal } from "./changes.ts";
import type { Journal } from "./journal.ts";
import type { MirrorOptions } from "./mirroroptions.ts";
import type { StoredOperation } from "./storedoperation.ts";
import type { TaskQueue } from "./tasks.ts";

/** Sender has what the calls of an operation need. */
export interface Sender {
  client: Client;
  journal: Journal<StoredOperation>;
  signal: AbortSignal;
  tasks: TaskQueue;
  upload?: MirrorOptions["upload"];
  completeText?: (text: string) => Promise<string>;

  /** onRoom receives a room that a call has returned, in the task of that call. */
  onRoom: (room: Room) => void;
}

/** sendChange returns when the cluster has a change. */
export async function sendChange(s: Sender, op: StoredOperation<Change | Withdrawal>): Promise<void> {
  const { id, change } = op;
  const o = { ...atCheckpoint(op.checkpoint), signal: s.signal };
  if (change.kind === "withdraw") return withdraw(s, id, change, o);
  if (change.kind === "edit") return sendEdit(s, id, change, o);
  if (change.kind === "settings") return s.tasks.run(() => sendSettings(s, op, change, o));

  try {
    if (op.base) checkBase(op.base, describePin(await readMessage(s, change)), { pinTime: "" });
    await callMessages(s.client, id, change, o);
  } catch (err) {
    // Nothing undoes a deletion, so a new one cannot replace a newer change.
    const isDeletion = change.kind === "delete" || change.kind === "hide";
    if (!isDeletion || reason(err) !== "OPERATION_TOO_OLD") throw err;
    await callMessages(s.client, "", change, o);
  }
}

/** sendEdit replaces the text of a message, and keeps its files and its data. */
async function sendEdit(s: Sender, operationId: string, edit: Edit, o: CallOptions) {
  const { roomId, seq, revision } = edit;
  const [{ attachments, data }, text, found] = await Promise.all([
    readMessage(s, edit),
    s.completeText?.(edit.text) ?? edit.text,
    lookUpMentions(s.client, roomId, edit.text, edit.chosen),
  ]);

  const { mentions } = found;
  const mentionsEveryone = edit.mentionsEveryone ?? found.mentionsEveryone;
  const request = { operationId, roomId, seq, revision, text, attachments, data, mentions, mentionsEveryone };
  await s.client.messages.updateMessage(request, o);
}

function callMessages({ messages }: Client, operationId: string, c: MessageChange, o: CallOptions) {
  const { roomId, seq } = c;
  switch (c.kind) {
    case "react":
      return messages.react({ operationId, roomId, seq, key: c.key, remove: c.remove }, o);
    case "pin":
      return messages.pinMessage({ operationId, roomId, seq, remove: c.remove }, o);
    case "save":
      return messages.saveMessage({ operationId, roomId, seq, remove: c.remove }, o);
    case "delete":
      return messages.deleteMessages({ operationId, roomId, seqs: [seq] }, o);
    case "hide":
      return messages.hideMessages({ operationId, roomId, seqs: [seq] }, o);
    case "stop":
      return messages.stopMessage({ operationId, roomId, seq }, o);
    default:
      throw new ChatError("INVALID", "this client does not know the kind of the change");
  }
}

async function readMessage({ client, signal }: Sender, { roomId, seq }: MessageChange) {
  const { messages } = await client.messages.batchGetMessages({ roomId, seqs: [seq] }, { signal });
  if (!messages.length) throw new ChatError("NO_SUCH_MESSAGE", "no such message");
  return messages[0];
}

/** sendSettings names the changed settings in a mask. */
async function sendSettings(s: Sender, stored: StoredOperation, { roomId, settings }: SettingsChange, o: CallOptions) {
  const { client, signal, onRoom } = s;
  const headers = { "Chat-Consistency": "linearizable" };
  const current = (await client.rooms.getRoom({ roomId }, { signal, headers })).room!;
  const changed = NotificationSettingsSchema.fields.filter((field) => field.localName in settings);
  if (!changed.length) return onRoom(current);

  const fields = changed.map((field) => field.localName);
  const present = describeSettings(current.notificationSettings, fields);
  const wanted = describeSettings(settings, fields);

  // A read marker clears the mark as unread, so an earlier marker goes first.
  const { readSeq = 0n } = stored;
  if (current.readSeq < readSeq) await client.messages.markRead({ roomId, seq: readSeq }, o);

  try {
    if (stored.base) checkBase(expireMute(stored.base), present, wanted);
    const notificationSettings = { ...create(NotificationSettingsSchema), ...settings };
    const updateMask = { paths: changed.map((field) => field.name) };
    const request = { operationId: stored.id, roomId, notificationSettings, updateMask };
    onRoom((await client.rooms.updateNotificationSettings(request, o)).room!);
  } catch (err) {
    if (reason(err) === "CHANGED_ELSEWHERE") onRoom(current);
    throw err;
  }
}

/** checkBase keeps a change from replacing a value that its user has not seen. */
function checkBase(base: Base, present: Base, wanted: Base) {
  const isReplaced = (field: string) => present[field] !== base[field] && present[field] !== wanted[field];
  if (!Object.keys(base).some(isReplaced)) return;
  throw new ChatError("CHANGED_ELSEWHERE", "this was changed somewhere else in the meantime");
}

/**
 * withdraw uses up the ID of an operation, after which no attempt of any tab can
 * carry it out. It deletes a message that has arrived before.
 */
async function withdraw({ client }: Sender, operationId: string, { id, of }: Withdrawal, o: CallOptions) {
  const { outcome, receipt } = await client.accounts.cancelOperation({ id }, o);
  if (outcome === OperationOutcome.FORGOTTEN) throw new ChatError("OPERATION_TOO_OLD", "the outcome is forgotten");
  if (outcome === OperationOutcome.DONE && of) throw new ChatError("TOO_LATE", "the change has already arrived");
  if (receipt) await client.messages.deleteMessages({ operationId, roomId: receipt.roomId, seqs: [receipt.seq] }, o);
}
