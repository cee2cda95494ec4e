package backup

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/fsm/bucket/buckettest"
	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/membership/cluster"
)

var errDown = errors.New("the bucket is down")

// withCluster runs a test in fake time.
func withCluster(t *testing.T, test func(*testing.T, *fakeCluster)) {
	synctest.Test(t, func(t *testing.T) { test(t, startCluster(t, "c", buckettest.NewMemory())) })
}

// onPut makes each Put of a key that contains part begin with f.
func (c *fakeCluster) onPut(part string, f func(context.Context) error) {
	c.bucket.Intercept(func(ctx context.Context, call buckettest.Call) error {
		if call.Method == "Put" && strings.Contains(call.Key, part) {
			return f(ctx)
		}
		return nil
	})
}

func delay(d time.Duration) func(context.Context) error {
	return func(ctx context.Context) error {
		wait.Sleep(ctx, d)
		return nil
	}
}

func (c *fakeCluster) keys(part string) []string {
	return slices.Sorted(maps.Keys(c.bucket.Objects(ClusterPrefix(c.id) + part)))
}

func TestUploader_Idle(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.onPut(ClusterPrefix(c.id), func(context.Context) error {
			t.Error("an idle cluster has stored an object")
			return nil
		})

		time.Sleep(testWindow)
		c.elect(c.nodes[1])
		time.Sleep(time.Minute)
		c.restart()
		time.Sleep(time.Minute)
		c.bucket.Fail(errDown)
		time.Sleep(2 * maxAge)
		c.expectComplete()
	})
}

// The leader fails at any moment of an upload, and no other one is elected.
func TestUploader_TwoSeconds(t *testing.T) {
	const step = 50 * time.Millisecond
	const detection = time.Second // the default of Options.Heartbeat
	for phase := time.Duration(0); phase <= uploadInterval; phase += 2 * step {
		withCluster(t, func(t *testing.T, c *fakeCluster) {
			c.onPut("", delay(200*time.Millisecond))
			var applied []uint64
			work := func(d time.Duration) {
				for range d / step {
					c.apply("message")
					applied = append(applied, c.applied())
					time.Sleep(step)
					synctest.Wait()
					if old := len(applied) - int(2*time.Second/step); old >= 0 && c.reach(c.bases()[0]) < applied[old] {
						t.Fatalf("phase %v: entry %d is missing after two seconds", phase, applied[old])
					}
				}
			}

			work(time.Second + phase)
			c.nodes[0].stop()
			work(detection)
			c.elect(nil)
			work(time.Second)
		})
	}
}

func TestUploader_NewLeader(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.work(5 * time.Second)
		c.bucket.LoseResponses()
		c.work(3 * time.Second)

		c.elect(c.nodes[1])
		c.bucket.Heal()
		c.work(5 * time.Second)

		c.stop()
		c.work(3 * time.Second)
		c.restart()
		time.Sleep(2 * time.Second)
		c.expectComplete()
		if len(c.bases()) != 1 {
			t.Errorf("got the bases %+v, want only the first", c.bases())
		}
	})
}

func TestUploader_BucketDown(t *testing.T) {
	for _, hangs := range []bool{false, true} {
		withCluster(t, func(t *testing.T, c *fakeCluster) {
			uploaded := c.applied()
			cause := errDown.Error()
			if hangs {
				c.bucket.Hang()
				cause = ""
			} else {
				c.bucket.Fail(errDown)
			}

			c.work(maxAge - 2*time.Second)
			if len(c.nodes[0].uploader.Findings()) > 0 {
				t.Error("there is a finding before a minute has passed")
			}

			c.work(5 * time.Second)
			c.nodes[0].expectBehind(cause)
			c.nodes[1].expectBehind("1m3s")
			for _, n := range c.nodes {
				if first, ok := n.uploader.Hold(); !ok || first != uploaded {
					t.Errorf("a node keeps the log from entry %d (%t), want %d", first, ok, uploaded)
				}
			}

			c.bucket.Heal()
			time.Sleep(maxUploadBackoff + 2*time.Second)
			c.expectComplete()
			if len(c.bases()) != 1 {
				t.Errorf("got the bases %+v, want only the first", c.bases())
			}
		})
	}
}

