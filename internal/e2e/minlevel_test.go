package e2e

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat"
	"example.com/chat/fsm/bucket/buckettest"
	"example.com/chat/fsm/offline"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// supporting makes all nodes act as the version with a feature level.
func supporting(level uint32) chattest.Option {
	return chattest.WithOptions(func(_ int, o *chat.Options) { o.Test.Level = level })
}

// stopWithNote stores a note of alice, and stops all nodes. It returns her client.
func stopWithNote(t *testing.T, c *chattest.Cluster) *client.Client {
	t.Helper()
	alice := c.Client("alice")
	must.Get(alice.Send(t.Context(), client.ToUser("alice"), client.Draft{Text: "note"}))
	c.WaitStable()
	for _, n := range c.Nodes {
		n.Stop()
	}
	return alice
}

// startUpgraded starts stopped nodes with this version.
func startUpgraded(nodes ...*chattest.Node) {
	for _, n := range nodes {
		n.Options.Test.Level = state.CurrentLevel
		n.Restart()
	}
}

// postJSON calls a method of raftchat.v1 once, and returns the HTTP status.
func postJSON(handler http.Handler, method, body string) int {
	r := httptest.NewRequest(http.MethodPost, "https://chat.example/raftchat.v1."+method, strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	w := httptest.NewRecorder()
	handler.ServeHTTP(w, r)
	return w.Code
}

const aliceLogin = `{"name": "alice", "password": "` + chattest.Password + `"}`

// expectLevel3AtFirstLogin tries to log in from the start of a node on.
func expectLevel3AtFirstLogin(t *testing.T, c *chattest.Cluster, n *chattest.Node) {
	t.Helper()
	handler := n.Handler("/")
	c.Until("alice can log in", func() bool { return postJSON(handler, "AccountService/Login", aliceLogin) == http.StatusOK })
	assert.Equal(t, 3, n.Status().Level)
}

// TestMinLevel_Directories: a stopped cluster rises to level 3, and no further,
// before it serves a call. It does not wait for a voter that stays down.
func TestMinLevel_Directories(t *testing.T) {
	for _, tt := range []struct {
		level          uint32
		nodes, started int
	}{{1, 1, 1}, {2, 1, 1}, {2, 3, 3}, {2, 3, 2}} {
		t.Run(fmt.Sprintf("%+v", tt), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := chattest.New(t, tt.nodes, supporting(tt.level))
				alice := stopWithNote(t, c)

				startUpgraded(c.Nodes[:tt.started]...)
				expectLevel3AtFirstLogin(t, c, c.Nodes[0])
				expectNotes(t, alice, "note")

				var own chatpb.GetOwnAccountResponse
				must.Do(alice.Invoke(t.Context(), chatpb.AccountService_GetOwnAccount_FullMethodName,
					&chatpb.GetOwnAccountRequest{}, &own))
				assert.NotZero(t, own.StorageKey)
			})
		})
	}
}

// TestMinLevel_Bucket deploys this version in place of an old node without a
// volume.
func TestMinLevel_Bucket(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := buckettest.NewMemory()
		c := chattest.New(t, 1, chattest.WithOptions(func(_ int, o *chat.Options) {
			o.Bucket = b
			o.BackupWindow = time.Hour
			o.Restore = true
			o.Test.Level = 2
		}))
		alice := stopWithNote(t, c)

		n := c.Nodes[0]
		n.Wipe()
		startUpgraded(n)
		expectLevel3AtFirstLogin(t, c, n)
		expectNotes(t, alice, "note")
	})
}

// TestMinLevel_Recover recovers a cluster from one of its old directories.
func TestMinLevel_Recover(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "n1")
	inDir := chattest.WithOptions(func(i int, o *chat.Options) {
		if i == 0 {
			o.DataDir = dir
		}
	})
	synctest.Test(t, func(t *testing.T) {
		stopWithNote(t, chattest.New(t, 2, inDir, supporting(2)))
	})

	must.Get(offline.Recover(t.Context(), dir, "n2"))
	synctest.Test(t, func(t *testing.T) {
		c := chattest.Start(t, 1, inDir)
		expectLevel3AtFirstLogin(t, c, c.Nodes[0])
		expectNotes(t, c.Client("alice"), "note")
	})
}

// TestMinLevel_ReleasedBackups restores the backups that the releases of the
// levels 1 and 2 have written. The application's first call waits for level 3.
func TestMinLevel_ReleasedBackups(t *testing.T) {
	for _, name := range []string{"level1-backup", "level2-backup"} {
		backup := must.Get(os.ReadFile(filepath.Join("../../fsm/internal/store/testdata", name)))
		dir := filepath.Join(t.TempDir(), "n1")
		must.Do(offline.Restore(t.Context(), bytes.NewReader(backup),
			offline.RestoreOptions{NodeID: "n1", DataDir: dir, Advertise: "n1.sim:8443"}))

		synctest.Test(t, func(t *testing.T) {
			n := chattest.Start(t, 1, chattest.WithOptions(func(_ int, o *chat.Options) { o.DataDir = dir })).Nodes[0]
			user := must.Get(n.Client(within(t, time.Minute), "newcomer"))
			defer user.Close()
			assert.Equal(t, 3, n.Status().Level, name)
		})
	}
}

