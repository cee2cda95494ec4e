package state

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
)

// unreadRoom is a room of the owner ada and of the members ben and cleo. The
// tests check the counts of ben.
type unreadRoom struct {
	*harness
	id             uint64
	ada, ben, cleo Actor
}

func newUnreadRoom(t testing.TB) *unreadRoom {
	h := newHarness(t)
	r := &unreadRoom{harness: h, ada: h.addUser("ada"), ben: h.addUser("ben"), cleo: h.addUser("cleo")}
	r.id = h.mustApply(r.ada, &CreateRoom{Name: "lobby"}).Room
	h.mustApply(r.ben, &JoinRoom{Room: r.id})
	h.mustApply(r.cleo, &JoinRoom{Room: r.id})
	return r
}

// send sends a message n times, and returns the last result.
func (r *unreadRoom) send(from Actor, n int, m *SendMessage) *Result {
	r.t.Helper()
	if m.Target == nil {
		m.Target = ToRoom(r.id)
	}
	m.Text += "x"
	last := r.applyEntry(slices.Repeat([]*Command{r.newCommand(from, nil, m)}, n)...)[n-1]
	assert.NoError(r.t, Err(last))
	return last
}

// forEachChunk applies a command for each 100 of the messages first to last.
func (r *unreadRoom) forEachChunk(a Actor, first, last uint64, command func(seqs []uint64) proto.Message) {
	r.t.Helper()
	var seqs []uint64
	for seq := first; seq <= last; seq++ {
		seqs = append(seqs, seq)
	}
	for chunk := range slices.Chunk(seqs, MaxDelete) {
		r.mustApply(a, command(chunk))
	}
}

// edit lets ada replace the mentions of a message. "*" stands for everyone.
func (r *unreadRoom) edit(room, seq uint64, mentions ...string) {
	r.t.Helper()
	r.mustApply(r.ada, &UpdateMessage{
		Room:             room,
		Seq:              seq,
		Text:             "edited",
		Mentions:         mentions,
		MentionsEveryone: slices.Contains(mentions, "*"),
	})
}

// want checks the counts of a room. Ben has no other unread messages, so it
// also checks his badge.
func (r *unreadRoom) want(room, unread, mentions uint64) {
	r.t.Helper()
	v := r.newView()
	got, err := v.Room(r.ben.Account, room)
	if err != nil || got.Unread != unread || got.UnreadMentions != mentions {
		r.t.Errorf("got %d unread, %d mentions, %v, want %d and %d", got.Unread, got.UnreadMentions, err, unread, mentions)
	}
	if badge, err := badgeOf(v, r.ben.Account, 0); err != nil || badge != int(unread) {
		r.t.Errorf("the badge is %d, %v, want %d", badge, err, unread)
	}
	if rooms, err := v.UnreadRoomOrder(r.ben.Account, 0); err != nil || len(rooms) != int(min(unread, 1)) {
		r.t.Errorf("the unread rooms are %v, %v, with %d unread messages", rooms, err, unread)
	}
}