func TestUploader_Drain(t *testing.T) {
	for i := range 2 {
		withCluster(t, func(t *testing.T, c *fakeCluster) {
			c.onPut("", delay(200*time.Millisecond))
			c.apply("one")
			time.Sleep(150 * time.Millisecond)
			c.apply("two")

			must.Do(c.nodes[i].uploader.Drain(t.Context()))
			c.stop()
			if c.reach(c.bases()[0]) != c.applied() {
				t.Errorf("node %d has not uploaded the last entry", i)
			}
		})
	}
}

// A failure shortly before or during the shutdown must not cost the last
// entries.
func TestUploader_DrainRetries(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.bucket.Fail(errDown)
		c.work(10 * time.Second)
		defer time.AfterFunc(2*time.Second, c.bucket.Heal).Stop()
		must.Do(c.nodes[0].uploader.Drain(t.Context()))
		c.stop()
		if c.reach(c.bases()[0]) != c.applied() {
			t.Error("the last entries were not uploaded")
		}
	})
}

// A shutdown does not wait for the backoff of a base that has failed.
func TestUploader_DrainWritesBase(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.stop()
		c.apply("message")
		c.truncate()
		c.lowDisk = true
		c.restart()
		time.Sleep(16 * time.Second) // a pause of several seconds has just begun

		c.change(func() { c.lowDisk = false })
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		assert.NoError(t, c.nodes[0].uploader.Drain(ctx))
		assert.Equal(t, c.applied(), newestBase(c.bases()).Index)
	})
}

func TestUploader_DrainGivesUp(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.bucket.Hang()
		c.apply("message")
		ctx, cancel := context.WithTimeout(t.Context(), 4*time.Second)
		defer cancel()
		err := c.nodes[0].uploader.Drain(ctx)
		if err == nil || !strings.Contains(err.Error(), "lacks the changes of the last 4s") {
			t.Errorf("got %v, want what the backup lacks", err)
		}
	})
}

// All entries are uploaded, but a restore would fail.
func TestUploader_DrainReportsCorruption(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		o := c.forge(1000)
		time.Sleep(testWindow / 2)

		err := c.nodes[0].uploader.Drain(t.Context())
		if err == nil || !strings.Contains(err.Error(), o.Key()) {
			t.Errorf("got %v, want the corrupt object", err)
		}
	})
}

// After a gap, the base takes long, and a part of it fails at first. Meanwhile
// the log is uploaded and truncated, and the backup counts as behind.
func TestUploader_Gap(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.bucket.Fail(errDown)
		c.work(10 * time.Second)
		c.truncate()
		c.bucket.Heal()

		var attempts atomic.Int32
		c.onPut("part", func(ctx context.Context) error {
			if attempts.Add(1) < 3 {
				return errDown
			}
			return delay(90 * time.Second)(ctx)
		})

		for range 8 {
			c.work(10 * time.Second)
			c.truncate()
		}
		for _, n := range c.nodes {
			n.expectBehind("needs a new base")
		}

		c.work(30 * time.Second)
		time.Sleep(2 * time.Second)
		c.expectComplete()
		if len(c.bases()) != 2 || !strings.HasSuffix(c.keys("log")[0], gapSuffix) {
			t.Errorf("got the objects %q, want two bases, and a log that names its gap", c.keys(""))
		}
	})
}

// The next leader writes the base, whether or not it has heard of the gap.
func TestUploader_LeaderFailsDuringBase(t *testing.T) {
	for _, restart := range []bool{false, true} {
		withCluster(t, func(t *testing.T, c *fakeCluster) {
			c.onPut("done", delay(time.Hour))
			c.apply("lost")
			c.truncate()
			c.work(5 * time.Second)
			if bases := c.bases(); len(bases) != 2 || bases[1].Done {
				t.Fatalf("got the bases %+v, want an unfinished second one", bases)
			}

			c.bucket.Heal()
			if restart {
				c.restart()
			} else {
				c.elect(c.nodes[1])
			}
			time.Sleep(3 * time.Second)
			c.expectComplete()
			if len(c.bases()) != 2 || !c.bases()[1].Done {
				t.Errorf("got the bases %+v, want two complete ones", c.bases())
			}
		})
	}
}

// A failed part is retried without the parts before it.
func TestUploader_LargeBase(t *testing.T) {
	heavy.Only(t)
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		var puts atomic.Int32
		c.onPut("part", func(context.Context) error {
			if puts.Add(1) == 2 {
				return errDown
			}
			return nil
		})

		c.apply(strings.Repeat("x", partSize))
		c.truncate()
		time.Sleep(5 * time.Second)
		c.expectComplete()
		if newestBase(c.bases()).parts() != 2 || puts.Load() != 3 {
			t.Errorf("got the bases %+v after %d attempts, want two parts after 3", c.bases(), puts.Load())
		}
	})
}

