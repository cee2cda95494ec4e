package e2e

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/mirrortest"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// newBotRoom returns a cluster with a room of alice and a bot, the client of
// the bot, and the ID of the room.
func newBotRoom(t *testing.T, nodes int) (c *chattest.Cluster, bot *client.Client, room string) {
	c = newHostCluster(t, nodes)
	host := c.Leader().Admin()
	room = must.Get(host.EnsureRoom(t.Context(), admin.Room{Key: "help", Members: []string{"alice", "bot"}})).ID
	must.Get(host.UpdateAccount(t.Context(),
		&adminpb.UpdateAccountRequest{User: "bot", Kind: chatpb.AccountKind_ACCOUNT_KIND_BOT}))
	return c, c.Client("bot", c.Leader()), room
}

// followMessage applies the waiting events of a subscription to m, without
// reading the message again. It returns the cursor of the last event.
func followMessage(t *testing.T, s *client.Subscription, m *client.Message) (cursor string) {
	t.Helper()
	for _, e := range takeEvents(t, s) {
		before := m.Text
		cursor = e.Cursor
		switch e.Kind {
		case client.MessageSent, client.MessageChanged:
			*m = e.Message
		case client.MessageAppended:
			if !m.Append(e.Appended) {
				t.Errorf("the append at %d leaves a gap after %d bytes", e.Appended.Offset, len(m.Text))
			}
		}
		if !strings.HasPrefix(m.Text, before) {
			t.Errorf("%v has replaced %q with %q", e.Kind, before, m.Text)
		}
	}
	return cursor
}

// TestStream_Failover kills the node of a reader and then the leader during an
// answer whose writes end within characters. A live, a resumed and a late
// reader must have exactly the written text, before and after its end.
func TestStream_Failover(t *testing.T) {
	heavy.Only(t)
	synctest.Test(t, func(t *testing.T) {
		c, bot, room := newBotRoom(t, 3)
		ctx := t.Context()
		readerNode := c.Others(c.Leader())[0]
		alice := c.Client("alice", readerNode)
		live := must.Get(alice.Subscribe(ctx, client.SubscribeOptions{}))
		away := must.Get(alice.Subscribe(ctx, client.SubscribeOptions{}))
		var liveCopy, resumedCopy client.Message

		w := bot.Stream(ctx, client.ToRoom(room), client.Draft{Choices: []string{"Thanks"}})
		want := ""
		write := func(name string, meanwhile func()) {
			text := strings.Repeat(name+" grüßt 世界 🚀 ", 8)
			done := make(chan struct{})
			want += text
			go func() {
				defer close(done)
				for piece := range slices.Chunk([]byte(text), 5) {
					must.Get(w.Write(piece))
					time.Sleep(20 * time.Millisecond)
				}
			}()
			time.Sleep(202 * time.Millisecond) // an append is on its way
			meanwhile()
			<-done
		}

		write("first", func() {})
		cursor := followMessage(t, away, &resumedCopy)
		must.Do(away.Close())
		write("second", readerNode.Kill)
		readerNode.Restart()
		c.WaitStable()
		write("third", c.Leader().Kill)

		late := must.Get(mirrortest.New(ctx, alice, mirrortest.Options{}))
		resumed := must.Get(alice.Subscribe(ctx, client.SubscribeOptions{Cursor: cursor}))
		write("fourth", func() {})
		time.Sleep(5 * time.Second)

		expect := func(state client.StreamState, choices ...string) {
			t.Helper()
			followMessage(t, live, &liveCopy)
			followMessage(t, resumed, &resumedCopy)
			collect(t, late.All(within(t, time.Second)))
			all := append([]client.Message{liveCopy, resumedCopy}, late.Messages(room)...)
			all = append(all, collect(t, alice.History(ctx, client.ToRoom(room), client.Query{}))...)
			for i, m := range all {
				if len(all) != 4 || m.Text != want || m.StreamState != state || m.Revision != 0 ||
					!slices.Equal(m.Choices, choices) {
					t.Errorf("copy %d of %d: got %+v, want %v with %q", i, len(all), m, state, want)
				}
			}
		}

		expect(client.StreamOpen)
		must.Do(w.Close())
		expect(0, "Thanks")
	})
}

