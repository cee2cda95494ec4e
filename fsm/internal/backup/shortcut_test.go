package backup

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/hashicorp/raft"

	"example.com/chat/fsm/bucket/buckettest"
	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/randomized"
)

// testInterval is the shortcut interval of these tests. A shortcut is due after
// ten log objects.
const testInterval = 6 * time.Second

// withShortcuts is withCluster for a cluster that soon writes shortcuts.
func withShortcuts(t *testing.T, test func(*testing.T, *fakeCluster)) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.shortcutInterval = testInterval
		c.restart()
		test(t, c)
	})
}

// objectsToRestore returns how many log objects follow the newest base.
func (c *fakeCluster) objectsToRestore() int {
	return len(collect(ListLog(c.t.Context(), c.contents(), c.id, newestBase(c.bases()).Index)))
}

// restorable returns, for each log index, whether a base and the log lead to it.
func (c *fakeCluster) restorable() []bool {
	ctx := c.t.Context()
	b := c.contents()
	h := NewHistory(b, c.id, must.Get(ListBases(ctx, b, c.id)))
	must.Do(h.ListLog(ctx, 0, func(int) bool { return true }))

	isReached := make([]bool, c.applied()+1)
	for _, s := range h.Chains {
		if _, err := readPart(ctx, b, s.Base, 0); err != nil {
			continue
		}
		for i := s.Index; i <= s.LastEntry; i++ {
			isReached[i] = true
		}
	}
	return isReached
}

// countBases counts the bases that begin from now on. Their parts take a time,
// and then have the result of fault.
func (c *fakeCluster) countBases(took time.Duration, fault func() error) *atomic.Int64 {
	var count atomic.Int64
	var last atomic.Value
	c.bucket.Intercept(func(ctx context.Context, call buckettest.Call) error {
		if call.Method != "Put" || !strings.Contains(call.Key, "/part-") {
			return nil
		}
		if last.Swap(call.Key) != call.Key {
			count.Add(1)
		}
		wait.Sleep(ctx, took)
		return fault()
	})
	return &count
}

// The log after the newest base stays short, also while the leader needs many
// intervals to read back or to delete the log of a window, and is replaced
// meanwhile.
func TestShortcuts_LogStaysShort(t *testing.T) {
	heavy.Only(t)
	withShortcuts(t, func(t *testing.T, c *fakeCluster) {
		c.bucket.Intercept(func(ctx context.Context, call buckettest.Call) error {
			switch {
			case !strings.Contains(call.Key, "/log/"):
			case call.Method == "Open":
				wait.Sleep(ctx, time.Second)
			case call.Method == "Delete":
				wait.Sleep(ctx, 4*time.Second)
			}
			return nil
		})

		for i := range 5 * testWindow / 2 / testInterval {
			if i%5 == 4 {
				c.elect(c.nodes[(i/5+1)%2])
			}
			c.work(testInterval)
			objects, bases := c.objectsToRestore(), c.bases()
			assert.True(t, objects <= 30, "%d objects follow the newest base", objects)
			assert.True(t, len(bases) <= maxBases, "got the bases %+v", bases)
		}

		assert.True(t, len(c.keys("log/")) < 2*int(testWindow/time.Second), "the log does not expire")
		time.Sleep(testInterval)
		c.expectComplete()
	})
}

// A restore to just before a recent mistake has a recent base, too.
func TestShortcuts_RecentTime(t *testing.T) {
	withShortcuts(t, func(t *testing.T, c *fakeCluster) {
		c.work(time.Minute)
		for range 30 {
			c.work(time.Second)
			isRecent := func(s Base) bool { return time.Since(s.Start) >= testInterval && time.Since(s.Start) < 5*testInterval }
			assert.True(t, slices.ContainsFunc(c.bases(), isRecent), "got the bases %+v", c.bases())
		}
	})
}

func TestShortcuts_AreDue(t *testing.T) {
	large := strings.Repeat("x", 200*baseBytesPerObject)
	for name, tt := range map[string]struct {
		state            string
		entriesPerSecond int
		want             bool
	}{
		"an idle cluster":                 {"", 0, false},
		"a small state":                   {"", 1, true},
		"a large state":                   {large, 1, false},
		"a large state, and many entries": {large, 50, true},
	} {
		withShortcuts(t, func(t *testing.T, c *fakeCluster) {
			c.apply(tt.state)
			c.nodes[0].uploader.progress.update((*progressState).requireBase)
			time.Sleep(2 * time.Second)

			bases := c.countBases(0, func() error { return nil })
			for range 60 {
				for range tt.entriesPerSecond {
					c.apply("-nothing")
				}
				time.Sleep(time.Second)
			}
			assert.Equal(t, tt.want, bases.Load() > 0, name)
		})
	}
}

