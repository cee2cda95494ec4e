/**
 * A room can have more messages than a page can show, so a mirror holds only a
 * window of consecutive messages. The functions of this module move the window
 * and keep it small. They make no calls.
 *
 * @module
 */
import type { Message } from "../../gen/raftchat/v1/message_pb.ts";
import type { MirroredRoom } from "./mirroredroom.ts";
import { isInRun } from "./runs.ts";

/** The number of messages that a window keeps when the reader moves it. */
export const windowSize = 200;

/** The number of messages at which a window stops taking new messages. */
export const maxWindowSize = 300;

/** MessageWindow has the fields of a MirroredRoom that describe its window. */
export type MessageWindow = Pick<MirroredRoom, "messages" | "complete" | "current">;

/** keepNewest drops all but the newest n messages. */
export const keepNewest = ({ messages, complete, current }: MessageWindow, n: number): MessageWindow =>
  messages.length > n ? { messages: messages.slice(-n), complete: false, current } : { messages, complete, current };

/** keepOldest drops all but the oldest n messages. */
export const keepOldest = ({ messages, complete, current }: MessageWindow, n: number): MessageWindow =>
  messages.length > n ? { messages: messages.slice(0, n), complete, current: false } : { messages, complete, current };

/**
 * withMessages adds messages that adjoin or overlap a window. A message in
 * added replaces an older version of itself, unless a run has counted it already.
 */
export function withMessages({ messages, complete, current }: MessageWindow, added: readonly Message[]): MessageWindow {
  const all = [...messages, ...added.filter((m) => !isInRun(messages, m.seq))];
  const bySeq = new Map(all.map((m) => [m.seq, m]));
  return { messages: [...bySeq.values()].sort((a, b) => (a.seq < b.seq ? -1 : 1)), complete, current };
}

/** contains reports whether a sequence number lies within a window. */
export const contains = ({ messages, complete, current }: MessageWindow, seq: bigint): boolean =>
  (complete || seq >= messages[0]?.seq) && (current || seq <= messages.at(-1)!.seq);
