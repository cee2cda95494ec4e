package fencing

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/fsm/bucket/buckettest"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/membership/cluster"
)

const baseKey = BackupPrefix + "a/base/1"

// withOwner runs a test in fake time, with a cluster "a" of three nodes that
// has a backup and may delete.
func withOwner(t *testing.T, test func(t *testing.T, host *buckettest.Memory, a *fakeCluster)) {
	synctest.Test(t, func(t *testing.T) {
		host := buckettest.NewMemory()
		a := newCluster(t, "a", host, 3)
		a.backup = nodeinfo.Backup{Window: time.Hour, Position: 7}
		want(t, put(t.Context(), a.start().node(1), baseKey), nil)
		// The test must not act at the same instant as a renewal.
		time.Sleep(LeaseTime + time.Second + pollInterval/2)
		test(t, host, a)
	})
}

// wantOwner expects that all nodes of a cluster can put objects immediately.
func wantOwner(t *testing.T, c *fakeCluster) {
	t.Helper()
	for _, b := range c.nodes {
		want(t, put(t.Context(), b, "file"), nil)
		wantFinding(t, b, "")
	}
}

// wantReader expects that a cluster reads the bucket, and changes nothing.
func wantReader(t *testing.T, c *fakeCluster, code cluster.Code) {
	t.Helper()
	for _, b := range c.nodes {
		want(t, put(t.Context(), b, "other"), chaterr.ErrNoBucket)
		want(t, b.Delete(t.Context(), baseKey), chaterr.ErrNoBucket)
		wantFinding(t, b, code)
		want(t, must.Get(b.Open(t.Context(), baseKey)).Close(), nil)
		_, err := b.Open(t.Context(), "other")
		want(t, err, fs.ErrNotExist)
	}
}

func TestLease_Restarts(t *testing.T) {
	for name, tt := range map[string]struct {
		restart func(*fakeCluster)
		wait    time.Duration
	}{
		"an election": {func(a *fakeCluster) { a.elect(2) }, 0},
		"a crash of all nodes": {func(a *fakeCluster) {
			a.kill()
			time.Sleep(time.Hour)
			a.elect(1)
		}, 0},
		"a move after a shutdown": {func(a *fakeCluster) {
			a.stop()
			a.reboot()
		}, releaseTime},
		"a power loss": {func(a *fakeCluster) {
			a.kill()
			a.reboot()
		}, LeaseTime},
	} {
		t.Run(name, func(t *testing.T) {
			withOwner(t, func(t *testing.T, _ *buckettest.Memory, a *fakeCluster) {
				tt.restart(a)
				a.start()
				time.Sleep(tt.wait + time.Second)
				wantOwner(t, a)

				leader := a.node(a.leader)
				want(t, leader.Delete(t.Context(), "file"), errNoLease)
				time.Sleep(LeaseTime + time.Second)
				want(t, leader.Delete(t.Context(), "file"), nil)
			})
		})
	}
}

// TestLease_FirstLeader: the first lease lists all nodes, because its writer
// may fail before its first renewal.
func TestLease_FirstLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		host := buckettest.NewMemory()
		b := newCluster(t, "a", host, 3).newBucket(0)
		places := b.reported
		b.SetPlaces(nil)
		time.AfterFunc(time.Second, func() { b.SetPlaces(places) })
		want(t, b.Check(t.Context()), nil)
		assert.Equal(t, places, must.Get(ReadLease(t.Context(), host)).Servers)
	})
}

// TestLease_Copies: a copy that has once run beside the owner never takes the
// owner's lease, not even after the owner has shut down.
func TestLease_Copies(t *testing.T) {
	for _, id := range []string{"a", nodeinfo.NewRecoveredID("a"), nodeinfo.NewRestoredID("a")} {
		withOwner(t, func(t *testing.T, host *buckettest.Memory, a *fakeCluster) {
			copied := a.copyAs(id, host).start()
			assert.Error(t, put(t.Context(), copied.node(0), "other"))
			time.Sleep(LeaseTime)
			wantReader(t, copied, cluster.BucketOfOtherCluster)
			wantOwner(t, a)

			a.stop()
			copied.kill()
			copied.start()
			time.Sleep(time.Hour)
			assert.Error(t, put(t.Context(), copied.node(0), "other"))
			wantOwner(t, a.start())
		})
	}
}

