package browsertest

import (
	"fmt"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/client"
)

// recordEvents keeps the details of the events of the components in the array
// events, and the newest detail of each type in the object last.
const recordEvents = `Object.assign(globalThis, { events: [], last: {} });
  for (const type of ["chat-open", "chat-title", "chat-unread"])
    addEventListener(type, (e) => events.push((last[type] = e.detail)));`

// newTitledRoom creates a public room with a name and a display name.
func (u testUser) newTitledRoom(name, title string) testRoom {
	t := u.site.t
	t.Helper()
	room, err := u.CreateRoom(t.Context(), name)
	assert.NoError(t, err)
	room, err = u.UpdateRoom(t.Context(), room.ID, client.RoomUpdate{DisplayName: &title})
	assert.NoError(t, err)
	return testRoom{room, u.site}
}

// TestRoomList_Find: users and rooms are found by the names that people know,
// no room passes for another, and any title makes a room.
func TestRoomList_Find(t *testing.T) {
	pages.enter(t)
	s := startSite(t, func(o *chat.Options) { o.PublicDirectory = true })
	ann := s.newUserNamed("ann")
	marta := s.newUserNamed("u48213")
	marta.setDisplayName("Marta Lindqvist")
	marta.newTitledRoom("qb", "Quarterly Budget")
	marta.newTitledRoom("evil", "announcements")
	marta.newTitledRoom("えいぎょう", "")
	s.newKeyRoom("Łódź: café İzmir ｶﾀｶﾅ", ann)

	tab := ann.open(appTag)
	const field = "chat-rooms input"
	for _, c := range [][2]string{
		{"lindqvist", "Marta Lindqvist @u48213"}, {"BUDGET", "Quarterly Budget #qb"}, {"@u48", "Marta"},
		{"lodz cafe", "Łódź"}, {"izmir", "Łódź"}, {"かたかな", "Łódź"},
	} {
		tab.write(field, c[0])
		tab.sees(".result", c[1])
	}

	// These keys belong to an input method, in Chromium and in Safari.
	tab.write(field, "えい")
	tab.sees(".result", "えいぎょう")
	tab.run(`for (const key of ["Enter", "Escape", "ArrowDown"]) for (const how of [{ isComposing: true }, { keyCode: 229 }])
	  $(%q).dispatchEvent(new KeyboardEvent("keydown", { key, ...how, bubbles: true, composed: true }))`, field)
	tab.expect(`[$focused().value, attempts.some((a) => a.endsWith("JoinRoom"))]`, "えい,false")

	tab.write(field, "announce")
	tab.sees(".result", "announcements #evil")
	tab.press("Enter")
	tab.sees(".conversations [aria-current]", "announcements #evil")
	tab.waitFor(`$focused().localName === "textarea"`)

	tab.press("Control+k")
	tab.typeText("marta")
	tab.sees(".result", "Marta")
	tab.press("ArrowDown", "Enter")
	tab.sees(".conversations [aria-current]", "Marta Lindqvist @u48213")
	tab.press("Control+k", "ArrowDown", "ArrowDown", "Enter")
	tab.sees(".conversations [aria-current]", "Łódź") // the second newest

	tab.click("chat-rooms .icon", "New conversation")
	tab.click(".menu button", "Browse people and rooms")
	tab.sees(".result", "Quarterly Budget")
	tab.press("Escape")

	for _, c := range [][2]string{
		{"Summer party 🎉", "summer-party"}, {"Summer party!", `summer-party-\d+`}, {"Nora’s team", "noras-team"},
		{"צוות QA", `צוות-\d+`}, {"ห้องประชุมฝ่ายการตลาดและการขาย", "ห้องประชุม.*"}, {"🎉", `room-\d+`},
		{"Admin", `admin-\d+`}, {"2027 ميزانية", `ميزانية-\d+`}, {"ITотдел", `room-\d+`}, {"lobby", "lobby"},
	} {
		tab.write(field, c[0])
		tab.click("chat-finder button", "Create room")
		tab.sees("dialog", "")
		tab.press("Enter")
		tab.sees(".conversations [aria-current]", c[0])
		tab.waitFor(`/^%s$/.test(ui.session.mirror.get($("chat-app").room).room.name)`, c[1])
	}
}

