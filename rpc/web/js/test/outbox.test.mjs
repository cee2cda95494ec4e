import assert from "node:assert/strict";
import { test } from "node:test";
import { create } from "@bufbuild/protobuf";
import { ChatError, detailsOf } from "../client/base/errors.ts";
import { createOperationId } from "../client/base/operation.ts";
import { Visibility } from "../client/base/visibility.ts";
import { Outbox } from "../client/store/outbox.ts";
import { OperationOutcome } from "../gen/raftchat/v1/account_pb.ts";
import { AttachmentSchema } from "../gen/raftchat/v1/message_pb.ts";

const key = "1";
const file = (name) => ({ uri: `device:${name}`, name, size: 100 });
const settle = () => new Promise(setImmediate);

const toStorage = (items) => ({
  keys: () => items.keys(),
  getItem: (name) => items.get(name),
  setItem: (name, text) => items.set(name, text),
  removeItem: (name) => items.delete(name),
});

/** createBrowser returns a cluster, and a storage for tabs in fake time. */
function createBrowser(t) {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const items = new Map();
  const storage = toStorage(items);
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

  const getOperation = async ({ id }) => {
    const known = cluster.operations.get(id);
    if (known === undefined) return { outcome: OperationOutcome.OPEN };
    return { outcome: known === "canceled" ? OperationOutcome.CANCELED : OperationOutcome.DONE };
  };
  const cancelOperation = ({ id }) => {
    if (!cluster.operations.has(id)) cluster.operations.set(id, "canceled");
    return getOperation({ id });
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
      accounts: { batchGetAccounts, getOperation, cancelOperation },
    };
    const options = { client, user: "ann", storage: tabStorage, upload, signal: tab.closed.signal };
    const listener = { getRoom() {}, onOutgoing() {}, onChanges() {} };
    tab.outbox = new Outbox({ ...options, ...listener, visibility: tab.visibility });
    tab.outbox.enterCluster("c");
    tab.outbox.adopt();
    tab.send = (draft, lookup) => tab.outbox.send(key, draft, { lookup });
    tab.outgoing = () => tab.outbox.views.outgoing(key);
    return tab;
  };
  return { cluster, items, openTab };
}

