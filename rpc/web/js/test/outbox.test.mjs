import assert from "node:assert/strict";
import { test } from "node:test";
import { create } from "@bufbuild/protobuf";
import { ChatError, detailsOf } from "../client/base/errors.ts";
import { createOperationId } from "../client/base/operation.ts";
import { Visibility } from "../client/base/visibility.ts";
import { Outbox } from "../client/store/outbox.ts";
import { AttachmentSchema } from "../gen/raftchat/v1/message_pb.ts";

const key = "1";
const file = (name) => ({ uri: `device:${name}`, name, size: 100 });
const settle = () => new Promise(setImmediate);

/** createBrowser returns a cluster, and a storage for tabs in fake time. */
function createBrowser(t) {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const items = new Map();
  const storage = { getItem: (k) => items.get(k), setItem: (k, text) => items.set(k, text) };
  const cluster = { files: new Set(), operations: new Map(), received: [], uploads: 0, searchErrors: [] };

  const send = async ({ operationId, text, attachments, mentions }) => {
    const uris = attachments.map((a) => a.uri).join();
    const earlier = cluster.operations.get(operationId);
    if (earlier !== undefined && earlier !== uris) throw new ChatError("OPERATION_MISMATCH", "mismatch");
    if (attachments.some((a) => !cluster.files.has(a.uri))) throw new ChatError("NO_SUCH_FILE", "no such file");

    if (earlier === undefined) cluster.received.push([text, ...mentions, ...attachments.map((a) => a.name)].join(" "));
    cluster.operations.set(operationId, uris);
    return { receipt: {} };
  };

  const listMembers = async () => {
    const reason = cluster.searchErrors.shift();
    if (reason) throw new ChatError(reason, reason);
    return { members: [{ name: "u1" }] };
  };
  const batchGetAccounts = async () => ({ accounts: [{ name: "u1", displayName: "Li Na" }] });

  // An upload of a tab waits until the test calls finish or fail.
  const openTab = (tabStorage = storage) => {
    const tab = { closed: new AbortController(), visibility: new Visibility() };
    const upload = (_, { name, signal }) =>
      new Promise((resolve, reject) => {
        tab.signal = signal;
        tab.fail = (reason, details) => {
          reject(new ChatError(reason, reason, undefined, {}, details));
          return settle();
        };
        tab.finish = () => {
          const uri = `chat-file:${++cluster.uploads}`;
          cluster.files.add(uri);
          resolve(create(AttachmentSchema, { uri, name }));
          return settle();
        };
      });

    const client = {
      newOperationId: () => createOperationId(Date.now()),
      messages: { send },
      rooms: { listMembers },
      accounts: { batchGetAccounts },
    };
    const options = { user: "ann", storage: tabStorage, upload, signal: tab.closed.signal, onChange() {} };
    tab.outbox = new Outbox(client, { ...options, visibility: tab.visibility });
    tab.outbox.restore();
    return tab;
  };
  return { cluster, storage, openTab };
}

test("an upload is retried, also at the next visit, and a later text waits for it", async (t) => {
  const { cluster, openTab } = createBrowser(t);
  const first = openTab();
  first.outbox.send(key, { text: "photos", files: [file("a"), file("b")] });
  first.outbox.send(key, { text: "later" });

  for (const reason of ["NO_LEADER", "BUCKET_UNAVAILABLE", "TRANSFER_STALLED"]) {
    await first.fail(reason);
    assert.ok(first.outbox.get(key)[0].upload.isInterrupted);
    t.mock.timers.tick(15_000);
    await settle();
  }
  await first.finish();
  first.closed.abort();
  assert.ok(first.signal.aborted);

  await openTab().finish();
  assert.deepEqual(cluster.received, ["photos a b", "later"]);
  assert.equal(cluster.uploads, 2);
});

test("an upload that the cluster has lost is repeated", async (t) => {
  const { cluster, openTab } = createBrowser(t);
  const tab = openTab();
  tab.outbox.send(key, { text: "photos", files: [file("a"), file("b")] });
  await tab.finish();
  cluster.files.clear();

  for (let i = 0; i < 3; i++) await tab.finish();
  assert.deepEqual(cluster.received, ["photos a b"]);
});

test("a rejected or cancelled upload lets later messages pass", async (t) => {
  const { cluster, openTab } = createBrowser(t);
  const tab = openTab();
  tab.outbox.send(key, { text: "rejected", files: [file("a")] });
  tab.outbox.send(key, { text: "cancelled", files: [file("b")] });
  tab.outbox.send(key, { text: "later" });

  await tab.fail("QUOTA_EXCEEDED");
  tab.outbox.discard(tab.outbox.get(key)[0]);
  await settle();
  assert.ok(tab.signal.aborted);
  assert.deepEqual(cluster.received, ["later"]);

  tab.outbox.resend(tab.outbox.get(key)[0]);
  await tab.finish();
  assert.deepEqual(cluster.received, ["later", "rejected a"]);
});

