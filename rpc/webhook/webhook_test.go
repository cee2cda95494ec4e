package webhook

import (
	"bufio"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
	"google.golang.org/protobuf/types/known/timestamppb"

	"example.com/chat"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
	"example.com/chat/rpc/internal/sink"
)

const (
	testSecret = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"
	oldSecret  = "whsec_AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"
)

// These statuses stand for no response.
const (
	reset = -1
	hang  = -2
)

// received is an element as a receiver sees it.
type received struct {
	ID    string
	Event struct {
		Message struct{ RoomID, Sender, Text string }
	}
	Notify []string
	Probe  bool
}

// proxy is a receiver that rejects some requests.
type proxy struct {
	status func(body string) int // 0 accepts the request; see also reset and hang

	mu       sync.Mutex // guards the fields below
	messages []received // with duplicates
	sizes    []int      // of the accepted requests
}

func newProxy(status func(body string) int) *proxy { return &proxy{status: status} }

func (p *proxy) options() Options {
	return Options{URL: "http://receiver.example/?key=confidential", Secrets: []string{oldSecret, testSecret}, Transport: p}
}

func (p *proxy) sender() *sender { return must.Get(newSender(p.options())) }

// deliverAll delivers events that notify nobody.
func (s *sender) deliverAll(ctx context.Context, events []chat.Event) error {
	return s.deliver(ctx, events, func(chat.Event) ([]string, error) { return nil, nil })
}

func (p *proxy) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	body := must.Get(io.ReadAll(r.Body))
	switch status := p.status(string(body)); status {
	case 0:
	case reset:
		return nil, io.ErrUnexpectedEOF
	case hang:
		<-r.Context().Done()
		return nil, r.Context().Err()
	default:
		w.Header().Set("Location", "/")
		w.WriteHeader(status)
		return w.Result(), nil
	}

	must.Do(must.Get(standardwebhooks.NewWebhook(testSecret)).Verify(body, r.Header))
	var request struct{ Events []received }
	must.Do(json.Unmarshal(body, &request))

	p.mu.Lock()
	defer p.mu.Unlock()
	p.sizes = append(p.sizes, len(body))
	isIgnored := func(e received) bool { return e.Probe || e.Event.Message.Text == "" }
	p.messages = append(p.messages, slices.DeleteFunc(request.Events, isIgnored)...)
	return w.Result(), nil
}

// texts returns the texts of the received messages, deduplicated by their IDs.
func (p *proxy) texts() (texts []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	seen := map[string]bool{}
	for _, m := range p.messages {
		if !seen[m.ID] {
			seen[m.ID] = true
			texts = append(texts, m.Event.Message.Text)
		}
	}
	return texts
}

func withWebhook(options Options) chattest.Option {
	return chattest.WithOptions(func(_ int, o *chat.Options) {
		o.Sinks = map[string]chat.Sink{"webhook": must.Get(New(options))}
	})
}

// newEvent returns an event with a message.
func newEvent(sender, text string) chat.Event {
	cursor := rand.Text()
	message := &chatpb.Event_Message{Message: &chatpb.Message{Sender: sender, Text: text}}
	return chat.Event{
		Event: client.Event{
			Kind:    client.MessageSent,
			Time:    time.Now(),
			Cursor:  cursor,
			User:    sender,
			Message: client.Message{Sender: sender, Text: text},
		},
		Proto: &chatpb.Event{Cursor: cursor, Time: timestamppb.Now(), Kind: message},
	}
}

