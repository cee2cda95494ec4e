package handler

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"
	"github.com/oklog/ulid/v2"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/cursor"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
)

// BenchmarkFrame measures the conversion of events to a frame, which happens
// once, and the encoding and decoding, which happen for each stream.
func BenchmarkFrame(b *testing.B) {
	h := newTestHost(b, zap.NewNop())
	alice := h.newUser("alice")
	v := must.Get(h.View())
	defer func() { must.Do(v.Close()) }()

	for _, n := range []int{1, 16} {
		var events []state.Event
		for i := range n {
			events = append(events, state.Event{
				Position: cursor.At(uint64(i), 0),
				Kind:     state.MessageSent,
				TimeMS:   1 << 40,
				Room:     1 << 30,
				Seq:      uint64(i),
				Account:  alice.Account,
				Name:     "alice",
				Text:     strings.Repeat("x", 200),
			})
		}
		s := &eventStream{Service: h.Service, clusterID: "01JZZZZZZZZZZZZZZZZZZZZZZZ"}

		b.Run(fmt.Sprintf("make/%d", n), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				newFrame(s.convertEvents(v, events))
			}
		})

		frame := newFrame(s.convertEvents(v, events))
		buffer := []byte(nil)
		b.Run(fmt.Sprintf("encode/%d", n), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				var err error
				if buffer, err = (proto.MarshalOptions{}).MarshalAppend(buffer[:0], frame); err != nil {
					b.Fatal(err)
				}
			}
		})

		b.Run(fmt.Sprintf("decode/%d", n), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				assert.NoError(b, proto.Unmarshal(buffer, &chatpb.SubscribeResponse{}))
			}
		})
	}
}

// instantReplica returns the results of commands immediately.
type instantReplica struct{ Replica }

func (instantReplica) Submit(_ context.Context, commands []*state.Command, done func(int, *state.Result, error)) {
	for i := range commands {
		done(i, &state.Result{Room: 1 << 30, Seq: uint64(i), TimeMs: 1 << 40}, nil)
	}
}

// BenchmarkConnectStream measures the cost of a send on a Connect stream, with
// frames of 64 sends. It includes the encoding of the frames, but not gRPC and
// the replica.
func BenchmarkConnectStream(b *testing.B) {
	const each = 64
	c := &connectStream{
		Service:    New(Options{Replica: instantReplica{}, Logger: zap.NewNop()}),
		caller:     state.Actor{Account: 1, Session: 1},
		ctx:        b.Context(),
		writerWake: make(chan struct{}, 1),
	}

	in := &chatpb.ConnectRequest{}
	for range each {
		in.Sends = append(in.Sends, &chatpb.SendRequest{
			OperationId: ulid.Make().String(),
			Target:      &chatpb.Target{To: &chatpb.Target_RoomId{RoomId: formatRoomID(1 << 30)}},
			Text:        strings.Repeat("x", 200),
		})
	}
	data, err := proto.Marshal(in)
	assert.NoError(b, err)

	b.ReportAllocs()
	for b.Loop() {
		in := &chatpb.ConnectRequest{}
		assert.NoError(b, proto.Unmarshal(data, in))
		assert.NoError(b, c.handleFrame(in))
		outcomes, _ := c.takeOutcomes()
		if _, err := proto.Marshal(&chatpb.ConnectResponse{Outcomes: outcomes}); err != nil {
			b.Fatal(err)
		}
		c.markWritten(each)
	}

	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/each, "ns/send")
}

// BenchmarkListRooms measures a page of the list of conversations with their
// last messages, for users with few and with many.
func BenchmarkListRooms(b *testing.B) {
	h := newTestHost(b, zap.NewNop())
	few := h.newUser("few")
	many := h.newUser("many")
	h.createDirectRooms(few, 100)
	h.createDirectRooms(many, 100_000)

	for name, u := range map[string]testUser{"100": few, "100000": many} {
		b.Run(name, func(b *testing.B) {
			ctx := context.WithValue(b.Context(), callerKey{}, u.Actor)
			for b.Loop() {
				if page, err := (roomService{Service: h.Service}).ListRooms(ctx, &chatpb.ListRoomsRequest{}); err != nil || len(page.Rooms) != defaultPageSize {
					b.Fatal(page, err)
				}
			}
		})
	}
}