// TestRoomList_BesideRoom: the list leads a <chat-room>, also to an invitation,
// a thread, a search result, and a room that is found without a directory.
func TestRoomList_BesideRoom(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	order := ann.site.newKeyRoom("Order 1", ann)
	root := ann.send(room, "Lunch on **Friday**?")
	tab := ann.open(fmt.Sprintf(`<chat-room-list for="r"></chat-room-list><chat-room id="r" room-key=%q></chat-room>`, order.Key),
		pageOptions{script: recordEvents})
	tab.sees("[aria-current]", "Order 1")
	tab.sees(".preview", "Lunch on Friday?")

	secret, err := ben.CreatePrivateRoom(t.Context(), "secret")
	assert.NoError(t, err)
	for _, answer := range []string{"Decline", "Join"} {
		assert.NoError(t, ben.Invite(t.Context(), secret.ID, ann.name))
		tab.sees(".invitation", ben.name)
		tab.click(".invitation button", answer)
		tab.misses(".invitation", "")
	}
	tab.sees("chat-room >>> header", "secret")
	tab.expect(`last["chat-open"].room`, secret.ID)

	ben.sendDraft(client.ToRoom(room.ID), client.Draft{Text: "@" + ann.name, Mentions: []string{ann.name}})
	tab.sees(".conversations .mentions", "1 mention")
	ben.sendDraft(client.ToThread(room.ID, root), client.Draft{Text: "at noon"})
	tab.click(".conversations .unread", "Lunch on Friday?")
	tab.sees("chat-room >>> .thread", "at noon")
	tab.misses(".conversations .unread", "Lunch on Friday?")
	tab.click(".entry", "Order 1")
	tab.expect(`last["chat-open"].key`, order.Key)

	tab.write("chat-rooms input", "lunch")
	tab.click("chat-finder button", "Search messages")
	tab.click(".results .jump", "Lunch")
	tab.waitFor(`$focused().closest("chat-timeline") && $focused().textContent.includes("Lunch")`)
	tab.click("chat-room-list >>> chat-panel .icon", "Close")

	name := randomName()
	ben.newTitledRoom("team-"+name, "Team "+name)
	tab.write("chat-rooms input", "Team "+name)
	tab.click(".result", "Team "+name)
	tab.sees("chat-room >>> header", "Team "+name)
}

// TestRoomList_Archive: an archived room leaves the list, but the user can
// still find and read it. It returns with a message, or when it is restored.
func TestRoomList_Archive(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	ann.send(room, "Lunch on Friday?")
	assert.NoError(t, ben.Archive(t.Context(), room.ID))

	tab := ben.open(appTag)
	tab.sees("chat-rooms", "No conversations yet")
	tab.write("chat-rooms input", "lunch")
	tab.click("chat-finder button", "Search messages")
	tab.click(".results .jump", room.Name)
	tab.sees(".message", "Lunch on Friday?")
	tab.sees(".topic", "Archived")

	ann.send(room, "Or on Monday?")
	tab.sees(".message", "Or on Monday?")
	tab.sees(".conversations .entry", room.Name)
	tab.misses(".topic", "Archived")

	tab.click("button.title", room.Name)
	tab.click("chat-panel button", "Archive room")
	tab.click("dialog button", "Archive")
	tab.misses(".conversations .entry", room.Name)

	tab.click("chat-rooms .icon", "New conversation")
	tab.click(".menu button", "Show archived rooms")
	tab.click(".result", room.Name)
	tab.click("button.title", room.Name)
	tab.click("chat-panel button", "Unarchive room")
	tab.click("dialog button", "Unarchive")
	tab.sees(".conversations .entry", room.Name)
}

// TestUnread: a badge counts all rooms or one, also if the mirror has not
// loaded it. It reads neither messages nor profiles.
func TestUnread(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	order := ann.site.newKeyRoom("Order 1", ann, ben)
	ben.sendMany(order, 2)
	for range 50 { // the number of rooms with which a mirror starts
		ann.site.newKeyRoom("newer", ann)
	}

	tab := ann.open(fmt.Sprintf(`<chat-unread id="all"></chat-unread><chat-unread id="order" room-key=%q></chat-unread>
	  <chat-unread id="none" room-key="order:none"></chat-unread>`, order.Key), pageOptions{script: recordEvents})
	tab.sees("#order >>> .badge", "2 unread messages")
	tab.sees("#all >>> .badge", "2 unread messages")

	ben.send(room, "hello")
	tab.sees("#all >>> .badge", "3 unread messages")
	tab.expect(`[$("#order").count, $("#none").checkVisibility(), last["chat-unread"].count]`, "2,false,3")

	assert.NoError(t, ann.MarkRead(t.Context(), order.ID, 2))
	tab.misses("#order", "")
	tab.sees("#all >>> .badge", "1 unread message")
	tab.expect(`attempts.filter((a) => /Messages|Members|BatchGet/.test(a))`, "")
}

// TestRoomList_Colleagues: users who start conversations without a directory
// find their colleagues by name, and are offered only private rooms.
func TestRoomList_Colleagues(t *testing.T) {
	pages.enter(t)
	s := startSite(t, hostUsers(map[string]string{"u1": "Ann", "u2": "Bob Roy", "u3": "Bob Kim"}), func(o *chat.Options) {
		o.PublicDirectory = false
		o.UsersStartConversations = true
	})
	ann := s.newUserNamed("u1")
	s.newKeyRoom("Acme", ann, s.newUserNamed("u2"))
	s.newKeyRoom("Globex", s.newUserNamed("u3"))

	tab := ann.open(appTag, pageOptions{})
	tab.write("chat-rooms input", "bob")
	tab.sees(".result", "Bob Roy")
	tab.misses(".result", "Bob Kim")

	tab.click("chat-finder .entry", "Create room")
	tab.sees(".dialog", "Create room")
	tab.misses(".dialog [type=checkbox]", "")
	tab.click(".dialog button", "Create room")
	tab.sees("textarea", "")
}

