import assert from "node:assert/strict";
import { setMaxListeners } from "node:events";
import { test } from "node:test";
import { create } from "@bufbuild/protobuf";
import { timestampFromMs } from "@bufbuild/protobuf/wkt";
import { Code, ConnectError } from "@connectrpc/connect";
import { ChatError, reason, toFailure } from "../client/base/errors.ts";
import { createOperationId, operationTime } from "../client/base/operation.ts";
import { Visibility } from "../client/base/visibility.ts";
import { createMirroredRoom } from "../client/store/mirroredroom.ts";
import { Operation, rejectionOf } from "../client/store/operation.ts";
import { Outbox } from "../client/store/outbox.ts";
import { clearStorage } from "../client/store/storedoperation.ts";
import { TaskQueue } from "../client/store/tasks.ts";
import { ErrorInfoSchema } from "../gen/google/rpc/error_details_pb.ts";
import { OperationOutcome } from "../gen/raftchat/v1/account_pb.ts";
import { MessageSchema } from "../gen/raftchat/v1/message_pb.ts";
import { NotificationSettingsSchema, RoomSchema } from "../gen/raftchat/v1/room_pb.ts";

setMaxListeners(0); // of each signal

const roomId = "r1";
const day = 24 * 3_600_000;
const settle = () => new Promise(setImmediate);
const describe = (request) => JSON.stringify(request, (_, v) => (typeof v === "bigint" ? String(v) : v));
const hash = (request) => describe(Object.entries(request).sort(([a], [b]) => (a < b ? -1 : 1)));

/** deny returns the error of an interceptor of the application. */
function deny() {
  const info = { desc: ErrorInfoSchema, value: { domain: "chat", reason: "HOST_REJECTED" } };
  return toFailure(new ConnectError("denied", Code.PermissionDenied, undefined, [info])).error;
}

/** Cluster has one room of one user, and deduplicates operations as a node does. */
class Cluster {
  messages = [];
  settings = create(NotificationSettingsSchema);
  effects = []; // the operation IDs that have taken effect
  edits = [];
  #operations = new Map();

  #once(request, apply) {
    const id = request.operationId || createOperationId(Date.now());
    if (operationTime(id) < Date.now() - day) throw new ChatError("OPERATION_TOO_OLD", "too old");
    if (!this.#operations.has(id)) {
      this.#operations.set(id, { request: hash(request), result: apply() ?? {} });
      this.effects.push(id);
    }

    const first = this.#operations.get(id);
    if (first.request !== hash(request)) throw new ChatError("OPERATION_MISMATCH", "mismatch");
    return first.result;
  }

  #outcome(id) {
    const known = this.#operations.get(id);
    if (operationTime(id) < Date.now() - day) return { outcome: OperationOutcome.FORGOTTEN };
    if (!known) return { outcome: OperationOutcome.OPEN };
    return known.result ? { outcome: OperationOutcome.DONE, ...known.result } : { outcome: OperationOutcome.CANCELED };
  }

  #change(request, seq, change) {
    return this.#once(request, () => {
      const m = this.messages[Number(seq) - 1];
      this.messages[Number(seq) - 1] = { ...m, ...change(m) };
    });
  }

  get room() {
    return create(RoomSchema, {
      id: roomId,
      lastSeq: BigInt(this.messages.length),
      notificationSettings: this.settings,
    });
  }

  post(text) {
    const seq = BigInt(this.messages.length + 1);
    const createTime = timestampFromMs(Date.now());
    this.messages.push(create(MessageSchema, { roomId, seq, text, sender: "ann", createTime }));
    return { receipt: { roomId, seq, createTime } };
  }

  texts = () => this.messages.filter((m) => !m.deleteTime).map((m) => m.text);

  methods = {
    send: (r) => this.#once(r, () => this.post(r.text)),
    getOperation: ({ id }) => this.#outcome(id),
    cancelOperation: ({ id }) => {
      if (!this.#operations.has(id)) this.#operations.set(id, {});
      return this.#outcome(id);
    },
    updateMessage: (r) =>
      this.#change(r, r.seq, ({ revision }) => {
        if (revision !== r.revision) throw new ChatError("REVISION_CHANGED", "edited");
        this.edits.push(r.text);
        return { text: r.text, revision: revision + 1 };
      }),
    deleteMessages: (r) => this.#change(r, r.seqs[0], () => ({ deleteTime: timestampFromMs(Date.now()) })),
    pinMessage: (r) => this.#change(r, r.seq, () => ({ pinTime: r.remove ? undefined : timestampFromMs(Date.now()) })),
    react: (r) =>
      this.#change(r, r.seq, (m) => ({
        ownReactions: [...m.ownReactions.filter((key) => key !== r.key), ...(r.remove ? [] : [r.key])],
      })),
    updateNotificationSettings: (r) => {
      this.#once(r, () => {
        const fields = NotificationSettingsSchema.fields.filter(({ name }) => r.updateMask.paths.includes(name));
        const changed = fields.map(({ localName }) => [localName, r.notificationSettings[localName]]);
        this.settings = { ...this.settings, ...Object.fromEntries(changed) };
      });
      return { room: this.room };
    },
    getRoom: () => ({ room: this.room }),
    batchGetMessages: (r) => ({ messages: [this.messages[Number(r.seqs[0]) - 1]] }),
  };
}

