package e2e

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"example.com/chat"
	"example.com/chat/fsm/bucket/buckettest"
	"example.com/chat/fsm/offline"
	"example.com/chat/internal/dev/diskscan"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

var errSlowDown = errors.New("503 slow down")

// oneProcess is an application with one node, a backup and Options.Restore.
type oneProcess struct {
	*chattest.Node
	t       *testing.T
	cluster *chattest.Cluster
	bucket  *buckettest.Memory
	logs    *observer.ObservedLogs
	alice   *client.Client
	notes   []string // that were acknowledged
}

func withOneProcess(t *testing.T, test func(t *testing.T, p *oneProcess), options ...chattest.Option) {
	synctest.Test(t, func(t *testing.T) {
		core, logs := observer.New(zap.InfoLevel)
		p := &oneProcess{t: t, bucket: buckettest.NewMemory(), logs: logs}
		p.cluster = chattest.New(t, 1, append(options, chattest.WithOptions(func(_ int, o *chat.Options) {
			o.Bucket = p.bucket
			o.BackupWindow = time.Hour
			o.Restore = true
			o.Logger = zap.New(core)
		}))...)
		p.Node = p.cluster.Nodes[0]
		p.alice = p.cluster.Client("alice")

		p.send(1)
		untilBackedUp(p.cluster)
		t.Cleanup(func() {
			if !t.Failed() {
				return
			}
			for _, line := range logs.All() {
				t.Log(line.Time.Format(time.TimeOnly), line.Message, line.ContextMap())
			}
		})
		test(t, p)
	})
}

func (p *oneProcess) send(count int) {
	for range count {
		text := fmt.Sprint(len(p.notes), " at ", time.Now().UnixMilli())
		must.Get(p.alice.Send(p.t.Context(), client.ToUser("alice"), client.Draft{Text: text}))
		p.notes = append(p.notes, text)
	}
}

// shutDown returns the error of Close.
func (p *oneProcess) shutDown() error {
	err := p.Close()
	p.Stop()
	return err
}

// startEmpty starts the successor of a stopped node without its disk, and
// reports whether it calls the shutdown clean.
func (p *oneProcess) startEmpty() (isClean bool) {
	p.Wipe()
	p.Restart()
	must.Do(p.Ready(within(p.t, 2*time.Minute)))

	restores := p.logs.FilterMessage("restored the newest state from the bucket").All()
	return restores[len(restores)-1].ContextMap()["clean shutdown"].(bool)
}

// copyDisk returns a copy of the data directory, like a snapshot of a volume.
// The node must not run.
func (p *oneProcess) copyDisk() string {
	dir := p.t.TempDir() + "/copy"
	must.Do(diskscan.Copy(dir, p.Options.DataDir))
	must.Do(os.Chmod(dir, 0o700))
	return dir
}

func (p *oneProcess) expectFinding(code cluster.Code, text string) {
	p.t.Helper()
	findings := p.Status().Findings
	matches := func(f cluster.Finding) bool { return f.Code == code && strings.Contains(f.Text+f.Fix, text) }
	assert.True(p.t, slices.ContainsFunc(findings, matches), "got %+v, want %s with %q", findings, code, text)
}

// failBelow makes the calls for some keys of a bucket fail.
func failBelow(b *buckettest.Memory, method, prefix string) {
	b.Intercept(func(_ context.Context, call buckettest.Call) error {
		if call.Method == method && strings.HasPrefix(call.Key, prefix) {
			return errSlowDown
		}
		return nil
	})
}

// A short outage at the shutdown does not make the successor wait for the lease.
func TestOneProcess_OutageAtShutdown(t *testing.T) {
	withOneProcess(t, func(t *testing.T, p *oneProcess) {
		p.send(10)
		failBelow(p.bucket, "Put", "")
		time.AfterFunc(time.Second, p.bucket.Heal)
		assert.NoError(t, p.shutDown())

		start := time.Now()
		assert.True(t, p.startEmpty())
		assert.True(t, time.Since(start) < 10*time.Second, "the successor has waited for the lease")
		expectNotes(t, p.alice, p.notes...)
	})
}

