package e2e

import (
	"bytes"
	"context"
	"errors"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat"
	"example.com/chat/fsm/offline"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// These tests check that a node works again by itself when the cause of a fault
// has passed.

// sendToSelf sends a message from alice to herself.
func sendToSelf(t *testing.T, alice *client.Client, text string) (client.Receipt, error) {
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	return alice.Send(ctx, client.ToUser("alice"), client.Draft{Text: text})
}

// keepSending sends a note each second for some time.
func keepSending(t *testing.T, alice *client.Client, d time.Duration) {
	t.Helper()
	for start := time.Now(); time.Since(start) < d; time.Sleep(time.Second) {
		_, err := sendToSelf(t, alice, "tick")
		assert.NoError(t, err)
	}
}

// TestRecovery_SlowLeader: each write of the leader takes a second, and the
// other disks are fast.
func TestRecovery_SlowLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 3)
		slow := c.Leader()
		alice := c.Client("alice", c.Others(slow)[0])

		slow.Options.Test.Disk.SetWriteDelay(time.Second)
		keepSending(t, alice, 40*time.Second)
		assert.NotEqual(t, slow.Name, c.Leader().Name)
	})
}

// TestRecovery_AllDisksSlow: the leader stays if no quorum is faster without it.
func TestRecovery_AllDisksSlow(t *testing.T) {
	heavy.OrRace(t)
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 3)
		leader := c.Leader()
		alice := c.Client("alice", leader)
		term := leader.Status().Term

		leader.Options.Test.Disk.SetWriteDelay(time.Second)
		for _, follower := range c.Others(leader) {
			follower.Options.Test.Disk.SetWriteDelay(time.Second)
			keepSending(t, alice, 40*time.Second)
			assert.Equal(t, term, leader.Status().Term)
		}
	})
}

// hangNextWrite blocks the next write to the log of each node until release is
// called.
func hangNextWrite(nodes ...*chattest.Node) (release func()) {
	released := make(chan struct{})
	for _, n := range nodes {
		n.Options.Test.Disk.SetWriteFault(func() error {
			<-released
			return nil
		})
	}
	return sync.OnceFunc(func() { close(released) })
}

// TestRecovery_DiskStall: one write hangs on each node and then succeeds, as
// when shared storage fails over.
func TestRecovery_DiskStall(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		synctest.Test(t, func(t *testing.T) {
			c := chattest.New(t, nodes)
			alice := c.Client("alice")
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			asAlice := withMetadata(ctx, "authorization", "Bearer "+alice.Token())
			stream := must.Get(dialRaw(t, c, c.Nodes[0]).events.Subscribe(asAlice, &chatpb.SubscribeRequest{}))

			release := hangNextWrite(c.Nodes...)
			defer release()
			_, err := sendToSelf(t, alice, "during")
			assert.IsError(t, err, client.ErrUnknownOutcome)
			for _, n := range c.Nodes {
				assert.False(t, n.Status().Ready)
				assert.Contains(t, findingText(n, "DISK_HANGS"), "write entries to the log")
			}

			var end error
			for end == nil {
				_, end = stream.Recv()
			}
			assert.Equal(t, "NO_LEADER", client.Reason(end))

			release()
			c.WaitStable()
			must.Get(sendToSelf(t, alice, "after"))
			for _, n := range c.Nodes {
				assert.NoError(t, n.Err())
				assert.Zero(t, findingText(n, "DISK_HANGS"))
			}
		})
	}
}

// TestRecovery_LongDiskStall: a leader whose disk hangs stops acting as one, a
// standby takes its vote, and it returns by itself.
func TestRecovery_LongDiskStall(t *testing.T) {
	heavy.OrRace(t)
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 3)
		standby := c.Add(nil)
		c.WaitStable()
		n := c.Leader()
		alice := c.Client("alice")

		release := hangNextWrite(n)
		defer release()
		must.Get(sendToSelf(t, alice, "during"))
		time.Sleep(90 * time.Second)
		assert.NotEqual(t, cluster.Leader, n.Status().Role)
		for _, s := range c.Leader().Status().Servers {
			assert.Equal(t, s.ID != n.Name, s.Role == cluster.Voter, "%s, with the standby %s", s.ID, standby.Name)
		}

		release()
		c.Until("the node is ready again", func() bool { return n.Status().Ready })
	})
}

