package handler

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"
	"google.golang.org/grpc/codes"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/internal/presence"
)

// subscribeFor opens a stream that ends after a time.
func (h *testHost) subscribeFor(d time.Duration, u testUser, r *chatpb.SubscribeRequest) subscribeClient {
	h.t.Helper()
	ctx, cancel := context.WithTimeout(h.t.Context(), d)
	h.t.Cleanup(cancel)
	s, err := chatpb.NewEventServiceClient(h.conn).Subscribe(u.withToken(ctx), r)
	assert.NoError(h.t, err)
	synctest.Wait()
	return s
}

// streamContent is all that a stream has sent.
type streamContent struct {
	frames, messages, roomSignals int
	presences                     []chatpb.PresenceState
}

func readToEnd(s subscribeClient) (c streamContent) {
	for frame, err := s.Recv(); err == nil; frame, err = s.Recv() {
		c.frames++
		c.messages += len(messageSeqs(frame))
		for _, signal := range frame.Signals {
			if p := signal.GetPresence(); p != nil {
				c.presences = append(c.presences, p.State)
			} else {
				c.roomSignals++
			}
		}
	}
	return c
}

func TestSendSignal_Limits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		alice := h.newUser("alice")
		bob := h.newUser("bob")
		room := h.createLobby(alice, bob)
		send := func(u testUser, name string, size int) error {
			_, err := chatpb.NewEventServiceClient(h.conn).SendSignal(u.withToken(t.Context()), &chatpb.SendSignalRequest{
				Target: &chatpb.Target{To: &chatpb.Target_RoomId{RoomId: formatRoomID(room)}},
				Name:   name,
				Data:   make([]byte, size),
			})
			return err
		}

		for range 50 {
			wantStatus(t, "the burst", send(alice, "typing", maxSignalBytes), codes.OK, "")
		}
		wantStatus(t, "another session", send(h.newSession(alice.Account), "typing", 0), codes.ResourceExhausted, "RATE_LIMITED")
		wantStatus(t, "too much data", send(bob, "typing", maxSignalBytes+1), codes.InvalidArgument, "INVALID")
		for _, name := range []string{"", "a\n", strings.Repeat("a", 33)} {
			wantStatus(t, name, send(bob, name, 0), codes.InvalidArgument, "INVALID")
		}

		for i := range state.MaxSignalMembers - 2 {
			h.mustPropose(h.newUser(fmt.Sprint("user", i)).Actor, &state.JoinRoom{Room: room})
		}
		wantStatus(t, "100 members", send(bob, "typing", 0), codes.OK, "")
		h.mustPropose(h.newUser("last").Actor, &state.JoinRoom{Room: room})
		wantStatus(t, "101 members", send(bob, "typing", 0), codes.ResourceExhausted, "LIMIT")

		s := h.subscribeFor(time.Second, alice, &chatpb.SubscribeRequest{RoomSignals: true})
		h.sendMessage(alice, room, "hello")
		h.mustPropose(bob.Actor, &state.MarkRead{Room: room, Seq: 1})
		if got := readToEnd(s); got.roomSignals != 0 {
			t.Errorf("got %+v, want no read marker in a large room", got)
		}
	})
}

// TestSignal_FromLaggingNode: a node that does not know yet that a member is
// banned or silenced accepts the member's signals, but the other nodes do not
// deliver them.
func TestSignal_FromLaggingNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		alice := h.newUser("alice")
		bob := h.newUser("bob")
		room := h.createLobby(alice, bob)
		s := h.subscribeFor(time.Second, alice, &chatpb.SubscribeRequest{RoomSignals: true})

		for _, role := range []state.Role{state.RoleModerator, state.RoleReader, state.RoleBanned} {
			h.mustPropose(alice.Actor, &state.SetRole{Room: room, Name: "bob", Role: role})
			h.options.Signals.Send(nodeinfo.Signal{Room: room, Parent: room, Account: bob.Account, Name: "typing"})
			synctest.Wait()
		}
		if got := readToEnd(s); got.roomSignals != 1 {
			t.Errorf("got %+v, want only the signal of the moderator", got)
		}
	})
}