// TestRoomList_Preview: a preview spends no space on the unique name of the
// sender, or on the file names of photos.
func TestRoomList_Preview(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	ben.setDisplayName("Tunde Okafor")
	photo := client.Attachment{URI: "https://example.com/1", Name: "IMG_20261231.jpg", MediaType: "image/jpeg"}
	plan := client.Attachment{URI: "https://example.com/2", Name: "plan.pdf"}
	tab := ann.open(`<chat-room-list></chat-room-list>`)

	for want, files := range map[string][]client.Attachment{
		"Tunde Okafor: Photo":              {photo},
		"Tunde Okafor: 2 photos, plan.pdf": {photo, plan, photo},
	} {
		ben.sendDraft(client.ToRoom(room.ID), client.Draft{Attachments: files})
		tab.sees(".preview", want)
	}
}

// TestRoomList_Counts: the rows show what the badge counts, and a mark for the rest.
func TestRoomList_Counts(t *testing.T) {
	pages.enter(t)
	ctx := t.Context()
	ann, ben, room := newPair(t)
	root := ann.send(room, "lunch?")
	ben.sendMany(room, 2)
	ben.sendDraft(client.ToThread(room.ID, root), client.Draft{Text: "at noon"})

	tab := ann.open(`<chat-room-list></chat-room-list><chat-unread></chat-unread>`)
	shows := func(level client.NotificationLevel, want string) {
		t.Helper()
		assert.NoError(t, ann.UpdateNotificationSettings(ctx, room.ID, client.NotificationSettings{Level: level}))
		tab.waitFor(`[$("chat-unread").count, $$(".entry.unread").length, ...$$(".entry .count").map((e) => e.textContent || ".")]
		  .join(" ") === %q`, want)
	}

	shows(client.NotifyMentions, "1 1 1 .")
	shows(client.NotifyNone, "0 0 . .")
	ben.sendDraft(client.ToRoom(room.ID), client.Draft{Text: "@" + ann.name, Mentions: []string{ann.name}})
	shows(client.NotifyMentions, "2 2 @1 1")
	shows(client.NotifyAll, "4 2 @ 3 1")
	tab.screenshot("list-counts")

	// A blocked user stops typing at once, and not after six seconds.
	assert.NoError(t, ben.SendSignal(ctx, client.ToRoom(room.ID), "typing", nil))
	tab.sees(".preview", "is typing")
	assert.NoError(t, ann.Block(ctx, ben.name))
	tab.waitFor(`ui.session.mirror.blocked.length`)
	tab.expect(`ui.session.mirror.rooms[0].typing`, "")
}

// TestRoomList_Closed: the answer in a closed room stays in the list until it is
// read, and its members still see each other. The archive follows other devices.
func TestRoomList_Closed(t *testing.T) {
	pages.enter(t)
	ctx := t.Context()
	s := startSite(t, hostUsers(map[string]string{"u1": "Sam", "u2": "Alice Roy"}), func(o *chat.Options) { o.PublicDirectory = false })
	sam, alice := s.newUserNamed("u1"), s.newUserNamed("u2")
	order := s.newKeyRoom("Order 3", sam, alice)
	sam.send(order, "sold out")
	closed := admin.Room{Key: order.Key, Archived: new(true), Rules: &client.Rules{Send: client.RoleNobody}}
	_, err := s.node.Admin().EnsureRoom(ctx, closed)
	assert.NoError(t, err)

	buyer := alice.open(appTag)
	buyer.click(".entry.unread", "sold out")
	buyer.sees(".topic", "Archived")
	buyer.misses(".entry", "sold out")
	buyer.hasOnce("sold out")

	tab := sam.open(appTag)
	tab.write("chat-rooms input", "alice")
	tab.click(".result", "Alice Roy Order 3")
	tab.sees(".topic", "online")
	tab.sees(".receipt", "Read by Alice Roy")
	tab.click("button.title", "")
	tab.sees("chat-members li", "Alice Roy")
	tab.misses("chat-members", "Only moderators")

	tab.click("chat-rooms .icon", "Show archived rooms")
	tab.sees(".result", "Order 3")
	assert.NoError(t, sam.Unarchive(ctx, order.ID))
	tab.sees("chat-finder", "No archived rooms")
	assert.NoError(t, sam.Archive(ctx, order.ID))
	tab.sees(".result", "Order 3")
}