// A node that has uploaded everything still reports a loss if its backup is
// gone, or is no longer the one that a successor restores.
func TestOneProcess_BucketLost(t *testing.T) {
	withOneProcess(t, func(t *testing.T, p *oneProcess) {
		for key := range p.bucket.Objects("") {
			must.Do(p.bucket.Delete(t.Context(), key))
		}
		assert.Error(t, p.shutDown(), "after the bucket was emptied")
	})

	withOneProcess(t, func(t *testing.T, p *oneProcess) {
		time.Sleep(20 * time.Second) // renewals have become rare
		must.Do(offline.TakeBucket(t.Context(), p.bucket, "other"))
		assert.Error(t, p.shutDown(), "after another cluster has taken the bucket")
	})
}

// A node that stops right after its start loses nothing, and releases the lease.
func TestOneProcess_ShortLife(t *testing.T) {
	withOneProcess(t, func(t *testing.T, p *oneProcess) {
		p.send(3)
		p.Kill()

		p.Restart()
		for round := range 3 {
			assert.NoError(t, p.shutDown())
			start := time.Now()
			isClean := p.startEmpty()
			assert.True(t, isClean || round == 0) // the first node has not replayed its log
			assert.True(t, time.Since(start) < 10*time.Second, "the successor has waited for the lease")
			p.send(1)
		}
		expectNotes(t, p.alice, p.notes...)
	})
}

// Of three nodes, only the last one reports a loss, and none waits for long.
func TestOneProcess_LastOfThree(t *testing.T) {
	heavy.Only(t)
	synctest.Test(t, func(t *testing.T) {
		b := buckettest.NewMemory()
		c := startRestoring(t, 3, b)
		c.WaitStable()
		alice := c.Client("alice")
		sendBackedUp(t, c, alice, "old")

		b.Fail(errSlowDown)
		must.Get(alice.Send(t.Context(), client.ToUser("alice"), client.Draft{Text: "new"}))
		c.WaitStable()
		followers := c.Others(c.Leader())
		last := c.Leader()
		for _, n := range followers {
			n.Stop()
		}

		start := time.Now()
		assert.Error(t, last.Close())
		assert.True(t, time.Since(start) < 10*time.Second, "Close has taken %v of simulated time", time.Since(start))
	})
}

func TestOneProcess_NoBackupWindow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.Start(t, 1, chattest.WithOptions(func(_ int, o *chat.Options) { o.Restore = true }))
		n := c.Nodes[0]
		time.Sleep(10 * time.Second)
		expectWaiting(t, n, "Options.BackupWindow")
		n.Stop()

		// A cluster that exists gets a finding and an error instead.
		n.Options.Restore = false
		n.Restart()
		c.WaitStable()
		n.Stop()
		n.Options.Restore = true
		n.Restart()
		c.WaitStable()
		(&oneProcess{Node: n, t: t}).expectFinding(cluster.BackupBehind, "no backup window")
		assert.Error(t, n.Close())
	})
}

// A cluster that a tool has restored can be lost again before its own first
// base.
func TestOneProcess_ToolWritesBase(t *testing.T) {
	heavy.Only(t)
	withOneProcess(t, func(t *testing.T, p *oneProcess) {
		p.Stop()
		p.Wipe()
		must.Get(offline.RestoreAt(t.Context(), time.Time{}, offline.RestoreOptions{
			Bucket:     p.bucket,
			NodeID:     p.Name,
			DataDir:    p.Options.DataDir,
			Advertise:  p.Addr,
			TakeBucket: true,
		}))

		p.bucket.Intercept(func(_ context.Context, call buckettest.Call) error {
			if call.Method == "Put" && strings.Contains(call.Key, "/base/") {
				return errSlowDown
			}
			return nil
		})
		p.Restart()
		p.send(3)
		time.Sleep(5 * time.Second)
		p.Kill()

		p.bucket.Heal()
		p.startEmpty()
		expectNotes(t, p.alice, p.notes...)
	}, chattest.OnDisk())
}

