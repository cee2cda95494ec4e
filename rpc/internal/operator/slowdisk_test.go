package operator

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
)

// fakeDisk runs a diskMonitor in fake time.
type fakeDisk struct {
	*diskMonitor
	delay, probes atomic.Int64
}

func runWithDisk(t *testing.T, heartbeat time.Duration, test func(t *testing.T, d *fakeDisk)) {
	synctest.Test(t, func(t *testing.T) {
		d := &fakeDisk{}
		d.diskMonitor = newDiskMonitor("n1", heartbeat, func() {
			d.probes.Add(1)
			time.Sleep(time.Duration(d.delay.Load()))
		})
		defer time.Sleep(time.Hour) // until the last probe has ended
		test(t, d)
	})
}

// idle lets some time pass in which a sync takes delay and raft writes nothing.
// It reports whether there was a finding at any moment.
func (d *fakeDisk) idle(length, delay time.Duration) (wasFound bool) {
	d.delay.Store(int64(delay))
	for range length / time.Second {
		time.Sleep(time.Second)
		d.Update(time.Now())
		synctest.Wait()
		wasFound = wasFound || d.describe(3) != ""
	}
	return wasFound
}

// write lets raft write n times without a pause.
func (d *fakeDisk) write(observe func(time.Duration), n int, took time.Duration) {
	for range n {
		time.Sleep(took)
		observe(took)
	}
}

// describe returns the text and the fix of the finding, or "".
func (d *fakeDisk) describe(voters int) (s string) {
	for _, f := range d.Findings(voters) {
		s += f.Text + ": " + f.Fix
	}
	return s
}

func TestDiskMonitor_Idle(t *testing.T) {
	for delay, want := range map[time.Duration]string{
		260 * time.Millisecond: "--heartbeat 3s ",
		601 * time.Millisecond: "--heartbeat 6s ",
		4 * time.Second:        "--heartbeat 40s ",
		9 * time.Second:        "--heartbeat 1m30s ",
	} {
		runWithDisk(t, time.Second, func(t *testing.T, d *fakeDisk) {
			assert.False(t, d.idle(time.Minute, 0))
			assert.Equal(t, 4, d.probes.Load())

			d.idle(50*time.Second, delay)
			assert.Contains(t, d.describe(3), want)
			d.idle(time.Hour, delay)
			assert.Contains(t, d.describe(3), want)

			d.idle(20*time.Second, 0)
			assert.False(t, d.idle(time.Hour, 0))
		})
	}
}

// TestDiskMonitor_Busy: raft's own writes are enough, also if some are fast, and
// they cause no second finding at the end of the period.
func TestDiskMonitor_Busy(t *testing.T) {
	runWithDisk(t, time.Second, func(t *testing.T, d *fakeDisk) {
		for range 20 {
			d.write(d.ObserveLogWrite, 1, 800*time.Millisecond)
			d.write(d.ObserveLogWrite, 1, time.Millisecond)
			d.Update(time.Now())
		}
		assert.Contains(t, d.describe(3), "a sync of the disk of n1 takes about 800ms")
		assert.Zero(t, d.probes.Load())

		d.write(d.ObserveLogWrite, 1, time.Minute)
		assert.Contains(t, d.describe(3), "takes about 800ms")

		d.write(d.ObserveLogWrite, streakEndSyncs, time.Millisecond)
		assert.False(t, d.idle(time.Hour, 0))
	})
}

func TestDiskMonitor_Votes(t *testing.T) {
	runWithDisk(t, time.Second, func(t *testing.T, d *fakeDisk) {
		d.write(d.ObserveVoteWrite, 50, 400*time.Millisecond)
		assert.Zero(t, d.describe(3))

		d.write(d.ObserveVoteWrite, 12, time.Second)
		assert.Contains(t, d.describe(3), "takes about 500ms")
	})
}

// TestDiskMonitor_Stall: one stall delays a write of raft and a probe.
func TestDiskMonitor_Stall(t *testing.T) {
	for _, stall := range []time.Duration{2 * time.Second, time.Minute} {
		runWithDisk(t, time.Second, func(t *testing.T, d *fakeDisk) {
			d.idle(probeInterval, stall)
			d.write(d.ObserveLogWrite, 1, stall)
			assert.False(t, d.idle(time.Hour, 0))
		})
	}
}

// TestDiskMonitor_Advice: the finding names Heartbeat only if that helps.
func TestDiskMonitor_Advice(t *testing.T) {
	const onlyDisk = "a sync of the disk of n1 takes about 650ms: use a faster disk, or one that no other program uses"
	runWithDisk(t, time.Second, func(t *testing.T, d *fakeDisk) {
		d.idle(time.Minute, 650*time.Millisecond)
		assert.Contains(t, d.describe(3), "do not restart the leader")
		assert.Equal(t, onlyDisk, d.describe(1))
	})
	runWithDisk(t, 6*time.Second, func(t *testing.T, d *fakeDisk) {
		d.idle(time.Minute, 650*time.Millisecond)
		assert.Equal(t, onlyDisk, d.describe(3))
	})
	runWithDisk(t, 200*time.Millisecond, func(t *testing.T, d *fakeDisk) {
		d.idle(time.Minute, 120*time.Millisecond)
		assert.Contains(t, d.describe(3), "--heartbeat 2s ")
	})
}

func TestDiskMonitor_SlowNowAndThen(t *testing.T) {
	runWithDisk(t, time.Second, func(t *testing.T, d *fakeDisk) {
		for range 20 {
			d.write(d.ObserveLogWrite, 1, 500*time.Millisecond)
			d.write(d.ObserveLogWrite, 49, time.Millisecond)
		}
		d.idle(slowWritePeriod, 0)
		assert.Contains(t, d.describe(3), "n1: 20 of 1000 writes to the log took longer than 250ms")

		d.idle(slowWritePeriod, 0)
		assert.Zero(t, d.describe(3))
	})
}

// TestDiskMonitor_ProbeHangs: probes do not pile up on a disk that hangs.
func TestDiskMonitor_ProbeHangs(t *testing.T) {
	runWithDisk(t, time.Second, func(t *testing.T, d *fakeDisk) {
		d.idle(10*time.Minute, time.Hour)
		assert.Equal(t, 1, d.probes.Load())
	})
}
