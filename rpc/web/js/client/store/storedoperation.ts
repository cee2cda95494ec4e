// This file has the form in which a mirror stores its operations, and reads the
// two lists in which earlier releases have stored them.
import { create, fromJson, toJson, type JsonObject } from "@bufbuild/protobuf";
import { SendRequestSchema, TargetSchema, type SendRequest } from "../../gen/raftchat/v1/message_pb.ts";
import type { Checkpoint } from "../transport/checkpoint.ts";
import type { Base, Change, Withdrawal } from "./changes.ts";
import type { Item } from "./journal.ts";
import { attempt, listNames, type MirrorStorage } from "./journalstorage.ts";
import { targetKey, toTarget, type OutgoingFile, type OutgoingMessage } from "./mirroredroom.ts";

/** StoredOperation is a message or a change. Its ID is the operation ID. */
export interface StoredOperation<C = Change | Withdrawal | Sending> extends Item {
  readonly change: C;
  readonly checkpoint?: Checkpoint;
  readonly base?: Base;

  /** The names of the changed settings, because JSON omits one that is removed. */
  readonly fields?: string[];

  /** The read marker that was waiting when the user marked the room as unread. */
  readonly readSeq?: bigint;

  /** Whether only this tab has failed, for example for lack of a file. It is never stored. */
  readonly isLocalFailure?: boolean;
}

/** Sending is a new message. */
export interface Sending extends Pick<OutgoingMessage, "upload"> {
  readonly kind: "send";

  /** The MirroredRoom.key of the target. */
  readonly roomId: string;

  /** The SendRequest, without the attachments of the files. */
  readonly request: JsonObject;
  readonly files: readonly OutgoingFile[];
  readonly uploaded: readonly JsonObject[]; // each is an Attachment

  /** It is set until the mentions are known, and has what the draft decides. */
  readonly pendingLookup?: { mentionsEveryone?: boolean };
}

export const isMessage = (op?: StoredOperation): op is StoredOperation<Sending> => op?.change.kind === "send";

const requests = new WeakMap<JsonObject, SendRequest>();

/** requestOf returns the same object until the request changes. */
export function requestOf({ request }: Sending): SendRequest {
  if (!requests.has(request)) requests.set(request, fromJson(SendRequestSchema, request));
  return requests.get(request)!;
}

/** withRequest returns a message with other values in some fields of its request. */
export function withRequest(m: Sending, fields: Partial<SendRequest>): Sending {
  const request = toJson(SendRequestSchema, { ...requestOf(m), ...fields }) as JsonObject;
  return JSON.stringify(request) === JSON.stringify(m.request) ? m : { ...m, request };
}

/** withTarget returns a message for another room, in which its quote means nothing. */
export const withTarget = (m: Sending, roomId: string): Sending => ({
  ...withRequest(m, { target: create(TargetSchema, toTarget(roomId)), replyTo: 0n, seenSeq: 0n }),
  roomId,
});

/** revive implements JournalOptions.revive. */
export function revive(op: StoredOperation): StoredOperation {
  const { id, time, change, fields = [] } = op;
  if (typeof id !== "string" || typeof time !== "number" || typeof change.roomId !== "string") throw new TypeError();
  if (change.kind === "send") requestOf(change);
  if (change.kind !== "settings") return op;

  const removed = Object.fromEntries(fields.map((field) => [field, undefined]));
  return { ...op, change: { ...change, settings: { ...removed, ...change.settings } } };
}

export const prefixOf = (user: string) => `chat operation ${encodeURIComponent(user)} `;

/** EarlierMessage lacks json if it only says that its message has ended. */
type EarlierMessage = Omit<StoredOperation, "change"> & Partial<Sending> & { json?: string };

interface EarlierChanges {
  changes: (StoredOperation<Change | (Withdrawal & { request: JsonObject })> & { order: number })[];
  ended: [id: string][];
}

/** earlierLists implements JournalOptions.earlier. It omits the entries that are corrupt. */
export const earlierLists = (user: string) => ({
  [`chat outgoing ${user}`]: (all: EarlierMessage[]) => all.flatMap((m) => attempt(() => fromEarlierMessage(m)) ?? []),
  [`chat changes ${user}`]: fromEarlierChanges,
});

function fromEarlierMessage(m: EarlierMessage): StoredOperation {
  const { id, time, checkpoint, rejection, files = [], uploaded = [], pendingLookup } = m;
  const request = JSON.parse(m.json!);
  const roomId = targetKey(fromJson(SendRequestSchema, request).target!);
  const change: Sending = { kind: "send", roomId, request, files, uploaded, pendingLookup };
  return revive({ id, time, checkpoint, rejection, change });
}

function fromEarlierChanges({ changes, ended }: EarlierChanges): StoredOperation[] {
  let time = 0;
  const convert = ({ order: _, change: c, ...op }: EarlierChanges["changes"][0]) => {
    time = Math.max(time + 1, op.time);
    if (c.kind !== "withdraw") return revive({ ...op, time, change: c });
    return revive({ ...op, time, change: { kind: c.kind, roomId: c.roomId, id: String(c.request.operationId) } });
  };

  const waiting = changes.filter((op) => op && !ended.some(([id]) => id === op.id));
  return waiting.sort((a, b) => a.order - b.order).flatMap((op) => attempt(() => convert(op)) ?? []);
}

/**
 * clearStorage removes the unsent messages and the waiting changes of a user from
 * MirrorOptions.storage. Call it at a logout, after closing the mirror.
 */
export function clearStorage(storage: MirrorStorage, user: string) {
  const isOwn = (name: string) => name.startsWith(prefixOf(user)) || Object.hasOwn(earlierLists(user), name);
  for (const name of listNames(storage).filter(isOwn)) storage.removeItem(name);
}
