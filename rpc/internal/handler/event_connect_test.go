package handler

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/oklog/ulid/v2"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/internal/guard"
)

// connectClient is the client side of a Connect stream.
type connectClient struct {
	grpc.BidiStreamingClient[chatpb.ConnectRequest, chatpb.ConnectResponse]
	t *testing.T
}

// openConnect opens a Connect stream and receives its first frame.
func (h *testHost) openConnect(t *testing.T, u testUser) *connectClient {
	t.Helper()
	c, err := h.tryConnect(t.Context(), t, u)
	assert.NoError(t, err)
	return c
}

// tryConnect is openConnect for streams that may fail.
func (h *testHost) tryConnect(ctx context.Context, t *testing.T, u testUser) (*connectClient, error) {
	before := h.Applied()
	s, err := chatpb.NewEventServiceClient(h.conn).Connect(u.withToken(ctx))
	if err != nil {
		return nil, err
	}

	first, err := s.Recv()
	if err == nil && (first.MaxInFlight != maxInFlight || first.Index < before || first.Index > h.Applied()) {
		t.Errorf("the first frame is %v", first)
	}
	return &connectClient{s, t}, err
}

func newOperationID() string { return ulid.Make().String() }

// newSendRequest returns a request to send a message to a room.
func newSendRequest(room uint64, text string) *chatpb.SendRequest {
	return &chatpb.SendRequest{OperationId: newOperationID(), Target: &chatpb.Target{To: &chatpb.Target_RoomId{RoomId: formatRoomID(room)}}, Text: text}
}

func (c *connectClient) writeSends(sends ...*chatpb.SendRequest) {
	c.t.Helper()
	if err := c.Send(&chatpb.ConnectRequest{Sends: sends}); err != nil && err != io.EOF {
		c.t.Fatal(err)
	}
}

// readOutcomes receives frames until it has n outcomes or the stream ends.
func (c *connectClient) readOutcomes(n int) (outcomes map[uint64]*chatpb.SendOutcome, err error) {
	outcomes = map[uint64]*chatpb.SendOutcome{}
	for len(outcomes) < n {
		f, err := c.Recv()
		if err != nil {
			return outcomes, err
		}
		if f.Index == 0 || len(f.Outcomes) == 0 {
			c.t.Errorf("got a frame with %d outcomes and index %d", len(f.Outcomes), f.Index)
		}

		for _, o := range f.Outcomes {
			if outcomes[o.Number] != nil {
				c.t.Errorf("send %d has two outcomes", o.Number)
			}
			outcomes[o.Number] = o
		}
	}
	return outcomes, nil
}

// mustReadOutcomes receives the outcomes of exactly the sends with the numbers
// from to to.
func (c *connectClient) mustReadOutcomes(from, to int) map[uint64]*chatpb.SendOutcome {
	c.t.Helper()
	outcomes, err := c.readOutcomes(to - from + 1)
	for i := from; i <= to; i++ {
		if outcomes[uint64(i)] == nil {
			c.t.Fatalf("no outcome of send %d: %v", i, err)
		}
	}
	return outcomes
}

// countReasons counts outcomes by the reason of their failure, which is empty
// for receipts.
func countReasons(outcomes map[uint64]*chatpb.SendOutcome) map[string]int {
	counts := map[string]int{}
	for _, o := range outcomes {
		counts[o.GetFailure().GetReason()]++
	}
	return counts
}

// roomTexts returns the texts of all messages in a room, in order.
func (h *testHost) roomTexts(u testUser, room uint64) (texts []string) {
	h.t.Helper()
	err := h.withView(func(v *state.View) error {
		of, err := v.Room(u.Account, room)
		if err == nil {
			_, err = v.Messages(u.Account, room, 1, of.LastSeq, state.AllMessages, false, 1<<20, func(m state.Message) bool {
				texts = append(texts, m.Text)
				return true
			})
		}
		return err
	})
	if err != nil {
		h.t.Fatal(err)
	}
	return texts
}

