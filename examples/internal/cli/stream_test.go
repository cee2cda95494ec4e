package cli

import (
	"io"
	"testing"
	"testing/synctest"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

func TestCommands_Stream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 1)
		ctx := t.Context()
		host := c.Nodes[0].Admin()
		alice := newTestUser(t, c)
		check := func(err error) {
			t.Helper()
			assert.NoError(t, err)
		}
		alice.enter("register alice", "registered")
		room, err := host.EnsureRoom(ctx, admin.Room{Key: "help:alice", DisplayName: "help", Members: []string{"alice"}})
		check(err)

		var w *client.MessageWriter
		write := func(text string) {
			t.Helper()
			_, err := io.WriteString(w, text)
			check(err)
		}
		begin := func(text string) {
			w = host.Stream(ctx, "", client.ToRoom(room.ID), client.Draft{Choices: []string{"Yes", "No"}})
			write(text)
		}

		begin("Hel") // outside the open conversation
		write("lo")
		check(w.Close())
		alice.enter("", "(system): Hello [1] Yes [2] No (/choose #help@"+room.ID+":1 NUMBER)\n")

		begin("Before")
		alice.enter("query #help@"+room.ID, "(system): Before (writing; /stop 2)\n")
		write(" and after\nthe rest")
		alice.enter("", "  2 | Before and after\n")
		check(w.Close())
		alice.enter("", "  2 | the rest\n  2 | (finished) [1] Yes [2] No (/choose 2 NUMBER)\n")
		alice.enter("/choose 2 3", `2 has no choice "3"`)
		alice.enter("/choose 2 2", "] No\n")

		begin("A long")
		alice.enter("", "(system): (writing; /stop 4)\n")
		alice.enter("/stop 4", "  4 | A long\n  4 | (stopped)\n")
		assert.IsError(t, w.Close(), client.ErrStreamEnded)
		alice.enter("/messages", "A long (stopped)\n")
	})
}