test("the details of a rejection remain until the next visit", async (t) => {
  const { openTab } = createBrowser(t);
  const details = { reason: "MUTED", metadata: { until: "noon" }, retryDelay: 2000 };
  const first = openTab();
  first.outbox.send(key, { text: "rejected", files: [file("a")] });
  await first.fail("NOT_ALLOWED", details);
  first.closed.abort();

  assert.deepEqual(detailsOf(openTab().outbox.get(key)[0].error), details);
});

test("two tabs send a message once, and not after one has cancelled it", async (t) => {
  const { cluster, storage, openTab } = createBrowser(t);
  const first = openTab();
  first.outbox.send(key, { text: "once", files: [file("a")] });
  const stale = storage.getItem("chat outgoing ann");
  const tabs = [first, openTab(), openTab({ getItem: () => stale, setItem() {} })];
  for (const tab of tabs) await tab.finish();

  first.outbox.send(key, { text: "cancelled", files: [file("b")] });
  const frozen = openTab();
  first.outbox.discard(first.outbox.get(key)[0]);
  await frozen.finish();

  assert.deepEqual(cluster.received, ["once a"]);
  for (const tab of [...tabs, frozen, openTab()]) assert.deepEqual(tab.outbox.get(key), []);
});

test("a rejected message outlasts the write of another tab, but not the user's decision there", async (t) => {
  const { cluster, storage, openTab } = createBrowser(t);
  const page = new EventTarget();
  globalThis.addEventListener = page.addEventListener.bind(page);
  t.after(() => delete globalThis.addEventListener);
  const { outbox } = openTab();
  const readTexts = () => {
    page.dispatchEvent(new Event("storage"));
    return outbox.get(key).map((m) => m.request.text);
  };

  outbox.addRejected(key, { text: "discarded" }, new ChatError("LIMIT", "limit"));
  storage.setItem("chat outgoing ann", "[]"); // from a tab that has read the storage before
  assert.deepEqual(readTexts(), ["discarded"]);

  outbox.addRejected(key, { text: "new ID" }, new ChatError("LIMIT", "limit"));
  outbox.addRejected(key, { text: "same ID" }, new ChatError("UNKNOWN_OUTCOME", "unknown"));
  const other = openTab().outbox;
  other.discard(other.get(key)[0]);
  for (const m of other.get(key)) other.resend(m);
  await settle();
  assert.deepEqual([readTexts(), cluster.received], [[], ["new ID", "same ID"]]);
});

test("a tab that becomes visible sends the message of a tab that was killed", async (t) => {
  const { cluster, openTab } = createBrowser(t);
  const [killed, other] = [openTab(), openTab()];
  killed.outbox.send(key, { text: "left", files: [file("a")] });
  killed.closed.abort();

  other.visibility.background = true;
  assert.deepEqual(other.outbox.get(key), []);
  other.visibility.background = false;
  await other.finish();
  assert.deepEqual(cluster.received, ["left a"]);
});

test("a lookup of mentions that has failed is retried, or rejects the message", async (t) => {
  const { cluster, openTab } = createBrowser(t);
  const { outbox } = openTab();
  cluster.searchErrors = ["NO_LEADER", "RATE_LIMITED"];
  outbox.send(key, { text: "@Li Na" }, Promise.reject(new Error()));
  await settle();
  assert.deepEqual(cluster.received, []);
  assert.equal(outbox.get(key)[0].error.reason, "RATE_LIMITED");

  outbox.resend(outbox.get(key)[0]);
  await settle();
  assert.deepEqual(cluster.received, ["@Li Na u1"]);
});

test("the next visit looks up the mentions for which a message has waited", async (t) => {
  const { cluster, openTab } = createBrowser(t);
  const first = openTab();
  first.outbox.send(key, { text: "@Kim @Li Na", mentions: ["chosen"] }, new Promise(() => {}));
  first.outbox.send(key, { text: "not @Li Na" });
  first.closed.abort();

  openTab();
  await settle();
  assert.deepEqual(cluster.received, ["@Kim @Li Na chosen u1", "not @Li Na"]);
});

test("the event of another photo does not hide one that is being uploaded", (t) => {
  const tab = createBrowser(t).openTab();
  tab.outbox.send(key, { files: [file("a")] });
  tab.outbox.removeArrived(key, { sender: "ann", text: "", attachments: [{ uri: "chat-file:other" }] });
  assert.equal(tab.outbox.get(key).length, 1);
});
