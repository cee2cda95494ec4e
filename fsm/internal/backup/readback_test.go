package backup

import (
	"bytes"
	"context"
	"fmt"
	"iter"
	"math"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/hashicorp/raft"

	"example.com/chat/fsm/bucket"
	"example.com/chat/fsm/bucket/buckettest"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/state"
	"example.com/chat/membership/cluster"
)

func (c *fakeCluster) put(key string, data []byte) {
	must.Do(c.bucket.Put(c.t.Context(), key, bytes.NewReader(data), int64(len(data))))
}

func (c *fakeCluster) flip(key string) {
	data := slices.Clone(c.bucket.Objects(key)[key])
	data[len(data)/2] ^= 1
	c.put(key, data)
}

// forge writes a log object with a right checksum and a wrong entry.
func (c *fakeCluster) forge(index uint64) LogObject {
	entries := []*raft.Log{{Index: index, Term: 1, Data: []byte("forged")}}
	return must.Get(WriteLog(c.t.Context(), c.bucket, c.id, index-1, entries))
}

// countOpens counts the downloads of the objects of the cluster.
func (c *fakeCluster) countOpens() *atomic.Int64 {
	var opens atomic.Int64
	c.bucket.Intercept(func(_ context.Context, call buckettest.Call) error {
		if call.Method == "Open" && strings.HasPrefix(call.Key, ClusterPrefix(c.id)) {
			opens.Add(1)
		}
		return nil
	})
	return &opens
}

// Each corruption of an object that was read before starts one new base: in
// time, after an election, and after a restart.
func TestReadBack_Corruption(t *testing.T) {
	remove := func(c *fakeCluster, key string) { must.Do(c.bucket.Delete(c.t.Context(), key)) }
	for name, corrupt := range map[string]func(*fakeCluster){
		"flipped part":     func(c *fakeCluster) { c.flip(c.keys("base")[1]) },
		"flipped done":     func(c *fakeCluster) { c.flip(c.keys("base")[0]) },
		"missing part":     func(c *fakeCluster) { remove(c, c.keys("base")[1]) },
		"missing base":     func(c *fakeCluster) { must.Do(DeleteBase(c.t.Context(), c.bucket, c.bases()[0])) },
		"missing log":      func(c *fakeCluster) { remove(c, c.keys("log")[1]) },
		"missing last log": func(c *fakeCluster) { remove(c, slices.Max(c.keys("log"))) },
		"truncated log":    func(c *fakeCluster) { c.put(c.keys("log")[1], []byte(objectMagic)) },
		"unknown format": func(c *fakeCluster) {
			must.Do(putObject(c.t.Context(), c.bucket, slices.Max(c.keys("log")), []byte("chatbak2")))
		},
		"forged log": func(c *fakeCluster) {
			c.forge(3)
			c.truncate()
		},
		"forged new log": func(c *fakeCluster) {
			c.work(2 * time.Second)
			c.forge(c.applied() - 1)
		},
		"lifecycle rule": func(c *fakeCluster) {
			for key := range c.bucket.Objects("") {
				remove(c, key)
			}
		},
	} {
		for trigger, await := range map[string]func(*fakeCluster){
			"time":     func(*fakeCluster) { time.Sleep(testWindow / readsPerWindow) },
			"election": func(c *fakeCluster) { c.elect(c.nodes[1]) },
			"restart":  (*fakeCluster).restart,
		} {
			t.Run(name+"/"+trigger, func(t *testing.T) {
				withCluster(t, func(t *testing.T, c *fakeCluster) {
					c.work(3 * time.Second)
					time.Sleep(testWindow/readsPerWindow + 15*time.Second)
					first := c.bases()[0]

					corrupt(c)
					await(c)
					time.Sleep(3 * time.Second)
					if strings.HasPrefix(name, "flipped") {
						assert.True(t, c.nodes[0].uploader.Status().Oldest.After(first.Time))
					}

					want := 1
					if name == "missing last log" && trigger == "restart" { // the leader uploads it again
						want = 0
					}
					c.expectComplete()
					assert.Equal(t, want, len(slices.DeleteFunc(c.bases(), func(s Base) bool { return s == first })))
				})
			})
		}
	}
}

