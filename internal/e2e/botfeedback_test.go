package e2e

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat"
	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// obey is a bot that behaves as its question says.
func obey(ctx context.Context, q chat.Question, a *chat.Answer) error {
	switch q.Message.Text {
	case "ignore":
		return nil
	case "fail":
		return errors.New("429 from the model")
	case "panic":
		panic("a defect")
	case "hang":
		<-ctx.Done()
		return nil
	}

	wait.Sleep(ctx, 5*time.Second)
	err := echo(ctx, q, a)
	wait.Sleep(ctx, 3*time.Second)
	return err
}

// countTyping counts the typing signals that arrive within a time.
func countTyping(t *testing.T, events *client.Subscription, d time.Duration) (count int) {
	for _, e := range collect(t, events.All(within(t, d))) {
		if e.Kind == client.SignalSent && e.User == "bot" && e.Signal.Name == client.Typing {
			count++
		}
	}
	return count
}

// TestBot_Feedback: a user who addresses a bot sees that it works, and that it
// has failed. A bot that only listens stays invisible.
func TestBot_Feedback(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 1, withBots(map[string]chat.Bot{"bot": {Answer: obey, Timeout: 9 * time.Second}}))
		alice := c.Client("alice")
		c.Client("bob")
		events := must.Get(alice.Subscribe(t.Context(), client.SubscribeOptions{RoomSignals: true}))
		defer events.Close()

		pair := func(key string) client.Target { return roomWith(t, c, key, "alice", "bot") }
		group := func(key string) client.Target { return roomWith(t, c, key, "alice", "bob", "bot") }
		failed := []string{" (interrupted)"}
		for i, tt := range []struct {
			room     client.Target
			text     string
			mentions []string
			signals  int
			answers  []string
		}{
			{pair("a"), "think", nil, 2, []string{"re: think"}},
			{pair("b"), "ignore", nil, 0, nil},
			{pair("c"), "fail", nil, 0, failed},
			{pair("d"), "panic", nil, 0, failed},
			{client.ToUser("bot"), "hang", nil, 3, failed},
			{group("e"), "hang", []string{"bot"}, 3, failed},
			{group("f"), "hang", nil, 0, nil},
		} {
			must.Get(alice.Send(t.Context(), tt.room, client.Draft{Text: tt.text, Mentions: tt.mentions}))
			assert.Equal(t, tt.signals, countTyping(t, events, 15*time.Second), "case %d", i)
			expectAnswers(t, alice, tt.room, tt.answers...)
		}
	})
}

// TestBot_FeedbackAfterFailover: a leader that loses its office before the first
// word stops typing, and leaves the question to its successor.
func TestBot_FeedbackAfterFailover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var calls atomic.Int32
		answer := func(ctx context.Context, q chat.Question, a *chat.Answer) error {
			if calls.Add(1) == 1 {
				<-ctx.Done()
			}
			return echo(ctx, q, a)
		}
		c := chattest.New(t, 3, withBots(map[string]chat.Bot{"bot": {Answer: answer}}))
		alice := c.Client("alice")
		room := roomWith(t, c, "help", "alice", "bot")
		events := must.Get(alice.Subscribe(t.Context(), client.SubscribeOptions{RoomSignals: true}))
		defer events.Close()

		ask(t, alice, room, "one")
		assert.Equal(t, 1, countTyping(t, events, 2*time.Second))

		must.Do(c.Leader().Admin().TransferLeadership(t.Context(), ""))
		assert.Equal(t, 0, countTyping(t, events, 10*time.Second))
		expectAnswers(t, alice, room, "re: one")
	})
}

// TestBot_FeedbackAfterStop: a user who stops what a bot streams with its Client
// sees no failure.
func TestBot_FeedbackAfterStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		answer := func(ctx context.Context, q chat.Question, _ *chat.Answer) error {
			w := q.Client.Stream(ctx, client.ToRoom(q.Room.ID), client.Draft{})
			must.Get(io.WriteString(w, "half"))
			<-ctx.Done()
			return w.Close()
		}
		c := chattest.New(t, 1, withBots(map[string]chat.Bot{"bot": {Answer: answer}}))
		alice := c.Client("alice")
		room := roomWith(t, c, "help", "alice", "bot")

		asked := ask(t, alice, room, "one")
		expectAnswers(t, alice, room, "half (open)")
		must.Do(alice.Stop(t.Context(), asked.RoomID, asked.Seq+1))
		expectAnswers(t, alice, room, "half (stopped)")
	})
}

// TestBot_LongPause: an answer survives a tool call of 90 s, while the abandoned
// stream of another writer in the same room ends.
func TestBot_LongPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		answer := func(ctx context.Context, _ chat.Question, a *chat.Answer) error {
			must.Get(io.WriteString(a, "Let me check."))
			wait.Sleep(ctx, 90*time.Second)
			_, err := io.WriteString(a, " It has shipped.")
			return err
		}
		c := chattest.New(t, 1, withBots(map[string]chat.Bot{"bot": {Answer: answer}}))
		alice := c.Client("alice")
		room := roomWith(t, c, "help", "alice", "bot")

		ask(t, alice, room, "Where is my order?")
		expectAnswers(t, alice, room, "Let me check. (open)")
		abandoned := c.Leader().Admin().Stream(t.Context(), "", room, client.Draft{})
		must.Get(io.WriteString(abandoned, "half"))

		time.Sleep(80 * time.Second)
		assert.IsError(t, abandoned.Close(), client.ErrStreamEnded)
		time.Sleep(10 * time.Second)
		expectAnswers(t, alice, room, "Let me check. It has shipped.")
	})
}
