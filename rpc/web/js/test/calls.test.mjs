import assert from "node:assert/strict";
import { test } from "node:test";
import { create, toBinary } from "@bufbuild/protobuf";
import { Client } from "../client/api/client.ts";
import { Mirror } from "../client/store/mirror.ts";
import { ErrorInfoSchema } from "../gen/google/rpc/error_details_pb.ts";
import { LoginResponseSchema } from "../gen/raftchat/v1/account_pb.ts";
import { SubscribeResponseSchema } from "../gen/raftchat/v1/event_pb.ts";
import { SearchMessagesResponseSchema } from "../gen/raftchat/v1/message_pb.ts";
import { ListRoomsResponseSchema } from "../gen/raftchat/v1/room_pb.ts";

const encode = (schema, init) => toBinary(schema, create(schema, init));
const respond = (body) => new Response(body, { headers: { "Content-Type": "application/proto" } });
const lose = () => new Response("", { status: 502 });

/** The responses of a working node, by the last part of the path. */
const working = {
  Login: () => respond(encode(LoginResponseSchema, { token: "bob", account: { name: "bob" } })),
  SearchMessages: () => respond(encode(SearchMessagesResponseSchema, { messages: [{}, {}] })),
  Subscribe() {
    const events = ["c.5.0", "c.6.0"].map((cursor) => ({ cursor, kind: { case: "message", value: {} } }));
    const frame = encode(SubscribeResponseSchema, { events, cursor: "c.6.0" });
    const body = new ReadableStream({ start: (c) => c.enqueue(Uint8Array.of(0, 0, 0, 0, frame.length, ...frame)) });
    return new Response(body, { headers: { "Content-Type": "application/connect+proto" } });
  },
};

function newClient(handlers) {
  const fetch = async (url) => {
    const handler = { ...working, ...handlers }[new URL(url).pathname.split("/").at(-1)];
    return handler ? handler() : respond("");
  };
  return new Client({ endpoints: ["https://a.example/chat"], token: "ann", fetch });
}

test("an aborted subscription yields no further event", async () => {
  const closed = new AbortController();
  const seen = [];
  for await (const event of newClient().events({ signal: closed.signal })) {
    seen.push(event.cursor);
    closed.abort();
  }
  assert.deepEqual(seen, ["c.5.0"]);
});

test("an aborted search yields no further message", async () => {
  const closed = new AbortController();
  const results = newClient().search({}, { signal: closed.signal });
  await results.next();
  closed.abort();
  await assert.rejects(results.next(), { name: "AbortError" });
});

test("an aborted call sends nothing", async (t) => {
  const Send = t.mock.fn(lose);
  await assert.rejects(newClient({ Send }).messages.send({}, { signal: AbortSignal.abort() }), { name: "AbortError" });
  assert.equal(Send.mock.callCount(), 0);
});

test("the cursor of a subscription passes no unseen event", async () => {
  let first;
  const events = newClient().events({ onLive: () => (first = events.cursor) });
  await events.next();
  await events.return();
  assert.deepEqual([first, events.cursor], ["c.4.4294967295", "c.5.0"]);
});

test("a writer and a search do not continue as the next user", async () => {
  const client = newClient();
  const writer = client.stream({}, { text: "from ann" });
  const results = client.search({});
  await client.login("bob", "password");
  await assert.rejects(writer.close(), { reason: "UNAUTHENTICATED" });
  await assert.rejects(results.next(), { reason: "UNAUTHENTICATED" });
});

test("a mirror does not send its waiting messages as the next user", async (t) => {
  const Send = t.mock.fn(() => login.then(() => respond("")));
  const ListRooms = () => respond(encode(ListRoomsResponseSchema, { rooms: [{ id: "1" }], cursor: "c.6.0" }));
  const client = newClient({ Send, ListRooms });
  const mirror = new Mirror(client, { user: "ann" });
  t.after(() => mirror.close());
  await new Promise((resolve) => mirror.subscribe(() => mirror.get("1") && resolve()));

  const login = client.login("bob", "password");
  mirror.send("1", { text: "on its way" });
  mirror.send("1", { text: "waiting" });
  await login;
  await new Promise((resolve) => setTimeout(resolve, 100));

  assert.equal(Send.mock.callCount(), 1);
  assert.deepEqual([mirror.state, mirror.error.reason], ["ended", "UNAUTHENTICATED"]);
});

test("a late logout keeps the next login", async () => {
  const client = newClient({ Logout: () => login.then(() => respond("")) });
  const login = client.login("bob", "password");
  await client.logout();
  assert.equal(client.token, "bob");
});

test("a login without a response has an unknown outcome", async () => {
  await assert.rejects(newClient({ Login: lose }).accounts.login({}, { timeoutMs: 50 }), { reason: "UNKNOWN_OUTCOME" });
});

test("a disabled account does not hide an earlier attempt", async () => {
  const value = Buffer.from(encode(ErrorInfoSchema, { domain: "chat", reason: "ACCOUNT_DISABLED" })).toString("base64");
  const rejection = { code: "permission_denied", details: [{ type: "google.rpc.ErrorInfo", value }] };
  const responses = [lose(), Response.json(rejection, { status: 403 })];
  await assert.rejects(newClient({ Send: () => responses.shift() }).messages.send({}), { reason: "UNKNOWN_OUTCOME" });
});
