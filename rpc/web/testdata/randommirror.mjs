// TestScript_MirrorRandom runs this program. Its arguments are a seed and the
// URLs of three nodes. The seed fixes the random choices, but not the timing.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

const script = readFileSync(new URL("../ui/dist/client.js", import.meta.url), "base64");
const { Client, MemberRole, Mirror, Order, RoomKind, reason, threadKey, toRoom, toThread, toUser } = await import(
  `data:text/javascript;base64,${script}`
);

const [seed, ...endpoints] = process.argv.slice(2);
const names = ["ann", "ben", "cat"];
const recent = 10; // small, so that rooms have messages outside of the window
const trace = [];
const log = (...words) => trace.push(`${performance.now().toFixed().padStart(5)} ms  ${words.join(" ")}`);

/** Random is a xorshift generator, because Math.random takes no seed. */
class Random {
  constructor(seed) {
    this.state = Math.imul(seed + 1, 0x9e3779b1);
  }

  below(n) {
    this.state ^= this.state << 13;
    this.state ^= this.state >>> 17;
    this.state ^= this.state << 5;
    return Math.floor(((this.state >>> 0) / 2 ** 32) * n);
  }

  pick = (items) => items[this.below(items.length)];
  oneIn = (n) => this.below(n) === 0;
  fork = () => new Random(this.below(2 ** 30));
}

const replies = createInterface({ input: process.stdin })[Symbol.asyncIterator]();

/** command lets the Go test break or repair a node, and waits for that. */
async function command(verb, node) {
  log(verb, "node", node);
  console.log(verb, node);
  await replies.next();
}

const users = Object.fromEntries(names.map((name) => [name, new Client({ endpoints, token: name })]));
const range = (n) => Array.from({ length: n }, (_, i) => i);

/** ignoreRejection accepts the errors of calls that a user may not make. */
function ignoreRejection(err) {
  if (!reason(err)) throw err;
}

async function createRooms() {
  const { ann, ben, cat } = users;
  await Promise.all(names.map((name) => users[name].accounts.getOwnAccount({})));
  const responses = await Promise.all([
    ann.rooms.createRoom({ name: "public" }),
    ben.rooms.createRoom({ name: "private", kind: RoomKind.PRIVATE }),
    cat.rooms.openDirectRoom({ name: "ann" }),
  ]);
  const ids = responses.map(({ room }) => room.id);

  // A follower may not know the accounts and rooms of other clients yet.
  for (const user of ["ann", "cat"])
    await eventually(() => ben.rooms.setRole({ roomId: ids[1], user, role: MemberRole.INVITED }));
  for (const u of [ben, cat]) await eventually(() => u.rooms.joinRoom({ room: { case: "name", value: "public" } }));

  // Room.last_message is missing if the newest 100 messages are hidden.
  await Promise.all(range(120).map((i) => ann.messages.send({ target: toRoom(ids[0]), text: `old ${i}` })));
  return ids;
}

async function hideNewest(u, roomId, pageSize) {
  const { messages } = await u.messages.listMessages({ target: toRoom(roomId), order: Order.NEWEST_FIRST, pageSize });
  await u.messages.hideMessages({ roomId, seqs: messages.map((m) => m.seq) });
}

/** calls has what users do in other sessions, each with its weight. */
const calls = {
  send: [
    10,
    ({ u, rnd, roomId, seq, text, user }) =>
      u.messages.send({
        target: toRoom(roomId),
        text,
        mentions: [user],
        silent: rnd.oneIn(4),
        replyTo: rnd.oneIn(2) ? seq : 0n,
      }),
  ],
  sendDirect: [1, ({ u, text, user }) => u.messages.send({ target: toUser(user), text })],
  sendInThread: [3, ({ u, roomId, seq, text }) => u.messages.send({ target: toThread(roomId, seq), text })],
  edit: [3, ({ u, roomId, seq, text, user }) => u.messages.updateMessage({ roomId, seq, text, mentions: [user] })],
  delete: [2, ({ u, roomId, seq }) => u.messages.deleteMessages({ roomId, seqs: [seq] })],
  hide: [2, ({ u, roomId, seq }) => u.messages.hideMessages({ roomId, seqs: [seq] })],
  hideMany: [1, ({ u, rnd, roomId }) => hideNewest(u, roomId, 1 + rnd.below(2 * recent))],
  react: [3, ({ u, rnd, roomId, seq }) => u.messages.react({ roomId, seq, key: "👍", remove: rnd.oneIn(3) })],
  pin: [1, ({ u, rnd, roomId, seq }) => u.messages.pinMessage({ roomId, seq, remove: rnd.oneIn(3) })],
  read: [2, ({ u, roomId, seq }) => u.messages.markRead({ roomId, seq })],
  leave: [1, ({ u, roomId }) => u.rooms.leaveRoom({ roomId })],
  invite: [2, ({ u, roomId, user }) => u.rooms.setRole({ roomId, user, role: MemberRole.INVITED, endBan: true })],
  setRole: [1, ({ u, rnd, roomId, user }) => u.rooms.setRole({ roomId, user, role: 1 + rnd.below(7) })],
  updateRoom: [
    2,
    ({ u, rnd, roomId, text }) => u.rooms.updateRoom({ roomId, topic: text, rules: { hideHistory: rnd.oneIn(3) } }),
  ],
  notify: [
    2,
    ({ u, rnd, roomId }) =>
      u.rooms.updateNotificationSettings({
        roomId,
        notificationSettings: { level: rnd.below(4), markedUnread: rnd.oneIn(2) },
      }),
  ],
  archive: [2, ({ u, rnd, roomId }) => u.rooms.archiveRoom({ roomId, restore: rnd.oneIn(2) })],
  block: [1, ({ u, rnd, user }) => u.accounts.blockAccount({ user, remove: rnd.oneIn(2) })],
};
const weighted = Object.entries(calls).flatMap(([verb, [weight]]) => range(weight).map(() => verb));

