//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"example.com/chat/rpc/client"
)

const (
	// fillParts is the number of parts of the filling. The first and the last
	// one are compared.
	fillParts = 10
	// pageReads is the number of history pages that are read, and pageSize the
	// number of messages in each.
	pageReads, pageSize = 2000, 50
)

// filledHistory contains the users and the number of messages that the profile
// load has stored so far.
type filledHistory struct {
	users       []*user
	messages    int
	receiptGaps receiptGapRecorder
}

// load fills p.Rooms rooms with p.N messages in total, and then measures size,
// reads, snapshots, restarts and the catch-up of a follower.
func load(ctx context.Context, c *cluster, p params) (r result, err error) {
	h := c.history
	if h.users == nil {
		if h.users, err = c.createUsers(ctx, p); err != nil {
			return result{}, err
		}
	}
	if r, err = h.fillRooms(ctx, p); err != nil {
		return r, err
	}
	if err := sleep(ctx, p.For); err != nil { // background work, such as compactions, ends
		return r, err
	}
	c.addNodeSizes(&r)
	if p.heapProfile != "" {
		leader, _, err := c.leader(ctx)
		if err = errors.Join(err, c.processes[leader].writeHeapProfile(ctx, p.heapProfile)); err != nil {
			return r, err
		}
	}
	for _, step := range []func(context.Context, *cluster, params, *result) error{
		h.measurePages, h.measureSnapshots, h.measureRestarts, h.measureCatchUp,
	} {
		if err := step(ctx, c, p, &r); err != nil {
			return r, err
		}
	}
	return r, nil
}

// addNodeSizes adds the memory and disk usage of the nodes, each time the
// highest value of all nodes.
func (c *cluster) addNodeSizes(r *result) {
	for _, p := range c.processes {
		state, log, snapshots := nodeDiskMiB(p.dir)
		most := func(name string, v float64) { r.Extra[name] = max(r.Extra[name], v) }
		most("rss_mib_node", residentMiB(p.cmd.Process.Pid))
		most("disk_mib_node", state+log+snapshots)
		most("disk_state_mib", state)
		most("disk_log_mib", log)
		most("disk_snapshots_mib", snapshots)
	}
}

// fillRooms sends the missing messages, and compares the first part of them
// with the last one.
func (h *filledHistory) fillRooms(ctx context.Context, p params) (result, error) {
	c := p.cluster
	before, start := c.readUsage(), time.Now()
	h.receiptGaps.reset()
	var all []time.Duration
	var failed int64
	speed := map[string]float64{}
	for from := h.messages; h.messages < p.N; {
		to := min(p.N, h.messages+max((p.N-from+fillParts-1)/fillParts, 1))
		partStart := time.Now()
		latencies, errs, err := h.sendUntil(ctx, p, to)
		if err != nil {
			return result{}, err
		}
		r := summarize(latencies, time.Since(partStart))
		if len(all) == 0 {
			speed["first_ops_per_s"], speed["first_p99_us"] = r.Ops, r.P99
		}
		speed["last_ops_per_s"], speed["last_p99_us"] = r.Ops, r.P99
		all, failed = append(all, latencies...), failed+errs
	}
	elapsed := time.Since(start)
	r := summarize(all, elapsed)
	r.Errors = failed
	c.addUsage(before, &r, elapsed)
	for k, v := range speed {
		r.Extra[k] = v
	}
	if r.N > 0 {
		r.Extra["cpu_us_per_op"] = r.Extra["cpu_cores"] / r.Ops * 1e6
	}
	var snapshots []nodeEvent
	for _, p := range c.processes {
		snapshots = append(snapshots, p.eventsOfKind(snapshotEvent)...)
	}
	snapshots = slices.DeleteFunc(snapshots, func(e nodeEvent) bool { return e.End.Before(start) })
	r.Extra["fill_snapshots"] = float64(len(snapshots))
	for _, e := range snapshots {
		r.Extra["fill_snapshot_ms"] = max(r.Extra["fill_snapshot_ms"], milliseconds(e.End.Sub(e.Start)))
	}
	during, others := h.receiptGaps.longestGaps(snapshots)
	r.Extra["fill_stall_snapshot_ms"], r.Extra["fill_stall_else_ms"] = milliseconds(during), milliseconds(others)
	return r, nil
}

