import assert from "node:assert/strict";
import { test } from "node:test";
import { fromBinary } from "@bufbuild/protobuf";
import { subscribeShared } from "../client/transport/sharedstream.ts";
import { SubscribeRequestSchema } from "../gen/raftchat/v1/event_pb.ts";
import { ListRoomsResponseSchema } from "../gen/raftchat/v1/room_pb.ts";
import { Mirror } from "../client/store/mirror.ts";
import { connect, encode, rejectStream, respond, stream, until } from "./fakenode.mjs";

const event = (cursor) => ({ cursor, kind: { case: "savedChanged", value: {} } });

/** startNode returns a cluster with a log of events, which a test can restore. */
function startNode() {
  const node = { cluster: "a", log: [], lists: 0, isLost: () => false };
  const end = () => `${node.cluster}.${node.log.length}.9`;
  node.add = () => node.log.push(event(`${node.cluster}.${node.log.length + 1}.0`));
  node.client = connect({
    ListRooms() {
      node.lists++;
      return respond(encode(ListRoomsResponseSchema, { cursor: end() }));
    },
    Subscribe(request) {
      const { cursor } = fromBinary(SubscribeRequestSchema, request.body.slice(5));
      if (node.isLost(cursor)) return rejectStream("OTHER_CLUSTER", "failed_precondition");
      node.stream = stream({ cursor: end(), events: node.log.slice(Number(cursor.split(".")[1])) });
      return node.stream;
    },
  });
  return node;
}

for (const isLost of [false, true]) {
  test(`a mirror reloads after a restore, and its listeners ${isLost ? "skip a lost position" : "miss nothing"}`, async (t) => {
    const node = startNode();
    const mirror = new Mirror(node.client, { user: "ann" });
    t.after(() => mirror.close());
    const got = [];
    mirror.subscribe((e) => e && got.push(e.cursor));
    await until(mirror, () => mirror.state === "live");

    node.add();
    node.stream.send({ cursor: "a.1.0", events: node.log });
    await until(mirror, () => got.length === 1);

    node.add();
    node.cluster = "refounded-a-1";
    node.isLost = (cursor) => isLost && cursor.startsWith("a.");
    node.add();
    node.stream.fail();
    await until(mirror, () => mirror.state === "live" && mirror.checkpoint.cluster === node.cluster);

    node.add();
    node.stream.send({ cursor: node.log[3].cursor, events: node.log.slice(3) });
    await until(mirror, () => got.includes(node.log[3].cursor));

    const want = isLost ? [node.log[0], node.log[3]] : node.log;
    assert.deepEqual(
      got,
      want.map((e) => e.cursor),
    );
    assert.equal(node.lists, 2);
  });
}

/** readShared returns the events of a tab at a cursor, and the cursors of its own connections. */
async function readShared(cursor, posts, ownFrames) {
  const result = { events: [], connections: [] };
  const shared = { next: async () => posts.shift(), enterCluster: (c) => (result.entered = c), close() {} };
  async function* subscribe(o) {
    result.connections.push(o.cursor);
    yield* ownFrames;
  }
  for await (const frame of subscribeShared(shared, subscribe, { cursor })) {
    result.events.push(...frame.events.map((e) => e.cursor));
  }
  return result;
}

test("tabs keep sharing their connection through a restore", async () => {
  const posts = [
    { after: "a.1.9", frame: { cursor: "b.1.9", events: [] } },
    { after: "b.1.9", frame: { cursor: "b.2.0", events: [event("b.2.0")] } },
  ];
  assert.deepEqual(await readShared("a.1.9", posts, []), { events: ["b.2.0"], connections: [], entered: "b.2.0" });
});

test("a tab with a cursor from before a restore catches up, and misses no shared event", async () => {
  const posts = [{ after: "b.3.0", frame: { cursor: "b.4.0", events: [event("b.4.0")] } }];
  const own = [
    { cursor: "b.2.0", events: [event("a.2.0")] },
    { cursor: "b.3.0", events: [event("b.3.0")] },
  ];
  assert.deepEqual(await readShared("a.1.0", posts, own), {
    events: ["a.2.0", "b.3.0", "b.4.0"],
    connections: ["a.1.0"],
    entered: "b.4.0",
  });
});