// A slow receiver misses nothing when the leader dies, and a reply with the ID
// of an event appears once.
func TestWebhook_Failover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProxy(func(string) int {
			time.Sleep(50 * time.Millisecond)
			return 0
		})
		c := chattest.New(t, 3, withWebhook(p.options()))
		ctx := t.Context()
		ann := c.Client("ann")
		_ = c.Client("sam")

		var want []string
		for i := range 40 {
			want = append(want, fmt.Sprint(i))
			if i == 20 {
				c.Leader().Kill()
			}
			must.Get(ann.Send(ctx, client.ToUser("sam"), client.Draft{Text: want[i]}))
		}
		c.Until("all events have arrived", func() bool { return len(p.texts()) == len(want) })
		assert.Equal(t, want, p.texts())

		p.mu.Lock()
		first := p.messages[0]
		p.mu.Unlock()
		assert.Equal(t, []string{"sam"}, first.Notify)
		for _, isRetry := range []bool{false, true} {
			reply := client.Draft{Text: "reply", OperationID: first.ID}
			receipt := must.Get(c.Leader().Admin().Post(ctx, client.ToRoom(first.Event.Message.RoomID), reply))
			assert.Equal(t, isRetry, receipt.Duplicate)
		}
	})
}

// A receiver needs 300 ms for each user, so even one full element is too much. It
// gets through an announcement, and only its first request times out.
func TestWebhook_SlowReceiver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var timeouts atomic.Int32
		p := newProxy(func(body string) int {
			var request struct{ Events []received }
			must.Do(json.Unmarshal([]byte(body), &request))
			var work time.Duration
			for _, e := range request.Events {
				work += time.Duration(len(e.Notify)) * 300 * time.Millisecond
			}

			if work >= requestTimeout {
				timeouts.Add(1)
				return hang
			}
			time.Sleep(work)
			return 0
		})
		c := chattest.New(t, 1, withWebhook(p.options()), chattest.WithOptions(func(_ int, o *chat.Options) {
			o.Authenticator = func(context.Context) (chat.Identity, error) { return chat.Identity{}, nil }
		}))

		room := admin.Room{Key: "news"}
		for i := range 300 {
			room.Members = append(room.Members, fmt.Sprintf("user%03d", i))
		}
		host := c.Leader().Admin()
		for part := range slices.Chunk(room.Members, 100) {
			must.Get(host.EnsureRoom(t.Context(), admin.Room{Key: room.Key, Members: part}))
		}
		must.Get(host.Post(t.Context(), client.ToKey("news"), client.Draft{Text: "news", MentionsEveryone: true}))
		must.Get(host.Post(t.Context(), client.ToKey("news"), client.Draft{Text: "later", Silent: true}))
		c.Until("both events have arrived", func() bool { return len(p.texts()) == 2 })

		var notified []string
		for _, m := range p.messages {
			notified = append(notified, m.Notify...)
		}
		assert.Equal(t, room.Members, slices.Sorted(slices.Values(notified)))
		assert.Equal(t, 1, timeouts.Load())
	})
}

// A gateway gives up after five seconds, which is enough for ten users. An
// announcement must reach all its users.
func TestDeliver_SlowGateway(t *testing.T) {
	notify := notifyUsers(200)

	for _, status := range []int{502, 504, reset} {
		synctest.Test(t, func(t *testing.T) {
			requests := 0
			p := newProxy(func(body string) int {
				requests++
				work := time.Duration(strings.Count(body, `"user`)) * time.Second / 2
				if work > 5*time.Second {
					time.Sleep(5 * time.Second)
					return status
				}
				time.Sleep(work)
				return 0
			})
			events := []chat.Event{newEvent("ann", "news")}

			for s := p.sender(); s.deliver(t.Context(), events, notify) != nil && requests < 200; {
				time.Sleep(time.Second)
			}
			assert.True(t, requests < 200, "%d: too many requests", status)
			assert.Equal(t, 200, p.countNotified(), "%d", status)
		})
	}
}

// notifyUsers gives each event the users user0, user1 and so on.
func notifyUsers(n int) func(chat.Event) ([]string, error) {
	return func(chat.Event) (users []string, _ error) {
		for i := range n {
			users = append(users, fmt.Sprint("user", i))
		}
		return users, nil
	}
}

// countNotified returns the number of different users in the accepted requests.
func (p *proxy) countNotified() int {
	notified := map[string]bool{}
	for _, m := range p.messages {
		for _, user := range m.Notify {
			notified[user] = true
		}
	}
	return len(notified)
}

