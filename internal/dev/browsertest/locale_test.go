package browsertest

import (
	"fmt"
	"os"
	"regexp"
	"testing"
)

// compareScript returns the faults of a table of strings. A form for exactly
// zero, one or two may say its number in words.
const compareScript = `(language, table, en) => {
  const faults = Object.keys(table).filter((key) => !(key in en)).map((key) => key + " is unknown");
  const categories = new Intl.PluralRules(language).resolvedOptions().pluralCategories.sort().join();
  const placeholders = (text) => [...new Set(text.match(/\{\w+\}/g))].sort();
  for (const [key, english] of Object.entries(en)) {
    if (!table[key]) {
      faults.push(key + " is missing");
      continue;
    }
    const forms = table[key].other ? table[key] : { other: table[key] };
    if ((english.other || table[key].other) && Object.keys(forms).sort().join() !== categories)
      faults.push(key + " needs the forms " + categories);
    for (const [category, text] of Object.entries(forms)) {
      const isNeeded = (p) => !/zero|one|two/.test(category) || !/count|number/.test(p) || text.includes(p);
      const want = placeholders(english.other ?? english).filter(isNeeded).join();
      if (placeholders(text).join() !== want) faults.push(key + " needs the placeholders " + want);
    }
  }
  return faults.join("\n");
}`

// TestTranslations: each table has all keys, placeholders and plural forms, and
// a page gets the table of its language without loading again.
func TestTranslations(t *testing.T) {
	pages.enter(t)
	ann, _, room := newPair(t)
	tab := ann.open(room.tag())
	tab.sees("chat-room", "2 members")
	for _, c := range []struct{ language, tag, members string }{
		{"de", "de-AT", "2 Mitglieder"}, {"ja", "ja", "メンバー2人"}, {"ar", "ar-EG", "عضوان"},
	} {
		compare := fmt.Sprintf("(%s)(%q, %s, %s)", compareScript, c.language, readStrings(t, c.language), readStrings(t, "en"))
		if faults := eval[string](t, tab, compare); faults != "" {
			t.Errorf("strings/%s.ts:\n%s", c.language, faults)
		}
		tab.run(`document.documentElement.lang = %q`, c.tag)
		tab.sees("chat-room", c.members)
	}
}

// readStrings returns the table of a language as an expression.
func readStrings(t *testing.T, language string) string {
	t.Helper()
	source, err := os.ReadFile("../../../rpc/web/js/ui/core/strings/" + language + ".ts")
	must(t, err)
	return string(regexp.MustCompile(`(?ms)\{$.*^\}`).Find(source))
}
