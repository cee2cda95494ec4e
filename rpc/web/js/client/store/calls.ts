import { timestampMs } from "@bufbuild/protobuf/wkt";
import type { CallOptions } from "@connectrpc/connect";
import type { Client } from "../api/client.ts";
import { Order, type Message, type SendRequest } from "../../gen/raftchat/v1/message_pb.ts";
import type { Room } from "../../gen/raftchat/v1/room_pb.ts";
import { operationTime } from "../base/operation.ts";
import { cleanText } from "../base/text.ts";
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

/**
 * listThreads returns the threads that the user follows in a room. If roomId is
 * empty, it returns the followed threads of all rooms.
 */
export async function listThreads(client: Client, roomId: string): Promise<Room[]> {
  const threads: Room[] = [];
  let pageToken = "";
  do {
    const page = await client.rooms.listThreads({ roomId, onlyFollowed: true, pageSize, pageToken });
    threads.push(...page.threads);
    pageToken = page.nextPageToken;
  } while (pageToken);
  return threads;
}

/**
 * listMessages returns at most limit messages in a range of a room or thread:
 * the newest ones, or the oldest ones if the range has afterSeq. The result is
 * sorted oldest first, and isAll is true if the range has no further messages.
 * Messages that collapse omits do not count towards the limit.
 */
export async function listMessages(
  client: Client,
  key: string,
  limit: number,
  range: SeqRange,
  collapse = (messages: readonly Message[]) => messages,
) {
  const isBackward = range.afterSeq === undefined;
  const order = isBackward ? Order.NEWEST_FIRST : Order.OLDEST_FIRST;
  const request = { ...range, order, target: toTarget(key), pageToken: "" };

  let messages: readonly Message[] = [];
  let omitted = 0;
  do {
    // A long run is likely to go on, so the pages grow with it.
    const wanted = limit - messages.length + omitted * 10;
    const page = await client.messages.listMessages({ ...request, pageSize: Math.min(pageSize, wanted) });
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

/** findSent reads at most this many pages. */
const maxSentPages = 20;

/** The milliseconds by which the time of an operation ID may be ahead. */
const clockSkew = 5000;

/** SentResult is what a room shows of a request. */
interface SentResult {
  message?: Message;

  /** All messages since the request were read, none is hidden, and none of the user's has lost its text. */
  isCertain: boolean;

  /** The user has a later message with another text, which a hook may have changed. */
  hasOthers?: boolean;
}

/** findSent looks for the message of a request whose operation ID does not tell its outcome. */
export async function findSent(
  client: Client,
  user: string,
  request: SendRequest,
  signal: AbortSignal,
): Promise<SentResult> {
  const time = operationTime(request.operationId);
  const query = { target: request.target, order: Order.NEWEST_FIRST, pageSize, pageToken: "" };
  const headers = { "Chat-Consistency": "linearizable" }; // A node may lack the message so far.
  const uris = ({ attachments }: Message | SendRequest) => attachments.map((a) => a.uri);
  const isSame = (m: Message) =>
    m.text === cleanText(request.text) &&
    m.type === request.type &&
    (!request.data || m.data === request.data) &&
    uris(request).every((uri) => uris(m).includes(uri));

  // A list omits the messages that the user has hidden, which leaves gaps.
  let nextSeq = await readLastSeq(client, request, { signal, headers });

  const result = { isCertain: true, hasOthers: false };
  for (let i = 0; i < maxSentPages; i++) {
    const page = await client.messages.listMessages(query, { signal, headers });
    for (const m of page.messages) {
      if (m.seq < nextSeq) result.isCertain = false;
      nextSeq = m.seq - 1n;

      const delay = timestampMs(m.createTime!) - time;
      if (delay < -clockSkew) return result;
      if (m.sender !== user) continue;
      if (!m.deleteTime && isSame(m)) return { message: m, isCertain: true };
      if (m.deleteTime || m.revision) result.isCertain = false;
      if (delay > 0) result.hasOthers = true;
    }
    if (!page.nextPageToken) return { ...result, isCertain: result.isCertain && nextSeq === 0n };
    query.pageToken = page.nextPageToken;
  }
  return { isCertain: false };
}

/** readLastSeq returns the number of the last message in the target of a request. */
async function readLastSeq(client: Client, { target }: SendRequest, o: CallOptions): Promise<bigint> {
  const { to } = target!;
  let roomId = to.case === "roomId" ? to.value : "";
  if (to.case === "threadRoot") {
    const { messages } = await client.messages.batchGetMessages({ roomId: to.value.roomId, seqs: [to.value.seq] }, o);
    roomId = messages[0]?.threadId;
  }
  return roomId ? (await client.rooms.getRoom({ roomId }, o)).room!.lastSeq : 0n;
}
