import assert from "node:assert/strict";
import { test } from "node:test";
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { Client } from "../client/api/client.ts";
import { ErrorInfoSchema } from "../gen/google/rpc/error_details_pb.ts";
import { SubscribeResponseSchema } from "../gen/raftchat/v1/event_pb.ts";
import { SocketRequestSchema, SocketResponseSchema } from "../gen/raftchat/v1/socket_pb.ts";

/** The milliseconds that a node needs for each kind of work. */
const costs = { socketCalls: 100, httpCalls: 200, streams: 200, polls: 200, sockets: 300 };
const noLoad = { socketCalls: 0, httpCalls: 0, streams: 0, polls: 0, sockets: 0 };

const heartbeat = create(SubscribeResponseSchema, { cursor: "c" });
const envelope = (flags, bytes) => Uint8Array.of(flags, 0, 0, 0, bytes.length, ...bytes);
const httpHeartbeat = envelope(0, toBinary(SubscribeResponseSchema, heartbeat));
const endOfPoll = envelope(2, new TextEncoder().encode('{"error":{"code":"deadline_exceeded"}}'));

const delay = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
const never = () => new Promise(() => {});
const send = (client) => client.messages.send({ text: "hello" });

/**
 * SlowNode has a limited capacity. It does one thing at a time, in the order of
 * arrival, and also finishes work whose client has given up.
 */
class SlowNode {
  openSockets = new Set();
  frame = heartbeat; // on sockets
  failure; // of each call on a socket
  #busyUntil = 0;
  #pauseEnd = 0;

  constructor(cluster) {
    this.cluster = cluster;
  }

