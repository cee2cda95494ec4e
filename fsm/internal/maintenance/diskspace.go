package maintenance

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"example.com/chat/fsm/internal/datadir"
	"example.com/chat/fsm/internal/store"
	"example.com/chat/internal/base/wait"
)

const (
	// diskInterval is the time between two checks of the disk.
	diskInterval = time.Second

	// maxMinFreeDisk is the largest default of Options.MinFreeDisk.
	maxMinFreeDisk = 4 << 30

	// leastMinFreeDisk is the smallest default, unless it is more than half of
	// the disk. The state writes up to 18 MiB at once, the log 5 MiB, and a
	// node needs 16 MiB to start.
	leastMinFreeDisk = 64 << 20

	// firstUsageLimit is the usageLimit of a disk that has just become low. The
	// limit has usageLimitSteps values above 0, each half of the one before.
	firstUsageLimit = 16 << 20
	usageLimitSteps = 10

	// reclaimInterval is the time between two snapshots that free disk space.
	reclaimInterval = time.Minute

	// reclaimSnapshots is the number of snapshots that free the space of
	// removed messages. The flush for the first snapshot lets Pebble delete
	// tables, but that snapshot may still link those tables.
	reclaimSnapshots = 2

	// reclaimSpace is the disk space in bytes for a flush of the state and a
	// flush of the log.
	reclaimSpace = 32 << 20
)

// diskReplica has the methods of replica.Replica that [Disk] uses.
type diskReplica interface {
	Err() error
	Done() <-chan struct{}
	Fail(error)
	Snapshot() error
	LogBytesAfterSnapshot() uint64
}

// Disk watches the disk of a node. It notices when little space is free, and
// then frees the space of removed messages. It replaces a snapshot that wastes
// space, and files that another program has deleted. It makes the node fail if
// the whole data directory is gone.
type Disk struct {
	replica diskReplica
	dir     *datadir.Dir
	fsm     *store.FSM
	log     *zap.Logger
	minFree int64 // see Options.MinFreeDisk

	low        atomic.Bool
	usageLimit atomic.Int64
}

// Low reports whether the node had little free disk space at the last check. It
// does not block.
func (d *Disk) Low() bool { return d.low.Load() }

// UsageLimit returns the result of [Disk.Low], and the usage in bytes below
// which an account may still add data if the disk is low. It does not block.
func (d *Disk) UsageLimit() (bytes int64, low bool) { return d.usageLimit.Load(), d.Low() }

// Run checks the disk every second until ctx ends. It does not wait for a disk
// operation that hangs.
func (d *Disk) Run(ctx context.Context) {
	var reclaim sync.WaitGroup
	defer reclaim.Wait()
	reclaim.Go(func() { d.reclaimLoop(ctx) })
	reclaim.Go(func() { d.renewLoop(ctx) })

	deletedPath := ""
	check := func() {
		if err := d.dir.CheckPresent(); err != nil && ctx.Err() == nil {
			d.replica.Fail(err)
		}

		free, total := d.dir.Space()
		d.usageLimit.Store(usageLimit(free, reserve(total, d.minFree)))
		d.low.Store(isLow(free, total, d.minFree, d.Low()))

		if d.dir.OnDisk() && ctx.Err() == nil && !wait.IsClosed(d.replica.Done()) {
			deletedPath = d.replaceDeletedFiles(ctx, deletedPath)
		}
	}

	for awaitDisk(ctx, check) {
		if !wait.Sleep(ctx, diskInterval) {
			return
		}
	}
}

// reclaimLoop frees the space of removed messages while the disk is low. New
// messages would cause the necessary flushes and snapshots, but a cluster with
// low disks rejects new messages. The log keeps its length, because a follower
// needs more space to receive a snapshot than to receive entries.
func (d *Disk) reclaimLoop(ctx context.Context) {
	// Messages may have been removed before the start.
	removals := uint64(0)
	due := reclaimSnapshots
	for range wait.Ticks(ctx, reclaimInterval) {
		if !d.Low() || d.replica.Err() != nil {
			continue
		}

		if n := d.fsm.Removals(); n != removals {
			removals = n
			due = reclaimSnapshots
		}
		if due == 0 {
			continue
		}

		var err error
		if !awaitDisk(ctx, func() { err = d.replaceSnapshot(ctx) }) {
			return
		}
		if err != nil {
			d.log.Warn("cannot free the space of removed messages; add disk space", zap.Error(err))
			continue
		}
		due--
	}
}

// replaceSnapshot compacts the state and takes a snapshot if the disk has space
// for that.
func (d *Disk) replaceSnapshot(ctx context.Context) error {
	free, _ := d.dir.Space()
	ctx, cancel := context.WithTimeout(ctx, reclaimInterval)
	defer cancel()
	compacted, err := d.fsm.Compact(ctx, free-min(free, reclaimSpace))
	if err != nil {
		return err
	}

	if need := reclaimSpace + d.fsm.CompactionSpace(); !compacted && free < need {
		return fmt.Errorf("a snapshot needs up to %d MiB, and %d MiB are free", need>>20, free>>20)
	}
	return d.replica.Snapshot()
}

// awaitDisk runs a function that may hang in a disk operation. It returns false
// if ctx ends first. The function then continues on its own goroutine.
func awaitDisk(ctx context.Context, f func()) bool {
	done := make(chan struct{})
	go func() {
		defer close(done)
		f()
	}()
	select {
	case <-done:
		return ctx.Err() == nil
	case <-ctx.Done():
		return false
	}
}

// isLow reports whether the free space is less than minFree. A disk that was
// low needs an eighth more, so that the cluster does not change between
// rejecting and accepting messages every second.
func isLow(free, total uint64, minFree int64, wasLow bool) bool {
	need := reserve(total, minFree)
	if wasLow {
		need += need / 8
	}
	return free < need
}

// reserve returns the free space in bytes below which a disk is low. minFree is
// Options.MinFreeDisk.
func reserve(total uint64, minFree int64) uint64 {
	switch {
	case total == 0 || minFree < 0:
		return 0
	case minFree == 0:
		least := min(leastMinFreeDisk, total/2)
		return min(max(total/10, least), maxMinFreeDisk)
	default:
		return uint64(minFree)
	}
}

// UploadReserve returns the free space in bytes that uploads must leave on the
// disk of a bucket. The node may use the same disk, so uploads end one default
// reserve before that disk is low. minFree is Options.MinFreeDisk.
func UploadReserve(total uint64, minFree int64) uint64 {
	if minFree < 0 {
		return 0
	}
	return reserve(total, minFree) + reserve(total, 0)
}

// usageLimit returns the usage in bytes below which an account may add data to
// a low disk. One account must not stop all others by filling the disks. So the
// first half of the reserve is for small accounts, and the limit falls while
// they use it. The last leastMinFreeDisk bytes are for no account.
func usageLimit(free, reserve uint64) int64 {
	floor := max(reserve/2, leastMinFreeDisk)
	if free <= floor || reserve <= floor {
		return 0
	}
	used := reserve - min(free, reserve)
	bytesPerStep := (reserve-floor)/usageLimitSteps + 1
	return firstUsageLimit >> (used / bytesPerStep)
}