// A low disk releases the log, and prevents the base after the gap. A restart
// must not hide that the backup is unusable.
func TestUploader_LowDisk(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.change(func() { c.lowDisk = true })
		if _, holds := c.nodes[0].uploader.Hold(); holds {
			t.Error("a node with a low disk keeps the log")
		}

		c.apply("lost")
		c.truncate()
		c.work(5 * time.Second)
		c.restart()
		time.Sleep(2 * time.Second)
		if c.nodes[0].uploader.Status().Age == 0 {
			t.Error("the status says that the backup is complete")
		}

		c.change(func() { c.lowDisk = false })
		time.Sleep(10 * time.Second)
		c.expectComplete()
	})
}

// Without new bases nothing expires, although the backup has every change.
func TestUploader_BasesFail(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.change(func() { c.lowDisk = true })
		c.apply("message")
		time.Sleep(testWindow + maxFailure)
		c.nodes[0].expectBehind("keeps deleted text")

		c.change(func() { c.lowDisk = false })
		time.Sleep(10 * time.Second)
		c.expectComplete()
	})
}

// A follower has received a state that is ahead of its snapshot, and then loses
// the leader. Its own entries after the snapshot may never have been committed.
func TestUploader_StateAheadOfLog(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.elect(nil)
		c.change(func() { c.pending = 1 })
		c.apply("uncommitted")
		time.Sleep(time.Second)
		if c.has("uncommitted") {
			t.Error("the bucket has an entry that was not committed")
		}
	})
}

// A cluster that has started from old copies of its directories must neither
// overwrite the entries that it has lost, nor continue them.
func TestUploader_LostEntries(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.work(5 * time.Second)
		c.stop()
		before := c.keys("")

		c.entries = c.entries[:2]
		c.restart()
		time.Sleep(maxAge + 2*time.Second)
		c.expectUnusable("old copies")
		if !slices.Equal(c.keys(""), before) {
			t.Errorf("got the objects %q, want %q", c.keys(""), before)
		}

		c.work(15 * time.Second)
		time.Sleep(2 * time.Second)
		c.expectComplete()
		if len(c.bases()) != 2 {
			t.Errorf("got the bases %+v, want a second one", c.bases())
		}
	})
}

// A node serves during an outage of the bucket, until its log is longer than the
// backup, and is truncated. It is outdated if it has started with an old disk.
func TestUploader_OutdatedAfterOutage(t *testing.T) {
	for _, lost := range []int{0, 1} {
		withCluster(t, func(t *testing.T, c *fakeCluster) {
			c.work(5 * time.Second)
			c.stop()
			c.entries = c.entries[:len(c.entries)-lost]
			c.isAlone = true

			c.bucket.Fail(errDown)
			c.restart()
			c.work(5 * time.Second)
			c.truncate()

			isOutdated := must.Get(c.nodes[0].uploader.IsOutdated(t.Context(), c.contents(), c.id, 0))
			assert.Equal(t, lost > 0, isOutdated)
		})
	}
}

// A forged object must not make a single server fill its log.
func TestUploader_TooManyLostEntries(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.stop()
		c.isAlone = true
		c.forge(c.applied() + maxSkipped + 1)
		c.onProposal = func() error {
			t.Error("the node skips the entries")
			return errDown
		}

		c.restart()
		time.Sleep(maxAge + 2*time.Second)
		c.expectUnusable("old copies")
	})
}

func TestUploader_OtherOwner(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.change(func() { c.isOwner = false })
		before := c.keys("")
		c.work(2 * maxAge)
		for _, n := range c.nodes {
			if _, holds := n.uploader.Hold(); holds || n.uploader.Status() != (cluster.Backup{}) {
				t.Errorf("got a hold %t and the status %+v", holds, n.uploader.Status())
			}
		}

		c.expectUnusable("belongs to another cluster")
		if !slices.Equal(c.keys(""), before) {
			t.Errorf("got the objects %q, want %q", c.keys(""), before)
		}

		c.change(func() { c.isOwner = true })
		time.Sleep(2 * maxUploadBackoff)
		c.expectComplete()
	})
}