// TestConnect_Sends: every send has an outcome, which is a receipt or the error
// that a unary Send would have returned. A rejected send does not affect the
// others.
func TestConnect_Sends(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		alice := h.newUser("alice")
		room := h.createLobby(alice)
		c := h.openConnect(t, alice)

		same := newSendRequest(room, "same")
		other := newSendRequest(room, "other")
		other.OperationId = same.OperationId
		rejected := []struct {
			send   *chatpb.SendRequest
			code   codes.Code
			reason string
		}{
			{newSendRequest(room, ""), codes.InvalidArgument, "INVALID"},
			{newSendRequest(room, "\x00"), codes.InvalidArgument, "INVALID"},
			{newSendRequest(room+100, "x"), codes.NotFound, "NO_SUCH_ROOM"},
			{&chatpb.SendRequest{Text: "to nobody"}, codes.InvalidArgument, "INVALID"},
			{&chatpb.SendRequest{Text: "x", OperationId: "nonsense", Target: same.Target}, codes.InvalidArgument, "INVALID"},
			{other, codes.AlreadyExists, "OPERATION_MISMATCH"},
		}

		var sends []*chatpb.SendRequest
		sends = append(sends, same, same)
		for _, r := range rejected {
			sends = append(sends, r.send)
		}
		c.writeSends(sends...)
		want := []string{"same"} // in some order
		for i := range 50 {
			want = append(want, fmt.Sprint(i))
			c.writeSends(newSendRequest(room, fmt.Sprint(i)))
		}
		outcomes := c.mustReadOutcomes(1, len(sends)+50)

		for i, r := range rejected {
			if f := outcomes[uint64(i+3)].GetFailure(); codes.Code(f.GetCode()) != r.code || f.GetReason() != r.reason || f.GetMessage() == "" {
				t.Errorf("%v: got %v, want %v %s", r.send, outcomes[uint64(i+3)], r.code, r.reason)
			}
		}

		first := outcomes[1].GetReceipt()
		duplicate := outcomes[2].GetReceipt()
		isSameMessage := !first.GetDuplicate() && duplicate.GetDuplicate() && first.GetSeq() == duplicate.GetSeq()
		if !isSameMessage || first.GetRoomId() != formatRoomID(room) || first.GetCreateTime() == nil {
			t.Errorf("sent twice: got %v and %v", first, duplicate)
		}

		unary, err := chatpb.NewMessageServiceClient(h.conn).Send(alice.withToken(t.Context()), same)
		if err != nil || !unary.Receipt.Duplicate || unary.Receipt.Seq != first.GetSeq() {
			t.Errorf("sent again with a unary call: got %v, %v", unary, err)
		}

		got := h.roomTexts(alice, room)
		if len(got) != len(want) {
			t.Errorf("the room has %q", got)
		}
		for i := range 50 {
			if r := outcomes[uint64(len(sends)+1+i)].GetReceipt(); r.GetSeq() == 0 || r.GetSeq() > uint64(len(got)) || got[r.GetSeq()-1] != fmt.Sprint(i) {
				t.Errorf("the receipt of %d is %v", i, r)
			}
		}

		assert.NoError(t, c.CloseSend())
		if _, err := c.Recv(); err != io.EOF {
			t.Errorf("after CloseSend: got %v, want io.EOF", err)
		}
	})
}

// TestConnect_Window: a stream rejects sends beyond maxInFlight immediately,
// and a node rejects sends for which it has no room. The other sends succeed.
// Written outcomes make room for further sends.
func TestConnect_Window(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		alice := h.newUser("alice")
		room := h.createLobby(alice)
		c := h.openConnect(t, alice)
		unblock := make(chan struct{})
		h.withLock(func() { h.unblockProposals = unblock })

		var sends []*chatpb.SendRequest
		for range maxInFlight + 10 {
			sends = append(sends, newSendRequest(room, "x"))
		}
		c.writeSends(sends[:guard.MaxFrameSends]...)
		c.writeSends(sends[guard.MaxFrameSends:]...)
		start := time.Now()
		if got := countReasons(c.mustReadOutcomes(maxInFlight+1, maxInFlight+10)); got["OVERLOADED"] != 10 || time.Since(start) != 0 {
			t.Errorf("got %v after %v", got, time.Since(start))
		}

		close(unblock)
		if got := countReasons(c.mustReadOutcomes(1, maxInFlight)); got[""] != maxInFlight {
			t.Errorf("got %v", got)
		}

		h.withLock(func() { h.submitLimit = 3 })
		c.writeSends(sends[:5]...)
		if got := countReasons(c.mustReadOutcomes(maxInFlight+11, maxInFlight+15)); got["OVERLOADED"] != 2 || got[""] != 3 {
			t.Errorf("node with room for three: got %v", got)
		}
		if n := len(h.roomTexts(alice, room)); n != maxInFlight {
			t.Errorf("the room has %d messages", n)
		}
	})
}