// TestLease_Replaced: a restore and a recovery take a lease that has ended. The
// former owner then rejects clients, until it takes the bucket back.
func TestLease_Replaced(t *testing.T) {
	for _, id := range []string{nodeinfo.NewRecoveredID("a"), nodeinfo.NewRestoredID("a")} {
		withOwner(t, func(t *testing.T, host *buckettest.Memory, a *fakeCluster) {
			ctx := t.Context()
			_, err := AwaitEnd(ctx, host, nil)
			want(t, err, chaterr.ErrBucketInUse)

			a.elect(-1)
			successor := a.copyAs(id, host).start()
			if nodeinfo.IsRestoredFrom(id, "a") {
				want(t, Take(ctx, host, id, must.Get(AwaitEnd(ctx, host, nil))), nil)
			}
			time.Sleep(LeaseTime + RenewInterval)
			wantOwner(t, successor)

			a.elect(0)
			wantReader(t, a, cluster.ClusterReplaced)
			want(t, a.node(1).Replaced(), chaterr.ErrOtherCluster)

			want(t, Seize(ctx, host, "a"), nil)
			time.Sleep(checkTime)
			wantOwner(t, a)
			want(t, a.node(1).Replaced(), nil)
			wantReader(t, successor, cluster.ClusterReplaced)

			want(t, Seize(ctx, host, "unrelated"), nil)
			time.Sleep(checkTime)
			wantReader(t, a, cluster.BucketOfOtherCluster)
		})
	}
}

// TestLease_DelayedWrite: a renewal that was on its way during a restore does not
// give the bucket back to the former owner.
func TestLease_DelayedWrite(t *testing.T) {
	withOwner(t, func(t *testing.T, host *buckettest.Memory, a *fakeCluster) {
		ctx := t.Context()
		id := nodeinfo.NewRestoredID("a")
		a.kill()
		ended := must.Get(AwaitEnd(ctx, host, nil))
		want(t, Take(ctx, host, id, ended), nil)
		restored := a.copyAs(id, host).start()
		wantOwner(t, restored)

		ended.Version = "late"
		must.Do(writeLease(ctx, host, ended))
		time.Sleep(2 * RenewInterval)
		wantOwner(t, restored)
		wantReader(t, a.start(), cluster.ClusterReplaced)
	})
}

// TestLease_DelayedWriteAndRestart: the former owner restarts, and reads its
// delayed renewal before the restore has overwritten it. It wins, but deletes
// nothing before the restore has stopped; see the limits in DESIGN.md.
func TestLease_DelayedWriteAndRestart(t *testing.T) {
	withOwner(t, func(t *testing.T, host *buckettest.Memory, a *fakeCluster) {
		delayed := must.Get(ReadLease(t.Context(), host))
		delayed.Version = "delayed"

		a.kill()
		id := nodeinfo.NewRestoredID("a")
		want(t, Transfer(t.Context(), host, id), nil)
		restored := a.copyAs(id, host).start()
		time.Sleep(2 * LeaseTime)
		wantOwner(t, restored)

		time.Sleep(RenewInterval / 2) // between two renewals of the restore
		must.Do(writeLease(t.Context(), host, delayed))
		a.start()
		time.Sleep(2 * RenewInterval)
		wantReader(t, restored, cluster.BucketOfOtherCluster)
		wantOwner(t, a)
		want(t, a.node(0).Delete(t.Context(), "file"), errNoLease)
	})
}

// TestLease_DelayedWriteWithoutLeader: a renewal from before a power loss
// arrives after the takeover, while the cluster has no leader. The next leader
// repairs that, unless the cluster's own lease has ended; see the limits in
// DESIGN.md.
func TestLease_DelayedWriteWithoutLeader(t *testing.T) {
	for _, leaderless := range []time.Duration{RenewInterval, LeaseTime + RenewInterval} {
		withOwner(t, func(t *testing.T, host *buckettest.Memory, a *fakeCluster) {
			delayed := must.Get(ReadLease(t.Context(), host))
			delayed.Version = "delayed"

			a.kill()
			a.reboot()
			a.start()
			time.Sleep(2 * LeaseTime)
			wantOwner(t, a)

			a.elect(-1)
			must.Do(writeLease(t.Context(), host, delayed))
			time.Sleep(leaderless)
			a.elect(1)
			time.Sleep(3 * LeaseTime)

			if leaderless < LeaseTime {
				wantOwner(t, a)
			} else {
				wantNeedsOperator(t, a, cluster.BucketOfOtherCluster)
			}
		})
	}
}