// A node that starts with an old snapshot of its volume serves nobody, and
// changes nothing. That holds however recent the snapshot is, and however often
// the node restarts.
func TestOneProcess_OldDisk(t *testing.T) {
	heavy.OrRace(t)
	for name, continueOriginal := range map[string]func(*oneProcess){
		"the lease knows": func(p *oneProcess) {
			p.send(20)
			time.Sleep(bucketCheckTime)
		},
		"the lease was deleted": func(p *oneProcess) {
			p.send(1)
			time.Sleep(bucketCheckTime)
			must.Do(p.bucket.Delete(p.t.Context(), "owner"))
		},
		"only the backup knows": func(p *oneProcess) {
			time.Sleep(time.Minute + bucketCheckTime/2)
			p.send(1)
			time.Sleep(time.Second)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withOneProcess(t, func(t *testing.T, p *oneProcess) {
				p.Kill()
				old := p.copyDisk()
				p.Restart()
				continueOriginal(p)
				p.Kill()
				before := p.bucket.Objects("")

				p.Options.DataDir = old
				for range 6 {
					p.Restart()
					assert.IsError(t, p.Err(), chat.ErrOtherCluster)
					time.Sleep(10 * time.Second)
					p.expectFinding(cluster.ClusterReplaced, "--restore")
					p.Stop()
				}
				assert.True(t, reflect.DeepEqual(before, p.bucket.Objects("")), "the node has changed the bucket")

				p.startEmpty()
				expectNotes(t, p.alice, p.notes...)
			}, chattest.OnDisk())
		})
	}
}

// Without Restore, an old disk serves while the bucket is unreachable, but never
// replaces the backup. When an operator accepts the loss, the backup continues.
func TestOneProcess_OldDiskInOutage(t *testing.T) {
	heavy.Only(t)
	for _, messages := range []int{0, 40} {
		withOneProcess(t, func(t *testing.T, p *oneProcess) {
			id := p.Status().ClusterID
			p.Kill()
			old := p.copyDisk()
			oldNotes := slices.Clone(p.notes)
			p.Restart()
			p.send(20)
			p.Stop()

			p.bucket.Hang()
			p.Options.DataDir = old
			p.Options.Restore = false
			p.notes = oldNotes
			p.Restart()
			must.Do(p.Ready(within(t, 10*time.Second)))
			p.send(messages)
			p.Kill()
			p.Restart()

			p.bucket.Heal()
			time.Sleep(time.Minute)
			assert.IsError(t, p.Err(), chat.ErrOtherCluster, "after %d messages", messages)

			must.Do(offline.TakeBucket(t.Context(), p.bucket, id))
			time.Sleep(bucketCheckTime)
			assert.NoError(t, p.Err())
			p.send(1)
			p.Stop()
			p.Restart()
			assert.NoError(t, p.Err())
			p.Stop()

			p.Options.Restore = true
			assert.True(t, p.startEmpty())
			expectNotes(t, p.alice, p.notes...)
		}, chattest.OnDisk())
	}
}

// With Restore, an old disk serves nobody while the bucket is unreachable, and so
// has nothing to lose.
func TestOneProcess_OldDiskWaits(t *testing.T) {
	heavy.OrRace(t)
	withOneProcess(t, func(t *testing.T, p *oneProcess) {
		p.Kill()
		old := p.copyDisk()
		p.Restart()
		p.send(5)
		p.Stop()

		p.bucket.Fail(errSlowDown)
		p.Options.DataDir = old
		p.Restart()
		assert.IsError(t, p.Ready(within(t, 20*time.Second)), client.ErrNoLeader)
		p.bucket.Heal()
		time.Sleep(bucketCheckTime)
		assert.IsError(t, p.Err(), chat.ErrOtherCluster)
		assert.NoError(t, p.shutDown())
	}, chattest.OnDisk())
}