  get backlog() {
    return Math.max(this.#busyUntil - Date.now(), 0);
  }

  enqueue(ms) {
    this.#busyUntil = Date.now() + this.backlog + ms;
  }

  /** pause stops the work and the heartbeats of the node. */
  pause(ms) {
    this.enqueue(ms);
    this.#pauseEnd = Date.now() + ms;
  }

  /** work waits until the node has done its backlog, and then work of a kind. */
  async work(kind) {
    this.cluster.load[kind]++;
    this.enqueue(costs[kind]);
    await delay(this.backlog);
    await this.resumed();
  }

  /** beat calls f now and every five seconds, until f returns false. */
  async beat(f) {
    while (f()) {
      await delay(5_000);
      await this.resumed();
    }
  }

  async resumed() {
    if (Date.now() < this.#pauseEnd) await delay(this.#pauseEnd - Date.now());
  }
}

/** FakeSocket is a WebSocket to a SlowNode. */
class FakeSocket {
  [Symbol.toStringTag] = "WebSocket";
  readyState = 0;
  #pending = new Set(); // IDs of requests
  #node;

  constructor(node) {
    this.#node = node;
    const fault = node.cluster.faults.handshake ?? node.cluster.faults.network;
    (fault?.() ?? node.work("sockets")).then(
      () => this.#open(),
      () => this.onerror(),
    );
  }

  #open() {
    if (this.readyState !== 0) return;
    this.readyState = 1;
    this.#node.openSockets.add(this);
    this.onopen();
  }

  close() {
    this.readyState = 3;
    this.#node.openSockets.delete(this);
  }

  async send(bytes) {
    if (this.#node.cluster.faults.swallows) return;

    const { id, method, cancel } = fromBinary(SocketRequestSchema, bytes);
    if (cancel) return this.#finish(id, { case: "failure", value: { code: 1 } });

    this.#pending.add(id);
    const isStream = method.endsWith("/Subscribe");
    await this.#node.work(isStream ? "streams" : "socketCalls");
    if (isStream) this.#node.beat(() => this.#respond(id, { case: "frame", value: this.#node.frame }));
    else if (this.#node.failure) await this.#finish(id, { case: "failure", value: this.#node.failure });
    else await this.#finish(id, { case: "response", value: new Uint8Array() });
  }

  async #finish(id, kind) {
    await this.#node.resumed();
    this.#respond(id, kind);
    this.#pending.delete(id);
  }

  /** #respond returns false if the request has ended. */
  #respond(id, kind) {
    if (this.readyState !== 1 || !this.#pending.has(id) || this.#node.cluster.faults.network) return false;
    this.onmessage({ data: toBinary(SocketResponseSchema, create(SocketResponseSchema, { id, kind })) });
    return true;
  }
}

/** Cluster provides SlowNodes through the global WebSocket and fetch, in fake time. */
class Cluster {
  load = { ...noLoad };
  window = new EventTarget();

  /**
   * The functions network and handshake replace the response to each new
   * connection, or to each new socket. With buffers, a proxy holds streams back,
   * and with swallows, it drops the messages of sockets.
   */
  faults = {};

  constructor(t, size) {
    this.t = t;
    this.nodes = Array.from({ length: size }, () => new SlowNode(this));

    t.mock.timers.enable({ apis: ["setTimeout", "setInterval", "Date"], now: 1e12 });
    // The function of the runtime ignores the fake time.
    this.#replace(AbortSignal, "timeout", (ms) => {
      const timeout = new AbortController();
      setTimeout(() => timeout.abort(), ms);
      return timeout.signal;
    });

    let seed = 1;
    this.#replace(Math, "random", () => {
      seed = (seed * 48_271) % 2_147_483_647;
      return seed / 2_147_483_647;
    });

    const nodeOf = (url) => this.nodes[/node(\d)/.exec(url)[1]];
    this.#replace(globalThis, "fetch", (url, init) => this.#serve(nodeOf(url), url, init));
    this.#replace(
      globalThis,
      "WebSocket",
      class extends FakeSocket {
        constructor(url) {
          super(nodeOf(url));
        }
      },
    );
  }

  #replace(object, name, value) {
    const old = object[name];
    object[name] = value;
    this.t.after(() => (object[name] = old));
  }

  /** listenToWindow lets the clients receive the events of this.window. */
  listenToWindow() {
    this.#replace(globalThis, "addEventListener", (...args) => this.window.addEventListener(...args));
    this.#replace(globalThis, "removeEventListener", (...args) => this.window.removeEventListener(...args));
  }

  async #serve(node, url, { headers, signal }) {
    if (this.faults.network) return this.faults.network();
    if (!url.endsWith("/Subscribe")) {
      await node.work("httpCalls");
      return new Response("", { headers: { "Content-Type": "application/proto" } });
    }

    const pollTime = Number(headers.get("Connect-Timeout-Ms"));
    await node.work(pollTime ? "polls" : "streams");
    if (this.faults.buffers) await (pollTime ? delay(pollTime) : never());

    const start = (body) => {
      const write = (bytes) => {
        if (!signal.aborted) body.enqueue(bytes);
        return !signal.aborted;
      };
      node.beat(() => write(httpHeartbeat));
      if (pollTime) setTimeout(() => write(endOfPoll), this.faults.buffers ? 0 : pollTime);
    };
    return new Response(new ReadableStream({ start }), { headers: { "Content-Type": "application/connect+proto" } });
  }

  /** takeLoad returns what the clients have asked of the nodes since its last call. */
  takeLoad() {
    const { load } = this;
    this.load = { ...noLoad };
    return load;
  }

  /** openPage returns a client that reads events. Its field isLive follows onLive. */
  openPage() {
    const endpoints = this.nodes.map((_, i) => `https://node${i}.example/chat`);
    const page = new Client({ endpoints, token: "chs_token" });
    page.events({ onLive: (live) => (page.isLive = live) }).next(); // The nodes have no events.
    return page;
  }

  /** openLivePage returns a live page, and the node that has its socket. */
  async openLivePage() {
    const page = this.openPage();
    await this.until(() => page.isLive);
    this.takeLoad();
    return { page, node: this.nodes.find((n) => n.openSockets.size) };
  }

  /** until advances the time until a condition holds, and returns the milliseconds. */
  async until(condition) {
    const start = Date.now();
    for (;;) {
      await new Promise(setImmediate);
      if (condition()) return Date.now() - start;
      assert.ok(Date.now() - start < 300_000, `still waiting for ${condition}`);
      this.t.mock.timers.tick(50);
    }
  }

  async advance(ms) {
    const end = Date.now() + ms;
    await this.until(() => Date.now() >= end);
  }

  /** finish advances the time until a call has succeeded, and returns the milliseconds. */
  async finish(call) {
    let isDone = false;
    call.catch(() => {}).then(() => (isDone = true));
    const time = await this.until(() => isDone);
    await call;
    return time;
  }

  /** sendSlowly makes a send wait for a backlog at each node. */
  async sendSlowly(page, backlog) {
    for (const node of this.nodes) node.enqueue(backlog);
    await this.finish(send(page));
  }

  /** signalArrives sends a signal, and reports whether it has reached a node. */
  async signalArrives(page) {
    this.takeLoad();
    await this.finish(page.sendSignal({ name: "typing" }));
    return this.takeLoad().socketCalls === 1;
  }
}

