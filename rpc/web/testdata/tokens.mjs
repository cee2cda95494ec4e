// TestScript runs this program. It prints the name of each case that passes.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import http from "node:http";
import { setTimeout as delay } from "node:timers/promises";

const [server, platform, tokenTime] = process.argv.slice(2);
const hour = 3_600_000;

// bufferedFetch resolves only when the response is complete, and its response
// has no field body.
const bufferedFetch = (url, { method, headers, body, signal }) =>
  new Promise((resolve, reject) => {
    const request = http.request(url, { method, headers: Object.fromEntries(headers) }, (response) => {
      const respond = (parts) => {
        const data = Uint8Array.from(Buffer.concat(parts));
        const json = async () => JSON.parse(new TextDecoder().decode(data));
        const headers = new Headers(response.headers);
        resolve({ status: response.statusCode, headers, arrayBuffer: async () => data.buffer, json });
      };
      response.toArray().then(respond, reject);
    });
    signal.addEventListener("abort", () => request.destroy(new Error("aborted")));
    request.on("error", reject).end(body);
  });

// splitFetch delivers each response in parts of three bytes.
async function splitFetch(url, init) {
  const response = await fetch(url, init);
  const transform = (bytes, next) => {
    for (let i = 0; i < bytes.length; i += 3) next.enqueue(bytes.subarray(i, i + 3));
  };
  return new Response(response.body.pipeThrough(new TransformStream({ transform }), { signal: init.signal }), response);
}

const baseFetch = platform === "reduced" ? bufferedFetch : splitFetch;
if (platform === "reduced") {
  delete Response.prototype.body;
  delete URL.canParse;
  for (const name of ["any", "timeout"]) delete AbortSignal[name];
  for (const name of ["reason", "throwIfAborted"]) delete AbortSignal.prototype[name];
  for (const name of ["fetch", "crypto", "ReadableStream", "TransformStream", "DOMException"]) delete globalThis[name];
}

const script = readFileSync(new URL("../ui/dist/client.js", import.meta.url), "base64");
const { Client, Mirror, reason, retryable, toUser } = await import(`data:text/javascript;base64,${script}`);

let users = 0;

// newUser returns a user with a mirror. So that no case depends on the speed of
// the machine, expire ends a token: it cuts the streams off, and the requests
// with this token then get an expiry in the past.
function newUser(path, lifetime = hour) {
  users++;
  const user = { name: `${platform}${users}`, calls: 0, errors: new Set() };
  const expired = new Set();
  let streams = new AbortController();
  user.issue = () => `${user.name} ${Date.now() + lifetime}`;
  user.expire = () => expired.add(`Bearer ${user.chat.token}`);
  user.cutStreams = () => {
    streams.abort();
    streams = new AbortController();
  };

  user.chat = new Client({
    endpoints: [server + path],
    user: user.name,
    token() {
      user.calls++;
      return user.issue();
    },
    fetch(url, init) {
      if (expired.has(init.headers.get("Authorization"))) init.headers.set("Authorization", `Bearer ${user.name} 0`);
      if (!url.endsWith("/Subscribe")) return baseFetch(url, init);
      const stream = new AbortController();
      for (const signal of [init.signal, streams.signal]) signal.onabort = () => stream.abort();
      return baseFetch(url, { ...init, signal: stream.signal });
    },
  });

  user.mirror = new Mirror(user.chat, { user: user.name });
  user.mirror.subscribe(() => user.errors.add(reason(user.mirror.error)));
  user.until = (isTrue) =>
    new Promise((resolve) => {
      if (isTrue()) return resolve();
      user.mirror.subscribe(() => {
        if (isTrue()) resolve();
      });
    });
  user.texts = () => user.mirror.rooms[0]?.messages.map((m) => m.text) ?? [];
  user.send = (to, text) => user.chat.messages.send({ target: toUser(to.name), text });
  return user;
}

// newPair returns two users whose mirrors have their direct room.
async function newPair(path, lifetime) {
  const pair = [newUser(path, lifetime), newUser(path, lifetime)];
  for (const user of pair) await user.until(() => user.mirror.state === "live");
  await pair[0].send(pair[1], "0");
  for (const user of pair) await user.until(() => user.texts().length === 1);
  return pair;
}

// The users take turns, and notice nothing of the expiry of their tokens.
async function talk(path, lifetime) {
  const pair = await newPair(path, lifetime);
  const want = ["0"];
  const end = Date.now() + 7 * lifetime;
  const goesOn = () => (lifetime ? Date.now() < end : want.length < 3);

  while (goesOn()) {
    if (lifetime) await delay(lifetime / 5);
    else for (const user of pair) user.expire();
    const { mirror } = pair[want.length % 2];
    want.push(String(want.length));
    mirror.send(mirror.rooms[0].key, { text: want.at(-1) });
    for (const user of pair) await user.until(() => user.texts().length >= want.length);
  }

  for (const user of pair) {
    assert.deepEqual(user.texts(), want);
    if (!lifetime) user.errors.delete("NO_LEADER"); // A busy machine may respond late.
    assert.deepEqual([...user.errors], [""]);
    assert.ok(user.calls >= 2 && user.calls <= (lifetime ? 9 : 3), `${user.calls} calls of the token function`);
  }
  return `${want.length} messages, ${pair.map((user) => user.calls)} tokens`;
}