// An accepted loss stays accepted after a restart. With few lost entries, the log
// of the old disk can end with the same index as the dropped one.
func TestOneProcess_SmallLoss(t *testing.T) {
	heavy.Only(t)
	for lost := 1; lost <= 4; lost++ {
		withOneProcess(t, func(t *testing.T, p *oneProcess) {
			id := p.Status().ClusterID
			p.Stop()
			old := p.copyDisk()
			p.Restart()
			p.send(lost)
			time.Sleep(3 * time.Second)
			p.Stop()

			p.Options.DataDir = old
			p.Restart()
			must.Do(offline.TakeBucket(t.Context(), p.bucket, id))
			time.Sleep(bucketCheckTime)
			untilBackedUp(p.cluster)

			p.Stop()
			p.Restart()
			assert.NoError(t, p.Err(), "after %d lost messages", lost)
		}, chattest.OnDisk())
	}
}

// Neither a clone nor a restore of a running node can stop it, not even with
// TakeBucket.
func TestOneProcess_Staging(t *testing.T) {
	heavy.Only(t)
	withOneProcess(t, func(t *testing.T, p *oneProcess) {
		p.Kill()
		clone := p.copyDisk()
		p.Restart()
		p.send(1)
		time.Sleep(3 * time.Second)

		restored := t.TempDir() + "/restored"
		o := offline.RestoreOptions{Bucket: p.bucket, NodeID: p.Name, DataDir: restored, Advertise: p.Addr}
		must.Get(offline.RestoreAt(t.Context(), time.Time{}, o))

		for _, dir := range []string{clone, restored} {
			staging := chattest.Start(t, 1, chattest.WithOptions(func(_ int, o *chat.Options) {
				o.DataDir = dir
				o.Bucket = p.bucket
			}))
			time.Sleep(time.Minute)
			err := offline.TakeBucket(t.Context(), p.bucket, staging.Nodes[0].Status().ClusterID)
			assert.IsError(t, err, offline.ErrBucketInUse)
		}

		p.Stop()
		p.Restart()
		p.send(1)
		untilBackedUp(p.cluster)
		assert.Equal(t, 0, len(p.Status().Findings))
	}, chattest.OnDisk())
}

// Of two new nodes with one bucket, only one serves. The other one takes over
// with its messages.
func TestOneProcess_TwoNewNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := buckettest.NewMemory()
		b.Intercept(func(context.Context, buckettest.Call) error {
			time.Sleep(50 * time.Millisecond)
			return nil
		})
		winner, loser := startRestoring(t, 1, b), startRestoring(t, 1, b)
		time.Sleep(20 * time.Second)
		if !winner.Nodes[0].Status().Ready {
			winner, loser = loser, winner
		}
		expectWaiting(t, loser.Nodes[0], "renews its lease")

		sendBackedUp(t, winner, winner.Client("alice"), "note")
		winner.Nodes[0].Stop()
		loser.WaitStable()
		expectNotes(t, loser.Client("alice"), "note")
	})
}

// The twentieth restore costs no more requests than the second.
func TestOneProcess_Requests(t *testing.T) {
	withOneProcess(t, func(t *testing.T, p *oneProcess) {
		var requests, untilFirstBase atomic.Int32
		p.bucket.Intercept(func(_ context.Context, call buckettest.Call) error {
			if call.Method != "Read" {
				requests.Add(1)
			}
			if call.Method == "Put" && strings.Contains(call.Key, "/done-") {
				untilFirstBase.Store(requests.Load())
			}
			return nil
		})

		var costs []int32
		for range heavy.Choose(5, 20) {
			p.Stop()
			requests.Store(0)
			assert.True(t, p.startEmpty())
			costs = append(costs, untilFirstBase.Load())

			time.Sleep(5 * time.Second)
			p.send(1)
		}
		t.Log(costs)
		assert.True(t, costs[len(costs)-1] <= costs[1], "the restores cost %v requests", costs)
		expectNotes(t, p.alice, p.notes...)
	})
}

