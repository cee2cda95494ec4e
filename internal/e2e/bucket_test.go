package e2e

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"maps"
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
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// bucketCheckTime is enough for each node to check its bucket.
const bucketCheckTime = 16 * time.Second

// firstLeaseTime is enough for a new cluster to take its bucket. That adds a
// log entry, which a test that counts entries must wait for.
const firstLeaseTime = 3 * time.Second

// expectBucketFindings waits for the next check, and expects that exactly the
// given nodes report a finding with the code.
func expectBucketFindings(t *testing.T, c *chattest.Cluster, code cluster.Code, want ...*chattest.Node) {
	t.Helper()
	time.Sleep(bucketCheckTime)
	for _, n := range c.Nodes {
		if n.Node == nil {
			continue
		}
		findings := n.Status().Findings
		got := slices.ContainsFunc(findings, func(f cluster.Finding) bool { return f.Code == code })
		if got != slices.Contains(want, n) {
			t.Errorf("%s reports %s: got %t; its findings are %+v", n.Name, code, got, findings)
		}
	}
}

func restartWithBucket(c *chattest.Cluster, n *chattest.Node, b chat.Bucket) {
	n.Stop()
	n.Options.Bucket = b
	n.Restart()
	c.WaitStable()
}

func copyBucket(t *testing.T, from *buckettest.Memory) *buckettest.Memory {
	to := buckettest.NewMemory()
	for key, data := range from.Objects("") {
		must.Do(to.Put(t.Context(), key, bytes.NewReader(data), int64(len(data))))
	}
	return to
}

// TestBucket_Differs: a node with a bucket of its own is reported, and does not
// claim that bucket when it becomes the leader. A node without one is reported
// by the leader.
func TestBucket_Differs(t *testing.T) {
	heavy.OrRace(t)
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 3)
		expectBucketFindings(t, c, cluster.BucketDiffers)

		odd := c.Others(c.Leader())[0]
		own := buckettest.NewMemory()
		restartWithBucket(c, odd, own)
		must.Do(odd.Admin().TransferLeadership(t.Context(), odd.Name))
		expectBucketFindings(t, c, cluster.BucketDiffers, odd)
		if got := own.Objects(""); len(got) > 0 {
			t.Errorf("the wrong bucket has the keys %q", slices.Collect(maps.Keys(got)))
		}

		restartWithBucket(c, odd, nil)
		expectBucketFindings(t, c, cluster.OptionsDiffer, c.Leader())
	})
}

// TestBucket_OwnDirectories: of new nodes with a bucket each, only one may use
// its bucket.
func TestBucket_OwnDirectories(t *testing.T) {
	heavy.Only(t)
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 3, chattest.WithOptions(func(_ int, o *chat.Options) { o.Bucket = buckettest.NewMemory() }))
		time.Sleep(bucketCheckTime)
		losers := slices.DeleteFunc(slices.Clone(c.Nodes), func(n *chattest.Node) bool {
			return len(n.Options.Bucket.(*buckettest.Memory).Objects("owner")) > 0
		})
		if len(losers) != 2 {
			t.Errorf("%d buckets have no lease, want 2", len(losers))
		}
		expectBucketFindings(t, c, cluster.BucketDiffers, losers...)
	})
}

// TestBucket_Copy moves a cluster to a copy of its bucket, by restarting its
// nodes in any order. The original is rejected from then on, until the cluster
// takes it again.
func TestBucket_Copy(t *testing.T) {
	heavy.Only(t)
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 3)
		expectBucketFindings(t, c, cluster.BucketDiffers)

		copied := copyBucket(t, c.Bucket)
		for _, n := range c.Nodes {
			restartWithBucket(c, n, copied)
		}
		expectBucketFindings(t, c, cluster.BucketDiffers)
		must.Get(uploadText(t, c.Client("alice"), "text"))

		odd := c.Leader()
		restartWithBucket(c, odd, c.Bucket)
		must.Do(odd.Admin().TransferLeadership(t.Context(), odd.Name))
		expectBucketFindings(t, c, cluster.BucketDiffers, odd)

		must.Do(offline.TakeBucket(t.Context(), c.Bucket, odd.Status().ClusterID))
		time.Sleep(bucketCheckTime)
		expectBucketFindings(t, c, cluster.BucketDiffers, c.Others(odd)...)
	})
}

