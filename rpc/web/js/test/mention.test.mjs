import assert from "node:assert/strict";
import { test } from "node:test";
import table from "../../../client/testdata/mentions.json" with { type: "json" };
import { findMentions, findRoomMentions } from "../index.ts";

// The test of the Go client has the same table.
for (const { text, mentions, everyone = false } of table.cases) {
  test(`mentions: ${JSON.stringify(text.slice(0, 80))}`, () => {
    const found = findMentions(text, table.members);
    assert.deepEqual([found.mentions, found.mentionsEveryone], [mentions, everyone]);
  });
}

const fail = () => Promise.reject(new Error("no response"));

async function findWithoutSearch(batchGetAccounts) {
  const chat = { rooms: { listMembers: fail }, accounts: { batchGetAccounts } };
  return (await findRoomMentions(chat, "1", "@Jean-Luc, @jean's, @nobody")).mentions;
}

test("without the search among the members, names are still found exactly", async () => {
  const read = async ({ names }) => ({
    accounts: names.filter((name) => /^jean(-luc)?$/.test(name)).map((name) => ({ name })),
  });
  assert.deepEqual(await findWithoutSearch(read), ["jean-luc", "jean"]);
});

test("without any response, each word after an @ counts as a name", async () => {
  assert.deepEqual(await findWithoutSearch(fail), ["jean", "nobody"]);
});
