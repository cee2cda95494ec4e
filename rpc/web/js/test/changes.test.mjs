import assert from "node:assert/strict";
import { setMaxListeners } from "node:events";
import { test } from "node:test";
import { create } from "@bufbuild/protobuf";
import { timestampFromMs } from "@bufbuild/protobuf/wkt";
import { Code, ConnectError } from "@connectrpc/connect";
import { ChatError, reason, toFailure } from "../client/base/errors.ts";
import { createOperationId, operationTime } from "../client/base/operation.ts";
import { Visibility } from "../client/base/visibility.ts";
import { ChangeQueue } from "../client/store/changequeue.ts";
import { createMirroredRoom } from "../client/store/mirroredroom.ts";
import { Operation, rejectionOf } from "../client/store/operation.ts";
import { Outbox } from "../client/store/outbox.ts";
import { TaskQueue } from "../client/store/tasks.ts";
import { ErrorInfoSchema } from "../gen/google/rpc/error_details_pb.ts";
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
    updateAccount: (r) => this.#once(r, () => {}),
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
    listMessages: () => ({ messages: this.messages.filter((m) => !m.isHidden).toReversed() }),
  };
}

/** Device has a storage for its tabs. Its calls wait in calls until the test ends them. */
class Device {
  items = new Map();
  storage = { getItem: (key) => this.items.get(key), setItem: (key, text) => this.items.set(key, text) };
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
    const o = { user: "ann", storage, signal: closed.signal, visibility: new Visibility(), onChange() {} };
    const getRoom = () => ({ ...createMirroredRoom(cluster.room), messages: cluster.messages });
    const queue = new ChangeQueue({ ...o, client, getRoom, onRoom() {}, tasks: new TaskQueue(closed.signal) });
    const outbox = new Outbox(client, { ...o, onWithdraw: (w) => queue.add(w) });
    queue.enterCluster("c");
    outbox.restore();