/** Device has a storage for its tabs. Its calls wait in calls until the test ends them. */
class Device {
  items = new Map();
  storage = {
    keys: () => this.items.keys(),
    getItem: (key) => this.items.get(key),
    setItem: (key, text) => this.items.set(key, text),
    removeItem: (key) => this.items.delete(key),
  };
  calls = [];
  tabs = [];

  constructor(cluster) {
    this.cluster = cluster;
  }

  openTab(storage = this.storage) {
    const { cluster } = this;
    const closed = new AbortController();

    const service = {};
    for (const [name, method] of Object.entries(cluster.methods)) {
      service[name] = (request, { signal }) =>
        new Promise((resolve, reject) => {
          // An aborted call may still reach the cluster.
          signal.addEventListener("abort", () => reject(signal.reason));
          const copy = { ...request };
          if (signal.aborted) reject(signal.reason);
          else this.calls.push({ run: () => method(copy), resolve, reject });
        });
    }

    const newOperationId = () => createOperationId(Date.now());
    const client = { newOperationId, messages: service, rooms: service, accounts: service };
    const o = { user: "ann", storage, signal: closed.signal, visibility: new Visibility() };
    const getRoom = () => ({ ...createMirroredRoom(cluster.room), messages: cluster.messages });
    const listener = { onRoom() {}, onOutgoing() {}, onChanges() {} };
    const outbox = new Outbox({ ...o, ...listener, client, getRoom, tasks: new TaskQueue(closed.signal) });
    outbox.enterCluster("c");
    outbox.adopt();

    const kill = () => {
      closed.abort();
      this.tabs = this.tabs.filter((other) => other !== tab);
    };
    const tab = {
      outbox,
      kill,
      send: (text) => outbox.send(roomId, { text }, {}),
      outgoing: () => outbox.views.outgoing(roomId),
      changes: () => outbox.views.changes,
      failures: () => [...tab.outgoing(), ...tab.changes()].map(({ error }) => reason(error)),
      sync: () => outbox.enterCluster("c"), // as an event of the storage does
    };
    this.tabs.push(tab);
    return tab;
  }

  /** end ends a call, or loses its "request" or its "response". */
  async end(index = 0, lost = "") {
    const [call] = this.calls.splice(index, 1);
    const unknown = new ChatError("UNKNOWN_OUTCOME", "no response");
    try {
      const response = lost === "request" ? undefined : call.run();
      if (lost) call.reject(unknown);
      else call.resolve(response);
    } catch (err) {
      call.reject(lost ? unknown : err);
    }
    await settle();
  }

  /** connect ends all calls, including those that follow. */
  async connect(t) {
    for (let quiet = 0; quiet < 2; quiet++) {
      await settle();
      for (; this.calls.length; quiet = 0) await this.end();
      t.mock.timers.tick(1000);
    }
  }

  /** quit kills all tabs, and loses their calls. */
  quit() {
    for (const tab of this.tabs) tab.kill();
    this.calls = [];
  }
}