// Three nodes can serve 30 sends a second, and the crowd usually needs 5.
// After a fault, the retries of the crowd must not keep the nodes busy.
for (const [fault, pause, burst] of [
  ["pause", 10_000, 1],
  ["burst", 0, 10],
]) {
  test(`the backlog drains after a ${fault}`, async (t) => {
    const cluster = new Cluster(t, 3);
    const pages = [];
    while (pages.length < 20) pages.push((await cluster.openLivePage()).page);

    let sent = 0;
    let failed = 0;
    const write = async (factor, ms) => {
      for (const end = Date.now() + ms; Date.now() < end; await cluster.advance(200)) {
        for (let i = 0; i < factor; i++) send(pages[sent++ % pages.length]).catch(() => failed++);
      }
    };

    for (const node of cluster.nodes) node.pause(pause);
    await write(burst, 10_000);
    await write(1, 60_000);

    const load = cluster.takeLoad();
    const backlog = Math.max(...cluster.nodes.map((node) => node.backlog));
    t.diagnostic(JSON.stringify({ sent, failed, backlog, ...load }));
    assert.ok(backlog < 1_000, `a node has a backlog of ${backlog} ms`);
    assert.equal(failed, 0);
    assert.ok(pages.every((page) => page.isLive));
    assert.ok(load.socketCalls + load.httpCalls < 2 * sent, "too many attempts");
    assert.ok(load.httpCalls < sent, "too many calls over HTTP");
    assert.ok(load.sockets <= 4 * pages.length, "too many sockets");
    assert.ok(load.polls <= pages.length, "too many polls");
  });
}

test("signals are dropped until a fast response, or for ten seconds", async (t) => {
  const cluster = new Cluster(t, 1);
  const { page } = await cluster.openLivePage();
  assert.ok(await cluster.signalArrives(page));

  await cluster.sendSlowly(page, 1_500);
  assert.ok(!(await cluster.signalArrives(page)));
  await cluster.finish(send(page));
  assert.ok(await cluster.signalArrives(page), "after a fast response");

  await cluster.sendSlowly(page, 1_500);
  await cluster.advance(9_000);
  assert.ok(!(await cluster.signalArrives(page)));
  await cluster.advance(1_000);
  assert.ok(await cluster.signalArrives(page), "after ten seconds");
});

test("a node that freezes directly after an overload is left within 8 s", async (t) => {
  const cluster = new Cluster(t, 3);
  const { page, node } = await cluster.openLivePage();
  for (const backlog of [1_000, 4_000, 10_000]) await cluster.sendSlowly(page, backlog);
  assert.deepEqual(cluster.takeLoad(), { ...noLoad, socketCalls: 3 });

  node.pause(1e6);
  const hasMoved = () => page.isLive && !node.openSockets.size;
  const time = (await cluster.finish(send(page))) + (await cluster.until(hasMoved));
  assert.ok(time <= 8_000, `the failover took ${time} ms`);
});

test("one slow search teaches nothing", async (t) => {
  const cluster = new Cluster(t, 2);
  const { page, node } = await cluster.openLivePage();
  const search = () => {
    node.enqueue(1_700);
    return cluster.finish(page.messages.searchMessages({ words: "word" }));
  };

  await search();
  assert.ok(await cluster.signalArrives(page));

  await search();
  node.pause(1e6);
  const time = await cluster.finish(send(page));
  assert.ok(time < 3_000, `the send took ${time} ms`);
});