// TestConnect_CloseSendTimeout: after CloseSend, the outcomes of some sends
// cannot be written. The streams end after readTimeout, and the session can
// open new ones.
func TestConnect_CloseSendTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		alice := h.newUser("alice")
		room := h.createLobby(alice)
		unblock := make(chan struct{})
		defer close(unblock)
		h.withLock(func() { h.unblockProposals = unblock })

		for range maxConnectStreams {
			c := h.openConnect(t, alice)
			c.writeSends(newSendRequest(room, "x"))
			assert.NoError(t, c.CloseSend())
		}
		if _, err := h.tryConnect(t.Context(), t, alice); grpcerr.Reason(err) != "LIMIT" {
			t.Errorf("got %v", err)
		}

		time.Sleep(readTimeout + time.Second)
		h.openConnect(t, alice)
	})
}

// TestConnect_Burst: a caller that sends many times maxInFlight in a burst gets
// an outcome for each send, even if it reads slowly.
func TestConnect_Burst(t *testing.T) {
	heavy.OrRace(t)
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		alice := h.newUser("alice")
		room := h.createLobby(alice)
		c := h.openConnect(t, alice)

		frame := &chatpb.ConnectRequest{}
		for range maxInFlight {
			frame.Sends = append(frame.Sends, newSendRequest(room, "x"))
		}
		go func() {
			for range 20 {
				_ = c.Send(frame) // the reader gets the error
			}
		}()

		for left := 20 * maxInFlight; left > 0; {
			time.Sleep(readTimeout / 4)
			outcomes, err := c.readOutcomes(min(left, maxFrameOutcomes))
			if err != nil {
				t.Fatalf("%d outcomes are missing: %v", left, err)
			}
			left -= len(outcomes)
		}
		synctest.Wait() // the stream checks its session every minute, and may do so now
	})
}

// TestConnect_Failures: the node reads slowly from an account whose sends fail,
// also on new streams. Without a pause, the rejections would occupy all CPUs,
// and the cluster would lose its leader. Other accounts do not wait.
func TestConnect_Failures(t *testing.T) {
	heavy.OrRace(t)
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		invalid := make([]*chatpb.SendRequest, 1000)
		for i := range invalid {
			invalid[i] = &chatpb.SendRequest{}
		}

		sendFrames := func(name string, n int) time.Duration {
			user := h.newUser(name)
			start := time.Now()
			for range n {
				c := h.openConnect(t, user)
				c.writeSends(invalid...)
				c.mustReadOutcomes(1, len(invalid))
			}
			return time.Since(start)
		}

		if d := sendFrames("mallory", 8); d < time.Second || d > 3*time.Second {
			t.Errorf("8,000 failures took %v, want about 2 s", d)
		}
		if d := sendFrames("alice", 4); d > 100*time.Millisecond {
			t.Errorf("4,000 failures of another account took %v, want no pause", d)
		}
	})
}

