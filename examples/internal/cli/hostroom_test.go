package cli

import (
	"testing"
	"testing/synctest"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// TestCommands_HostRoom finds an archived room by a key that looks like the
// name of a thread, and shows a message without a sender.
func TestCommands_HostRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 1)
		ctx := t.Context()
		host := c.Nodes[0].Admin()
		alice := newTestUser(t, c)
		alice.enter("register alice", "registered")

		room, err := host.EnsureRoom(ctx, admin.Room{Key: "order:4711", Members: []string{"alice"}})
		assert.NoError(t, err)
		_, err = host.Post(ctx, client.ToRoom(room.ID), client.Draft{Type: "order", Text: "Order placed"})
		assert.NoError(t, err)
		assert.NoError(t, alice.client.Archive(ctx, room.ID))

		alice.enter("create order", "you are in #order") // it could have the thread #order:4711
		alice.enter("", "")                              // discards what the subscription has printed
		alice.enter("/messages #order:4711", "(system): Order placed")
	})
}
