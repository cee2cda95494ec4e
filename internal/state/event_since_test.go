package state

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"
	"github.com/cockroachdb/pebble/v2"

	"example.com/chat/internal/base/cursor"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/internal/state/statetest"
)

// receives reports whether an account receives an event, given the rooms that
// it is a member of and the threads that it follows.
func receives(e Event, account uint64, rooms map[uint64]bool) bool {
	switch {
	case e.Kind == SessionEnded, e.Kind == MemberChanged && e.Account == account && e.Object.(Member).Archived:
		return false
	case e.Kind.Private() || e.AccountOnly || (e.Kind == MemberChanged && e.Account == account):
		return e.Account == account
	default:
		return rooms[e.Room] && (e.Parent == 0 || rooms[e.Parent])
	}
}

// liveEvents returns the events that a subscriber of an account has received
// since the first entry. It converts each append to the change that it causes.
func (h *harness) liveEvents(account uint64) (events []Event) {
	rooms := map[uint64]bool{}
	messages := map[[2]uint64]Message{}
	for _, e := range h.events {
		id := [2]uint64{e.Room, e.Seq}
		if e.Kind == MessageAppended {
			m := messages[id]
			m.Text = m.Text[:e.Offset] + e.Text
			e.Kind = MessageChanged
			e.Object = ChangedMessage{Message: m}
		}
		if m := messageOf(e); m.StreamState == StreamOpen {
			messages[id] = m
		}

		if receives(e, account, rooms) {
			events = append(events, e)
		}

		if m, ok := e.Object.(Member); ok && m.Account == account {
			rooms[e.Room] = m.Role >= RoleReader && !m.Archived
		}
		if e.Kind == ArchiveChanged && e.Account == account {
			rooms[e.Room] = !e.Object.(bool)
		}
		if s, ok := e.Object.(*NotificationSettings); ok && e.Account == account && e.Parent != 0 {
			rooms[e.Room] = s.GetLevel() != NotifyNone
		}
		if r, ok := e.Object.(Room); ok && r.DeleteTimeMS != 0 {
			rooms[e.Room] = false
		}
	}
	return events
}

// clientState is what a client knows from events. It loads a room with a call
// when its own role in the room changes, and then discards what it knew about
// the room.
type clientState struct {
	account uint64
	roles   map[uint64]Role // of the account, by room
	read    map[uint64]uint64
	hidden  map[string]bool
	objects map[uint64]map[string]string // by room: messages, members and the room itself
	private map[string]string            // settings, profile and blocks
	parents map[uint64]uint64            // by thread
	archive map[uint64]bool
}

func newClientState(account uint64, events ...Event) *clientState {
	c := &clientState{
		account: account,
		roles:   map[uint64]Role{},
		read:    map[uint64]uint64{},
		hidden:  map[string]bool{},
		objects: map[uint64]map[string]string{},
		private: map[string]string{},
		parents: map[uint64]uint64{},
		archive: map[uint64]bool{},
	}
	c.add(events)
	return c
}

// discardThreads discards what the client knows about a thread, or about the
// threads of a room.
func (c *clientState) discardThreads(room uint64) {
	for thread, parent := range c.parents {
		if thread == room || parent == room {
			delete(c.objects, thread)
			delete(c.read, thread)
		}
	}
}