// sendUntil sends messages to the rooms in turn until upTo messages are stored.
func (h *filledHistory) sendUntil(ctx context.Context, p params, upTo int) (latencies []time.Duration, failed int64, err error) {
	var next, errs atomic.Int64
	next.Store(int64(h.messages))
	all := make([][]time.Duration, p.Conc)
	var goroutines sync.WaitGroup
	for i := range p.Conc {
		goroutines.Go(func() {
			for ctx.Err() == nil {
				k := int(next.Add(1)) - 1
				if k >= upTo {
					return
				}
				start := time.Now()
				for h.sendOne(ctx, p, k) != nil && ctx.Err() == nil {
					errs.Add(1)
				}
				all[i] = append(all[i], time.Since(start))
			}
		})
	}
	stop := make(chan struct{})
	var shown sync.WaitGroup
	shown.Go(func() {
		for start, from := time.Now(), h.messages; ; {
			now := min(int(next.Load()), upTo)
			p.cluster.showProgress("load: %d of %d messages, %.0f/s", now, p.N, float64(now-from)/time.Since(start).Seconds())
			select {
			case <-stop:
				return
			case <-time.After(time.Second):
			}
		}
	})
	goroutines.Wait()
	close(stop)
	shown.Wait()
	h.messages = upTo
	return slices.Concat(all...), errs.Load(), ctx.Err()
}

// sendOne sends message k to its room.
func (h *filledHistory) sendOne(ctx context.Context, p params, k int) error {
	k %= p.Rooms
	u := h.users[k%len(h.users)]
	_, err := u.Send(ctx, client.ToRoom(u.rooms[k/len(h.users)]), client.Draft{Text: newMessageText(p.Size)})
	if err == nil {
		h.receiptGaps.recordReceipt()
	}
	return err
}

// measurePages reads random pages of history, one after the other.
func (h *filledHistory) measurePages(ctx context.Context, c *cluster, p params, r *result) error {
	c.showProgress("load: reading history")
	rng := rand.New(rand.NewPCG(1, 1))
	var latencies []time.Duration
	n := min(pageReads, p.N)
	for i := range n + n/4 {
		k := rng.IntN(p.Rooms)
		u := h.users[k%len(h.users)]
		last := p.N / p.Rooms
		q := client.Query{Before: uint64(1 + pageSize + rng.IntN(max(last-pageSize, 1))), Limit: pageSize}
		start, got := time.Now(), 0
		for _, err := range u.History(ctx, client.ToRoom(u.rooms[k/len(h.users)]), q) {
			if err != nil {
				return err
			}
			got++
		}
		if want := min(pageSize, last); got < want {
			return fmt.Errorf("history page before message %d of %d has %d messages, want %d", q.Before, last, got, want)
		}
		if i >= n/4 { // the reads before were a warm-up
			latencies = append(latencies, time.Since(start))
		}
	}
	s := summarize(latencies, time.Second)
	r.Extra["page_p50_us"], r.Extra["page_p99_us"] = s.P50, s.P99
	return nil
}

// receiptGapRecorder records the times in which no sender got a receipt.
type receiptGapRecorder struct {
	lastReceipt atomic.Int64

	mu   sync.Mutex // guards gaps
	gaps []gap
}

type gap struct{ from, to time.Time }

// minReceiptGap is the shortest gap that is recorded.
const minReceiptGap = 5 * time.Millisecond

func (b *receiptGapRecorder) recordReceipt() {
	now := time.Now()
	last := b.lastReceipt.Swap(now.UnixNano())
	if from := time.Unix(0, last); last > 0 && now.Sub(from) > minReceiptGap {
		b.mu.Lock()
		b.gaps = append(b.gaps, gap{from, now})
		b.mu.Unlock()
	}
}

// reset removes all gaps. The next receipt begins a new recording.
func (b *receiptGapRecorder) reset() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.lastReceipt.Store(0)
	b.gaps = nil
}

// longestGaps returns the longest gap that overlaps one of the snapshots, and
// the longest of the other gaps.
func (b *receiptGapRecorder) longestGaps(snapshots []nodeEvent) (during, others time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, g := range b.gaps {
		overlaps := slices.ContainsFunc(snapshots, func(e nodeEvent) bool { return g.from.Before(e.End) && g.to.After(e.Start) })
		if overlaps {
			during = max(during, g.to.Sub(g.from))
		} else {
			others = max(others, g.to.Sub(g.from))
		}
	}
	return during, others
}