// TestRecovery_FailedVoter: a node that has failed still responds to probes, but
// a standby takes its vote.
func TestRecovery_FailedVoter(t *testing.T) {
	heavy.OrRace(t)
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 3)
		c.Add(nil)
		c.WaitStable()
		leader := c.Leader()
		failed := c.Others(leader)[0]

		failed.Options.Test.Disk.SetWriteFault(func() error { return errors.New("input/output error") })
		must.Get(sendToSelf(t, c.Client("alice", leader), "fails on one node"))
		<-failed.Done()

		time.Sleep(90 * time.Second)
		for _, s := range leader.Status().Servers {
			assert.Equal(t, s.ID != failed.Name, s.Role == cluster.Voter, "the vote of %s", s.ID)
		}
		failed.Kill()
	})
}

// TestRecovery_CloseAfterDiskStall: a shutdown is clean as soon as the disk has
// responded.
func TestRecovery_CloseAfterDiskStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 1)
		alice := c.Client("alice")

		release := hangNextWrite(c.Nodes...)
		_, err := sendToSelf(t, alice, "hangs")
		release()
		assert.IsError(t, err, client.ErrUnknownOutcome)
		assert.NoError(t, c.Nodes[0].Close())
	})
}

// TestRecovery_CloseWhileDiskHangs closes a leader before and after its write is
// overdue.
func TestRecovery_CloseWhileDiskHangs(t *testing.T) {
	heavy.OrRace(t)
	for _, nodes := range []int{1, 3} {
		for _, hangsFor := range []time.Duration{time.Second, 15 * time.Second} {
			synctest.Test(t, func(t *testing.T) {
				c := chattest.New(t, nodes)
				n := c.Leader()
				alice := c.Client("alice", n)

				release := hangNextWrite(n)
				go func() { _, _ = sendToSelf(t, alice, "hangs") }()
				time.Sleep(hangsFor)

				closed := make(chan error, 1)
				go func() { closed <- n.Close() }()
				select {
				case err := <-closed:
					assert.IsError(t, err, chat.ErrFault)
				case <-time.After(30 * time.Second):
					t.Errorf("Close of one of %d nodes hangs", nodes)
				}

				release()
				time.Sleep(10 * time.Second)
			})
		}
	}
}

// wallClock is a wall clock that a test can move. For a node, a sleep of its
// machine is a jump of this clock.
type wallClock struct{ ahead atomic.Int64 }

func (w *wallClock) now() time.Time { return time.Now().Add(time.Duration(w.ahead.Load())) }

func (w *wallClock) jump(d time.Duration) { w.ahead.Add(int64(d)) }

// TestRecovery_Sleep: the very first calls after a sleep succeed, and their
// messages have the right time.
func TestRecovery_Sleep(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		synctest.Test(t, func(t *testing.T) {
			ctx := t.Context()
			var wall wallClock
			c := chattest.New(t, nodes, chattest.WithClient(client.WithClock(wall.now)),
				chattest.WithOptions(func(_ int, o *chat.Options) { o.Test.WallClock = wall.now }))
			alice := c.Client("alice")
			room := must.Get(sendToSelf(t, alice, "good night")).RoomID

			for _, sleep := range []time.Duration{6 * time.Minute, 72 * time.Hour} {
				wall.jump(sleep)
				sent := must.Get(sendToSelf(t, alice, "good morning"))
				assert.True(t, wall.now().Sub(sent.Time).Abs() < time.Second, "sent at %v", sent.Time)

				for _, n := range c.Nodes {
					wall.jump(sleep)
					must.Get(n.Admin().Post(ctx, client.ToRoom(room), client.Draft{Text: "good morning"}))
					time.Sleep(time.Second)
				}
			}
		})
	}
}

