package e2e

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// archiveSink records what it receives about messages, and whom it would notify.
type archiveSink struct {
	isDown atomic.Bool

	mu    sync.Mutex // guards lines
	lines []string
}

func (s *archiveSink) deliver(ctx context.Context, node *chat.Node, events []chat.Event) error {
	if s.isDown.Load() {
		return errors.New("the database is down")
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range events {
		switch isDeleted := !e.Message.DeleteTime.IsZero(); {
		case e.Kind == client.EventsSkipped:
			s.lines = append(s.lines, "gap")
		case e.Kind == client.MessageSent && !isDeleted:
			s.lines = append(s.lines, e.Room.Key+": "+e.Message.Text)
		case e.Kind == client.MessageChanged && isDeleted:
			s.lines = append(s.lines, fmt.Sprint("deleted ", e.Message.Seq))
		}

		for r, err := range node.Recipients(ctx, e) {
			if err != nil {
				return err
			}
			if r.Action == chat.ShowNotification {
				s.lines = append(s.lines, "notified "+r.User)
			}
		}
	}
	return nil
}

// resume ends the outage, and returns what the sink has received after its backoff.
func (s *archiveSink) resume() []string {
	s.isDown.Store(false)
	time.Sleep(90 * time.Second)
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.lines)
}

// TestSink_RemovedMessages removes the messages of a room while a sink is down,
// and then erases one of their senders.
func TestSink_RemovedMessages(t *testing.T) {
	for name, test := range map[string]struct {
		rules   *client.Rules
		maxLag  time.Duration
		finding string
		want    []string
	}{
		"deleted": {finding: "the deleted rooms ", want: []string{"match: gg", "deleted 2"}},
		"expired": {
			rules:   &client.Rules{Retention: time.Minute},
			finding: "the expired messages of the rooms ",
			want:    []string{"match: gg", "deleted 2"},
		},
		"beyond MaxLag": {maxLag: 150 * time.Second, finding: "the deleted rooms ", want: []string{"gap"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var s archiveSink
				s.isDown.Store(true)
				c := chattest.New(t, 1, withSinks(map[string]chat.Sink{"archive": {Deliver: s.deliver, MaxLag: test.maxLag}}))
				ctx := t.Context()
				ann := c.Client("ann")
				bob := c.Client("bob")
				host := c.Leader().Admin()

				match := admin.Room{Key: "match", Members: []string{"ann", "bob"}, Rules: test.rules}
				room := must.Get(host.EnsureRoom(ctx, match))
				must.Get(ann.Send(ctx, client.ToRoom(room.ID), client.Draft{Text: "gg"}))
				must.Get(bob.Send(ctx, client.ToRoom(room.ID), client.Draft{Text: "my address"}))
				if test.rules == nil {
					must.Get(host.DeleteRoom(ctx, &adminpb.DeleteRoomRequest{RoomId: room.ID}))
					assert.NotEqual(t, room.ID, must.Get(host.EnsureRoom(ctx, match)).ID)
				}

				time.Sleep(2 * time.Minute)
				for m, err := range ann.History(ctx, client.ToRoom(room.ID), client.Query{}) {
					assert.IsError(t, err, client.ErrNoSuchRoom, "a member reads %q", m.Text)
				}
				time.Sleep(65 * time.Second)
				if findings := fmt.Sprint(c.Leader().Status().Findings); test.maxLag == 0 {
					assert.Contains(t, findings, test.finding+room.ID)
					must.Get(host.DeleteAccount(ctx, &adminpb.DeleteAccountRequest{User: "bob", Erase: true}))
				}

				time.Sleep(2 * time.Minute)
				assert.Equal(t, test.want, s.resume())
				assert.False(t, strings.Contains(fmt.Sprint(c.Leader().Status().Findings), "SINK"))
			})
		})
	}
}
