package handler

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/internal/fanout"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
)

// addCrowd makes rooms crowded with subscribers who never read.
func (h *testHost) addCrowd(rooms ...uint64) {
	for range fanout.MinCrowd {
		h.hub.Subscribe(state.Actor{}).Follow(rooms)
	}
}

// endPauses waits until all events have arrived.
func endPauses() {
	time.Sleep(time.Second)
	synctest.Wait()
}

// watcher collects the events of a stream. Read its fields after synctest.Wait.
type watcher struct {
	testUser
	events []*chatpb.Event
	frames int // with events
	cursor string
}

// watch opens a stream for a user. The cursor may be empty.
func (h *testHost) watch(u testUser, cursor string) *watcher {
	w := &watcher{testUser: u}
	stream, frame, err := h.subscribe(h.t.Context(), u, cursor)
	assert.NoError(h.t, err)

	go func() {
		for ; err == nil; frame, err = stream.Recv() {
			w.events = append(w.events, frame.Events...)
			w.frames += min(len(frame.Events), 1)
			w.cursor = frame.Cursor
		}
	}()
	synctest.Wait()
	return w
}

// find returns the event of the new message with a text, or nil.
func (w *watcher) find(text string) *chatpb.Event {
	for _, e := range w.events {
		if e.GetMessage().GetText() == text {
			return e
		}
	}
	return nil
}

// TestFrames_SameEvents runs random commands twice. With a crowd, the rooms
// pause, and streams share frames of many events. Without, each command has its
// own frames. Each user must receive the same events in both runs.
func TestFrames_SameEvents(t *testing.T) {
	heavy.OrRace(t)
	randomized.Run(t, randomized.Seeds{Count: heavy.Choose(4, 200)}, func(t *testing.T, seed uint64) {
		alone := runRandomRooms(t, seed, false)
		crowded := runRandomRooms(t, seed, true)

		savedFrames := 0
		for i := range alone {
			assert.Equal(t, describeEvents(alone[i]), describeEvents(crowded[i]), "user %d", i)
			savedFrames += alone[i].frames - crowded[i].frames
		}
		if randomized.IsFixed() && savedFrames <= 100 {
			t.Errorf("the pauses have saved only %d frames", savedFrames)
		}
	})
}

func describeEvents(w *watcher) (lines []string) {
	for _, e := range w.events {
		e.QuotedMessage = nil // a later change of that message omits it; see TestQuotes
		lines = append(lines, e.String())
	}
	return append(lines, w.cursor)
}

// runRandomRooms lets six users act in three rooms, of which two may be crowded.
func runRandomRooms(t *testing.T, seed uint64, isCrowded bool) (watchers []*watcher) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		for i := range 6 {
			watchers = append(watchers, h.watch(h.newUser(fmt.Sprint("user", i)), ""))
		}

		var rooms []uint64
		for i := range 3 {
			room := h.mustPropose(watchers[i].Actor, &state.CreateRoom{Name: fmt.Sprint("room", i)}).Room
			for _, w := range watchers {
				h.mustPropose(w.Actor, &state.JoinRoom{Room: room})
				synctest.Wait()
			}
			rooms = append(rooms, room)
		}
		if isCrowded {
			h.addCrowd(rooms[:2]...)
		}

		random := rand.New(rand.NewPCG(seed, 0))
		for range 300 {
			room := rooms[random.IntN(11)/5] // seldom the small one
			payload := randomPayload(random, room, fmt.Sprint("user", random.IntN(6)))
			switch payload.(type) {
			case *state.BlockAccount, *state.HideMessages, *state.UpdateAccount:
				endPauses() // these also apply to the events that still wait
			}

			command := must.Get(state.NewCommand(watchers[random.IntN(6)].Actor, nil, payload))
			must.Get(h.Propose(t.Context(), command)) // the state may reject it
			time.Sleep(time.Duration(1+random.IntN(2000)) * time.Microsecond)
		}
		endPauses()
	})
	return watchers
}