// TestRecovery_FollowerClock: the clock of one follower is wrong from its start,
// and so is that of its application and its clients.
func TestRecovery_FollowerClock(t *testing.T) {
	heavy.OrRace(t)
	for _, ahead := range []time.Duration{10 * time.Minute, -72 * time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			ctx := t.Context()
			var right wallClock
			right.jump(-ahead) // time.Now is the wrong clock
			c := chattest.New(t, 3, chattest.WithOptions(func(_ int, o *chat.Options) { o.Test.WallClock = right.now }))
			alice := c.Client("alice")
			room := must.Get(sendToSelf(t, alice, "hello")).RoomID

			n := c.Others(c.Leader())[0]
			n.Stop()
			n.Options.Test.WallClock = nil
			n.Restart()

			must.Get(n.Admin().Post(ctx, client.ToRoom(room), client.Draft{Text: "at once"}))
			must.Get(n.Admin().EnsureRoom(ctx, admin.Room{Key: "order"}))
			shop := must.Get(n.Client(ctx, "shop"))
			defer shop.Close()
			must.Get(shop.Send(ctx, client.ToUser("alice"), client.Draft{Text: "hello"}))

			asAlice := withMetadata(ctx, "authorization", "Bearer "+alice.Token())
			stream := must.Get(dialRaw(t, c, n).events.Subscribe(asAlice, &chatpb.SubscribeRequest{}))
			told := must.Get(stream.Recv()).ServerTime.AsTime()
			assert.True(t, right.now().Sub(told).Abs() < time.Second, "a page is told the time %v", told)
		})
	}
}

// TestRecovery_WrongJump: the clock of the only voter is three days ahead for a
// while, which looks like a sleep. The remedy of LOG_TIME_AHEAD brings the time
// back, and loses no message.
func TestRecovery_WrongJump(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "restored")
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		var wall wallClock
		c := chattest.New(t, 1, chattest.WithOptions(func(_ int, o *chat.Options) { o.Test.WallClock = wall.now }))
		n := c.Nodes[0]
		setRetention(t, c, time.Hour)
		alice := c.Client("alice")
		must.Get(sendToSelf(t, alice, "before"))

		wall.jump(72 * time.Hour)
		_, err := sendToSelf(t, alice, "teaches the client the time")
		assert.IsError(t, err, client.ErrOperationTooOld)
		must.Get(sendToSelf(t, alice, "during"))
		time.Sleep(70 * time.Second)

		wall.jump(-72 * time.Hour)
		c.Until("the status has the finding", func() bool { return findingText(n, "LOG_TIME_AHEAD") != "" })
		must.Get(sendToSelf(t, alice, "corrected"))

		// The time of the log stands still, so the URL of a file must not use it.
		file := must.Get(alice.Upload(ctx, strings.NewReader("text"), client.UploadOptions{}))
		expiry := must.Get(alice.FileURLs(ctx, file.URI))[file.URI].ExpireTime
		assert.True(t, time.Until(expiry) <= 20*time.Minute, "the URL expires at %v", expiry)

		var backup bytes.Buffer
		must.Do(n.Admin().Backup(ctx, &backup))
		n.Stop()
		n.Options.DataDir = dir
		must.Do(offline.Restore(ctx, &backup, offline.RestoreOptions{
			NodeID:    n.Name,
			DataDir:   dir,
			Advertise: n.Addr,
			ResetTime: true,
		}))
		n.Restart()
		c.WaitStable()

		must.Get(alice.Login(ctx, "alice", chattest.Password))
		sent := must.Get(sendToSelf(t, alice, "after"))
		assert.True(t, time.Since(sent.Time).Abs() < time.Second, "sent at %v", sent.Time)
		assert.Zero(t, findingText(n, "LOG_TIME_AHEAD"))
		assert.Equal(t, []string{"after", "corrected", "during", "before"}, messageTexts(t, alice, "alice"))
	})
}