func (c *clientState) add(events []Event) {
	for _, e := range events {
		objects := c.objects[e.Room]
		if objects == nil {
			objects = map[string]string{}
			c.objects[e.Room] = objects
		}
		if e.Parent != 0 {
			c.parents[e.Room] = e.Parent
		}

		switch e.Kind {
		case SettingsChanged, BlocksChanged, SavedChanged:
			c.private[fmt.Sprint(e.Kind, e.Room)] = fmt.Sprint(e.Position, e.Object)
			if e.Parent != 0 {
				c.discardThreads(e.Room)
			}
		case ArchiveChanged:
			delete(c.roles, e.Room)
			delete(c.read, e.Room)
			delete(c.objects, e.Room)
			c.discardThreads(e.Room)
			delete(c.archive, e.Room)
			if e.Object.(bool) {
				c.archive[e.Room] = true
			}
		case AccountChanged:
			c.private["profile"] = e.Object.(Account).DisplayName
		case MessageSent:
			storeMessage(objects, e)
			if e.Account == c.account {
				c.read[e.Room] = e.Seq
			}
		case MessageChanged:
			storeMessage(objects, e)
		case MemberChanged:
			m := e.Object.(Member)
			objects[fmt.Sprint("member ", m.Account)] = fmt.Sprint(m.Name, m.Role)
			if m.Account == c.account {
				c.objects[e.Room] = nil
				c.roles[e.Room] = m.Role
				c.read[e.Room] = m.ReadSeq
				delete(c.archive, e.Room)
				c.discardThreads(e.Room)
			}
		case RoomChanged:
			r := e.Object.(Room)
			for seq := range r.FirstSeq {
				delete(objects, fmt.Sprint("message ", seq))
				delete(objects, fmt.Sprint("thread ", seq))
				c.read[e.Room] = max(c.read[e.Room], seq) // removed messages count as read
			}
			if r.DeleteTimeMS != 0 {
				delete(c.objects, e.Room)
				delete(c.roles, e.Room)
				c.discardThreads(e.Room)
				delete(c.read, e.Room)
				delete(c.archive, e.Room)
				continue
			}

			// An import can add replies to old messages, so the client reads their threads again.
			if e.Imported {
				maps.DeleteFunc(objects, func(what, _ string) bool { return strings.HasPrefix(what, "thread ") })
			}

			// The client lists the members again.
			maps.DeleteFunc(objects, func(what, _ string) bool { return strings.HasPrefix(what, "member ") })

			// There are no events for the changes of these fields.
			r.Members = 0
			r.LastSeq = 0
			objects["room"] = fmt.Sprint(r)
		case MarkerMoved:
			c.read[e.Room] = e.Seq
		case MessagesHidden:
			for _, seq := range e.Seqs {
				c.hidden[fmt.Sprint(e.Room, seq)] = true
			}
		}
	}

	for room, role := range c.roles {
		if role < RoleReader {
			delete(c.objects, room)
			delete(c.read, room)
		}
	}
	for room := range c.archive { // only the account's own markers have events
		delete(c.read, room)
	}
	maps.DeleteFunc(c.objects, func(_ uint64, objects map[string]string) bool { return len(objects) == 0 })
}

// messageOf returns the message in an event.
func messageOf(e Event) Message {
	switch o := e.Object.(type) {
	case Message:
		return o
	case ChangedMessage:
		return o.Message
	default:
		return Message{Seq: e.Seq, Sender: e.Name, Text: e.Text, TimeMS: e.TimeMS}
	}
}

// storeMessage stores the message of an event, and the summary of its thread as
// an object of its own.
func storeMessage(objects map[string]string, e Event) {
	m := messageOf(e)
	objects[fmt.Sprint("thread ", e.Seq)] = fmt.Sprint(m.Thread, m.ThreadReplies, m.ThreadReplyTimeMS)

	m.Position = Position{}
	m.Room = 0
	m.Thread = 0
	m.ThreadReplies = 0
	m.ThreadReplyTimeMS = 0
	objects[fmt.Sprint("message ", e.Seq)] = fmt.Sprint(m)
}

// checkSameState compares what a client knows from all live events with what it
// knows if it has missed some of them.
func checkSameState(t *testing.T, live, resumed *clientState) {
	t.Helper()
	for room := range live.roles {
		for what := range live.objects[room] {
			if got, want := resumed.objects[room][what], live.objects[room][what]; got != want {
				t.Errorf("account %d, room %d, %s: %s, want %s", live.account, room, what, got, want)
			}
		}
	}
	if got, want := fmt.Sprint(resumed), fmt.Sprint(live); got != want {
		t.Fatalf("account %d knows\n%s\nwant\n%s", live.account, got, want)
	}
}

// checkOrder checks that events are in the order of the log, and that there is
// at most one event for each changed object.
func checkOrder(t *testing.T, events []Event) {
	t.Helper()
	changed := map[string]bool{}
	for i, e := range events {
		if i > 0 && !e.After(events[i-1].Position) {
			t.Errorf("out of order: %v", formatEvents(events[i-1:i+1]))
		}

		object := fmt.Sprint(e.Kind, e.Room, e.Account, e.Imported)
		if e.Kind == MessageChanged {
			object += fmt.Sprint(" ", e.Seq)
		}
		if e.Kind != MessageSent && e.Kind != MessagesHidden {
			if changed[object] {
				t.Errorf("twice: %v", formatEvents([]Event{e}))
			}
			changed[object] = true
		}
	}
}

