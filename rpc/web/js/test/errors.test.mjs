import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { createClient } from "@connectrpc/connect";
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { ErrorInfoSchema, RetryInfoSchema } from "../gen/google/rpc/error_details_pb.ts";
import { SubscribeResponseSchema } from "../gen/raftchat/v1/event_pb.ts";
import { SendRequestSchema } from "../gen/raftchat/v1/message_pb.ts";
import { RoomService } from "../gen/raftchat/v1/room_pb.ts";
import { atCheckpoint, Client, reason, toUser } from "../index.ts";

const respond = (status, type, body) => () => new Response(body, { status, headers: { "Content-Type": type } });
const page = (status, text) => respond(status, "text/html", text);
const sent = respond(200, "application/proto", "");

/** reject returns the error of a node, with an optional delay for a retry. */
function reject(reason, seconds, metadata) {
  const detail = (schema, fields) => ({
    type: schema.typeName,
    value: Buffer.from(toBinary(schema, create(schema, fields))).toString("base64"),
  });
  const details = [detail(ErrorInfoSchema, { reason, domain: "chat", metadata })];
  if (seconds) details.push(detail(RetryInfoSchema, { retryDelay: { seconds } }));
  return respond(500, "application/json", JSON.stringify({ code: "internal", message: `text of ${reason}`, details }));
}

const retried = [
  "NO_LEADER",
  "DRAINING",
  "CLOSED",
  "NODE_REMOVED",
  "FAULT",
  "DIVERGED",
  "OVERLOADED",
  "UNKNOWN_OUTCOME",
];
const final = ["NOT_MEMBER", "LIMIT", "UPGRADE_NEEDED", "OPERATION_MISMATCH", "QUARANTINED", "INTERNAL"];

// Each case has the responses to the attempts of one call, and its result.
const cases = [
  ["slow mode", [reject("SLOW_DOWN", 1n), sent], "sent"],
  ["long slow mode", [reject("SLOW_DOWN", 60n)], "SLOW_DOWN: text of SLOW_DOWN"],
  ["rate limit", [reject("RATE_LIMITED", 1n), sent], "sent"],
  ["long rate limit", [reject("RATE_LIMITED", 60n)], "RATE_LIMITED: text of RATE_LIMITED"],
  [
    "rate limit after an unknown outcome",
    [reject("UNKNOWN_OUTCOME"), reject("RATE_LIMITED", 60n)],
    "UNKNOWN_OUTCOME: the outcome is unknown: text of RATE_LIMITED",
  ],
  [
    "session ends after an unknown outcome",
    [reject("UNKNOWN_OUTCOME"), reject("UNAUTHENTICATED")],
    "UNKNOWN_OUTCOME: the outcome is unknown: the session has ended since the first attempt",
  ],
  [
    "rejection after an unknown outcome",
    [reject("UNKNOWN_OUTCOME"), reject("NOT_MEMBER")],
    "NOT_MEMBER: text of NOT_MEMBER",
  ],
  ["proxy", [respond(502, "text/plain", "bad gateway"), sent], "sent"],
  ["page of a proxy", [page(200, "<!doctype html>"), page(404, "no route"), page(500, "oops"), sent], "sent"],
  ["short denial", [page(403, "reloading"), sent], "sent"],
  ["lasting denial", [respond(401, "text/plain", "log in first")], "UNKNOWN_OUTCOME: the outcome is unknown: HTTP 401"],
  ["application", [reject("HOST_REJECTED")], "INTERNAL: text of HOST_REJECTED"],
  ...retried.map((name) => [name, [reject(name), sent], "sent"]),
  ...final.map((name) => [name, [reject(name)], `${name}: text of ${name}`]),
];

// The client retries after the same errors as the Go client, and returns the
// reason and the text of all others. Many cases wait, so they run concurrently.
describe("retries keep the operation ID", { concurrency: true }, () => {
  for (const [name, responses, want] of cases) {
    test(name, async () => {
      const ids = [];
      const fetch = async (_, { body }) => {
        ids.push(fromBinary(SendRequestSchema, body).operationId);
        return (responses[ids.length - 1] ?? responses.at(-1))();
      };
      const chat = new Client({ endpoints: ["https://node.example"], fetch });

      const got = await chat.messages.send({ target: toUser("bob"), text: "hello" }).then(
        () => "sent",
        (err) => `${reason(err)}: ${err.message}`,
      );
      assert.equal(got, want);
      if (name !== "lasting denial") assert.equal(ids.length, responses.length);
      assert.equal(new Set(ids).size, 1);
      assert.match(ids[0], /^[0-9A-HJKMNP-TV-Z]{26}$/);
    });
  }
});

// The schema says which methods only read, whatever their names are.
test("only the lost response of a change leaves its outcome unknown", async () => {
  const call = (run) => {
    const responses = [respond(502, "text/plain", "bad gateway"), reject("NOT_ALLOWED")];
    const fetch = async () => responses.shift()();
    return run(new Client({ endpoints: ["https://node.example"], fetch })).catch(reason);
  };
  const renamed = (method, name) => (chat) => {
    const service = { ...method.parent, methods: [{ ...method, name, localName: "run" }] };
    return createClient(service, chat.transport).run({});
  };

  assert.equal(await call(renamed(RoomService.method.getRoom, "DescribeRoom")), "NOT_ALLOWED");
  assert.equal(await call(renamed(RoomService.method.createRoom, "FindOrCreateRoom")), "UNKNOWN_OUTCOME");
});

test("a subscription whose stream expires stays live, and with its node", async () => {
  const envelope = (flags, data) => Buffer.concat([Buffer.of(flags, 0, 0, data.length >> 8, data.length), data]);
  const frame = toBinary(SubscribeResponseSchema, create(SubscribeResponseSchema, { cursor: "c" }));
  const end = Buffer.from(`{"error": ${await reject("STREAM_EXPIRED")().text()}}`);

  const closed = new AbortController();
  const hosts = [];
  const fetch = async (url) => {
    hosts.push(new URL(url).host);
    if (hosts.length === 3) closed.abort();
    return respond(200, "application/connect+proto", Buffer.concat([envelope(0, frame), envelope(2, end)]))();
  };

  const states = [];
  const chat = new Client({ endpoints: ["https://a.example", "https://b.example"], fetch });
  for await (const _ of chat.events({ signal: closed.signal, onLive: (live) => states.push(live) }));
  assert.equal(new Set(hosts).size, 1);
  assert.deepEqual(states, [true]);
});

test("a call ends behind a proxy that alternates between two clusters", async () => {
  let attempts = 0;
  const fetch = async (_, { headers }) => {
    if (++attempts > 100) return sent();
    const cluster = headers.get("Chat-Cluster") === "a" ? "b" : "a";
    return reject("OTHER_CLUSTER", 0n, { cluster })();
  };

  const { accounts } = new Client({ endpoints: ["https://node.example"], fetch });
  const call = accounts.getOwnAccount({}, atCheckpoint({ cluster: "a", time: 0 }));
  assert.equal(await call.catch(reason), "OTHER_CLUSTER");
});
