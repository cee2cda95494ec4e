import assert from "node:assert/strict";
import { test } from "node:test";
import { ChatError } from "../client/base/errors.ts";
import { OwnMarkers } from "../client/store/ownmarkers.ts";
import { Pacer } from "../client/store/pacer.ts";

/**
 * sendMarker sends a marker whose first calls fail with these reasons, and
 * returns the number of calls within a minute. It closes the mirror after
 * closeAfter seconds.
 */
async function sendMarker(t, reasons, closeAfter = Infinity, method = "send") {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const markRead = t.mock.fn(async () => {
    if (reasons.length) throw new ChatError(reasons.shift(), "");
  });

  const closed = new AbortController();
  const store = { markers: new Map([["r1", 7n]]) };
  const pacer = new Pacer(() => false, closed.signal);
  const visibility = { subscribe: () => () => {} };
  await new OwnMarkers({ messages: { markRead } }, store, pacer, visibility, closed.signal)[method]("r1");

  for (let second = 0; second < 60; second++) {
    if (second === closeAfter) closed.abort();
    t.mock.timers.tick(1000);
    await new Promise(setImmediate);
  }
  return markRead.mock.callCount();
}

test("a read marker outlasts an overload", async (t) => {
  assert.equal(await sendMarker(t, ["OVERLOADED", "UNKNOWN_OUTCOME", "NO_LEADER"]), 4);
});

test("a rejected read marker is not retried", async (t) => {
  assert.equal(await sendMarker(t, ["NO_SUCH_ROOM"]), 1);
});

test("a closed mirror sends its read marker only once more", async (t) => {
  assert.equal(await sendMarker(t, Array(100).fill("NO_LEADER"), 0), 2);
});

test("a read marker is not retried after the mark as unread", async (t) => {
  assert.equal(await sendMarker(t, ["NO_LEADER"], Infinity, "sendLastTime"), 1);
});

test("a read marker ends the call of an older one, but starts no chain of them", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const signals = [];
  const markRead = (_, { signal }) => {
    signals.push(signal);
    return new Promise((_, reject) => signal.addEventListener("abort", reject));
  };

  const { signal } = new AbortController();
  const store = { markers: new Map() };
  const visibility = { subscribe: () => () => {} };
  const markers = new OwnMarkers({ messages: { markRead } }, store, new Pacer(() => false, signal), visibility, signal);
  for (const seq of [5n, 5n, 7n]) {
    store.markers.set("r1", seq);
    void markers.send("r1");
  }

  // The user reads on, while the cluster is slow.
  for (let seq = 8n; seq < 12n; seq++) {
    store.markers.set("r1", seq);
    await new Promise(setImmediate);
    t.mock.timers.tick(1000);
  }
  const aborted = signals.map((s) => s.aborted);
  assert.deepEqual(aborted, [true, false]);
});