test("an upload is retried, also at the next visit, and a later text waits for it", async (t) => {
  const { cluster, openTab } = createBrowser(t);
  const first = openTab();
  first.send({ text: "photos", files: [file("a"), file("b")] });
  first.send({ text: "later" });

  for (const reason of ["NO_LEADER", "BUCKET_UNAVAILABLE", "TRANSFER_STALLED"]) {
    await first.fail(reason);
    assert.ok(first.outgoing()[0].upload.isInterrupted);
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
  tab.send({ text: "photos", files: [file("a"), file("b")] });
  await tab.finish();
  cluster.files.clear();

  for (let i = 0; i < 3; i++) await tab.finish();
  assert.deepEqual(cluster.received, ["photos a b"]);
});

test("a rejected or cancelled upload lets later messages pass", async (t) => {
  const { cluster, openTab } = createBrowser(t);
  const tab = openTab();
  tab.send({ text: "rejected", files: [file("a")] });
  tab.send({ text: "cancelled", files: [file("b")] });
  tab.send({ text: "later" });

  await tab.fail("QUOTA_EXCEEDED");
  tab.outbox.discard(tab.outgoing()[1]);
  await settle();
  assert.ok(tab.signal.aborted);
  assert.deepEqual(cluster.received, ["later"]);

  tab.outbox.resend(tab.outgoing()[0]);
  await tab.finish();
  assert.deepEqual(cluster.received, ["later", "rejected a"]);
});

test("the details of a rejection remain until the next visit", async (t) => {
  const { openTab } = createBrowser(t);
  const details = { reason: "MUTED", metadata: { until: "noon" }, retryDelay: 2000 };
  const first = openTab();
  first.send({ text: "rejected", files: [file("a")] });
  await first.fail("NOT_ALLOWED", details);
  first.closed.abort();

  assert.deepEqual(detailsOf(openTab().outgoing()[0].error), details);
});

test("two tabs send a message once, and not after one has cancelled it", async (t) => {
  const { cluster, items, openTab } = createBrowser(t);
  const first = openTab();
  first.send({ text: "once", files: [file("a")] });
  const tabs = [first, openTab(), openTab(toStorage(new Map(items)))];
  for (const tab of tabs) await tab.finish();

  first.send({ text: "cancelled", files: [file("b")] });
  const frozen = openTab();
  first.outbox.discard(first.outgoing()[0]);
  await frozen.finish();

  assert.deepEqual(cluster.received, ["once a"]);
  for (const tab of tabs) tab.outbox.adopt();
  await settle();
  for (const tab of [...tabs, frozen, openTab()]) assert.deepEqual(tab.outgoing(), []);
});

test("a rejected message ends in all tabs with the user's decision in one", async (t) => {
  const { cluster, openTab } = createBrowser(t);
  const page = new EventTarget();
  globalThis.addEventListener = page.addEventListener.bind(page);
  t.after(() => delete globalThis.addEventListener);
  const [first, other] = [openTab(), openTab()];

  const reasons = { discarded: "LIMIT", "new ID": "LIMIT", "same ID": "UNKNOWN_OUTCOME" };
  for (const [text, r] of Object.entries(reasons)) first.outbox.send(key, { text }, { error: new ChatError(r, r) });
  page.dispatchEvent(new Event("storage"));
  const ids = other.outgoing().map((m) => m.request.operationId);
  other.outbox.discard(other.outgoing()[0]);
  for (const m of other.outgoing()) other.outbox.resend(m);
  await settle();

  page.dispatchEvent(new Event("storage"));
  await settle();
  assert.deepEqual([first.outgoing(), cluster.received.sort()], [[], ["new ID", "same ID"]]);
  assert.deepEqual(
    ids.map((id) => cluster.operations.has(id)),
    [false, false, true],
  );
});

test("a tab that lacks a file does not keep its owner from sending it", async (t) => {
  const { cluster, openTab } = createBrowser(t);
  const owner = openTab();
  owner.send({ text: "photo", files: [file("a")] });
  const other = openTab();
  await other.fail("");
  assert.ok(other.outgoing()[0].error);

  await owner.finish();
  assert.deepEqual(cluster.received, ["photo a"]);
});

test("a tab that becomes visible sends the message of a tab that was killed", async (t) => {
  const { cluster, openTab } = createBrowser(t);
  const [killed, other] = [openTab(), openTab()];
  killed.send({ text: "left", files: [file("a")] });
  killed.closed.abort();

  other.visibility.background = true;
  assert.deepEqual(other.outgoing(), []);
  other.visibility.background = false;
  await other.finish();
  assert.deepEqual(cluster.received, ["left a"]);
});

test("a lookup of mentions that has failed is retried, or rejects the message", async (t) => {
  const { cluster, openTab } = createBrowser(t);
  const tab = openTab();
  const { outbox } = tab;
  cluster.searchErrors = ["NO_LEADER", "RATE_LIMITED"];
  tab.send({ text: "@Li Na" }, Promise.reject(new Error()));
  await settle();
  t.mock.timers.tick(1000);
  await settle();
  assert.deepEqual(cluster.received, []);
  assert.equal(tab.outgoing()[0].error.reason, "RATE_LIMITED");

  outbox.resend(tab.outgoing()[0]);
  await settle();
  assert.deepEqual(cluster.received, ["@Li Na u1"]);
});

test("the next visit looks up the mentions for which a message has waited", async (t) => {
  const { cluster, openTab } = createBrowser(t);
  const first = openTab();
  first.send({ text: "@Kim @Li Na", mentions: ["chosen"] }, new Promise(() => {}));
  first.send({ text: "not @Li Na" });
  first.closed.abort();

  openTab();
  await settle();
  assert.deepEqual(cluster.received, ["@Kim @Li Na chosen u1", "not @Li Na"]);
});
