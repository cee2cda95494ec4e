import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { decryptBlob, encryptBlob } from "../ui/core/cipher.ts";
import { plainTexts, removeAbandonedTexts, removeOldPlainTexts, removeTexts } from "../ui/core/texts.ts";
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
  plainTexts("ann").setItem("draft a", "plain");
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
      open(key).setItem("draft a", `{"time":0.5}`);
      plainTexts("ann").setItem("outbox", `[{"id":"b"}]`);
      plainTexts("ann").setItem("draft a", `{"time":1}`);
      const want = { outbox: `[{"id":"b"}]`, "draft a": `{"time":1}` };

      writesLeft = writes;
      isKilled = kills;
      const store = open(key);
      if (!kills) assert.deepEqual(readAll(store), want);

      writesLeft = Infinity;
      assert.deepEqual([readAll(open(key)), readAll(open())], [want, {}]);
    }
  }
});

test("a plain list waits until the encrypted list with its name is gone", () => {
  open(key).setItem("outbox", `["encrypted"]`);
  plainTexts("ann").setItem("outbox", `["plain"]`);
  const store = open(key);
  assert.deepEqual(readAll(store), { outbox: `["encrypted"]` });

  store.removeItem("outbox");
  assert.deepEqual([readAll(open(key)), readAll(open())], [{ outbox: `["plain"]` }, {}]);
});

test("the texts follow a key that a restore has changed", () => {
  const store = open(key);
  store.setItem("draft a", "text");
  store.unlock(otherKey);
  assert.deepEqual([readAll(open(otherKey)), Object.keys(localStorage).length], [{ "draft a": "text" }, 1]);
});

test("a store that is denied its key writes nothing, and reads plain texts until they change", () => {
  for (const name of ["draft a", "draft b"]) plainTexts("ann").setItem(name, "old");
  const store = open();
  assert.deepEqual(readAll(store), { "draft a": "old", "draft b": "old" });

  for (const name of ["draft b", "draft c"]) store.setItem(name, "secret");
  assert.deepEqual({ ...localStorage }, { "chat ann draft a": "old" });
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
    for (const user of ["ann", "ben"]) plainTexts(user).setItem(name, JSON.stringify(value));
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
