//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"example.com/chat/rpc/client"
)

// longRun is a run of the profile long.
type longRun struct {
	params
	senders []*frameSender
	// messages that senders have begun, or would have begun without the limit N
	reserved   atomic.Int64
	sent       atomic.Int64  // messages with a receipt
	operations atomic.Uint64 // operation IDs, which end with this number
	failed     atomic.Int64  // sends that were repeated, and reactions that have failed

	first, last checkpoint // of the curve
	applies     applyTimes // of all nodes, up to last
}

// checkpoint has the counters at a line of the curve.
type checkpoint struct {
	time  time.Time
	sent  int64
	usage resourceUsage
}

// long sends p.N messages through a cluster with retention and prints a curve.
// Then it restores a backup and checks its data. The end of ctx stops only the
// sending.
func long(ctx context.Context, c *cluster, p params) (r result, err error) {
	users, err := c.createUsers(ctx, p)
	defer func() { err = errors.Join(err, closeAll(users)) }()
	if err != nil {
		return r, err
	}
	run := &longRun{params: p}
	for _, u := range users {
		run.senders = append(run.senders, &frameSender{run: run, user: u, lastSeqs: map[string]uint64{}})
	}
	c.showProgress("")
	if err := run.sendMessages(ctx); err != nil {
		return r, err
	}
	r = run.summarize()
	if err := run.checkBackup(context.WithoutCancel(ctx), r.Extra); err != nil {
		return r, fmt.Errorf("backup and restore: %w", err)
	}
	return r, nil
}

// sendMessages runs the senders and prints the curve. When ctx ends, the
// senders still wait for their receipts.
func (l *longRun) sendMessages(ctx context.Context) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	l.first = l.newCheckpoint()
	l.last = l.first
	l.printComment(curveHeader)
	errs := make([]error, len(l.senders))
	var goroutines sync.WaitGroup
	for i, s := range l.senders {
		goroutines.Go(func() {
			if errs[i] = s.sendFrames(ctx); errs[i] != nil {
				stop()
			}
		})
	}
	done := make(chan struct{})
	go func() { goroutines.Wait(); close(done) }()
	tick := time.NewTicker(l.Every)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			if err := l.printCurveLine(context.WithoutCancel(ctx)); err != nil {
				l.printComment("no measurement: %v", err)
			}
		case <-done:
			return errors.Join(append(errs, l.printCurveLine(context.WithoutCancel(ctx)))...)
		}
	}
}

func (l *longRun) newCheckpoint() checkpoint {
	return checkpoint{time.Now(), l.sent.Load(), l.cluster.readUsage()}
}

// ratesSince returns the messages per second, and the processor time of a
// message in microseconds.
func (c checkpoint) ratesSince(earlier checkpoint) (perSecond, cpuUS float64) {
	n := float64(c.sent - earlier.sent)
	return n / c.time.Sub(earlier.time).Seconds(), (c.usage.cpuSeconds - earlier.usage.cpuSeconds) / max(n, 1) * 1e6
}

// DESIGN.md describes the columns of the curve.
const (
	curveHeader = "    s  messages  per_s cpu_us    stored disk_mib state   log rss_mib term batches entry_ms  >50 batch_ms  >50 cpu_ms  >50"
	curveFormat = "%5.0f %9d %6.0f %6.1f %9d %8.0f %5.0f %5.0f %7.0f %4d %7d %8.1f %4d %8.1f %4d %6.1f %4d"
)

func (l *longRun) printCurveLine(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	now := l.newCheckpoint()
	rooms, err := l.readRooms(ctx)
	if err != nil {
		return err
	}
	var stored uint64
	for _, r := range rooms {
		stored += r.LastSeq + 1 - max(r.FirstSeq, 1)
	}
	_, term, err := l.cluster.leader(ctx)
	if err != nil {
		return err
	}
	var a applyTimes
	var disk, maxState, maxLog, rss float64
	for _, p := range l.cluster.processes {
		e, err := p.request(ctx, appliesEvent, "")
		if err != nil {
			return err
		}
		a.merge(e.Applies)
		l.applies.merge(e.Applies)
		state, log, snapshots := nodeDiskMiB(p.dir)
		disk, maxState, maxLog = max(disk, state+log+snapshots), max(maxState, state), max(maxLog, log)
		rss = max(rss, residentMiB(p.cmd.Process.Pid))
	}
	rate, cpu := now.ratesSince(l.last)
	l.last = now
	l.printComment(curveFormat, now.time.Sub(l.first.time).Seconds(), now.sent, rate, cpu, stored, disk, maxState, maxLog, rss, term,
		a.Batches, a.Entry.maxMS(), a.Entry.Slow, a.Batch.maxMS(), a.Batch.Slow, a.CPU.maxMS(), a.CPU.Slow)
	return nil
}

// readRooms returns the rooms of all senders by their IDs.
func (l *longRun) readRooms(ctx context.Context) (map[string]client.Room, error) {
	rooms := map[string]client.Room{}
	for _, s := range l.senders {
		for r, err := range s.user.Rooms(client.WithConsistency(ctx, client.Linearizable)) {
			if err != nil {
				return nil, err
			}
			rooms[r.ID] = r
		}
	}
	return rooms, nil
}

// printComment prints a line that is no result.
func (l *longRun) printComment(format string, args ...any) {
	// printing the result reports a failed output
	_, _ = fmt.Fprintf(l.out, "# "+format+"\n", args...)
}

func (l *longRun) summarize() result {
	rate, cpu := l.last.ratesSince(l.first)
	r := result{N: int(l.last.sent), Ops: rate, Errors: l.failed.Load(), Extra: map[string]float64{
		"cpu_us_per_op": cpu, "apply_batches": float64(l.applies.Batches),
	}}
	for name, s := range map[string]durationStats{"entry": l.applies.Entry, "batch": l.applies.Batch, "cpu": l.applies.CPU} {
		r.Extra["apply_"+name+"_max_ms"], r.Extra["apply_"+name+"_slow"] = s.maxMS(), float64(s.Slow)
	}
	return r
}