// The whole window can be restored at any time, and a deleted text is gone
// after two windows, in a busy cluster and in one that has become idle.
func TestExpiry(t *testing.T) {
	for _, busy := range []bool{false, true} {
		withCluster(t, func(t *testing.T, c *fakeCluster) {
			start := time.Now()
			c.apply("secret")
			for len(c.bases()) < 2 {
				time.Sleep(time.Second)
			}
			c.apply("-secret") // the worst time: just after a base

			for range 16 {
				time.Sleep(time.Second)
				if busy {
					c.apply("message")
				}
				time.Sleep(testWindow/8 - time.Second)

				oldest := c.bases()[0]
				windowStart := time.Now().Add(-testWindow)
				isTooNew := oldest.Time.After(windowStart) && oldest.Time.After(start)
				if isTooNew || c.reach(oldest) != c.applied() {
					t.Fatalf("the oldest base %+v does not cover the window from %v", oldest, windowStart)
				}
			}

			if c.has("secret") {
				t.Errorf("busy %t: the text remains after two windows in one of %q", busy, c.keys(""))
			}
		})
	}
}

// Under traffic, a log object has entries from before and after a base. Expiry
// must keep that object, or no time until the next base could be restored.
func TestExpiry_ObjectSpansBase(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.onPut("/log/", delay(7*time.Second)) // so that each object has several entries
		first := c.bases()[0]
		spanned := false

		for range 8 {
			c.work(testWindow / 4)
			oldest := c.bases()[0]
			log := collect(ListLog(t.Context(), c.contents(), c.id, 0))
			if got, want := c.reach(oldest), log[len(log)-1].Last; got < want {
				t.Fatalf("the oldest base %+v leads to entry %d, want %d", oldest, got, want)
			}
			hasExpired := oldest.Index > first.Index
			if hasExpired && log[0].First < oldest.Index && oldest.Index < log[0].Last {
				spanned = true
			}
		}

		if !spanned {
			t.Error("no expiry has met an object that spans the oldest base")
		}
	})
}

// The backup of an earlier cluster stays for a window after a restore, also
// after a second restore.
func TestExpiry_EarlierClusters(t *testing.T) {
	withCluster(t, func(t *testing.T, first *fakeCluster) {
		first.work(3 * time.Second)
		first.stop()
		time.Sleep(3 * testWindow)

		second := startCluster(t, "second", first.bucket)
		time.Sleep(testWindow / 2)
		second.stop()

		third := startCluster(t, "a-third", first.bucket)
		for i, want := range [][]string{{"a-third", "c", "second"}, {"a-third", "second"}, {"a-third"}} {
			time.Sleep(testWindow * 2 / 5)
			if got := must.Get(ListClusters(t.Context(), first.bucket)); !slices.Equal(got, want) {
				t.Errorf("step %d: the bucket has the clusters %q, want %q", i, got, want)
			}
			if i == 0 && first.reach(first.bases()[0]) != first.applied() {
				t.Error("the first cluster cannot be restored")
			}
		}
		third.expectComplete()
	})
}

// A clock that is far ahead for some time deletes nothing early, and its base
// does not stay forever.
func TestExpiry_WrongClock(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.change(func() { c.clock = 1000 * time.Hour })
		c.apply("secret")
		time.Sleep(testWindow / 2)
		if len(c.bases()) != 2 {
			t.Errorf("got the bases %+v, want two", c.bases())
		}

		c.change(func() { c.clock = 0 })
		c.apply("-secret")
		time.Sleep(2 * testWindow)
		if c.has("secret") {
			t.Errorf("the text remains in one of %q", c.keys(""))
		}
	})
}

// The backup of a cluster whose clock was far ahead expires after a restore,
// like any other.
func TestExpiry_RestoreAfterWrongClock(t *testing.T) {
	withCluster(t, func(t *testing.T, old *fakeCluster) {
		old.change(func() { old.clock = 1000 * time.Hour })
		old.apply("secret")
		time.Sleep(10 * time.Second)
		old.stop()

		startCluster(t, nodeinfo.NewRestoredID(old.id), old.bucket)
		time.Sleep(testWindow - 10*time.Second)
		if !old.has("secret") {
			t.Error("the old backup is gone within the window")
		}

		time.Sleep(20 * time.Second)
		if old.has("secret") {
			t.Errorf("the text remains in one of %q", old.keys(""))
		}
	})
}