// TestBucket_AllDisksLost: nodes that have all lost their disks form no empty
// cluster, in which anybody could register the names of the users. They also
// wait while they cannot read the bucket. An empty bucket ends the wait.
func TestBucket_AllDisksLost(t *testing.T) {
	heavy.OrRace(t)
	synctest.Test(t, func(t *testing.T) {
		b := buckettest.NewMemory()
		c := chattest.New(t, 3, chattest.WithOptions(func(_ int, o *chat.Options) { o.Bucket = b }))
		must.Get(uploadText(t, c.Client("alice"), "text"))

		for _, n := range c.Nodes {
			n.Kill()
		}
		b.Fail(errors.New("no such host"))
		for _, n := range c.Nodes {
			n.Wipe()
			n.Restart()
		}

		expectWait := func(reason string) {
			t.Helper()
			if err := c.Nodes[0].Ready(within(t, 10*time.Second)); err == nil || !strings.Contains(err.Error(), reason) {
				t.Fatalf("got %v, want an error with %q", err, reason)
			}
		}
		expectWait("no such host")
		b.Heal()
		expectWait("it has no backup")

		for key := range b.Objects("") {
			must.Do(b.Delete(t.Context(), key))
		}
		c.WaitStable()
	})
}

// TestBucket_Down: a cluster chats, restarts and stops while its bucket hangs,
// and finds the bucket afterwards.
func TestBucket_Down(t *testing.T) {
	heavy.Only(t)
	synctest.Test(t, func(t *testing.T) {
		b := buckettest.NewMemory()
		start := time.Now()
		c := chattest.New(t, 3, chattest.WithOptions(func(_ int, o *chat.Options) { o.Bucket = b }))

		b.Hang()
		must.Get(c.Client("alice").Send(t.Context(), client.ToUser("alice"), client.Draft{Text: "hello"}))
		restartWithBucket(c, c.Leader(), b)
		if elapsed := time.Since(start); elapsed > 15*time.Second {
			t.Errorf("that took %v of simulated time", elapsed)
		}

		time.Sleep(30 * time.Second)
		expectBucketFindings(t, c, cluster.BucketFails, c.Nodes...)

		b.Heal()
		b.Fail(errors.New("wrong credentials"))
		time.Sleep(time.Minute)
		if f := c.Nodes[0].Status().Findings; len(f) == 0 || !strings.Contains(f[0].Text, "wrong credentials") {
			t.Errorf("got %+v, want the cause", f)
		}

		b.Heal()
		expectBucketFindings(t, c, cluster.BucketFails)
		expectBucketFindings(t, c, cluster.BucketDiffers)
	})
}

// route is the way from one node to a bucket. Each call also passes through
// faults, which has no objects.
type route struct {
	chat.Bucket
	faults *buckettest.Memory
}

func (r route) Open(ctx context.Context, key string) (io.ReadSeekCloser, error) {
	if _, err := r.faults.Open(ctx, key); !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	return r.Bucket.Open(ctx, key)
}

func (r route) Put(ctx context.Context, key string, data io.Reader, size int64) error {
	if err := r.faults.Delete(ctx, key); err != nil {
		return err
	}
	return r.Bucket.Put(ctx, key, data, size)
}

func faultsOf(n *chattest.Node) *buckettest.Memory { return n.Options.Bucket.(route).faults }

// routeFaults are the ways in which a node can lose its bucket.
var routeFaults = map[string]func(*buckettest.Memory){
	"fails": func(b *buckettest.Memory) { b.Fail(errors.New("no route to host")) },
	"hangs": (*buckettest.Memory).Hang,
	"rejects writes": func(b *buckettest.Memory) {
		b.Intercept(func(_ context.Context, call buckettest.Call) error {
			if call.Method == "Open" {
				return nil
			}
			return errors.New("access denied")
		})
	},
}

// startWithRoutes starts three nodes, each with its own route to one bucket.
func startWithRoutes(t *testing.T) *chattest.Cluster {
	shared := buckettest.NewMemory()
	c := chattest.New(t, 3, chattest.WithOptions(func(_ int, o *chat.Options) {
		o.Bucket = route{shared, buckettest.NewMemory()}
	}))
	time.Sleep(bucketCheckTime)
	return c
}

// TestBucket_LeaderCutOff takes the bucket from the leader and from one follower.
// The third node must lead within 90 seconds, store files, and remain the leader.
func TestBucket_LeaderCutOff(t *testing.T) {
	heavy.Only(t)
	t.Parallel()
	for name, breakRoute := range routeFaults {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := startWithRoutes(t)
				leader, followers := c.Leader(), c.Others(c.Leader())
				term := leader.Status().Term
				breakRoute(faultsOf(leader))
				faultsOf(followers[0]).Fail(errors.New("no route to host"))

				time.Sleep(25 * time.Second)
				assert.Equal(t, term, c.Leader().Status().Term)
				time.Sleep(65 * time.Second)
				assert.Equal(t, followers[1].Name, c.Leader().Name)
				assert.Equal(t, term+1, c.Leader().Status().Term)

				must.Get(uploadText(t, c.Client("alice", followers[1]), "text"))
				expectBucketFindings(t, c, cluster.BucketDiffers)
			})
		})
	}
}

