package e2e

import (
	"testing"
	"testing/synctest"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// TestInbox: a backend closes a case over HTTP, and reopens it in Go. The case is
// still unread then. It has three members, because in a room of two an unread
// message would keep it open.
func TestInbox(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 1, withBackend(nil)...)
		ctx := t.Context()
		host := newBackend(t, c, hostKey, c.Nodes...)
		must.Get(host.EnsureRoom(ctx, admin.Room{Key: "case", Members: []string{"ann", "tom", "uma"}}))
		must.Get(host.Post(ctx, client.ToKey("case"), client.Draft{Text: "a question"}))
		expect := func(count int) {
			t.Helper()
			for _, name := range []string{"ann", "tom"} {
				assert.Equal(t, count, len(collect(t, c.Client(name).Rooms(ctx))))
				assert.Equal(t, count, int(must.Get(c.Client(name).UnreadCount(ctx))))
			}
		}

		assert.Contains(t, callHostService(c.Nodes[0], "EnsureRoom", `{"key": "case", "archived": true}`), `"archived"`)
		expect(0)
		assert.False(t, must.Get(host.EnsureRoom(ctx, admin.Room{Key: "case", Archived: new(false)})).Archived)
		expect(1)
	})
}