// eventsSince reads all events after a position, in pages of a given size.
func (h *harness) eventsSince(account uint64, from Position, page int) (events []Event) {
	h.t.Helper()
	var b Backlog
	for more := true; more; {
		var part []Event
		var err error
		if part, from, more, err = h.newView().EventsSince(account, from, page, &b); err != nil {
			h.t.Fatal(err)
		}
		events = append(events, part...)
	}

	if from != cursor.EndOf(h.index) {
		h.t.Errorf("ends at %v, want the end of entry %d", from, h.index)
	}
	return events
}

// TestEventsSince_EqualsLive: from every cursor that a subscriber may hold,
// EventsSince leads to the same state of the client as the events that the
// subscriber would have received live. It returns each message once, and each
// other changed object once in its current state.
func TestEventsSince_EqualsLive(t *testing.T) {
	heavy.Only(t)
	randomized.Run(t, randomized.Seeds{Count: 1, Regressions: []uint64{270108000002}}, compareWithLiveEvents)
}

func compareWithLiveEvents(t *testing.T, seed uint64) {
	limitActiveRooms(t, 3)
	limitMemberEvents(t, 2)
	h := newHarness(t)
	g := statetest.NewGenerator(seed)
	g.KeepAccounts = true // the events of a deleted account have no name
	h.applyRandom(g, 1300)

	for _, account := range g.Accounts {
		live := h.liveEvents(account)
		if randomized.IsFixed() && len(live) < 100 {
			t.Errorf("account %d has only %d events", account, len(live))
		}

		want := newClientState(account, live...)
		for i := 0; i < len(live); i += 1 + g.IntN(20) {
			client := newClientState(account, live[:i+1]...)
			missed := h.eventsSince(account, live[i].Position, 1+g.IntN(50))
			checkOrder(t, missed)
			client.add(missed)
			checkSameState(t, want, client)
		}
	}
}

func formatEvents(events []Event) (lines []string) {
	for _, e := range events {
		lines = append(lines, fmt.Sprintf("\n%d.%d kind %d room %d account %d seq %d", e.Index, e.Number, e.Kind, e.Room, e.Account, e.Seq))
	}
	return lines
}

// TestEventsSince_ChangesBetweenPages: a reader of many pages, between which
// the state changes, knows the same in the end as a reader of all live events.
func TestEventsSince_ChangesBetweenPages(t *testing.T) {
	received := 0
	randomized.Run(t, randomized.Seeds{Count: 5, Regressions: []uint64{270110000035}}, func(t *testing.T, seed uint64) {
		limitActiveRooms(t, int(seed%5))
		limitMemberEvents(t, seed%2*2)
		h := newHarness(t)
		g := statetest.NewGenerator(seed)
		g.KeepAccounts = true
		h.applyRandom(g, 20)

		reader := g.Accounts[0]
		from := cursor.EndOf(h.index)
		client := newClientState(reader, h.liveEvents(reader)...)
		h.applyRandom(g, 50)

		var b Backlog
		for more := true; more; {
			var page []Event
			var err error
			if page, from, more, err = h.newView().EventsSince(reader, from, 1+g.IntN(10), &b); err != nil {
				t.Fatal(err)
			}
			client.add(page)
			received += len(page)
			if len(h.log) < 400 {
				h.applyRandom(g, g.IntN(8))
				more = true
			}
		}
		checkSameState(t, newClientState(reader, h.liveEvents(reader)...), client)
	})

	if randomized.IsFixed() && received < 200 { // a single reader can be unlucky
		t.Errorf("only %d events", received)
	}
}

// TestEventsSince_ManyLeft: a read of many pages examines the rooms that an
// account has left once, and not for each page.
func TestEventsSince_ManyLeft(t *testing.T) {
	h := newHarness(t)
	u := h.addUser("user")
	from := cursor.EndOf(h.index)
	const count, page = 2200, 100
	for left := 0; left < count; { // 550 at a time, so that none is archived
		var create, leave []*Command
		for range 550 {
			left++
			create = append(create, h.newCommand(u, nil, &CreateRoom{Name: fmt.Sprint("room ", left)}))
		}
		for _, r := range h.applyEntry(create...) {
			leave = append(leave, h.newCommand(u, nil, &LeaveRoom{Room: r.Room}))
		}
		h.applyEntry(leave...)
	}

	var b Backlog
	reads := 0
	received := 0
	for more := true; more; {
		v := h.newView()
		countReads(v, &reads)
		var events []Event
		var err error
		if events, from, more, err = v.EventsSince(u.Account, from, page, &b); err != nil {
			t.Fatal(err)
		}
		for _, e := range events {
			received++
			if e.Kind != MemberChanged || e.Account != u.Account || e.TimeMS == 0 {
				t.Fatalf("event %d is %+v", received, e)
			}
		}
	}

	if most := 2*count + 5*received; received != count || reads > most {
		t.Errorf("%d of %d events took %d reads, want at most %d", received, count, reads, most)
	}
}

