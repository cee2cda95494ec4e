package fanout

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/base/cursor"
	"example.com/chat/internal/state"
)

// testLog makes events with consecutive positions.
type testLog struct{ index uint64 }

func (l *testLog) withPosition(e state.Event) state.Event {
	l.index++
	e.Position = cursor.At(l.index, 0)
	return e
}

func (l *testLog) messageSent(room uint64, text string) state.Event {
	return l.withPosition(state.Event{Kind: state.MessageSent, Room: room, Text: text})
}

func (l *testLog) memberJoined(room, account uint64) state.Event {
	return l.withPosition(state.Event{
		Kind:    state.MemberChanged,
		Room:    room,
		Account: account,
		Object:  state.Member{Role: state.RoleMember},
	})
}

func (l *testLog) memberLeft(room, account uint64) state.Event {
	return l.withPosition(state.Event{
		Kind:    state.MemberChanged,
		Room:    room,
		Account: account,
		Object:  state.Member{Role: state.RoleNone},
	})
}

// subscribe returns a subscription for a member of the given rooms. It is
// closed at the end of the test.
func subscribe(t *testing.T, h *Hub, a state.Actor, rooms ...uint64) *Subscription {
	t.Helper()
	s := h.Subscribe(a)
	s.Follow(rooms)
	t.Cleanup(s.Close)
	return s
}

// joinEvents returns the events of all batches. It takes the results of Next.
func joinEvents(batches []*Batch, err error) (all []state.Event, _ error) {
	for _, b := range batches {
		all = append(all, b.Events...)
	}
	return all, err
}

// takeEvents removes the queued events and returns them as strings such as "7
// message hello".
func takeEvents(t *testing.T, s *Subscription) (all []string) {
	t.Helper()
	events, err := joinEvents(s.takeBatches())
	assert.NoError(t, err)

	kinds := map[state.Kind]string{
		state.MessageSent:    "message",
		state.MemberChanged:  "left",
		state.MarkerMoved:    "marker",
		state.MessagesHidden: "hidden",
	}
	for _, e := range events {
		kind := kinds[e.Kind]
		if m, ok := e.Object.(state.Member); ok && m.Role >= state.RoleReader {
			kind = "joined"
		}
		all = append(all, strings.TrimSpace(fmt.Sprintf("%d %s %s", e.Room, kind, e.Text)))
	}
	return all
}

// TestHub_Markers: the read markers of others wake a subscriber together, and
// before they could fill its queue.
func TestHub_Markers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := NewHub()
		l := &testLog{}
		s := subscribe(t, h, state.Actor{Account: 1, Session: 1}, 7)
		s.EnableSignals()
		read := func() {
			h.Publish([]state.Event{l.withPosition(state.Event{Kind: state.MarkerMoved, Room: 7, Account: 2, Seq: 1, IsReadReceipt: true})})
		}
		expect := func(signals int, delay time.Duration) {
			t.Helper()
			start := time.Now()
			_, err := s.Next()
			assert.NoError(t, err)
			assert.Equal(t, delay, time.Since(start))
			assert.Equal(t, signals, len(s.TakeSignals()))
		}

		read()
		time.AfterFunc(markerDelay/2, read)
		expect(2, markerDelay)

		read()
		time.AfterFunc(time.Millisecond, func() { h.PublishSignal(7, &Signal{Room: 7, Account: 2, Name: "typing"}) })
		expect(2, time.Millisecond)
		read()
		expect(1, markerDelay-time.Millisecond) // its slot has begun a millisecond ago

		for range maxQueuedSignals / 4 {
			read()
		}
		expect(maxQueuedSignals/4, 0)
	})
}

// After the deletion of a room, members do not receive the removal of each
// other, which would be a million events for a thousand members.
func TestHub_DeletedRoom(t *testing.T) {
	h := NewHub()
	l := &testLog{}
	alice := subscribe(t, h, state.Actor{Account: 1, Session: 1}, 7)
	bob := subscribe(t, h, state.Actor{Account: 2, Session: 2}, 7)

	h.Publish([]state.Event{
		l.withPosition(state.Event{Kind: state.RoomChanged, Room: 7, Object: state.Room{DeleteTimeMS: 1}}), l.memberLeft(7, 1), l.memberLeft(7, 2),
	})
	for _, s := range []*Subscription{alice, bob} {
		if got := takeEvents(t, s); !slices.Equal(got, []string{"7", "7 left"}) {
			t.Errorf("received %q", got)
		}
	}
}