test("an error that has waited for a frozen leader teaches nothing", async (t) => {
  const cluster = new Cluster(t, 3);
  const endpoints = cluster.nodes.map((_, i) => `https://node${i}.example/chat`);
  const client = new Client({ endpoints, token: "chs_token" });

  const info = toBinary(ErrorInfoSchema, create(ErrorInfoSchema, { domain: "chat", reason: "NO_LEADER" }));
  const details = [{ type: "google.rpc.ErrorInfo", value: Buffer.from(info).toString("base64") }];
  const follower = async () => {
    cluster.faults.network = frozenLeader;
    await delay(1_200);
    return Response.json({ code: "unavailable", details }, { status: 503 });
  };
  const frozenLeader = () => {
    cluster.faults = {};
    return never();
  };

  cluster.faults.network = follower;
  const time = await cluster.finish(send(client));
  assert.ok(time < 4_000, `the send took ${time} ms`);
});

test("the backoff has a cap and jitter, and a success ends it", async (t) => {
  const cluster = new Cluster(t, 1);
  const page = new Client({ endpoints: ["https://node0.example/chat"], token: "chs_token" });

  /** backoffs returns the pauses of a send whose first attempts fail. */
  const backoffs = async (failures) => {
    const times = [];
    cluster.faults.network = async () => {
      times.push(Date.now());
      if (times.length <= failures) throw new TypeError("connection refused");
      return new Response("", { headers: { "Content-Type": "application/proto" } });
    };
    await cluster.finish(page.messages.send({ text: "hello" }, { timeoutMs: 300_000 }));
    return times.slice(1).map((time, i) => time - times[i]);
  };

  const late = (await backoffs(40)).slice(20);
  assert.ok(Math.min(...late) >= 2_500, `no growth: ${late}`);
  assert.ok(Math.max(...late) <= 5_000, `no cap: ${late}`);
  assert.ok(Math.max(...late) - Math.min(...late) > 500, `no jitter: ${late}`);
  assert.deepEqual(await backoffs(1), [100]);
});

test("a slow node with heartbeats keeps its socket, and causes no polling", async (t) => {
  const cluster = new Cluster(t, 3);
  const { page, node } = await cluster.openLivePage();
  for (let i = 0; i < 5; i++) await cluster.sendSlowly(page, 5_000);

  const { sockets, streams, polls } = cluster.takeLoad();
  assert.deepEqual({ sockets, streams, polls }, { sockets: 0, streams: 0, polls: 0 });
  assert.equal(node.openSockets.size, 1);
});

test("behind a proxy, a call returns to its socket after one attempt over HTTP", async (t) => {
  const cluster = new Cluster(t, 1);
  const { page } = await cluster.openLivePage();
  await cluster.sendSlowly(page, 10_000);

  const { socketCalls, httpCalls } = cluster.takeLoad();
  assert.deepEqual({ socketCalls, httpCalls }, { socketCalls: 2, httpCalls: 1 });
});

test("while a proxy is silent, calls wait for the socket that the page opens anyway", async (t) => {
  const cluster = new Cluster(t, 1);
  const { page, node } = await cluster.openLivePage();
  node.pause(12_000);
  await cluster.until(() => !page.isLive);

  await cluster.finish(page.sendSignal({ name: "typing" }));
  await cluster.finish(send(page));
  assert.deepEqual(cluster.takeLoad(), { ...noLoad, sockets: 1, streams: 1, socketCalls: 1 });
});

test("calls go on if a proxy routes that socket to the frozen node", async (t) => {
  const cluster = new Cluster(t, 1);
  const { page } = await cluster.openLivePage();
  cluster.faults.network = never;
  const silence = await cluster.until(() => !page.isLive);

  cluster.faults = { handshake: never };
  const time = silence + (await cluster.finish(send(page)));
  assert.ok(time <= 15_000, `the failover took ${time} ms`);
  assert.ok((await cluster.finish(send(page))) < 1_000, "the next call has waited, too");
});

test("with several endpoints, calls do not wait for the subscription", async (t) => {
  const cluster = new Cluster(t, 3);
  const { page, node } = await cluster.openLivePage();
  node.pause(1e6);
  cluster.faults.handshake = never;
  await cluster.until(() => !page.isLive);
  assert.ok((await cluster.finish(send(page))) < 1_000);
});

test("the socket of a frozen node ends as soon as another node has served the call", async (t) => {
  const cluster = new Cluster(t, 3);
  const { page, node } = await cluster.openLivePage();

  node.pause(1e6);
  await cluster.finish(send(page));
  assert.equal(node.openSockets.size, 0);

  const time = await cluster.until(() => page.isLive);
  assert.ok(time <= 1_200, `the next stream took ${time} ms`);
});

