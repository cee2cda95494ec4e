package e2e

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/fanout"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// TestCrowd_Failover: the leader dies while the events of a crowded room wait in
// a pause. Its watchers receive each message once and in order elsewhere.
func TestCrowd_Failover(t *testing.T) {
	heavy.OrRace(t)
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		c := chattest.Start(t, 3)
		leader := c.Leader()
		alice := c.Client("alice", c.Others(leader)...)
		must.Get(alice.UpdateAccount(ctx, client.AccountUpdate{DisplayName: new("Alice")}))
		room := must.Get(alice.CreateRoom(ctx, "stage")).ID

		var watchers []*client.Subscription
		for len(watchers) < 2*fanout.MinCrowd {
			user := c.Client(fmt.Sprint("user", len(watchers)), leader)
			must.Get(user.JoinRoom(ctx, "stage"))
			for range 25 {
				watchers = append(watchers, must.Get(user.Subscribe(ctx, client.SubscribeOptions{})))
			}
		}
		time.Sleep(time.Second)

		send := func(replyTo uint64) {
			must.Get(alice.Send(ctx, client.ToRoom(room), client.Draft{Text: "hi", ReplyTo: replyTo}))
		}
		send(0)
		send(1)
		last := watchers[len(watchers)-1]
		assert.Equal(t, 1, must.Get(last.Next(ctx)).Message.Seq)
		soon, cancel := context.WithTimeout(ctx, 3*time.Millisecond)
		defer cancel()
		_, err := last.Next(soon)
		assert.IsError(t, err, context.DeadlineExceeded, "the second message does not wait")

		leader.Kill()
		send(2)
		for _, w := range watchers[:len(watchers)-1] {
			for seq := uint64(1); seq <= 3; {
				if e := must.Get(w.Next(ctx)); e.Kind == client.MessageSent {
					assert.Equal(t, seq, e.Message.Seq)
					assert.Equal(t, "Alice", e.Message.SenderProfile.DisplayName)
					assert.Equal(t, seq > 1, e.Message.Quoted != nil)
					seq++
				}
			}
		}
	})
}
