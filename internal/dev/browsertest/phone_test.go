package browsertest

import (
	"strings"
	"testing"

	"example.com/chat/rpc/client"
)

// TestRoom_Phone: in the smallest size, content stays inside of its message,
// the actions are on the screen, and a thread covers the room.
func TestRoom_Phone(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	ben.setDisplayName(strings.Repeat("W", 60))
	accents := strings.Repeat("a"+strings.Repeat("\u0301", 40), 12)
	room.importReaction(ben, accents, strings.Repeat("W", 30))
	long := strings.Repeat("long_", 29)
	file := client.Attachment{URI: "https://example.com/1", Name: long}
	ben.sendDraft(client.ToRoom(room.ID), client.Draft{Text: long, Attachments: []client.Attachment{file}})
	root := ben.sendDraft(client.ToRoom(room.ID), client.Draft{Text: "?", ReplyTo: 2})

	tab := ann.openRoom(room, pageOptions{phone: true})
	tab.setSize(320, 400)
	tab.longPress(".markdown", "?")
	tab.expect(`$$(".sheet button").filter((e) => e.getBoundingClientRect().right > 320).length`, "0")
	tab.expect(`$$(".message > *, .pane > header > *").filter((e) => e.getBoundingClientRect().right > 320).length`, "0")
	tab.expect(`$(".scroll").scrollWidth - $(".scroll").clientWidth`, "0")
	tab.expect(`$$(".body").every((e) => getComputedStyle(e).contain === "paint")`, "true")

	tab.tap(".sheet button", "Reply in thread")
	tab.sees(".pane.thread .root", "?")
	tab.misses(".pane.room", "")
	ann.waitForMarker(room, root)

	covered := ben.send(room, "behind the thread")
	tab.hasOnce("behind the thread")
	tab.expectMarker(room, root)

	tab.click("button", "Close thread")
	tab.sees(".row:has(.unread)", "behind the thread")
	ann.waitForMarker(room, covered)
}
