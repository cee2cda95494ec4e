import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { parse } from "../ui/message/formatting.ts";

const linksOf = (part) => (part.kind === "link" ? part.href : (part.parts ?? []).flatMap(linksOf));

// TestFirstLink in rpc/linkpreview has the same cases.
test("the node previews the first link that a message shows", () => {
  for (const [text, want] of JSON.parse(readFileSync("../../linkpreview/testdata/links.json", "utf8"))) {
    const links = parse(text, []).flatMap(linksOf);
    const first = links.find((href) => href.startsWith("http"));
    assert.equal(first ?? "", want && new URL(want).href, text);
  }
});

test("the node knows the same top-level domains", () => {
  const read = (file) => /knownDomains =([\s"+|a-z]+)"/.exec(readFileSync(file, "utf8"))[1].match(/\w+/g);
  assert.deepEqual(read("../../linkpreview/link.go"), read("ui/message/links.ts"));
});
