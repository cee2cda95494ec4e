//go:build unix

package main

import (
	"testing"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/chatpb"
)

// TestSession_Check shows that a run of busy fails if the cluster loses or
// duplicates a message.
func TestSession_Check(t *testing.T) {
	s := &session{busy: &busy{}, page: newPage("alice", nil), received: map[string]int{}}
	deliver := func(text string) {
		event := &chatpb.Event{Kind: &chatpb.Event_Message{Message: &chatpb.Message{RoomId: "r", Text: text}}}
		frame := must.Get(proto.Marshal(&chatpb.SubscribeResponse{Events: []*chatpb.Event{event}}))
		s.receive(&browser{ctx: t.Context()}, frame)
	}
	wanted := []string{"r1", "r2"}

	deliver("1")
	assert.EqualError(t, s.check(wanted), `alice has not received "r2"`)

	deliver("2")
	assert.NoError(t, s.check(wanted))

	deliver("1")
	assert.EqualError(t, s.check(wanted), `alice has received "r1" 2 times`)
}
