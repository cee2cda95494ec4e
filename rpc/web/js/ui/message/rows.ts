import {
  isEdit,
  threadKey,
  timestampDate,
  type Message,
  type MirroredMessage,
  type MirroredRoom,
  type OutgoingMessage,
  type PendingEdit,
} from "chat-client";
import { choicesAt } from "./answer.ts";
import { session } from "../core/session.ts";
import { toUnsentAttachment } from "../media/uploads.ts";

/** The longest time in milliseconds between two messages of one group. */
const groupTime = 300_000;

/** The milliseconds after which an outgoing message shows that it is unsent. */
export const lateTime = 1000;

/**
 * Row is a message with everything that depends on its place in the list. A run
 * of deleted messages is one row, with its last message and its first date.
 */
export interface Row {
  /** The sequence number, "root", or the operation ID of an unsent message. */
  id: bigint | string;
  message: MirroredMessage;
  date: Date;
  outgoing?: OutgoingMessage;
  isLate?: boolean;

  /** Whether a change of the message waits for the connection. */
  isChanging?: boolean;

  /** The newest edit of the message, if that is waiting for longer than lateTime. */
  lateEdit?: PendingEdit;

  /** Whether the thread of the message has a draft, or a reply that is not sent. */
  hasUnsentReply?: boolean;

  /** Whether the message is shown above the replies of its thread. */
  isRoot?: boolean;

  /** Whether the message replies to another one than that directly above. */
  showsQuote?: boolean;

  /** The message to which this one replies, if the user can read it. */
  quoted?: Message;

  /** Whether the message has choices, and nobody has answered it. */
  offersChoices?: boolean;
  startsDay?: boolean;
  startsUnread?: boolean;

  /** Whether the row shows its sender and its time. */
  startsGroup?: boolean;
}

/**
 * listRows returns the rows of a room or a thread. firstUnread is the sequence
 * number at which the new messages begin, or 0. drafted has the keys of the threads
 * with a draft or an unsent reply.
 */
export function listRows(r: MirroredRoom, firstUnread: bigint, drafted: ReadonlySet<string>): Row[] {
  const toRow = (message: Message): Row => ({ id: message.seq, message, date: timestampDate(message.createTime!) });
  const rows: Row[] = [];
  for (const m of r.messages) {
    const previous = rows.at(-1);
    if (previous && previous.id === m.deletedRun?.firstSeq) Object.assign(previous, { id: m.seq, message: m });
    else rows.push(toRow(m));
  }

  // If the window begins later, the line belongs above a row that it lacks.
  if (firstUnread && (r.complete || r.messages[0]?.seq <= firstUnread)) {
    const first = rows.find(({ message: m }) => m.seq >= firstUnread && m.sender !== session.user);
    // Above the first message, the line would separate nothing.
    const beginsConversation = r.complete && !r.root && first === rows[0];
    if (first && !beginsConversation) first.startsUnread = true;
  }

  if (r.root && r.complete) rows.unshift({ ...toRow(r.root), id: "root", isRoot: true });
  if (r.current) rows.push(...r.outgoing.map(toUnsentRow));

  rows.forEach((row, i) => {
    const { message: m, date } = row;
    const before: Row | undefined = rows[i - 1];
    const isBelow = !!before && !before.isRoot && before.message.seq === m.replyTo;
    row.isChanging = isChanging(m);
    row.hasUnsentReply = drafted.size > 0 && drafted.has(threadKey(m));
    row.lateEdit = row.isRoot ? undefined : findLateEdit(m);
    row.showsQuote = !!m.replyTo && !m.deleteTime && !row.isRoot && !isBelow;
    if (row.showsQuote) row.quoted = r.messages.find((q) => q.seq === m.replyTo) ?? r.quoted.get(m.replyTo);

    const hasChoices = !row.isRoot && choicesAt(m, r.messages).length > 0;
    if (hasChoices && r.current) row.offersChoices = !rows.slice(i + 1).some((later) => answers(later, m));

    row.startsDay = before?.date.toDateString() !== date.toDateString();
    // A run can have many senders, so it shows none.
    row.startsGroup = !m.deletedRun && (row.startsDay || row.startsUnread || !continues(before, row));
  });
  return rows;
}

/** With a connection, a note would appear only to move the rows for a moment. */
function isChanging({ roomId, seq }: Message): boolean {
  const { state, changes } = session.mirror;
  if (state === "live") return false;
  return changes.some(({ change: c, error }) => !error && "seq" in c && c.seq === seq && c.roomId === roomId);
}

function findLateEdit({ roomId, seq }: Message): PendingEdit | undefined {
  const edit = listWaitingEdits(roomId).findLast(({ change }) => change.seq === seq);
  return edit && Date.now() - +edit.time >= lateTime ? edit : undefined;
}

/** listWaitingEdits returns the edits in a room or a thread that the cluster lacks. */
export const listWaitingEdits = (roomId: string) =>
  session.mirror.changes.filter(isEdit).filter(({ change, error }) => !error && change.roomId === roomId);

/** covers reports whether a message has a sequence number, or ends its run. */
export const covers = (m: MirroredMessage | undefined, seq: bigint): boolean =>
  !!m && (m.deletedRun?.firstSeq ?? m.seq) <= seq && seq <= m.seq;

/** A user may also type an answer, which then quotes no message. */
const answers = ({ message: later, outgoing }: Row, m: Message) =>
  !later.system && later.sender !== m.sender && !outgoing?.error && (!later.replyTo || later.replyTo === m.seq);

const continues = (a: Row, b: Row) =>
  !a.isRoot &&
  !a.message.deletedRun &&
  !b.showsQuote &&
  a.message.sender === b.message.sender &&
  a.message.system === b.message.system &&
  b.date.getTime() - a.date.getTime() <= groupTime;

/** An unsent message keeps one object, so that its text is not drawn again. */
const unsent = new WeakMap<object, Message>();

/** toMessage returns an unsent message in the form of one that was sent. */
export function toMessage({ request, files }: OutgoingMessage): Message {
  if (unsent.get(request)?.text !== request.text) {
    const attachments = [...request.attachments, ...files.map(toUnsentAttachment)];
    const rest = { sender: session.user, seq: 0n, system: false, reactions: [], ownReactions: [] };
    unsent.set(request, { ...request, ...rest, attachments } as unknown as Message);
  }
  return unsent.get(request)!;
}

function toUnsentRow(outgoing: OutgoingMessage): Row {
  const { request, time, error } = outgoing;
  const isLate = !error && Date.now() - time.getTime() >= lateTime;
  return { id: request.operationId, message: toMessage(outgoing), date: time, outgoing, isLate };
}