// Events of a room reach all sessions of its members. Private events reach all
// sessions of one account.
func TestHub_Recipients(t *testing.T) {
	h := NewHub()
	l := &testLog{}
	alice := subscribe(t, h, state.Actor{Account: 1, Session: 1}, 7)
	phone := subscribe(t, h, state.Actor{Account: 1, Session: 2}, 7)
	bob := subscribe(t, h, state.Actor{Account: 2, Session: 3}, 7, 8)
	carol := subscribe(t, h, state.Actor{Account: 3, Session: 4}, 8)

	h.Publish([]state.Event{
		l.messageSent(7, "one"),
		l.messageSent(8, "two"),
		l.withPosition(state.Event{Kind: state.MarkerMoved, Account: 1, Room: 7}),
		l.withPosition(state.Event{Kind: state.MessagesHidden, Account: 3, Room: 8}),
		l.messageSent(9, "a room without members"),
	})

	for name, tt := range map[string]struct {
		s    *Subscription
		want []string
	}{
		"alice":         {alice, []string{"7 message one", "7 marker"}},
		"alice's phone": {phone, []string{"7 message one", "7 marker"}},
		"bob":           {bob, []string{"7 message one", "8 message two"}},
		"carol":         {carol, []string{"8 message two", "8 hidden"}},
	} {
		if got := takeEvents(t, tt.s); !slices.Equal(got, tt.want) {
			t.Errorf("%s got %q, want %q", name, got, tt.want)
		}
	}
}

// A new member receives its own join event and all later events of the room. A
// member that leaves receives its own leave event and nothing after it.
func TestHub_Membership(t *testing.T) {
	h := NewHub()
	l := &testLog{}
	alice := subscribe(t, h, state.Actor{Account: 1, Session: 1}, 7)
	bob := subscribe(t, h, state.Actor{Account: 2, Session: 2})

	h.Publish([]state.Event{
		l.messageSent(7, "before"),
		l.memberJoined(7, 2),
		l.messageSent(7, "in"),
		l.memberLeft(7, 2),
		l.messageSent(7, "after"),
	})
	if got, want := takeEvents(t, bob), []string{"7 joined", "7 message in", "7 left"}; !slices.Equal(got, want) {
		t.Errorf("bob got %q, want %q", got, want)
	}
	want := []string{"7 message before", "7 joined", "7 message in", "7 left", "7 message after"}
	if got := takeEvents(t, alice); !slices.Equal(got, want) {
		t.Errorf("alice got %q, want %q", got, want)
	}
}

// A membership change between Subscribe and Follow takes precedence over the
// rooms given to Follow.
func TestHub_ChangeBeforeFollow(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*testLog) state.Event
		rooms  []uint64 // as read from the state
		want   []string
	}{
		"nothing":                           {nil, []uint64{7}, []string{"7 message later"}},
		"left":                              {func(l *testLog) state.Event { return l.memberLeft(7, 1) }, []uint64{7}, []string{"7 left"}},
		"joined":                            {func(l *testLog) state.Event { return l.memberJoined(7, 1) }, nil, []string{"7 joined", "7 message later"}},
		"joined before the rooms were read": {func(l *testLog) state.Event { return l.memberJoined(7, 1) }, []uint64{7}, []string{"7 joined", "7 message later"}},
		"another account left":              {func(l *testLog) state.Event { return l.memberLeft(7, 2) }, []uint64{7}, []string{"7 message later"}},
	} {
		t.Run(name, func(t *testing.T) {
			h := NewHub()
			l := &testLog{}
			s := h.Subscribe(state.Actor{Account: 1, Session: 1})
			defer s.Close()

			if tt.change != nil {
				h.Publish([]state.Event{tt.change(l)})
			}
			s.Follow(tt.rooms)

			h.Publish([]state.Event{l.messageSent(7, "later")})
			if got := takeEvents(t, s); !slices.Equal(got, tt.want) {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}

// Each subscriber receives each event once and in the order of the log, while
// other subscriptions are opened and closed.
func TestHub_OnceAndInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const count, subscribers = 5000, 8
		h := NewHub()
		l := &testLog{}

		var wg sync.WaitGroup
		for i := range subscribers {
			s := subscribe(t, h, state.Actor{Account: uint64(i), Session: uint64(i)}, 7)
			wg.Go(func() {
				next := uint64(1)
				for next <= count {
					events, err := joinEvents(s.Next())
					if err != nil {
						t.Errorf("subscriber %d at %d: %v", i, next, err)
						return
					}
					for _, e := range events {
						if e.Index != next {
							t.Errorf("subscriber %d got %d, want %d", i, e.Index, next)
							return
						}
						next++
					}
				}
			})
		}

		wg.Go(func() { // competes with Publish for the mutex
			for range 100 {
				s := h.Subscribe(state.Actor{Account: 99})
				s.Follow([]uint64{7})
				s.Close()
				time.Sleep(time.Millisecond)
			}
		})

		for range count / 100 {
			var batch []state.Event
			for range 100 {
				batch = append(batch, l.messageSent(7, "hello"))
			}
			h.Publish(batch)
			time.Sleep(time.Millisecond) // lets the subscribers keep up
		}

		wg.Wait()
		if len(h.rooms[7]) != subscribers || len(h.accounts) != subscribers {
			t.Errorf("the hub has %d subscriptions and %d accounts, want %d", len(h.rooms[7]), len(h.accounts), subscribers)
		}
	})
}

