package e2e

import (
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat"
	"example.com/chat/fsm/bucket/buckettest"
	"example.com/chat/fsm/offline"
	"example.com/chat/internal/dev/diskscan"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// runAs makes the nodes that start next belong to an application on Fly, or to
// none.
func runAs(t *testing.T, application string) { t.Setenv("FLY_APP_NAME", application) }

// startProduction returns a single node without a volume, which has a note.
func startProduction(t *testing.T, b *buckettest.Memory) (*chattest.Node, *client.Client) {
	c := startRestoring(t, 1, b)
	c.WaitStable()
	alice := c.Client("alice")
	sendBackedUp(t, c, alice, "note")
	return c.Nodes[0], alice
}

// takeWithTool runs restore --take-bucket with a temporary directory.
func takeWithTool(t *testing.T, b *buckettest.Memory, at time.Time) {
	o := offline.RestoreOptions{Bucket: b, DataDir: t.TempDir() + "/restored", TakeBucket: true}
	must.Get(offline.RestoreAt(t.Context(), at, o))
}

// A preview has the options of production. It gets nothing, however long
// production is down, and whatever an operator restores meanwhile.
func TestApplication_Preview(t *testing.T) {
	heavy.Only(t)
	synctest.Test(t, func(t *testing.T) {
		b := buckettest.NewMemory()
		runAs(t, "shop")
		production, alice := startProduction(t, b)
		before := time.Now()

		runAs(t, "shop-pr-17")
		preview := startRestoring(t, 1, b).Nodes[0]
		time.Sleep(20 * time.Second)

		for _, whileDown := range []func(){
			func() {},
			func() {
				runAs(t, "")
				takeWithTool(t, b, time.Time{})
			},
			func() {
				runAs(t, "")
				takeWithTool(t, b, before)
				runAs(t, "shop-pr-17")
				preview.Stop()
				preview.Restart()
			},
		} {
			expectNotes(t, alice, "note")
			production.Stop()
			production.Wipe()
			whileDown()
			time.Sleep(3 * time.Minute)
			expectWaiting(t, preview, `"FLY_APP_NAME=shop"`)
			expectWaiting(t, preview, "its own bucket or prefix")

			runAs(t, "shop")
			production.Restart()
			must.Do(production.Ready(within(t, time.Minute)))
		}
	})
}

// On an unknown platform, the newer of two waiting nodes restores the backup.
func TestApplication_UnknownPlatform(t *testing.T) {
	heavy.Only(t)
	synctest.Test(t, func(t *testing.T) {
		b := buckettest.NewMemory()
		production, alice := startProduction(t, b)
		preview := startRestoring(t, 1, b).Nodes[0]
		time.Sleep(time.Minute)

		production.Stop()
		production.Wipe()
		time.Sleep(5 * time.Second)
		production.Restart()
		must.Do(production.Ready(within(t, 10*time.Second)))
		expectNotes(t, alice, "note")
		assert.Equal(t, "", preview.Status().ClusterID)
	})
}

// An application without a volume continues after the command that it names.
func TestApplication_Renamed(t *testing.T) {
	heavy.Only(t)
	for name, tt := range map[string]struct{ application, clusterName, toolIn string }{
		"a tool in the application": {"store", "", "store"},
		"a tool on a laptop":        {"store", "", ""},
		"another cluster name":      {"shop", "talk", "shop"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := buckettest.NewMemory()
				runAs(t, "shop")
				n, alice := startProduction(t, b)
				n.Stop()
				n.Wipe()

				runAs(t, tt.application)
				n.Options.ClusterName = tt.clusterName
				n.Restart()
				time.Sleep(time.Minute)
				expectWaiting(t, n, "restore --take-bucket")

				runAs(t, tt.toolIn)
				takeWithTool(t, b, time.Time{})
				n.Stop()
				runAs(t, tt.application)
				n.Restart()
				must.Do(n.Ready(within(t, time.Minute)))
				expectNotes(t, alice, "note")
			})
		})
	}
}

