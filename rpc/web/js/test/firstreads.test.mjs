import assert from "node:assert/strict";
import { test } from "node:test";
import { fromBinary } from "@bufbuild/protobuf";
import { FirstReads } from "../client/store/firstreads.ts";
import { Mirror } from "../client/store/mirror.ts";
import { GetOwnAccountResponseSchema } from "../gen/raftchat/v1/account_pb.ts";
import { SubscribeRequestSchema } from "../gen/raftchat/v1/event_pb.ts";
import { ListMessagesResponseSchema } from "../gen/raftchat/v1/message_pb.ts";
import { GetRoomResponseSchema, ListRoomsResponseSchema, MemberRole } from "../gen/raftchat/v1/room_pb.ts";
import { connect, encode, respond, stream, until } from "./fakenode.mjs";

const cursorAt = (index) => `c.${index}.0`;

/** createLog returns the states of a cluster with one room, each with the event that has led to it. */
function createLog(pick) {
  const first = { roomId: "1", seq: 1n, sender: "ben", text: "first" };
  const log = [{ messages: [first], account: { name: "ann" } }];
  for (let i = 1; i <= 6; i++) {
    const { messages, account } = log.at(-1);
    const old = messages[pick(messages.length)];
    const edited = { ...old, text: `edit ${i}`, revision: i };
    const added = { ...first, seq: BigInt(messages.length + 1), text: `message ${i}` };
    const renamed = { ...account, displayName: `name ${i}` };
    const changes = [
      { account, messages: [...messages, added], kind: { case: "message", value: added } },
      { messages, account: renamed, kind: { case: "accountChanged", value: renamed } },
      {
        account,
        messages: messages.map((m) => (m === old ? edited : m)),
        kind: { case: "messageChanged", value: { message: edited } },
      },
    ];
    log.push(changes[pick(changes.length)]);
  }
  return log;
}

/** serve answers each read from a random state, after a random number of turns. */
function serve(log, pick, { hasCursors, calls }) {
  const roomOf = ({ messages }) => ({
    id: "1",
    role: MemberRole.MEMBER,
    lastSeq: BigInt(messages.length),
    lastMessage: messages.at(-1),
  });
  const read = (name, answer) => async (request) => {
    calls.push(name);
    const least = Number(new Headers(request.headers).get("Chat-Index"));
    const index = least + pick(log.length - least);
    for (let turns = pick(4); turns > 0; turns--) await new Promise(setImmediate);

    const response = respond(answer(log[index], index));
    response.headers.set("Chat-Index", String(index));
    if (hasCursors) response.headers.set("Chat-Cursor", cursorAt(index));
    return response;
  };

  const answers = {
    GetOwnAccount: ({ account }) => encode(GetOwnAccountResponseSchema, { account }),
    ListRooms: (state, index) => encode(ListRoomsResponseSchema, { rooms: [roomOf(state)], cursor: cursorAt(index) }),
    GetRoom: (state) => encode(GetRoomResponseSchema, { room: roomOf(state) }),
    ListMessages: ({ messages }) => encode(ListMessagesResponseSchema, { messages: messages.toReversed() }),
    ListThreads: () => "",
    ListBlockedAccounts: () => "",
  };
  return connect({
    ...Object.fromEntries(Object.entries(answers).map(([name, answer]) => [name, read(name, answer)])),
    Subscribe({ body }) {
      const { cursor } = fromBinary(SubscribeRequestSchema, body.slice(5));
      const frames = stream({ cursor });
      for (let i = Number(cursor.split(".")[1]) + 1; i < log.length; i++)
        frames.send({ cursor: cursorAt(i), events: [{ cursor: cursorAt(i), kind: log[i].kind }] });

      const end = { cursor: cursorAt(log.length), kind: { case: "savedChanged", value: {} } };
      frames.send({ cursor: end.cursor, events: [end] });
      return frames;
    },
  });
}

for (const hasCursors of [true, false]) {
  test(`the first reads miss no event, ${hasCursors ? "with" : "without"} cursors`, async () => {
    let preloaded = 0;
    for (let seed = 1; seed <= 300; seed++) {
      let random = seed * 7919;
      const pick = (n) => {
        random = (random * 48271) % 2147483647;
        return random % n;
      };
      const log = createLog(pick);
      const calls = [];
      const client = serve(log, pick, { hasCursors, calls });

      const firstReads = new FirstReads(client, new AbortController().signal);
      firstReads.begin({ roomId: "1" });
      const mirror = new Mirror(client, { user: "ann", firstReads });
      let hasEnded = false;
      mirror.subscribe((event) => (hasEnded ||= event?.kind.case === "savedChanged"));
      await until(mirror, () => hasEnded);
      mirror.close();

      const { messages, account } = log.at(-1);
      const window = mirror.get("1").messages.map((m) => m.text);
      const texts = messages.map((m) => m.text);
      assert.deepEqual(window, texts.slice(-window.length), `seed ${seed}`);
      assert.equal(mirror.account.displayName, account.displayName ?? "", `seed ${seed}`);
      if (hasCursors) assert.equal(new Set(calls).size, calls.length, `seed ${seed}: ${calls}`);
      if (mirror.get("1").complete && window.length > 1) preloaded++;
    }
    if (hasCursors) assert.ok(preloaded > 100, `only ${preloaded} mirrors have got the messages`);
  });
}
