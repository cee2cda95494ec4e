package browsertest

import "testing"

// TestTranslations: a page gets the table of its language without loading
// again. rpc/web/js/test/strings.test.mjs checks the tables.
func TestTranslations(t *testing.T) {
	pages.enter(t)
	ann, _, room := newPair(t)
	tab := ann.open(room.tag())
	tab.sees("chat-room", "2 members")
	for _, c := range []struct{ tag, members string }{
		{"de-AT", "2 Mitglieder"}, {"ja", "メンバー2人"}, {"ar-EG", "عضوان"},
	} {
		tab.run(`document.documentElement.lang = %q`, c.tag)
		tab.sees("chat-room", c.members)
	}
}
