import { create } from "@bufbuild/protobuf";
import type { MessageAppended } from "../../gen/raftchat/v1/event_pb.ts";
import type { Message, SendRequest, Target } from "../../gen/raftchat/v1/message_pb.ts";
import { MemberRole, NotificationLevel, RoomKind, RoomSchema, type Room } from "../../gen/raftchat/v1/room_pb.ts";
import type { Checkpoint } from "../transport/checkpoint.ts";
import { toRoom, toThread } from "../base/target.ts";
import { byteLength, cutAfter } from "../base/text.ts";

/** The number at which a node stops the counts of a room. */
export const maxUnread = 100n;

/** Rooms with more members than this are large, and have no signals. */
export const maxSignalMembers = 100;

/**
 * MirroredRoom is a room or a thread with its newest messages. The object never
 * changes: after a change, Mirror.get returns another object.
 */
export interface MirroredRoom {
  /**
   * The key by which the methods of Mirror identify the room. It is Room.id for
   * a room, and the result of {@link threadKey} for a thread.
   */
  readonly key: string;

  /**
   * The room with its current counts. Room.lastMessage is not kept current, so
   * use {@link last} instead.
   *
   * Room.lastSeq may omit the newest messages of blocked users. The id of a
   * thread is empty until the thread has a reply and is loaded. Above 1,000
   * members, Room.members can be wrong by up to 1 %.
   */
  readonly room: Room;

  /**
   * For a thread, the message to which the thread belongs. It is undefined
   * until that message is loaded, and if the user cannot read it. Mirror.threads
   * and Mirror.watch load it.
   */
  readonly root?: Message;

  /**
   * A window of at most 300 consecutive messages that the user can read, oldest
   * first. At first it has only the last message. Mirror.loadEarlier and the
   * methods beside it move the window.
   *
   * The mirror of the web components omits the middle of each run of deleted
   * messages; see {@link MirroredMessage.deletedRun}.
   */
  readonly messages: readonly MirroredMessage[];

  /**
   * Whether {@link messages} includes the oldest message that the user can
   * read.
   */
  readonly complete: boolean;

  /**
   * Whether {@link messages} includes the newest message, and receives new
   * ones. Otherwise a new message changes only {@link last} and the counts.
   */
  readonly current: boolean;

  /** The newest message that the user can read, wherever the window is. */
  readonly last?: Message;

  /**
   * The older messages to which {@link messages} reply, by their sequence
   * numbers. The value is undefined if the user cannot read the message.
   */
  readonly quoted: ReadonlyMap<bigint, Message | undefined>;

  /** The user's own messages that the cluster has not accepted yet. */
  readonly outgoing: readonly OutgoingMessage[];

  /** The names of the other users who are typing a message. */
  readonly typing: readonly string[];

  /**
   * The read marker of each other member whom the user does not block, by name.
   * The value is 0 if the marker is hidden.
   *
   * The markers are current only while the program watches the room with
   * Mirror.watch. Rooms of more than 100 members and their threads have no
   * markers. In a thread, only the markers of followers move.
   */
  readonly readMarkers: ReadonlyMap<string, bigint>;
}

/** MirroredMessage is a message in the window of a {@link MirroredRoom}. */
export interface MirroredMessage extends Message {
  /**
   * The run of two or more deleted messages that ends with this message. The
   * window has only the first and the last message of the run, and count includes
   * both. Only the mirror of the web components sets this field.
   */
  readonly deletedRun?: { readonly firstSeq: bigint; readonly count: number };
}

/**
 * OutgoingFile names a file on the device, for MirrorOptions.upload. The mirror
 * stores it as JSON, including any further fields.
 */
export interface OutgoingFile {
  /** The address at which the program finds the content. */
  uri: string;
  name: string;

  /** The size in bytes, which is the weight of the file in the progress. */
  size: number;
}

/** OutgoingMessage is a message that the cluster has not accepted yet. */
export interface OutgoingMessage {
  /** The content of the message, with its target and its operation ID. */
  readonly request: SendRequest;

  /** The files that become further attachments of the request. */
  readonly files: readonly OutgoingFile[];

  /** The state of the files, until all of them are uploaded. */
  readonly upload?: {
    /** The transferred part, from 0 to 1. */
    readonly progress: number;

    /** Whether an attempt has failed, and no later one has got further. */
    readonly isInterrupted: boolean;
  };

  /** The time at which the program has sent the message. */
  readonly time: Date;

  /** The checkpoint of the numbers in the request: its quote and its thread. */
  readonly checkpoint?: Checkpoint;

  /**
   * The reason why the cluster has rejected the message. While it is undefined,
   * the mirror is still sending the message. UNKNOWN_OUTCOME says that an earlier
   * attempt may have arrived, and that the cluster could not tell.
   */
  readonly error?: unknown;
}