// TestConnect_NoReader: a stream ends if its caller keeps sending and does not
// read. Other streams are not affected.
func TestConnect_NoReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		alice := h.newUser("alice")
		room := h.createLobby(alice)
		c := h.openConnect(t, alice)

		writerDone := make(chan struct{})
		go func() {
			defer close(writerDone)
			sends := []*chatpb.SendRequest{newSendRequest(room, "x")}
			for range guard.MaxFrameSends - 1 {
				sends = append(sends, &chatpb.SendRequest{})
			}
			for c.Send(&chatpb.ConnectRequest{Sends: sends}) == nil {
				time.Sleep(time.Millisecond)
			}
		}()

		other := h.openConnect(t, alice)
		other.writeSends(newSendRequest(room, "mine"))
		if got := countReasons(other.mustReadOutcomes(1, 1)); got[""] != 1 {
			t.Errorf("other stream: got %v", got)
		}

		// until both directions are full, and then readTimeout
		time.Sleep(readTimeout + 10*time.Second)
		h.Service.mu.Lock()
		if n := h.connectStreams[alice.Actor]; n != 1 {
			t.Errorf("the node still has %d streams", n)
		}
		h.Service.mu.Unlock()

		_, err := c.readOutcomes(1 << 30)
		<-writerDone
		wantStatus(t, "the end", err, codes.ResourceExhausted, "OVERLOADED")
	})
}

// TestConnect_SessionEnds: a stream ends when its session ends, for whatever
// reason. Sends in flight have an outcome. After the end of the session, the
// stream accepts no sends.
func TestConnect_SessionEnds(t *testing.T) {
	for name, tt := range map[string]struct {
		end      func(h *testHost, u testUser)
		duration time.Duration
	}{
		"logout":        {func(h *testHost, u testUser) { h.mustPropose(u.Actor, &state.RevokeSession{}) }, 0},
		"logout of all": {func(h *testHost, u testUser) { h.mustPropose(u.Actor, &state.RevokeSession{All: true}) }, 0},
		"expired": {func(h *testHost, u testUser) {
			h.withLock(func() { h.clockOffset = state.SessionLifetime + time.Second })
			h.newUser("carol") // log time advances only with entries
		}, sessionCheckInterval},
		"ended in a snapshot": {func(h *testHost, u testUser) {
			c, err := state.NewCommand(u.Actor, nil, &state.RevokeSession{})
			if err == nil {
				_, _, err = h.apply(c)
			}
			if err != nil {
				h.t.Error(err)
			}
			h.hub.Skipped()
		}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newTestHost(t, zap.NewNop())
				bob := h.newUser("bob")
				room := h.createLobby(bob)
				alice := h.newUser("alice")
				h.mustPropose(alice.Actor, &state.JoinRoom{Room: room})
				c := h.openConnect(t, bob)

				// without an operation ID, because its time would differ from
				// log time
				writeSend := func(text string) {
					r := newSendRequest(room, text)
					r.OperationId = ""
					c.writeSends(r)
				}
				writeSend("before")
				c.mustReadOutcomes(1, 1)

				unblock := make(chan struct{})
				h.withLock(func() { h.unblockProposals = unblock })
				writeSend("under way")
				synctest.Wait()
				h.withLock(func() { h.unblockProposals = nil })

				start := time.Now()
				tt.end(h, bob)
				synctest.Wait()
				time.AfterFunc(tt.duration+time.Second, func() { close(unblock) })
				writeSend("after")

				outcomes, err := c.readOutcomes(3)
				wantStatus(t, "the end", err, codes.Unauthenticated, "UNAUTHENTICATED")
				if elapsed := time.Since(start); elapsed > tt.duration+time.Second {
					t.Errorf("the stream ended after %v", elapsed)
				}
				if len(outcomes) != 2 || countReasons(outcomes)["UNAUTHENTICATED"] != 2 {
					t.Errorf("got outcomes %v", outcomes)
				}

				if got := h.roomTexts(h.newSession(alice.Account), room); strings.Join(got, ", ") != "before" {
					t.Errorf("the room has %q", got)
				}
				_, err = h.tryConnect(t.Context(), t, bob)
				wantStatus(t, "another stream", err, codes.Unauthenticated, "UNAUTHENTICATED")
			})
		})
	}
}