func randomPayload(random *rand.Rand, room uint64, user string) proto.Message {
	seq := 1 + random.Uint64N(20)
	text := fmt.Sprint(random.Uint32())
	switch random.IntN(32) {
	case 0:
		return &state.BlockAccount{Name: user, Remove: random.IntN(3) == 0}
	case 1:
		return &state.HideMessages{Room: room, Seqs: []uint64{seq}}
	case 2:
		return &state.UpdateAccount{DisplayName: &text}
	case 3:
		return &state.LeaveRoom{Room: room}
	case 4:
		return &state.SetRole{Room: room, Name: user, Role: state.RoleNone}
	case 5, 6, 7:
		return &state.JoinRoom{Room: room}
	case 8:
		return &state.MarkRead{Room: room, Seq: seq}
	case 9:
		return &state.UpdateMessage{Room: room, Seq: seq, Text: text}
	case 10:
		return &state.DeleteMessages{Room: room, Seqs: []uint64{seq}}
	case 11, 12:
		return &state.React{Room: room, Seq: seq, Key: "👍"}
	case 13:
		return &state.SendMessage{Target: state.ToRoom(room), Text: text, ThreadRoot: seq}
	case 14, 15:
		return &state.SendMessage{Target: state.ToRoom(room), Text: text, ReplyTo: seq, Mentions: []string{user}}
	default:
		return &state.SendMessage{Target: state.ToRoom(room), Text: text}
	}
}

func TestFrameCache(t *testing.T) {
	newEvent := func() *frameEvent { return &frameEvent{source: &state.Event{}, event: &chatpb.Event{}} }
	first, second := newEvent(), newEvent()

	var cache frameCache
	shared := cache.share([]*frameEvent{first, second})
	assert.True(t, cache.share([]*frameEvent{first, second}) == shared, "the same events have two frames")
	assert.True(t, cache.share([]*frameEvent{first, newEvent()}) != shared, "other events have the same frame")
}

// TestFrames_Size: profiles cannot make a frame of short messages too large.
func TestFrames_Size(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		alice := h.newUser("alice")
		room := h.createLobby(alice)
		h.mustPropose(alice.Actor, &state.UpdateAccount{AvatarUri: new("https://" + strings.Repeat("x", 1000))})
		start := h.watch(alice, "").cursor
		for range maxFrameEvents {
			h.sendMessage(alice, room, "x")
		}

		resumed := h.watch(alice, start)
		assert.Equal(t, maxFrameEvents, len(resumed.events))
		assert.True(t, resumed.frames > maxFrameEvents*1000/maxFrameBytes, "%d frames", resumed.frames)
	})
}

// TestFrames_StoredQuotes: a stream keeps its page of stored events for as long
// as its client does not read. So quotes must count towards the size of a page.
func TestFrames_StoredQuotes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		alice := h.newUser("alice")
		room := h.createLobby(alice)
		h.sendMessage(alice, room, strings.Repeat("x", maxQuoteBytes-200))
		live := h.watch(alice, "")
		start := live.cursor
		for range maxFrameEvents + 10 {
			h.mustPropose(alice.Actor, &state.SendMessage{Target: state.ToRoom(room), Text: "x", ReplyTo: 1})
		}

		stream := &eventStream{Service: h.Service, caller: alice.Actor}
		must.Do(h.withView(func(v *state.View) error {
			page, _, err := stream.readStored(v, new(state.Backlog))
			_, rest := cutFrame(page)
			assert.Equal(t, 0, len(rest), "events beyond the first frame")
			return err
		}))

		resumed := h.watch(alice, start)
		assert.Equal(t, fmt.Sprint(live.events), fmt.Sprint(resumed.events))
	})
}

