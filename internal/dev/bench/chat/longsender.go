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

	"example.com/chat/internal/dev/bench/harness"
	"example.com/chat/rpc/chatpb"
)

const (
	// operationWindow is the age at which a cluster deletes the record of an
	// operation.
	operationWindow = 24 * time.Hour

	// One message in mentionEvery mentions everyone, and one frame in
	// reactEvery comes with a reaction. Both add records that must expire.
	mentionEvery, reactEvery = 100, 16
)

// longSender sends the messages of a user in the profile long.
type longSender struct {
	frameSender
	run      *longRun
	rooms    []string          // IDs
	lastSeqs map[string]uint64 // number of sent messages, by room
}

func newLongSender(run *longRun, u *user) *longSender {
	rooms := slices.Collect(maps.Values(u.roomIDs))
	return &longSender{frameSender{store: run.store, user: u}, run, rooms, map[string]uint64{}}
}

// sendFrames sends one frame after the other, until the run has all its
// messages or ctx ends.
func (s *longSender) sendFrames(ctx context.Context) error {
	defer s.closeStream()
	calls := context.WithoutCancel(ctx)
	for ctx.Err() == nil {
		begun := s.run.reserved.Add(frameSends) - frameSends
		n := min(frameSends, int64(s.run.N)-begun)
		if n <= 0 {
			break
		}
		sends := make([]*chatpb.SendRequest, n)
		for i := range sends {
			sends[i] = s.newSend()
		}
		repeated, err := s.send(calls, sends)
		if err != nil {
			return err
		}
		s.run.sent.Add(n)
		if repeated {
			s.run.failed.Add(n)
		} else if rand.IntN(reactEvery) == 0 && s.react(calls, sends[0].Target.GetRoomId()) != nil {
			s.run.failed.Add(1)
		}
	}
	return nil
}

// react adds a reaction to the last message of a room.
func (s *longSender) react(ctx context.Context, room string) error {
	ctx, cancel := context.WithTimeout(withUser(ctx, s.user.name), frameTimeout)
	defer cancel()
	request := &chatpb.ReactRequest{OperationId: s.newOperationID(), RoomId: room, Seq: s.lastSeqs[room], Key: "👍"}
	_, err := chatpb.NewMessageServiceClient(s.conn).React(ctx, request)
	return err
}

func (s *longSender) newSend() *chatpb.SendRequest {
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
func (s *longSender) newOperationID() string {
	var id ulid.ULID
	binary.BigEndian.PutUint64(id[8:], s.run.operations.Add(1))
	past := time.Now().Add(longRetention - operationWindow)
	_ = id.SetTime(ulid.Timestamp(past)) // fails only after the year 10889
	return id.String()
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
