import assert from "node:assert/strict";
import { test } from "node:test";
import { fromBinary } from "@bufbuild/protobuf";
import { Client } from "../client/api/client.ts";
import { ChatError } from "../client/base/errors.ts";
import { Mirror } from "../client/store/mirror.ts";
import {
  ExportAccountResponseSchema,
  GetOwnAccountResponseSchema,
  LoginResponseSchema,
} from "../gen/raftchat/v1/account_pb.ts";
import { SearchMessagesRequestSchema, SearchMessagesResponseSchema } from "../gen/raftchat/v1/message_pb.ts";
import {
  GetRoomResponseSchema,
  ListMembersResponseSchema,
  ListRoomsResponseSchema,
  UpdateNotificationSettingsResponseSchema,
} from "../gen/raftchat/v1/room_pb.ts";
import { connect, encode, reject, respond, stream, until } from "./fakenode.mjs";

const lose = () => new Response("", { status: 502 });
const loginAs = (name, token, replacedSession) =>
  respond(encode(LoginResponseSchema, { token, account: { name }, replacedSession }));

/** inTurn returns a handler that gives one response after the other. */
function inTurn(...responses) {
  return () => responses.shift();
}

/** The responses of a working node, by the last part of the path. */
const working = {
  Login: () => loginAs("bob", "bob"),
  GetOwnAccount: () => respond(encode(GetOwnAccountResponseSchema, { account: { name: "ann" } })),
  SearchMessages: () => respond(encode(SearchMessagesResponseSchema, { messages: [{}, {}] })),
  Subscribe() {
    const events = ["c.5.0", "c.6.0"].map((cursor) => ({ cursor, kind: { case: "message", value: {} } }));
    return stream({ events, cursor: "c.6.0" });
  },
};

const newClient = (handlers) => connect({ ...working, ...handlers });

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

