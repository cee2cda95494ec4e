package browsertest

import (
	"fmt"
	"testing"

	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/client"
)

// openBacklog opens a room at its first unread message, and returns the marker
// that the messages in view have caused.
func (u testUser) openBacklog(r testRoom, firstUnread int) (tab person, marker uint64) {
	t := u.site.t
	t.Helper()
	tab = u.openRoom(r)
	tab.waitFor(`ui.session.mirror.get(%q)?.room.readSeq >= %dn`, r.ID, firstUnread)
	tab.settle()

	marker = eval[uint64](t, tab, lastInView)
	u.waitForMarker(r, marker)
	return tab, marker
}

// TestSeen_AccessChanges: a reader of a backlog keeps the place and the marker
// when the mirror has to drop its messages.
func TestSeen_AccessChanges(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	ann.sendMany(room, 200)
	tab, marker := ben.openBacklog(room, 1)

	ctx := t.Context()
	setHidden := func(hides bool) error {
		_, err := ann.UpdateRoom(ctx, room.ID, client.RoomUpdate{Rules: &client.Rules{HideHistory: hides}})
		return err
	}
	for _, step := range []struct {
		change func() error
		isDone string
	}{
		{func() error { return setHidden(true) }, "r.room.rules?.hideHistory"},
		{func() error { return setHidden(false) }, "!r.room.rules?.hideHistory"},
		{func() error { return ann.SetRole(ctx, room.ID, ben.name, client.RoleModerator) }, "r.room.role === 6"},
		{func() error { return ann.SetRole(ctx, room.ID, ben.name, client.RoleMember) }, "r.room.role === 5"},
	} {
		must.Do(step.change())
		tab.waitFor(`((r) => %s && r.messages.length > 1)(ui.session.mirror.get(%q))`, step.isDone, room.ID)
		tab.waitFor(`!!$(".row") && %s === %d`, lastInView, marker)
		tab.expectMarker(room, marker)
	}
}

// TestSeen_Jump: each jump has a way back, and leaves the marker alone.
func TestSeen_Jump(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	room.fill(400, ann, ben)
	must.Do(ann.MarkRead(t.Context(), room.ID, 400))
	ben.sendDraft(client.ToRoom(room.ID), client.Draft{Text: "about that", ReplyTo: 20})
	ben.sendMany(room, 150)
	tab, marker := ann.openBacklog(room, 401)

	isBack := func() {
		t.Helper()
		tab.waitFor(`!!$('.row[data-id="401"]') && %s === %d`, lastInView, marker)
		tab.misses(".way-back", "")
		tab.expectMarker(room, marker)
	}

	tab.click(".quote", "message 20")
	tab.sees(".row.found", "message 20")
	tab.sees(".way-back.down", "Jump back")
	tab.screenshot("way-back")

	// A second jump reaches the end.
	tab.run(`$("chat-conversation").navigate({ key: %q, seq: 551n })`, room.ID)
	tab.sees(".row.found", "message 150")
	tab.expectMarker(room, marker)
	tab.click(".way-back.up", "Jump back")
	tab.sees(`.row[data-id="20"]`, "")
	tab.click(".way-back.down", "Jump back")
	isBack()
	tab.waitFor(`$focused().matches('.row[data-id="401"]')`)

	// A link opens the room at its last message.
	tab.run(`$("chat-conversation").navigate({ key: "" }); $("chat-conversation").key = ""`)
	tab.misses("chat-timeline", "")
	tab.usePhone()
	tab.run(`Object.assign($("chat-conversation"), { key: %q, seq: 550n })`, room.ID)
	tab.sees(".way-back", "Jump to first unread")
	tab.screenshot("way-back-phone")
	tab.expectMarker(room, marker)
	tab.click(".way-back", "Jump to first unread")
	tab.waitFor(`ui.session.mirror.get(%q).room.readSeq > %dn`, room.ID, marker)
	tab.expect(fmt.Sprintf(`ui.session.mirror.get(%q).room.readSeq < 450n`, room.ID), "true")
}

// TestSeen_DirectThread: a reply under one's own message is unread for the other
// user, and has a receipt.
func TestSeen_DirectThread(t *testing.T) {
	pages.enter(t)
	ann, ben, _ := newPair(t)
	ctx := t.Context()
	direct := must.Get(ann.OpenDirect(ctx, ben.name))
	ann.sendDraft(client.ToRoom(direct.ID), client.Draft{Text: "lunch?"})

	tab := ann.open(fmt.Sprintf(`<chat-app room=%q></chat-app>`, direct.ID))
	tab.openMenu("lunch?", "Reply in thread")
	tab.waitFor(`$focused().matches(".pane.thread textarea")`)
	tab.typeText("at noon")
	tab.press("Enter")
	tab.sees(".pane.thread .receipt", "Sent")

	var threads []client.Room
	for thread, err := range ben.FollowedThreads(ctx) {
		threads = append(threads, must.Get(thread, err))
	}
	if len(threads) != 1 || threads[0].Unread != 1 {
		t.Fatalf("ben follows %+v, want one thread with an unread reply", threads)
	}

	must.Do(ben.MarkRead(ctx, threads[0].ID, 1))
	tab.waitFor(`$(".pane.thread .receipt").textContent === "Read"`)

	tab.reload()
	tab.click(".pane.room .replies", "1 reply")
	tab.waitFor(`$(".pane.thread .receipt")?.textContent === "Read"`)
}