test("a proxy that blocks sockets and buffers streams leads to polling", async (t) => {
  const cluster = new Cluster(t, 1);
  cluster.faults = { handshake: () => Promise.reject(), buffers: true };
  const page = cluster.openPage();
  const time = await cluster.until(() => page.isLive);
  assert.ok(time < 4_000, `the first frame took ${time} ms`);

  cluster.takeLoad();
  await cluster.advance(30_000);
  const { streams, polls } = cluster.takeLoad();
  assert.equal(streams, 0);
  assert.ok(polls >= 20, `only ${polls} polls`);
});

test("a proxy that never responds to a handshake leads to HTTP", async (t) => {
  const cluster = new Cluster(t, 1);
  cluster.faults.handshake = never;
  const page = cluster.openPage();
  const time = await cluster.until(() => page.isLive);
  assert.ok(time < 1_500, `the first frame took ${time} ms`);

  await cluster.advance(30_000);
  await cluster.finish(send(page));
  assert.deepEqual(cluster.takeLoad(), { ...noLoad, streams: 1, httpCalls: 1 });
});

test("after a long outage, the event online reconnects at once, and with the short timeout", async (t) => {
  const cluster = new Cluster(t, 2);
  cluster.listenToWindow();
  const { page } = await cluster.openLivePage();

  // The network first loses packets, which raises the timeout, and is then gone.
  cluster.faults.network = never;
  await cluster.advance(60_000);
  let attempts = 0;
  cluster.faults.network = () => Promise.reject(new TypeError(`attempt ${++attempts} has failed`));
  await cluster.until(() => attempts >= 10);

  cluster.faults = {};
  cluster.window.dispatchEvent(new Event("online"));
  const timeToLive = await cluster.until(() => page.isLive);
  assert.ok(timeToLive < 1_000, `the stream took ${timeToLive} ms`);

  cluster.nodes.find((node) => node.openSockets.size).pause(1e6);
  const timeToSend = await cluster.finish(send(page));
  assert.ok(timeToSend < 3_000, `the send took ${timeToSend} ms`);
});

for (const size of [1, 3]) {
  test(`a proxy that drops the messages of sockets leads to HTTP, with ${size} endpoints`, async (t) => {
    const cluster = new Cluster(t, size);
    cluster.faults.swallows = true;
    const page = cluster.openPage();
    const time = await cluster.until(() => page.isLive);
    assert.ok(time < 8_000, `the first frame took ${time} ms`);
  });
}

for (const backlog of [0, 1_300, 5_000]) {
  test(`a proxy may route a retry to the frozen node, after responses of ${backlog} ms`, async (t) => {
    const cluster = new Cluster(t, 1);
    const client = new Client({ endpoints: ["https://node0.example/chat"], token: "chs_token" });
    for (const part of [0.1, 0.4, 1]) await cluster.sendSlowly(client, part * backlog);

    let attempts = 0;
    cluster.faults.network = () => {
      if (++attempts === 2) cluster.faults = {};
      return never();
    };
    const time = await cluster.finish(send(client));
    assert.ok(time <= 15_000, `the send took ${time} ms`);
  });
}

test("a caller that aborts each call early still leaves a frozen node", async (t) => {
  const cluster = new Cluster(t, 2);
  const endpoints = cluster.nodes.map((_, i) => `https://node${i}.example/chat`);
  const client = new Client({ endpoints, token: "chs_token" });
  for (const backlog of [1_000, 4_000]) await cluster.sendSlowly(client, backlog);
  const sendBriefly = () => client.messages.send({ text: "hello" }, { signal: AbortSignal.timeout(3_000) });

  const first = sendBriefly();
  await cluster.advance(50);
  cluster.nodes.find((node) => node.backlog).pause(1e6);
  await assert.rejects(cluster.finish(first));
  await cluster.finish(sendBriefly());
});

test("a page leaves one slow node of three, and forgets its slowness", async (t) => {
  const cluster = new Cluster(t, 3);
  const { page, node } = await cluster.openLivePage();
  node.enqueue(60_000);
  await cluster.finish(send(page));
  await cluster.advance(2_000);
  assert.ok(await cluster.signalArrives(page));

  cluster.nodes.find((n) => n.openSockets.size).pause(1e6);
  const time = await cluster.finish(send(page));
  assert.ok(time < 3_000, `the send took ${time} ms`);
});

