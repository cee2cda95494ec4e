import assert from "node:assert/strict";
import { test } from "node:test";
import ar from "../ui/core/strings/ar.ts";
import de from "../ui/core/strings/de.ts";
import { en } from "../ui/core/strings/en.ts";
import es from "../ui/core/strings/es.ts";
import fr from "../ui/core/strings/fr.ts";
import ja from "../ui/core/strings/ja.ts";
import pt from "../ui/core/strings/pt.ts";
import zh from "../ui/core/strings/zh.ts";

const formsOf = (text) => (text.other ? text : { other: text });
const placeholders = (text) => [...new Set(text.match(/\{\w+\}/g))].sort();

for (const [language, table] of Object.entries({ ar, de, es, fr, ja, pt, zh })) {
  test(`${language}.ts has the keys of en.ts`, () => {
    const translated = Object.keys(table).filter((key) => table[key]);
    assert.deepEqual(translated.sort(), Object.keys(en).sort());
  });

  test(`${language}.ts has the plural forms of its language`, () => {
    const categories = new Intl.PluralRules(language).resolvedOptions().pluralCategories.sort();
    for (const [key, text] of Object.entries(table)) {
      if (en[key].other || text.other) assert.deepEqual(Object.keys(formsOf(text)).sort(), categories, key);
    }
  });

  test(`${language}.ts has the placeholders of en.ts`, () => {
    for (const [key, forms] of Object.entries(table)) {
      for (const [category, text] of Object.entries(formsOf(forms))) {
        // A form for exactly zero, one or two may say its number in words.
        const isNeeded = (p) => !/zero|one|two/.test(category) || !/count|number/.test(p) || text.includes(p);
        assert.deepEqual(placeholders(text), placeholders(en[key].other ?? en[key]).filter(isNeeded), key);
      }
    }
  });
}