// The subscription of a slow subscriber ends with ErrLagged and frees its
// queue. Publish does not wait for it, and the other subscribers receive all
// events.
func TestHub_Lagged(t *testing.T) {
	for name, tt := range map[string]struct{ count, size int }{
		"too many": {maxQueuedEvents + 1, 1},
		"too much": {maxQueuedBytes/state.MaxText + 1, state.MaxText},
	} {
		t.Run(name, func(t *testing.T) {
			h := NewHub()
			l := &testLog{}
			slow := subscribe(t, h, state.Actor{Account: 1, Session: 1}, 7)
			quick := subscribe(t, h, state.Actor{Account: 2, Session: 2}, 7)

			text := strings.Repeat("x", tt.size)
			taken := 0
			for range 2 * tt.count {
				h.Publish([]state.Event{l.messageSent(7, text)})
				events, err := joinEvents(quick.takeBatches())
				assert.NoError(t, err)
				taken += len(events)
			}
			if want := 2 * tt.count; taken != want {
				t.Errorf("the fast subscriber got %d events, want %d", taken, want)
			}

			if events, err := joinEvents(slow.Next()); len(events) > 0 || !errors.Is(err, ErrLagged) {
				t.Errorf("the slow subscriber got %d events, %v; want none, and ErrLagged", len(events), err)
			}
			if cap(slow.queue) != 0 {
				t.Errorf("the slow subscriber's queue still has capacity for %d batches", cap(slow.queue))
			}
		})
	}
}

// A queue may hold exactly maxQueuedEvents. After Next it has space again.
func TestHub_QueueLimit(t *testing.T) {
	h := NewHub()
	l := &testLog{}
	s := subscribe(t, h, state.Actor{Account: 1, Session: 1}, 7)

	for range maxQueuedEvents {
		h.Publish([]state.Event{l.messageSent(7, "x")})
	}
	if events, err := joinEvents(s.takeBatches()); len(events) != maxQueuedEvents || err != nil {
		t.Fatalf("got %d, %v, want %d", len(events), err, maxQueuedEvents)
	}

	h.Publish([]state.Event{l.messageSent(7, "next")})
	if events, err := joinEvents(s.takeBatches()); len(events) != 1 || err != nil {
		t.Errorf("got %d, %v, want 1", len(events), err)
	}
}

// Each cause ends only the subscriptions it concerns, with its own error.
// Events that were queued before the end are not delivered.
func TestHub_EndOfSubscription(t *testing.T) {
	for name, tt := range map[string]struct {
		end         func(*Hub, *testLog)
		want, other error // of session 1 of account 1, and of session 2
	}{
		"its session": {func(h *Hub, l *testLog) {
			h.Publish([]state.Event{l.withPosition(state.Event{Kind: state.SessionEnded, Account: 1, Session: 1})})
		}, ErrEnded, nil},
		"the other session": {func(h *Hub, l *testLog) {
			h.Publish([]state.Event{l.withPosition(state.Event{Kind: state.SessionEnded, Account: 1, Session: 2})})
		}, nil, ErrEnded},
		"a session of another account": {func(h *Hub, l *testLog) {
			h.Publish([]state.Event{l.withPosition(state.Event{Kind: state.SessionEnded, Account: 2, Session: 1})})
		}, nil, nil},
		"a snapshot": {func(h *Hub, _ *testLog) { h.Skipped() }, ErrLagged, ErrLagged},
		"Close":      {func(h *Hub, _ *testLog) { h.Close() }, ErrClosed, ErrClosed},
		"a snapshot, then Close": {func(h *Hub, _ *testLog) {
			h.Skipped()
			h.Close()
		}, ErrLagged, ErrLagged},
	} {
		t.Run(name, func(t *testing.T) {
			h := NewHub()
			l := &testLog{}
			s := subscribe(t, h, state.Actor{Account: 1, Session: 1}, 7)
			other := subscribe(t, h, state.Actor{Account: 1, Session: 2}, 7)

			h.Publish([]state.Event{l.messageSent(7, "queued")})
			tt.end(h, l)
			h.Publish([]state.Event{l.messageSent(7, "too late")})

			for sub, want := range map[*Subscription]error{s: tt.want, other: tt.other} {
				events, err := joinEvents(sub.Next())
				wantEvents := 2
				if want != nil {
					wantEvents = 0
				}
				if !errors.Is(err, want) || len(events) != wantEvents {
					t.Errorf("session %d: %d events, %v; want %v", sub.actor.Session, len(events), err, want)
				}
			}
		})
	}
}

