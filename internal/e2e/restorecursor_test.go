package e2e

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat"
	"example.com/chat/fsm/offline"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/client"
)

// nextMessages returns the texts and cursors of the next messages of a subscription.
func nextMessages(t *testing.T, sub *client.Subscription, count int) (texts, cursors []string) {
	t.Helper()
	for len(texts) < count {
		e, err := sub.Next(within(t, time.Minute))
		assert.NoError(t, err)
		if e.Kind == client.MessageSent {
			texts = append(texts, e.Message.Text)
			cursors = append(cursors, e.Cursor)
		}
	}
	return texts, cursors
}

// A running subscription, a stored cursor and a sink that has been failing all see
// the same events with the same cursors, however often the node is deployed.
func TestRestoreCursor_Deployments(t *testing.T) {
	var isWorking atomic.Bool
	var mu sync.Mutex // guards sinkCursors
	var sinkCursors []string
	deliver := func(_ context.Context, _ *chat.Node, events []chat.Event) error {
		mu.Lock()
		defer mu.Unlock()
		for _, e := range events {
			assert.NotEqual(t, client.EventsSkipped, e.Kind)
			if e.Kind == client.MessageSent && !slices.Contains(sinkCursors, e.Cursor) {
				sinkCursors = append(sinkCursors, e.Cursor)
			}
		}
		if !isWorking.Load() {
			return errors.New("a later step has failed")
		}
		return nil
	}

	withOneProcess(t, func(t *testing.T, p *oneProcess) {
		running := must.Get(p.alice.Subscribe(t.Context(), client.SubscribeOptions{}))
		stored := running.Cursor()
		for i := range heavy.Choose(4, 100) {
			p.send(2)
			[]func(){p.Stop, p.Kill}[i%2]()
			p.startEmpty()
		}
		p.send(1)

		sent := p.notes[1:]
		texts, cursors := nextMessages(t, running, len(sent))
		assert.Equal(t, sent, texts)

		resumed := must.Get(p.alice.Subscribe(t.Context(), client.SubscribeOptions{Cursor: stored}))
		texts, again := nextMessages(t, resumed, len(sent))
		assert.Equal(t, sent, texts)
		assert.Equal(t, cursors, again)

		isWorking.Store(true)
		time.Sleep(2 * time.Minute)
		mu.Lock()
		defer mu.Unlock()
		assert.Equal(t, cursors, sinkCursors[1:])
	}, withSinks(map[string]chat.Sink{"s": {Deliver: deliver}}))
}

// After a point-in-time recovery, new events have the positions of the lost ones.
// A cursor from there must fail, and so must one from a drill.
func TestRestoreCursor_Lost(t *testing.T) {
	withOneProcess(t, func(t *testing.T, p *oneProcess) {
		restore := func(at time.Time, takeBucket bool) {
			p.Stop()
			p.Options.DataDir = t.TempDir() + "/restored"
			p.Options.Restore = false
			o := offline.RestoreOptions{Bucket: p.bucket, NodeID: p.Name, DataDir: p.Options.DataDir, Advertise: p.Addr}
			o.TakeBucket = takeBucket
			must.Get(offline.RestoreAt(t.Context(), at, o))
			p.Restart()
			p.cluster.WaitStable()
		}
		subscribe := func(cursor string) (*client.Subscription, error) {
			return p.cluster.Client("alice").Subscribe(t.Context(), client.SubscribeOptions{Cursor: cursor})
		}

		sub := must.Get(subscribe(""))
		p.send(1)
		time.Sleep(time.Minute)
		before := time.Now()
		time.Sleep(time.Minute)
		p.send(1)
		_, cursors := nextMessages(t, sub, 2)

		restore(time.Time{}, false)
		drill := must.Get(subscribe("")).Cursor()

		restore(before, true)
		alice := p.cluster.Client("alice")
		for range 10 {
			must.Get(alice.Send(t.Context(), client.ToUser("alice"), client.Draft{Text: "new"}))
		}

		texts, _ := nextMessages(t, must.Get(subscribe(cursors[0])), 1)
		assert.Equal(t, []string{"new"}, texts)
		for _, cursor := range []string{cursors[1], drill} {
			_, err := subscribe(cursor)
			assert.IsError(t, err, client.ErrOtherCluster)
		}
	})
}
