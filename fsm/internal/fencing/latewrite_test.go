package fencing

import (
	"context"
	"fmt"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/fsm/bucket/buckettest"
	"example.com/chat/internal/dev/must"
	"example.com/chat/membership/cluster"
)

// delayedBucket holds its first Put back until arrive is closed.
type delayedBucket struct {
	*buckettest.Memory
	arrive     chan struct{}
	hasDelayed atomic.Bool
}

func (b *delayedBucket) Put(ctx context.Context, key string, r io.Reader, size int64) error {
	if !b.hasDelayed.Swap(true) {
		<-b.arrive
	}
	return b.Memory.Put(ctx, key, r, size)
}

// TestLease_OvertakenWrite: the mark of a deposed leader reaches the bucket after
// that of its successor. The next renewal repairs that. If all nodes restart
// first, they need an operator; see the limits in DESIGN.md.
func TestLease_OvertakenWrite(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		t.Run(fmt.Sprint("restarts=", restarts), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				host := &delayedBucket{Memory: buckettest.NewMemory(), arrive: make(chan struct{})}
				c := newCluster(t, "a", host, 3).start()
				time.Sleep(time.Second)
				c.elect(1)
				time.Sleep(RenewInterval)

				synctest.Wait()
				close(host.arrive)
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
			})
		})
	}
}