function start(t) {
  t.mock.timers.enable({ apis: ["setTimeout", "Date"], now: 1_800_000_000_000 });
  const cluster = new Cluster();
  cluster.post("first");
  return { cluster, device: new Device(cluster) };
}

/** createRandom returns a seeded function whose results are from 0 to n - 1. */
function createRandom(seed) {
  let state = seed * 7919;
  return (n) => {
    state = (state * 48271) % 2147483647;
    return state % n;
  };
}

/**
 * runRandom lets a user act on two devices, while calls are lost, tabs are killed,
 * and tabs miss the events of the storage.
 */
async function runRandom(t, seed) {
  const random = createRandom(seed);
  const cluster = new Cluster();
  cluster.post("first");
  cluster.post("second");
  // Each device has a reaction, a setting and a message of its own, whose last values must win.
  const devices = [
    Object.assign(new Device(cluster), { key: "👍", field: "favorite", value: false, seq: 1n }),
    Object.assign(new Device(cluster), { key: "🎉", field: "level", value: 0, seq: 2n }),
  ];
  for (const d of devices) Object.assign(d, { texts: [], hasReacted: false, edits: [], canceled: new Map() });
  const [favorite] = devices;

  for (let step = 0; step < 160; step++) {
    const d = devices[random(2)];
    const tab = d.tabs[random(3)] ?? d.openTab();
    const action = random(16);
    const waitingEdit = tab.changes().findLast((c) => c.change.kind === "edit" && !c.error);
    if (action < 2) {
      d.texts.push(`${d.field} ${step}`);
      tab.send(d.texts.at(-1));
    } else if (action === 2 && tab.outgoing().length) {
      const m = tab.outgoing().at(-1);
      d.texts = d.texts.filter((text) => text !== m.request.text);
      tab.outbox.discard(m);
    } else if (action === 3) {
      d.hasReacted = !d.hasReacted;
      const { id, result } = tab.outbox.change({ kind: "react", roomId, seq: 1n, key: d.key, remove: !d.hasReacted });
      void result.then((isDone) => assert.ok(!isDone || cluster.effects.includes(id), `seed ${seed}: done too early`));
    } else if (action === 4 && d === favorite) {
      d.value = !d.value;
      tab.sync();
      tab.outbox.change({ kind: "settings", roomId, settings: { favorite: d.value } });
    } else if (action === 5) {
      tab.kill();
    } else if (action === 6) {
      tab.sync();
      const shown = tab.outbox.views.preview({ ...createMirroredRoom(cluster.room), messages: cluster.messages });
      const { revision } = shown.messages[Number(d.seq) - 1];
      d.edits.push(`edit ${d.seq} ${step}`);
      tab.outbox.change({ kind: "edit", roomId, seq: d.seq, revision, text: d.edits.at(-1) });
    } else if (action === 7 && waitingEdit) {
      d.canceled.set(waitingEdit.change.text, waitingEdit.id);
      tab.outbox.dismiss(waitingEdit);
    } else if (action === 8) {
      tab.sync();
    } else if (d.calls.length) {
      await d.end(random(d.calls.length), ["", "", "request", "response"][random(4)]);
    }
    t.mock.timers.tick(random(700));
    await settle();
  }

  for (const d of devices) {
    const tab = d.openTab();
    await d.connect(t);
    checkEdits(d, tab.changes(), `seed ${seed}`);
    for (const failed of tab.changes().filter((c) => c.change.kind === "edit" || c.change.of))
      tab.outbox.dismiss(failed);

    const got = {
      texts: cluster.texts().filter((text) => text.startsWith(d.field)),
      hasReacted: cluster.messages[0].ownReactions.includes(d.key),
      value: cluster.settings[d.field],
      pending: [...tab.changes(), ...tab.outgoing(), ...d.items.keys()],
    };
    assert.deepEqual(
      got,
      { texts: d.texts, hasReacted: d.hasReacted, value: d.value, pending: [] },
      `seed ${seed}: ${describe(got)}, want ${d.texts}`,
    );
    d.quit();
  }
  const all = cluster.messages.map((m) => m.text);
  assert.equal(new Set(all).size, all.length, `seed ${seed}: a message has arrived twice`);
}

/**
 * An edit arrives once and in order, or its user gets the text back. A canceled one
 * does not arrive, or its user learns that it was too late.
 */
