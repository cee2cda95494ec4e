package browsertest

import (
	"fmt"
	"testing"
	"time"
)

// TestPage_Features: alice and bob use all features of a room with each other.
func TestPage_Features(t *testing.T) {
	pages.enter(t)
	alice, bob := openPair(t)
	room := fmt.Sprintf("plans-%d", time.Now().UnixNano())

	// Alice creates a private room. Bob declines the first invitation, and
	// accepts the second one.
	alice.click("#rooms [title='Add rooms']", "")
	alice.click(".menu button", "Create room")
	eval[any](t, alice, `document.querySelector("dialog [name=isPrivate]").click()`)
	alice.fill("dialog [name=name]", room)
	alice.sees("#title [data-sign=lock] + .name", room)
	alice.click("#title", "")
	for _, answer := range []string{"Decline", "Join"} {
		alice.click("#panel button", "Invite…")
		alice.fill("dialog [name=user]", "bob")
		alice.sees("#panel li", "invited")
		bob.sees("#invitations li", room)
		bob.click("#invitations button", answer)
		bob.misses("#invitations li", room)
		alice.misses("#panel li", "invited")
	}
	bob.sees("#title .name", room)

	// A mention counts while bob reads another room.
	bob.click("#rooms li button", "room-")
	alice.say("@bob look at https://example.com/plans")
	bob.sees("#rooms li button:has(.mentions)", room) // other tests leave mentions in their rooms
	bob.sees("#rooms .mentions", "@1 mentions")
	bob.click("#rooms li button", room)
	bob.sees(".messages > .new .own", "@bob")
	bob.sees(".messages a", "https://example.com/plans")
	bob.misses("#rooms li button:has(.mentions)", room)

	// Reply, quote, reaction, edit and pin.
	bob.openMenu("look at", "Reply")
	bob.say("I like it")
	alice.sees(".messages .quote", "look at")
	alice.openMenu("I like it", "👍")
	bob.sees(".messages .reactions", "👍 1")
	eval[any](t, bob, `document.querySelector(".composer textarea").dispatchEvent(new KeyboardEvent("keydown", { key: "ArrowUp", bubbles: true }))`)
	bob.sees(".subject", "Edit message")
	bob.say("I love it")
	alice.sees(".messages > li:has(.edited)", "I love it")
	alice.openMenu("I love it", "Pin for everybody")
	bob.sees(".messages > .pinned", "I love it") // the panel reads its list only once
	bob.click("#title", "")
	bob.click("#panel button", "Pinned messages")
	bob.sees("#panel .collection", "I love it")

	// Save and hide affect only bob, and a deletion both.
	bob.openMenu("look at", "Save for me")
	waitUntil(t, "bob has saved the message", func() bool {
		bob.choose("#account", "Saved messages") // the panel reads its list only once
		bob.misses("#panel .empty", "Loading")
		return eval[bool](t, bob, bob.find("#panel .collection", "look at")+" !== undefined")
	})
	bob.openMenu("look at", "Hide for me")
	bob.misses(".messages > li > .bubble > .text", "look at")
	alice.sees(".messages > li", "look at")
	alice.openMenu("I love it", "Delete for everybody")
	alice.click("dialog button", "Delete")
	bob.sees(".messages > .deleted", "Message deleted")

	// Roles: what bob may not do is not offered, and alice can remove him.
	alice.click("#panel button", "Change rules")
	eval[any](t, alice, `document.querySelector("dialog [name=send]").value = 6`)
	alice.click("dialog button", "Save")
	bob.sees(".composer:has(:disabled)", "")
	alice.click("#panel li:has(.name) [title='Actions for bob']", "")
	alice.click(".menu button", "Ban from the room")
	bob.misses("#rooms li", room)
	bob.sees("#none", "Choose a conversation")
	alice.sees("#panel li", "banned")
	alice.click("#panel li:has(.name) [title='Actions for bob']", "")
	alice.click(".menu button", "End the ban")
	alice.misses("#panel li", "banned")
	alice.click("#panel button", "Delete room")
	alice.click("dialog button", "Delete room")
	alice.misses("#rooms li", room)
}
