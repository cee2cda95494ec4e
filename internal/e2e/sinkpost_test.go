package e2e

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// TestSink_PostsOnce has a sink that greets a new member, and then fails. Its
// retries add no second greeting, not even on another leader.
func TestSink_PostsOnce(t *testing.T) {
	heavy.OrRace(t)
	synctest.Test(t, func(t *testing.T) {
		var duplicates atomic.Int32
		greet := func(ctx context.Context, node *chat.Node, events []chat.Event) error {
			for _, e := range events {
				if e.Kind != client.MemberChanged {
					continue
				}

				draft := client.Draft{Text: "Welcome!", OperationID: client.DeriveOperationID(e.Time, e.Cursor)}
				receipt, err := node.Admin().Post(ctx, client.ToKey(e.Room.Key), draft)
				if receipt.Duplicate {
					duplicates.Add(1)
				}
				return errors.Join(err, errors.New("the next step has failed"))
			}
			return nil
		}
		c := chattest.New(t, 3, chattest.WithOptions(func(_ int, o *chat.Options) {
			o.Sinks = map[string]chat.Sink{"greeter": {Deliver: greet}}
		}))
		alice := c.Client("alice")
		room := roomWith(t, c, "lobby", "alice")

		c.Until("the sink has retried", func() bool { return duplicates.Load() > 0 })
		c.Leader().Kill()
		duplicates.Store(0)
		c.Until("the next leader has retried", func() bool { return duplicates.Load() > 0 })
		assert.Equal(t, 1, len(collect(t, alice.History(t.Context(), room, client.Query{}))))

		for _, cause := range []time.Time{time.Now().Add(-25 * time.Hour), {}} {
			late := client.Draft{Text: "late", OperationID: client.DeriveOperationID(cause, "key")}
			_, err := c.Leader().Admin().Post(t.Context(), room, late)
			assert.IsError(t, err, client.ErrOperationTooOld)
		}
	})
}