// TestConnect_Drain: when a node drains, accepted sends get their outcomes,
// later sends are rejected with DRAINING, and the stream ends. It also ends if
// outcomes do not come or are not read.
func TestConnect_Drain(t *testing.T) {
	for name, tt := range map[string]struct {
		release, reads bool
		duration       time.Duration
	}{
		"answered": {true, true, time.Second},
		"stuck":    {false, true, closeTimeout},
		"unread":   {true, false, closeTimeout},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newTestHost(t, zap.NewNop())
				alice := h.newUser("alice")
				room := h.createLobby(alice)
				c := h.openConnect(t, alice)

				unblock := make(chan struct{})
				h.withLock(func() { h.unblockProposals = unblock })
				c.writeSends(newSendRequest(room, "taken"))
				if !tt.reads { // more outcomes than the stream can buffer
					for range 2 * maxInFlight {
						c.writeSends(&chatpb.SendRequest{})
					}
				}
				synctest.Wait()
				if tt.release {
					time.AfterFunc(time.Second, func() { close(unblock) })
				} else {
					defer close(unblock)
				}

				start := time.Now()
				drainResult := make(chan error, 1)
				go func() { drainResult <- h.Service.Drain(t.Context()) }()
				synctest.Wait()

				if tt.reads {
					c.writeSends(newSendRequest(room, "late"))
					if got := c.mustReadOutcomes(2, 2)[2].GetFailure(); got.GetReason() != "DRAINING" {
						t.Errorf("late send: got %v", got)
					}
					outcomes, err := c.readOutcomes(2)
					wantStatus(t, "the end", err, codes.Unavailable, "DRAINING")
					hasOutcome := len(outcomes) == 1
					if hasOutcome != tt.release || (tt.release && outcomes[1].GetReceipt() == nil) {
						t.Errorf("got %v", outcomes)
					}
				}

				if err := <-drainResult; err != nil || time.Since(start) != tt.duration {
					t.Errorf("Drain: %v after %v", err, time.Since(start))
				}
			})
		})
	}
}

// TestConnect_Limit: a session has at most maxConnectStreams streams. Streams
// that have ended are not counted.
func TestConnect_Limit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		alice := h.newUser("alice")
		bob := h.newUser("bob")

		ctx, cancel := context.WithCancel(t.Context())
		for range maxConnectStreams {
			if _, err := h.tryConnect(ctx, t, alice); err != nil {
				t.Fatal(err)
			}
		}
		_, err := h.tryConnect(t.Context(), t, alice)
		wantStatus(t, "one more", err, codes.ResourceExhausted, "LIMIT")

		if _, _, err := h.subscribe(ctx, alice, ""); err != nil {
			t.Errorf("subscription of the same session: %v", err)
		}
		if _, err := h.tryConnect(ctx, t, bob); err != nil {
			t.Errorf("another session: %v", err)
		}

		cancel()
		synctest.Wait()
		if _, err := h.tryConnect(t.Context(), t, alice); err != nil {
			t.Errorf("after the streams have ended: %v", err)
		}

		h.server.Stop()
		synctest.Wait()
		h.Service.mu.Lock()
		defer h.Service.mu.Unlock()
		if len(h.connectStreams) != 0 || h.users.activeCalls != 0 {
			t.Errorf("still counted: %v, %d calls", h.connectStreams, h.users.activeCalls)
		}
	})
}

// panickingReplica panics in Submit.
type panickingReplica struct{ Replica }

func (panickingReplica) Submit(context.Context, []*state.Command, func(int, *state.Result, error)) {
	panic("a secret")
}

// TestConnect_Panic: a panic ends the stream, but not the process.
func TestConnect_Panic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		alice := h.newUser("alice")
		room := h.createLobby(alice)
		c := h.openConnect(t, alice)
		synctest.Wait() // the new stream reads the options

		h.Service.options.Replica = panickingReplica{h.Service.options.Replica}
		c.writeSends(newSendRequest(room, "x"))
		_, err := c.readOutcomes(1)
		wantStatus(t, "the end", err, codes.Internal, "INTERNAL")
		if strings.Contains(err.Error(), "secret") {
			t.Errorf("got %v", err)
		}
	})
}