// TestMinLevel_NoQuorum: a node that cannot rise serves no data, but explains
// itself.
func TestMinLevel_NoQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 3, supporting(2))
		alice := stopWithNote(t, c)

		n := c.Nodes[0]
		startUpgraded(n)
		time.Sleep(time.Minute)
		assert.Error(t, errorOf(alice.OwnAccount(client.WithConsistency(within(t, 10*time.Second), client.Local))))
		assert.Equal(t, http.StatusOK, postJSON(n.Handler("/"), "ClusterService/GetStatus", "{}"))
		assert.NotZero(t, must.Get(n.Admin().Diagnose(t.Context())).Findings)

		startUpgraded(c.Nodes[1])
		expectNotes(t, alice, "note")
	})
}

// TestMinLevel_BesideOldServer: an upgraded node stops beside old servers, which
// lose nothing, and the advice works.
func TestMinLevel_BesideOldServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 3, supporting(2))
		alice := c.Client("alice")

		n := c.Leader()
		restartAtLevel(n, state.CurrentLevel)
		err := n.Ready(within(t, time.Minute))
		assert.IsError(t, err, chat.ErrUpgradeNeeded)
		assert.Contains(t, err.Error(), "stop all nodes")
		assert.Contains(t, err.Error(), "cedade1b")
		assert.IsError(t, n.Err(), chat.ErrUpgradeNeeded)
		must.Get(alice.Send(t.Context(), client.ToUser("alice"), client.Draft{Text: "note"}))
		assert.Equal(t, 2, c.Leader(n).Status().Level)

		for _, n := range c.Nodes {
			n.Stop()
		}
		startUpgraded(c.Nodes...)
		c.WaitStable()
		expectNotes(t, alice, "note")
	})
}

// TestMinLevel_Join: old and new nodes do not join each other's clusters, and
// those clusters keep running.
func TestMinLevel_Join(t *testing.T) {
	for _, tt := range []struct {
		cluster, node uint32
		advice        string
	}{
		{2, state.CurrentLevel, "cedade1b"},
		{state.CurrentLevel, 2, "supports level 2"},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := chattest.New(t, 1, supporting(tt.cluster))
			n := c.Add(func(o *chat.Options) { o.Test.Level = tt.node })
			err := n.Ready(within(t, time.Minute))
			assert.Error(t, err)
			assert.Contains(t, err.Error(), tt.advice)

			assert.NoError(t, c.Nodes[0].Ready(within(t, time.Second)))
			assert.Equal(t, 1, len(c.Nodes[0].Status().Servers))
		})
	}
}

// TestMinLevel_OldVoterReturns: a voter that has missed the upgrade stops itself,
// and no other node, even one whose own state is still old.
func TestMinLevel_OldVoterReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 5, supporting(2))
		for _, n := range c.Nodes {
			n.Kill() // so that all keep their votes
		}
		startUpgraded(c.Nodes[:3]...)
		c.WaitStable()

		old, late := c.Nodes[3], c.Nodes[4]
		old.Restart()
		startUpgraded(late)
		time.Sleep(time.Minute)
		assert.IsError(t, old.Err(), chat.ErrUpgradeNeeded)
		for _, n := range c.Others(old) {
			assert.NoError(t, n.Ready(within(t, time.Second)))
		}
	})
}

// TestMinLevel_Random starts, kills and isolates the upgraded nodes of an old
// cluster in a random order. No node may be ready or serve a call below level 3,
// and all must end at that level.
func TestMinLevel_Random(t *testing.T) {
	randomized.Run(t, randomized.Seeds{Count: 3}, func(t *testing.T, seed uint64) {
		synctest.Test(t, func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 1))
			c := chattest.New(t, 3, supporting(2))
			alice := stopWithNote(t, c)

			for range 20 {
				time.Sleep(time.Duration(rng.IntN(600)) * time.Millisecond)
				n := c.Nodes[rng.IntN(len(c.Nodes))]
				switch {
				case n.Node == nil:
					startUpgraded(n)
				case rng.IntN(5) == 0:
					n.Kill()
				case rng.IntN(5) == 0:
					c.Heal()
					c.Isolate(n)
				default:
					serves := postJSON(n.Handler("/"), "AccountService/Login", aliceLogin) == http.StatusOK
					isReady := n.Ready(within(t, time.Millisecond)) == nil
					assert.False(t, (serves || isReady) && n.Status().Level < 3)
				}
			}

			c.Heal()
			for _, n := range c.Nodes {
				if n.Node == nil {
					startUpgraded(n)
				}
			}
			c.WaitStable()
			assert.Equal(t, 3, c.Leader().Status().Level)
			expectNotes(t, alice, "note")
		})
	})
}
