// TestScript_Mirror runs this program.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";

const script = readFileSync(new URL("../ui/dist/client.js", import.meta.url), "base64");
const { Client, Mirror, threadKey, toRoom, toThread } = await import(`data:text/javascript;base64,${script}`);

const connect = (user, options) => new Client({ endpoints: [process.argv[2]], token: user, ...options });
const [ada, ben] = [connect("ada"), connect("ben")];
await ada.accounts.getOwnAccount({});

/** until waits until check, which asserts something, passes. */
async function until(check) {
  for (const end = Date.now() + 30_000; ; await new Promise((resolve) => setTimeout(resolve, 5))) {
    try {
      return await check();
    } catch (err) {
      if (Date.now() > end) throw err;
    }
  }
}

async function createRoom(name) {
  const { room } = await ben.rooms.createRoom({ name });
  await ada.rooms.joinRoom({ room: { case: "name", value: name } });
  return room.id;
}

async function openMirror(client, options) {
  const mirror = new Mirror(client, { user: "ada", ...options });
  await until(() => assert.equal(mirror.state, "live"));
  return mirror;
}

const range = (first, last) => Array.from({ length: last - first + 1 }, (_, i) => first + i);
const say = (roomId, n, draft) =>
  Promise.all(range(1, n).map(() => ben.messages.send({ target: toRoom(roomId), text: "hello", ...draft })));

async function testWindow() {
  const key = await createRoom("long");
  for (let i = 0; i < 8; i++) await say(key, 50);
  const mirror = await openMirror(ada);
  const close = mirror.watch(key);
  const expect = (first, last, newest) => {
    const r = mirror.get(key);
    assert.deepEqual(r.messages.map((m) => Number(m.seq)), range(first, last));
    assert.deepEqual([r.complete, r.current, r.last.seq], [first === 1, last === newest, BigInt(newest)]);
  };

  for (let i = 0; i < 8; i++) await mirror.loadEarlier(key);
  expect(1, 200, 400);
  await say(key, 1, { replyTo: 3n });
  await until(() => expect(1, 200, 401));
  await mirror.loadLater(key);
  expect(51, 250, 401);
  await mirror.loadAround(key, 330n);
  expect(280, 379, 401);

  // A change of the blocks makes the mirror read everything again.
  await connect("cleo").accounts.getOwnAccount({});
  await ada.accounts.blockAccount({ user: "cleo" });
  await until(() => expect(280, 401, 401));
  await until(() => assert.equal(mirror.get(key).quoted.get(3n).text, "hello"));

  // A marker in the middle leaves the rest unread, here and on the node.
  mirror.markRead(key, 390n);
  assert.equal(mirror.get(key).room.unread, 11n);
  mirror.markRead(key, 300n);
  await until(async () => assert.equal((await ada.rooms.getRoom({ roomId: key })).room.readSeq, 390n));
  assert.equal(mirror.get(key).room.unread, 11n);

  // New messages do not displace those at which the reader may be looking.
  for (let i = 0; i < 4; i++) await say(key, 50);
  await until(() => expect(280, 579, 601));
  mirror.send(key, { text: "mine" });
  await until(() => expect(280, 579, 602));
  await mirror.loadNewest(key);
  expect(553, 602, 602);

  // A reader who follows the room keeps a current window of constant size.
  for (let newest = 652; newest <= 902; newest += 50) {
    await say(key, 50);
    await until(() => assert.equal(mirror.get(key).last.seq, BigInt(newest)));
    mirror.markRead(key, BigInt(newest));
  }
  expect(703, 902, 902);

  await mirror.loadAround(key, 1n);
  expect(1, 50, 902);
  close();
  expect(902, 902, 902);

  await ada.messages.markRead({ roomId: key, seq: 902n });
  mirror.close();
  return key;
}

// A page that arrives after the reader has left the room leaves no gap.
async function testLatePage(key) {
  let onResponse;
  const fetchLate = (url, init) => fetch(url, init).finally(() => url.endsWith("/ListMessages") && onResponse?.());
  const mirror = await openMirror(connect("ada", { fetch: fetchLate }));
  const close = mirror.watch(key);
  await mirror.loadAround(key, 330n);

  onResponse = close;
  await mirror.loadEarlier(key);
  assert.deepEqual(mirror.get(key).messages.map((m) => m.seq), [902n]);
  mirror.close();
}

// A room that is read again can count messages whose events are still to come.
async function testLateEvents() {
  const key = await createRoom("late");
  await say(key, 1);

  const deaf = (url, init) =>
    fetch(url, init).then((r) => {
      if (!r.headers.get("content-type").includes("connect")) return r;
      const transform = (chunk, out) => {
        if (!isDeaf) out.enqueue(chunk);
      };
      return new Response(r.body.pipeThrough(new TransformStream({ transform })), r);
    });
  let isDeaf = false;
  const mirror = await openMirror(connect("ada", { fetch: deaf }));

  isDeaf = true;
  await say(key, 5);
  await mirror.updateSettings(key, {});
  mirror.markRead(key, 1n);
  assert.deepEqual([mirror.get(key).room.readSeq, mirror.get(key).room.unread], [1n, 5n]);

  mirror.close();
  await ada.messages.markRead({ roomId: key, seq: 6n });
}

