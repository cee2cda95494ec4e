package main

import (
	"bytes"
	"log"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"example.com/chat"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

var testSender = sender{"http://receiver.example", []byte("secret")}

// proxy stands before a receiver, and rejects some requests.
type proxy struct {
	mu     sync.Mutex            // guards the fields below
	status func(bytes int64) int // 0 passes the request on
	texts  []string              // of the received messages, each once
}

func newProxy(t *testing.T, status func(bytes int64) int) *proxy {
	p := &proxy{status: status}
	httpClient.Transport = p
	t.Cleanup(func() { httpClient.Transport = nil })
	return p
}

func (p *proxy) RoundTrip(r *http.Request) (*http.Response, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	w := httptest.NewRecorder()
	if status := p.status(r.ContentLength); status != 0 {
		w.WriteHeader(status)
		return w.Result(), nil
	}
	newReceiver(testSender.secret, func(e client.Event) error {
		if e.Kind == client.MessageSent && !slices.Contains(p.texts, e.Message.Text) {
			p.texts = append(p.texts, e.Message.Text)
		}
		return nil
	})(w, r)
	return w.Result(), nil
}

// A receiver rejects everything, also across a failover. Afterwards it gets all
// events in order, except for several in a row that are too large.
func TestDeliver_PoisonEvents(t *testing.T) {
	var logged bytes.Buffer
	defer log.SetOutput(log.Writer())
	log.SetOutput(&logged)
	synctest.Test(t, func(t *testing.T) {
		repair := time.Now().Add(10 * time.Second)
		p := newProxy(t, func(size int64) int {
			if size > 10_000 || time.Now().Before(repair) {
				return http.StatusRequestEntityTooLarge
			}
			return 0
		})
		c := chattest.New(t, 3, chattest.WithOptions(func(_ int, o *chat.Options) {
			o.Sinks = map[string]chat.Sink{"webhook": {Deliver: testSender.deliver}}
		}))
		eve, large := c.Client("eve"), strings.Repeat("x", 10_000)
		for _, text := range []string{"first", large, large, large, "last"} {
			if _, err := eve.Send(t.Context(), client.ToUser("eve"), client.Draft{Text: text}); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(2 * time.Second)
		c.Leader().Kill()
		time.Sleep(20 * time.Second)
		p.mu.Lock()
		defer p.mu.Unlock()
		if want := []string{"first", "last"}; !slices.Equal(p.texts, want) {
			t.Errorf("got %.20q, want %q", p.texts, want)
		}
	})
	if got := logged.String(); strings.Count(got, "skipped an event") != 3 || strings.Contains(got, "xxx") {
		t.Errorf("got the log %s, want three lines without texts", got)
	}
}

// An event that is not at fault is either accepted, or fails and is retried.
func TestDeliver_LosesNothing(t *testing.T) {
	events := []chat.Event{{Proto: &chatpb.Event{Cursor: strings.Repeat("1", 300)}}}
	check := func(name string, status int, fails func(request int, size int64) bool) {
		requests, accepted := 0, false
		newProxy(t, func(size int64) int {
			if requests++; fails(requests, size) {
				return status
			}
			accepted = accepted || size != pingBytes
			return 0
		})
		if testSender.deliver(t.Context(), nil, events) == nil && !accepted {
			t.Errorf("%s with %d: the event is lost", name, status)
		}
	}
	for _, status := range []int{400, 401, 403, 404, 410, 413, 422} {
		check("tiny size limit", status, func(_ int, size int64) bool { return size > 100 })
		for n := 1; n < 15; n++ {
			check("recovery", status, func(i int, _ int64) bool { return i <= n })
			check("one good instance", status, func(i int, _ int64) bool { return i%n != 0 })
		}
	}
	for _, status := range []int{408, 429, 500, 503} {
		check("only pings work", status, func(_ int, size int64) bool { return size != pingBytes })
	}
}
