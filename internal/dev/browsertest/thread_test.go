package browsertest

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/protobuf/types/known/timestamppb"

	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/adminpb"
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

	// The keys of an input method are not commands.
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

// TestRoom_ManyFollowedThreads: the page of an old member reads the roots of
// only the threads that it shows.
func TestRoom_ManyFollowedThreads(t *testing.T) {
	pages.enter(t)
	ann, ben, rooms := newOldMember(t)
	ben.sendDraft(client.ToThread(rooms[0].ID, 1), client.Draft{Text: "a late answer"})

	tab := ann.openPage("")
	tab.sees(".entry.unread", "question 0.0")
	tab.sees(".entry:not(.unread) .label", "question 19.")
	tab.sees(".row", "question")
	tab.waitFor(`document.title.startsWith("(1) ")`)
	tab.settle()
	if calls := eval[[]string](t, tab, `attempts`); len(calls) > 20 {
		t.Errorf("%d calls, want at most 20: %q", len(calls), calls)
	}

	tab.run(`location.hash = "%s/2"`, rooms[1].ID)
	tab.sees(".row.root", "question 1.1")

	tab.run(`globalThis.mirror = (await import("./ui.js")).session.mirror`)
	tab.waitFor(`mirror.threads.length === 1500 && mirror.threads.every((r) => r.root)`)
}

// newOldMember returns two users with 20 rooms. Ann follows 75 threads in each
// room, whose roots are "question ROOM.THREAD", and has read them.
//
// An import can let her follow only 1,000 threads. She follows the others
// because she answers in them.
func newOldMember(t *testing.T) (ann, ben testUser, rooms []testRoom) {
	t.Helper()
	const imported, answered = 50, 25
	s := startSite(t)
	ann, ben = s.newUserNamed("ann"), s.newUserNamed("ben")
	past := timestamppb.New(time.Now().Add(-time.Hour))

	for i := range 20 {
		room := s.newRoom(ben, ann)
		rooms = append(rooms, room)

		r := &adminpb.ImportMessagesRequest{RoomId: room.ID, ConfirmedUsers: []string{ann.name, ben.name}}
		for j := range imported + answered {
			root := fmt.Sprintf("question %d.%d", i, j)
			r.Messages = append(r.Messages, &adminpb.ImportedMessage{Id: root, Sender: ben.name, Text: root, CreateTime: past})
			if j < imported {
				reply := &adminpb.ImportedMessage{Id: "re " + root, Sender: ann.name, Text: "yes", CreateTime: past, ThreadRoot: root}
				r.Messages = append(r.Messages, reply)
				r.Memberships = append(r.Memberships, &adminpb.ImportedMembership{User: ann.name, ThreadRoot: root})
			}
		}
		must.Get(s.node.Admin().ImportMessages(t.Context(), r))

		var wg sync.WaitGroup
		for j := range uint64(answered) {
			wg.Go(func() {
				if _, err := ann.Send(t.Context(), client.ToThread(room.ID, imported+1+j), client.Draft{Text: "yes"}); err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
	}
	return ann, ben, rooms
}
