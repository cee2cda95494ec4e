package handler

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/cursor"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
)

type subscribeClient = grpc.ServerStreamingClient[chatpb.SubscribeResponse]

// subscribe opens a Subscribe stream and returns its first frame.
func (h *testHost) subscribe(ctx context.Context, u testUser, from string) (subscribeClient, *chatpb.SubscribeResponse, error) {
	s, err := chatpb.NewEventServiceClient(h.conn).Subscribe(u.withToken(ctx), &chatpb.SubscribeRequest{Cursor: from})
	if err != nil {
		return nil, nil, err
	}
	first, err := s.Recv()
	return s, first, err
}

func (h *testHost) sendMessage(u testUser, room uint64, text string) {
	h.t.Helper()
	h.mustPropose(u.Actor, &state.SendMessage{Target: state.ToRoom(room), Text: text})
}

// createLobby creates a room with these members.
func (h *testHost) createLobby(users ...testUser) (room uint64) {
	h.t.Helper()
	room = h.mustPropose(users[0].Actor, &state.CreateRoom{Name: "lobby"}).Room
	for _, u := range users[1:] {
		h.mustPropose(u.Actor, &state.JoinRoom{Room: room})
	}
	return room
}

// messageSeqs returns the sequence numbers of the messages in a frame.
func messageSeqs(frame *chatpb.SubscribeResponse) (seqs []uint64) {
	for _, e := range frame.GetEvents() {
		if m := e.GetMessage(); m != nil {
			seqs = append(seqs, m.Seq)
		}
	}
	return seqs
}

// TestSubscribe_Omitted: a resumed stream omits the events that the schema
// names, and no others.
func TestSubscribe_Omitted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		alice := h.newUser("alice")
		bob := h.newUser("bob")
		lobby := h.createLobby(alice, bob)
		den := h.mustPropose(alice.Actor, &state.CreateRoom{Name: "den"}).Room
		yard := h.mustPropose(alice.Actor, &state.CreateRoom{Name: "yard"}).Room
		_, first, err := h.subscribe(t.Context(), alice, "")
		assert.NoError(t, err)

		for _, text := range []string{"one", "two"} {
			seq := h.mustPropose(bob.Actor, &state.SendMessage{Target: state.ToRoom(lobby), Text: text}).Seq
			h.mustPropose(alice.Actor, &state.MarkRead{Room: lobby, Seq: seq})
		}
		for _, room := range []uint64{den, yard} {
			h.sendMessage(alice, room, "omitted")
			h.mustPropose(alice.Actor, &state.LeaveRoom{Room: room})
		}
		h.mustPropose(alice.Actor, &state.JoinRoom{Room: yard})
		h.sendMessage(alice, yard, "three")
		h.mustPropose(bob.Actor, &state.DeleteAccount{PasswordVersion: 1})

		_, frame, err := h.subscribe(t.Context(), alice, first.Cursor)
		assert.NoError(t, err)
		var got []string
		for _, e := range frame.Events {
			switch k := e.Kind.(type) {
			case *chatpb.Event_Message:
				got = append(got, fmt.Sprintf("%s from %q", k.Message.Text, k.Message.Sender))
			case *chatpb.Event_MarkerMoved:
				got = append(got, fmt.Sprint("read ", k.MarkerMoved.Seq))
			case *chatpb.Event_MemberChanged:
				got = append(got, fmt.Sprintf("%q %v", k.MemberChanged.Member.Name, k.MemberChanged.Member.Role))
			}
		}

		want := `one from "", two from "", read 2, "alice" MEMBER_ROLE_NONE, "alice" MEMBER_ROLE_OWNER, three from "alice", "" MEMBER_ROLE_NONE`
		if s := strings.Join(got, ", "); s != want {
			t.Errorf("got %s\nwant %s", s, want)
		}
	})
}