// A sink hears of a gap only if the restore may have lost changes.
func TestOneProcess_SinkGaps(t *testing.T) {
	heavy.OrRace(t)
	var gaps atomic.Int32
	countGaps := func(_ context.Context, _ *chat.Node, events []chat.Event) error {
		for _, e := range events {
			if e.Kind == client.EventsSkipped {
				gaps.Add(1)
			}
		}
		return nil
	}

	withOneProcess(t, func(t *testing.T, p *oneProcess) {
		withOption := func() { p.startEmpty() }
		withTool := func() {
			p.Options.DataDir = t.TempDir() + "/restored"
			o := offline.RestoreOptions{Bucket: p.bucket, NodeID: p.Name, DataDir: p.Options.DataDir, Advertise: p.Addr}
			o.TakeBucket = true
			must.Get(offline.RestoreAt(t.Context(), time.Time{}, o))
			p.Restart()
		}

		killWithoutOption := func() {
			p.Stop()
			p.Options.Restore = false
			p.Restart()
			p.send(1)
			time.Sleep(time.Minute)
			p.Kill()
			p.Options.Restore = true
		}

		for _, restore := range []func(){withOption, withTool} {
			for i, stop := range []func(){p.Stop, p.Kill, killWithoutOption} {
				stop()
				restore()
				p.send(1)
				time.Sleep(5 * time.Second)
				assert.Equal(t, []int32{0, 0, 1}[i], gaps.Swap(0))
			}
		}
	}, withSinks(map[string]chat.Sink{"gaps": {Deliver: countGaps}}))
}

// TestOneProcess_Random deploys at random moments of outages, with the newest
// disk, an old one or none. A node that serves must have each acknowledged
// message, unless an operator has accepted the loss.
func TestOneProcess_Random(t *testing.T) {
	heavy.Only(t)
	randomized.Run(t, randomized.Seeds{Count: heavy.Choose(2, 50)}, func(t *testing.T, seed uint64) {
		shortcuts := chattest.WithOptions(func(_ int, o *chat.Options) {
			o.Test.ShortcutInterval = time.Duration(seed%2) * earlyShortcuts
		})
		withOneProcess(t, func(_ *testing.T, p *oneProcess) { deployRandomly(p, seed) }, chattest.OnDisk(), shortcuts)
	})
}

func deployRandomly(p *oneProcess, seed uint64) {
	t := p.t
	rng := rand.New(rand.NewPCG(seed, 0))
	upTo := func(d time.Duration) time.Duration { return time.Duration(rng.Int64N(int64(d))) }

	for range 6 {
		p.Stop()
		old := p.copyDisk()
		oldNotes := slices.Clone(p.notes)
		p.Restart()
		must.Do(p.Ready(within(t, time.Minute)))
		id := p.Status().ClusterID

		p.send(1 + rng.IntN(10))
		var outage *time.Timer
		if rng.IntN(2) == 0 {
			failBelow(p.bucket, []string{"Put", "List", "Open"}[rng.IntN(3)], "")
			outage = time.AfterFunc(upTo(40*time.Second), p.bucket.Heal)
		}
		time.Sleep(upTo(10 * time.Second))
		assert.NoError(t, p.shutDown())
		if outage != nil {
			outage.Stop()
			p.bucket.Heal()
		}

		switch rng.IntN(3) {
		case 0:
			p.Restart()
		case 1:
			p.startEmpty()
		default:
			p.Options.DataDir = old
			p.Restart()
			assert.IsError(t, p.Err(), chat.ErrOtherCluster)
			must.Do(offline.TakeBucket(t.Context(), p.bucket, id))
			p.notes = oldNotes
		}

		time.Sleep(bucketCheckTime)
		untilBackedUp(p.cluster)
		expectNotes(t, p.alice, p.notes...)
	}

	p.Stop()
	p.startEmpty()
	expectNotes(t, p.alice, p.notes...)
	must.Get(offline.VerifyBucket(t.Context(), p.bucket))
}