/** makeCall makes a random call in a room or in one of its threads. */
async function makeCall(name, rnd, roomIds) {
  const u = users[name];
  const id = rnd.pick(roomIds);
  const verb = rnd.pick(weighted);
  const user = rnd.pick(names);
  const back = rnd.below(recent + 2);

  let room = (await u.rooms.getRoom({ roomId: id }).catch(ignoreRejection))?.room;
  if (!room || room.role < MemberRole.READER) {
    log(name, "join", id);
    const room = id === roomIds[0] ? { case: "name", value: "public" } : { case: "roomId", value: id };
    return u.rooms.joinRoom({ room });
  }

  if (rnd.oneIn(4)) room = rnd.pick((await u.rooms.listThreads({ roomId: id })).threads) ?? room;
  const seq = BigInt(Math.max(1, Number(room.lastSeq) - back));
  log(name, verb, room.id, `seq=${seq}`, `user=${user}`);
  await calls[verb][1]({ u, rnd, roomId: room.id, seq, user, text: `text ${rnd.below(1e6)}` });
}

/** Tab is a mirror with a reader who opens rooms, scrolls and writes. */
class Tab {
  #unwatch;

  constructor(id, user, rnd) {
    // With a fetch function, the client uses HTTP instead of a WebSocket. Its
    // late responses let events overtake them.
    const delays = rnd.fork();
    const lateFetch = (url, init) => fetch(url, init).finally(() => sleep(delays.below(30)));
    const client = new Client({ endpoints, token: user, fetch: id % 2 ? lateFetch : undefined });
    this.name = `tab ${id} of ${user}`;
    this.mirror = new Mirror(client, { user, recent, rooms: 1 + rnd.below(4) });
    log(this.name, "starts");
  }

  async act(rnd) {
    const { mirror } = this;
    const r = rnd.pick([...mirror.rooms, ...mirror.threads]);
    const verb = rnd.pick(["open", "loadEarlier", "loadLater", "loadAround", "loadNewest", "markRead", "send", "edit"]);
    const seq = BigInt(1 + rnd.below(Number(r?.room.lastSeq ?? 0)));
    if (!r || r.room.role < MemberRole.READER) return;

    log(this.name, verb, r.key, `seq=${seq}`);
    const text = `mine ${rnd.below(1e6)}`;
    if (verb === "send") return mirror.send(r.key, { text });
    if (verb === "edit") return this.#edit(r, text);
    if (verb !== "open") return mirror[verb](r.key, seq);
    this.#unwatch?.();
    this.#unwatch = mirror.watch(r.key);
    await mirror.loadEarlier(r.key);
  }

  #edit(r, text) {
    const { mirror } = this;
    const m = mirror.withChanges(r).messages.findLast((m) => m.sender === mirror.user);
    if (m) void mirror.change({ kind: "edit", roomId: m.roomId, seq: m.seq, revision: m.revision, text });
  }
}

async function listAll(call, field, request) {
  const items = [];
  let pageToken = "";
  do {
    const page = await call({ ...request, pageSize: 500, pageToken });
    items.push(...page[field]);
    pageToken = page.nextPageToken;
  } while (pageToken);
  return items;
}