// TestLease_DelayedWriteAndElection: a renewal from before a restart arrives
// just before an election. The new leader has not read the lease with the new
// generation, and so cannot repair it; see the limits in DESIGN.md.
func TestLease_DelayedWriteAndElection(t *testing.T) {
	withOwner(t, func(t *testing.T, host *buckettest.Memory, a *fakeCluster) {
		delayed := must.Get(ReadLease(t.Context(), host))
		delayed.Version = "delayed"

		a.kill()
		a.elect(-1)
		a.start()
		time.Sleep(time.Second) // each node reads the lease
		a.elect(0)
		time.Sleep(time.Second) // the leader replaces the generation
		synctest.Wait()

		must.Do(writeLease(t.Context(), host, delayed))
		a.elect(1)
		time.Sleep(3 * LeaseTime)
		wantNeedsOperator(t, a, cluster.BucketDiffers)
	})
}

// TestLease_DelayedWriteAfterTakeovers: the owner recognizes a delayed renewal
// after one takeover, but not after two; see the limits in DESIGN.md.
func TestLease_DelayedWriteAfterTakeovers(t *testing.T) {
	for _, takeovers := range []int{1, 2} {
		withOwner(t, func(t *testing.T, host *buckettest.Memory, a *fakeCluster) {
			delayed := must.Get(ReadLease(t.Context(), host))
			delayed.Version = "delayed"

			for range takeovers {
				a.kill()
				a.reboot()
				a.start()
				time.Sleep(2 * LeaseTime)
			}
			must.Do(writeLease(t.Context(), host, delayed))
			time.Sleep(3 * LeaseTime)

			if takeovers == 1 {
				wantOwner(t, a)
			} else {
				wantNeedsOperator(t, a, cluster.BucketOfOtherCluster)
			}
		})
	}
}

// TestLease_SlowRival: two recoveries of one cluster take over together, and
// the write of one is slow. That one wins, although the other one has already
// stored files. It deletes nothing before the other one has stopped.
func TestLease_SlowRival(t *testing.T) {
	withOwner(t, func(t *testing.T, host *buckettest.Memory, a *fakeCluster) {
		a.kill()
		sent, arrive := make(chan struct{}), make(chan struct{})
		var hasSent atomic.Bool
		host.Intercept(func(_ context.Context, call buckettest.Call) error {
			if call.Method == "Put" && !hasSent.Swap(true) {
				close(sent)
				<-arrive
			}
			return nil
		})

		slow := a.copyAs(nodeinfo.NewRecoveredID("a"), host).start()
		time.Sleep(time.Second)
		fast := a.copyAs(nodeinfo.NewRecoveredID("a"), host).start()
		<-sent
		time.Sleep(3 * settleTime)
		wantOwner(t, fast)

		close(arrive)
		time.Sleep(RenewInterval)
		wantReader(t, fast, cluster.BucketOfOtherCluster)
		wantOwner(t, slow)
		want(t, slow.node(0).Delete(t.Context(), "file"), errNoLease)
	})
}

// TestLease_LostWhileOwnerIsDown: only the lease shows that a clone is not the
// owner, and a restarted clone does not remember it.
func TestLease_LostWhileOwnerIsDown(t *testing.T) {
	withOwner(t, func(t *testing.T, host *buckettest.Memory, a *fakeCluster) {
		clone := a.copyAs("a", host).start()
		time.Sleep(2 * LeaseTime)

		a.kill()
		must.Do(host.Delete(t.Context(), leaseKey))
		time.Sleep(2 * LeaseTime)
		want(t, put(t.Context(), clone.node(0), "file"), chaterr.ErrNoBucket)

		clone.kill()
		clone.start()
		time.Sleep(2 * LeaseTime)
		wantOwner(t, clone)
	})
}

// wantNeedsOperator expects that no node of a cluster can put objects until an
// operator takes the bucket.
func wantNeedsOperator(t *testing.T, c *fakeCluster, code cluster.Code) {
	t.Helper()
	for _, b := range c.nodes {
		assert.Error(t, put(t.Context(), b, "file"))
		wantFinding(t, b, code)
	}

	want(t, Transfer(t.Context(), c.host, c.id()), nil)
	time.Sleep(RenewInterval + checkTime)
	wantOwner(t, c)
}

