import type { CallOptions } from "@connectrpc/connect";
import type { Client } from "../api/client.ts";
import { Order, type Message, type Target } from "../../gen/raftchat/v1/message_pb.ts";
import type { Room } from "../../gen/raftchat/v1/room_pb.ts";
import { toTarget } from "./mirroredroom.ts";
import { countOmitted } from "./runs.ts";

const pageSize = 500;
const batchSize = 50; // limit of BatchGetMessages

/**
 * Events wait while the mirror reads. So a read ends early after this many
 * messages in runs, and the next read continues there.
 */
const maxOmitted = 5000;

/** SeqRange has the bounds of a read, which are exclusive. */
export type SeqRange = { beforeSeq?: bigint; afterSeq?: bigint };

/** listPages makes a call for each page of a list. */
export async function listPages<P extends { nextPageToken: string }>(call: (pageToken: string) => Promise<P>) {
  const pages = [await call("")];
  while (pages.at(-1)!.nextPageToken) pages.push(await call(pages.at(-1)!.nextPageToken));
  return pages;
}

/**
 * listThreads returns the threads that the user follows in a room. If roomId is
 * empty, it returns the followed threads of all rooms.
 */
export async function listThreads(client: Client, roomId: string, o?: CallOptions): Promise<Room[]> {
  const pages = await listPages((pageToken) =>
    client.rooms.listThreads({ roomId, onlyFollowed: true, pageSize, pageToken }, o),
  );
  return pages.flatMap((page) => page.threads);
}

/**
 * listMessages returns at most limit messages in a range of a room or thread:
 * the newest ones, or the oldest ones if the range has afterSeq. The result is
 * sorted oldest first, and isAll is true if the range has no further messages.
 * Messages that collapse omits do not count towards the limit.
 */
export async function listMessages(
  client: Client,
  room: string | Pick<Target, "to">,
  limit: number,
  range: SeqRange,
  collapse = (messages: readonly Message[]) => messages,
  o?: CallOptions,
) {
  const isBackward = range.afterSeq === undefined;
  const order = isBackward ? Order.NEWEST_FIRST : Order.OLDEST_FIRST;
  const request = { ...range, order, target: typeof room === "string" ? toTarget(room) : room, pageToken: "" };

  let messages: readonly Message[] = [];
  let omitted = 0;
  do {
    // A long run is likely to go on, so the pages grow with it.
    const wanted = limit - messages.length + omitted * 10;
    const page = await client.messages.listMessages({ ...request, pageSize: Math.min(pageSize, wanted) }, o);
    request.pageToken = page.nextPageToken;

    messages = collapse(isBackward ? [...page.messages.reverse(), ...messages] : [...messages, ...page.messages]);
    omitted = countOmitted(messages);
  } while (request.pageToken && messages.length < limit && omitted < maxOmitted);

  return {
    messages: isBackward ? messages.slice(-limit) : messages.slice(0, limit),
    isAll: !request.pageToken && messages.length <= limit,
  };
}

/**
 * getMessages returns messages of a room by their sequence numbers. The value
 * is undefined for a message that the user cannot read.
 */
export async function getMessages(
  client: Client,
  roomId: string,
  seqs: bigint[],
): Promise<Map<bigint, Message | undefined>> {
  const found = new Map<bigint, Message | undefined>(seqs.map((seq) => [seq, undefined]));
  for (let i = 0; i < seqs.length; i += batchSize) {
    const { messages } = await client.messages.batchGetMessages({ roomId, seqs: seqs.slice(i, i + batchSize) });
    for (const m of messages) found.set(m.seq, m);
  }
  return found;
}