function checkEdits({ cluster, edits, canceled }, failures, where) {
  const arrived = cluster.edits.filter((text) => edits.includes(text));
  assert.deepEqual(
    arrived,
    edits.filter((text) => arrived.includes(text)),
    where,
  );

  for (const text of edits) {
    const id = canceled.get(text);
    const isTold = id
      ? failures.some(({ change, error }) => change.id === id && reason(error) === "TOO_LATE")
      : !failures.some(({ change, error }) => change.text === text && error);
    assert.equal(isTold, arrived.includes(text), `${where}: ${text}`);
  }
}

test("each change arrives once and in order, whatever is lost or killed", async (t) => {
  start(t);
  for (let seed = 1; seed <= Number(process.env.SEEDS ?? 20); seed++) await runRandom(t, seed);
});

test("after a day, a deletion is still sent, and a reaction is not", async (t) => {
  const { cluster, device } = start(t);
  cluster.post("my PIN");
  const { outbox } = device.openTab();
  outbox.change({ kind: "react", roomId, seq: 1n, key: "👍" });
  outbox.change({ kind: "react", roomId, seq: 1n, key: "🎉" });
  outbox.change({ kind: "delete", roomId, seq: 2n });
  await settle();
  await device.end(0, "response");
  device.quit();

  t.mock.timers.tick(2 * day);
  const next = device.openTab();
  await device.connect(t);
  assert.deepEqual(cluster.texts(), ["first"]);
  const failures = next.changes().map((c) => [c.change.key, reason(c.error)]);
  assert.deepEqual(failures, [
    ["👍", "UNKNOWN_OUTCOME"],
    ["🎉", "UNKNOWN_OUTCOME"],
  ]);

  for (const failed of next.changes()) next.outbox.dismiss(failed);
  assert.deepEqual(device.openTab().changes(), []);
});

test("a waiting change undoes no newer setting or pin of another device", async (t) => {
  const { cluster, device } = start(t);
  cluster.methods.pinMessage({ seq: 1n });
  cluster.settings = { ...cluster.settings, muteEndTime: timestampFromMs(Date.now() + day) };
  const { outbox } = device.openTab();
  outbox.change({ kind: "settings", roomId, settings: { level: 2 } });
  outbox.change({ kind: "settings", roomId, settings: { muteEndTime: undefined } });
  outbox.change({ kind: "pin", roomId, seq: 1n, remove: true });
  device.quit();

  t.mock.timers.tick(60_000);
  cluster.methods.pinMessage({ seq: 1n });
  cluster.settings = { ...cluster.settings, level: 3, favorite: true };
  const next = device.openTab();
  await device.connect(t);

  const { level, favorite, muteEndTime } = cluster.settings;
  assert.deepEqual([level, favorite, muteEndTime, !!cluster.messages[0].pinTime], [3, true, undefined, true]);
  const reasons = next.changes().map((c) => reason(c.error));
  assert.deepEqual(reasons, ["CHANGED_ELSEWHERE", "CHANGED_ELSEWHERE"]);
});

test("a message that the cluster has forgotten is not sent again, and may have arrived", async (t) => {
  for (const lost of ["request", "response"]) {
    const { cluster, device } = start(t);
    device.openTab().send("hello");
    await device.end(0, lost);
    device.quit();

    t.mock.timers.tick(2 * day);
    const tab = device.openTab();
    await device.connect(t);
    assert.deepEqual([tab.failures(), cluster.messages.length], [["UNKNOWN_OUTCOME"], lost === "request" ? 1 : 2]);
    t.mock.timers.reset();
  }
});