// Waiting calls share one call of the function. The rejection of the new token,
// here that of another user, is final.
async function share(path) {
  const user = newUser(path);
  await user.until(() => user.mirror.state === "live");
  user.mirror.close();

  user.expire();
  await Promise.all(Array.from({ length: 10 }, () => user.chat.accounts.getOwnAccount({})));
  assert.equal(user.calls, 2);

  user.expire();
  user.issue = () => `mallory ${Date.now() + hour}`;
  await assert.rejects(user.chat.accounts.getOwnAccount({}), { reason: "UNAUTHENTICATED" });
  assert.equal(user.calls, 3);
}

// While the function fails, the events and the unsent messages wait.
async function fail() {
  const [alice, bob] = await newPair("/chat");
  const { issue, mirror } = alice;

  alice.issue = () => Promise.reject(new Error("the issuer is down"));
  alice.expire();
  alice.cutStreams();
  mirror.send(mirror.rooms[0].key, { text: "2" });
  const rejected = alice.chat.accounts.getOwnAccount({}).catch((err) => err);
  await alice.until(() => mirror.state === "lost" && reason(mirror.error) === "NO_TOKEN");
  assert.match(mirror.error.message, /the issuer is down; try again/);
  assert.deepEqual([reason(await rejected), retryable(await rejected)], ["NO_TOKEN", true]);

  await bob.send(alice, "1");
  alice.issue = issue;
  await alice.until(() => alice.texts().length === 3 && mirror.state === "live");
  assert.deepEqual([alice.texts(), mirror.error], [["0", "1", "2"], undefined]);
}

// A function that hangs, or returns nonsense, fails the call.
async function misbehave(timeoutMs) {
  for (const token of [() => new Promise(() => {}), () => "a\nb", () => ({ token: "a" })]) {
    const chat = new Client({ endpoints: [`${server}/chat`], token, fetch: baseFetch });
    await assert.rejects(chat.accounts.getOwnAccount({}, { timeoutMs }), { reason: "NO_TOKEN" });
  }
}

// A function without a token ends the mirror.
async function logOut(path) {
  const user = newUser(path);
  await user.until(() => user.mirror.state === "live");

  user.issue = () => null;
  user.expire();
  user.cutStreams();
  await user.until(() => user.mirror.state === "ended");
  assert.equal(reason(user.mirror.error), "UNAUTHENTICATED");
}

// A logout ends the events, although the application still accepts the token,
// whether that is a fixed one or one of a function.
async function callLogout(path) {
  const user = newUser(path);
  const chat = new Client({ endpoints: [server + path], token: user.issue(), fetch: baseFetch });
  const { signal } = new AbortController();
  const logout = () => chat.accounts.logout({ all: true });
  const events = chat.events({ signal, onLive: (live) => live && logout() });
  await assert.rejects(events.next(), { reason: "UNAUTHENTICATED" });

  await user.until(() => user.mirror.state === "live");
  await user.chat.logout();
  await user.until(() => user.mirror.state === "ended");
  assert.equal(reason(user.mirror.error), "UNAUTHENTICATED");
}

// A lasting 401 of a middleware does not end a running subscription. This case
// moves the clock, so it runs alone.
async function deny() {
  const user = newUser("/guarded");
  await user.until(() => user.mirror.state === "live");

  const { issue } = user;
  user.issue = () => `${user.name} 0`;
  user.expire();
  user.cutStreams();
  await user.until(() => reason(user.mirror.error) === "UNAUTHENTICATED");
  assert.equal(user.mirror.state, "lost");

  const now = Date.now;
  Date.now = () => now() + 3_600_000;
  let rejections = 2;
  user.issue = () => {
    if (rejections === 0) return issue();
    rejections--;
    return `${user.name} 0`;
  };
  await user.until(() => user.mirror.state === "live");
}

const run = async (f, ...args) => console.log(f.name, ...args, (await f(...args)) ?? "");
const cases = [run(fail), run(misbehave, Number(tokenTime) ? 30_000 : 100)];
for (const path of ["/chat", "/guarded"]) {
  cases.push(run(talk, path), run(share, path), run(logOut, path), run(callLogout, path));
  if (Number(tokenTime)) cases.push(run(talk, path, Number(tokenTime)));
}
await Promise.all(cases);
await run(deny);
process.exit(0); // The mirrors are still open.
