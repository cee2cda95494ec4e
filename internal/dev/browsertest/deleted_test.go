package browsertest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/client"
)

// fillPattern imports a message for each character of a pattern, a minute apart.
// An "x" is a deleted message.
func (r testRoom) fillPattern(sender testUser, pattern string) {
	r.site.t.Helper()
	messages := make([]*adminpb.ImportedMessage, len(pattern))
	now := time.Now()
	for i, kind := range pattern {
		messages[i] = &adminpb.ImportedMessage{
			Id:         fmt.Sprint(i),
			Sender:     sender.name,
			Text:       fmt.Sprint("message ", i+1),
			Deleted:    kind == 'x',
			CreateTime: timestamppb.New(now.Add(time.Duration(i-len(pattern)) * time.Minute)),
		}
	}
	r.importMessages(messages...)
}

// deleteRange deletes messages as an erasure does, newest first.
func (r testRoom) deleteRange(first, last uint64) {
	var seqs []uint64
	for seq := last; seq >= first; seq-- {
		seqs = append(seqs, seq)
	}
	for batch := range slices.Chunk(seqs, 100) {
		request := &adminpb.DeleteMessagesRequest{RoomId: r.ID, Seqs: batch}
		must.Get(r.site.node.Admin().DeleteMessages(r.site.t.Context(), request))
	}
}

// seesInView waits until a row with a text is in the visible part of the list.
func (a person) seesInView(text string) {
	a.t.Helper()
	a.waitFor(`$$(".row").some((row) => {
	  const box = row.getBoundingClientRect(), view = row.closest(".scroll").getBoundingClientRect();
	  return row.textContent.includes(%q) && box.bottom > view.top && box.top < view.bottom;
	})`, text)
}

// TestDeletedRun_Requests: 3,000 deleted messages of several days are one line,
// which takes at most ten requests, from wherever the reader comes.
func TestDeletedRun_Requests(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	other := ann.site.newRoom(ann, ben)
	room.fillPattern(ben, strings.Repeat("m", 200)+strings.Repeat("x", 3000))
	tab := ann.open(appTagFor(other.ID))
	tab.sees(".beginning", "")
	tab.run("%s", countingScript)

	const line = "3,000 messages were deleted"
	pass := func(how string, move func()) {
		t.Helper()
		tab.settle()
		tab.misses(".row.deleted", "")
		tab.run(`calls = {}`)
		move()
		tab.sees(".row.deleted", line)
		tab.settle()

		tab.expect(`$$(".row.deleted").length`, "1")
		requests := eval[int](t, tab, `calls.ListMessages`)
		t.Logf("%s: %d requests", how, requests)
		if requests > 10 {
			t.Errorf("%s: got %d requests, want at most 10", how, requests)
		}
	}

	pass("open", func() { tab.show(room.ID) })
	tab.waitForEnd(line)
	tab.seesInView("message 200")

	ben.send(room, "after the flood")
	tab.waitForEnd("after the flood")
	tab.screenshot("deleted-run")

	tab.run(`await $("chat-timeline").jump(1n)`)
	pass("link", func() { tab.run(`await $("chat-timeline").jump(1700n)`) })
	tab.sees(".row:focus", line)
	tab.press("ArrowUp")
	tab.sees(".row:focus", "message 200")

	tab.run(`for (const seq of [1n, 140n]) await $("chat-timeline").jump(seq)`)
	pass("downward", func() { tab.run(`$(".scroll").scrollTop = 1e9`) })
	tab.seesInView("message 189")

	ben.sendMany(room, 60)
	tab.run(`await $("chat-timeline").jump(1n); $("chat-timeline").showNewest()`)
	ann.waitForMarker(room, 3261)
	pass("upward", func() { tab.run(`$(".scroll").scrollTop = 0`) })
}

// TestDeletedRun_Live: a run forms under the eyes of a reader, who keeps the
// place and the focus. Quotes, threads and replies still lead into the run.
func TestDeletedRun_Live(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	room.fill(140, ann, ben)
	ben.sendDraft(client.ToRoom(room.ID), client.Draft{Text: "who wrote that?", ReplyTo: 60})
	thread := client.ToThread(room.ID, 50)
	ben.sendDraft(thread, client.Draft{Text: "first reply"})

	tab := ann.openRoom(room)
	tab.run(`await $("chat-timeline").jump(80n)`)
	tab.settle()
	room.deleteRange(41, 100)
	tab.sees(".row.run", "9 messages")
	tab.sees(".row:focus", "50 messages")
	tab.settle()
	tab.seesInView("50 messages")
	tab.expect(`$$(".row.deleted").length`, "3")

	tab.press("End")
	tab.click(".quote", "This message was deleted")
	tab.sees(".row:focus", "50 messages")
	tab.click(".row.deleted .replies", "1 reply")
	tab.sees(".thread .row", "first reply")
	tab.screenshot("deleted-root")

	// Without replies the root joins its neighbors, until it gets another one.
	ben.sendDraft(thread, client.Draft{Text: "second reply"})
	threadID := eval[string](t, tab, `ui.session.mirror.get($(".thread chat-timeline").key).room.id`)
	must.Do(ben.Delete(t.Context(), threadID, 1, 2))
	tab.sees(".thread .row.run", "2 messages")
	tab.sees(".row.run", "60 messages")

	ben.sendDraft(thread, client.Draft{Text: "third reply"})
	tab.sees(".row.deleted .replies", "1 reply")
	tab.sees(".row.run", "50 messages")
}

// TestDeletedRun_Refill: a list that deletions have emptied makes no call before
// its random delay has passed, because all members would make that call.
func TestDeletedRun_Refill(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	room.fill(200, ben)
	tab := ann.openRoom(room)
	tab.sees(".row", "message 160")
	tab.settle()
	tab.run("%s", countingScript)
	tab.run(`Math.random = () => 2000`) // The delay then lasts until endPeriod.

	room.deleteRange(101, 200)
	tab.sees(".row.run", "")
	tab.misses(".row", "message 160")
	tab.settle()
	tab.expect(`calls.ListMessages ?? 0`, "0")

	tab.run(`endPeriod()`)
	tab.sees(".row.run", "100 messages")
	tab.seesInView("message 100")
}

// TestDeletedRun_Unread: a read marker within a run puts the line for new
// messages above the run, and moves on to the end of the last run.
func TestDeletedRun_Unread(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	ben.sendMany(room, 10)
	must.Do(ann.MarkRead(t.Context(), room.ID, 3))
	room.deleteRange(2, 6)
	room.deleteRange(8, 10)

	tab := ann.open(fmt.Sprintf(`<chat-room room=%q layout="bubbles"></chat-room>`, room.ID))
	tab.sees(".row:has(.divider.unread)", "5 messages")
	ann.waitForMarker(room, 10)
	tab.screenshot("deleted-unread")
}