// TestSubscribe_NoGapNoRepeat: streams get every message once and in order.
// They start while messages are sent, from the start of the log or from now,
// and are interrupted and resumed from their cursor. Some messages are
// committed while a stream changes from stored to live events.
func TestSubscribe_NoGapNoRepeat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rng := randomized.Rand(t)
		const senders, each = 4, 60
		h := newTestHost(t, zap.NewNop())
		alice := h.newUser("alice")
		room := h.createLobby(alice)
		// views are newer than the published events, and older than the log
		h.delay = 700 * time.Microsecond

		var goroutines sync.WaitGroup
		for i := range senders {
			goroutines.Go(func() {
				for j := range each {
					h.sendMessage(alice, room, fmt.Sprintf("%d %d", i, j))
					time.Sleep(time.Duration(rng.IntN(int(time.Millisecond))))
				}
			})
		}

		for i := range 8 {
			goroutines.Go(func() {
				time.Sleep(time.Duration(i) * 5 * time.Millisecond)
				from := ""
				next := uint64(0)
				if i%2 == 0 {
					from = cursor.Cursor{Cluster: "c"}.String()
					next = 1
				}

				for next <= senders*each {
					ctx, cancel := context.WithCancel(t.Context())
					s, frame, err := h.subscribe(ctx, alice, from)
					for n := 0; err == nil; n++ {
						for _, e := range frame.Events {
							if m := e.GetMessage(); m != nil {
								if next != 0 && m.Seq != next {
									t.Errorf("stream %d got message %d, want %d", i, m.Seq, next)
									cancel()
									return
								}
								next = m.Seq + 1
								if n > 5 && rng.IntN(3) == 0 { // in the middle of a frame
									from = e.Cursor
									n = 1000
									break
								}
							}
							from = e.Cursor
						}

						if n >= 1000 || next > senders*each {
							break
						}
						if len(frame.Events) == 0 {
							from = frame.Cursor
						}
						frame, err = s.Recv()
					}

					cancel()
					if err != nil {
						t.Errorf("stream %d: %v", i, err)
						return
					}
					time.Sleep(time.Millisecond) // until the server no longer counts the stream
				}
			})
		}
		goroutines.Wait()
	})
}

// TestSubscribe_Lagged: a slow reader gets all events, even those that the hub
// has left out because the queue was full. It does not delay senders.
func TestSubscribe_Lagged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const count = 3000
		h := newTestHost(t, zap.NewNop())
		alice := h.newUser("alice")
		room := h.createLobby(alice)
		s, _, err := h.subscribe(t.Context(), alice, "")
		assert.NoError(t, err)

		start := time.Now()
		for range count {
			h.sendMessage(alice, room, strings.Repeat("x", 200))
		}
		if elapsed := time.Since(start); elapsed != 0 {
			t.Errorf("the slow reader delayed the senders by %v", elapsed)
		}

		synctest.Wait() // until the stream is blocked
		for next := uint64(1); next <= count; {
			frame, err := s.Recv()
			assert.NoError(t, err)
			if len(frame.Events) > maxFrameEvents {
				t.Fatalf("a frame has %d events", len(frame.Events))
			}
			for _, seq := range messageSeqs(frame) {
				if seq != next {
					t.Fatalf("got message %d, want %d", seq, next)
				}
				next++
			}
		}
	})
}

// TestSubscribe_Skipped: after the node has installed a snapshot, the stream
// continues with the stored events.
func TestSubscribe_Skipped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		alice := h.newUser("alice")
		room := h.createLobby(alice)
		s, _, err := h.subscribe(t.Context(), alice, "")
		assert.NoError(t, err)

		h.Service.options.Hub.Skipped()
		h.sendMessage(alice, room, "one")
		h.Service.options.Hub.Skipped()
		h.sendMessage(alice, room, "two")

		var got []uint64
		for len(got) < 2 {
			frame, err := s.Recv()
			assert.NoError(t, err)
			got = append(got, messageSeqs(frame)...)
		}
		if got[0] != 1 || got[1] != 2 {
			t.Errorf("got %v, want 1 and 2", got)
		}
	})
}