// TestQuotes: the event of a reply has the quoted message only for those who may
// read that message, whether the stream is live or has resumed.
func TestQuotes(t *testing.T) {
	const room = 7 // after three accounts and their sessions
	type step struct {
		user    string
		payload proto.Message
	}
	reply := step{"carol", &state.SendMessage{Target: state.ToRoom(room), Text: "reply", ReplyTo: 1}}
	hideHistory := step{"alice", &state.UpdateRoom{Room: room, Rules: &state.Rules{HideHistory: true}}}
	showHistory := step{"alice", &state.UpdateRoom{Room: room, Rules: &state.Rules{}}}
	edit := func(text string) step { return step{"alice", &state.UpdateMessage{Room: room, Seq: 1, Text: text}} }

	for name, tt := range map[string]struct {
		steps            []step
		forBob, forCarol string
	}{
		"usual":          {[]step{reply}, "original", "original"},
		"blocked":        {[]step{{"bob", &state.BlockAccount{Name: "alice"}}, reply}, "", "original"},
		"hidden":         {[]step{{"bob", &state.HideMessages{Room: room, Seqs: []uint64{1}}}, reply}, "", "original"},
		"hidden history": {[]step{hideHistory, reply}, "", ""},
		"shown later":    {[]step{hideHistory, reply, showHistory}, "", ""},
		"edited before":  {[]step{edit("new"), reply}, "new", "new"},
		"edited later":   {[]step{reply, edit("new")}, "", ""},
		"large":          {[]step{edit(strings.Repeat("x", maxQuoteBytes)), reply}, "", ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			h := newTestHost(t, zap.NewNop())
			users := map[string]testUser{"alice": h.newUser("alice"), "bob": h.newUser("bob"), "carol": h.newUser("carol")}
			assert.Equal(t, room, h.createLobby(users["alice"], users["bob"], users["carol"]))
			h.addCrowd(room)
			bob := h.watch(users["bob"], "")
			carol := h.watch(users["carol"], "")
			start := bob.cursor

			h.sendMessage(users["alice"], room, "original")
			for _, s := range tt.steps {
				synctest.Wait()
				h.mustPropose(users[s.user].Actor, s.payload)
			}
			endPauses()

			assert.Equal(t, tt.forBob, bob.find("reply").QuotedMessage.GetText(), name)
			assert.Equal(t, tt.forCarol, carol.find("reply").QuotedMessage.GetText(), name)
			assert.Equal(t, tt.forBob, h.watch(users["bob"], start).find("reply").QuotedMessage.GetText(), name)
		})
	}
}

// TestFrames_ErasedSender: an event that waits in a pause loses the profile of an
// erased sender, even if another stream has sent that event already. It does not
// get the profile of a new account with the same name either.
func TestFrames_ErasedSender(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		alice := h.newUser("alice")
		early := h.watch(h.newUser("bob"), "")
		late := h.watch(h.newUser("carol"), "")
		room := h.createLobby(early.testUser, late.testUser, alice)
		h.addCrowd(room)
		h.mustPropose(alice.Actor, &state.UpdateAccount{DisplayName: new("Alice Smith")})
		h.sendMessage(alice, room, "starts the pause")
		synctest.Wait()

		h.sendMessage(alice, room, "waits")
		h.mustPropose(early.Actor, &state.MarkRead{Room: room, Seq: 1})
		synctest.Wait()
		assert.Equal(t, "Alice Smith", early.find("waits").GetMessage().SenderProfile.DisplayName)
		assert.Zero(t, late.find("waits"))

		h.mustPropose(alice.Actor, &state.DeleteAccount{PasswordVersion: 1, Erase: true})
		h.mustPropose(state.Actor{}, &state.AdminReleaseName{Name: "alice", Skeleton: "alice"})
		h.newUser("alice")
		endPauses()
		assert.Zero(t, late.find("waits").GetMessage().SenderProfile)
	})
}

// TestFrames_StuckWatcher: a watcher who does not read delays nobody.
func TestFrames_StuckWatcher(t *testing.T) {
	heavy.OrRace(t)
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		alice := h.watch(h.newUser("alice"), "")
		bob := h.newUser("bob")
		room := h.createLobby(alice.testUser, bob)
		h.addCrowd(room)
		h.mustSubscribe(bob, "")

		for i := range 200 {
			text := fmt.Sprint(i, strings.Repeat("x", 10_000))
			h.sendMessage(alice.testUser, room, text)
			time.Sleep(11 * time.Millisecond) // one pause
			synctest.Wait()
			assert.NotZero(t, alice.find(text), "message %d", i)
		}
	})
}

func TestCutFrame(t *testing.T) {
	for bytes, want := range map[int]int{1: maxFrameEvents, maxFrameBytes / 3: 3, 2 * maxFrameBytes: 1} {
		events := slices.Repeat([]*frameEvent{{bytes: bytes}}, 1000)
		first, rest := cutFrame(events)
		assert.Equal(t, want, len(first), "events of %d bytes", bytes)
		assert.Equal(t, len(events)-want, len(rest))
	}
}