/**
 * threadKey returns the key that the thread of a message has in a Mirror. The
 * key has the form "ROOM/SEQ". Unlike the ID of the thread, it exists before
 * the first reply.
 */
export const threadKey = (root: { roomId: string; seq: bigint }): string => `${root.roomId}/${root.seq}`;

/**
 * parseThreadKey returns the root message that the key of a thread names. It
 * returns undefined for the key of a room.
 */
export function parseThreadKey(key: string): { roomId: string; seq: bigint } | undefined {
  const match = /^(.+)\/([1-9]\d*)$/.exec(key);
  return match ? { roomId: match[1], seq: BigInt(match[2]) } : undefined;
}

export const roomKey = (room: Room) => (room.threadRoot ? threadKey(room.threadRoot) : room.id);

export const targetKey = ({ to }: Target) => (to.case === "threadRoot" ? threadKey(to.value) : to.value!);

export function toTarget(key: string) {
  const root = parseThreadKey(key);
  return root ? toThread(root.roomId, root.seq) : toRoom(key);
}

/**
 * isFollowed reports whether the user receives the events of a thread. It is
 * always true for a room that is not a thread.
 */
export const isFollowed = (room: Room): boolean =>
  !room.threadRoot || room.notificationSettings?.level !== NotificationLevel.NONE;

/** createMirroredRoom returns a room that has only its last message. */
export function createMirroredRoom(room: Room): MirroredRoom {
  return { key: roomKey(room), room, outgoing: [], typing: [], readMarkers: new Map(), ...initialMessages(room) };
}

/**
 * initialMessages returns the fields for a room of which only the last message
 * is known.
 */
export function initialMessages(
  room: Room,
): Pick<MirroredRoom, "messages" | "complete" | "current" | "last" | "quoted"> {
  return {
    messages: room.lastMessage ? [room.lastMessage] : [],
    complete: !room.lastSeq || !canRead(room),
    current: true,
    last: room.lastMessage,
    quoted: new Map(),
  };
}

/**
 * createThread returns a thread that the user does not follow, and that may not
 * exist yet.
 */
export function createThread(parent: MirroredRoom, seq: bigint): MirroredRoom {
  // The end of a run stands for many messages, so such a root is read again.
  const root = parent.messages.find((m) => m.seq === seq && !m.deletedRun);
  const room = create(RoomSchema, {
    id: root?.threadId,
    kind: RoomKind.THREAD,
    role: parent.room.role,
    restriction: parent.room.restriction,
    threadRoot: { roomId: parent.key, seq },
    notificationSettings: { level: NotificationLevel.NONE },
  });
  return { ...createMirroredRoom(room), root, complete: root?.threadId === "" };
}

export const canRead = (room: Room) => room.role >= MemberRole.READER;

/**
 * lacksLastMessage reports whether a room may have a readable message although
 * Room.lastMessage is not set. A node stops searching for it after 100 messages
 * that are hidden or from blocked users.
 */
export const lacksLastMessage = (room: Room) =>
  canRead(room) && !room.lastMessage && room.lastSeq > 0n && room.lastSeq >= room.firstSeq;

/**
 * hasSameAccess reports whether the user can read the same messages in two
 * states of a room, as far as the membership and the rule hideHistory decide
 * that.
 */
export const hasSameAccess = (a: Room, b: Room) =>
  canRead(a) === canRead(b) && !a.rules?.hideHistory === !b.rules?.hideHistory;

/**
 * withMarker returns the room with the read marker at seq, and without unread
 * messages. seq must be the number of the last message.
 */
export const withMarker = (room: Room, seq: bigint): Room => ({
  ...room,
  lastSeq: seq,
  readSeq: seq,
  unread: 0n,
  unreadMentions: 0n,
});

/**
 * withMessage returns the room with the counts that a user has after a new
 * message.
 */
export function withMessage(room: Room, m: Message, user: string): Room {
  if (m.seq <= room.lastSeq) return room; // already counted

  room = { ...room, lastSeq: m.seq };
  if (m.sender === user) return !m.keepsReadMarker || hasReadUpTo(room, m) ? withMarker(room, m.seq) : room;
  if (m.silent || m.deleteTime) return room;

  if (room.unread < maxUnread) room.unread++;
  if (room.unreadMentions < maxUnread && isMentioned(m, user)) room.unreadMentions++;
  return room;
}

/** hasReadUpTo reports whether nothing before a message is unread. */
export const hasReadUpTo = (room: Room, m: Message) => !room.unread && room.readSeq + 1n >= m.seq;

export const isMentioned = (m: Message, user: string) => m.mentionsEveryone || m.mentions.includes(user);