// TestEventsSince_Hidden: if an account has hidden many messages, each page
// reads only the events that it can return, and all pages together return all
// of them.
func TestEventsSince_Hidden(t *testing.T) {
	h := newHarness(t)
	u := h.addUser("user")
	room := h.mustApply(u, &CreateRoom{Name: "room"}).Room
	const n = 10
	for range n {
		h.mustApply(u, &SendMessage{Target: ToRoom(room), Text: "x"})
	}

	from := cursor.EndOf(h.index)
	for i := range uint64(n) {
		h.mustApply(u, &HideMessages{Room: room, Seqs: []uint64{i + 1}})
	}

	for page := 1; page <= n+1; page++ {
		got := h.eventsSince(u.Account, from, page)
		for i, e := range got {
			if e.Kind != MessagesHidden || !slices.Equal(e.Seqs, []uint64{uint64(i) + 1}) {
				t.Errorf("pages of %d: event %d is %+v", page, i, e)
			}
		}
		if len(got) != n {
			t.Errorf("pages of %d: %d events, want %d", page, len(got), n)
		}
	}

	if list := h.newView().hiddenEvents(u.Account, from, 3); len(list) != 3 {
		t.Errorf("a page of 3 reads %d", len(list))
	}
}

// TestFirstMessageAfter: the search finds the first message after every
// position of a room, and takes few reads if the message is near the end.
func TestFirstMessageAfter(t *testing.T) {
	h := newHarness(t)
	alice := h.addUser("alice")
	room := h.mustApply(alice, &CreateRoom{Name: "room"}).Room
	const last = 70
	at := []Position{{}} // of message i
	for range last {
		r := h.mustApply(alice, &SendMessage{Target: ToRoom(room), Text: "x"})
		at = append(at, cursor.At(r.Index, 0))
	}

	for n := range uint64(last + 1) {
		v := h.newView()
		for seq := range uint64(last + 1) {
			want := min(seq, n) + 1
			if got := v.firstMessageAfter(room, 1, n, at[seq]); got != want {
				t.Errorf("of %d messages, the first after number %d is %d, want %d", n, seq, got, want)
			}
		}
	}

	v := h.newView()
	assert.NoError(t, h.db.Flush())
	reads := &readCounter{Reader: v.store}
	v.store = reads
	v.shared = nil
	for seq, limit := range map[uint64]int{last - 1: 3, last - 8: 9, 0: 15} {
		reads.n = 0
		if got := v.firstMessageAfter(room, 1, last, at[seq]); got != seq+1 || reads.n > limit {
			t.Errorf("found %d after %d with %d reads", got, seq, reads.n)
		}
	}
}

type readCounter struct {
	pebble.Reader
	n int
}

func (c *readCounter) Get(k []byte) ([]byte, io.Closer, error) {
	c.n++
	return c.Reader.Get(k)
}

// TestEventsSince_LargeMessages: a page does not keep a message of each room in
// memory, and later pages do not read all rooms again.
func TestEventsSince_LargeMessages(t *testing.T) {
	h := newHarness(t)
	u := h.addUser("user")
	const count = 200
	var rooms []uint64
	for i := range count {
		rooms = append(rooms, h.mustApply(u, &CreateRoom{Name: fmt.Sprint("room ", i)}).Room)
	}
	from := cursor.EndOf(h.index)
	for _, room := range slices.Backward(rooms) {
		h.mustApply(u, &SendMessage{Target: ToRoom(room), Text: strings.Repeat("x", MaxText)})
	}

	v := h.newView()
	sources, _ := v.newSources(u.Account, from, 1, new(Backlog))
	if slices.ContainsFunc(sources, func(s *eventSource) bool { return s.message != nil }) {
		t.Error("a source keeps a large message")
	}

	var b Backlog
	reads := 0
	received := 0
	countReads(v, &reads)
	for more := true; more; {
		var events []Event
		var err error
		if events, from, more, err = v.EventsSince(u.Account, from, 256, &b); err != nil {
			t.Fatal(err)
		}
		for _, e := range events {
			received += len(e.Text) / MaxText
		}
	}
	if most := 20 * count; received != count || reads > most {
		t.Errorf("%d of %d messages took %d reads, want at most %d", received, count, reads, most)
	}
}