/** withoutUnreported omits the fields of a room that no event keeps current. */
function withoutUnreported(room, hasBlocks) {
  const ofMembers = room.role === MemberRole.INVITED && { lastSeq: 0n, members: 0n, topic: "", rules: undefined };
  return { ...room, lastMessage: undefined, ...(hasBlocks && { lastSeq: 0n }), ...ofMembers };
}

/** compare asserts that a mirror has what the cluster lists for its user. */
async function compare({ name, mirror }) {
  const equal = (got, want, what) => {
    try {
      assert.deepEqual(got, want);
    } catch (err) {
      throw new Error(`${name}, ${what}: ${err.message}`);
    }
  };

  const u = users[mirror.user];
  equal(mirror.state, "live", `state after ${mirror.error}`);
  equal(mirror.changes.filter((c) => !c.error).length, 0, "waiting changes");
  equal(mirror.unread, Number((await u.rooms.getUnreadCount({})).unread), "badge before all rooms are loaded");
  while (mirror.hasMoreRooms) await mirror.loadRooms();
  const [rooms, threads, { users: blocked }, { unread }] = await Promise.all([
    listAll(u.rooms.listRooms, "rooms"),
    listAll(u.rooms.listThreads, "threads", { onlyFollowed: true }),
    u.accounts.listBlockedAccounts({}),
    u.rooms.getUnreadCount({}),
  ]);

  const keyOf = (room) => (room.threadRoot ? threadKey(room.threadRoot) : room.id);
  const want = [...rooms, ...threads];
  equal([...mirror.rooms, ...mirror.threads].map((r) => r.key).sort(), want.map(keyOf).sort(), "rooms");
  equal(mirror.blocked, blocked, "blocked users");

  for (const room of want) {
    const r = mirror.get(keyOf(room));
    const request = { target: toRoom(room.id), order: Order.OLDEST_FIRST };
    const all = room.role < MemberRole.READER ? [] : await listAll(u.messages.listMessages, "messages", request);
    const [first, last] = [r.messages[0]?.seq ?? Infinity, r.messages.at(-1)?.seq];
    const window = all.filter((m) => (r.complete || m.seq >= first) && (r.current || m.seq <= last));

    const seqs = (messages) => messages.map((m) => m.seq).join();
    equal(r.outgoing.filter((o) => !o.error).length, 0, `unsent messages of ${r.key}`);
    equal(r.last?.seq, all.at(-1)?.seq, `last message of ${r.key}`);
    equal(seqs(r.messages), seqs(window), `window of ${r.key}`);
    equal([r.last, ...r.messages], [all.at(-1), ...window], `messages of ${r.key}`);
    equal(withoutUnreported(r.room, blocked.length), withoutUnreported(room, blocked.length), `room ${r.key}`);
  }

  equal(mirror.unread, Number(unread), "badge");
}

/** eventually retries a function until it succeeds. */
async function eventually(attempt) {
  for (const end = Date.now() + 30_000; ; await sleep(100)) {
    try {
      return await attempt();
    } catch (err) {
      if (Date.now() > end) throw err;
    }
  }
}

/** act lets all users and tabs do random things concurrently. */
function act(rnd, roomIds, tabs) {
  const repeat = async (n, step) => {
    const own = rnd.fork();
    for (let i = 0; i < n; i++) await step(own.fork()).catch(ignoreRejection);
  };
  return Promise.all([
    ...names.map((name) => repeat(12, (own) => makeCall(name, own, roomIds))),
    ...tabs.map((tab) => repeat(4, (own) => sleep(own.below(50)).then(() => tab.act(own)))),
  ]);
}

async function run(rnd) {
  const roomIds = await createRooms();
  const tabs = [];
  for (const [round, fault] of ["disconnect", "kill", "isolate"].entries()) {
    for (const _ of range(2)) tabs.push(new Tab(tabs.length, names[tabs.length % 3], rnd));

    const node = rnd.below(3);
    await Promise.all([act(rnd, roomIds, tabs), sleep(rnd.below(200)).then(() => command(fault, node))]);
    await command("repair", node);
    await act(rnd, roomIds, tabs);

    // The next message would cover up a wrong last message, so this comes last.
    log(names[round], "hides 100 messages");
    await hideNewest(users[names[round]], roomIds[0], 100).catch(ignoreRejection);

    log("compare");
    await Promise.all(tabs.map((tab) => eventually(() => compare(tab))));
  }
}

try {
  await run(new Random(Number(seed)));
} catch (err) {
  console.error(`${trace.join("\n")}\nseed ${seed}: ${err.stack.replaceAll(script, "")}`);
  process.exitCode = 1;
}
process.stderr.write("", () => process.exit()); // the mirrors would keep the process alive
