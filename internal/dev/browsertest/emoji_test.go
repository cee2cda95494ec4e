package browsertest

import (
	"fmt"
	"testing"
)

// TestEmoji: the picker works by keyboard, remembers the skin tone and recent
// emoji, and offers no text. The field replaces shortcodes.
func TestEmoji(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	ben.send(room, "shipped")
	tab := ann.open(room.tag())
	tab.sees(".message", "shipped")
	tab.expect(`performance.getEntriesByType("resource").filter((r) => /emoji(table|picker)/.test(r.name))`, "")

	tab.write("textarea", ":tada: `:tada:`")
	tab.click("[part=send]", "")
	last := fmt.Sprintf(`ui.session.mirror.get(%q).messages[1]?.text`, room.ID)
	tab.waitFor("%s", last)
	tab.expect(last, "🎉 `:tada:`")

	const selected = "chat-emoji-picker [aria-selected=true]"
	open := func(selector, label string) {
		t.Helper()
		tab.click(selector, label)
		tab.waitFor(`$focused().matches("chat-emoji-picker input")`)
	}

	open("chat-composer button", "Add emoji")
	tab.setValue("chat-emoji-picker select", "✋🏿")
	tab.click("chat-emoji-picker button", "People")
	tab.sees(selected, "👋🏿")
	tab.press("ArrowDown", "ArrowRight", "ArrowUp")
	tab.sees(selected, "🤚🏿")

	tab.insertText("woman techn")
	tab.sees(selected, "👩🏿‍💻")
	tab.run(`$focused().dispatchEvent(new KeyboardEvent("keydown", { key: "Enter", keyCode: 229, bubbles: true }))`)
	tab.expect(`$("chat-emoji-picker").matches(":popover-open")`, "true")
	tab.press("Enter")
	tab.waitFor(`$("textarea").value === "👩🏿‍💻" && $focused() === $("textarea")`)

	open("chat-composer button", "Add emoji")
	tab.sees(selected, "👩🏿‍💻")
	tab.press("Escape")
	tab.waitFor(`!$("chat-emoji-picker") && $focused().ariaLabel === "Add emoji"`)

	tab.hover(".message", "shipped")
	tab.click(".actions button", "Add reaction")
	open(".menu [title='More reactions']", "")
	tab.insertText("shop-help.example")
	tab.sees("chat-emoji-picker [role=status]", "No emoji")
	tab.misses("chat-emoji-picker [role=option]", "")
	tab.press("Enter")
	tab.fill("chat-emoji-picker input", "parrot")
	tab.sees("[part=reaction]", "🦜")
	tab.expect(`$$("[part=reaction]").length`, "1")
}

// TestEmoji_ImportedReaction: a user joins and leaves a reaction that is a text.
func TestEmoji_ImportedReaction(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	room.importReaction(ben, "shipped", ":parrot:")

	tab := ann.open(room.tag())
	for _, count := range []int{2, 1} {
		tab.click("[part=reaction]", ":parrot:")
		tab.waitFor(`ui.session.mirror.get(%q).last.reactions[0].count === %dn`, room.ID, count)
		tab.sees("[part=reaction]", fmt.Sprint(":parrot: ", count))
	}
}