// TestBucket_AllCutOff: a bucket that fails for all nodes causes at most one
// election, even if the nodes get it back at different times.
func TestBucket_AllCutOff(t *testing.T) {
	heavy.Only(t)
	t.Parallel()
	for name, breakRoute := range routeFaults {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := startWithRoutes(t)
				term := c.Leader().Status().Term
				for _, n := range c.Nodes {
					breakRoute(faultsOf(n))
				}
				time.Sleep(3 * time.Minute)

				for _, n := range append(c.Others(c.Leader()), c.Leader()) {
					faultsOf(n).Heal()
					time.Sleep(10 * time.Second)
				}
				must.Get(uploadText(t, c.Client("alice"), "text"))
				assert.True(t, c.Leader().Status().Term <= term+1, "term %d, was %d", c.Leader().Status().Term, term)
			})
		})
	}
}

// TestBucket_ReadOnlySuccessor shows a known limit, and its remedy: a successor
// that cannot write to the bucket leads until an operator chooses another voter.
func TestBucket_ReadOnlySuccessor(t *testing.T) {
	heavy.Only(t)
	synctest.Test(t, func(t *testing.T) {
		c := startWithRoutes(t)
		followers := c.Others(c.Leader())
		reader, writer := followers[0], followers[1]
		routeFaults["fails"](faultsOf(c.Leader()))
		routeFaults["fails"](faultsOf(writer))
		routeFaults["rejects writes"](faultsOf(reader))
		time.Sleep(90 * time.Second)

		faultsOf(writer).Heal()
		time.Sleep(2 * time.Minute)
		assert.Equal(t, reader.Name, c.Leader().Name)
		assert.True(t, hasFinding(reader.Status(), "BUCKET_FAILS", reader.Name), "%v", reader.Status().Findings)

		must.Do(reader.Admin().TransferLeadership(t.Context(), writer.Name))
		time.Sleep(bucketCheckTime)
		must.Get(uploadText(t, c.Client("alice", writer), "text"))
	})
}

// TestBucket_NoSuccessorInCopy: a leader without the bucket does not give way to a
// node that has only a copy of the bucket.
func TestBucket_NoSuccessorInCopy(t *testing.T) {
	heavy.Only(t)
	synctest.Test(t, func(t *testing.T) {
		c := startWithRoutes(t)
		leader, followers := c.Leader(), c.Others(c.Leader())
		restartWithBucket(c, followers[0], copyBucket(t, leader.Options.Bucket.(route).Bucket.(*buckettest.Memory)))
		time.Sleep(2 * bucketCheckTime)

		faultsOf(leader).Fail(errors.New("no route to host"))
		faultsOf(followers[1]).Fail(errors.New("no route to host"))
		time.Sleep(90 * time.Second)
		assert.Equal(t, leader.Name, c.Leader().Name)
	})
}

func uploadText(t *testing.T, cl *client.Client, text string) (client.Attachment, error) {
	return cl.Upload(t.Context(), strings.NewReader(text), client.UploadOptions{Name: "a.txt"})
}

// TestBucket_Recover: a recovered cluster has the old files and stores new
// ones, without a further step.
func TestBucket_Recover(t *testing.T) {
	heavy.Only(t)
	var dir string
	var old client.Attachment
	b := buckettest.NewMemory()
	parent := t.TempDir()

	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 2, chattest.WithOptions(func(i int, o *chat.Options) {
			o.Bucket = b
			if i == 0 {
				o.DataDir = parent + "/n1"
			}
		}))
		old = must.Get(uploadText(t, c.Client("alice"), "old"))
		dir = c.Nodes[0].Options.DataDir
		for _, n := range c.Nodes {
			n.Stop()
		}
	})

	must.Get(offline.Recover(t.Context(), dir, "n2"))
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 1, chattest.WithOptions(func(_ int, o *chat.Options) {
			o.DataDir = dir
			o.Bucket = b
		}))
		alice := c.Client("alice")
		time.Sleep(10 * time.Second) // for the end of the lease
		must.Get(uploadText(t, alice, "new"))
		download := must.Get(alice.Download(t.Context(), old.URI))
		if got := must.Get(io.ReadAll(download)); string(got) != "old" {
			t.Errorf("got %q, want the old file", got)
		}
		must.Do(download.Close())
	})
}

