import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { decryptBlob, encryptBlob } from "../ui/core/cipher.ts";
import { FileDatabase } from "../ui/core/filedatabase.ts";
import { removeAbandonedTexts, removeOldPlainTexts, removeTexts } from "../ui/core/texts.ts";
import { UserData } from "../ui/core/userdata.ts";
import { UserStore } from "../ui/core/userstore.ts";

const key = new Uint8Array(32).fill(1);
const otherKey = new Uint8Array(32).fill(2);

/** The number of writes that succeed before the storage fails. */
let writesLeft;

/** Whether removals fail then too, as in a tab that has been killed. */
let isKilled;

class FakeStorage {
  getItem(name) {
    return this[name] ?? null;
  }

  setItem(name, text) {
    if (writesLeft-- <= 0) throw new Error("full");
    this[name] = text;
  }

  removeItem(name) {
    if (writesLeft-- <= 0 && isKilled) throw new Error("killed");
    delete this[name];
  }
}

beforeEach(() => {
  writesLeft = Infinity;
  isKilled = false;
  Object.defineProperty(globalThis, "localStorage", { value: new FakeStorage(), configurable: true });
});

function open(key, previousKey, user = "ann") {
  const store = new UserStore(user, new AbortController().signal);
  store.unlock(key, previousKey);
  return store;
}

const readAll = (store) => Object.fromEntries(store.keys().map((name) => [name, store.getItem(name)]));

test("only the key reveals a text and its name", () => {
  open(key).setItem("draft secret", "secret 😀 \ud800");
  assert.doesNotMatch(JSON.stringify(localStorage), /secret|draft/);
  assert.deepEqual([readAll(open()), readAll(open(otherKey))], [{}, {}]);

  open(otherKey).setItem("draft secret", "of another account");
  assert.deepEqual(readAll(open(key)), { "draft secret": "secret 😀 \ud800" });
});

test("a store without its key neither reads nor writes", () => {
  open().setItem("draft a", "plain");
  const store = new UserStore("ann", new AbortController().signal);
  store.setItem("draft a", "early");
  store.removeItem("draft a");
  assert.deepEqual([readAll(store), readAll(open())], [{}, { "draft a": "plain" }]);
});

test("plain texts are taken over, wherever the storage fills up or the tab is killed", () => {
  for (const kills of [false, true]) {
    for (let writes = 0; writes < 6; writes++) {
      writesLeft = Infinity;
      removeTexts("");
      open(key).setItem("outbox", `[{"id":"a"}]`);
      open().setItem("outbox", `[{"id":"b"}]`);
      open().setItem("draft a", `{"time":1}`);
      const want = { outbox: `[{"id":"a"},{"id":"b"}]`, "draft a": `{"time":1}` };

      writesLeft = writes;
      isKilled = kills;
      const store = open(key);
      if (!kills) assert.deepEqual(readAll(store), want);

      writesLeft = Infinity;
      assert.deepEqual([readAll(open(key)), readAll(open())], [want, {}]);
    }
  }
});

test("the texts follow a key that a restore has changed", () => {
  const store = open(key);
  store.setItem("draft a", "text");
  for (const next of [otherKey, undefined]) {
    store.unlock(next);
    assert.deepEqual([readAll(open(next)), Object.keys(localStorage).length], [{ "draft a": "text" }, 1]);
  }
});

test("a corrupt text counts as missing", () => {
  open(key).setItem("draft a", "text");
  const [[name, item]] = Object.entries(localStorage);
  for (const corrupt of ["", "1 !", item.slice(0, -8), item.replace(/ .{4}/, " AAAA")]) {
    localStorage[name] = corrupt;
    assert.deepEqual([open(key).getItem("draft a"), open(key).keys()], [null, []]);
  }
});

test("the texts of a user who stays away are removed after 30 days", (t) => {
  t.mock.timers.enable({ apis: ["Date"], now: 1_800_000_000_000 });
  localStorage.cart = "of the application";
  open(key).setItem("outbox", "[]");
  open(otherKey, undefined, "ben").setItem("outbox", "[]");

  for (const [days, want] of [
    [30, 3],
    [1, 2],
  ]) {
    t.mock.timers.tick(days * 86_400_000);
    removeAbandonedTexts(key);
    assert.equal(Object.keys(localStorage).length, want);
  }
  assert.deepEqual(open(key).keys(), ["outbox"]);
});

test("a session without its key keeps the old texts of its user", (t) => {
  t.mock.timers.enable({ apis: ["Date"], now: 1e12 });
  open(key).setItem("draft 1", "hello");
  open(otherKey, undefined, "ben").setItem("draft 1", "hello");
  t.mock.timers.tick(40 * 86_400_000);

  globalThis.addEventListener = () => {};
  t.after(() => delete globalThis.addEventListener);
  new UserData("ann", new AbortController().signal).removeOthers();
  assert.deepEqual(readAll(open(key)), { "draft 1": "hello" });
  assert.deepEqual(readAll(open(otherKey, undefined, "ben")), {});
});

test("the plain texts of other users are removed after 30 days", (t) => {
  t.mock.timers.enable({ apis: ["Date"], now: 1_800_000_000_000 });
  const entry = (days) => ({ time: Date.now() - days * 86_400_000 });
  const kept = { "draft a": entry(30), "mixed outbox": [entry(31), entry(1)], journal: { changes: [entry(1)] } };
  const old = { "draft b": entry(31), outbox: [entry(31)], "old journal": { changes: [entry(31)] } };
  for (const [name, value] of Object.entries({ ...kept, ...old })) {
    for (const user of ["ann", "ben"]) open(undefined, undefined, user).setItem(name, JSON.stringify(value));
  }

  removeOldPlainTexts("ben");
  assert.deepEqual(open().keys(), Object.keys(kept));
  assert.equal(open(undefined, undefined, "ben").keys().length, 6);
});

test("a file of any size returns whole, and only with its secret", async () => {
  for (const size of [1, 256 * 1024, 600_000]) {
    const text = "x".repeat(size);
    const encrypted = await encryptBlob(key, new Blob([text]));
    assert.equal(await (await decryptBlob(key, encrypted)).text(), text);
    await assert.rejects(decryptBlob(otherKey, encrypted));
  }
});

test("a tab without the key keeps the files of the texts that a newer tab has taken over", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  globalThis.addEventListener = () => {};
  t.after(() => delete globalThis.addEventListener);
  const remove = t.mock.method(FileDatabase.prototype, "remove", async () => {});
  const { storage, files, unlock } = new UserData("ann", new AbortController().signal);
  const countRemovals = () => {
    remove.mock.resetCalls();
    files.removeUnusedSoon();
    for (let i = 0; i < 3; i++) t.mock.timers.tick(1000);
    return remove.mock.calls.flatMap((call) => call.arguments[0]).length;
  };

  for (const n of [1, 2]) open().setItem(`draft ${n}`, `{"files":[{"uri":"chat-local:${n}"}]}`);
  unlock();
  storage.removeItem("draft 1");
  assert.notEqual(countRemovals(), 0);

  // The old tab writes its journal again as soon as it misses it.
  open(key);
  storage.setItem("chat changes ann", `{"changes":[],"ended":[["a",true]]}`);
  assert.equal(countRemovals(), 0);
});