// A read marker that waits needs no frame of its own if an event comes first.
func TestSignal_JoinsEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		alice := h.newUser("alice")
		bob := h.newUser("bob")
		room := h.createLobby(alice, bob)
		h.sendMessage(alice, room, "hello")
		s := h.subscribeFor(time.Second, alice, &chatpb.SubscribeRequest{RoomSignals: true})

		h.mustPropose(bob.Actor, &state.MarkRead{Room: room, Seq: 1})
		h.sendMessage(bob, room, "hi")
		assert.Equal(t, streamContent{frames: 2, messages: 1, roomSignals: 1}, readToEnd(s), "with the first, empty frame")
	})
}

// TestSignal_SlowSubscriber: a client that does not read loses signals, but no
// message, and ends with the right presence. With many messages, the stream
// also has to continue from the state.
func TestSignal_SlowSubscriber(t *testing.T) {
	for _, messages := range []int{1, 100} {
		synctest.Test(t, func(t *testing.T) {
			h := newTestHost(t, zap.NewNop())
			alice := h.newUser("alice")
			bob := h.newUser("bob")
			room := h.createLobby(alice, bob)
			s := h.subscribeFor(time.Minute, alice, &chatpb.SubscribeRequest{RoomSignals: true, PresenceUsers: []string{"bob"}})

			for i := range 1000 {
				if i == 500 {
					h.options.Signals.Connect(bob.Account, nodeinfo.Online)
				}
				h.options.Signals.Send(nodeinfo.Signal{Room: room, Parent: room, Account: bob.Account, Name: "x", Data: make([]byte, maxSignalBytes)})
				synctest.Wait()
			}
			for range messages {
				h.sendMessage(bob, room, strings.Repeat("x", state.MaxText))
			}

			got := readToEnd(s)
			if got.messages != messages || got.roomSignals > 400 || fmt.Sprint(got.presences) != "[PRESENCE_STATE_OFFLINE PRESENCE_STATE_ONLINE]" {
				t.Errorf("got %+v, want %d messages, few signals, and bob online", got, messages)
			}
		})
	}
}

// TestPresence_Flapping: a user who connects and changes settings in a loop
// causes two frames per second for a watcher.
func TestPresence_Flapping(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		alice := h.newUser("alice")
		bob := h.newUser("bob")
		h.createLobby(alice, bob)
		s := h.subscribeFor(4*time.Second, alice, &chatpb.SubscribeRequest{PresenceUsers: []string{"bob"}})

		for i := range 101 {
			h.subscribeFor(10*time.Millisecond, bob, &chatpb.SubscribeRequest{Away: i%2 == 0})
			h.mustPropose(bob.Actor, &state.UpdateAccount{HidePresence: new(i%2 == 0)})
			time.Sleep(20 * time.Millisecond)
		}
		if got := readToEnd(s); got.frames > 7 || got.presences[len(got.presences)-1] != chatpb.PresenceState_PRESENCE_STATE_UNSPECIFIED {
			t.Errorf("got %+v, want at most 7 frames, and a hidden presence at the end", got)
		}
	})
}

// TestPresence_HostileWatcher: the streams of an account that watches many
// users read only in this account's share of the fair queue, and do not delay
// others.
func TestPresence_HostileWatcher(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		alice := h.newUser("alice")
		mallory := h.newUser("mallory")
		h.createLobby(alice, mallory)
		names := []string{"alice"}
		for len(names) < maxPresenceUsers {
			names = append(names, fmt.Sprint("user", len(names)))
		}

		_, err := h.subscribeFor(time.Second, mallory, &chatpb.SubscribeRequest{PresenceUsers: append(names, "more")}).Recv()
		wantStatus(t, "too many users", err, codes.InvalidArgument, "INVALID")

		var streams []subscribeClient
		for _, session := range []testUser{mallory, h.newSession(mallory.Account)} {
			for range heavy.Choose(2, maxSubscribeStreams) {
				streams = append(streams, h.subscribeFor(time.Second, session, &chatpb.SubscribeRequest{PresenceUsers: names}))
			}
		}
		for range maxAccountReads { // occupy the account's share of the fair queue
			go func() {
				_ = h.reads.Do(t.Context(), mallory.Account, func() error {
					<-t.Context().Done()
					return nil
				})
			}()
		}

		other := h.subscribeFor(2*time.Second, alice, &chatpb.SubscribeRequest{PresenceUsers: []string{"mallory"}})
		// each stream must read all users again
		h.mustPropose(mallory.Actor, &state.UpdateAccount{HidePresence: new(true)})
		if got := readToEnd(streams[0]); len(got.presences) != maxPresenceUsers+1 {
			t.Errorf("the watcher got %d presences, want the first ones, and alice online", len(got.presences))
		}
		if got := readToEnd(other); len(got.presences) != 2 {
			t.Errorf("alice got %+v, want mallory online and hidden", got)
		}
	})
}

