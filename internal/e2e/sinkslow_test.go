package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"golang.org/x/time/rate"

	"example.com/chat"
	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// addGuideSink has the first block of Go in events.md.
func addGuideSink(options *chat.Options, mailed *mailTable, sendMail func(context.Context, string, chat.Event) error) {
	// mailed is a table in your database, which all nodes share.
	mailOnce := func(ctx context.Context, e chat.Event, user string) error {
		if done, err := mailed.Has(ctx, e.Cursor, user); done || err != nil {
			return err
		}
		if err := sendMail(ctx, user, e); err != nil { // must return nil for a bad address
			return err
		}
		return mailed.Add(ctx, e.Cursor, user)
	}

	deliver := func(ctx context.Context, node *chat.Node, events []chat.Event) error {
		for _, e := range events {
			// Users get ShowNotification if they have not read it, and want to know.
			for r, err := range node.Recipients(ctx, e) {
				if r.Action == chat.ShowNotification {
					err = mailOnce(ctx, e, r.User)
				}
				if err != nil {
					return err
				}
			}
		}
		return nil
	}
	options.Sinks = map[string]chat.Sink{"mail": {Deliver: deliver, Delay: 5 * time.Minute}}
}

// TestSink_GuideIsTested expects that addGuideSink has the code of the guide.
func TestSink_GuideIsTested(t *testing.T) {
	read := func(name string) string {
		return strings.Join(strings.Fields(string(must.Get(os.ReadFile(name)))), " ")
	}
	_, code, found := strings.Cut(read("../../examples/docs/howto/events.md"), "```go")
	code, _, _ = strings.Cut(code, "```")
	assert.True(t, found)
	assert.Contains(t, read("sinkslow_test.go"), "{"+code+"}")
}

// mailTable stands for the database of an application.
type mailTable struct{ rows sync.Map }

func (m *mailTable) Has(ctx context.Context, cursor, user string) (bool, error) {
	_, ok := m.rows.Load([2]string{cursor, user})
	return ok, ctx.Err()
}

func (m *mailTable) Add(_ context.Context, cursor, user string) error {
	m.rows.Store([2]string{cursor, user}, true)
	return nil
}

// mailServer needs some time for each email, and rejects those above its rate.
type mailServer struct {
	latency time.Duration
	limiter *rate.Limiter

	users                      sync.Map
	emails, copies, rejections atomic.Int32
}

func (s *mailServer) send(ctx context.Context, user string, _ chat.Event) error {
	if !wait.Sleep(ctx, s.latency) || !s.limiter.Allow() {
		s.rejections.Add(1)
		return errors.New("451 try again later")
	}

	if _, isCopy := s.users.LoadOrStore(user, true); isCopy {
		s.copies.Add(1)
	}
	s.emails.Add(1)
	return nil
}

// TestSink_Announcement lets the sink of the guide mail 300 members of a room, and
// then a user in another room. Each must get one email.
func TestSink_Announcement(t *testing.T) {
	heavy.OrRace(t)
	for name, tt := range map[string]struct {
		latency time.Duration
		limit   rate.Limit
		nodes   int
	}{
		"slow server":             {300 * time.Millisecond, rate.Inf, 1},
		"rate limit and failover": {time.Millisecond, 10, 3},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var mailed mailTable
				server := &mailServer{latency: tt.latency, limiter: rate.NewLimiter(tt.limit, 10)}
				c := chattest.New(t, tt.nodes, chattest.WithOptions(func(_ int, o *chat.Options) {
					addGuideSink(o, &mailed, server.send)
					o.Sinks["mail"] = chat.Sink{Deliver: o.Sinks["mail"].Deliver, Delay: time.Second}
					o.Authenticator = func(context.Context) (chat.Identity, error) { return chat.Identity{}, nil }
				}))
				announce(t, c, "news", 300)
				announce(t, c, "later", 1)

				if tt.nodes > 1 {
					c.Until("some emails are sent", func() bool { return server.emails.Load() >= 100 })
					c.Leader().Kill()
				}
				c.Until("all emails are sent", func() bool { return server.emails.Load() >= 301 })
				time.Sleep(5 * time.Second)
				assert.Zero(t, server.copies.Load())
				assert.Equal(t, tt.limit != rate.Inf, server.rejections.Load() > 0)
			})
		})
	}
}

// announce mentions everyone in a new room with new members.
func announce(t *testing.T, c *chattest.Cluster, key string, members int) {
	room := admin.Room{Key: key}
	for i := range members {
		room.Members = append(room.Members, fmt.Sprint(key, i))
	}
	host := c.Leader().Admin()
	for part := range slices.Chunk(room.Members, 100) {
		must.Get(host.EnsureRoom(t.Context(), admin.Room{Key: room.Key, Members: part}))
	}
	must.Get(host.Post(t.Context(), client.ToKey(key), client.Draft{Text: "news", MentionsEveryone: true}))
}

// TestSink_Backlog has a sink that needs two seconds for an event, and reports no
// progress. Only its first large batch may time out.
func TestSink_Backlog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s testSink
		var timeouts atomic.Int32
		deliver := func(ctx context.Context, _ *chat.Node, events []chat.Event) error {
			if !wait.Sleep(ctx, time.Duration(len(events))*2*time.Second) {
				timeouts.Add(1)
				return ctx.Err()
			}
			return s.deliver(ctx, nil, events)
		}
		c := chattest.New(t, 1, withSinks(map[string]chat.Sink{"slow": {Deliver: deliver}}))

		alice := c.Client("alice")
		var want []string
		for i := range 70 {
			want = append(want, fmt.Sprint(i))
			sendNote(t, alice, want[i])
		}
		s.expect(t, c, want...)
		assert.Equal(t, 1, timeouts.Load())
	})
}

// TestSink_LongCallEnds checks what ends a call that has made progress for more than
// a minute, and how soon.
func TestSink_LongCallEnds(t *testing.T) {
	heavy.OrRace(t)
	synctest.Test(t, func(t *testing.T) {
		var hangs atomic.Bool
		ended := make(chan error, 10)
		deliver := func(ctx context.Context, _ *chat.Node, _ []chat.Event) error {
			for wait.Sleep(ctx, time.Second) {
				if !hangs.Load() {
					chat.ReportProgress(ctx)
				}
			}
			ended <- context.Cause(ctx)
			return ctx.Err()
		}
		c := chattest.New(t, 2, withSinks(map[string]chat.Sink{"long": {Deliver: deliver}}))
		sendNote(t, c.Client("alice"), "hello")

		expectEnd := func(limit time.Duration, want error, cause func()) {
			time.Sleep(65 * time.Second)
			assert.Zero(t, len(ended))
			expectWithin(t, limit, func() {
				cause()
				assert.IsError(t, <-ended, want)
			})
		}
		expectEnd(61*time.Second, context.DeadlineExceeded, func() { hangs.Store(true) })
		waitForSinkFinding(c, "SINK_FAILS", "no progress for a minute")
		hangs.Store(false)

		expectEnd(time.Second, context.Canceled, func() { must.Do(c.Leader().Admin().TransferLeadership(t.Context(), "")) })
		expectEnd(time.Second, context.Canceled, func() { must.Do(c.Leader().Drain(t.Context())) })
	})
}
