package browsertest

import (
	"fmt"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/rpc/client"
)

// TestRoom_Thread: a user discusses a message in a thread, with and without
// following it.
func TestRoom_Thread(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	thread := client.ToThread(room.ID, ann.send(room, "lunch?"))
	tab := ben.openRoom(room)

	// Ben opens the thread before it exists, and does not follow it.
	tab.openMenu("lunch?", "Reply in thread")
	tab.sees(".pane.thread .root", "lunch?")
	tab.waitFor(`$focused().matches(".pane.thread textarea")`)
	ann.sendDraft(thread, client.Draft{Text: "pizza"})
	tab.hasOnce("pizza")
	tab.sees(".announcer", "pizza")
	tab.openMenu("pizza", "👍")
	tab.sees(".pane.thread .reactions", "👍 1")

	ann.sendDraft(thread, client.Draft{Text: "or soup"})
	tab.sees(".pane.room .replies", "2 replies")
	tab.sees(".announcer", "or soup") // the thread is read later than its root
	tab.misses(".pane.room .row", "pizza")

	// The keys of an input method are no commands.
	tab.focus(".pane.thread textarea", "")
	tab.run(`for (const key of [{ keyCode: 229 }, { isComposing: true }])
	  $focused().dispatchEvent(new KeyboardEvent("keydown", { key: "Escape", bubbles: true, ...key }))`)
	tab.settle()
	tab.expect(`!!$(".pane.thread")`, "true")
	tab.press("Escape")
	tab.misses(".pane.thread", "")
	tab.waitFor(`$focused().matches(".pane.room textarea")`)

	// A search result names the thread by its ID.
	tab.click("button", "Search messages")
	tab.fill("chat-panel input", "soup")
	tab.click("chat-panel .jump", "")
	tab.sees(".pane.thread .row:focus", "or soup")
	tab.misses("header button", "Back")
	tab.expect(`$$(".announcer p").length <= 2`, "true")

	// Followers have unread replies.
	tab.click(".follow", "Follow")
	tab.sees(".follow", "Unfollow")
	tab.click("button", "Close thread")
	ann.sendDraft(thread, client.Draft{Text: "at noon"})
	tab.click(".replies", "3 replies 1 new")
	tab.sees(".pane.thread .row:has(.unread)", "at noon")
	tab.misses(".replies .count", "")
	tab.click(".follow", "Unfollow")
	tab.sees(".follow", "Follow")

	// Threads have the rule for messages, unless they have their own.
	setRules := func(r client.Rules) {
		t.Helper()
		_, err := ann.UpdateRoom(t.Context(), room.ID, client.RoomUpdate{Rules: &r})
		assert.NoError(t, err)
	}
	setRules(client.Rules{Send: client.RoleOwner})
	tab.sees(".pane.thread textarea:disabled", "")
	setRules(client.Rules{Send: client.RoleOwner, ThreadReply: client.RoleMember})
	tab.fill(".pane.thread textarea:enabled", "fine")
	tab.hasOnce("fine")
	tab.sees(".follow", "Unfollow")

	assert.NoError(t, ann.Remove(t.Context(), room.ID, ben.name))
	tab.misses(".pane.thread", "")
	tab.sees(".vacant", "you are not a member")
}

// TestRoom_ThreadWithoutRoot: a thread works for a user who cannot read its
// root, with and without following it. The root is hidden, because an expiry
// would take minutes.
func TestRoom_ThreadWithoutRoot(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	root := ann.send(room, "lunch?")
	for _, text := range []string{"pizza", "soup"} {
		ann.sendDraft(client.ToThread(room.ID, root), client.Draft{Text: text})
	}
	assert.NoError(t, ben.Hide(t.Context(), room.ID, root))

	tab := ben.open(fmt.Sprintf(`<chat-room room="%s/%d"></chat-room>`, room.ID, root))
	for i, text := range []string{"salad", "rice"} {
		if i > 0 {
			tab.reload()
		}
		tab.hasOnce("pizza")
		tab.hasOnce("soup")
		tab.sees(".pane.thread", "The original message is not available.")
		tab.fill(".pane.thread textarea", text)
		tab.hasOnce(text)
	}
}