// A receiver rejects some users of an announcement. That is not a reason to
// skip the other users, also if a timeout has made the requests small.
func TestDeliver_RejectedUsers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		unknown := regexp.MustCompile(`"user\d"`)
		p := newProxy(func(body string) int {
			time.Sleep(time.Second)
			if unknown.MatchString(body) {
				return http.StatusUnprocessableEntity
			}
			return 0
		})
		s := p.sender()
		s.users = sink.NewBatchSize(2, requestTimeout)
		events := []chat.Event{newEvent("ann", "news")}

		for calls := 0; s.deliver(t.Context(), events, notifyUsers(200)) != nil; calls++ {
			assert.True(t, calls < 20, "the delivery makes no progress")
		}
		assert.Equal(t, 190, p.countNotified())
	})
}

// Failed probes do not count as progress. If each element of a large poison
// event were one, the node would cancel each call before it reaches the good
// event.
func TestDeliver_FewProbesOfOneEvent(t *testing.T) {
	failures := 0
	p := newProxy(func(body string) int {
		if !strings.Contains(body, "poison") {
			return http.StatusTooManyRequests // ends the call at the good event
		}
		failures++
		return http.StatusBadRequest
	})
	s := p.sender()
	s.users = sink.NewBatchSize(1, requestTimeout)
	events := []chat.Event{newEvent("eve", "poison"), newEvent("ann", "news")}

	assert.Error(t, s.deliver(t.Context(), events, notifyUsers(5000)))
	assert.True(t, failures <= confirmations, "%d requests", failures)
}

// A message can be deleted during a long announcement. So a call ends after a
// minute, and the remaining users get the event as it is then.
func TestDeliver_ReadsAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProxy(func(string) int {
			time.Sleep(10 * time.Second)
			return 0
		})
		s := p.sender()
		s.users = sink.NewBatchSize(1, requestTimeout)
		events := []chat.Event{newEvent("ann", "secret")}
		assert.IsError(t, s.deliver(t.Context(), events, notifyUsers(10)), sink.ErrReadAgain)

		events[0].Proto.GetMessage().Text = "edited"
		assert.NoError(t, s.deliver(t.Context(), events, notifyUsers(10)))
		assert.Equal(t, 10, len(p.messages))
		assert.Equal(t, "edited", p.messages[6].Event.Message.Text)
	})
}

// New events do not shorten the backoff for a receiver that is down.
func TestWebhook_Backoff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var requests atomic.Int32
		p := newProxy(func(string) int {
			requests.Add(1)
			return http.StatusTooManyRequests
		})
		ann := chattest.New(t, 1, withWebhook(p.options())).Client("ann")
		for range 60 {
			must.Get(ann.Send(t.Context(), client.ToUser("ann"), client.Draft{Text: "hi"}))
			time.Sleep(time.Second)
		}
		assert.True(t, requests.Load() < 15, "%d requests", requests.Load())
	})
}

func TestDeliver_Batches(t *testing.T) {
	p := newProxy(func(string) int { return 0 })
	events := []chat.Event{{Event: client.Event{Kind: client.MarkerMoved}}, {Event: client.Event{Kind: client.BlocksChanged}}}
	for range 100 {
		events = append(events, newEvent("ann", strings.Repeat("<", 1000)))
	}
	var users []string
	for i := range 250 {
		users = append(users, fmt.Sprint(i))
	}

	assert.NoError(t, p.sender().deliver(t.Context(), events, func(e chat.Event) ([]string, error) {
		if e.Cursor == events[2].Cursor {
			return slices.Clone(users), nil
		}
		return nil, nil
	}))
	assert.Equal(t, 100, len(p.texts()))
	assert.Equal(t, 2, len(p.sizes))
	assert.True(t, p.sizes[0] <= maxBodyBytes)
	for i, part := range [][]string{users[:100], users[100:200], users[200:]} {
		assert.Equal(t, part, p.messages[i].Notify)
		assert.Equal(t, p.messages[0].ID, p.messages[i].ID)
	}
}