test("what the previous release has stored is sent or shown once, also if the storage is full", async (t) => {
  for (const isFull of [false, true]) {
    const { cluster, device } = start(t);
    const [waiting, failed, withdrawn, ended, ...ids] = Array.from({ length: 8 }, () => createOperationId(Date.now()));
    const request = (operationId, text) => ({ operationId, target: { roomId }, text });
    const message = (id, text) => ({ id, json: JSON.stringify(request(id, text)), time: Date.now() });
    const change = (order, c) => ({ id: ids[order], time: Date.now() - order, order, change: { roomId, ...c } });
    const reaction = { kind: "react", seq: { bigint: "1" }, key: "👍" };

    cluster.methods.send({ operationId: withdrawn, text: "withdrawn" });
    const rejection = { reason: "LIMIT", message: "", metadata: {} };
    const outgoing = [
      { id: ended, time: 0 },
      message(waiting, "old"),
      { ...message(failed, "failed"), rejection },
      null,
    ];
    const changes = [
      change(0, { ...reaction, remove: true }),
      change(1, reaction),
      change(2, { kind: "withdraw", request: request(withdrawn, "withdrawn") }),
      change(3, { ...reaction, key: "🎉" }),
    ];
    device.items.set("chat outgoing ann", JSON.stringify(outgoing));
    device.items.set("chat changes ann", JSON.stringify({ changes, ended: [[ids[3], false]] }));

    const storage = { ...device.storage, ...(isFull && { setItem: assert.fail }) };
    const [, tab] = [device.openTab(storage), device.openTab(storage)];
    await device.connect(t);
    assert.deepEqual([cluster.texts(), cluster.messages[0].ownReactions], [["first", "old"], ["👍"]]);
    assert.deepEqual(tab.failures(), ["LIMIT"]);

    tab.outbox.discard(tab.outgoing()[0]);
    assert.deepEqual([...device.items.keys()], []);
    t.mock.timers.reset();
  }
});

test("a message from before the storage had its key outlasts the page", async (t) => {
  const { cluster, device } = start(t);
  const storage = { keys: () => [], getItem: () => null, setItem() {}, removeItem() {} };
  const tab = device.openTab(storage);
  tab.send("early");
  assert.ok(tab.outbox.isAtRisk);
  Object.assign(storage, device.storage);
  tab.outbox.adopt();
  device.quit();

  device.openTab();
  await device.connect(t);
  assert.deepEqual(cluster.texts(), ["first", "early"]);
});

test("changes are sent although the storage is full, forbidden or corrupt", async (t) => {
  const { cluster, device } = start(t);
  const fail = () => assert.fail("no storage");
  const keys = () => ["chat operation ann x"];
  const storages = [
    { keys, getItem: () => null, setItem: fail, removeItem() {} },
    { keys: fail, getItem: fail, setItem: fail, removeItem: fail },
    { keys, getItem: () => "{", setItem() {}, removeItem() {} },
    { keys, getItem: () => `{"id":"x","changes":[null,{"id":"x"}],"ended":[1]}`, setItem() {}, removeItem() {} },
  ];
  for (const [i, storage] of storages.entries()) {
    const { result } = device.openTab(storage).outbox.change({ kind: "react", roomId, seq: 1n, key: `${i}` });
    await device.connect(t);
    assert.ok(await result);
  }
  assert.deepEqual(cluster.messages[0].ownReactions, ["0", "1", "2", "3"]);
  assert.throws(() => device.openTab({ getItem() {}, setItem() {} }), /keys and removeItem/);
});

test("a waiting message outlasts a page that clears its storage, but not a logout", async (t) => {
  const { cluster, device } = start(t);
  const tab = device.openTab();
  tab.send("kept");
  device.items.clear();
  device.calls = [];
  tab.sync();
  await device.connect(t);
  assert.deepEqual(cluster.texts(), ["first", "kept"]);

  tab.send("secret");
  device.items.set("chat operation anna x", "of another user");
  device.quit();
  clearStorage(device.storage, "ann");
  assert.deepEqual([...device.items.values()], ["of another user"]);
});

test("a delayed request cannot send what the user has seen fail", async (t) => {
  const { cluster, device } = start(t);
  const tab = device.openTab();
  tab.send("hello");
  const [delayed] = device.calls;
  await device.end(0, "request");
  t.mock.timers.tick(1000);
  await settle();
  device.calls.shift().reject(new ChatError("SLOW_DOWN", ""));
  await device.connect(t);

  assert.throws(delayed.run, { reason: "OPERATION_MISMATCH" });
  assert.deepEqual([tab.failures(), cluster.texts()], [["SLOW_DOWN"], ["first"]]);
});

