import assert from "node:assert/strict";
import { test } from "node:test";
import { Pacer } from "../client/store/pacer.ts";
import { ProfileCache } from "../client/store/profiles.ts";
import { DrawLimiter } from "../ui/core/events.ts";

const period = 30_000;
const isLarge = (key) => key === "large";
const settle = () => new Promise(setImmediate);

/** createPacer returns a pacer in fake time, whose periods are not random. */
function createPacer(t, signal = new AbortController().signal) {
  t.mock.timers.enable({ apis: ["setTimeout", "Date"], now: 1e12 });
  t.mock.method(Math, "random", () => 0.5);
  return new Pacer(isLarge, signal);
}

/** createCache returns a cache for a cluster that has only these accounts. */
function createCache(t, accounts, messages = []) {
  const calls = [];
  const batchGetAccounts = async ({ names }) => {
    calls.push(names);
    return { accounts };
  };
  const options = { listMessages: () => messages, reloadNaming() {}, onChange() {} };
  return { calls, cache: new ProfileCache({ accounts: { batchGetAccounts } }, createPacer(t), options) };
}

const message = (sender, mentions = []) => ({
  roomId: "large",
  sender,
  senderProfile: { name: sender, displayName: "Sender", avatarUri: "face" },
  mentions,
  mentionProfiles: mentions.slice(0, 8).map((name) => ({ name, displayName: "Mentioned", avatarUri: "" })),
});

test("only a large room delays tasks, and runs the newest of each topic", (t) => {
  const closed = new AbortController();
  const pacer = createPacer(t, closed.signal);
  const done = [];
  const run = (key, ...tasks) => {
    for (const task of tasks) pacer.run(key, task[0], () => done.push(task));
    return done.splice(0).join();
  };

  assert.equal(run("small", "a1", "a2"), "a1,a2");
  assert.equal(run("large", "a1", "a2", "a3", "b1"), "a1,b1");
  t.mock.timers.tick(period);
  assert.equal(run("large", "a4", "b2"), "a3,b2");

  closed.abort();
  t.mock.timers.tick(period);
  assert.equal(run("large"), "");
});

test("a mention neither removes a picture nor hides that it is missing", async (t) => {
  const { cache, calls } = createCache(t, []);
  cache.add([message("ann"), message("ben", ["ann", "cat"])]);
  assert.equal(cache.get("ann", true).avatarUri, "face");
  assert.equal(cache.get("cat", false).displayName, "Mentioned");
  await settle();
  assert.deepEqual(calls, []);

  cache.get("cat", true);
  await settle();
  assert.deepEqual(calls, [["cat"]]);
});

test("renamed and erased accounts lose their names at the pace of the room", async (t) => {
  const { cache, calls } = createCache(t, [{ name: "ann", displayName: "Renamed" }]);
  const messages = [message("ann"), message("ben"), message("cat")];
  cache.add(messages);

  t.mock.timers.tick(300_001);
  for (const { sender } of messages) {
    cache.get(sender, true);
    await settle();
  }
  t.mock.timers.tick(period);
  await settle();
  assert.deepEqual(calls, [["ann"], ["ben", "cat"]]);

  cache.add(messages.map((m) => ({ ...m, text: "appended" })));
  assert.equal(cache.get("ann", true).displayName, "Renamed");
  assert.equal(cache.get("ben", true), undefined);
});

test("a sender whose account is hidden keeps the profile of the message", async (t) => {
  const held = message("hidden");
  const { cache, calls } = createCache(t, [], [held]);
  cache.add([held]);

  t.mock.timers.tick(300_001);
  cache.get("hidden", true);
  await settle();
  assert.equal(cache.get("hidden", true)?.displayName, "Sender");
  assert.deepEqual(calls, [["hidden"]]);
});

test("ever new senders displace only the profiles that nothing shows", (t) => {
  const held = message("held");
  const { cache } = createCache(t, [], [held]);
  cache.add([held, message("listed")]);

  const senders = Array.from({ length: 10_000 }, (_, i) => `user${i}`);
  for (const sender of senders) {
    cache.add([message(sender)]);
    assert.ok(cache.get("listed", true));
    cache.get(sender, true);
  }
  assert.ok(cache.get("held", true));
  assert.ok(senders.filter((sender) => cache.get(sender, true)).length < 2100);
});

test("the events of a large room share drawings, and others do not wait", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  globalThis.document = { hidden: true };
  let drawings = 0;
  const limiter = new DrawLimiter({ isLarge }, () => drawings++);
  const add = (roomId) => limiter.add({ kind: { case: "message", value: { roomId } } });

  for (let i = 0; i < 50; i++) add("large");
  assert.equal(drawings, 1);
  add("small");
  assert.equal(drawings, 2);

  add("large");
  for (let second = 0; second < 10; second++) {
    t.mock.timers.tick(1000);
    await settle();
  }
  assert.equal(drawings, 3);
});