// TestUnread: a count has only the messages that its user can read.
func TestUnread(t *testing.T) {
	ben := []string{"ben"}
	for name, run := range map[string]func(r *unreadRoom){
		"blocked": func(r *unreadRoom) {
			r.send(r.ada, 1, &SendMessage{Mentions: ben})
			r.mustApply(r.ben, &BlockAccount{Name: "ada"})
			r.send(r.ada, 3, &SendMessage{MentionsEveryone: true})
			r.want(r.id, 0, 0)
			r.send(r.cleo, 1, &SendMessage{Mentions: ben})
			r.send(r.cleo, 1, &SendMessage{})
			r.send(r.ada, 1200, &SendMessage{})
			r.want(r.id, 2, 1)
			r.mustApply(r.ben, &BlockAccount{Name: "ada", Remove: true})
			r.want(r.id, MaxUnread, 5)
		},
		"deleted": func(r *unreadRoom) {
			r.send(r.cleo, 1202, &SendMessage{})
			r.forEachChunk(r.ada, 2, 1201, func(s []uint64) proto.Message { return &DeleteMessages{Room: r.id, Seqs: s} })
			r.want(r.id, 2, 0)
			r.mustApply(r.ada, &DeleteMessages{Room: r.id, Seqs: []uint64{1, 1202}})
			r.want(r.id, 0, 0)
		},
		"hidden": func(r *unreadRoom) {
			r.send(r.ada, 1201, &SendMessage{MentionsEveryone: true})
			r.want(r.id, MaxUnread, MaxUnread)
			r.forEachChunk(r.ben, 1, 1200, func(s []uint64) proto.Message { return &HideMessages{Room: r.id, Seqs: s} })
			r.want(r.id, 1, 1)
		},
		"silent": func(r *unreadRoom) {
			r.send(r.ada, 1, &SendMessage{Mentions: ben, MentionsEveryone: true})
			r.send(r.ada, 1200, &SendMessage{Silent: true, Mentions: ben})
			r.want(r.id, 1, 1)
		},
		"erased and expired": func(r *unreadRoom) {
			r.send(r.cleo, 2, &SendMessage{Mentions: ben})
			r.send(r.ada, 2, &SendMessage{Mentions: ben})
			r.mustApply(r.cleo, &DeleteAccount{PasswordVersion: 1})
			r.mustApply(Actor{}, &EraseMessages{Account: r.cleo.Account, Room: r.id, Seqs: []uint64{1, 2}})
			r.want(r.id, 2, 2)
			r.mustApply(Actor{}, &TrimRoom{Room: r.id, FirstSeq: 4})
			r.want(r.id, 1, 1)
		},
		"thread after a return": func(r *unreadRoom) {
			r.send(r.ben, 1, &SendMessage{})
			thread := r.send(r.ada, 1, &SendMessage{ThreadRoot: 1}).Room
			r.want(thread, 1, 0)
			r.edit(thread, 1, "*")
			r.mustApply(r.ben, &LeaveRoom{Room: r.id})
			r.send(r.ada, 3, &SendMessage{ThreadRoot: 1, MentionsEveryone: true})
			r.mustApply(r.ben, &JoinRoom{Room: r.id})
			r.want(thread, 0, 0)
			r.send(r.ada, 1, &SendMessage{ThreadRoot: 1})
			r.want(thread, 1, 0)
		},
		"mention by an edit": func(r *unreadRoom) {
			read := &MarkRead{Room: r.id, Seq: 3}
			r.send(r.ada, 3, &SendMessage{})
			r.mustApply(r.ben, read)
			r.edit(r.id, 1, "ben")
			r.want(r.id, 1, 1)
			r.edit(r.id, 1, "ben", "cleo", "*")
			r.want(r.id, 1, 1)

			r.mustApply(r.ben, read)
			if e := r.events[len(r.events)-1]; e.Kind != MarkerMoved || e.IsReadReceipt {
				r.t.Errorf("got %+v, want a marker that only ben receives", e)
			}
			r.edit(r.id, 1)
			r.edit(r.id, 1, "ben", "*")
			r.want(r.id, 0, 0)

			r.edit(r.id, 2, "*")
			r.want(r.id, 1, 1)
			r.send(r.ben, 1, &SendMessage{})
			r.edit(r.id, 2, "ben") // it has mentioned him as one of everyone
			r.want(r.id, 0, 0)

			r.edit(r.id, 3, "ben")
			r.mustApply(r.ada, &DeleteMessages{Room: r.id, Seqs: []uint64{3}})
			r.want(r.id, 0, 0)

			r.mustApply(Actor{}, &TrimRoom{Room: r.id, FirstSeq: 5})
			if n := r.countMessageLists(); n != 0 {
				r.t.Errorf("%d entries remain in lists", n)
			}
		},
		"mention in the hidden history": func(r *unreadRoom) {
			r.mustApply(r.ben, &LeaveRoom{Room: r.id})
			r.send(r.ada, 1, &SendMessage{})
			r.mustApply(r.ben, &JoinRoom{Room: r.id})
			r.edit(r.id, 1, "ben", "*")
			r.want(r.id, 1, 1)
			r.mustApply(r.ada, &UpdateRoom{Room: r.id, Rules: &Rules{HideHistory: true}})
			r.want(r.id, 0, 0)
		},
	} {
		t.Run(name, func(t *testing.T) { run(newUnreadRoom(t)) })
	}
}

// TestUnread_MentionHistory: edits cannot make a message grow without end.
func TestUnread_MentionHistory(t *testing.T) {
	r := newUnreadRoom(t)
	r.send(r.ada, 1, &SendMessage{})
	for users := range slices.Chunk(r.addPushUsers(maxMentionHistory+1, r.id), MaxMentions) {
		var names []string
		for _, u := range users {
			names = append(names, u.name)
		}
		r.edit(r.id, 1, names...)
	}
	if got := len(r.newView().message(r.id, 1).MentionHistory); got != maxMentionHistory {
		t.Errorf("the history has %d entries, want %d", got, maxMentionHistory)
	}
}

