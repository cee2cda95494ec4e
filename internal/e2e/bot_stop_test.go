package e2e

import (
	"context"
	"testing"
	"testing/synctest"

	"example.com/chat"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// TestBot_StopBeforeFirstWord: a bot that hangs has no message to stop, and the
// later questions wait for it. A signal ends the call, in its room alone.
func TestBot_StopBeforeFirstWord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		answer := func(ctx context.Context, q chat.Question, a *chat.Answer) error {
			if q.Message.Text == "hang" {
				<-ctx.Done()
			}
			return echo(ctx, q, a)
		}
		c := chattest.New(t, 3, withBots(map[string]chat.Bot{"bot": {Answer: answer}}))
		alice := c.Client("alice")
		room := roomWith(t, c, "first", "alice", "bot")
		other := roomWith(t, c, "second", "alice", "bot")

		ask(t, alice, other, "hang")
		ask(t, alice, room, "hang")
		ask(t, alice, room, "next")
		must.Do(alice.SendSignal(t.Context(), room, client.Typing, nil))
		expectAnswers(t, alice, room)

		must.Do(alice.SendSignal(t.Context(), room, "stop", nil))
		expectAnswers(t, alice, room, " (stopped)", "re: next")
		expectAnswers(t, alice, other)

		must.Do(alice.SendSignal(t.Context(), other, "stop", nil))
		expectAnswers(t, alice, other, " (stopped)")
	})
}
