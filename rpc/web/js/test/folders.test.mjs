import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path/posix";
import { test } from "node:test";

// A folder imports only from itself and from the folders before it in its list.
// The components reach the client through its public name, so that a page and
// the components share one copy of it.
const layers = {
  client: ["base", "transport", "api", "store"],
  ui: [
    "core",
    "widgets",
    "emoji",
    "media",
    "account",
    "message",
    "composer",
    "rooms",
    "conversation",
    "admin",
    "elements",
  ],
};
const lazyImport = "ui/core/lazy.ts imports ui/elements/extras.ts";

for (const [root, folders] of Object.entries(layers)) {
  test(`${root} has only the listed folders`, () => {
    const found = readdirSync(root, { withFileTypes: true }).filter((entry) => entry.isDirectory());
    assert.deepEqual(found.map((entry) => entry.name).sort(), folders.toSorted());
  });

  for (const [i, folder] of folders.entries()) {
    const dir = `${root}/${folder}`;
    const allowed = folders.slice(0, i + 1).map((name) => `${root}/${name}/`);
    if (root === "client") allowed.push("gen/");

    test(`${dir} imports only from the folders before it`, () => {
      const files = readdirSync(dir, { recursive: true }).filter((name) => name.endsWith(".ts"));
      const violations = files.flatMap((name) => {
        const file = join(dir, name);
        return [...readFileSync(file, "utf8").matchAll(/(?:from |import |import\()"(\.[^"]*)"/g)]
          .map((match) => join(dirname(file), match[1]))
          .filter((target) => !allowed.some((prefix) => target.startsWith(prefix)))
          .map((target) => `${file} imports ${target}`)
          .filter((violation) => violation !== lazyImport);
      });
      assert.deepEqual(violations, []);
    });
  }
}
