package fencing

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"

	"example.com/chat/fsm/bucket"
	"example.com/chat/fsm/bucket/buckettest"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/internal/state"
)

func claim(ctx context.Context, host bucket.Bucket, serverIDs ...string) error {
	b := New(Options{Bucket: host, ServerID: serverIDs[0], Logger: zap.NewNop()})
	defer b.Close()
	if err := b.CheckNoOwner(ctx); err != nil {
		return err
	}
	return b.Claim(ctx, serverIDs)
}

// A claim that has led to no cluster delays only other groups, and only once.
func TestClaim_Abandoned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		host := buckettest.NewMemory()
		for _, step := range []struct {
			group []string
			want  time.Duration
		}{
			{[]string{"a", "b"}, settleTime},
			{[]string{"b", "a"}, settleTime},
			{[]string{"c"}, LeaseTime + settleTime},
		} {
			start := time.Now()
			assert.NoError(t, claim(t.Context(), host, step.group...))
			assert.Equal(t, step.want, time.Since(start))
		}
	})
}

// TestClaim_Random lets new nodes start together, while requests fail or take
// seconds. Exactly one of them must form a cluster.
func TestClaim_Random(t *testing.T) {
	randomized.Run(t, randomized.Seeds{Count: 200}, func(t *testing.T, seed uint64) {
		synctest.Test(t, func(t *testing.T) {
			var mu sync.Mutex
			rng := rand.New(rand.NewPCG(seed, 0))
			random := func(n int) int {
				mu.Lock()
				defer mu.Unlock()
				return rng.IntN(n)
			}

			host := buckettest.NewMemory()
			host.Intercept(func(context.Context, buckettest.Call) error {
				maxMS := []int{100, 100, 100, 3000}[random(4)]
				time.Sleep(time.Duration(random(maxMS)) * time.Millisecond)
				if random(20) == 0 {
					return errors.New("try again")
				}
				return nil
			})

			var formed atomic.Int32
			var nodes sync.WaitGroup
			for i := range 3 {
				nodes.Go(func() {
					time.Sleep(time.Duration(random(5000)) * time.Millisecond)
					for claim(t.Context(), host, fmt.Sprint(i)) != nil {
						if formed.Load() > 0 {
							return
						}
						time.Sleep(5 * time.Second)
					}

					formed.Add(1)
					time.Sleep(time.Second) // the election
					for writeLease(t.Context(), host, Lease{Version: "v", Cluster: fmt.Sprint(i), Generation: "m"}) != nil {
						time.Sleep(retryInterval)
					}
				})
			}
			nodes.Wait()
			assert.Equal(t, 1, formed.Load())
		})
	})
}

// An empty node advises a restore only if there is a backup, and the deletion of
// the bucket only if there is none.
func TestCheckNoOwner_Advice(t *testing.T) {
	dir := must.Get(bucket.OpenDir(filepath.Join(t.TempDir(), "cluster.bucket")))
	adviceWith := func(key string) string {
		must.Do(dir.Put(t.Context(), key, strings.NewReader("x"), 1))
		return fmt.Sprint(claim(t.Context(), dir, "a"))
	}

	advice := adviceWith(state.FileKeyPrefix + "photo")
	assert.Contains(t, advice, "to start over, delete the bucket's directory cluster.bucket")
	assert.NotContains(t, advice, "--restore")

	advice = adviceWith(baseKey)
	assert.Contains(t, advice, "--restore")
	assert.NotContains(t, advice, "delete")
}