    const kill = () => {
      closed.abort();
      this.tabs = this.tabs.filter((other) => other !== tab);
    };
    const tab = { queue, outbox, kill };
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

/** runRandom lets a user act on two devices, while calls are lost and tabs are killed. */
async function runRandom(t, seed) {
  const random = createRandom(seed);
  const cluster = new Cluster();
  cluster.post("first");
  // Each device has a reaction and a setting of its own, whose last values must win.
  const devices = [
    Object.assign(new Device(cluster), { key: "👍", field: "favorite", texts: [], hasReacted: false, value: false }),
    Object.assign(new Device(cluster), { key: "🎉", field: "level", texts: [], hasReacted: false, value: 0 }),
  ];
  const [favorite] = devices;

  for (let step = 0; step < 120; step++) {
    const d = devices[random(2)];
    const tab = d.tabs[random(3)] ?? d.openTab();
    const action = random(12);
    if (action < 2) {
      d.texts.push(`${d.field} ${step}`);
      tab.outbox.send(roomId, { text: d.texts.at(-1) });
    } else if (action === 2 && tab.outbox.get(roomId).length) {
      const m = tab.outbox.get(roomId).at(-1);
      d.texts = d.texts.filter((text) => text !== m.request.text);
      tab.outbox.discard(m);
    } else if (action === 3) {
      d.hasReacted = !d.hasReacted;
      const { result } = tab.queue.add({ kind: "react", roomId, seq: 1n, key: d.key, remove: !d.hasReacted });
      const { id } = JSON.parse(d.items.get("chat changes ann")).changes.at(-1);
      void result.then((isDone) => assert.ok(!isDone || cluster.effects.includes(id), `seed ${seed}: done too early`));
    } else if (action === 4 && d === favorite) {
      d.value = !d.value;
      tab.queue.add({ kind: "settings", roomId, settings: { favorite: d.value } });
    } else if (action === 5) {
      tab.kill();
    } else if (d.calls.length) {
      await d.end(random(d.calls.length), ["", "", "request", "response"][random(4)]);
    }
    t.mock.timers.tick(random(700));
    await settle();
  }

  for (const d of devices) {
    const tab = d.openTab();
    await d.connect(t);
    const got = {
      texts: cluster.texts().filter((text) => text.startsWith(d.field)),
      hasReacted: cluster.messages[0].ownReactions.includes(d.key),
      value: cluster.settings[d.field],
      pending: [...tab.queue.list, ...tab.outbox.get(roomId)],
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

test("each change arrives once and in order, whatever is lost or killed", async (t) => {
  start(t);
  for (let seed = 1; seed <= Number(process.env.SEEDS ?? 20); seed++) await runRandom(t, seed);
});

test("after a day, a deletion is still sent, and a reaction is looked up", async (t) => {
  const { cluster, device } = start(t);
  cluster.post("my PIN");
  const { queue } = device.openTab();
  queue.add({ kind: "react", roomId, seq: 1n, key: "👍" });
  queue.add({ kind: "react", roomId, seq: 1n, key: "🎉" });
  queue.add({ kind: "delete", roomId, seq: 2n });
  await settle();
  await device.end(0, "response");
  device.quit();

  t.mock.timers.tick(2 * day);
  const next = device.openTab();
  await device.connect(t);
  assert.deepEqual(cluster.texts(), ["first"]);
  const failures = next.queue.list.map((c) => [c.change.key, reason(c.error)]);
  assert.deepEqual(failures, [["🎉", "OPERATION_TOO_OLD"]]);

  next.queue.dismiss(next.queue.list[0]);
  assert.deepEqual(device.openTab().queue.list, []);
});

test("a waiting change undoes no newer setting or pin of another device", async (t) => {
  const { cluster, device } = start(t);
  cluster.methods.pinMessage({ seq: 1n });
  cluster.settings = { ...cluster.settings, muteEndTime: timestampFromMs(Date.now() + day) };
  const { queue } = device.openTab();
  queue.add({ kind: "settings", roomId, settings: { level: 2 } });
  queue.add({ kind: "settings", roomId, settings: { muteEndTime: undefined } });
  queue.add({ kind: "pin", roomId, seq: 1n, remove: true });
  device.quit();

  t.mock.timers.tick(60_000);
  cluster.methods.pinMessage({ seq: 1n });
  cluster.settings = { ...cluster.settings, level: 3, favorite: true };
  const next = device.openTab();
  await device.connect(t);

  const { level, favorite, muteEndTime } = cluster.settings;
  assert.deepEqual([level, favorite, muteEndTime, !!cluster.messages[0].pinTime], [3, true, undefined, true]);
  const reasons = next.queue.list.map((c) => reason(c.error));
  assert.deepEqual(reasons, ["CHANGED_ELSEWHERE", "CHANGED_ELSEWHERE"]);
});

test("a message whose response was lost yesterday is looked up", async (t) => {
  for (const [lost, isDeleted, want] of [
    ["response", false, []],
    ["response", true, ["UNKNOWN_OUTCOME"]],
    ["request", false, ["OPERATION_TOO_OLD"]],
  ]) {
    const { cluster, device } = start(t);
    device.openTab().outbox.send(roomId, { text: "hello" });
    await device.end(0, lost);
    device.quit();
    if (isDeleted) cluster.methods.deleteMessages({ seqs: [2n] });

    t.mock.timers.tick(2 * day);
    const { outbox } = device.openTab();
    await device.connect(t);
    const reasons = outbox.get(roomId).map((m) => reason(m.error));
    assert.deepEqual(reasons, want);
    t.mock.timers.reset();
  }
});

test("a message that the previous release has stored is sent once", async (t) => {
  const { cluster, device } = start(t);
  const id = createOperationId(Date.now());
  const json = JSON.stringify({ operationId: id, target: { roomId }, text: "old" });
  device.items.set("chat outgoing ann", JSON.stringify([{ id, json, time: Date.now(), isLeft: true }]));
  device.openTab();
  device.openTab();
  await device.connect(t);
  assert.deepEqual(cluster.texts(), ["first", "old"]);
});

test("a message from before the storage had its key outlasts the page", async (t) => {
  const { cluster, device } = start(t);
  const storage = { getItem: () => null, setItem() {} };
  const { outbox } = device.openTab(storage);
  outbox.send(roomId, { text: "early" });
  Object.assign(storage, device.storage);
  outbox.enterCluster("c");
  device.quit();

  device.openTab();
  await device.connect(t);
  assert.deepEqual(cluster.texts(), ["first", "early"]);
});

test("changes are sent although the storage is full, forbidden or corrupt", async (t) => {
  const { cluster, device } = start(t);
  const fail = () => assert.fail("no storage");
  const storages = [
    { getItem: () => null, setItem: fail },
    { getItem: fail, setItem: fail },
    { getItem: () => "{", setItem() {} },
    { getItem: () => `{"changes":[null,{"id":"x"}],"ended":[1]}`, setItem() {} },
  ];
  for (const [i, storage] of storages.entries()) {
    const { result } = device.openTab(storage).queue.add({ kind: "react", roomId, seq: 1n, key: `${i}` });
    await device.connect(t);
    assert.ok(await result);
  }
  assert.deepEqual(cluster.messages[0].ownReactions, ["0", "1", "2", "3"]);
});

test("an operation keeps its ID until it is rejected, and knows when a cancel is too late", async () => {
  const ids = [];
  const reasons = ["UNKNOWN_OUTCOME", "NO_LEADER", "NAME_TAKEN", "UNKNOWN_OUTCOME"];
  const unary = async (_method, _signal, _timeout, _header, request) => {
    ids.push(request.operationId);
    throw new ChatError(reasons.shift(), "");
  };
  const client = { transport: { unary }, newOperationId: () => `id${ids.length}` };

  const op = new Operation(client);
  for (let i = 0; i < 4; i++) await assert.rejects(op.rooms.createRoom({ name: "team" }));
  assert.deepEqual(ids, ["id0", "id0", "id0", "id3"]);
  assert.equal(op.cancel(), true);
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
    const op = new Operation({ transport: { unary }, newOperationId: () => `id${ids.length}` });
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

test("a lookup is misled neither by a changed text nor by a message with other data", async (t) => {
  for (const [draft, lost] of [
    [{ text: "card 4111" }, "response"],
    [{ text: "Offer", data: `{"price":5}` }, "request"],
  ]) {
    const { cluster, device } = start(t);
    device.openTab().outbox.send(roomId, draft);
    t.mock.timers.tick(100);
    await device.end(0, lost);
    device.quit();
    if (lost === "response") cluster.messages[1].text = "card [removed]";
    else cluster.post("Offer");

    t.mock.timers.tick(2 * day);
    const { outbox } = device.openTab();
    await device.connect(t);
    const reasons = outbox.get(roomId).map((m) => reason(m.error));
    assert.deepEqual(reasons, ["UNKNOWN_OUTCOME"]);
    t.mock.timers.reset();
  }
});

test("a message is looked up if the application denies its retry", async (t) => {
  const { device } = start(t);
  const { outbox } = device.openTab();
  outbox.send(roomId, { text: "hello" });
  await device.end(0, "response");
  device.calls.shift().reject(deny());
  await device.connect(t);
  assert.deepEqual(outbox.get(roomId), []);
});

test("two tabs stop writing after an old failure is dismissed", async (t) => {
  const { device } = start(t);
  const [a, b] = [device.openTab().queue, device.openTab().queue];
  a.add({ kind: "react", roomId, seq: 1n, key: "👍" });
  await settle();
  device.calls.shift().reject(new ChatError("LIMIT", "too many reactions"));
  await settle();
  for (let i = 0; i < 110; i++) {
    t.mock.timers.tick(1);
    a.add({ kind: "pin", roomId, seq: 1n });
  }
  await device.connect(t);

  // In a browser, each write makes the other tab read the journal.
  b.enterCluster("c");
  a.dismiss(a.list[0]);
  b.enterCluster("c");
  const setItem = t.mock.method(device.storage, "setItem");
  for (const queue of [a, b, a, b]) queue.enterCluster("c");
  assert.equal(setItem.mock.callCount(), 0);
  assert.deepEqual([a.list, b.list], [[], []]);
});

test("a message is withdrawn although the application denies UpdateAccount", async (t) => {
  for (const lost of ["request", "response"]) {
    for (const rejection of [new ChatError("NOT_ALLOWED", "no profiles"), deny()]) {
      const { cluster, device } = start(t);
      cluster.methods.updateAccount = () => {
        throw rejection;
      };
      const { outbox, queue } = device.openTab();
      outbox.send(roomId, { text: "wrong room" });
      await device.end(0, lost);
      device.calls = [];
      outbox.discard(outbox.get(roomId)[0]);
      await device.connect(t);

      assert.deepEqual([cluster.texts(), queue.list], [["first"], []]);
      assert.equal(cluster.messages.length, lost === "request" ? 1 : 2);
      t.mock.timers.reset();
    }
  }
});

test("a withdrawal without UpdateAccount spares a later message with the same text", async (t) => {
  const { cluster, device } = start(t);
  cluster.methods.updateAccount = () => {
    throw deny();
  };
  const { outbox } = device.openTab();
  outbox.send(roomId, { text: "again" });
  device.calls = [];
  outbox.discard(outbox.get(roomId)[0]);
  outbox.send(roomId, { text: "again" });
  await device.connect(t);

  assert.deepEqual(cluster.texts(), ["first", "again"]);
});

test("a waiting mute replaces one that has expired meanwhile", async (t) => {
  const { cluster, device } = start(t);
  cluster.settings = { ...cluster.settings, muteEndTime: timestampFromMs(Date.now() + 60_000) };
  const muteEndTime = timestampFromMs(Date.now() + day);
  device.openTab().queue.add({ kind: "settings", roomId, settings: { muteEndTime } });
  device.quit();

  t.mock.timers.tick(120_000);
  const { queue } = device.openTab();
  await device.connect(t);
  assert.deepEqual([queue.list, cluster.settings.muteEndTime], [[], muteEndTime]);
});

test("a message that was hidden before its lookup is not reported as not sent", async (t) => {
  for (const hasLater of [false, true]) {
    const { cluster, device } = start(t);
    t.mock.timers.tick(60_000);
    device.openTab().outbox.send(roomId, { text: "hello" });
    await device.end(0, "response");
    device.quit();
    cluster.messages[1].isHidden = true;
    if (hasLater) cluster.post("from ben");
    if (hasLater) cluster.messages[2].sender = "ben";

    t.mock.timers.tick(2 * day);
    const { outbox } = device.openTab();
    await device.connect(t);
    const reasons = outbox.get(roomId).map((m) => reason(m.error));
    assert.deepEqual(reasons, ["UNKNOWN_OUTCOME"]);
    t.mock.timers.reset();
  }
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