// TestSubscribe_Revoked: a stream ends when its session ends, for whatever
// reason. It delivers no later messages, even if its reader is slow or the hub
// has left out events.
func TestSubscribe_Revoked(t *testing.T) {
	for name, tt := range map[string]struct {
		before int // number of unread messages
		revoke func(h *testHost, u testUser)
	}{
		"logout":        {1, func(h *testHost, u testUser) { h.mustPropose(u.Actor, &state.RevokeSession{}) }},
		"logout of all": {1, func(h *testHost, u testUser) { h.mustPropose(u.Actor, &state.RevokeSession{All: true}) }},
		"deleted":       {1, func(h *testHost, u testUser) { h.mustPropose(u.Actor, &state.DeleteAccount{PasswordVersion: 1}) }},
		"while slow":    {600, func(h *testHost, u testUser) { h.mustPropose(u.Actor, &state.RevokeSession{}) }},
		"while lagging": {2500, func(h *testHost, u testUser) { h.mustPropose(u.Actor, &state.RevokeSession{}) }},
		"the password is new": {1, func(h *testHost, u testUser) {
			h.mustPropose(u.Actor, &state.ChangePassword{PasswordHash: "y", PasswordVersion: 1, TokenHash: make([]byte, 32)})
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newTestHost(t, zap.NewNop())
				alice := h.newUser("alice")
				bob := h.newUser("bob")
				room := h.createLobby(alice, bob)
				s, _, err := h.subscribe(t.Context(), bob, "")
				assert.NoError(t, err)

				for range tt.before {
					h.sendMessage(alice, room, strings.Repeat("x", 200))
				}
				tt.revoke(h, bob)
				h.sendMessage(alice, room, "not for bob's ears")
				synctest.Wait()

				secret := uint64(tt.before) + 1
				for {
					frame, err := s.Recv()
					if err != nil {
						wantStatus(t, "the end", err, codes.Unauthenticated, "UNAUTHENTICATED")
						return
					}
					for _, seq := range messageSeqs(frame) {
						if seq == secret {
							t.Error("bob received a message that was sent after the end of his session")
							return
						}
					}
				}
			})
		})
	}
}

// TestSubscribe_Expired: a stream ends within sessionCheckInterval after its
// session has expired. There is no log entry for that.
func TestSubscribe_Expired(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		bob := h.newUser("bob")
		s, _, err := h.subscribe(t.Context(), bob, "")
		assert.NoError(t, err)

		h.withLock(func() { h.clockOffset = state.SessionLifetime + time.Second })
		h.newUser("alice") // log time advances only with entries
		start := time.Now()
		for err == nil {
			_, err = s.Recv()
		}
		wantStatus(t, "the end", err, codes.Unauthenticated, "UNAUTHENTICATED")
		if elapsed := time.Since(start); elapsed > sessionCheckInterval+heartbeatInterval {
			t.Errorf("the stream ended after %v", elapsed)
		}
	})
}

// TestSubscribe_Left: a user who leaves a room gets an event for that, and no
// later events of the room.
func TestSubscribe_Left(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		alice := h.newUser("alice")
		bob := h.newUser("bob")
		room := h.createLobby(alice, bob)
		s, first, err := h.subscribe(t.Context(), bob, "")
		assert.NoError(t, err)

		h.mustPropose(bob.Actor, &state.LeaveRoom{Room: room})
		h.sendMessage(alice, room, "bob is gone")
		// the last event that the test waits for
		h.mustPropose(bob.Actor, &state.OpenDirectRoom{Name: "bob"})
		resumed, firstResumed, err := h.subscribe(t.Context(), bob, first.Cursor)
		assert.NoError(t, err)

		for from, frame := range map[subscribeClient]*chatpb.SubscribeResponse{s: first, resumed: firstResumed} {
			var got []string
			for err == nil {
				for _, e := range frame.Events {
					got = append(got, e.GetMemberChanged().GetMember().GetRole().String())
				}
				if len(got) >= 2 {
					break
				}
				frame, err = from.Recv()
			}
			if fmt.Sprint(got) != "[MEMBER_ROLE_NONE MEMBER_ROLE_MEMBER]" || err != nil {
				t.Errorf("got %v, %v", got, err)
			}
		}
	})
}

// TestSubscribe_Heartbeats: the first frame comes immediately and has a cursor.
// An idle stream sends a frame with the server time every heartbeatInterval.
func TestSubscribe_Heartbeats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		alice := h.newUser("alice")
		room := h.createLobby(alice)

		start := time.Now()
		s, first, err := h.subscribe(t.Context(), alice, "")
		if err != nil || time.Since(start) != 0 || first.Cursor == "" || len(first.Events) > 0 {
			t.Fatalf("the first frame is %v, %v after %v", first, err, time.Since(start))
		}

		for i := range 3 {
			frame, err := s.Recv()
			assert.NoError(t, err)
			if got, want := time.Since(start), time.Duration(i+1)*heartbeatInterval; got != want || len(frame.Events) > 0 || frame.Cursor != first.Cursor {
				t.Errorf("heartbeat %d after %v with %v, want %v", i, got, frame, want)
			}
			if !frame.ServerTime.AsTime().Equal(time.Now().Truncate(time.Millisecond)) {
				t.Errorf("heartbeat %d has server time %v", i, frame.ServerTime.AsTime())
			}
		}

		time.Sleep(heartbeatInterval / 2)
		h.sendMessage(alice, room, "hello")
		if frame, err := s.Recv(); err != nil || len(frame.Events) != 1 || frame.Cursor == first.Cursor || frame.Cursor != frame.Events[0].Cursor {
			t.Errorf("got %v, %v", frame, err)
		}

		start = time.Now()
		if frame, err := s.Recv(); err != nil || time.Since(start) != heartbeatInterval {
			t.Errorf("after the message: got %v, %v after %v", frame, err, time.Since(start))
		}
	})
}

