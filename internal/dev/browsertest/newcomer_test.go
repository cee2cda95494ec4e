package browsertest

import (
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat"
)

func publicDirectory(o *chat.Options) { o.PublicDirectory = true }

// TestNewcomer_Browse: the directory has people, and then rooms to join.
func TestNewcomer_Browse(t *testing.T) {
	pages.enter(t)
	s := startSite(t, publicDirectory)
	bob := s.newUserNamed("bob")
	tab := bob.open(appTag)
	tab.click(".note button", "Browse people and rooms")
	tab.sees("chat-finder", "No other people or rooms yet")
	tab.expect(`$(".heading button").offsetLeft > $(".heading h2").offsetLeft`, "true")
	tab.click(".heading button", "Close")

	s.newUserNamed("zoe").newTitledRoom("general", "General")
	tab.sees(".entry", s.newRoom(bob).Name)
	tab.choose("chat-rooms .icon", "Browse people and rooms")
	tab.sees(".result", "General")
	tab.expect(`$$(".result .label").map((e) => e.textContent)`, "zoe,General")
	tab.screenshot("newcomer-browse")

	tab.click(".result", "zoe")
	tab.sees(".beginning", "zoe")
}

// TestNewcomer_FindByName: without a directory, no button promises one.
func TestNewcomer_FindByName(t *testing.T) {
	pages.enter(t)
	s := sharedSite(t)
	ada := s.newUser("ada")
	tab := s.newUser("bob").open(appTag)
	tab.click(".note button", "Find by name")
	tab.sees("chat-finder", "Type the exact name of a person or room")
	tab.screenshot("newcomer-find")

	tab.insertText(ada.name)
	tab.click(".result", ada.name)
	tab.sees(".beginning", ada.name)

	tab.choose("chat-rooms .icon", "Find by name")
	tab.sees("chat-finder", "Type the exact name of a person or room")
}

// TestNewcomer_NoBucket: a chat without files attaches none, and says why.
func TestNewcomer_NoBucket(t *testing.T) {
	pages.enter(t)
	s := startSite(t, func(o *chat.Options) { o.Bucket = nil })
	ada := s.newUser("ada")
	tab := ada.openRoom(s.newRoom(ada))
	tab.waitFor(`ui.session.limits`)
	expectRejection := func() {
		t.Helper()
		tab.sees("chat-composer", "File sharing is turned off in this chat.")
		tab.misses("chat-composer", "plan.txt")
	}

	const file = `new File(["plan"], "plan.txt")`
	tab.focus("textarea", "")
	tab.paste("[" + file + "]")
	expectRejection()
	tab.typeText("a")
	tab.misses("chat-composer", "File sharing")

	tab.run(`const dataTransfer = new DataTransfer();
	  dataTransfer.items.add(%s);
	  globalThis.drag = (type) => $(".pane").dispatchEvent(new DragEvent(type, { dataTransfer, cancelable: true }));
	  drag("dragenter")`, file)
	tab.misses(".drop", "")
	tab.run(`drag("drop")`)
	expectRejection()
}

// TestNewcomer_Invite: a room offers an invitation until it has two members.
func TestNewcomer_Invite(t *testing.T) {
	pages.enter(t)
	s := sharedSite(t)
	ada := s.newUser("ada")
	bob := s.newUser("bob")
	room := s.newRoom(ada)

	tab := ada.open(appTagFor(room.ID))
	tab.click(".beginning button", "Invite…")
	tab.write("chat-invitees input", bob.name)
	tab.click("chat-invitees button", "Invite")
	tab.sees("chat-invitees", "Invited")
	tab.screenshot("newcomer-invite")

	_, err := bob.JoinRoom(t.Context(), room.Name)
	assert.NoError(t, err)
	tab.misses(".beginning button", "")
}