/**
 * mayChangeCounts reports whether the change of a message may have changed the
 * unread counts of a user. Only the node knows whether an edit has mentioned
 * the user for the first time. reactor is the user whose reactions the event
 * contains.
 */
export function mayChangeCounts(room: Room, m: Message, user: string, reactor?: string): boolean {
  if (!m.revision && !m.deleteTime) return false;
  // An event with the user's own reactions may stand for several changes.
  if (reactor && reactor !== user) return false;
  const deletesUnread = !!m.deleteTime && m.seq > room.readSeq;
  return deletesUnread || room.unreadMentions > 0n || isMentioned(m, user);
}

/**
 * withPendingMarker returns a room from the cluster with a read marker that the
 * cluster may not have yet. If messages follow the marker, the counts may be
 * too high until the event of the marker arrives.
 */
export function withPendingMarker(room: Room, seq: bigint): Room {
  if (seq <= room.readSeq) return room;
  const max = room.lastSeq > seq ? room.lastSeq - seq : 0n;
  const limit = (n: bigint) => (n < max ? n : max);
  return { ...room, readSeq: seq, unread: limit(room.unread), unreadMentions: limit(room.unreadMentions) };
}

/**
 * awaitsMessages reports whether the counts of a room include messages whose
 * events have not arrived yet, as after a long time without a connection.
 */
export const awaitsMessages = ({ room, last }: MirroredRoom) => (room.lastMessage?.seq ?? 0n) > (last?.seq ?? 0n);

/** hasAllAfter reports whether the window has all messages after a number. */
export const hasAllAfter = (r: MirroredRoom, seq: bigint) =>
  r.current && !awaitsMessages(r) && r.messages[0]?.seq <= seq;

/**
 * withPartlyRead returns the room of r after the user has read up to a message
 * that is not the last one.
 */
export function withPartlyRead(r: MirroredRoom, seq: bigint, user: string): Room {
  const room = withPendingMarker(r.room, seq);
  if (!hasAllAfter(r, seq)) return room;

  const unread = r.messages.filter((m) => m.seq > seq && m.sender !== user && !m.silent && !m.deleteTime);
  const count = ({ length }: Message[]) => BigInt(Math.min(length, Number(maxUnread)));
  return { ...room, unread: count(unread), unreadMentions: count(unread.filter((m) => isMentioned(m, user))) };
}

/**
 * withAppended returns a message with the part of an appended text that it
 * lacks. It returns undefined if text is missing before the offset.
 */
export function withAppended(m: Message, { offset, text }: MessageAppended): Message | undefined {
  const known = byteLength(m.text) - offset;
  return known < 0 ? undefined : { ...m, text: m.text + cutAfter(text, known)[1] };
}

/** heldMessages returns the messages in all fields of a room. */
export const heldMessages = (r: MirroredRoom): Message[] =>
  [r.root, ...r.quoted.values(), ...r.messages, r.last].filter((m) => !!m);

/** namedUsers returns the sender of a message, and the users whom it mentions. */
export const namedUsers = (m: Message): string[] => [m.sender, ...m.mentions];

/** quotedSeqs returns the numbers of the quoted messages that a list lacks. */
export function quotedSeqs(messages: readonly Message[]): Set<bigint> {
  const seqs = new Set(messages.map((m) => m.replyTo));
  seqs.delete(0n);
  for (const { seq } of messages) seqs.delete(seq);
  return seqs;
}

/**
 * keepQuoted returns MirroredRoom.quoted for other messages. A quoted message
 * that leaves the window stays known, and all others are forgotten. uncollapsed
 * has the same messages, and those that have just become part of a run.
 */
export function keepQuoted(
  old: MirroredRoom,
  messages: readonly Message[],
  uncollapsed: readonly Message[],
): MirroredRoom["quoted"] {
  const quoted = new Map<bigint, Message | undefined>();
  for (const seq of quotedSeqs(messages)) {
    const dropped = (seq < messages[0].seq ? old.messages : uncollapsed).find((m) => m.seq === seq);
    if (dropped || old.quoted.has(seq)) quoted.set(seq, dropped || old.quoted.get(seq));
  }
  return quoted;
}

/** compareRooms sorts the room with the newest message first. */
export function compareRooms(a: MirroredRoom, b: MirroredRoom): number {
  const [x, y] = [a, b].map(({ room, last }) => last?.createTime ?? room.createTime ?? { seconds: 0n, nanos: 0 });
  return Number(y.seconds - x.seconds) || y.nanos - x.nanos || (a.key < b.key ? -1 : 1);
}

/** hasEvents reports whether events keep a room or a thread current. */
export const hasEvents = (room: Room): boolean => isFollowed(room) && !room.archived;
