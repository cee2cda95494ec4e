import type { Mirror } from "chat-client";

/** Position says where a reader has left a conversation, above its end. */
export interface Position {
  /** The first message in view. */
  seq: bigint;

  /** The pixels from the top of the view down to that message. */
  margin: number;

  /** The newest message of the conversation at that time. */
  lastSeq: bigint;
}

const stored = new WeakMap<Mirror, { rollbacks: number; positions: Map<string, Position> }>();

/**
 * positionsOf returns the positions of a session, by the keys of its mirror.
 * After a restore that has lost messages, their numbers name other messages. So
 * the result is then a new map.
 */
export function positionsOf(mirror: Mirror): Map<string, Position> {
  const { rollbacks } = mirror;
  if (stored.get(mirror)?.rollbacks !== rollbacks) stored.set(mirror, { rollbacks, positions: new Map() });
  return stored.get(mirror)!.positions;
}