func TestShortcuts_Slow(t *testing.T) {
	withShortcuts(t, func(t *testing.T, c *fakeCluster) {
		const took = 3 * testInterval
		bases := c.countBases(took, func() error { return nil })
		c.work(2 * (baseRestFactor + 1) * took)
		assert.Equal(t, 2, bases.Load())
	})
}

// A listing that lacks the new shortcuts makes no further ones due.
func TestShortcuts_ListingLags(t *testing.T) {
	events := map[string]func(*fakeCluster){
		"one leader": func(*fakeCluster) {},
		"elections":  func(c *fakeCluster) { c.elect(c.nodes[c.term%2]) },
		"restarts":   (*fakeCluster).restart,
		"unreadable shortcuts": func(c *fakeCluster) {
			c.bucket.Intercept(func(_ context.Context, call buckettest.Call) error {
				if call.Method == "Open" && strings.Contains(call.Key, "/part-") {
					return errDown
				}
				return nil
			})
		},
	}
	for name, event := range events {
		t.Run(name, func(t *testing.T) {
			withShortcuts(t, func(t *testing.T, c *fakeCluster) {
				c.change(func() { c.hidden = time.Now() })
				for range 15 {
					c.work(2 * time.Second)
					event(c)
				}

				bases := completeBases(c.bases())
				assert.True(t, len(bases) > 2, "got the bases %+v", bases)
				for i, s := range bases[1:] {
					pause := s.Start.Sub(bases[i].Start)
					assert.True(t, pause >= testInterval, "a base began %v after the last one", pause)
				}
			})
		})
	}
}

// Shortcuts that fail are retried with a backoff and reported, and continue by
// themselves.
func TestShortcuts_Fail(t *testing.T) {
	heavy.Only(t)
	withShortcuts(t, func(t *testing.T, c *fakeCluster) {
		c.setWindow(7 * 24 * time.Hour)
		bases := c.countBases(0, func() error { return errDown })
		c.work(time.Minute)
		time.Sleep(2 * time.Hour)
		assert.True(t, bases.Load() <= 5, "%d bases have begun", bases.Load())
		c.nodes[0].expectBehind("cannot write a base")

		c.bucket.Heal()
		time.Sleep(maxPassInterval + maxBackoff)
		c.expectComplete()
		assert.Equal(t, 0, c.objectsToRestore())
	})
}

// expectSkips checks that the leader reports skipped shortcuts, and nothing else.
func (c *fakeCluster) expectSkips(reason string) {
	c.t.Helper()
	leader := locked(c, func() *fakeNode { return c.leader })
	leader.expectBehind("is up to date, but the leader skips")
	leader.expectBehind(reason)
	assert.NoError(c.t, leader.uploader.progress.get().baseErr)
}

// No shortcut begins while a disk lacks space, and the leader says why. They
// resume when the space returns.
func TestShortcuts_NoSpace(t *testing.T) {
	for reason, fill := range map[string]func(*fakeCluster){
		"the bucket lacks space":            func(c *fakeCluster) { c.space = 1 << 20 },
		"the leader's own disk lacks space": func(c *fakeCluster) { c.lowDisk = true },
	} {
		withShortcuts(t, func(t *testing.T, c *fakeCluster) {
			c.change(func() { fill(c) })
			bases := c.countBases(0, func() error { return nil })
			c.work(5 * testInterval)
			c.expectSkips(reason)

			c.elect(c.nodes[1])
			c.work(testInterval)
			c.expectSkips(reason)
			assert.Zero(t, c.nodes[0].uploader.Findings())
			assert.Equal(t, 0, bases.Load())

			c.change(func() { c.space, c.lowDisk = 0, false })
			time.Sleep(2 * testInterval)
			c.expectComplete()
			assert.Equal(t, 0, c.objectsToRestore())
		})
	}
}

// An operator who adds space need not wait an hour for the next pass.
func TestShortcuts_ResumeSoon(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		const interval = 3 * spaceInterval
		c.setWindow(7 * 24 * time.Hour)
		c.change(func() { c.space = 1 })
		c.shortcutInterval = interval
		c.restart()
		for range 1000 {
			c.apply("message")
		}
		time.Sleep(interval + spaceInterval/2)
		c.expectSkips("the bucket lacks space")

		c.change(func() { c.space = 0 })
		time.Sleep(spaceInterval)
		c.expectComplete()
	})
}

// The backup needs its anchors and its log, so they use the reserve.
func TestShortcuts_AnchorsUseReserve(t *testing.T) {
	withShortcuts(t, func(t *testing.T, c *fakeCluster) {
		c.change(func() { c.space = 1 })
		c.work(testWindow)
		time.Sleep(time.Second)

		bases := c.bases()
		assert.Equal(t, 2, len(bases))
		assert.Equal(t, c.applied(), c.reach(bases[0]))
		c.expectSkips("the bucket lacks space")
	})
}