// TestStream_Ends tries each way in which a streamed message can end, with the
// writers of a bot and of the application.
func TestStream_Ends(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, bot, room := newBotRoom(t, 1)
		ctx := t.Context()
		alice := c.Client("alice")
		to := client.ToRoom(room)
		expectError(t, errorOf(io.WriteString(alice.Stream(ctx, to, client.Draft{}), "a")), client.ErrNotAllowed)

		for writer, stream := range map[string]func(context.Context) *client.MessageWriter{
			"bot": func(ctx context.Context) *client.MessageWriter { return bot.Stream(ctx, to, client.Draft{}) },
			"host": func(ctx context.Context) *client.MessageWriter {
				return c.Nodes[0].Admin().Stream(ctx, "bot", to, client.Draft{})
			},
		} {
			var w *client.MessageWriter
			var seq uint64
			var cancel func()
			for _, tt := range []struct {
				name  string
				end   func()
				err   error
				state client.StreamState
				text  string
			}{
				{"finished", func() {}, nil, 0, "a\nb"},
				{"stopped", func() { must.Do(alice.Stop(ctx, room, seq)) }, client.ErrStreamEnded, client.StreamStopped, "a\nb"},
				{"deleted", func() { must.Do(bot.Delete(ctx, room, seq)) }, client.ErrNoSuchMessage, 0, ""},
				{"failed", func() { must.Do(w.CloseWithError(errors.New("no model"))) }, nil, client.StreamInterrupted, "a\nb"},
				{"canceled", func() { cancel() }, context.Canceled, client.StreamInterrupted, "a\nb"},
				{"bad choices", func() { w.SetChoices("") }, client.ErrInvalid, client.StreamInterrupted, "a\nb"},
				{"silent", func() { time.Sleep(75 * time.Second) }, client.ErrStreamEnded, client.StreamInterrupted, "a\nb"},
			} {
				writerCtx, cancelWriter := context.WithCancel(ctx)
				w = stream(writerCtx)
				cancel = cancelWriter
				must.Get(io.WriteString(w, "a\r"))
				must.Get(io.WriteString(w, "\n\x1b[1mb"))
				seq = w.Receipt().Seq
				time.Sleep(time.Second)

				tt.end()
				err := w.Close()
				m := must.Get(alice.Messages(ctx, room, seq))[0]
				if !errors.Is(err, tt.err) || m.StreamState != tt.state || m.Text != tt.text {
					t.Errorf("%s, %s: got %v and %v %q", writer, tt.name, err, m.StreamState, m.Text)
				}
				cancel()
			}
		}
	})
}

// TestStream_Long writes more than a message holds, twice with one operation
// ID. It expects the text once, and the choices at its end.
func TestStream_Long(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, bot, room := newBotRoom(t, 1)
		ctx := t.Context()
		want := strings.Repeat("世", 6000) + strings.Repeat("a line\n", 3000)
		draft := client.Draft{OperationID: bot.NewOperationID(), Choices: []string{"More"}}

		for _, size := range []int{1000, len(want)} {
			w := bot.Stream(ctx, client.ToRoom(room), draft)
			must.Get(io.WriteString(w, want[:3]))
			for piece := range slices.Chunk([]byte(want[3:]), size) {
				must.Get(w.Write(piece))
				time.Sleep(50 * time.Millisecond)
			}
			must.Do(w.Close())
		}

		got := ""
		messages := collect(t, bot.History(ctx, client.ToRoom(room), client.Query{OldestFirst: true}))
		for i, m := range messages {
			got += m.Text
			hasChoices := len(m.Choices) > 0
			isLast := i == 2
			if m.StreamState != 0 || hasChoices != isLast {
				t.Errorf("message %d is %v with the choices %q", i, m.StreamState, m.Choices)
			}
		}
		if got != want || len(messages) != 3 || !strings.HasSuffix(messages[1].Text, "\n") {
			t.Errorf("got %d bytes in %d messages, want %d in 3", len(got), len(messages), len(want))
		}
	})
}

// countingConn counts the bytes that a client receives.
type countingConn struct {
	net.Conn
	received *atomic.Int64
}

func (c countingConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.received.Add(int64(n))
	return n, err
}

// TestStream_Cost measures an answer of 1,000 tokens and 4.6 kB at 50 tokens a
// second. examples/docs/reference/benchmarks.md has the figures.
func TestStream_Cost(t *testing.T) {
	heavy.Only(t)
	synctest.Test(t, func(t *testing.T) {
		c, bot, room := newBotRoom(t, 3)
		ctx := t.Context()
		leader := c.Leader()
		received := new(atomic.Int64)
		alice := must.Get(client.Dial(ctx, []string{c.Others(leader)[0].Addr}, withHostToken("alice"),
			client.WithDialer(func(ctx context.Context, addr string) (net.Conn, error) {
				conn, err := c.Dialer("alice")(ctx, addr)
				if err != nil {
					return nil, err
				}
				return countingConn{conn, received}, nil
			})))
		defer alice.Close()
		events := must.Get(alice.Subscribe(ctx, client.SubscribeOptions{}))
		must.Get(bot.OwnAccount(ctx))

		received.Store(0)
		start := leader.Status().Applied
		w := bot.Stream(ctx, client.ToRoom(room), client.Draft{})
		want := ""
		for i := range 1000 {
			token := fmt.Sprintf(" %0*d", 3+min(1, i%5/2), i)
			want += token
			must.Get(io.WriteString(w, token))
			time.Sleep(20 * time.Millisecond)
		}
		must.Do(w.Close())

		var m client.Message
		followMessage(t, events, &m)
		entries := leader.Status().Applied - start
		t.Logf("%d bytes of text: %d bytes for a reader, %d log entries", len(want), received.Load(), entries)
		if m.Text != want || received.Load() > 25_000 || entries > 110 {
			t.Errorf("want the whole text, at most 25,000 bytes and at most 110 entries")
		}
	})
}