test("a long search takes larger pages, unless its query has a size", async () => {
  const listSizes = async (query) => {
    const sizes = [];
    const fetch = async (_, { body }) => {
      const { pageSize } = fromBinary(SearchMessagesRequestSchema, body);
      const nextPageToken = sizes.push(pageSize) < 7 ? "more" : "";
      return respond(encode(SearchMessagesResponseSchema, { messages: Array(pageSize).fill({}), nextPageToken }));
    };
    const client = new Client({ endpoints: ["https://a.example/chat"], token: "ann", fetch });
    for await (const message of client.search(query)) assert.ok(message);
    return sizes;
  };

  assert.deepEqual(await listSizes({}), [50, 50, 100, 200, 400, 500, 500]);
  assert.deepEqual(await listSizes({ pageSize: 3 }), Array(7).fill(3));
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

test("a failure of GetOwnAccount does not mean that there is no storage key", async (t) => {
  const storageKey = Uint8Array.of(1, 2, 3);
  const cases = [
    ["a key", () => respond(encode(GetOwnAccountResponseSchema, { storageKey })), [storageKey]],
    ["the Authorizer's Reject", () => reject("NOT_ALLOWED"), [undefined]],
    ["the Authorizer's status", () => reject("HOST_REJECTED"), [undefined]],
    ["a proxy", () => new Response("", { status: 403 }), []],
    ["an interceptor's error", () => reject("HOST_REJECTED", "unknown"), []],
    ["another rejection", () => reject("LIMIT"), []],
  ];

  const ListRooms = () => respond(encode(ListRoomsResponseSchema, { cursor: "c.6.0" }));
  const load = async ([name, GetOwnAccount]) => {
    const keys = [];
    const onStorageKey = (key) => keys.push(key && Uint8Array.from(key));
    const mirror = new Mirror(newClient({ GetOwnAccount, ListRooms }), { user: "ann", onStorageKey });
    t.after(() => mirror.close());
    await new Promise((resolve) => mirror.subscribe(() => mirror.state !== "loading" && resolve()));
    assert.notEqual(mirror.state, "ended", name);
    return [name, GetOwnAccount, keys];
  };
  assert.deepEqual(await Promise.all(cases.map(load)), cases);
});

test("events do not wait for the markers of members, and are not undone by them", { timeout: 5000 }, async (t) => {
  const events = stream({ cursor: "c.6.0" });
  const client = newClient({
    ListRooms: () => respond(encode(ListRoomsResponseSchema, { rooms: [{ id: "1" }], cursor: "c.6.0" })),
    Subscribe: () => events,
    async ListMembers() {
      const message = { roomId: "1", seq: 1n, sender: "ben" };
      events.send({ events: [{ cursor: "c.7.0", kind: { case: "message", value: message } }], cursor: "c.7.0" });
      await until(mirror, () => mirror.get("1").last);
      return respond(encode(ListMembersResponseSchema, { members: [{ name: "ben" }, { name: "cat" }] }));
    },
  });
  const mirror = new Mirror(client, { user: "ann" });
  t.after(() => mirror.close());
  await until(mirror, () => mirror.state === "live");

  mirror.watch("1");
  await until(mirror, () => mirror.get("1").readMarkers.size);
  assert.deepEqual(Object.fromEntries(mirror.get("1").readMarkers), { ben: 1n, cat: 0n });
});

test("a new stream reads the markers of members only after an election", { timeout: 5000 }, async (t) => {
  const events = stream({ cursor: "c.6.0", electing: true });
  let readSeq = 1n;
  const client = newClient({
    ListRooms: () => respond(encode(ListRoomsResponseSchema, { rooms: [{ id: "1" }], cursor: "c.6.0" })),
    Subscribe: () => events,
    ListMembers: () => respond(encode(ListMembersResponseSchema, { members: [{ name: "ben", readSeq }] })),
  });
  const mirror = new Mirror(client, { user: "ann" });
  t.after(() => mirror.close());
  await until(mirror, () => mirror.state === "live");
  mirror.watch("1"); // A room that opens does not wait.
  await until(mirror, () => mirror.get("1").readMarkers.get("ben") === 1n);

  readSeq = 2n;
  events.send({ cursor: "c.6.0" });
  await until(mirror, () => mirror.get("1").readMarkers.get("ben") === 2n);
});

test("a read marker that has failed precedes a mark as unread, and never follows it", async (t) => {
  const room = { id: "1", lastSeq: 5n, unread: 1n };
  const calls = [];
  const client = newClient({
    ListRooms: () => respond(encode(ListRoomsResponseSchema, { rooms: [room], cursor: "c.6.0" })),
    GetRoom: () => respond(encode(GetRoomResponseSchema, { room })),
    UpdateNotificationSettings() {
      calls.push("mark");
      return respond(encode(UpdateNotificationSettingsResponseSchema, { room }));
    },
  });
  t.mock.method(client.messages, "markRead", async ({ seq }) => {
    if (calls.push(seq) === 1) throw new ChatError("NO_LEADER", "");
  });
  const mirror = new Mirror(client, { user: "ann" });
  await new Promise((resolve) => mirror.subscribe(() => mirror.get("1") && resolve()));

  mirror.markRead("1");
  await mirror.updateSettings("1", { markedUnread: true });
  mirror.close(); // This sends all pending markers.
  assert.deepEqual(calls, [5n, 5n, "mark"]);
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
  const client = newClient({ Send: inTurn(lose(), reject("ACCOUNT_DISABLED")) });
  await assert.rejects(client.messages.send({}), { reason: "UNKNOWN_OUTCOME" });
});

test("a late logout keeps the next login of the same user", async () => {
  for (const isRequestLate of [true, false]) {
    const client = newClient({
      Login: () => loginAs("ann", "next", isRequestLate),
      Logout: () => login.then(() => (isRequestLate ? reject("UNAUTHENTICATED") : respond(""))),
    });
    const logout = client.logout();
    const login = client.login("ann", "password");
    await logout;
    assert.equal(client.token, "next");
  }
});

test("a retried login continues the work of a token from an option", async () => {
  const client = newClient({ Login: inTurn(lose(), loginAs("ann", "next")) });
  const results = client.search({});
  await client.login("ann", "password");
  await results.next();
  assert.equal(await client.transport.session.successor("ann", new ChatError("UNAUTHENTICATED", "")), "next");
});

test("an aborted subscription reports no further signal or error", async (t) => {
  const signals = ["a", "b"].map((name) => ({ kind: { case: "userSignal", value: { name } } }));
  const first = new AbortController();
  const onSignal = t.mock.fn(() => first.abort());
  const client = newClient({ Subscribe: inTurn(stream({ signals, cursor: "c.6.0" }), lose()) });
  await client.events({ signal: first.signal, onSignal }).next();

  const second = new AbortController();
  const onError = t.mock.fn();
  await client.events({ cursor: "c.6.0", signal: second.signal, onLive: () => second.abort(), onError }).next();

  assert.deepEqual([onSignal.mock.callCount(), onError.mock.callCount()], [1, 0]);
});

test("an aborted upload reports no further progress", async (t) => {
  const closed = new AbortController();
  const onProgress = t.mock.fn();
  const { files } = newClient({ files: () => closed.abort() });
  await assert.rejects(files.upload(new Blob(["a"]), { signal: closed.signal, onProgress }), { name: "AbortError" });
  assert.equal(onProgress.mock.callCount(), 0);
});

test("an upload does not begin as the next user", async (t) => {
  const files = t.mock.fn(() => Response.json({}));
  const client = newClient({ files });
  const upload = client.files.upload(new Blob(["a"]));
  client.transport.session.start("bob", "bob"); // while the metadata is removed
  await assert.rejects(upload, { reason: "UNAUTHENTICATED" });
  assert.equal(files.mock.callCount(), 0);
});

test("a lost attempt does not hide the rejection of an upload", async () => {
  const { files } = newClient({ files: inTurn(lose(), reject("NO_SPACE")) });
  await assert.rejects(files.upload(new Blob(["a"])), { reason: "NO_SPACE" });
});

test("an export reads no page and no file as the next user", async () => {
  const account = { kind: { case: "account", value: { avatarUri: "chat-file:avatar" } } };
  for (const page of [{ nextPageToken: "2" }, { records: [account] }]) {
    const pages = inTurn(respond(encode(ExportAccountResponseSchema, page)), respond(""));
    const client = newClient({
      ExportAccount: () => client.login("bob", "password").then(pages),
      avatar: () => reject("NO_SUCH_FILE"),
    });
    await assert.rejects(client.exportZip(), { reason: "UNAUTHENTICATED" });
  }
});