// TestUnread_Cost: a count reads a limited number of records, and still finds a
// mention behind them. A page of rooms ends when its counts have cost too much.
func TestUnread_Cost(t *testing.T) {
	heavy.Only(t)
	r := newUnreadRoom(t)
	r.send(r.cleo, 1, &SendMessage{Mentions: []string{"ben"}})
	r.send(r.cleo, 2*maxCountCost, &SendMessage{Silent: true})
	v := r.newView()
	reads := 0
	countReads(v, &reads)
	if got, err := v.Room(r.ben.Account, r.id); err != nil || got.Unread != 1 || reads > maxCountCost+100 {
		t.Errorf("got %d unread after %d reads, %v, want 1 after about %d", got.Unread, reads, err, maxCountCost)
	}

	r.mustApply(r.ben, &BlockAccount{Name: "ada"})
	const rooms = maxPageCountCost/maxCountCost + 1
	for i := range rooms - 1 {
		room := r.mustApply(r.ada, &CreateRoom{Name: fmt.Sprint("room", i)}).Room
		r.mustApply(r.ben, &JoinRoom{Room: room})
		r.send(r.ada, maxCountCost/16, &SendMessage{Target: ToRoom(room), Text: strings.Repeat("x", MaxText-1)})
	}

	var pages []int
	v = r.newView()
	for rest := roomOrder(v, r.ben.Account); len(rest) > 0; {
		n := 0
		rest, _ = v.Rooms(r.ben.Account, rest, 100, func(Room) bool {
			n++
			return true
		})
		pages = append(pages, n)
	}
	if want := []int{rooms - 1, 1}; !slices.Equal(pages, want) {
		t.Errorf("the pages have %v rooms, want %v", pages, want)
	}
}

// TestThreadOf_Expired: the number of the root names a thread until its last
// reply has expired, but not for a member who could never read the root.
func TestThreadOf_Expired(t *testing.T) {
	r := newUnreadRoom(t)
	r.mustApply(r.ada, &UpdateRoom{Room: r.id, Rules: &Rules{HideHistory: true}})
	r.mustApply(r.cleo, &LeaveRoom{Room: r.id})
	r.send(r.ada, 2, &SendMessage{})
	thread := r.send(r.ada, 1, &SendMessage{ThreadRoot: 1}).Room
	r.mustApply(r.cleo, &JoinRoom{Room: r.id})
	r.mustApply(Actor{}, &TrimRoom{Room: r.id, FirstSeq: 3})

	if got, err := r.newView().ThreadOf(r.ben.Account, r.id, 1); got != thread || err != nil {
		t.Errorf("got the thread %d, %v, want %d", got, err, thread)
	}
	if got := r.send(r.ben, 1, &SendMessage{ThreadRoot: 1}); got.Room != thread || got.Seq != 2 {
		t.Errorf("the reply is %v, want the second in thread %d", got, thread)
	}

	wantRejection := func(a Actor, root uint64) {
		t.Helper()
		r.checkRejected(a, nil, &SendMessage{Target: ToRoom(r.id), ThreadRoot: root, Text: "x"}, chaterr.ErrNoSuchMessage)
		if _, err := r.newView().ThreadOf(a.Account, r.id, root); !errors.Is(err, chaterr.ErrNoSuchMessage) {
			t.Errorf("the thread of message %d: %v", root, err)
		}
	}
	wantRejection(r.cleo, 1)
	wantRejection(r.ben, 2)
	r.mustApply(Actor{}, &TrimRoom{Room: thread, FirstSeq: 3})
	wantRejection(r.ben, 1)
}

// BenchmarkUnread reads a room with many unread messages.
func BenchmarkUnread(b *testing.B) {
	for _, blocked := range []string{"nobody", "cleo", "ada"} {
		b.Run("blocks "+blocked, func(b *testing.B) {
			r := newUnreadRoom(b)
			r.send(r.ada, maxCountCost, &SendMessage{Text: strings.Repeat("x", 100)})
			r.apply(r.ben, nil, &BlockAccount{Name: blocked})
			for v := r.newView(); b.Loop(); {
				if _, err := v.Room(r.ben.Account, r.id); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// TestUnread_ManyRooms: the badge reads no lists of mentions in a room whose messages
// all count. The list of unread rooms reads one message in each, so it has all rooms
// however many messages wait.
func TestUnread_ManyRooms(t *testing.T) {
	const rooms, messages = 20, 30
	r := newUnreadRoom(t)
	for i := range rooms {
		key := fmt.Sprint("order", i)
		r.mustApply(Actor{}, &EnsureRoom{Key: key, Members: []string{"ada", "ben"}})
		r.send(r.ada, messages, &SendMessage{Target: ToKey(key), Mentions: []string{"ben"}})
	}

	var reads atomic.Int64
	r.state.CountReads(&reads)
	assert.Equal(t, rooms, len(must.Get(r.newView().UnreadCounts(r.ben.Account, r.nowMS, math.MaxInt))))
	assert.True(t, reads.Load() <= 4*rooms, "the badge read %d records", reads.Load())

	r.mustApply(r.ben, &BlockAccount{Name: "cleo"}) // each count must now read the senders
	v := r.newView()
	reads.Store(0)
	assert.Equal(t, rooms, len(must.Get(v.UnreadRoomOrder(r.ben.Account, r.nowMS))))
	assert.True(t, reads.Load() <= 8*rooms, "the list read %d records", reads.Load())
}
