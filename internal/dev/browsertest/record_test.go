package browsertest

import (
	"testing"

	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/adminpb"
)

// TestRecord: an open page learns that its room keeps a record. It says so
// wherever a change would otherwise look final, and offers the owner nothing that
// would remove the record.
func TestRecord(t *testing.T) {
	pages.enter(t)
	s := sharedSite(t)
	ann := s.newUser("ann")
	room := s.newRoom(ann)
	seq := ann.send(room, "Take 50 mg")

	tab := ann.openRoom(room)
	tab.sees(".row", "Take 50 mg")
	tab.misses(".record", "")
	must.Get(s.node.Admin().SetRecordKeeping(t.Context(),
		&adminpb.SetRecordKeepingRequest{RoomId: room.ID, KeepVersions: new(true)}))
	tab.sees(".record", "including edited and deleted messages")

	tab.openMenu("Take 50 mg", "Edit")
	tab.sees(".subject", "The earlier version stays on record")
	tab.checkPart("with a record", "chat-room")
	tab.screenshot("record-edit")
	tab.setValue("chat-composer textarea", "Take 5 mg")
	tab.press("Enter")
	tab.sees(".row", "Take 5 mg")

	tab.click("button.title", "")
	tab.sees("chat-details button", "Room settings")
	tab.misses("chat-details button", "Delete room")
	tab.click("chat-details button", "Room settings")
	tab.sees("dialog [name=slowMode]", "")
	tab.misses("dialog [name=retention]", "")
	tab.press("Escape")
	tab.misses("dialog [name=slowMode]", "")
	tab.press("Escape")

	tab.openMenu("Take 5 mg", "Delete for everyone")
	tab.sees("dialog", "The message stays in the record")
	tab.usePhone()
	tab.screenshot("record-delete")
	tab.submit("Delete message")
	tab.misses(".row", "Take 5 mg")
	tab.screenshot("record-phone")

	waitUntil(t, "the record has both texts", func() bool {
		return len(must.Get(s.node.Admin().Versions(t.Context(), room.ID, seq))) == 2
	})
}

// TestRecord_Limits: the page promises no deletion, which a legal hold would
// prevent. It explains the limit of versions in the user's language.
func TestRecord_Limits(t *testing.T) {
	pages.enter(t)
	s := sharedSite(t)
	ann := s.newUser("ann")
	room := s.newRoom(ann)
	seq := ann.send(room, "first")

	tab := ann.openRoom(room)
	tab.run(`await chat.rooms.updateRoom({ roomId: %q, rules: { retention: { seconds: 172800n } } })`, room.ID)
	tab.click("button.title", "")
	tab.sees("chat-details .kind", "Messages are deleted after 2 days")
	must.Get(s.node.Admin().SetRecordKeeping(t.Context(),
		&adminpb.SetRecordKeepingRequest{RoomId: room.ID, KeepVersions: new(true)}))
	tab.sees("chat-details .kind", "Messages are kept for at least 2 days")
	tab.press("Escape")

	tab.run(`for (let i = 1; i <= 100; i++) await chat.messages.updateMessage({ roomId: %q, seq: %dn, text: "version " + i })`,
		room.ID, seq)
	tab.openMenu("version 100", "Edit")
	tab.sees(".subject", "Edit message")
	tab.run(`document.documentElement.lang = "de"`)
	tab.sees(".subject", "Nachricht bearbeiten")
	tab.fill(composerField, "one more")
	tab.sees("chat-composer", "Senden Sie eine neue Nachricht")
	tab.hasTyped("one more")
}

// testLegalHold sets a hold on the page for operators, and ends it.
func (a adminTest) testLegalHold() {
	toggleHold := func() {
		a.page.choose("[title='Actions for lobby']", "Keep a record")
		a.page.click("dialog [name=legalHold]", "")
		a.page.screenshot("admin-record")
		a.page.submit("Keep a record")
	}

	toggleHold()
	a.page.sees(".list .tag", "legal hold")
	a.page.choose("[title='Actions for lobby']", "Delete room")
	a.page.sees("dialog", "first end the hold")
	a.page.press("Escape")

	toggleHold()
	a.page.sees(".list .tag", "keeps a record")

	a.page.setValue("select.filter", "held")
	a.page.sees(".notice", "No rooms")
	a.page.setValue("select.filter", "")
	a.page.sees(".list .tag", "keeps a record")
}
