package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"example.com/chat"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

const testURL = "http://receiver.example"

var testSecret, _ = standardwebhooks.NewWebhook("whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw")

// These statuses stand for no response.
const reset, hang = -1, -2

// proxy stands before a receiver, and rejects some requests.
type proxy struct {
	mu     sync.Mutex            // guards the fields below
	status func(body string) int // 0 passes the request on; see also reset and hang
	texts  []string              // of the received messages, each once
}

func newProxy(t *testing.T, status func(body string) int) *proxy {
	p := &proxy{status: status}
	httpClient.Transport = p
	t.Cleanup(func() { httpClient.Transport = nil })
	return p
}

func (p *proxy) RoundTrip(r *http.Request) (*http.Response, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	w := httptest.NewRecorder()
	body, _ := io.ReadAll(r.Body) // from memory
	r.Body = io.NopCloser(bytes.NewReader(body))
	switch status := p.status(string(body)); status {
	case 0:
	case reset:
		return nil, io.ErrUnexpectedEOF
	case hang:
		<-r.Context().Done()
		return nil, r.Context().Err()
	default:
		w.WriteHeader(status)
		return w.Result(), nil
	}
	newReceiver(testSecret, func(e client.Event) error {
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
		p := newProxy(t, func(body string) int {
			if len(body) > 10_000 || time.Now().Before(repair) {
				return http.StatusRequestEntityTooLarge
			}
			return 0
		})
		c := chattest.New(t, 3, chattest.WithOptions(func(_ int, o *chat.Options) {
			o.Sinks = map[string]chat.Sink{"webhook": {Deliver: newSender(testURL, testSecret).deliver}}
		}))
		eve, large := c.Client("eve"), strings.Repeat("x", 10_000)
		for _, text := range []string{"first", large, large, large, "last"} {
			if _, err := eve.Send(t.Context(), client.ToUser("eve"), client.Draft{Text: text}); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(2 * time.Second)
		c.Leader().Kill()
		time.Sleep(40 * time.Second)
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

// newEvent returns an event with a message.
func newEvent(sender, text string) chat.Event {
	cursor := rand.Text()
	return chat.Event{
		Event: client.Event{Kind: client.MessageSent, Time: time.Now(), Cursor: cursor},
		Proto: &chatpb.Event{Cursor: cursor, Kind: &chatpb.Event_Message{Message: &chatpb.Message{Sender: sender, Text: text}}},
	}
}

// However a poison event fails, it blocks others only for the grace period.
func TestDeliver_AnyFailure(t *testing.T) {
	defer log.SetOutput(log.Writer())
	log.SetOutput(io.Discard)
	for _, status := range []int{400, 500, 503, reset, hang} {
		synctest.Test(t, func(t *testing.T) {
			newProxy(t, func(body string) int {
				if strings.Contains(body, "poison") || !strings.Contains(body, "text") {
					return status
				}
				return 0
			})
			good, bad := newEvent("alice", "hi"), newEvent("eve", "poison")
			cases := map[string][]chat.Event{
				"content": {bad, good}, "last event": {bad}, "sender": {newEvent("poison", "hi"), good},
			}
			if status != hang {
				for range 20 {
					cases["flood"] = append(cases["flood"], newEvent("eve", "poison"))
				}
			}
			if err := newSender(testURL, testSecret).deliver(t.Context(), nil, cases["content"]); (err == nil) != (status == 400) {
				t.Errorf("%d during the grace period: got %v", status, err)
			}
			time.Sleep(gracePeriod + time.Second)
			for name, events := range cases {
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				if err := newSender(testURL, testSecret).deliver(ctx, nil, events); err != nil {
					t.Errorf("%s with %d: %v", name, status, err)
				}
				cancel()
			}
		})
	}
}

// An event that is not at fault is either accepted, or fails and is retried.
func TestDeliver_LosesNothing(t *testing.T) {
	events := []chat.Event{
		newEvent("alice", "first"+strings.Repeat("x", 200)), {Proto: &chatpb.Event{Cursor: "other"}},
		newEvent("alice", strings.Repeat("x", 200)),
	}
	events[0].Time = time.Time{} // after a long outage
	check := func(name string, status int, fails func(request int, body string) bool) {
		for n := range events {
			requests, accepted := 0, false
			newProxy(t, func(body string) int {
				if requests++; fails(requests, body) {
					return status
				}
				accepted = accepted || strings.Contains(body, "first")
				return 0
			})
			if newSender(testURL, testSecret).deliver(t.Context(), nil, events[:n+1]) == nil && !accepted {
				t.Errorf("%s with %d: the first of %d events is lost", name, status, n+1)
			}
		}
	}
	for _, status := range []int{400, 401, 413, 500, reset} {
		check("tiny size limit", status, func(_ int, body string) bool { return len(body) > 150 })
		check("only other kinds work", status, func(_ int, body string) bool { return strings.Contains(body, "text") })
		for n := 1; n < 25; n++ {
			check("recovery", status, func(i int, _ string) bool { return i <= n })
			check("one good instance", status, func(i int, _ string) bool { return i%n != 0 })
		}
	}
	check("rate limit", 429, func(_ int, body string) bool { return strings.Contains(body, "first") })
}

// A receiver is too slow for a whole batch, and rejects a user's event and also
// its stub. So each call fails, unless it knows the progress of earlier calls.
func TestDeliver_PoisonBeforeBacklog(t *testing.T) {
	defer log.SetOutput(log.Writer())
	log.SetOutput(io.Discard)
	synctest.Test(t, func(t *testing.T) {
		newProxy(t, func(body string) int {
			if strings.Contains(body, "poison") {
				return http.StatusBadRequest
			} else if strings.Contains(body, "slow") {
				return hang
			}
			return 0
		})
		s := newSender(testURL, testSecret)
		events := []chat.Event{newEvent("poison", "hi"), newEvent("alice", "hi"), newEvent("alice", "slow")}
		if s.deliver(t.Context(), nil, events) == nil {
			t.Fatal("the batch has succeeded")
		}
		// After a failure, the node continues with single events.
		for i := range 2 {
			if err := s.deliver(t.Context(), nil, events[i:i+1]); err != nil {
				t.Errorf("event %d: %v", i, err)
			}
		}
	})
}

// A receiver whose database is down still accepts the messages that it ignores.
// They must not count as proof that the other messages are poison.
func TestDeliver_PartialOutage(t *testing.T) {
	server := httptest.NewServer(newReceiver(testSecret, func(e client.Event) error {
		if e.Message.Text == "/order" {
			return io.ErrClosedPipe
		}
		return nil
	}))
	defer server.Close()
	events := []chat.Event{newEvent("alice", "/order"), newEvent("alice", "hi")}
	events[0].Time = time.Now().Add(-time.Hour)
	if newSender(server.URL, testSecret).deliver(t.Context(), nil, events) == nil {
		t.Error("the order is lost")
	}
}
