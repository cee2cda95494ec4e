package client_test

import (
	"context"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/client"
)

func TestClosedNode_EndsRetries(t *testing.T) {
	runWithNode(t, func(t *testing.T, n *realNode) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		c := n.localClient(t)
		app := n.Leader().Admin()
		to := client.ToRoom(n.room)
		events := must.Get(c.Subscribe(ctx, client.SubscribeOptions{}))

		n.Leader().Stop()

		assert.IsError(t, errorOf(events.Next(ctx)), client.ErrClosed)
		assert.IsError(t, errorOf(c.Subscribe(ctx, client.SubscribeOptions{})), client.ErrClosed)
		assert.IsError(t, errorOf(c.Send(ctx, to, hello)), client.ErrClosed)
		assert.IsError(t, errorOf(c.Download(ctx, "chat-file:a")), client.ErrClosed)
		assert.IsError(t, c.Stream(ctx, to, hello).Close(), client.ErrClosed)
		assert.IsError(t, app.Stream(ctx, "", to, hello).Close(), client.ErrClosed)
	})
}
