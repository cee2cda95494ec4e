package e2e

import (
	"crypto/rand"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"example.com/chat"
	"example.com/chat/internal/dev/diskscan"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// TestDeletion_Deadline removes texts and names in each possible way, while one
// follower is dead. The other nodes then run for only a minute a day. It
// expects that after seven days no file contains these texts, and that the same
// is true for the follower soon after its return.
func TestDeletion_Deadline(t *testing.T) {
	heavy.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		fewHeartbeats := chattest.WithOptions(func(_ int, o *chat.Options) { o.Heartbeat = 2 * time.Second })
		c := chattest.Start(t, 3, chattest.OnDisk(), fewHeartbeats)
		ctx := t.Context()

		texts := map[string]string{}
		newText := func(name string) string {
			texts[name] = strings.ToLower(rand.Text())
			return texts[name]
		}
		send := func(from *client.Client, name, roomName string) client.Receipt {
			room := must.Get(from.CreateRoom(ctx, roomName))
			return must.Get(from.Send(ctx, client.ToRoom(room.ID), client.Draft{Text: newText(name)}))
		}
		checkFiles := func(n *chattest.Node, removed bool) {
			t.Helper()
			for name, text := range texts {
				paths := diskscan.Find(t, n.Options.DataDir, text)
				if want := !removed || name == "kept"; want != (len(paths) > 0) {
					t.Errorf("%s, %s: the files with the text are %q", n.Name, name, paths)
				}
			}
		}

		alice := c.Client("alice")
		bob := c.Client(newText("name of the account"))
		deleted := send(alice, "deleted", "a")
		edited := send(alice, "edited", "b")
		room := send(alice, "room", newText("name of the room"))
		expired := send(alice, "expired", "c")
		send(bob, "erased", "d")
		send(alice, "kept", "e")
		for _, n := range c.Nodes {
			must.Do(n.Admin().Backup(ctx, io.Discard)) // creates tables and a snapshot
			checkFiles(n, false)
		}

		dead := c.Others(c.Leader())[0]
		dead.Kill()
		must.Do(alice.Delete(ctx, deleted.RoomID, deleted.Seq))
		must.Get(alice.Edit(ctx, edited.RoomID, edited.Seq, client.Draft{Text: "new"}))
		must.Get(alice.UpdateRoom(ctx, expired.RoomID, client.RoomUpdate{Rules: &client.Rules{Retention: time.Minute}}))
		must.Do(alice.DeleteRoom(ctx, room.RoomID))
		must.Do(bob.EraseAccount(ctx, chattest.Password))

		// The clients would try to connect for days.
		must.Do(alice.Close())
		must.Do(bob.Close())

		runAfter := func(pause time.Duration, nodes ...*chattest.Node) {
			time.Sleep(pause)
			for _, n := range nodes {
				n.Restart()
			}
			time.Sleep(70 * time.Second)
		}
		kill := func(nodes ...*chattest.Node) {
			for _, n := range nodes {
				n.Kill()
			}
		}

		for range 6 {
			kill(c.Others(dead)...)
			runAfter(24*time.Hour, c.Others(dead)...)
		}
		for _, n := range c.Others(dead) {
			checkFiles(n, true)
		}

		runAfter(0, dead)
		kill(c.Nodes...)
		runAfter(10*time.Minute, c.Nodes...)
		checkFiles(dead, true)

		must.Get(c.Client("carol", dead).Send(ctx, client.ToUser("alice"), client.Draft{Text: "still there"}))
		c.WaitStable()
	})
}