/** beginElection returns a page whose node has said that the cluster elects. */
async function beginElection(cluster) {
  const { page, node } = await cluster.openLivePage();
  node.frame = { ...heartbeat, electing: true };
  await cluster.until(() => page.lacksLeader);
  return { page, node };
}

test("changes wait for the end of an election, and reads do not", async (t) => {
  const cluster = new Cluster(t, 3);
  const { page, node } = await beginElection(cluster);
  const sent = send(page);
  await cluster.finish(page.sendSignal({ name: "typing" }));
  await cluster.advance(20_000);
  await assert.rejects(cluster.finish(page.messages.send({}, { timeoutMs: 1_000 })), { reason: "NO_LEADER" });
  assert.deepEqual(cluster.takeLoad(), noLoad);

  await cluster.finish(page.messages.listMessages({}));
  node.frame = heartbeat;
  await cluster.finish(sent);
  assert.deepEqual(cluster.takeLoad(), { ...noLoad, socketCalls: 2 });
  assert.ok(!page.lacksLeader);
});

test("the changes after a long election get more time, and no signals compete", async (t) => {
  const cluster = new Cluster(t, 3);
  const { page, node } = await beginElection(cluster);
  node.frame = heartbeat;
  await cluster.until(() => !page.lacksLeader);
  assert.ok(!(await cluster.signalArrives(page)));

  await cluster.sendSlowly(page, 4_000);
  assert.deepEqual(cluster.takeLoad(), { ...noLoad, socketCalls: 1 });
});

test("a page that has lost its node drops signals until the next frame", async (t) => {
  const cluster = new Cluster(t, 3);
  const { page, node } = await cluster.openLivePage();
  for (const socket of node.openSockets) socket.onerror();
  await cluster.until(() => !page.isLive);
  await cluster.finish(page.sendSignal({ name: "typing" }));
  const { socketCalls, httpCalls } = cluster.takeLoad();
  assert.equal(socketCalls + httpCalls, 0);

  await cluster.until(() => page.isLive);
  assert.ok(await cluster.signalArrives(page));
});

for (const size of [1, 3]) {
  test(`its changes wait for the next socket, which they open at once, with ${size} endpoints`, async (t) => {
    const cluster = new Cluster(t, size);
    const { page, node } = await cluster.openLivePage();
    t.mock.method(Math, "random", () => 0.99); // the longest spread
    for (const socket of node.openSockets) socket.onerror();
    await cluster.until(() => !page.isLive);

    const time = await cluster.finish(send(page));
    assert.deepEqual(cluster.takeLoad(), { ...noLoad, sockets: 1, streams: 1, socketCalls: 1 });
    const backoff = size === 1 ? 100 : 50;
    assert.equal(time, backoff + costs.sockets + costs.streams + costs.socketCalls);
  });
}

test("they go on if that socket never opens, and at once if the page is hidden", async (t) => {
  const cluster = new Cluster(t, 3);
  globalThis.document = Object.assign(new EventTarget(), { hidden: false });
  t.after(() => delete globalThis.document);
  const { page, node } = await cluster.openLivePage();
  cluster.faults.handshake = never;
  for (const socket of node.openSockets) socket.onerror();
  await cluster.until(() => !page.isLive);

  const waiting = send(page);
  await cluster.advance(100);
  document.hidden = true;
  document.dispatchEvent(new Event("visibilitychange"));
  assert.equal(await cluster.finish(waiting), costs.httpCalls);
  assert.equal(await cluster.finish(send(page)), costs.httpCalls);

  document.hidden = false;
  assert.ok((await cluster.finish(send(page))) <= 8_000 + costs.httpCalls);
});

test("nor do they wait in an app that moves to the background", async (t) => {
  const cluster = new Cluster(t, 3);
  const { page, node } = await cluster.openLivePage();
  cluster.faults.handshake = never;
  for (const socket of node.openSockets) socket.onerror();
  await cluster.until(() => !page.isLive);

  const waiting = send(page);
  await cluster.advance(100);
  page.background = true;
  assert.equal(await cluster.finish(waiting), costs.httpCalls);
});

