import assert from "node:assert/strict";
import { test } from "node:test";
import { ChatError } from "../client/base/errors.ts";
import { Recovery } from "../ui/core/recovery.ts";

test("a page with a rejected cookie continues after an outage of hours", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  globalThis.document = { hidden: false };
  const pass = async (seconds) => {
    for (let i = 0; i < seconds; i += 15) {
      t.mock.timers.tick(15_000);
      await new Promise(setImmediate);
    }
  };

  const error = new ChatError("UNAUTHENTICATED", "not logged in");
  const listRooms = t.mock.fn(() => Promise.reject(error));
  const reconnect = t.mock.fn();
  const session = { client: { rooms: { listRooms } }, configuration: {}, user: "ann", error, reconnect };
  void new Recovery(session).run(() => !reconnect.mock.callCount());

  await pass(2 * 3600);
  assert.equal(reconnect.mock.callCount(), 0);
  assert.ok(listRooms.mock.callCount() < 250);

  listRooms.mock.mockImplementation(async () => ({}));
  await pass(60);
  assert.equal(reconnect.mock.callCount(), 1);
});
