//go:build unix

package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/oklog/ulid/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"example.com/chat/internal/dev/bench/harness"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/client"
)

const (
	// operationWindow is the age at which a cluster deletes the record of an
	// operation.
	operationWindow = 24 * time.Hour

	// frameTimeout limits the wait for the outcomes of a frame, and for each
	// repeated send.
	frameTimeout = 30 * time.Second

	// One message in mentionEvery mentions everyone, and one frame in
	// reactEvery comes with a reaction. Both add records that must expire.
	mentionEvery, reactEvery = 100, 16
)

// frameSender sends the messages of a user in the profile long. The Go client
// needs a goroutine for each message in flight, which would take a quarter of
// the processor time of the run. So frameSender writes whole frames to a
// Connect stream itself.
type frameSender struct {
	run         *longRun
	user        *user
	rooms       []string          // IDs
	lastSeqs    map[string]uint64 // number of sent messages, by room
	lastReceipt *chatpb.Receipt

	conn   *grpc.ClientConn // nil while there is no stream
	stream chatpb.EventService_ConnectClient
}

func newFrameSender(run *longRun, u *user) *frameSender {
	rooms := slices.Collect(maps.Values(u.roomIDs))
	return &frameSender{run: run, user: u, rooms: rooms, lastSeqs: map[string]uint64{}}
}

// sendFrames sends one frame after the other, until the run has all its
// messages or ctx ends.
func (s *frameSender) sendFrames(ctx context.Context) error {
	defer s.closeStream()
	calls := context.WithoutCancel(ctx)
	for ctx.Err() == nil {
		begun := s.run.reserved.Add(longFrameSends) - longFrameSends
		n := min(longFrameSends, int64(s.run.N)-begun)
		if n <= 0 {
			break
		}
		sends := make([]*chatpb.SendRequest, n)
		for i := range sends {
			sends[i] = s.newSend()
		}
		if s.sendFrame(calls, sends) != nil {
			s.closeStream()
			if err := s.repeatSends(calls, sends); err != nil {
				return err
			}
		}
		s.run.sent.Add(n)
	}
	return nil
}

func (s *frameSender) newSend() *chatpb.SendRequest {
	room := s.rooms[rand.IntN(len(s.rooms))]
	s.lastSeqs[room]++
	return &chatpb.SendRequest{
		OperationId: s.newOperationID(), Target: &chatpb.Target{To: &chatpb.Target_RoomId{RoomId: room}},
		Text: newCheckedText(room, longMessageBytes), MentionsEveryone: rand.IntN(mentionEvery) == 0,
	}
}

// newOperationID returns an ID with a time in the past. With the current time,
// no record of an operation would expire in a run of less than a day. With this
// ID, the record expires together with the message.
func (s *frameSender) newOperationID() string {
	var id ulid.ULID
	binary.BigEndian.PutUint64(id[8:], s.run.operations.Add(1))
	past := time.Now().Add(longRetention - operationWindow)
	_ = id.SetTime(ulid.Timestamp(past)) // fails only after the year 10889
	return id.String()
}

// sendFrame returns nil if all sends have receipts. Meanwhile it may react to
// the last message of the previous frame.
func (s *frameSender) sendFrame(ctx context.Context, sends []*chatpb.SendRequest) error {
	if s.conn == nil {
		if err := s.openStream(ctx); err != nil {
			return err
		}
	}
	// Closing the connection makes the calls below fail.
	conn := s.conn
	defer time.AfterFunc(frameTimeout, func() { _ = conn.Close() }).Stop()
	if err := s.stream.Send(&chatpb.ConnectRequest{Sends: sends}); err != nil {
		return err
	}
	if last := s.lastReceipt; last != nil && rand.IntN(reactEvery) == 0 {
		reaction := &chatpb.ReactRequest{
			OperationId: s.newOperationID(), RoomId: last.RoomId, Seq: last.Seq, Key: "👍",
		}
		if _, err := chatpb.NewMessageServiceClient(conn).React(withUser(ctx, s.user.name), reaction); err != nil {
			s.run.failed.Add(1)
		}
	}
	for missing := len(sends); missing > 0; {
		frame, err := s.stream.Recv()
		if err != nil {
			return err
		}
		for _, o := range frame.Outcomes {
			if s.lastReceipt = o.GetReceipt(); s.lastReceipt == nil {
				return fmt.Errorf("send: %v", o.GetFailure())
			}
		}
		missing -= len(frame.Outcomes)
	}
	return nil
}

// repeatSends sends the messages of a failed frame again. It uses the Go
// client, which finds a working node. The operation IDs prevent duplicates.
func (s *frameSender) repeatSends(ctx context.Context, sends []*chatpb.SendRequest) error {
	s.run.failed.Add(int64(len(sends)))
	return harness.ForEach(ctx, len(sends), harness.SetupConcurrency, func(i int) error {
		ctx, cancel := context.WithTimeout(ctx, frameTimeout)
		defer cancel()
		r := sends[i]
		draft := client.Draft{OperationID: r.OperationId, Text: r.Text, MentionsEveryone: r.MentionsEveryone}
		_, err := s.user.client.Send(ctx, client.ToRoom(r.Target.GetRoomId()), draft)
		return err
	})
}

func (s *frameSender) openStream(ctx context.Context) error {
	leader, err := s.run.store.Leader(ctx)
	if err != nil {
		return err
	}
	s.conn, err = grpc.NewClient(s.run.Addrs[leader].Main, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return err
	}
	s.stream, err = chatpb.NewEventServiceClient(s.conn).Connect(withUser(ctx, s.user.name))
	return err
}

func (s *frameSender) closeStream() {
	if s.conn != nil {
		_ = s.conn.Close() // fails if the timeout has closed it
	}
	s.conn = nil
}

// checksumSize is the length of the checksum in a text, in hexadecimal digits.
const checksumSize = 8

// newCheckedText returns a random text that begins with a checksum of the room
// and of the rest of the text.
func newCheckedText(room string, size int) string {
	return prependChecksum(room, harness.RandomText(size-checksumSize))
}

func isCheckedText(room, text string) bool {
	return len(text) > checksumSize && text == prependChecksum(room, text[checksumSize:])
}

func prependChecksum(room, rest string) string {
	return fmt.Sprintf("%08x%s", crc32.ChecksumIEEE([]byte(room+rest)), rest)
}