// A receiver that fails for all events loses none, however old they are.
func TestDeliver_Fails(t *testing.T) {
	for _, status := range []int{302, 401, 404, 500, reset, hang} {
		synctest.Test(t, func(t *testing.T) {
			events := []chat.Event{newEvent("ann", "a"), newEvent("ann", "b")}
			time.Sleep(time.Hour)
			err := newProxy(func(string) int { return status }).sender().deliverAll(t.Context(), events)
			assert.Error(t, err)
			assert.NotContains(t, err.Error(), "confidential")
		})
	}
}

// A receiver can neither hold a request, nor write into the log.
func TestDeliver_HostileResponse(t *testing.T) {
	long := strings.Repeat("x", 1<<20)
	for _, head := range []string{"HTTP/1.1 101 OK\r\nConnection: Upgrade\r\nUpgrade: x", "HTTP/1.1 500 \x1b" + long, long} {
		synctest.Test(t, func(t *testing.T) {
			o := newProxy(nil).options()
			o.URL = "http://receiver"
			o.Transport = &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) {
				node, receiver := net.Pipe()
				go func() {
					_, _ = io.ReadAll(must.Get(http.ReadRequest(bufio.NewReader(receiver))).Body)
					_, _ = io.WriteString(receiver, head+"\r\n\r\n")
				}()
				return node, nil
			}}

			err := must.Get(newSender(o)).deliverAll(t.Context(), []chat.Event{newEvent("ann", "a")})
			assert.True(t, err != nil && len(err.Error()) < 1000 && !strings.Contains(err.Error(), "\x1b"), "%.100v", err)
		})
	}
}

// A receiver rejects everything, also across a failover. Afterwards it gets all
// events in order, except for several in a row that are too large.
func TestDeliver_PoisonEvents(t *testing.T) {
	heavy.OrRace(t)
	synctest.Test(t, func(t *testing.T) {
		repair := time.Now().Add(10 * time.Second)
		p := newProxy(func(body string) int {
			if len(body) > 10_000 || time.Now().Before(repair) {
				return http.StatusRequestEntityTooLarge
			}
			return 0
		})
		core, logs := observer.New(zap.WarnLevel)
		options := p.options()
		options.Logger = zap.New(core)
		c := chattest.New(t, 3, withWebhook(options))

		eve := c.Client("eve")
		large := strings.Repeat("x", 10_000)
		for _, text := range []string{"first", large, large, large, "last"} {
			must.Get(eve.Send(t.Context(), client.ToUser("eve"), client.Draft{Text: text}))
		}
		time.Sleep(2 * time.Second)
		c.Leader().Kill()
		time.Sleep(40 * time.Second)

		assert.Equal(t, []string{"first", "last"}, p.texts())
		assert.Equal(t, 3, logs.Len())
		assert.NotContains(t, fmt.Sprint(logs.All()), "xxx")
	})
}

// An event that is not at fault is either accepted, or fails and is retried.
func TestDeliver_LosesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		events := []chat.Event{
			newEvent("alice", "first"+strings.Repeat("x", 200)),
			{Proto: &chatpb.Event{Cursor: "other", Time: timestamppb.Now()}},
			newEvent("alice", strings.Repeat("x", 200)),
		}
		events[0].Time = time.Time{} // after a long outage

		check := func(name string, status int, fails func(request int, body string) bool) {
			for n := range events {
				requests := 0
				accepted := false
				p := newProxy(func(body string) int {
					requests++
					if fails(requests, body) {
						return status
					}
					accepted = accepted || strings.Contains(body, "first")
					return 0
				})
				if err := p.sender().deliverAll(t.Context(), events[:n+1]); err == nil && !accepted {
					t.Errorf("%s with %d: the first of %d events is lost", name, status, n+1)
				}
			}
		}

		for _, status := range []int{400, 401, 413, 500, reset} {
			check("tiny size limit", status, func(_ int, body string) bool { return len(body) > 250 })
			check("only other kinds work", status, func(_ int, body string) bool { return strings.Contains(body, "text") })
			for n := 1; n < 25; n++ {
				check("recovery", status, func(i int, _ string) bool { return i <= n })
				check("one good instance", status, func(i int, _ string) bool { return i%n != 0 })
			}
		}
		check("rate limit", 429, func(_ int, body string) bool { return strings.Contains(body, "first") })
	})
}

