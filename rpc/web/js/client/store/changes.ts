// This file has the kinds of changes that a mirror shows before the cluster has
// accepted them: what they are, and how they look. changecalls.ts sends them.
import { create, toJson, type JsonObject } from "@bufbuild/protobuf";
import { timestampFromDate, timestampMs } from "@bufbuild/protobuf/wkt";
import type { Message, Reaction } from "../../gen/raftchat/v1/message_pb.ts";
import { NotificationSettingsSchema, type NotificationSettings } from "../../gen/raftchat/v1/room_pb.ts";
import type { MirroredRoom } from "./mirroredroom.ts";

/** Change is something that the user does to a message or a room; see Mirror.change. */
export type Change = MessageChange | SettingsChange;

/**
 * MessageChange changes the message seq in the room or thread roomId. "delete"
 * deletes it for everyone, "hide" only for the user, and "stop" ends a streamed
 * message. remove undoes a reaction, a pin or a save.
 */
export type MessageChange =
  | Edit
  | ({ roomId: string; seq: bigint } & (
      | { kind: "react"; key: string; remove?: boolean }
      | { kind: "pin" | "save"; remove?: boolean }
      | { kind: "delete" | "hide" | "stop" }
    ));

/** Edit replaces the text of a message. The mirror looks up its mentions. */
export interface Edit {
  kind: "edit";
  roomId: string;
  seq: bigint;
  text: string;

  /** The Message.revision that the user has seen. Another one causes REVISION_CHANGED. */
  revision: number;

  /** The members whom the user has selected in a completion; see findMentions. */
  chosen?: readonly { name: string; displayName?: string }[];

  /** Whether the message mentions everyone. By default, the text decides. */
  mentionsEveryone?: boolean;
}

/** SettingsChange changes some notification settings of a room or a thread. */
export interface SettingsChange {
  kind: "settings";
  roomId: string;
  settings: Partial<NotificationSettings>;
}

/** Withdrawal takes back an operation that may be on its way; see Mirror.discard. */
export interface Withdrawal {
  kind: "withdraw";

  /** The MirroredRoom.key of a message, or the roomId of a change. */
  roomId: string;

  /** The operation ID, and the kind of the change unless it is a message. */
  id: string;
  of?: Change["kind"];
}

/** PendingChange is a change that is waiting, or has failed. */
export interface PendingChange {
  /** The operation ID. */
  readonly id: string;
  readonly change: Change | Withdrawal;

  /** The time at which the program has made the change. */
  readonly time: Date;

  /** Why the change has failed. While it is undefined, the change is waiting. */
  readonly error?: unknown;

  /** This promise has true once the change is done, and false if it is not. */
  readonly result: Promise<boolean>;
}

/** PendingEdit is a PendingChange that replaces a text. */
export type PendingEdit = PendingChange & { readonly change: Edit };

/** isEdit reports whether a pending change replaces a text. */
export const isEdit = (pending: PendingChange): pending is PendingEdit => pending.change.kind === "edit";

/**
 * Base is what the user saw when they made a change: for each field that the
 * change replaces, its value.
 */
export type Base = Record<string, string>;

/**
 * findBase returns what a change replaces, if a later value can differ from it.
 * shown is the room r with the waiting changes.
 */
export function findBase(change: Change | Withdrawal, r: MirroredRoom, shown: MirroredRoom): Base | undefined {
  if (change.kind === "settings" && !r.room.threadRoot) {
    return describeSettings(shown.room.notificationSettings, Object.keys(change.settings));
  }

  // Only the cluster knows the time of a pin that is still a preview.
  if (change.kind !== "pin" || !change.remove) return;
  const m = findMessage(r, change);
  return m?.pinTime && m.pinTime === findMessage(shown, change)?.pinTime ? describePin(m) : undefined;
}

/** describeSettings returns the Base of some fields. An expired mute is none. */
export function describeSettings(settings: Partial<NotificationSettings> | undefined, fields: string[]): Base {
  const all = create(NotificationSettingsSchema, { ...settings } as NotificationSettings);
  if (all.muteEndTime && timestampMs(all.muteEndTime) <= Date.now()) all.muteEndTime = undefined;

  const json = toJson(NotificationSettingsSchema, { ...create(NotificationSettingsSchema), ...all }) as JsonObject;
  return Object.fromEntries(fields.map((field) => [field, String(json[field] ?? "")]));
}

/** expireMute returns a Base without a mute that has ended since the user saw it. */
export const expireMute = (base: Base): Base =>
  Date.parse(base.muteEndTime) <= Date.now() ? { ...base, muteEndTime: "" } : base;

/** describePin returns the Base of a pin, whose time tells it from a later pin. */
export const describePin = (m: Message): Base => ({ pinTime: m.pinTime ? String(timestampMs(m.pinTime)) : "" });

/** previewRoom returns a room as it will be, or r itself if that changes nothing. */
export function previewRoom(r: MirroredRoom, c: Change | Withdrawal): MirroredRoom {
  if (c.kind === "withdraw") return r;
  if (c.kind === "settings") {
    if (c.roomId !== r.room.id) return r;
    const old = r.room.notificationSettings ?? create(NotificationSettingsSchema);
    return { ...r, room: { ...r.room, notificationSettings: { ...old, ...c.settings } } };
  }

  const old = findMessage(r, c);
  const changed = old && previewMessage(old, c);
  if (changed === old) return r;
  if (old === r.root) return { ...r, root: changed };
  return { ...r, messages: r.messages.flatMap((m) => (m === old ? (changed ?? []) : m)) };
}

/** findMessage returns the message of a change, if a room shows it. */
export const findMessage = (r: MirroredRoom, { roomId, seq }: MessageChange): Message | undefined =>
  [r.root, ...r.messages].find((m) => m?.seq === seq && m.roomId === roomId);

/**
 * previewMessage returns a message as it will be, or undefined if it will be
 * gone. It returns m itself if m has the change already.
 */
function previewMessage(m: Message, c: MessageChange): Message | undefined {
  const now = timestampFromDate(new Date());
  switch (c.kind) {
    case "react":
      return m.deleteTime || hasReacted(m, c.key) === !c.remove ? m : withToggled(m, c.key);
    case "pin":
      return !!m.pinTime === !c.remove ? m : { ...m, pinTime: c.remove ? undefined : now };
    case "edit":
      return m.deleteTime || m.revision !== c.revision ? m : { ...m, text: c.text, revision: m.revision + 1 };
    case "delete":
      return m.deleteTime ? m : { ...m, deleteTime: now, reactions: [] };
    case "hide":
      return undefined;
    default:
      return m;
  }
}

/** The cluster adds the variation selectors that a keyboard has omitted. */
const bare = (emoji: string) => emoji.replace(/[\ufe0e\ufe0f]/g, "");

/** hasReacted reports whether the user has added a reaction to a message. */
export const hasReacted = (m: Message, key: string): boolean => m.ownReactions.map(bare).includes(bare(key));

function withToggled(m: Message, typed: string): Message {
  const old = m.reactions.find((r) => bare(r.key) === bare(typed));
  const key = old?.key ?? typed;
  const remove = hasReacted(m, key);

  const toggled = { ...old, key, count: (old?.count ?? 0n) + (remove ? -1n : 1n) } as Reaction;
  const reactions = old ? m.reactions.map((r) => (r === old ? toggled : r)) : [...m.reactions, toggled];
  return {
    ...m,
    reactions: reactions.filter((r) => r.count > 0),
    ownReactions: remove ? m.ownReactions.filter((k) => k !== key) : [...m.ownReactions, key],
  };
}
