import assert from "node:assert/strict";
import { test } from "node:test";
import { toPresenceUsers } from "../client/base/signals.ts";

test("presence is watched for the longest IDs that a node accepts", () => {
  const ids = ["a".repeat(65), "b".repeat(255), "語".repeat(85)];
  assert.deepEqual(toPresenceUsers(ids), ids);
});

test("presence is not watched for names that no user can have", () => {
  assert.deepEqual(toPresenceUsers(["bob", "a".repeat(257), "語".repeat(86), "ann", "bob"]), ["ann", "bob"]);
});

test("presence is watched for at most 500 users", () => {
  const users = Array.from({ length: 500 }, (_, i) => `user${i}`);
  assert.equal(toPresenceUsers(users).length, 500);
  assert.throws(() => toPresenceUsers([...users, "another"]), RangeError);
});
