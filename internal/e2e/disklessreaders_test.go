package e2e

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/client"
	"example.com/chat/rpc/webhook"
)

// disklessReaders are two programs that follow a disklessChat through all its
// processes: one with a subscription, and the receiver of a webhook.
type disklessReaders struct {
	// route is the process to which the platform sends new connections.
	route atomic.Pointer[disklessProcess]

	mu         sync.Mutex
	subscribed []string          // the notes, in the order of their events
	ended      error             // of the subscription
	noteOf     map[string]string // by the ID of a webhook's element
	skips      int               // the webhook's events of the kind EventsSkipped
}

// newWebhook returns the sink for one process.
func (r *disklessReaders) newWebhook() chat.Sink {
	secret := "whsec_" + base64.StdEncoding.EncodeToString([]byte(strings.Repeat("s", 32)))
	return must.Get(webhook.New(webhook.Options{URL: "https://shop.sim/webhook", Secrets: []string{secret}, Transport: r}))
}

// RoundTrip receives a webhook.
func (r *disklessReaders) RoundTrip(request *http.Request) (*http.Response, error) {
	defer func() { _ = request.Body.Close() }()
	var body struct {
		Events []struct {
			ID    string
			Event struct {
				Message       *struct{ Text string }
				EventsSkipped *struct{}
			}
		}
	}
	if err := json.NewDecoder(request.Body).Decode(&body); err != nil {
		return nil, err
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range body.Events {
		if e.Event.Message != nil {
			r.noteOf[e.ID] = e.Event.Message.Text
		}
		if e.Event.EventsSkipped != nil {
			r.skips++
		}
	}
	return &http.Response{StatusCode: http.StatusNoContent, Body: http.NoBody}, nil
}

// subscribe opens the only subscription, which lasts until the end of the test.
func (r *disklessReaders) subscribe(p *disklessProcess) {
	t := p.chat.t
	r.route.Store(p)
	dial := func(ctx context.Context, addr string) (net.Conn, error) {
		return r.route.Load().cluster.Dialer("client")(ctx, addr)
	}
	c := must.Get(client.Dial(t.Context(), []string{p.Addr}, client.WithDialer(dial), client.WithToken(p.alice.Token())))
	events := must.Get(c.Subscribe(t.Context(), client.SubscribeOptions{}))

	var reading sync.WaitGroup
	reading.Go(func() {
		for e, err := range events.All(t.Context()) {
			r.mu.Lock()
			r.ended = err
			if e.Kind == client.MessageSent {
				r.subscribed = append(r.subscribed, e.Message.Text)
			}
			r.mu.Unlock()
		}
	})
	t.Cleanup(func() {
		reading.Wait()
		assert.NoError(t, c.Close())
	})
}

// expectHistory fails unless the subscription has received each note of the
// history once and in order, and the webhook each note with one ID.
func (r *disklessReaders) expectHistory(p *disklessProcess) {
	t := p.chat.t
	t.Helper()
	notes := must.Get(p.read(t.Context(), -1))
	slices.Reverse(notes)
	for end := time.Now().Add(2 * time.Minute); !r.haveReceived(len(notes)) && time.Now().Before(end); {
		time.Sleep(100 * time.Millisecond)
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	assert.NoError(t, r.ended)
	assert.Equal(t, notes, r.subscribed)
	assert.Equal(t, slices.Sorted(slices.Values(notes)), slices.Sorted(maps.Values(r.noteOf)))
	assert.Zero(t, r.skips)
}

func (r *disklessReaders) haveReceived(count int) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.subscribed) >= count && len(r.noteOf) >= count
}
