/**
 * An erased spammer leaves thousands of deleted messages, which would push all
 * others out of a window. So a window can collapse each run of deleted messages
 * to its first and its last message. Both ends stay, because a reader moves on
 * from the ends of the window. The last message describes the run.
 *
 * @module
 */
import type { Message } from "../../gen/raftchat/v1/message_pb.ts";
import type { MirroredMessage } from "./mirroredroom.ts";

/**
 * collapseRuns collapses the runs in consecutive messages, which are sorted
 * oldest first. It also joins collapsed runs that have become neighbors.
 */
export function collapseRuns(messages: readonly MirroredMessage[]): MirroredMessage[] {
  const kept: MirroredMessage[] = [];
  for (const m of messages) {
    const previous = kept.at(-1);
    const joinsPrevious = previous && isBlank(previous) && isBlank(m);
    if (!joinsPrevious || (m.deletedRun && !previous.deletedRun)) {
      kept.push(m);
      continue;
    }

    // If m ends a run of its own, the first message of that run is counted.
    const { firstSeq, count } = previous.deletedRun ?? { firstSeq: previous.seq, count: 1 };
    const added = m.deletedRun ? m.deletedRun.count - 1 : 1;
    if (previous.deletedRun) kept.pop();
    kept.push({ ...m, deletedRun: { firstSeq, count: count + added } });
  }
  return kept;
}

/** A deleted root of a thread is not part of a run, because it shows its replies. */
const isBlank = (m: Message) => !!m.deleteTime && !m.threadReplies;

/** isInRun reports whether a sequence number lies within a collapsed run. */
export const isInRun = (messages: readonly MirroredMessage[], seq: bigint): boolean =>
  messages.some((m) => m.deletedRun && m.deletedRun.firstSeq <= seq && seq <= m.seq);

/** countOmitted returns the number of messages between the ends of all runs. */
export const countOmitted = (messages: readonly MirroredMessage[]): number =>
  messages.reduce((sum, m) => sum + (m.deletedRun ? m.deletedRun.count - 2 : 0), 0);
