/**
 * A restore starts a new cluster, which may lack the newest messages of the old
 * one. New messages then get the sequence numbers of the lost ones. So a number
 * names a message only together with a checkpoint, and this module has the rule:
 * the number still names the same message if that message is not newer than the
 * checkpoint.
 *
 * After a move to an unrelated cluster, neither a number nor the ID of a room
 * means what it did.
 *
 * @module
 */
import { timestampMs } from "@bufbuild/protobuf/wkt";
import { createClient, createContextKey, createContextValues } from "@connectrpc/connect";
import type { CallOptions, Transport } from "@connectrpc/connect";
import { isSameLineage } from "../base/cursor.ts";
import { ChatError, retryable } from "../base/errors.ts";
import { toRoom } from "../base/target.ts";
import { MessageService, Order, type Message, type Target } from "../../gen/raftchat/v1/message_pb.ts";

/**
 * Checkpoint says what a program had seen when it chose a sequence number. Store
 * it as JSON beside each number that may outlive a restore of the cluster.
 */
export interface Checkpoint {
  /** The ID of the cluster. */
  readonly cluster: string;

  /** The time of the newest message, in milliseconds since 1970. */
  readonly time: number;
}

export const checkpointKey = createContextKey<Checkpoint | undefined>(undefined);

/**
 * atCheckpoint returns the options of a call whose sequence numbers are from an
 * earlier Mirror.checkpoint. If a restore has lost one of these messages since,
 * a call that changes data fails with OTHER_CLUSTER, and has no effect.
 */
export const atCheckpoint = (checkpoint?: Checkpoint): CallOptions => ({
  contextValues: createContextValues().set(checkpointKey, checkpoint),
});

/**
 * hasMoved reports whether the user has moved to an unrelated cluster between
 * two checkpoints. The room IDs of the first then name other rooms. It is false
 * if a checkpoint is missing.
 */
export const hasMoved = (from?: Pick<Checkpoint, "cluster">, to?: Pick<Checkpoint, "cluster">): boolean =>
  !!from && !!to && !isSameLineage(from.cluster, to.cluster);

/** movedError is the rejection of a change that was meant for another lineage. */
export const movedError = () =>
  new ChatError("OTHER_CLUSTER", "the chat has moved to another cluster; find the room again", undefined, {
    moved: "true",
  });

/** CheckpointTracker has the checkpoint of a Mirror in one cluster. */
export class CheckpointTracker {
  checkpoint: Checkpoint;

  /** The message whose time the checkpoint has. */
  newest?: Message;

  /** This controller aborts when a node of another cluster has responded. */
  readonly replaced = new AbortController();

  constructor(cluster: string) {
    this.checkpoint = { cluster, time: 0 };
  }

  /** add takes messages that the program may show. */
  add(messages: readonly Message[]) {
    if (this.replaced.signal.aborted) return; // They may be from the other cluster.

    for (const m of messages) {
      if (timeOf(m) <= this.checkpoint.time) continue;
      this.checkpoint = { ...this.checkpoint, time: timeOf(m) };
      this.newest = m;
    }
  }
}

/** NamedMessages has the fields with which requests name messages. */
export interface NamedMessages {
  roomId?: string;
  seq?: bigint;
  seqs?: bigint[];
  target?: Pick<Target, "to">;
  replyTo?: bigint;
}

/**
 * hasSurvived reports whether the cluster has the same messages under the
 * numbers of a request as at a checkpoint. A restore loses only the newest
 * messages, so it checks only the newest one that the request names.
 */
export async function hasSurvived(
  t: Transport,
  checkpoint: Checkpoint,
  request: NamedMessages,
  o?: CallOptions,
): Promise<boolean> {
  const named = findNewest(request);
  if (!named) return true;

  // If the user cannot read the message, the next one is as good a proof.
  const query = { target: named.target, afterSeq: named.seq - 1n, order: Order.OLDEST_FIRST, pageSize: 1 };
  try {
    const { messages } = await createClient(MessageService, t).listMessages(query, o);
    return messages.some((m) => timeOf(m) <= checkpoint.time);
  } catch (err) {
    if (retryable(err) || o?.signal?.aborted) throw err;
    return false; // for example because the whole room is lost
  }
}

function findNewest({ roomId, seq = 0n, seqs = [], target, replyTo }: NamedMessages) {
  if (target && replyTo) return { target: { to: target.to }, seq: replyTo };
  if (target?.to.case === "threadRoot") return { target: toRoom(target.to.value.roomId), seq: target.to.value.seq };

  const newest = [seq, ...seqs].sort((a, b) => Number(b - a))[0];
  return roomId && newest ? { target: toRoom(roomId), seq: newest } : undefined;
}

const timeOf = (m: Message) => (m.createTime ? timestampMs(m.createTime) : 0);