// The poison events of a batch share their probes, and a slow receiver still
// makes progress in each call.
func TestDeliver_Flood(t *testing.T) {
	for latency, maxRequests := range map[time.Duration]int{50 * time.Millisecond: 850, 200 * time.Millisecond: 1500} {
		synctest.Test(t, func(t *testing.T) {
			var events []chat.Event
			for range 255 {
				events = append(events, newEvent("eve", "poison"))
			}
			events = slices.Insert(events, 100, newEvent("ann", "hi"))
			events = append(events, newEvent("ann", "bye"))

			requests := 0
			var deadline time.Time
			p := newProxy(func(body string) int {
				requests++
				time.Sleep(latency)
				switch {
				case time.Now().After(deadline):
					return http.StatusTooManyRequests
				case strings.Contains(body, "poison"):
					return http.StatusForbidden
				}
				return 0
			})

			s := p.sender()
			for isDone := false; !isDone; {
				deadline = time.Now().Add(time.Minute)
				ctx, cancel := context.WithDeadline(t.Context(), deadline)
				isDone = s.deliverAll(ctx, events) == nil
				cancel()
				assert.True(t, requests <= maxRequests, "%d requests at %v", requests, latency)
			}
			assert.Equal(t, []string{"hi", "bye"}, p.texts())
			assert.True(t, len(p.messages) < requests/9, "%d copies at %v", len(p.messages), latency)
		})
	}
}

// Events between poison events survive an outage at any moment, and broken
// instances behind a load balancer.
func TestDeliver_FaultDuringFlood(t *testing.T) {
	heavy.OrRace(t)
	synctest.Test(t, func(t *testing.T) {
		var events []chat.Event
		for _, text := range []string{"poison", "a", "poison", "b", "poison", "c"} {
			events = append(events, newEvent("eve", text))
		}

		check := func(name string, fails func(request int) bool) {
			requests := 0
			p := newProxy(func(body string) int {
				requests++
				if (requests < 200 && fails(requests)) || strings.Contains(body, "poison") {
					return http.StatusForbidden
				}
				return 0
			})
			for s := p.sender(); s.deliverAll(t.Context(), events) != nil; {
				assert.True(t, requests < 400, "%s: no progress", name)
			}
			assert.Equal(t, []string{"a", "b", "c"}, slices.Sorted(slices.Values(p.texts())), name)
		}

		random := randomized.Rand(t)
		for start := range 40 {
			for _, length := range []int{3, 8, 200} {
				check(fmt.Sprint("outage ", start, length), func(i int) bool { return start <= i && i < start+length })
			}
			check("broken instances", func(int) bool { return random.IntN(5) <= start%4 })
		}
	})
}

// A good event follows poison of the same user, and meets a broken instance ten
// times in a row, while each probe meets a working one.
func TestDeliver_UnluckyEventAfterPoison(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		check := func(name string, status int, earlier ...chat.Event) {
			failures := map[string]int{"earlier": 1, "unlucky": 10}
			p := newProxy(func(body string) int {
				if strings.Contains(body, "poison") {
					return http.StatusForbidden
				}
				for text, left := range failures {
					if left > 0 && strings.Contains(body, text) {
						failures[text]--
						return status
					}
				}
				return 0
			})

			s := p.sender()
			must.Do(s.deliverAll(t.Context(), earlier))
			must.Do(s.deliverAll(t.Context(), []chat.Event{newEvent("eve", "poison"), newEvent("ann", "hi"), newEvent("eve", "unlucky")}))
			if !slices.Contains(p.texts(), "unlucky") {
				t.Errorf("%s: the event is lost", name)
			}
		}

		check("other status", http.StatusBadRequest)
		check("known fault", http.StatusForbidden, newEvent("ann", "earlier"))
	})
}

