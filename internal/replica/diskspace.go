package replica

import (
	"time"

	"go.uber.org/zap"
)

const (
	diskSpaceInterval = time.Second
	// maxMinFreeDisk is the largest default of Options.MinFreeDisk.
	maxMinFreeDisk = 4 << 30
	// leastMinFreeDisk is the smallest default, unless it is more than half of the disk. The log and the state each write up to 18 MiB
	// at once, and a node needs 16 MiB to start.
	leastMinFreeDisk = 64 << 20
)

// LowDisk reports whether this node has little free disk space.
func (r *Replica) LowDisk() bool { return r.lowDisk.Load() }

// SetNoSpace makes this node refuse commands that add data while it is the leader.
func (r *Replica) SetNoSpace(noSpace bool) {
	if r.noSpace.Swap(noSpace) != noSpace {
		r.log.Info("changed whether new data is refused because of full disks", zap.Bool("refused", noSpace))
	}
}

// diskSpaceLoop updates lowDisk.
func (r *Replica) diskSpaceLoop() {
	ticker := time.NewTicker(diskSpaceInterval)
	defer ticker.Stop()
	for {
		read := make(chan struct{})
		go func() { // ends when the disk answers
			defer close(read)
			free, total := r.options.Dir.Space()
			r.lowDisk.Store(isLow(free, total, r.options.MinFreeDisk, r.lowDisk.Load()))
		}()
		select {
		case <-read:
		case <-r.ctx.Done():
			return
		}
		select {
		case <-ticker.C:
		case <-r.ctx.Done():
			return
		}
	}
}

// isLow reports whether the free space is lower than minFree. If it was, an eighth more is necessary, so that the cluster does not
// change between both states every second.
func isLow(free, total uint64, minFree int64, wasLow bool) bool {
	if total == 0 || minFree < 0 {
		return false
	}
	if minFree == 0 {
		minFree = int64(min(max(total/10, min(leastMinFreeDisk, total/2)), maxMinFreeDisk))
	}
	if wasLow {
		minFree += minFree / 8
	}
	return free < uint64(minFree)
}