test("the event of an own message waits for its receipt, and for no other", async (t) => {
  for (const [lost, left] of [
    ["response", 0],
    ["request", 1],
  ]) {
    const { device } = start(t);
    const tab = device.openTab();
    tab.send("first"); // the text of another message
    await device.end(0, lost);
    device.calls = [];

    const waited = tab.outbox.awaitReceipt(roomId);
    t.mock.timers.tick(300);
    await settle();
    await device.end();
    await waited;
    assert.equal(tab.outgoing().length, left);
    t.mock.timers.reset();
  }
});

test("an operation keeps its ID until it is rejected, and knows when a cancel is too late", async () => {
  const ids = [];
  const reasons = ["UNKNOWN_OUTCOME", "NO_LEADER", "NAME_TAKEN", "UNKNOWN_OUTCOME"];
  const unary = async (_method, _signal, _timeout, _header, request) => {
    ids.push(request.operationId);
    throw new ChatError(reasons.shift(), "");
  };
  const cancelOperation = async ({ id }) => ids.push(`cancel ${id}`);
  const client = { transport: { unary }, accounts: { cancelOperation }, newOperationId: () => `id${ids.length}` };

  const op = new Operation(client);
  for (let i = 0; i < 4; i++) await assert.rejects(op.rooms.createRoom({ name: "team" }));
  assert.equal(op.cancel(), true);
  assert.deepEqual(ids, ["id0", "id0", "id0", "id3", "cancel id3"]);
  await assert.rejects(op.rooms.createRoom({ name: "other" }), { name: "AbortError" });
  assert.equal(new Operation(client).cancel(), false);
});

test("an operation keeps its ID if a rejection says nothing about a lost attempt", async () => {
  for (const rejection of [new ChatError("RATE_LIMITED", ""), new ChatError("UNAUTHENTICATED", ""), deny()]) {
    const ids = [];
    const unary = async (_method, _signal, _timeout, _header, request) => {
      ids.push(request.operationId);
      throw ids.length === 1 ? new ChatError("UNKNOWN_OUTCOME", "") : rejection;
    };
    const accounts = { cancelOperation: async () => {} };
    const op = new Operation({ transport: { unary }, accounts, newOperationId: () => `id${ids.length}` });
    const attempt = (request) => op.rooms.createRoom(request).catch((err) => err);

    await attempt({});
    const err = await attempt({});
    await attempt({});
    await attempt({ operationId: "own" });
    assert.deepEqual(ids, ["id0", "id0", "id0", "own"]);
    assert.deepEqual([reason(err), rejectionOf(err)], ["UNKNOWN_OUTCOME", rejection.reason]);
    assert.equal(op.cancel(), true);
  }
});

test("a rejected retry says nothing about a message that has arrived", async (t) => {
  for (const [canAsk, want] of [
    [true, []],
    [false, ["UNKNOWN_OUTCOME"]],
  ]) {
    const { cluster, device } = start(t);
    if (!canAsk) cluster.methods.cancelOperation = () => assert.ifError(deny());
    const tab = device.openTab();
    tab.send("hello");
    await device.end(0, "response");
    t.mock.timers.tick(1000);
    await settle();
    device.calls.shift().reject(deny());
    await device.connect(t);
    assert.deepEqual(tab.failures(), want);
    t.mock.timers.reset();
  }
});

test("a withdrawal waits for a node that knows it, and spares a later message with the same text", async (t) => {
  for (const lost of ["request", "response"]) {
    const { cluster, device } = start(t);
    const tab = device.openTab();
    tab.send("again");
    await device.end(0, lost);
    device.calls = [];
    tab.outbox.discard(tab.outgoing()[0]);
    await settle();
    device.calls.shift().reject(new ChatError("UNIMPLEMENTED", ""));
    tab.send("again");
    await device.connect(t);

    assert.deepEqual([cluster.texts(), tab.changes()], [["first", "again"], []]);
    t.mock.timers.reset();
  }
});

test("a waiting mute replaces one that has expired meanwhile", async (t) => {
  const { cluster, device } = start(t);
  cluster.settings = { ...cluster.settings, muteEndTime: timestampFromMs(Date.now() + 60_000) };
  const muteEndTime = timestampFromMs(Date.now() + day);
  device.openTab().outbox.change({ kind: "settings", roomId, settings: { muteEndTime } });
  device.quit();

  t.mock.timers.tick(120_000);
  const { outbox } = device.openTab();
  await device.connect(t);
  assert.deepEqual([outbox.views.changes, cluster.settings.muteEndTime], [[], muteEndTime]);
});