// A shortcut that turns out not to fit is deleted at once, and does not begin
// again until there is more space.
func TestShortcuts_OutgrowsSpace(t *testing.T) {
	heavy.Only(t)
	withShortcuts(t, func(t *testing.T, c *fakeCluster) {
		before := c.baseBytes()
		c.change(func() {
			c.space = before + partSize + 1<<10
			c.texts = append(c.texts, strings.Repeat("x", partSize+1<<20))
		})

		parts := c.countBases(0, func() error { return nil })
		for start := time.Now(); parts.Load() == 0 && time.Since(start) < 5*testInterval; {
			c.work(time.Second)
		}
		c.work(time.Second)
		assert.Equal(t, before, c.baseBytes())

		c.work(5 * testInterval)
		assert.Equal(t, 1, parts.Load())
		c.expectSkips("the bucket lacks space")

		c.change(func() { c.space = 0 })
		time.Sleep(2 * testInterval)
		c.expectComplete()
		assert.Equal(t, 0, c.objectsToRestore())
	})
}

// Another writer takes the space while a shortcut is being written.
func TestShortcuts_SpaceShrinks(t *testing.T) {
	withShortcuts(t, func(t *testing.T, c *fakeCluster) {
		bases := c.countBases(time.Second, func() error {
			c.change(func() { c.space = 1 })
			return nil
		})
		c.work(5 * testInterval)

		assert.Equal(t, 1, bases.Load())
		assert.Equal(t, 1, len(c.bases()))
		c.expectSkips("the bucket lacks space")
	})
}

// A shortcut keeps the leader from deleting old tables. If that makes its disk
// low, the space returns as soon as the leader gives the shortcut up.
func TestShortcuts_CausesLowDisk(t *testing.T) {
	withShortcuts(t, func(t *testing.T, c *fakeCluster) {
		attempts := c.countBases(0, func() error {
			c.change(func() { c.lowDisk = true })
			time.AfterFunc(time.Millisecond, func() { c.change(func() { c.lowDisk = false }) })
			return nil
		})
		c.work(5 * testInterval)

		if n := attempts.Load(); n == 0 || n > 5 {
			t.Errorf("%d attempts in five intervals", n)
		}
	})
}

func TestShortcuts_DeletionsFail(t *testing.T) {
	withShortcuts(t, func(t *testing.T, c *fakeCluster) {
		c.bucket.Intercept(func(_ context.Context, call buckettest.Call) error {
			if call.Method == "Delete" {
				return errDown
			}
			return nil
		})
		c.work(testWindow / 2)
		assert.Equal(t, maxBases, len(c.bases()))
	})
}

// A lost object spoils only the times until the next read-back, although the
// log from the anchor no longer leads to the present.
func TestShortcuts_LostObject(t *testing.T) {
	for _, lost := range []string{"log/", "base/"} {
		withShortcuts(t, func(t *testing.T, c *fakeCluster) {
			c.work(40 * time.Second)
			must.Do(c.bucket.Delete(t.Context(), c.keys(lost)[1]))
			c.work(testWindow/readsPerWindow + testInterval)

			from := c.applied()
			c.work(time.Minute)
			assert.NotSliceContains(t, c.restorable()[from:], false, lost)

			time.Sleep(testInterval) // the follower learns the last position
			c.expectComplete()
		})
	}
}

// A shortcut stays while the log does not lead past it, although no read-back
// has noticed that.
func TestShortcuts_LogDoesNotLead(t *testing.T) {
	faults := map[string]func(*fakeCluster){
		"a lost object":  func(c *fakeCluster) { must.Do(c.bucket.Delete(c.t.Context(), slices.Max(c.keys("log/")))) },
		"failed uploads": func(c *fakeCluster) { c.onPut("/log/", func(context.Context) error { return errDown }) },
	}
	for name, fault := range faults {
		t.Run(name, func(t *testing.T) {
			withShortcuts(t, func(t *testing.T, c *fakeCluster) {
				c.setWindow(7 * 24 * time.Hour)
				c.work(testInterval / 2)
				fault(c)

				var seen []Base
				for range 10 {
					c.work(testInterval)
					seen = append(seen, completeBases(c.bases())...)
				}

				assert.NotEqual(t, seen[0], newestBase(seen), "got no shortcut")
				isRestorable := c.restorable()
				for _, s := range seen {
					assert.True(t, isRestorable[s.Index], "entry %d is lost", s.Index)
				}
			})
		})
	}
}

func TestShortcuts_CorruptShortcut(t *testing.T) {
	withShortcuts(t, func(t *testing.T, c *fakeCluster) {
		c.onPut("/done-", func(ctx context.Context) error {
			c.bucket.Heal()
			return c.bucket.Delete(ctx, slices.Max(c.keys("base/")))
		})
		c.work(3 * testInterval)
		time.Sleep(testInterval)

		c.expectComplete()
		assert.NotSliceContains(t, c.restorable()[1:], false)
	})
}