// A node omits Room.last_message if the newest 100 messages are hidden.
async function testMassHiding() {
  const key = await createRoom("hidden");
  await say(key, 105);
  const closed = await openMirror(ada);
  const scrolled = await openMirror(ada);
  await scrolled.loadAround(key, 1n);

  await ada.messages.hideMessages({ roomId: key, seqs: range(6, 105).map(BigInt) });
  for (const mirror of [closed, scrolled, await openMirror(ada)]) {
    await until(() => assert.equal(mirror.get(key).last?.seq, 5n));
    mirror.close();
  }

  await ada.messages.markRead({ roomId: key, seq: 105n });
}

// The badge also counts the rooms that the mirror has not loaded.
async function testBadge() {
  const a = await createRoom("a");
  const b = await createRoom("b");
  const c = await createRoom("c");
  for (const id of [a, b, c]) await say(id, 2);
  const mirror = await openMirror(ada, { rooms: 1 });
  await until(() => assert.equal(mirror.unread, 6));

  mirror.markRead(c);
  assert.equal(mirror.unread, 4);

  await ada.messages.markRead({ roomId: a, seq: 2n });
  await until(() => assert.equal(mirror.unread, 2));

  await say(c, 1);
  await until(() => assert.equal(mirror.unread, 3));
  mirror.close();
}

// Two tabs without a connection leave messages, and two later tabs send them.
async function testSharedStorage() {
  const key = await createRoom("tabs");
  const items = new Map();
  const storage = {
    keys: () => items.keys(),
    getItem: (k) => items.get(k),
    setItem: (k, text) => items.set(k, text),
    removeItem: (k) => items.delete(k),
  };
  const withoutSend = (url, init) => (url.endsWith("/Send") ? Promise.reject(new TypeError("offline")) : fetch(url, init));
  const tabs = [];
  for (const client of [ada, connect("ada", { fetch: withoutSend }), connect("ada", { fetch: withoutSend })])
    tabs.push(await openMirror(client, { storage }));

  tabs[0].send(key, { text: "rejected", replyTo: 99n });
  await until(() => assert.ok(tabs[0].get(key).outgoing[0].error));
  tabs[1].send(key, { text: "one" });
  tabs[2].send(key, { text: "two" });
  for (const tab of tabs.splice(0)) tab.close();

  tabs.push(...(await Promise.all([openMirror(ada, { storage }), openMirror(connect("ada"), { storage })])));
  for (const tab of tabs)
    await until(() => assert.deepEqual(tab.get(key).outgoing.map((o) => o.error?.reason), ["NO_SUCH_MESSAGE"]));
  const { messages } = await ben.messages.listMessages({ target: toRoom(key) });
  assert.deepEqual(messages.map((m) => m.text), ["two", "one"]);
  for (const tab of tabs) tab.close();
}

// The rooms appear before the stream is open, and no change in between is lost.
async function testLateStream() {
  const key = await createRoom("early");
  await say(key, 1);

  let isOpen = false;
  const fetchSlowly = async (url, init) => {
    if (url.endsWith("/Subscribe") && !isOpen) {
      await until(() => assert.notEqual(mirror.state, "loading"));
      throw new TypeError("no stream");
    }
    // The cursor of the rooms is after this change, but the account may lack it.
    if (url.endsWith("/ListRooms")) await ada.accounts.updateAccount({ hidePresence: true });
    return fetch(url, init);
  };
  const mirror = new Mirror(connect("ada", { fetch: fetchSlowly }), { user: "ada" });
  const states = new Set([mirror.state]);
  mirror.subscribe(() => states.add(mirror.state));
  const texts = () => mirror.get(key).messages.map((m) => m.text);
  await until(() => assert.deepEqual([mirror.state, texts()], ["lost", ["hello"]]));
  assert.deepEqual([...states], ["loading", "connecting", "lost"]);

  await ben.messages.updateMessage({ roomId: key, seq: 1n, text: "edited" });
  await say(key, 1);
  const added = await createRoom("added");
  isOpen = true;
  await until(() => assert.ok(mirror.get(added)));
  assert.deepEqual([mirror.state, texts(), mirror.get(key).room.unread], ["live", ["edited", "hello"], 2n]);
  assert.equal(mirror.account.privacy.hidePresence, true);
  mirror.close();
}

// A program can watch a thread without following it or watching its room.
async function testRootOfWatchedThread() {
  const roomId = await createRoom("roots");
  const dora = connect("dora");
  await dora.rooms.joinRoom({ room: { case: "name", value: "roots" } });
  const { seq } = (await dora.messages.send({ target: toRoom(roomId), text: "root" })).receipt;
  await ben.messages.send({ target: toThread(roomId, seq), text: "reply" });

  const mirror = await openMirror(ada);
  const key = threadKey({ roomId, seq });
  mirror.watch(key);
  await until(() => assert.equal(mirror.get(key).root.text, "root"));

  await ada.accounts.blockAccount({ user: "dora" });
  await until(() => assert.equal(mirror.get(key).root, undefined));
  mirror.close();
}

await testLatePage(await testWindow());
await testLateEvents();
await testMassHiding();
await testBadge();
await testSharedStorage();
await testLateStream();
await testRootOfWatchedThread();
process.exit(); // the closed tabs would retry their calls for 30 seconds