// TestBucket_AwaitLeaseEnd: the check before a recovery sees a cluster that
// runs, waits for the lease of one that has crashed, and soon gives up a bucket
// that does not respond. It does not take a wrong bucket for a stopped cluster.
func TestBucket_AwaitLeaseEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, b := startWithBackup(t, 1, time.Hour)
		expectError(t, offline.AwaitLeaseEnd(t.Context(), b, nil), offline.ErrBucketInUse)

		err := offline.AwaitLeaseEnd(t.Context(), buckettest.NewMemory(), nil)
		if err == nil || !strings.Contains(err.Error(), "the bucket is empty") {
			t.Errorf("a wrong bucket: got %v", err)
		}

		c.Nodes[0].Kill()
		must.Do(offline.AwaitLeaseEnd(within(t, time.Minute), b, nil))

		b.Intercept(func(ctx context.Context, _ buckettest.Call) error {
			<-ctx.Done()
			return ctx.Err()
		})
		start := time.Now()
		if err := offline.AwaitLeaseEnd(t.Context(), b, nil); err == nil || time.Since(start) > 10*time.Second {
			t.Errorf("a silent bucket: got %v after %v", err, time.Since(start))
		}
	})
}

// TestBucket_Clone: a copy of the data directory beside its original deletes no
// file, and the original loses no time through a crash.
func TestBucket_Clone(t *testing.T) {
	heavy.Only(t)
	b := buckettest.NewMemory()
	parent := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		start := func(dir string) *chattest.Cluster {
			return chattest.New(t, 1, chattest.WithOptions(func(_ int, o *chat.Options) {
				o.DataDir = parent + dir
				o.Bucket = b
			}))
		}

		ctx := t.Context()
		original := start("/original")
		alice := original.Client("alice")
		draft := client.Draft{Attachments: []client.Attachment{must.Get(uploadText(t, alice, "photo"))}}
		sent := must.Get(alice.Send(ctx, client.ToUser("alice"), draft))

		original.Nodes[0].Kill()
		must.Do(os.CopyFS(parent+"/clone", os.DirFS(parent+"/original")))
		must.Do(os.Chmod(parent+"/clone", 0o700))
		original.Nodes[0].Restart()
		must.Get(uploadText(t, alice, "after the crash"))

		clone := start("/clone")
		must.Do(clone.Client("alice").Delete(ctx, sent.RoomID, sent.Seq))
		time.Sleep(5 * time.Minute)
		expectBucketFindings(t, clone, cluster.BucketOfOtherCluster, clone.Nodes...)

		original.Nodes[0].Stop()
		time.Sleep(5 * time.Minute)
		assert.Equal(t, 2, len(b.Objects("files/")))

		original.Nodes[0].Restart()
		must.Get(uploadText(t, alice, "after the restart"))
	})
}

// TestBucket_Replaced: a restore does not take the bucket from a cluster that
// runs. A cluster that returns after its restore accepts no message, until it
// takes the bucket back.
func TestBucket_Replaced(t *testing.T) {
	heavy.Only(t)
	dir := t.TempDir() + "/new"
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		c := chattest.New(t, 3, chattest.WithOptions(func(_ int, o *chat.Options) { o.BackupWindow = time.Hour }))
		alice := c.Client("alice")
		id := c.Nodes[0].Status().ClusterID
		send := func() error {
			_, err := alice.Send(within(t, 10*time.Second), client.ToUser("alice"), client.Draft{Text: "hello"})
			return err
		}

		must.Do(send())
		untilBackedUp(c)
		o := offline.RestoreOptions{NodeID: "new", Advertise: "new:1", DataDir: dir, Bucket: c.Bucket, TakeBucket: true}
		_, err := offline.RestoreAt(ctx, time.Time{}, o)
		assert.IsError(t, err, offline.ErrBucketInUse)

		for _, n := range c.Nodes {
			n.Kill()
		}
		must.Get(offline.RestoreAt(ctx, time.Time{}, o))
		for _, n := range c.Nodes {
			n.Restart()
			assert.IsError(t, n.Err(), chat.ErrOtherCluster)
		}
		assert.Error(t, send())
		expectBucketFindings(t, c, cluster.ClusterReplaced, c.Nodes...)

		must.Do(offline.TakeBucket(ctx, c.Bucket, id))
		expectBucketFindings(t, c, cluster.ClusterReplaced)
		must.Do(send())
		untilBackedUp(c)
	})
}

// TestBucket_StopDuringTransfers: uploads and downloads that wait for the
// bucket delay a shutdown only by the five seconds that each transfer gets,
// and the two for the lease.
func TestBucket_StopDuringTransfers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 1)
		alice := c.Client("alice")
		file := must.Get(uploadText(t, alice, "first"))

		c.Bucket.Hang()
		go func() { _, _ = uploadText(t, alice, "second") }()
		go func() { _, _ = alice.Download(t.Context(), file.URI) }()
		time.Sleep(time.Second)

		start := time.Now()
		c.Nodes[0].Stop()
		if time.Since(start) > 8*time.Second {
			t.Errorf("the stop took %v of simulated time", time.Since(start))
		}
	})
}