// TestSeen_ArchivedRoom: "Mark as unread" brings an archived room back into the
// list, where the user sees the mark.
func TestSeen_ArchivedRoom(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	ben.send(room, "old news")
	must.Do(ann.Archive(t.Context(), room.ID))

	tab := ann.open(room.appTag())
	tab.sees(".row", "old news")
	tab.choose("[aria-label^=Notif]", "Mark as unread")
	tab.sees(".entry:has(.dot)", room.Name)

	// A program can change a room that the mirror has dropped.
	must.Do(ann.Archive(t.Context(), room.ID))
	tab.waitFor(`!ui.session.mirror.get(%q)`, room.ID)
	tab.run(`await ui.session.mirror.updateSettings(%q, { favorite: true })`, room.ID)
}

// catchIntervals stops the later intervals of a page. tick() runs them once.
func (a person) catchIntervals() {
	a.t.Helper()
	a.run(`const tasks = [];
	  globalThis.setInterval = (task) => void tasks.push(task);
	  globalThis.tick = () => tasks.forEach((task) => task())`)
}

// TestLists_WithoutEvents: an open list also follows what no event reports.
func TestLists_WithoutEvents(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	ctx := t.Context()
	seq := ben.send(room, "my PIN is 4711")
	must.Do(ann.Save(ctx, room.ID, seq))
	must.Do(ann.Archive(ctx, room.ID))

	tab := ann.open(appTag)
	tab.catchIntervals()
	tab.run(`$("chat-app").room = %q`, room.ID)
	tab.sees(".row", "4711")
	tab.chooseInAccount("Saved messages")
	tab.sees("chat-collection li", "4711")

	must.Do(ben.Delete(ctx, room.ID, seq))
	tab.run(`tick()`)
	tab.misses("chat-collection li, .row", "4711")

	// An edit in a thread that the user does not follow has no event either.
	root := ben.send(room, "lunch?")
	reply := must.Get(ben.Send(ctx, client.ToThread(room.ID, root), client.Draft{Text: "at noon"}))
	tab.click(".replies", "1 reply")
	tab.sees(".thread .row", "at noon")
	must.Get(ben.Edit(ctx, reply.RoomID, reply.Seq, client.Draft{Text: "at one"}))
	tab.run(`tick()`)
	tab.sees(".thread .row", "at one")
}

// TestLists_Saved: the list and the menu follow the saves of each device.
func TestLists_Saved(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	first := ben.send(room, "first note")
	ben.send(room, "second note")

	tab := ann.open(room.appTag())
	tab.catchIntervals()
	tab.chooseInAccount("Saved messages")
	tab.sees("chat-collection .empty", "No saved messages")

	must.Do(ann.Save(t.Context(), room.ID, first))
	tab.sees("chat-collection li", "first note")
	tab.openMenu("second note", "Save")
	tab.sees("chat-collection li", "second note")

	tab.openMenu("first note", "Remove from saved")
	tab.misses("chat-collection li", "first note")

	setOffline(t, tab, true)
	tab.click("chat-collection button", "Remove from saved")
	tab.misses("chat-collection li", "")
	setOffline(t, tab, false)
	tab.sees("chat-collection .empty", "No saved messages")
}

// TestLists_Unreadable: a message leaves an open list when the user can no longer
// read it.
func TestLists_Unreadable(t *testing.T) {
	pages.enter(t)
	ann, ben, home := newPair(t)
	ctx := t.Context()
	tab := ann.open(home.appTag())
	tab.catchIntervals()

	hidesHistory := client.RoomUpdate{Rules: &client.Rules{HideHistory: true}}
	causes := []struct {
		name     string
		inThread bool
		lose     func(room, place string) error
	}{
		{"removal", true, func(room, _ string) error { return ben.Remove(ctx, room, ann.name) }},
		{"deleted room", false, func(room, _ string) error { return ben.DeleteRoom(ctx, room) }},
		{"deleted reply", true, func(_, thread string) error { return ben.Delete(ctx, thread, 1) }},
		{"hidden message", false, func(room, _ string) error { return ann.Hide(ctx, room, 1) }},
		{"hidden history", false, func(room, _ string) error {
			must.Do(ann.LeaveRoom(ctx, room))
			must.Do(ben.SetRole(ctx, room, ann.name, client.RoleInvited))
			must.Get(ann.JoinRoom(ctx, must.Get(ben.Room(ctx, room)).Name))
			tab.run(`await $("chat-collection, chat-search").pages.refresh()`)
			tab.sees("chat-panel li", "hidden history")
			_, err := ben.UpdateRoom(ctx, room, hidesHistory)
			return err
		}},
		{"block", false, func(_, _ string) error { return ann.Block(ctx, ben.name) }},
	}

	for _, list := range []string{"saved", "search"} {
		must.Do(ann.Unblock(ctx, ben.name))
		var rooms, places []string
		for _, c := range causes {
			room := ann.site.newRoom(ben, ann)
			to := client.ToRoom(room.ID)
			if c.inThread {
				to = client.ToThread(room.ID, ben.send(room, "root"))
			}
			receipt := must.Get(ben.Send(ctx, to, client.Draft{Text: list + " " + c.name}))
			must.Do(ann.Save(ctx, receipt.RoomID, receipt.Seq))
			rooms = append(rooms, room.ID)
			places = append(places, receipt.RoomID)
		}

		if list == "saved" {
			tab.chooseInAccount("Saved messages")
		} else {
			tab.click("[aria-label='Search messages']", "")
			tab.fill("chat-search input", "search")
		}
		for i, c := range causes {
			tab.sees("chat-panel li", list+" "+c.name)
			must.Do(c.lose(rooms[i], places[i]))
			tab.misses("chat-panel li", list+" "+c.name)
		}
	}
}
