// TestScript runs this program. It prints the name of each case that passes.
// The process ends by itself only if the clients have closed their sockets.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";

const [server] = process.argv.slice(2);
const users = new Map(); // by the URL of their endpoint
const findUser = (url) => users.get(String(url).match(/\/u\d+\//)[0]);

function record(user, transport, text) {
  const method = text.match(/\/raftchat\.v1\.\w+\/(\w+)/)?.[1] ?? "cancel";
  user.attempts.push(`${transport} ${method}`);
}

const request = fetch;
globalThis.fetch = (url, init) => {
  const user = findUser(url);
  record(user, "HTTP", url);
  const token = init.headers.get("Authorization")?.slice("Bearer ".length);
  if (user.expired.has(token)) init.headers.set("Authorization", `Bearer ${user.name} 0`);
  return request(url.replace(/\/u\d+\//, "/"), init);
};

// So that no case depends on the speed of the machine, the requests with a
// token in user.expired get an expiry in the past.
globalThis.WebSocket = class extends WebSocket {
  constructor(url, protocol) {
    super(url.replace(/\/u\d+\//, "/"), protocol);
    this.user = findUser(url);
    this.user.sockets.push(this);
  }

  send(data) {
    const text = Buffer.from(data).toString("latin1");
    record(this.user, "socket", text);
    this.token = text.match(/socket\d+ \d{13}/)?.[0] ?? this.token;
    if (!this.user.expired.has(this.token)) return super.send(data);
    const token = `${this.user.name} 0`; // The last value of field 4 counts.
    super.send(Buffer.concat([data, Buffer.of(0x22, token.length), Buffer.from(token)]));
  }
};

// React Native lacks these functions.
delete AbortSignal.any;
delete AbortSignal.prototype.throwIfAborted;

const script = readFileSync(new URL("../ui/dist/client.js", import.meta.url), "base64");
const { Client, detailsOf, reason, toUser } = await import(`data:text/javascript;base64,${script}`);

async function until(isTrue) {
  while (!(await isTrue())) await delay(5);
}

// newUser returns a user whose subscription is live. The user reads an event
// only when the promise user.ready has resolved.
async function newUser(path) {
  const n = users.size;
  const user = { name: `socket${n}`, attempts: [], sockets: [], expired: new Set(), sent: [], texts: [], tokens: 0 };
  const closed = new AbortController();
  users.set(`/u${n}/`, user);

  const token = () => {
    const expiry = Date.now() + 3_600_000 + user.tokens;
    user.tokens++;
    return `${user.name} ${expiry}`;
  };
  user.chat = new Client({ endpoints: [`${server}/u${n}${path.replace("NAME", user.name)}`], token });

  user.send = async (text = String(user.sent.length), options) => {
    user.sent.push(text);
    await user.chat.messages.send({ target: toUser(user.name), text }, options);
  };
  // A busy machine may move a call to HTTP, so the user tries again.
  user.sendOver = (transport) =>
    until(async () => {
      user.attempts.length = 0;
      await user.send();
      return user.attempts.at(-1) === `${transport} Send`;
    });
  user.close = async () => {
    await until(() => user.texts.length >= user.sent.length);
    assert.deepEqual(user.texts.toSorted(), user.sent.toSorted());
    closed.abort();
    await until(() => user.sockets.every((socket) => socket.readyState === WebSocket.CLOSED));
  };

  await new Promise(async (onLive) => {
    user.events = user.chat.events({ onLive, signal: closed.signal });
    for await (const { kind } of user.events) {
      await user.ready;
      if (kind.case === "message") user.texts.push(kind.value.text);
    }
  });
  return user;
}

// Calls and changed subscriptions continue on the socket with a new token.
async function renew() {
  const user = await newUser("/chat");
  await user.sendOver("socket");

  user.expired.add(user.chat.token);
  user.events.watchPresence(["bob"]);
  await user.sendOver("socket");
  assert.equal(user.tokens, 2);
  await user.close();
}

// The details of a hook's rejection arrive over each transport.
async function details(path, transport) {
  const user = await newUser(path);
  await until(async () => {
    const err = await user.chat.messages.send({ target: toUser(user.name), text: "muted" }).catch((err) => err);
    assert.equal(reason(err), "NOT_ALLOWED");
    assert.deepEqual(detailsOf(err), { reason: "MUTED", metadata: { until: "noon" }, retryDelay: 2000 });
    return user.attempts.at(-1) === `${transport} Send`;
  });
  await user.close();
}

// A socket returns the same errors as HTTP, and leaves to HTTP what it cannot
// express.
async function limits() {
  const user = await newUser("/chat");
  await user.sendOver("socket");

  const { messages, rooms } = user.chat;
  await assert.rejects(messages.send({ target: toUser("nobody"), text: "hello" }), { reason: "NO_SUCH_USER" });
  await assert.rejects(messages.send({ target: toUser(user.name), text: "x".repeat(300_000) }));
  assert.equal(user.attempts.at(-1), "HTTP Send");

  await user.send("traced", { headers: { traceparent: "1" } });
  assert.equal(user.attempts.at(-1), "HTTP Send");

  await Promise.all(Array.from({ length: 120 }, () => rooms.listRooms({})));
  const aborted = new AbortController();
  const call = rooms.listRooms({}, { signal: aborted.signal });
  aborted.abort();
  await assert.rejects(call, { name: "AbortError" });
  await user.sendOver("socket");
  await user.close();
}

// The frames that a program has not read cannot fill its memory.
async function slowReader() {
  const user = await newUser("/chat");
  await user.sendOver("socket");

  let read;
  user.ready = new Promise((resolve) => (read = resolve));

  // Each message gets an unknown field of 512 KiB.
  const socket = user.sockets.at(-1);
  const { onmessage } = socket;
  const padding = Buffer.concat([Buffer.of(0x7a, 0x80, 0x80, 0x20), Buffer.alloc(512 << 10)]);
  socket.onmessage = ({ data }) => onmessage({ data: new Uint8Array(Buffer.concat([Buffer.from(data), padding])).buffer });

  while (!user.attempts.includes("socket cancel") && socket.readyState === WebSocket.OPEN) await user.send();
  socket.onmessage = onmessage;
  await user.send();
  read();
  await user.close();
}

// A middleware checks the token, or a cookie identifies the user. The calls
// then use HTTP.
async function withoutCalls(path) {
  const user = await newUser(path);
  await user.sendOver("HTTP");
  user.events.watchPresence(["bob"]);
  await user.sendOver("HTTP");
  await user.close();
}

// Clients that lose their sockets together do not return together.
async function spread() {
  const user = await newUser("/chat");
  await user.sendOver("socket");

  const { random } = Math;
  Math.random = () => 0.9;
  const start = performance.now();
  const count = user.sockets.length;
  user.sockets.at(-1).onerror();
  await until(() => user.sockets.length > count);
  Math.random = random;
  assert.ok(performance.now() - start > 400);

  await user.sendOver("socket");
  await user.close();
}

async function run(f, ...args) {
  await f(...args);
  console.log(f.name, ...args);
}

const cases = [run(renew), run(limits), run(slowReader), run(spread)];
for (const path of ["/guarded", "/trusted", "/cookie/NAME"]) cases.push(run(withoutCalls, path));
cases.push(run(details, "/chat", "socket"), run(details, "/guarded", "HTTP"));
await Promise.all(cases);
