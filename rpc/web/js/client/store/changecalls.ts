// This file turns a stored change into calls. Any tab may repeat them at any
// time, so each function must be safe after an earlier run has got part way.
import { create, fromJson } from "@bufbuild/protobuf";
import type { CallOptions } from "@connectrpc/connect";
import { SendRequestSchema } from "../../gen/raftchat/v1/message_pb.ts";
import { NotificationSettingsSchema, type Room } from "../../gen/raftchat/v1/room_pb.ts";
import type { Client } from "../api/client.ts";
import { ChatError, mayPrecedeLog, reason, retryable } from "../base/errors.ts";
import { atCheckpoint } from "../transport/checkpoint.ts";
import { findSent } from "./calls.ts";
import { describePin, describeSettings, expireMute, previewMessage } from "./changes.ts";
import type { Base, MessageChange, SettingsChange, Withdrawal } from "./changes.ts";
import type { StoredChange } from "./changestorage.ts";
import type { TaskQueue } from "./tasks.ts";

/** Sender has what the calls of a change need. */
export interface Sender {
  client: Client;
  user: string;
  signal: AbortSignal;
  tasks: TaskQueue;

  /** onRoom receives a room that a call has returned, in the task of that call. */
  onRoom: (room: Room) => void;
}

/** sendChange returns when the cluster has a change. */
export async function sendChange(s: Sender, stored: StoredChange) {
  const { change } = stored;
  const o = { ...atCheckpoint(stored.checkpoint), signal: s.signal };
  if (change.kind === "withdraw") return withdraw(s, stored, change, o);
  if (change.kind === "settings") return s.tasks.run(() => sendSettings(s, stored, change, o));

  try {
    if (stored.base) checkBase(stored.base, describePin(await readMessage(s, change)), { pinTime: "" });
    await callMessages(s.client, stored.id, change, o);
  } catch (err) {
    // Nothing undoes a deletion, so a late one cannot replace a newer change.
    const isDeletion = change.kind === "delete" || change.kind === "hide";
    if (isDeletion && reason(err) === "OPERATION_TOO_OLD") await callMessages(s.client, "", change, o);
    else if (!mayPrecedeLog(err) || !(await hasArrived(s, change))) throw err;
  }
}

/** hasArrived looks up whether a message shows a change. */
async function hasArrived(s: Sender, change: MessageChange): Promise<boolean> {
  if (change.kind === "save" || change.kind === "stop") return false;
  try {
    const m = await readMessage(s, change);
    return previewMessage(m, change) === m;
  } catch (err) {
    if (retryable(err)) throw err;
    return change.kind === "hide" && reason(err) === "NO_SUCH_MESSAGE";
  }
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
async function sendSettings(s: Sender, stored: StoredChange, { roomId, settings }: SettingsChange, o: CallOptions) {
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
    if (reason(err) === "OPERATION_TOO_OLD" && fields.every((field) => present[field] === wanted[field])) return;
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
 * withdraw uses up the operation ID of a message with a call that changes
 * nothing. After that, no attempt of any tab can send the message. If the ID is
 * used already, the message has arrived, and withdraw deletes it. If that call
 * is denied or too late, only the room can tell.
 */
async function withdraw({ client, user, signal }: Sender, stored: StoredChange, w: Withdrawal, o: CallOptions) {
  const request = fromJson(SendRequestSchema, w.request);
  try {
    return void (await client.accounts.updateAccount({ operationId: request.operationId }, o));
  } catch (err) {
    if (mayPrecedeLog(err)) {
      const { message, isCertain, hasOthers } = await findSent(client, user, request, signal);
      if (!message && isCertain && !hasOthers) return;
      if (!message) throw err;
    } else if (reason(err) !== "OPERATION_MISMATCH") throw err;
  }

  // The retry returns the receipt of the attempt that has arrived.
  const { roomId, seq } = (await client.messages.send(request, o)).receipt!;
  await client.messages.deleteMessages({ operationId: stored.id, roomId, seqs: [seq] }, o);
}
