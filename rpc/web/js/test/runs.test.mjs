import assert from "node:assert/strict";
import { test } from "node:test";
import { MessageLoader } from "../client/store/messageloader.ts";
import { RoomStore } from "../client/store/roomstore.ts";
import { TaskQueue } from "../client/store/tasks.ts";
import { Order } from "../gen/raftchat/v1/message_pb.ts";
import { MemberRole } from "../gen/raftchat/v1/room_pb.ts";

const key = "r1";

/**
 * openRoom returns a room with a message for each character of a pattern: "m" is
 * ordinary, "x" is deleted, "t" is a deleted root, and "-" is hidden.
 */
function openRoom(pattern, collapsesRuns = true) {
  const toMessage = (kind, i) => ({
    roomId: key,
    seq: BigInt(i + 1),
    replyTo: 0n,
    deleteTime: kind === "m" ? undefined : {},
    threadReplies: kind === "t" ? 1n : 0n,
  });
  const all = [...pattern].map(toMessage).filter((_, i) => pattern[i] !== "-");

  const requests = [];
  let rest; // of the present listing
  const listMessages = async ({ afterSeq = 0n, beforeSeq, order, pageSize, pageToken }) => {
    requests.push(pageSize);
    if (!pageToken) rest = all.filter((m) => m.seq > afterSeq && !(m.seq >= beforeSeq));
    if (!pageToken && order === Order.NEWEST_FIRST) rest.reverse();
    return { messages: rest.splice(0, pageSize), nextPageToken: rest.length ? "more" : "" };
  };

  const outbox = { outgoing: () => [], awaitReceipt() {} };
  const store = new RoomStore("ann", outbox, () => {}, collapsesRuns);
  const loader = new MessageLoader({ messages: { listMessages } }, store, new TaskQueue(), { outbox, recent: 50 });
  store.setRoom({ id: key, role: MemberRole.MEMBER, readSeq: 0n, lastSeq: all.at(-1).seq, lastMessage: all.at(-1) });

  const describe = ({ seq, deletedRun }) => (deletedRun ? `${seq}(${deletedRun.count})` : seq);
  return { all, store, loader, requests, window: () => store.get(key).messages.map(describe).join(" ") };
}

test("a run does not count hidden messages, and ends at a thread", async () => {
  const { loader, window } = openRoom("mxx--xxtxmxx");
  await loader.loadEarlier(key);
  assert.equal(window(), "1 2 7(4) 8 9 10 11 12(2)");
});

test("the mirror of an application keeps each deleted message", async () => {
  const { loader, window } = openRoom("mxxxx", false);
  await loader.loadEarlier(key);
  assert.equal(window(), "1 2 3 4 5");
});

test("a very long run takes two places, and many short reads", async () => {
  const { store, loader, requests, window } = openRoom(`m${"x".repeat(100_000)}`);
  for (let reads = 0; !store.get(key).complete; reads++) {
    await loader.loadEarlier(key);
    assert.ok(requests.splice(0).length <= 11 && reads < 20);
  }
  assert.equal(window(), "1 2 100001(100000)");
});

test("a deletion joins two runs, and neither a repeated event nor a reload changes them", async () => {
  const { all, store, loader, window } = openRoom("mxxxmxxxm");
  all[8].replyTo = 5n;
  await loader.loadEarlier(key);

  all[4] = { ...all[4], deleteTime: {} };
  for (const m of [all[4], ...all]) {
    store.changeMessage(m, () => m);
    store.update(key, loader.withNewMessage(store.get(key), m));
    assert.equal(window(), "1 2 8(7) 9");
    assert.ok(store.get(key).quoted.get(5n).deleteTime);
  }

  all[8].replyTo = 0n;
  await loader.reloadWindow(key);
  assert.equal(window(), "1 2 8(7) 9");
});

test("a run is counted again after a part of it has expired", async () => {
  const { all, store, loader, window } = openRoom("xxxxxxm");
  await loader.loadEarlier(key);

  all.splice(0, 2);
  store.setRoom({ ...store.get(key).room, firstSeq: 3n });
  await loader.loadEarlier(key);
  assert.equal(window(), "3 6(4) 7");
});

test("a window that moves over many runs counts each message once", async () => {
  const parts = Array.from({ length: 300 }, (_, i) => "x".repeat((i * i) % 97) + ["m", "-", "t", "mm"][i % 4]);
  const { all, store, loader } = openRoom(parts.join(""));

  for (const [load, end] of Object.entries({ loadEarlier: "complete", loadLater: "current" })) {
    do {
      await loader[load](key);
      const { messages } = store.get(key);
      const counted = messages.reduce((sum, m) => sum + (m.deletedRun ? m.deletedRun.count - 1 : 1), 0);
      assert.equal(counted, all.filter((m) => m.seq >= messages[0].seq && m.seq <= messages.at(-1).seq).length);
      assert.ok(messages.length <= 200);
    } while (!store.get(key)[end]);
  }
});
