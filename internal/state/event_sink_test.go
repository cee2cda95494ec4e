package state

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/internal/state/fsmpb"
	"example.com/chat/internal/state/statetest"
)

const dayMS = int64(24 * time.Hour / time.Millisecond)

func (h *harness) addSink(name string) {
	h.t.Helper()
	h.mustApply(Actor{}, &RegisterSink{Name: name, MaxLagMs: 7 * dayMS})
}

// waitingEvents returns the events that wait for a sink. It reads them in small
// portions.
func (h *harness) waitingEvents(name string) (all []SinkEvent) {
	h.t.Helper()
	v := h.newView()
	s, _ := v.Sink(name)
	for after := (Position{}); s != nil; {
		events, last, err := v.SinkEvents(s, after, 7)
		assert.NoError(h.t, err)
		if last == after {
			break
		}
		all = append(all, events...)
		after = last
	}
	return all
}

// takeEvents is waitingEvents, and advances the sink.
func (h *harness) takeEvents(name string) []SinkEvent {
	h.t.Helper()
	events := h.waitingEvents(name)
	if n := len(events); n > 0 {
		h.mustApply(Actor{}, &AdvanceSink{Name: name, Index: events[n-1].Index, Number: events[n-1].Number})
	}
	return events
}

// testIndex is the search index of an application. Its keys are the room and
// the number of a message.
type testIndex map[[2]uint64]indexedMessage

type indexedMessage struct{ sender, text string }

func (x testIndex) update(e SinkEvent) {
	switch o := e.Object.(type) {
	case Message:
		x[[2]uint64{o.Room, o.Seq}] = indexedMessage{o.Sender, o.Text}
	case ChangedMessage:
		x[[2]uint64{o.Room, o.Seq}] = indexedMessage{o.Sender, o.Text}
		if o.DeleteTimeMS != 0 && (e.CurrentRoom.DeleteTimeMS != 0 || o.Seq < e.CurrentRoom.FirstSeq) {
			delete(x, [2]uint64{o.Room, o.Seq}) // an erasure can follow the room's last event
		}
	case Room:
		maps.DeleteFunc(x, func(k [2]uint64, _ indexedMessage) bool {
			return k[0] == o.ID && (o.DeleteTimeMS != 0 || k[1] < o.FirstSeq)
		})
	}

	for k, m := range x {
		if e.Kind == AccountDeleted && m.sender == e.Name {
			x[k] = indexedMessage{"", m.text}
		}
	}
}

// An index that has only the events of a sink ends with exactly the messages of
// the state.
func TestSinkEvents_Index(t *testing.T) {
	randomized.Run(t, randomized.Seeds{Count: heavy.Choose(3, 10)}, func(t *testing.T, seed uint64) {
		h := newHarness(t)
		g := statetest.NewGenerator(seed)
		got := testIndex{}
		want := testIndex{}
		h.addSink("index")

		for range 40 {
			h.applyRandom(g, g.IntN(30))
			for rooms, _ := h.newView().DeletedRooms(); len(rooms) > 0; rooms, _ = h.newView().DeletedRooms() {
				h.mustApply(Actor{}, &CleanRoom{Room: rooms[0]})
			}
			for _, e := range h.takeEvents("index") {
				got.update(e)
			}
		}

		v := h.newView()
		v.scanPrefix(kindPrefix(keyMessage), func(k, value []byte) bool {
			var m fsmpb.Message
			v.decode(k, value, &m)
			// Sinks receive only the changes of imported messages.
			if (m.ImportKey == 0 || m.ChangeIndex != 0) && !isHiddenFromSinks(&m) {
				room, seq := parseMessageKey(k)
				want[[2]uint64{room, seq}] = indexedMessage{v.accountName(m.Sender), m.Text}
			}
			return true
		})
		if randomized.IsFixed() && len(want) == 0 {
			t.Error("the state has no message")
		}
		if !maps.Equal(got, want) {
			t.Errorf("the index has\n%v, want\n%v", got, want)
		}
	})
}