// TestSubscribe_Cursors: a stream accepts valid cursors, and rejects others
// immediately or after catchUpTimeout.
func TestSubscribe_Cursors(t *testing.T) {
	for name, tt := range map[string]struct {
		from     string
		duration time.Duration
		code     codes.Code
		reason   string
	}{
		"none":                     {"", 0, codes.OK, ""},
		"the beginning":            {"c.0.0", 0, codes.OK, ""},
		"now":                      {"c.3.4294967295", 0, codes.OK, ""},
		"later than this node":     {"c.9.0", catchUpTimeout, codes.Unavailable, "NO_LEADER"},
		"another cluster":          {"d.1.0", 0, codes.FailedPrecondition, "OTHER_CLUSTER"},
		"another cluster, later":   {"d.99999.0", 0, codes.FailedPrecondition, "OTHER_CLUSTER"},
		"no cluster":               {".1.0", 0, codes.InvalidArgument, "BAD_CURSOR"},
		"no number":                {"c.1", 0, codes.InvalidArgument, "BAD_CURSOR"},
		"a number that is too big": {"c.1.4294967296", 0, codes.InvalidArgument, "BAD_CURSOR"},
		"a minus":                  {"c.-1.0", 0, codes.InvalidArgument, "BAD_CURSOR"},
		"nonsense":                 {"nonsense", 0, codes.InvalidArgument, "BAD_CURSOR"},
		"a megabyte":               {strings.Repeat("c", 1<<20) + ".1.0", 0, codes.InvalidArgument, "BAD_CURSOR"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newTestHost(t, zap.NewNop())
				alice := h.newUser("alice")

				start := time.Now()
				_, _, err := h.subscribe(t.Context(), alice, tt.from)
				wantStatus(t, "Subscribe", err, tt.code, tt.reason)
				if elapsed := time.Since(start); elapsed != tt.duration {
					t.Errorf("took %v, want %v", elapsed, tt.duration)
				}
			})
		})
	}
}

// TestSubscribe_Limit: a session has at most maxSubscribeStreams streams.
// Streams that have ended are not counted.
func TestSubscribe_Limit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		alice := h.newUser("alice")
		bob := h.newUser("bob")

		ctx, cancel := context.WithCancel(t.Context())
		for i := range maxSubscribeStreams {
			from := t.Context()
			if i == 3 {
				from = ctx
			}
			if _, _, err := h.subscribe(from, alice, ""); err != nil {
				t.Fatalf("stream %d: %v", i+1, err)
			}
		}
		_, _, err := h.subscribe(t.Context(), alice, "")
		wantStatus(t, "one more", err, codes.ResourceExhausted, "LIMIT")

		if _, _, err := h.subscribe(t.Context(), bob, ""); err != nil {
			t.Errorf("another session: %v", err)
		}

		cancel()
		synctest.Wait()
		if _, _, err := h.subscribe(t.Context(), alice, ""); err != nil {
			t.Errorf("after one has ended: %v", err)
		}

		h.server.Stop()
		synctest.Wait()
		h.Service.mu.Lock()
		defer h.Service.mu.Unlock()
		if len(h.subscribeStreams) != 0 || h.users.activeCalls != 0 {
			t.Errorf("still counted: %v, %d calls", h.subscribeStreams, h.users.activeCalls)
		}
	})
}