func TestTake_OwnerReturns(t *testing.T) {
	withOwner(t, func(t *testing.T, host *buckettest.Memory, a *fakeCluster) {
		a.stop()
		start := time.Now()
		ended := must.Get(AwaitEnd(t.Context(), host, nil))
		assert.Equal(t, releaseTime, time.Since(start))
		assert.True(t, ended.Entry == 7 && !ended.Complete.IsZero(), "got %+v, want the end of the backup", ended)

		wantOwner(t, a.start())
		want(t, Take(t.Context(), host, "b", ended), chaterr.ErrBucketInUse)
	})
}

func TestTake_Concurrently(t *testing.T) {
	withOwner(t, func(t *testing.T, host *buckettest.Memory, a *fakeCluster) {
		a.stop()
		ended := must.Get(AwaitEnd(t.Context(), host, nil))
		host.Intercept(func(context.Context, buckettest.Call) error {
			time.Sleep(100 * time.Millisecond)
			return nil
		})

		var takers sync.WaitGroup
		var winners atomic.Int32
		for _, id := range []string{"b", "c", "d"} {
			takers.Go(func() {
				if Take(t.Context(), host, id, ended) == nil {
					winners.Add(1)
				}
			})
		}
		takers.Wait()
		assert.Equal(t, 1, winners.Load())
	})
}

// TestLease_Lost: the owner repairs a lease that was deleted or is corrupt,
// also after a restart, and nobody else takes the bucket meanwhile.
func TestLease_Lost(t *testing.T) {
	for _, content := range []string{"", "{"} {
		withOwner(t, func(t *testing.T, host *buckettest.Memory, a *fakeCluster) {
			ctx := t.Context()
			lose := func() {
				must.Do(host.Delete(ctx, leaseKey))
				if content != "" {
					must.Do(host.Put(ctx, leaseKey, strings.NewReader(content), 1))
				}
			}

			lose()
			drill := a.copyAs(nodeinfo.NewRestoredID("a"), host).start()
			assert.Error(t, put(ctx, drill.node(0), "other"))
			assert.Error(t, newNode(t, host).CheckNoOwner(ctx))
			wantOwner(t, a)
			_, err := AwaitEnd(ctx, host, nil)
			want(t, err, chaterr.ErrBucketInUse)

			a.kill()
			lose()
			a.start()
			time.Sleep(LeaseTime + 2*retryInterval)
			wantOwner(t, a)
		})
	}
}

// TestLease_Emptied: an unmounted directory gets no object, and the absence of
// objects there is no result.
func TestLease_Emptied(t *testing.T) {
	withOwner(t, func(t *testing.T, host *buckettest.Memory, a *fakeCluster) {
		ctx := t.Context()
		for key := range host.Objects("") {
			must.Do(host.Delete(ctx, key))
		}

		for range 2 {
			time.Sleep(2 * LeaseTime)
			for method, err := range callAll(ctx, a.node(0)) {
				assert.True(t, method == "Delete" || errors.Is(err, chaterr.ErrBucketUnavailable), "%s: got %v", method, err)
			}
			wantFinding(t, a.node(1), cluster.BucketDiffers)
			assert.Zero(t, host.Objects(""))
			a.kill()
			a.start()
		}

		want(t, Seize(ctx, host, "a"), nil)
		wantOwner(t, a)
	})
}

// TestLease_OldBucket: a copy of the bucket from before the last start is
// rejected.
func TestLease_OldBucket(t *testing.T) {
	withOwner(t, func(t *testing.T, host *buckettest.Memory, a *fakeCluster) {
		old := host.Objects(leaseKey)[leaseKey]
		a.stop()
		wantOwner(t, a.start())
		a.stop()
		must.Do(host.Put(t.Context(), leaseKey, bytes.NewReader(old), int64(len(old))))
		want(t, put(t.Context(), a.start().node(0), "file"), errOtherBucket)
	})
}

