import assert from "node:assert/strict";
import { test } from "node:test";
import { replaceShortcodes } from "../ui/emoji/emoji.ts";

// A text without a result stays as it was typed.
const texts = [
  [":tada: :TADA:, (:thumbsup:) :thinking_face: :flag-de:", "🎉 🎉, (👍) 🤔 🇩🇪"],
  [":+1::skin-tone-4::heart::nope::one:", "👍🏽❤️:nope:1️⃣"],
  ["やった:tada:です", "やった🎉です"],
  ["10:30:45 1:100:2 main.go:100: fe80::a:b: std::x::y :constructor: :__proto__:"],
  ["`:tada:` https://example.org/?a=:tada: [a](https://example.org/=:tada:)"],
  ["```\n:tada:\n```"],
];

for (const [text, want = text] of texts) {
  test(`shortcodes: ${JSON.stringify(text)}`, async () => assert.equal(await replaceShortcodes(text), want));
}