// TestPresence_AfterRestart: a stream that resumes on a restarted node learns
// late, but does learn, that a user is offline.
func TestPresence_AfterRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		h.options.Signals = presence.New(presence.Options{Hub: h.hub, Replica: onlyServer{h.fakeReplica}, Restarted: true})
		h.options.Signals.Start()
		defer h.options.Signals.Close()
		alice := h.newUser("alice")
		h.createLobby(alice, h.newUser("bob"))

		first, err := h.subscribeFor(time.Second, alice, &chatpb.SubscribeRequest{PresenceUsers: []string{"bob"}}).Recv()
		if len(first.GetSignals()) != 1 {
			t.Fatalf("without a cursor: got %v, %v, want a presence", first, err)
		}

		resume := &chatpb.SubscribeRequest{Cursor: first.Cursor, PresenceUsers: []string{"bob"}}
		short := h.subscribeFor(9*time.Second, alice, resume)
		long := h.subscribeFor(16*time.Second, alice, resume)
		if early, late := readToEnd(short), readToEnd(long); len(early.presences) != 0 || len(late.presences) != 1 {
			t.Errorf("got %+v in 9 s and %+v in 16 s, want a presence only in the latter", early, late)
		}
	})
}

type onlyServer struct{ *fakeReplica }

func (onlyServer) Servers() ([]nodeinfo.Server, uint64, error) { return nil, 0, nil }

// TestPresence_SlowDrain: the users of a draining node have as much time to
// reconnect as those of a failed one.
func TestPresence_SlowDrain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		alice := h.newUser("alice")
		h.subscribeFor(time.Minute, alice, &chatpb.SubscribeRequest{})

		assert.NoError(t, h.Drain(t.Context()))
		time.Sleep(presence.FailoverTime - time.Second)
		if !h.options.Signals.Online(alice.Account) {
			t.Error("alice is offline")
		}
	})
}

// TestPresence_IdleCost: an idle account causes no log entry, and no frames
// besides the heartbeats.
func TestPresence_IdleCost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		alice := h.newUser("alice")
		before := h.Applied()
		got := readToEnd(h.subscribeFor(10*time.Minute-time.Second, alice, &chatpb.SubscribeRequest{RoomSignals: true, PresenceUsers: []string{"alice", "bob"}}))
		if entries := h.Applied() - before; got.frames != 120 || len(got.presences) != 2 || entries != 0 {
			t.Errorf("got %+v and %d log entries, want 120 frames, 2 presences and no entry", got, entries)
		}
	})
}

// TestPresence_LargeRoom: a large room has no events for the joins of others,
// but a presence still begins and ends with the shared room. If it ended only
// with its next change, the watcher would learn when a user who shares no room
// disconnects.
func TestPresence_LargeRoom(t *testing.T) {
	state.SetTestMemberEventLimit(1)
	defer state.SetTestMemberEventLimit(0)
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		eve := h.newUser("eve")
		alice := h.newUser("alice")
		room := h.createLobby(eve, h.newUser("bob"))
		h.subscribeFor(time.Minute, alice, &chatpb.SubscribeRequest{})
		s := h.subscribeFor(30*time.Second, eve, &chatpb.SubscribeRequest{PresenceUsers: []string{"alice"}})

		h.mustPropose(alice.Actor, &state.JoinRoom{Room: room})
		time.Sleep(10 * time.Second)
		h.mustPropose(alice.Actor, &state.LeaveRoom{Room: room})
		if got := readToEnd(s).presences; len(got) != 3 || got[1] != chatpb.PresenceState_PRESENCE_STATE_ONLINE {
			t.Errorf("got %v, want hidden, online and hidden", got)
		}
	})
}