// TestLease_Outage: a bucket that fails for longer than the lease costs nothing
// but time, and the lease says where the backup ends.
func TestLease_Outage(t *testing.T) {
	withOwner(t, func(t *testing.T, host *buckettest.Memory, a *fakeCluster) {
		start := time.Now()
		host.Fail(errors.New("down"))
		a.change(func() { a.backup.Age = time.Second })
		time.Sleep(time.Hour)
		wantFinding(t, a.node(0), cluster.BucketFails)
		assert.False(t, a.node(0).MayDelete())

		host.Heal()
		time.Sleep(2 * retryInterval)
		wantOwner(t, a)
		l := must.Get(ReadLease(t.Context(), host))
		assert.True(t, l.Time.After(start) && !l.Complete.After(start) && !l.Complete.IsZero(), "got %+v", l)
	})
}

// TestLease_SlowBucket: many uploads to a slow bucket delay neither each other
// nor the renewals.
func TestLease_SlowBucket(t *testing.T) {
	withOwner(t, func(t *testing.T, host *buckettest.Memory, a *fakeCluster) {
		host.Intercept(func(_ context.Context, c buckettest.Call) error {
			if c.Method == "Open" || c.Method == "Put" {
				time.Sleep(3 * time.Second)
			}
			return nil
		})

		var users sync.WaitGroup
		for range 30 {
			users.Go(func() {
				for range 10 {
					if err := put(t.Context(), a.node(0), "file"); err != nil {
						t.Error(Cause(err))
					}
				}
			})
		}
		users.Wait()
		assert.True(t, a.node(0).MayDelete())

		host.Heal()
		time.Sleep(RenewInterval) // for the calls on their way
	})
}

// TestLease_OutageBesideCopy: a lease does not end while its owner cannot renew
// it, even if the bucket returns for a copy first.
func TestLease_OutageBesideCopy(t *testing.T) {
	for _, method := range []string{"Open", "Put"} {
		withOwner(t, func(t *testing.T, host *buckettest.Memory, a *fakeCluster) {
			copied := a.copyAs("a", host).start()
			time.Sleep(time.Second)

			host.Intercept(func(_ context.Context, c buckettest.Call) error {
				if c.Method == method {
					return errors.New("down")
				}
				return nil
			})
			time.Sleep(2*LeaseTime + RenewInterval)

			a.elect(-1)
			host.Heal()
			time.Sleep(2 * retryInterval)
			assert.Error(t, put(t.Context(), copied.node(0), "other"))

			a.elect(0)
			time.Sleep(time.Second)
			wantOwner(t, a)
		})
	}
}

func TestAwaitEnd_Outage(t *testing.T) {
	withOwner(t, func(t *testing.T, host *buckettest.Memory, a *fakeCluster) {
		a.elect(-1)
		end := time.Now().Add(2 * LeaseTime)
		time.AfterFunc(time.Second/2, func() {
			host.Intercept(func(context.Context, buckettest.Call) error {
				time.Sleep(time.Until(end))
				return nil
			})
		})
		time.AfterFunc(2*LeaseTime+retryInterval, func() { a.elect(0) })

		_, err := AwaitEnd(t.Context(), host, nil)
		want(t, err, chaterr.ErrBucketInUse)
	})
}

// TestLease_LateRelease: in a rolling restart, the release by the old leader
// arrives while the new one replaces the generation.
func TestLease_LateRelease(t *testing.T) {
	withOwner(t, func(t *testing.T, host *buckettest.Memory, a *fakeCluster) {
		released := must.Get(ReadLease(t.Context(), host))
		released.Version = "late"
		released.Released = true
		a.beforeProposal.Store(new(func() { must.Do(writeLease(t.Context(), host, released)) }))

		a.kill()
		a.start()
		synctest.Wait()
		a.kill() // the next restart
		wantOwner(t, a.start())
	})
}

// TestLease_DeposedLeader: a leader is deposed while it replaces the
// generation, and its proposal is forwarded just before that of its successor.
func TestLease_DeposedLeader(t *testing.T) {
	withOwner(t, func(t *testing.T, host *buckettest.Memory, a *fakeCluster) {
		before := must.Get(ReadLease(t.Context(), host))
		successorHasWritten := make(chan struct{})
		a.beforeProposal.Store(new(func() {
			must.Do(writeLease(t.Context(), host, before)) // as if the successor had read before this leader's write
			a.beforeProposal.Store(new(func() {
				close(successorHasWritten)
				time.Sleep(time.Millisecond)
			}))
			a.elect(1)
			select {
			case <-successorHasWritten:
			case <-time.After(LeaseTime): // a successor that has seen the lease change keeps the generation
			}
		}))

		a.kill()
		a.start()
		time.Sleep(2 * LeaseTime)
		want(t, put(t.Context(), a.node(1), "file"), nil)
	})
}