// Events wait for MaxLag, and their records are removed when no sink needs
// them.
func TestSinkBacklogs(t *testing.T) {
	h := newHarness(t)
	alice := h.addUser("alice")
	room := h.mustApply(alice, &CreateRoom{Name: "room"}).Room
	h.addSink("quick")
	h.addSink("down")

	var sends []*Command
	for range sinkEventsPerRecord + 1 {
		sends = append(sends, h.newCommand(alice, nil, &SendMessage{Target: ToRoom(room), Text: "hello"}))
	}
	sent := h.applyEntry(sends...)[0]
	h.takeEvents("quick")

	check := func(nowMS int64, overdue uint64) {
		t.Helper()
		v := h.newView()
		backlogs, _ := v.SinkBacklogs(nowMS)
		trim, err := v.NeedsSinkTrim(nowMS)
		want := SinkBacklog{"down", 7 * dayMS, sent.TimeMs, overdue}
		if trim || err != nil || len(backlogs) != 1 || backlogs[0] != want {
			t.Fatalf("backlogs %+v, trim %v, %v", backlogs, trim, err)
		}
	}

	h.nowMS += dayMS
	h.mustApply(Actor{}, &TrimSinkEvents{})
	check(h.nowMS, 0)
	if got := len(h.waitingEvents("down")); got != len(sends) {
		t.Errorf("%d events wait after a day, want %d", got, len(sends))
	}
	check(h.nowMS+7*dayMS, sent.Index)

	h.mustApply(Actor{}, &SkipSinkEvents{Name: "down", Index: sent.Index, TimeMs: sent.TimeMs})
	for age, want := range map[time.Duration]bool{sinkTrimAge: false, sinkTrimAge + time.Second: true} {
		if got, err := h.newView().NeedsSinkTrim(sent.TimeMs + age.Milliseconds()); got != want || err != nil {
			t.Errorf("trim after %v: %v, %v", age, got, err)
		}
	}
	h.mustApply(Actor{}, &TrimSinkEvents{})
	if n := h.countRecords(keySinkEvents); n != 0 {
		t.Errorf("%d records remain", n)
	}
}

// The late commands of a deposed leader change nothing. Full disks do not stop
// the commands of sinks.
func TestAdvanceSink(t *testing.T) {
	h := newHarness(t)
	alice := h.addUser("alice")
	h.addSink("sink")
	old := h.index
	h.mustApply(alice, &CreateRoom{Name: "room"})
	h.takeEvents("sink")

	for _, p := range []proto.Message{
		&AdvanceSink{Name: "sink", Index: old}, &SkipSinkEvents{Name: "sink", Index: old, TimeMs: 1},
		&RegisterSink{Name: "sink", MaxLagMs: dayMS}, &TrimSinkEvents{},
	} {
		h.mustApply(Actor{}, p)
		if events := h.waitingEvents("sink"); len(events) > 0 {
			t.Errorf("%+v wait after %T", events, p)
		}
		if AddsData(h.newCommand(Actor{}, nil, p)) {
			t.Errorf("%T needs disk space", p)
		}
	}
}

func TestRegisterSink_Limit(t *testing.T) {
	h := newHarness(t)
	alice := h.addUser("alice")
	for i := range MaxSinks {
		h.addSink(fmt.Sprint(i))
	}
	h.checkRejected(Actor{}, nil, &RegisterSink{Name: "new", MaxLagMs: 1}, chaterr.ErrLimit)

	for i := range MaxSinks {
		h.mustApply(Actor{}, &SkipSinkEvents{Name: fmt.Sprint(i), Index: h.index, TimeMs: 1, Suspend: true})
	}
	h.mustApply(alice, &CreateRoom{Name: "room"})
	if n := h.countRecords(keySinkEvents); n != 0 {
		t.Errorf("%d records for suspended sinks", n)
	}
	h.addSink("new")
}
