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
async function sendMarker(t, reasons, closeAfter = Infinity) {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const markRead = t.mock.fn(async () => {
    if (reasons.length) throw new ChatError(reasons.shift(), "");
  });

  const closed = new AbortController();
  const store = { markers: new Map([["r1", 7n]]) };
  const pacer = new Pacer(() => false, closed.signal);
  const visibility = { subscribe: () => () => {} };
  await new OwnMarkers({ messages: { markRead } }, store, pacer, visibility, closed.signal).send("r1");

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