// TestLease_Paused: a leader that was stopped between its read and its write
// leaves the lease to the restore that has replaced it meanwhile.
func TestLease_Paused(t *testing.T) {
	withOwner(t, func(t *testing.T, host *buckettest.Memory, a *fakeCluster) {
		ctx := t.Context()
		resume := make(chan struct{})
		a.beforeLinearizable.Store(new(func() { <-resume }))
		time.Sleep(RenewInterval)
		want(t, Take(ctx, host, nodeinfo.NewRestoredID("a"), must.Get(AwaitEnd(ctx, host, nil))), nil)
		close(resume)
		synctest.Wait()
		want(t, a.node(0).Replaced(), chaterr.ErrOtherCluster)
	})
}

// TestLease_HangingRenewal: one read or write that hangs does not end the lease
// of a running owner, so a restore that waits for its end never gets it.
func TestLease_HangingRenewal(t *testing.T) {
	for _, method := range []string{"Open", "Put"} {
		t.Run(method, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				host := buckettest.NewMemory()
				a := newCluster(t, "a", host, 1).start()
				time.Sleep(2 * LeaseTime)

				// This call returns just after a renewal.
				_, err := AwaitEnd(t.Context(), host, nil)
				want(t, err, chaterr.ErrBucketInUse)

				var hasHung atomic.Bool
				host.Intercept(func(ctx context.Context, call buckettest.Call) error {
					isOwner := ctx != t.Context()
					if isOwner && call.Method == method && !hasHung.Swap(true) {
						<-ctx.Done()
					}
					return ctx.Err()
				})

				_, err = AwaitEnd(t.Context(), host, nil)
				want(t, err, chaterr.ErrBucketInUse)
				assert.True(t, hasHung.Load())
				want(t, put(t.Context(), a.node(0), "file"), nil)
			})
		})
	}
}

// TestLease_Forged: the owner replaces a lease that it could not continue.
func TestLease_Forged(t *testing.T) {
	for _, forge := range []func(*Lease){
		func(l *Lease) { l.Generation, l.OldGeneration = strings.Repeat("x", maxLeaseSize/2), new(l.Generation) },
		func(l *Lease) { l.Generation, l.OldGeneration = "", new(l.Generation) },
		func(l *Lease) { l.Replaced = slices.Repeat([]string{"x"}, maxLeaseSize/16) },
	} {
		withOwner(t, func(t *testing.T, host *buckettest.Memory, a *fakeCluster) {
			l := must.Get(ReadLease(t.Context(), host))
			l.Version = "forged"
			forge(&l)
			must.Do(writeLease(t.Context(), host, l))

			time.Sleep(RenewInterval + LeaseTime + time.Second)
			wantOwner(t, a)
			l = must.Get(ReadLease(t.Context(), host))
			assert.True(t, l.Generation != "" && len(host.Objects(leaseKey)[leaseKey]) < 1000, "the forged lease stays")
		})
	}
}

// TestLease_ReplacedLongAgo: a former owner rejects clients although the lease has
// no room for it any more. Drills and unrelated clusters still serve theirs.
func TestLease_ReplacedLongAgo(t *testing.T) {
	withOwner(t, func(t *testing.T, host *buckettest.Memory, a *fakeCluster) {
		ctx := t.Context()
		a.kill()
		restoreOften := func(id string) (last string) {
			for range maxReplaced + 2 {
				id = nodeinfo.NewRestoredID(id)
				want(t, Seize(ctx, host, id), nil)
			}
			return id
		}

		last := restoreOften("a")
		drill := a.copyAs(nodeinfo.NewRestoredID("a"), host).start()
		wantReader(t, drill, cluster.BucketOfOtherCluster)
		want(t, drill.node(0).Replaced(), nil)
		wantReader(t, a.start(), cluster.ClusterReplaced)
		want(t, a.node(0).Replaced(), chaterr.ErrOtherCluster)

		// The last cluster must stop in turn, but not for a late write of its
		// predecessor.
		l := must.Get(ReadLease(ctx, host))
		assert.True(t, l.successor("a").replaces(last))
		assert.False(t, l.mayHaveForgotten(nodeinfo.NewRestoredID(last)))

		restoreOften("unrelated")
		time.Sleep(checkTime)
		wantReader(t, a, cluster.BucketOfOtherCluster)
	})
}