// TestSession_CutOff: a node without a leader accepts session tokens for an
// hour. Then it ends the streams, and rejects calls until it has a leader
// again.
func TestSession_CutOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		bob := h.newUser("bob")
		stream, _, err := h.subscribe(t.Context(), bob, "")
		assert.NoError(t, err)
		list := func() error {
			_, err := chatpb.NewRoomServiceClient(h.conn).ListRooms(bob.withToken(t.Context()), &chatpb.ListRoomsRequest{})
			return err
		}

		h.withLock(func() { h.leaderless = time.Hour - time.Second })
		time.Sleep(2 * sessionCheckInterval)
		if err := list(); err != nil {
			t.Errorf("after less than an hour: %v", err)
		}

		h.withLock(func() { h.leaderless = time.Hour })
		wantStatus(t, "a call", list(), codes.Unavailable, "NO_LEADER")
		start := time.Now()
		for err == nil {
			_, err = stream.Recv()
		}
		wantStatus(t, "the stream", err, codes.Unavailable, "NO_LEADER")
		if time.Since(start) > 2*sessionCheckInterval {
			t.Errorf("the stream ended after %v", time.Since(start))
		}

		h.withLock(func() { h.leaderless = 0 })
		if err := list(); err != nil {
			t.Errorf("with a leader: %v", err)
		}
	})
}

// TestSubscribe_AccountLimit: the sessions of an account together have at most
// maxAccountStreams streams.
func TestSubscribe_AccountLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		alice := h.newUser("alice")
		bob := h.newUser("bob")

		for i := range maxAccountStreams {
			if i%maxSubscribeStreams == 0 {
				alice = h.newSession(alice.Account)
			}
			if _, _, err := h.subscribe(t.Context(), alice, ""); err != nil {
				t.Fatalf("stream %d: %v", i+1, err)
			}
		}

		_, _, err := h.subscribe(t.Context(), h.newSession(alice.Account), "")
		wantStatus(t, "one more", err, codes.ResourceExhausted, "LIMIT")
		if _, _, err := h.subscribe(t.Context(), bob, ""); err != nil {
			t.Errorf("another account: %v", err)
		}
	})
}

// TestSubscribe_HiddenHistory: if a room hides its history, new members do not
// receive changes of earlier messages, neither live nor after a disconnect.
func TestSubscribe_HiddenHistory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		alice := h.newUser("alice")
		bob := h.newUser("bob")
		lobby := h.createLobby(alice)
		h.sendMessage(alice, lobby, "secret")
		h.mustPropose(alice.Actor, &state.UpdateRoom{Room: lobby, Rules: &state.Rules{HideHistory: true}})

		_, first, err := h.subscribe(t.Context(), bob, "")
		assert.NoError(t, err)
		h.mustPropose(bob.Actor, &state.JoinRoom{Room: lobby})
		live, _, err := h.subscribe(t.Context(), bob, "")
		assert.NoError(t, err)

		h.mustPropose(alice.Actor, &state.React{Room: lobby, Seq: 1, Key: "x"})
		h.sendMessage(alice, lobby, "public")
		h.mustPropose(alice.Actor, &state.React{Room: lobby, Seq: 2, Key: "x"})
		_, resumed, err := h.subscribe(t.Context(), bob, first.Cursor)
		assert.NoError(t, err)

		frames := []*chatpb.SubscribeResponse{resumed}
		for changes := 0; changes == 0; {
			frame, err := live.Recv()
			assert.NoError(t, err)
			for _, e := range frame.Events {
				if e.GetMessageChanged() != nil {
					changes++
				}
			}
			frames = append(frames, frame)
		}
		if text := fmt.Sprint(frames); strings.Contains(text, "secret") || strings.Count(text, "message_changed") != 2 {
			t.Errorf("bob has received %s", text)
		}
	})
}

// TestSubscribe_HeartbeatAfterBusyTime: heartbeats continue after their timer
// has expired while events were waiting.
func TestSubscribe_HeartbeatAfterBusyTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		alice := h.newUser("alice")
		room := h.createLobby(alice)
		s := h.subscribeFor(time.Minute, alice, &chatpb.SubscribeRequest{})

		for range 20 { // more than the connection buffers
			h.sendMessage(alice, room, strings.Repeat("x", state.MaxText))
			synctest.Wait()
		}
		time.Sleep(heartbeatInterval + time.Second)

		var last time.Time
		for _, err := s.Recv(); err == nil; _, err = s.Recv() {
			last = time.Now()
		}
		if silence := time.Since(last); silence > heartbeatInterval {
			t.Errorf("the stream was silent for %v", silence)
		}
	})
}