// A key alone is not a base. Whatever it claims, it neither replaces the real
// base nor lets anything expire.
func TestReadBack_ForgedBase(t *testing.T) {
	for _, size := range []int64{0, -1, 1, math.MaxInt64} {
		withCluster(t, func(t *testing.T, c *fakeCluster) {
			c.work(3 * time.Second)
			first := c.bases()[0]
			old := time.Now().Add(-2 * testWindow)
			c.put(Base{ClusterID: c.id, Start: old, Random: "x", Index: c.applied(), Time: old, Size: size}.doneKey(), nil)

			c.elect(c.nodes[1])
			time.Sleep(testWindow / 2)
			assert.True(t, slices.Contains(c.bases(), first), "size %d", size)
			assert.Equal(t, first.Time, c.nodes[1].uploader.Status().Oldest, "size %d", size)
		})
	}
}

// A first base may take long, and confirms nothing until it was read.
func TestReadBack_FirstBase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := buckettest.NewMemory()
		b.Intercept(func(ctx context.Context, call buckettest.Call) error {
			if strings.Contains(call.Key, "part") && call.Method != "Read" {
				return delay(3 * time.Minute)(ctx)
			}
			return nil
		})

		c := startCluster(t, "c", b)
		for range 5 {
			time.Sleep(time.Minute)
			for _, n := range c.nodes {
				assert.Zero(t, n.uploader.Status().ReadBack)
				assert.False(t, slices.ContainsFunc(n.uploader.Findings(), func(f cluster.Finding) bool { return f.Critical }))
			}
		}

		time.Sleep(time.Minute + time.Second)
		c.expectComplete()
	})
}

// A bucket that rejects one kind of request causes no base, but a finding.
func TestReadBack_Fails(t *testing.T) {
	for _, method := range []string{"Open", "Put"} {
		withCluster(t, func(t *testing.T, c *fakeCluster) {
			c.bucket.Intercept(func(_ context.Context, call buckettest.Call) error {
				if call.Method == method {
					return errDown
				}
				return nil
			})
			if method == "Put" {
				c.apply("message")
			}

			time.Sleep(testWindow/2 + maxFailure)
			c.expectUnusable(errDown.Error())
			assert.Equal(t, 1, len(c.bases()))

			c.bucket.Heal()
			time.Sleep(15 * time.Second)
			c.expectComplete()
		})
	}
}

// An emptied bucket interrupts the lease, so the leader need not wait for its
// next pass.
func TestReadBack_LeaseInterrupted(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.change(func() { c.window = state.BackupWindow{Duration: 7 * day, Revision: 2} })
		time.Sleep(time.Minute)
		for key := range c.bucket.Objects("") {
			must.Do(c.bucket.Delete(t.Context(), key))
		}
		c.change(func() { c.newLease = true })
		time.Sleep(3 * time.Second)
		c.expectComplete()
	})
}

// No base helps against an object after the end of the log.
func TestReadBack_ForeignEntries(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		o := c.forge(1000)
		time.Sleep(testWindow / 2)
		c.expectUnusable(o.Key())
		assert.Equal(t, 1, len(c.bases()))

		must.Do(c.bucket.Delete(t.Context(), o.Key()))
		time.Sleep(10 * time.Second)
		c.expectComplete()
	})
}

// If all new bases are lost, the good one stays, and they become rare.
func TestReadBack_KeepsGoodBase(t *testing.T) {
	heavy.Only(t)
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		good := c.bases()[0]
		c.bucket.Intercept(func(ctx context.Context, call buckettest.Call) error {
			if call.Method == "Open" && strings.Contains(call.Key, "part") && !strings.HasPrefix(call.Key, good.Prefix()) {
				return c.bucket.Delete(ctx, call.Key)
			}
			return nil
		})

		c.work(4 * testWindow)
		c.expectUnusable("part-")
		assert.Equal(t, c.applied(), c.reach(good))
		assert.True(t, len(c.bases()) <= 9, "got %d bases", len(c.bases()))

		c.bucket.Heal()
		c.work(3 * testWindow)
		time.Sleep(2 * time.Second)
		c.expectComplete()
		assert.False(t, slices.Contains(c.bases(), good))
	})
}

// Only the record knows that an earlier base is good. One failed request must
// not lose it, or deleted text would stay for up to another window.
func TestReadBack_RecordUnavailable(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.apply("secret")
		for len(c.bases()) < 2 {
			time.Sleep(time.Second)
		}
		c.apply("-secret")
		for len(c.bases()) < 2 || newestBase(c.bases()).Index < c.applied() {
			time.Sleep(time.Second)
		}
		c.work(testWindow * 15 / 16) // the base without the text is no longer the newest one

		var failed atomic.Bool
		c.bucket.Intercept(func(_ context.Context, call buckettest.Call) error {
			if call == (buckettest.Call{Method: "Open", Key: recordKey}) && !failed.Swap(true) {
				return errDown
			}
			return nil
		})

		c.elect(c.nodes[1])
		time.Sleep(testWindow / 8)
		assert.False(t, c.has("secret"))
	})
}