// TestVisit_EmptyState: a crash can lose the whole state, which has no WAL.
func TestVisit_EmptyState(t *testing.T) {
	withOwner(t, func(t *testing.T, host *buckettest.Memory, a *fakeCluster) {
		a.kill()
		want(t, Seize(t.Context(), host, nodeinfo.NewRestoredID("a")), nil)
		a.state = newState(t)
		b := a.newBucket(0)
		b.Visit("a")
		want(t, b.Replaced(), chaterr.ErrOtherCluster)
	})
}

// TestLease_Requests counts the requests of an idle cluster.
func TestLease_Requests(t *testing.T) {
	withOwner(t, func(t *testing.T, host *buckettest.Memory, _ *fakeCluster) {
		var puts, opens atomic.Int32
		host.Intercept(func(_ context.Context, c buckettest.Call) error {
			switch c.Method {
			case "Put", "List":
				puts.Add(1)
			case "Open":
				opens.Add(1)
			}
			return nil
		})

		time.Sleep(100 * RenewInterval)
		assert.True(t, puts.Load() <= 100 && opens.Load() <= 300, "%d writes and %d reads", puts.Load(), opens.Load())
	})
}

// TestReleasedFormat pins the object that says who owns a bucket.
func TestReleasedFormat(t *testing.T) {
	const text = `{"version": "v", "cluster": "c", "replaced": ["b"], "generation": "g", "old_generation": "",
		"taken_from": "f", "servers": {"n1/1": "p"}, "addresses": ["n1:1"],
		"application": {"platform": "K_SERVICE=shop", "cluster_name": "chat"}, "applied": {"index": 9, "term": 2},
		"time": "2026-01-01T00:00:00Z", "entry": 7, "complete": "2026-01-01T00:00:00Z", "released": true}`
	b := buckettest.NewMemory()
	at := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	must.Do(b.Put(t.Context(), "owner", strings.NewReader(text), int64(len(text))))

	assert.Equal(t, Lease{
		Version:       "v",
		Cluster:       "c",
		Replaced:      []string{"b"},
		Generation:    "g",
		OldGeneration: new(""),
		TakenFrom:     "f",
		Servers:       map[string]string{"n1/1": "p"},
		Addresses:     []string{"n1:1"},
		Application:   &Application{Platform: "K_SERVICE=shop", ClusterName: "chat"},
		Applied:       Position{Index: 9, Term: 2},
		Time:          at,
		Entry:         7,
		Complete:      at,
		Released:      true,
	}, must.Get(ReadLease(t.Context(), b)))
}

// TestLease_OvertakenWrite: the generation of a deposed leader reaches the
// bucket after that of its successor. The next renewal repairs that. If all
// nodes restart first, they need an operator; see the limits in DESIGN.md.
func TestLease_OvertakenWrite(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		t.Run(fmt.Sprint("restarts=", restarts), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				host := buckettest.NewMemory()
				arrive := make(chan struct{})
				host.Intercept(func(_ context.Context, call buckettest.Call) error {
					if call.Method == "Put" {
						<-arrive
					}
					return nil
				})

				c := newCluster(t, "a", host, 3).start()
				time.Sleep(time.Second)
				host.Intercept(nil) // only the first write stays on its way
				c.elect(1)
				time.Sleep(leaseCallTimeout / 2)

				synctest.Wait()
				close(arrive)
				synctest.Wait()

				if restarts {
					c.stop()
					c.start()
					time.Sleep(3 * LeaseTime)
					assert.IsError(t, put(t.Context(), c.node(0), baseKey), errOtherBucket)
					assert.Equal(t, cluster.BucketDiffers, c.node(0).Findings()[0].Code)
					must.Do(Seize(t.Context(), host, "a"))
				}

				time.Sleep(LeaseTime)
				assert.NoError(t, put(t.Context(), c.node(0), baseKey))
				generation, _ := c.generation()
				assert.Equal(t, generation, must.Get(ReadLease(t.Context(), host)).Generation)
			})
		})
	}
}
