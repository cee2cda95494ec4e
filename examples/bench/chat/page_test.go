//go:build unix

package main

import (
	"path"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/chatpb"
)

// watchMinute opens a room, in which one user then sends for a minute. It
// returns the times of the calls by their methods.
func watchMinute(t *testing.T, isLarge bool, sender *chatpb.Profile) map[string][]time.Duration {
	t.Helper()
	calls := map[string][]time.Duration{}

	synctest.Test(t, func(t *testing.T) {
		m := &chatpb.Message{RoomId: "room", Seq: 1, Sender: "bob", SenderProfile: sender}
		responses := map[string]proto.Message{
			"GetRoom":      &chatpb.GetRoomResponse{Room: &chatpb.Room{Id: "room", Unread: 1}},
			"ListMessages": &chatpb.ListMessagesResponse{Messages: []*chatpb.Message{m}},
		}

		var mu sync.Mutex
		start := time.Now()
		p := newPage("alice", func(method string, _ proto.Message) ([]byte, error) {
			name := path.Base(method)
			mu.Lock()
			defer mu.Unlock()
			calls[name] = append(calls[name], time.Since(start))
			return proto.Marshal(responses[name])
		})
		p.isLarge = isLarge
		assert.NoError(t, p.open("room"))

		frame := &chatpb.SubscribeResponse{Events: []*chatpb.Event{{Kind: &chatpb.Event_Message{Message: m}}}}
		for time.Since(start) < time.Minute {
			time.Sleep(100 * time.Millisecond)
			m.Seq++
			forEachMessage(must.Get(proto.Marshal(frame)), p.show)
		}
	})
	return calls
}

func TestPage_Profiles(t *testing.T) {
	assert.Equal(t, 0, len(watchMinute(t, true, &chatpb.Profile{Name: "bob"})["BatchGetAccounts"]))
	assert.Equal(t, 1, len(watchMinute(t, true, nil)["BatchGetAccounts"]))
}

func TestPage_Markers(t *testing.T) {
	small := watchMinute(t, false, nil)["MarkRead"]
	assert.True(t, len(small) >= 45 && len(small) <= 60, "a small room has the markers %v", small)

	large := watchMinute(t, true, nil)["MarkRead"]
	assert.True(t, len(large) >= 2 && len(large) <= 4, "a large room has the markers %v", large)
	assert.True(t, large[0] < 2*markerDelay, "the first marker has waited for %v", large[0])
}