// A listing in the wrong order makes each base seem unfinished.
func TestReadBack_ReversedListing(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		good := c.bases()[0]
		c.change(func() { c.reverses = true })
		time.Sleep(2 * testWindow)
		c.expectUnusable("does not list the base")
		assert.Equal(t, good, c.bases()[0])
		assert.True(t, len(c.bases()) <= 5, "got %d bases", len(c.bases()))
	})
}

func (n *fakeNode) List(ctx context.Context, prefix, after string) iter.Seq2[bucket.Object, error] {
	if !locked(n.cluster, func() bool { return n.cluster.reverses }) {
		return n.listVisible(ctx, prefix, after)
	}
	return func(yield func(bucket.Object, error) bool) {
		for _, o := range slices.Backward(collect(n.Memory.List(ctx, prefix, after))) {
			if !yield(o, nil) {
				return
			}
		}
	}
}

// listVisible lists the objects, except for those of hidden bases.
func (n *fakeNode) listVisible(ctx context.Context, prefix, after string) iter.Seq2[bucket.Object, error] {
	hidden := locked(n.cluster, func() time.Time { return n.cluster.hidden })
	if hidden.IsZero() {
		return n.Memory.List(ctx, prefix, after)
	}

	return func(yield func(bucket.Object, error) bool) {
		for o, err := range n.Memory.List(ctx, prefix, after) {
			s, isBase := parseBaseKey(n.cluster.id, o.Key)
			isHidden := isBase && s.Start.After(hidden)
			if !isHidden && !yield(o, err) {
				return
			}
		}
	}
}

// No leader lasts for a whole read-back. It still ends, and is not repeated.
func TestReadBack_Restarts(t *testing.T) {
	const objects, restarts = 600, 40
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.stop()
		for range objects {
			c.apply("message")
			last := c.entries[len(c.entries)-1]
			must.Get(WriteLog(t.Context(), c.bucket, c.id, last.Index-1, []*raft.Log{&last}))
		}
		must.Do(c.bucket.Delete(t.Context(), recordKey))

		opens := c.countOpens()
		for range restarts {
			c.restart()
			time.Sleep(1500 * time.Millisecond)
		}
		c.expectComplete()
		assert.True(t, opens.Load() >= objects && opens.Load() < 2*objects, "got %d downloads", opens.Load())

		// The read-back after the last restart is only postponed.
		c.stop()
		c.window = state.BackupWindow{Duration: 7 * day, Revision: 2}
		c.flip(c.keys("base")[1])
		c.restart()
		time.Sleep(objects * pausePerObject * restFactor * 11 / 10)
		c.expectComplete()
	})
}

func TestReadBack_Files(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		var files []state.StoredFile
		for i := range filesPerRead + 4 {
			files = append(files, state.StoredFile{ID: fmt.Sprintf("%04d", i), Size: 5})
			c.put(state.FileKeyPrefix+files[i].ID, []byte("photo"))
		}
		c.change(func() { c.files = files })

		c.put("files/0001", nil)
		for _, key := range []string{"files/1000", "files/1001", "files/1002"} {
			must.Do(c.bucket.Delete(t.Context(), key))
		}

		// After the listing has begun, one file is uploaded, and one is
		// deleted.
		c.bucket.Intercept(func(_ context.Context, call buckettest.Call) error {
			if call == (buckettest.Call{Method: "Open", Key: "files/1000"}) {
				c.put("files/1001", []byte("photo"))
				c.change(func() { c.files = slices.Delete(slices.Clone(files), 1002, 1003) })
			}
			return nil
		})

		time.Sleep(testWindow/readsPerWindow + 10*time.Second)
		for _, n := range c.nodes {
			n.expectFinding(cluster.FilesMissing, "2 of the 1004 files of the newest state: "+
				"files/0001 is 0 bytes long instead of 5, files/1000 is missing")
		}

		c.put("files/0001", []byte("photo"))
		c.put("files/1000", []byte("photo"))
		time.Sleep(testWindow / 2)
		c.expectComplete()
		assert.Equal(t, 1, len(c.bases()))
	})
}