test("an operation that returns to an earlier value makes a new change", async () => {
  const ids = [];
  const unary = async (_method, _signal, _timeout, _header, request) => {
    ids.push(request.operationId);
    return { header: new Headers(), trailer: new Headers(), message: {} };
  };
  const op = new Operation({ transport: { unary }, newOperationId: () => `id${ids.length}` });

  for (const topic of ["A", "B", "A", "A"]) await op.rooms.updateRoom({ roomId, topic });
  assert.deepEqual(ids.splice(0), ["id0", "id1", "id2", "id2"]);

  // A dialog with several steps repeats them all, and a room is created once.
  for (const user of ["ann", "ben", "ann"]) await op.rooms.setRole({ roomId, user });
  for (const name of ["a", "b", "a"]) await op.rooms.createRoom({ name });
  assert.deepEqual(ids, ["id0", "id1", "id0", "id3", "id4", "id3"]);
});

const shownText = (tab, cluster) =>
  tab.outbox.views.preview({ ...createMirroredRoom(cluster.room), messages: cluster.messages }).messages[0].text;

test("a second waiting edit does not replace the edit of another device", async (t) => {
  const { cluster, device } = start(t);
  const tab = device.openTab();
  tab.outbox.change({ kind: "edit", roomId, seq: 1n, revision: 0, text: "A" });
  tab.outbox.change({ kind: "edit", roomId, seq: 1n, revision: 1, text: "B" });
  cluster.methods.updateMessage({ seq: 1n, revision: 0, text: "other device" });
  await device.connect(t);
  assert.deepEqual([cluster.texts(), tab.failures()], [["other device"], ["REVISION_CHANGED", "REVISION_CHANGED"]]);
});

test("a withdrawal that waits for an upgrade delays no deletion", async (t) => {
  const { cluster, device } = start(t);
  cluster.methods.cancelOperation = () => {
    throw new ChatError("UNIMPLEMENTED", "");
  };
  const tab = device.openTab();
  tab.send("oops");
  tab.outbox.discard(tab.outgoing()[0]);
  tab.outbox.change({ kind: "delete", roomId, seq: 1n });
  for (let i = 0; i < 20; i++) {
    await settle();
    if (device.calls.length) await device.end();
    t.mock.timers.tick(1000);
  }
  assert.deepEqual(cluster.texts(), ["oops"]);
  device.quit();
});

test("a canceled ID that an old node cannot explain loses no text", async (t) => {
  const { cluster, device } = start(t);
  const first = device.openTab();
  first.send("hello");
  await settle();
  device.calls.shift().reject(new ChatError("SLOW_DOWN", ""));
  await settle();
  await device.end(0, "response"); // CancelOperation
  device.quit();

  cluster.methods.cancelOperation = () => {
    throw new ChatError("UNIMPLEMENTED", "");
  };
  const next = device.openTab();
  await device.connect(t);
  assert.deepEqual([cluster.texts(), next.outgoing().length], [["first"], 1]);
});

test("a message outlasts a cleared storage, although its node lacks GetOperation", async (t) => {
  const { cluster, device } = start(t);
  cluster.methods.getOperation = () => {
    throw new ChatError("UNIMPLEMENTED", "");
  };
  const tab = device.openTab();
  tab.send("kept");
  device.items.clear();
  device.calls = [];
  tab.sync();
  await device.connect(t);
  assert.deepEqual(cluster.texts(), ["first", "kept"]);
});

test("another tab does not show a canceled edit", async (t) => {
  const { cluster, device } = start(t);
  const [a, b] = [device.openTab(), device.openTab()];
  const edit = a.outbox.change({ kind: "edit", roomId, seq: 1n, revision: 0, text: "999" });
  b.sync();
  a.outbox.dismiss(edit);
  b.outbox.views.forgetPreviews = () => {}; // tab.sync calls it, and an event of the storage does not
  b.sync();
  assert.equal(shownText(b, cluster), "first");
});