// A subscription made after Close ends with ErrClosed, and the hub does not
// keep it.
func TestHub_SubscribeAfterClose(t *testing.T) {
	h := NewHub()
	h.Close()
	s := h.Subscribe(state.Actor{Account: 1})
	s.Follow([]uint64{7})
	if _, err := s.Next(); !errors.Is(err, ErrClosed) {
		t.Errorf("got %v, want ErrClosed", err)
	}

	s.Close()
	if len(h.accounts) != 0 || len(h.rooms) != 0 {
		t.Errorf("the hub still has %d accounts and %d rooms", len(h.accounts), len(h.rooms))
	}
}

// Next blocks until Wake is called or an event is published.
func TestSubscription_NextWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := NewHub()
		l := &testLog{}
		s := subscribe(t, h, state.Actor{Account: 1}, 7)
		time.AfterFunc(time.Second, s.Wake)
		time.AfterFunc(time.Minute, func() { h.Publish([]state.Event{l.messageSent(7, "hello")}) })
		start := time.Now()
		for i, at := range []time.Duration{time.Second, time.Minute} {
			if events, err := joinEvents(s.Next()); len(events) != i || err != nil || time.Since(start) != at {
				t.Errorf("got %d events, %v after %v, want %d after %v", len(events), err, time.Since(start), i, at)
			}
		}
	})
}

// Consecutive messages of a room form one batch, which its subscribers share.
// All batches of a Publish call are queued before Next returns.
func TestHub_Batches(t *testing.T) {
	h := NewHub()
	l := &testLog{}
	alice := subscribe(t, h, state.Actor{Account: 1, Session: 1}, 7, 8)
	bob := subscribe(t, h, state.Actor{Account: 2, Session: 2}, 8)

	published := []state.Event{
		l.messageSent(7, "a"),
		l.messageSent(7, "b"),
		l.messageSent(8, "c"),
		l.memberJoined(8, 2),
		l.messageSent(8, "d"),
		l.messageSent(8, "e"),
	}
	h.Publish(published)
	aliceBatches, err1 := alice.Next()
	bobBatches, err2 := bob.Next()
	if len(aliceBatches) != 4 || len(bobBatches) != 3 || err1 != nil || err2 != nil {
		t.Fatalf("got %d and %d batches, %v, %v; want 4 and 3", len(aliceBatches), len(bobBatches), err1, err2)
	}
	areShared := aliceBatches[1] == bobBatches[0] && aliceBatches[3] == bobBatches[2]
	if len(aliceBatches[0].Events) != 2 || len(aliceBatches[3].Events) != 2 || !areShared {
		t.Errorf("got %v and %v", aliceBatches, bobBatches)
	}

	published[0].Text = "changed by the publisher"
	calls := 0
	for range 3 {
		firstText := func(e []state.Event) (any, error) {
			calls++
			return e[0].Text, nil
		}
		if got, _ := aliceBatches[0].Convert(firstText); got != "a" || calls != 1 {
			t.Errorf("got %v after %d calls of convert", got, calls)
		}
	}
}

// BenchmarkPublish measures publishing one message to n subscribers until all
// have received it.
func BenchmarkPublish(b *testing.B) {
	for _, n := range []int{1, 1000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			h := NewHub()
			l := &testLog{}
			var subs []*Subscription
			for i := range n {
				s := h.Subscribe(state.Actor{Account: uint64(i)})
				s.Follow([]uint64{7})
				subs = append(subs, s)
			}

			b.ReportAllocs()
			for b.Loop() {
				h.Publish([]state.Event{l.messageSent(7, "hello")})
				for _, s := range subs {
					if batches, err := s.Next(); len(batches) != 1 || err != nil {
						b.Fatal(len(batches), err)
					}
				}
			}
		})
	}
}

// A parked subscriber resumes once for each Park, and misses no event.
func TestSubscription_Park(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := NewHub()
		log := &testLog{}
		s := subscribe(t, h, state.Actor{Account: 1, Session: 1}, 7)
		received := 0
		var resume func()
		resume = func() {
			for !s.Park(resume) {
				events, _ := joinEvents(s.Next()) // an error loses events
				received += len(events)
			}
		}
		resume()

		for range 1000 {
			h.Publish([]state.Event{log.messageSent(7, "hello")})
		}
		synctest.Wait()
		if received != 1000 {
			t.Errorf("got %d events, want 1000", received)
		}
	})
}
