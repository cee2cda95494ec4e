package browsertest

import (
	"strings"
	"testing"
)

// TestTranslations: a page gets the table of its language without loading
// again. rpc/web/js/test/strings.test.mjs checks the tables.
func TestTranslations(t *testing.T) {
	pages.enter(t)
	ann, _, room := newPair(t)
	tab := ann.open(room.tag())
	tab.sees("chat-room", "2 members")

	for _, c := range []struct{ tag, members string }{
		{"de-AT", "2 Mitglieder"}, {"ja", "メンバー2人"}, {"ar-EG", "عضوان"},
		{"es-MX", "2 miembros"}, {"fr", "2 membres"}, {"pt-BR", "2 membros"}, {"zh-CN", "成员"},
	} {
		tab.run(`document.documentElement.lang = %q`, c.tag)
		tab.sees("chat-room", c.members)
	}

	// A node describes a rejected value in English.
	tab.run(`document.documentElement.lang = "es"`)
	tab.click("button.title", "2 miembros")
	tab.click("chat-details .rows:nth-of-type(2) button", "")
	tab.fill("dialog [name=topic]", strings.Repeat("x", 5000))
	tab.waitFor(`$("dialog .error").textContent === ui.t("fieldTooLong", { field: "Tema" })`)
}