test("they do not wait for the backoff of a subscription that keeps failing", async (t) => {
  const cluster = new Cluster(t, 1);
  const { page, node } = await cluster.openLivePage();
  cluster.faults.network = () => Promise.reject(new TypeError("refused"));
  for (const socket of node.openSockets) socket.onerror();
  await cluster.advance(3_000);

  cluster.faults = {};
  assert.equal(await cluster.finish(send(page)), costs.httpCalls);
});

test("a page tries a second socket if a load balancer has picked its dead node again", async (t) => {
  const cluster = new Cluster(t, 1);
  const { page, node } = await cluster.openLivePage();
  cluster.faults.handshake = async () => {
    cluster.faults = {};
    throw new Error("refused");
  };
  for (const socket of node.openSockets) socket.onerror();
  await cluster.until(() => !page.isLive);

  await cluster.finish(send(page));
  assert.deepEqual(cluster.takeLoad(), { ...noLoad, sockets: 1, streams: 1, socketCalls: 1 });
});

test("sockets that a node closes during their handshake lead to HTTP", async (t) => {
  const cluster = new Cluster(t, 3);
  const { page, node } = await cluster.openLivePage();
  let sockets = 0;
  globalThis.WebSocket = class {
    constructor() {
      sockets++;
      setTimeout(() => this.onclose({ code: 1001 }), 50);
    }
    close() {}
  };
  for (const socket of node.openSockets) socket.onerror();
  await cluster.until(() => !page.isLive);
  await cluster.until(() => page.isLive);
  assert.equal(sockets, 1);
});

test("a change that waits from a broken stream into an election names the election", async (t) => {
  const cluster = new Cluster(t, 3);
  const { page, node } = await cluster.openLivePage();
  for (const n of cluster.nodes) n.frame = { ...heartbeat, electing: true };
  for (const socket of node.openSockets) socket.onerror();
  await cluster.until(() => !page.isLive);
  await assert.rejects(cluster.finish(send(page)), /electing/);
});

test("changes leave a node that freezes during an election", async (t) => {
  const cluster = new Cluster(t, 3);
  const { page, node } = await beginElection(cluster);
  node.pause(100_000);
  await cluster.finish(send(page));
  const { socketCalls, httpCalls } = cluster.takeLoad();
  assert.equal(socketCalls + httpCalls, 1);
});

test("only the word of a node means that it lacks a leader", async (t) => {
  const cluster = new Cluster(t, 1);
  const { page, node } = await cluster.openLivePage();
  node.enqueue(5_000);
  const sent = send(page);
  await cluster.advance(4_000);
  assert.ok(!page.lacksLeader);
  await cluster.finish(sent);

  node.failure = { code: 14, reason: "NO_LEADER" };
  const held = send(page);
  await cluster.until(() => page.lacksLeader);
  node.failure = { code: 8, reason: "RATE_LIMITED", retryDelay: { seconds: 1n } };
  await cluster.until(() => !page.lacksLeader);
  node.failure = undefined;
  await cluster.finish(held);
});

test("a change that has waited for the socket also waits for the election that it announces", async (t) => {
  const cluster = new Cluster(t, 1);
  const { page, node } = await cluster.openLivePage();
  node.pause(12_000);
  await cluster.until(() => !page.isLive);

  node.frame = { ...heartbeat, electing: true };
  const sent = send(page);
  await cluster.until(() => page.lacksLeader);
  await cluster.advance(3_000);
  const { socketCalls, httpCalls } = cluster.takeLoad();
  assert.equal(socketCalls + httpCalls, 0);

  node.frame = heartbeat;
  await cluster.finish(sent);
});

test("a call with a short time limit makes an attempt", async (t) => {
  const cluster = new Cluster(t, 1);
  const { page } = await cluster.openLivePage();
  cluster.faults.network = never;
  await cluster.until(() => !page.isLive);

  cluster.faults = { handshake: never };
  await cluster.finish(page.messages.send({ text: "hello" }, { timeoutMs: 5_000 }));
});

test("a hidden page sends its last read marker without waiting for the socket", async (t) => {
  const cluster = new Cluster(t, 1);
  const { page, node } = await cluster.openLivePage();
  node.pause(12_000);
  await cluster.until(() => !page.isLive);

  globalThis.document = { hidden: true };
  t.after(() => delete globalThis.document);
  const marked = page.messages.markRead({});
  await cluster.advance(100);
  assert.equal(cluster.takeLoad().httpCalls, 1);
  await cluster.finish(marked);
});
