//go:build heavy || full

package sink_test

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat"
	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/dev/must"
	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
	"example.com/chat/rpc/internal/sink"
)

// Each message takes six minutes, like a large announcement. A call with the whole
// backlog would commit nothing for long, and the next leader would repeat it all.
func TestWorker_LongCallsStaySmall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		calls := make(chan []string, 10)
		c := newCluster(t, func(ctx context.Context, texts []string) error {
			calls <- texts
			return work(ctx, time.Duration(len(texts))*6*time.Minute)
		})
		send := newSender(t, c)
		send("a")
		assert.Equal(t, []string{"a"}, <-calls)

		send("b", "c", "d")
		assert.Equal(t, []string{"b"}, <-calls)

		c.Nodes[0].Kill()
		c.Nodes[0].Restart()
		assert.Equal(t, []string{"b"}, <-calls)
	})
}

// The finding about a failure ends while the next call is still making progress.
func TestWorker_RecoversDuringCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var hasFailed atomic.Bool
		c := newCluster(t, func(ctx context.Context, _ []string) error {
			if !hasFailed.Swap(true) {
				return errors.New("the mail server is down")
			}
			return work(ctx, time.Hour)
		})
		send := newSender(t, c)
		send("a")

		time.Sleep(4 * time.Minute)
		assert.True(t, hasFinding(c))
		time.Sleep(90 * time.Second)
		assert.False(t, hasFinding(c))
	})
}

func TestWorker_ReadAgainIsNoFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var calls atomic.Int32
		c := newCluster(t, func(ctx context.Context, _ []string) error {
			calls.Add(1)
			wait.Sleep(ctx, time.Second)
			return sink.ErrReadAgain
		})
		send := newSender(t, c)
		send("a")

		time.Sleep(9500 * time.Millisecond)
		assert.Equal(t, 10, calls.Load())
		assert.False(t, hasFinding(c))
	})
}

// A sink whose mailer takes no context must not go on beside the next leader.
func TestRecipients_EndWithContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		messages := make(chan chat.Event, 1)
		deliver := func(_ context.Context, _ *chat.Node, events []chat.Event) error {
			for _, e := range events {
				if e.Kind == client.MessageSent {
					messages <- e
				}
			}
			return nil
		}
		c := chattest.New(t, 1, chattest.WithOptions(func(_ int, o *chat.Options) {
			o.Sinks = map[string]chat.Sink{"mail": {Deliver: deliver}}
		}))
		c.Client("ann")
		c.Client("bob")

		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		host := c.Leader().Admin()
		must.Get(host.EnsureRoom(ctx, admin.Room{Key: "news", Members: []string{"ann", "bob"}}))
		must.Get(host.Post(ctx, client.ToKey("news"), client.Draft{Text: "news", MentionsEveryone: true}))

		var errs []error
		for _, err := range c.Leader().Recipients(ctx, <-messages) {
			errs = append(errs, err)
			cancel()
		}
		assert.Equal(t, 2, len(errs))
		assert.IsError(t, errs[1], context.Canceled)
	})
}

func hasFinding(c *chattest.Cluster) bool {
	isFailure := func(f cluster.Finding) bool { return f.Code == cluster.SinkFails }
	return slices.ContainsFunc(c.Leader().Status().Findings, isFailure)
}

// newCluster starts one node, whose sink passes the texts of new messages on.
func newCluster(t *testing.T, deliver func(ctx context.Context, texts []string) error) *chattest.Cluster {
	t.Helper()
	mail := chat.Sink{Deliver: func(ctx context.Context, _ *chat.Node, events []chat.Event) error {
		var texts []string
		for _, e := range events {
			if e.Kind == client.MessageSent {
				texts = append(texts, e.Message.Text)
			}
		}
		if len(texts) == 0 {
			return nil
		}
		return deliver(ctx, texts)
	}}
	return chattest.New(t, 1, chattest.WithOptions(func(_ int, o *chat.Options) {
		o.Sinks = map[string]chat.Sink{"mail": mail}
	}))
}

// newSender returns a function that sends messages to a new room.
func newSender(t *testing.T, c *chattest.Cluster) func(texts ...string) {
	t.Helper()
	ann := c.Client("ann")
	room := must.Get(ann.CreatePrivateRoom(t.Context(), "news"))
	time.Sleep(time.Second) // until the sink has the events so far

	return func(texts ...string) {
		for _, text := range texts {
			must.Get(ann.Send(t.Context(), client.ToRoom(room.ID), client.Draft{Text: text}))
		}
	}
}

// work reports progress for some time.
func work(ctx context.Context, d time.Duration) error {
	for range d / time.Second {
		if !wait.Sleep(ctx, time.Second) {
			return ctx.Err()
		}
		chat.ReportProgress(ctx)
	}
	return nil
}