// A clone of the volumes starts while production is down. It must not delete the
// files that its users delete. If production is lost, one command makes the clone
// the owner.
func TestApplication_Clone(t *testing.T) {
	heavy.Only(t)
	for name, tt := range map[string]struct {
		nodes, laterFiles int
		application       string
	}{
		"old":         {1, 1, "shop"},
		"old cluster": {2, 1, "shop"},
		"staging":     {1, 0, "shop-staging"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				runAs(t, "shop")
				c := chattest.New(t, tt.nodes, chattest.OnDisk())
				alice := c.Client("alice")
				sendFile := func() client.Receipt {
					draft := client.Draft{Attachments: []client.Attachment{must.Get(uploadText(t, alice, "photo"))}}
					return must.Get(alice.Send(t.Context(), client.ToUser("alice"), draft))
				}
				sent := sendFile()

				var copies []string
				for _, n := range c.Nodes {
					synctest.Wait()
					dir := t.TempDir() + "/copy"
					must.Do(diskscan.Copy(dir, n.Options.DataDir))
					must.Do(os.Chmod(dir, 0o700))
					copies = append(copies, dir)
				}
				for range tt.laterFiles {
					sendFile()
				}
				for _, n := range c.Nodes {
					n.Stop()
				}

				runAs(t, tt.application)
				clone := chattest.New(t, tt.nodes, chattest.WithOptions(func(i int, o *chat.Options) {
					o.Bucket = c.Bucket
					o.DataDir = copies[i]
				}))
				tester := clone.Client("alice")
				must.Do(tester.Delete(t.Context(), sent.RoomID, sent.Seq))
				time.Sleep(4 * time.Minute)
				assert.Equal(t, 1+tt.laterFiles, len(c.Bucket.Objects("files/")))

				status := clone.Leader().Status()
				namesCommand := func(f cluster.Finding) bool { return strings.Contains(f.Fix, "run take-bucket") }
				assert.True(t, slices.ContainsFunc(status.Findings, namesCommand), "got %+v", status.Findings)

				runAs(t, "shop")
				for _, n := range c.Nodes {
					n.Restart()
				}
				c.WaitStable()
				sendFile()
				for _, n := range c.Nodes {
					n.Stop()
				}

				must.Do(offline.TakeBucket(t.Context(), c.Bucket, status.ClusterID))
				time.Sleep(bucketCheckTime)
				must.Get(uploadText(t, tester, "photo"))
			})
		})
	}
}

// The servers of a cluster have lost the bucket, and new nodes with Restore have
// a working key and other seeds. The lease leads them to the running servers.
func TestRestoreOption_OwnerRuns(t *testing.T) {
	heavy.Only(t)
	for name, tt := range map[string]struct {
		secret, want string
		outage       time.Duration
	}{
		"the same secret": {"s", "still runs at", 6 * time.Minute},
		"a new secret":    {"t", "another cluster secret", time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := buckettest.NewMemory()
				revoked := buckettest.NewMemory()
				c := chattest.New(t, 2, chattest.WithOptions(func(_ int, o *chat.Options) {
					o.Bucket = route{b, revoked}
					o.BackupWindow = time.Hour
				}))
				old := slices.Clone(c.Nodes)
				alice := c.Client("alice")
				sendBackedUp(t, c, alice, "note")

				revoked.Fail(errors.New("access denied"))
				for range 2 {
					c.Add(func(o *chat.Options) {
						o.Bucket = b
						o.BackupWindow = time.Hour
						o.Restore = true
						o.BootstrapExpect = 2
						o.Seeds = []string{"n3.sim:8443", "n4.sim:8443"}
						o.ClusterSecret = []byte(strings.Repeat(tt.secret, 32))
					})
				}
				time.Sleep(tt.outage)
				must.Get(alice.Send(t.Context(), client.ToUser("alice"), client.Draft{Text: "only on the disks"}))
				expectWaiting(t, c.Nodes[2], tt.want)

				for _, n := range old {
					n.Kill()
				}
				if tt.outage > 5*time.Minute { // such a loss needs an operator
					time.Sleep(20 * time.Second)
					expectWaiting(t, c.Nodes[2], "but the backup ends at")
				} else {
					must.Do(c.Nodes[2].Ready(within(t, time.Minute)))
				}
			})
		})
	}
}

// Only a cluster of several servers is reminded of the option.
func TestRestoreOption_LeftOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		isReminded := func(n *chattest.Node) bool {
			return slices.ContainsFunc(n.Status().Findings, func(f cluster.Finding) bool { return f.Code == cluster.RestoreLeftOn })
		}

		b := buckettest.NewMemory()
		c := startRestoring(t, 1, b)
		c.WaitStable()
		assert.False(t, isReminded(c.Nodes[0]))

		c.Add(func(o *chat.Options) { o.Bucket = b })
		c.WaitStable()
		assert.True(t, isReminded(c.Nodes[0]))
		assert.False(t, isReminded(c.Nodes[1]))
	})
}

// The command "railway run" gives a laptop the variables of production.
func TestApplication_RailwayRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		t.Setenv("RAILWAY_ENVIRONMENT_ID", "production")
		t.Setenv("RAILWAY_SERVICE_ID", "shop")
		t.Setenv("RAILWAY_REPLICA_ID", "1")
		b := buckettest.NewMemory()
		production, _ := startProduction(t, b)
		production.Stop()

		t.Setenv("RAILWAY_REPLICA_ID", "")
		laptop := startRestoring(t, 1, b).Nodes[0]
		time.Sleep(10 * time.Second)
		expectWaiting(t, laptop, "its own bucket or prefix")
	})
}