// TestSubscribe_HiddenMessage: the change of a hidden message does not bring it
// back, on an open, a new or a resumed stream.
func TestSubscribe_HiddenMessage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		alice := h.newUser("alice")
		bob := h.newUser("bob")
		room := h.createLobby(alice, bob)
		h.sendMessage(alice, room, "hidden")
		h.sendMessage(alice, room, "visible")

		open, first := h.mustSubscribe(bob, "")
		h.mustPropose(bob.Actor, &state.HideMessages{Room: room, Seqs: []uint64{1}})
		later, _ := h.mustSubscribe(bob, "")
		for _, seq := range []uint64{1, 2} {
			h.mustPropose(alice.Actor, &state.React{Room: room, Seq: seq, Key: "x"})
		}
		resumed, missed := h.mustSubscribe(bob, first.Cursor)

		for name, change := range map[string]*chatpb.MessageChanged{
			"open":    h.firstChange(open, nil),
			"new":     h.firstChange(later, nil),
			"resumed": h.firstChange(resumed, missed),
		} {
			if got := change.Message.Text; got != "visible" {
				t.Errorf("the %s stream has the message %q", name, got)
			}
		}
	})
}

// TestSubscribe_RemovedReaction: a resumed stream reports that the caller has
// removed the only reaction to a message.
func TestSubscribe_RemovedReaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		bob := h.newUser("bob")
		room := h.createLobby(bob)
		h.sendMessage(bob, room, "hello")
		h.mustPropose(bob.Actor, &state.React{Room: room, Seq: 1, Key: "x"})

		_, first := h.mustSubscribe(bob, "")
		h.mustPropose(bob.Actor, &state.React{Room: room, Seq: 1, Key: "x", Remove: true})
		if got := h.firstChange(h.mustSubscribe(bob, first.Cursor)).UserReactions; got.GetUser() != "bob" || len(got.Keys) > 0 {
			t.Errorf("got %v, want bob without reactions", got)
		}
	})
}

func (h *testHost) mustSubscribe(u testUser, from string) (subscribeClient, *chatpb.SubscribeResponse) {
	h.t.Helper()
	stream, first, err := h.subscribe(h.t.Context(), u, from)
	assert.NoError(h.t, err)
	return stream, first
}

// firstChange returns the first changed message in a frame, which may be nil,
// or in the next frames of a stream.
func (h *testHost) firstChange(stream subscribeClient, frame *chatpb.SubscribeResponse) *chatpb.MessageChanged {
	h.t.Helper()
	var err error
	for start := time.Now(); err == nil && time.Since(start) < time.Minute; frame, err = stream.Recv() {
		for _, e := range frame.GetEvents() {
			if change := e.GetMessageChanged(); change != nil {
				return change
			}
		}
	}
	h.t.Fatalf("no message has changed: %v", err)
	return nil
}

// TestSubscribe_NoLeader: a stream ends when its node stalls, but a new one
// works for a while.
func TestSubscribe_NoLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		bob := h.newUser("bob")
		wantEnd := func(name string, stream grpc.ServerStreamingClient[chatpb.SubscribeResponse], after time.Duration) {
			t.Helper()
			start := time.Now()
			_, err := stream.Recv()
			wantStatus(t, name, err, codes.Unavailable, "NO_LEADER")
			if got := time.Since(start); got != after {
				t.Errorf("%s ended after %v, want %v", name, got, after)
			}
		}

		old, _ := h.mustSubscribe(bob, "")
		time.Sleep(minStreamTime + time.Second)
		h.options.Stall = func() error { return chaterr.ErrNoLeader }
		h.UpdateHealth(false, false)
		wantEnd("an old stream", old, 0)

		fresh, _ := h.mustSubscribe(bob, "")
		wantEnd("a new stream", fresh, minStreamTime)
	})
}

func TestSubscribe_LargeRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		eve := h.newUser("eve")
		subscribe := func(nameBytes int) error {
			names := slices.Repeat([]string{strings.Repeat("a", nameBytes)}, maxPresenceUsers)
			_, err := h.subscribeFor(time.Second, eve, &chatpb.SubscribeRequest{PresenceUsers: names}).Recv()
			return err
		}

		wantStatus(t, "the longest names", subscribe(255), codes.OK, "")
		wantStatus(t, "longer names", subscribe(300), codes.InvalidArgument, "INVALID")
	})
}