// The read-back knows only that some object has changed, so no shortcut is safe.
func TestShortcuts_ReplacedObject(t *testing.T) {
	withShortcuts(t, func(t *testing.T, c *fakeCluster) {
		c.work(14 * time.Second)
		time.Sleep(testWindow / readsPerWindow)
		c.change(func() { c.shortcutInterval = time.Hour })
		c.restart()
		c.work(2 * time.Second)
		time.Sleep(testWindow / readsPerWindow)
		c.truncate()

		last := c.applied()
		must.Get(WriteLog(t.Context(), c.bucket, c.id, last-1, []*raft.Log{{Index: last, Data: []byte("forged")}}))
		time.Sleep(testWindow/readsPerWindow + testInterval)
		assert.Equal(t, last, newestBase(c.bases()).Index)
	})
}

func TestShortcuts_UnreadableForLong(t *testing.T) {
	withShortcuts(t, func(t *testing.T, c *fakeCluster) {
		c.setWindow(7 * 24 * time.Hour)
		time.Sleep(testInterval)
		c.bucket.Intercept(func(_ context.Context, call buckettest.Call) error {
			if call.Method == "Open" && strings.Contains(call.Key, "/part-") {
				return errDown
			}
			return nil
		})
		c.work(3 * testInterval)
		time.Sleep(maxFailure + time.Minute)
		c.expectUnusable("cannot write it or read it back")

		c.bucket.Heal()
		time.Sleep(2 * testInterval)
		c.expectComplete()
	})
}

// TestShortcuts_Random changes the traffic, the leader and the health of the
// bucket at random. Whatever could once be restored must stay restorable for a
// window. Without gaps and outages, the limits for the number of bases and for
// deleted text must hold, too.
func TestShortcuts_Random(t *testing.T) {
	heavy.Only(t)
	seeds := randomized.Seeds{Count: heavy.Choose(2, 100), Regressions: []uint64{7}, Parallel: true}
	randomized.Run(t, seeds, func(t *testing.T, seed uint64) {
		withShortcuts(t, func(_ *testing.T, c *fakeCluster) { disturbShortcuts(c, seed) })
	})
}

func disturbShortcuts(c *fakeCluster, seed uint64) {
	rng := rand.New(rand.NewPCG(seed, 0))
	hasOutages := seed%2 == 1
	mustKeep := map[uint64]time.Time{} // until when each entry must be restorable
	deleted := map[string]time.Time{}

	check := func() {
		synctest.Wait()
		isRestorable := c.restorable()
		for i, until := range mustKeep {
			if !isRestorable[i] && time.Now().Before(until) {
				c.t.Fatalf("entry %d is lost; the bases are %+v", i, c.bases())
			}
		}
		if last := c.applied(); isRestorable[last] {
			mustKeep[last] = time.Now().Add(testWindow)
		}

		if hasOutages {
			return
		}
		bases := c.bases()
		assert.True(c.t, len(bases) <= maxBases, "got the bases %+v", bases)
		for text, at := range deleted {
			if time.Since(at) > 2*testWindow {
				assert.False(c.t, c.has(text), "%s is left after two windows", text)
				delete(deleted, text)
			}
		}
	}

	for end := time.Now().Add(4 * testWindow); time.Now().Before(end); {
		secret := "secret " + time.Now().Format("04:05.000")
		c.apply(secret)
		c.work(time.Duration(rng.IntN(25)) * time.Second)
		check()
		c.apply("-" + secret)
		deleted[secret] = time.Now()

		c.disturb(rng, hasOutages)
		time.Sleep(time.Second + time.Duration(rng.IntN(1000))*time.Millisecond)
		check()
	}
}

func (c *fakeCluster) disturb(rng *rand.Rand, hasOutages bool) {
	switch n := rng.IntN(10); {
	case n < 2:
		c.elect(c.nodes[rng.IntN(2)])
	case n < 3:
		c.restart()
	case n < 5:
		time.Sleep(time.Duration(rng.IntN(120)) * time.Second)
	case !hasOutages:
	case n < 6: // the next leader reads an old record
		c.onPut(recordKey, func(context.Context) error { return errDown })
	case n < 7:
		c.bucket.Heal()
	default: // a gap, during which bases may succeed
		c.onPut([]string{"", "/log/"}[rng.IntN(2)], func(context.Context) error { return errDown })
		c.work(time.Duration(rng.IntN(20)) * time.Second)
		time.Sleep(time.Duration(rng.IntN(2)) * 2 * testInterval)
		c.truncate()
		c.onPut(recordKey, func(context.Context) error { return errDown })
	}
}