// reloadPage returns a new client of one node, which knows only its token.
func reloadPage(t *testing.T, c *chattest.Cluster, n *chattest.Node, token string) *client.Client {
	page := must.Get(client.New([]string{n.Addr},
		client.WithDialer(c.Dialer("page")), client.WithToken(token), client.WithoutDiscovery()))
	t.Cleanup(func() { page.Close() })
	return page
}

// readNote returns the error of reading a message.
func readNote(t *testing.T, page *client.Client, level client.Consistency, note client.Receipt) error {
	ctx, cancel := context.WithTimeout(client.WithConsistency(t.Context(), level), 5*time.Second)
	defer cancel()
	_, err := page.Messages(ctx, note.RoomID, note.Seq)
	return err
}

// TestRecovery_Logout: a token that was logged out reads nothing at a node whose
// last flush has the session, not even the addresses of the servers.
func TestRecovery_Logout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 3)
		alice := c.Client("alice")
		token := alice.Token()
		note := must.Get(sendToSelf(t, alice, "my PIN is 4711"))
		time.Sleep(time.Second)

		n := c.Nodes[0]
		n.Stop()
		must.Do(alice.LogoutAll(t.Context()))
		n.Restart()
		assert.Error(t, readNote(t, reloadPage(t, c, n, token), client.ReadYourWrites, note))

		c.WaitStable()
		for _, n := range c.Nodes {
			n.Kill()
		}
		for range 2 { // a graceful restart does not make up for the crash
			n.Restart()
			page := reloadPage(t, c, n, token)
			assert.IsError(t, readNote(t, page, client.Local, note), client.ErrNoLeader)
			assert.Zero(t, must.Get(page.Status(t.Context())).Servers)
			n.Stop()
		}
	})
}

// TestRecovery_OldEvents: a subscription without a cursor gets neither the
// entries that its node has missed, nor those that the node replays.
func TestRecovery_OldEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 3)
		alice := c.Client("alice")
		n := c.Others(c.Leader())[0]
		time.Sleep(time.Second)

		n.Stop()
		must.Get(sendToSelf(t, alice, "old"))
		for range 2 {
			n.Restart()
			ctx := client.WithConsistency(t.Context(), client.Local)
			events := must.Get(reloadPage(t, c, n, alice.Token()).Subscribe(ctx, client.SubscribeOptions{}))
			sent := must.Get(sendToSelf(t, alice, "new"))

			first := must.Get(events.Next(ctx))
			assert.Equal(t, client.MessageSent, first.Kind)
			assert.Equal(t, sent.Seq, first.Message.Seq)
			n.Kill()
		}
	})
}

// TestRecovery_LocalReadWithoutQuorum: reads work after a graceful restart,
// although the log ends with an entry that is not committed. After a crash, they
// do not.
func TestRecovery_LocalReadWithoutQuorum(t *testing.T) {
	heavy.OrRace(t)
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 3)
		n := c.Leader()
		alice := c.Client("alice", n)
		note := must.Get(sendToSelf(t, alice, "hello"))

		c.Isolate(n)
		_, err := sendToSelf(t, reloadPage(t, c, n, alice.Token()), "not committed")
		assert.IsError(t, err, client.ErrUnknownOutcome)

		for _, level := range []client.Consistency{client.Local, client.ReadYourWrites} {
			n.Stop()
			n.Restart()
			assert.NoError(t, readNote(t, reloadPage(t, c, n, alice.Token()), level, note))
		}

		n.Kill()
		n.Restart()
		assert.IsError(t, readNote(t, reloadPage(t, c, n, alice.Token()), client.Local, note), client.ErrNoLeader)
	})
}
