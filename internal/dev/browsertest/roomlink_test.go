package browsertest

import (
	"fmt"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/rpc/client"
)

// TestRoomLink_Directory: a link to a public room, or to a thread in it, offers
// to join the room.
func TestRoomLink_Directory(t *testing.T) {
	pages.enter(t)
	s := startSite(t, publicDirectory)
	ada := s.newUser("ada")
	room := s.newRoom(ada)
	root := ada.send(room, "welcome")
	ada.sendDraft(client.ToThread(room.ID, root), client.Draft{Text: "a reply"})

	tab := s.newUser("bob").openPage(fmt.Sprint("#", room.ID, "/", root))
	tab.sees(".vacant", "This is a public room")
	tab.screenshot("link-join")
	tab.click(".vacant button", "Join")
	tab.sees(".room .row", "welcome")
	tab.sees(".thread .row", "a reply")

	tab.checkPrivateLink(ada)
}

// TestRoomLink_NoDirectory: the node would reject a join by ID, so the page
// names a way that works.
func TestRoomLink_NoDirectory(t *testing.T) {
	pages.enter(t)
	ada, _, room := newPair(t)
	tab := ada.site.newUser("bob").openPage("#" + room.ID)
	tab.sees(".vacant", "search for its exact name")
	tab.misses(".vacant button", "")
	tab.screenshot("link-name")

	tab.write("chat-rooms input", room.Name)
	tab.click(".result", room.Name)
	tab.sees(".beginning", room.Name)

	tab.checkPrivateLink(ada)
}

// checkPrivateLink checks that a private room looks like a missing one.
func (a person) checkPrivateLink(owner testUser) {
	a.t.Helper()
	private, err := owner.CreatePrivateRoom(a.t.Context(), "secret")
	assert.NoError(a.t, err)

	visit := func(id string) string {
		a.run(`location.hash = %q`, id)
		a.waitFor(`$("chat-conversation").key === %q`, id)
		a.sees(".vacant", "does not exist, or you are not a member")
		return eval[string](a.t, a, `document.title + $("chat-conversation").innerHTML`)
	}
	assert.Equal(a.t, visit("r999999"), visit(private.ID))
}
