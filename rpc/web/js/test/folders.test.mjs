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

const listModules = (dir) =>
  readdirSync(dir, { recursive: true })
    .filter((name) => name.endsWith(".ts"))
    .map((name) => join(dir, name));

/** listImports includes import() and the imports of types. */
const listImports = (file) =>
  [...readFileSync(file, "utf8").matchAll(/(?:from |import |import\(\s*)"(\.[^"]*)"/g)].map((match) =>
    join(dirname(file), match[1]),
  );

for (const [root, folders] of Object.entries(layers)) {
  test(`${root} has only the listed folders`, () => {
    const found = readdirSync(root, { withFileTypes: true }).filter((entry) => entry.isDirectory());
    assert.deepEqual(found.map((entry) => entry.name).sort(), folders.toSorted());
  });

  test(`${root} has no cycle of imports`, () => {
    const checked = new Set();
    const visit = (file, importers) => {
      const path = [...importers, file];
      assert.ok(!importers.includes(file), path.slice(path.indexOf(file)).join(" imports "));
      if (checked.has(file) || !file.startsWith(`${root}/`)) return;

      checked.add(file);
      for (const target of listImports(file)) visit(target, path);
    };
    for (const file of listModules(root)) visit(file, []);
  });

  for (const [i, folder] of folders.entries()) {
    const dir = `${root}/${folder}`;
    const allowed = folders.slice(0, i + 1).map((name) => `${root}/${name}/`);
    if (root === "client") allowed.push("gen/");

    test(`${dir} imports only from the folders before it`, () => {
      const violations = listModules(dir).flatMap((file) =>
        listImports(file)
          .filter((target) => !allowed.some((prefix) => target.startsWith(prefix)))
          .map((target) => `${file} imports ${target}`),
      );
      assert.deepEqual(violations, []);
    });
  }
}