// A receiver is too slow for a whole batch, and rejects a user's event and also
// its stub. So each call fails, unless it knows the progress of earlier calls.
func TestDeliver_PoisonBeforeBacklog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProxy(func(body string) int {
			if strings.Contains(body, "poison") {
				return http.StatusBadRequest
			} else if strings.Contains(body, "slow") {
				return hang
			}
			return 0
		})
		s := p.sender()
		events := []chat.Event{newEvent("poison", "hi"), newEvent("alice", "hi"), newEvent("alice", "slow")}

		if s.deliverAll(t.Context(), events) == nil {
			t.Fatal("the batch has succeeded")
		}

		// After a failure, the node continues with single events.
		for i := range 2 {
			if err := s.deliverAll(t.Context(), events[i:i+1]); err != nil {
				t.Errorf("event %d: %v", i, err)
			}
		}
	})
}

// A receiver whose mail server is down fails only if it has somebody to notify.
// Neither the other events nor a stub may count as proof of poison.
func TestDeliver_NotificationsFail(t *testing.T) {
	for _, status := range []int{500, reset, hang} {
		synctest.Test(t, func(t *testing.T) {
			p := newProxy(func(body string) int {
				if strings.Contains(body, `"notify":["sam"]`) {
					return status
				}
				return 0
			})
			events := []chat.Event{newEvent("ann", "unread"), newEvent("ann", "read")}
			time.Sleep(time.Hour)

			assert.Error(t, p.sender().deliver(t.Context(), events, func(e chat.Event) ([]string, error) {
				if e.Cursor == events[0].Cursor {
					return []string{"sam"}, nil
				}
				return nil, nil
			}))
		})
	}
}

// An event for so many users that it needs several calls names each user once.
func TestDeliver_ManyUsers(t *testing.T) {
	var users, notified []string
	for i := range 5000 {
		users = append(users, fmt.Sprint(i))
	}
	requests := 0
	p := newProxy(func(string) int {
		requests++
		if requests%5 == 0 {
			return http.StatusTooManyRequests
		}
		return 0
	})
	s := p.sender()
	events := []chat.Event{newEvent("ann", strings.Repeat("x", 16_000))}

	for s.deliver(t.Context(), events, func(chat.Event) ([]string, error) { return slices.Clone(users), nil }) != nil {
		assert.True(t, requests < 100, "the delivery makes no progress")
	}
	for _, m := range p.messages {
		notified = append(notified, m.Notify...)
	}
	assert.Equal(t, users, notified)
}

func TestNew_InvalidOptions(t *testing.T) {
	for want, o := range map[string]Options{
		"want a URL":          {URL: "shop.example/confidential", Secrets: []string{testSecret}},
		"want Secrets":        {URL: "https://shop.example"},
		"secret 2 of Secrets": {URL: "https://shop.example", Secrets: []string{testSecret, "whsec_c2hvcnQ="}},
	} {
		_, err := New(o)
		assert.Error(t, err)
		assert.Contains(t, err.Error(), want)
	}
}

// BenchmarkBacklog measures how fast a node delivers the messages that have
// waited for a receiver which needs 50 ms for each request.
func BenchmarkBacklog(b *testing.B) {
	const messages = 5000
	for b.Loop() {
		start := make(chan struct{})
		p := newProxy(func(string) int {
			<-start
			time.Sleep(50 * time.Millisecond)
			return 0
		})
		c := chattest.New(b, 1, withWebhook(p.options()))
		c.Client("ann")
		host := c.Leader().Admin()
		room := must.Get(host.EnsureRoom(b.Context(), admin.Room{Key: "order:1", Members: []string{"ann"}}))

		var senders sync.WaitGroup
		for range 100 {
			senders.Go(func() {
				for range messages / 100 {
					must.Get(host.Post(b.Context(), client.ToRoom(room.ID), client.Draft{Text: strings.Repeat("x", 100)}))
				}
			})
		}
		senders.Wait()

		close(start)
		elapsed := c.Until("all events have arrived", func() bool { return len(p.texts()) == messages })
		b.ReportMetric(messages/elapsed.Seconds(), "events/s")
	}
}
