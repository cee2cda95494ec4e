import assert from "node:assert/strict";
import { test } from "node:test";
import { fromBinary } from "@bufbuild/protobuf";
import { GetOwnAccountResponseSchema } from "../gen/raftchat/v1/account_pb.ts";
import { GetRoomRequestSchema, GetRoomResponseSchema, ListRoomsResponseSchema } from "../gen/raftchat/v1/room_pb.ts";
import { draftOf, watchSession } from "../ui/composer/drafts.ts";
import { openMirror } from "../ui/core/openmirror.ts";
import { session } from "../ui/core/session.ts";
import { UserData } from "../ui/core/userdata.ts";
import { UserStore } from "../ui/core/userstore.ts";
import { connect, encode, reject, respond, stream, until } from "./fakenode.mjs";

const storageKey = new Uint8Array(32).fill(1);
const typed = (text) => ({ text, chosen: [] });
const ignore = () => {};

class FakeStorage {
  getItem(name) {
    return this[name] ?? null;
  }

  setItem(name, text) {
    this[name] = text;
  }

  removeItem(name) {
    delete this[name];
  }
}

globalThis.addEventListener = ignore;
globalThis.document = { addEventListener: ignore, removeEventListener: ignore };

/** newDevice returns the texts of an empty device, as a later page would read them. */
function newDevice() {
  Object.defineProperty(globalThis, "localStorage", { value: new FakeStorage(), configurable: true });
  const store = new UserStore("ann", new AbortController().signal);
  store.unlock(storageKey);
  return store;
}

function storeDraft(store, key, text, cluster = "c") {
  const draft = { time: Date.now(), typed: typed(text), replyTo: 0, files: [], checkpoint: { cluster, time: 0 } };
  store.setItem(`draft ${key}`, JSON.stringify(draft));
}

const readDraft = (store, key) => JSON.parse(store.getItem(`draft ${key}`));
const ownAccount = () => respond(encode(GetOwnAccountResponseSchema, { account: { name: "ann" }, storageKey }));

/** openPage opens the session in a cluster that has room 1. */
async function openPage(t, handlers, cluster = "c") {
  const cursor = `${cluster}.6.0`;
  const client = connect({
    GetOwnAccount: ownAccount,
    ListRooms: () => respond(encode(ListRoomsResponseSchema, { rooms: [{ id: "1" }], cursor })),
    Subscribe: () => stream({ cursor }),
    ...handlers,
  });
  const closed = new AbortController();
  const data = new UserData("ann", closed.signal);
  Object.assign(session, { client, user: "ann", state: "open", storage: data.storage, files: data.files });

  const mirror = openMirror(session, data, closed.signal, { onRestore: ignore, onLive: ignore, onEnd: ignore });
  t.after(() => {
    closed.abort();
    mirror.close();
  });
  session.mirror = mirror;
  watchSession();
  await until(mirror, () => mirror.state === "live");
  return mirror;
}

test("a page whose key comes late keeps the old texts, and stores the new ones", { timeout: 10_000 }, async (t) => {
  const store = newDevice();
  storeDraft(store, "1", "old");
  let isFailing = true;
  const mirror = await openPage(t, {
    GetOwnAccount: () => (isFailing ? reject("HOST_REJECTED", "unknown") : ownAccount()),
    Send: () => reject("LIMIT"),
    React: () => reject("LIMIT"),
  });

  draftOf("1").change({ typed: typed("new") });
  draftOf("1").flush();
  mirror.send("1", { text: "unsent" });
  await mirror.change({ kind: "react", roomId: "1", seq: 1n, key: "👍" });
  await until(mirror, () => mirror.get("1").outgoing[0].error);

  isFailing = false;
  await until(mirror, () => mirror.account);
  assert.deepEqual([draftOf("1").typed.text, readDraft(store, "1").typed.text], ["new\nold", "new\nold"]);
  const operations = store.keys().filter((name) => name.startsWith("chat operation ann "));
  assert.match(operations.map((name) => store.getItem(name)).join(), /unsent.*👍/);
});

test("an edit from before a late key keeps the text of a stored edit", { timeout: 10_000 }, async (t) => {
  const store = newDevice();
  const edit = (seq, text) => ({ ...typed(text), seq, revision: 0, original: "original" });
  storeDraft(store, "1", "draft");
  store.setItem("draft 1", JSON.stringify({ ...readDraft(store, "1"), edit: edit(1, "old edit") }));
  let isFailing = true;
  const GetOwnAccount = () => (isFailing ? reject("HOST_REJECTED", "unknown") : ownAccount());
  const mirror = await openPage(t, { GetOwnAccount });

  draftOf("1").change({ edit: edit(2, "new edit") });
  draftOf("1").flush();
  isFailing = false;
  await until(mirror, () => mirror.account);

  draftOf("1").flush();
  const stored = readDraft(store, "1");
  assert.deepEqual([stored.edit, stored.typed.text], [edit(2, "new edit"), "old edit\ndraft"]);
});

test("the drafts for a room that a restore has lost become rejected messages", { timeout: 5000 }, async (t) => {
  const store = newDevice();
  storeDraft(store, "1", "kept");
  storeDraft(store, "2", "in the room");
  storeDraft(store, "2/1", "in its thread");
  const Send = t.mock.fn();
  const GetRoom = ({ body }) =>
    fromBinary(GetRoomRequestSchema, body).roomId === "1"
      ? respond(encode(GetRoomResponseSchema, { room: { id: "1" } }))
      : reject("NO_SUCH_ROOM");
  const mirror = await openPage(t, { GetRoom, Send }, "c-restored");

  await until(mirror, () => mirror.listStranded().length === 2);
  const stranded = mirror.listStranded().map(({ request, error }) => [request.text, error.reason]);
  assert.deepEqual(stranded.sort(), [
    ["in its thread", "NO_SUCH_ROOM"],
    ["in the room", "NO_SUCH_ROOM"],
  ]);
  assert.deepEqual([readDraft(store, "2"), readDraft(store, "2/1"), Send.mock.callCount()], [null, null, 0]);

  draftOf("1").flush();
  const { typed, checkpoint } = readDraft(store, "1");
  assert.deepEqual([typed.text, checkpoint.cluster], ["kept", "c-restored"]);
});
