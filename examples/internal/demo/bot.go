package demo

import (
	"context"
	"strings"
	"sync"

	"example.com/chat/rpc/client"
)

// bot is a user that answers direct messages, so that a single person can try
// the chat.
type bot struct {
	client    *client.Client
	goroutine sync.WaitGroup
	cancel    context.CancelFunc
}

const botName = "echo"

// startBot logs the bot in and starts to answer messages.
func startBot(ctx context.Context, addrs []string) (*bot, error) {
	c, err := registerAndLogin(ctx, botName, addrs)
	if err != nil {
		return nil, err
	}
	botCtx, cancel := context.WithCancel(ctx)
	b := &bot{client: c, cancel: cancel}
	var lobby client.Room // a room for people, where the bot does not answer
	events, err := c.Subscribe(ctx, client.SubscribeOptions{})
	if err == nil {
		lobby, err = createOrJoinRoom(ctx, c, "lobby")
	}
	if err != nil {
		b.close()
		return nil, err
	}
	b.goroutine.Go(func() {
		for e, err := range events.All(botCtx) {
			if err != nil {
				return // botCtx has ended, or the account was deleted
			}
			if m := e.Message; e.Kind == client.MessageSent && m.Sender != botName && m.RoomID != lobby.ID {
				// after an error, the user can ask again
				_, _ = c.Send(botCtx, client.ToRoom(m.RoomID), client.Draft{Text: answerTo(m.Text)})
			}
		}
	})
	return b, nil
}

// answerTo returns the bot's answer to a message.
func answerTo(text string) string {
	if words := strings.Fields(text); len(words) > 0 && strings.EqualFold(words[0], "hello") {
		return "hello! press k in the other terminal to kill the leader, and continue to write"
	}
	if len(text) > 1000 {
		text = strings.ToValidUTF8(text[:1000], "") + "…"
	}
	return "you said: " + text
}

func (b *bot) close() {
	b.cancel()
	b.goroutine.Wait()
	_ = b.client.Close()
}
