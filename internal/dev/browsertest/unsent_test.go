package browsertest

import (
	"fmt"
	"testing"

	"example.com/chat/internal/dev/must"
)

// TestUnsent_Marks: whatever a user has made and not sent has a mark, and a
// logout asks about it. A failure names its room.
func TestUnsent_Marks(t *testing.T) {
	pages.enter(t)
	ctx := t.Context()
	ann, ben, room := newPair(t)
	other := room.site.newRoom(ann, ben)
	ann.send(room, "lunch?")
	ben.send(room, "price is 100")
	const entry = "chat-rooms .entry"

	tab := ben.openPage("#" + room.ID)
	tab.openMenu("lunch?", "Reply in thread")
	tab.write(".thread textarea", "at noon")
	tab.click(".thread .leave", "")
	tab.sees(".replies", "Your reply is not sent yet")
	tab.sees(entry, "Draft: at noon")
	tab.screenshot("unsent-thread")
	tab.chooseInAccount("Log out")
	tab.sees("dialog", "You have drafts")
	tab.click("dialog button", "Cancel")

	tab.run(`$("chat-app").voiceMessages = true`)
	tab.click(entry, other.Name)
	tab.click("[part=record]", "")
	tab.sees("[role=timer]", "0:01")
	tab.click(entry, room.Name)
	tab.sees(entry, "Draft: Voice message")

	tab.click(entry, "at noon")
	setOffline(t, tab, true)
	tab.focus(".thread textarea", "")
	tab.press("Enter")
	tab.click(".thread .leave", "")
	tab.sees(entry+":has(.preview svg)", "You: at noon")
	tab.openMenu("price is 100", "Edit")
	tab.fill(composerField, "price is 999")
	tab.sees(entry+":has(.preview svg)", "You: price is 999")

	tab.click(entry, other.Name)
	must.Do(ann.Remove(ctx, room.ID, ben.name))
	tab.reconnect()
	tab.sees("dialog label", fmt.Sprintf("%s: Your edit was not saved.", room.Name))
}

// TestUnsent_Forms: a form changes nothing before Save, and takes no spaces for a name.
func TestUnsent_Forms(t *testing.T) {
	pages.enter(t)
	ann, _, room := newPair(t)
	tab := ann.open(room.appTag())
	tab.run(`await chat.accounts.updateAccount({ avatarUri: "avatars/ann.png" })`)
	tab.waitFor(`ui.session.mirror?.account?.avatarUri`)

	tab.openProfile()
	tab.click("dialog button", "Remove photo")
	tab.misses("dialog button", "Remove photo")
	tab.click("dialog button", "Cancel")

	tab.click("button.title", "")
	tab.click("chat-details button", "Edit name and topic")
	tab.fill("dialog [name=name]", " \u200b ")
	tab.sees("dialog [name=name]:invalid", "")
	tab.expect(`attempts.filter((a) => /Update(Account|Room)/.test(a)).length`, "1")
}

// TestUnsent_Reconnect: "Cannot connect" goes away when the connection returns.
func TestUnsent_Reconnect(t *testing.T) {
	pages.enter(t)
	ann, _, room := newPair(t)
	tab := ann.open(room.appTag(), lossyPage)
	tab.click("button.title", "")
	tab.sees("chat-members li", ann.name)

	setOffline(t, tab, true)
	tab.click("chat-details button", "Files")
	tab.write("chat-rooms input", "nobody")
	tab.waitFor(`(expireCalls(), $$(".error").filter((e) => e.textContent.includes("Cannot connect")).length === 2)`)

	tab.reconnect()
	tab.sees("chat-collection", "No files yet")
	tab.sees("chat-finder", "No people or rooms found")
	tab.misses(".error", "Cannot connect")
}
