//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"
)

const (
	// liveSenders is the number of senders that run while nodes restart or make
	// snapshots.
	liveSenders = 64
	// restartRounds is the number of graceful and of forced restarts of a
	// follower.
	restartRounds = 3
	// sequentialSize is the largest size of the file that measures the speed of
	// the disk.
	sequentialSize = 512 << 20
)

// preferLeader makes all users send to the leader. They may have switched to
// another node while the leader was down.
func (h *filledHistory) preferLeader(ctx context.Context, c *cluster) (leader int, term uint64, err error) {
	leader, term, err = c.leader(ctx)
	for _, u := range h.users {
		if err == nil {
			err = u.Prefer(c.addrs[leader])
		}
	}
	return leader, term, err
}

// liveLoad is a group of senders that run until stop is called.
type liveLoad struct {
	mu        sync.Mutex
	latencies []time.Duration // of the sends since the last call of measureDuring
	stop      func()
}

func (h *filledHistory) startLiveLoad(ctx context.Context, p params) *liveLoad {
	ctx, cancel := context.WithCancel(ctx)
	s := &liveLoad{}
	var goroutines sync.WaitGroup
	h.receiptGaps.reset()
	for i := range liveSenders {
		goroutines.Go(func() {
			for k := i; ctx.Err() == nil; k += liveSenders {
				start := time.Now()
				if h.sendOne(ctx, p, k) == nil {
					s.mu.Lock()
					s.latencies = append(s.latencies, time.Since(start))
					s.mu.Unlock()
				}
			}
		})
	}
	s.stop = func() {
		cancel()
		goroutines.Wait()
	}
	return s
}

// measureDuring returns the rate and latencies of the sends while f runs.
func (s *liveLoad) measureDuring(f func() error) (result, error) {
	take := func() (latencies []time.Duration) {
		s.mu.Lock()
		defer s.mu.Unlock()
		latencies, s.latencies = s.latencies, nil
		return latencies
	}
	take()
	start := time.Now()
	err := f()
	return summarize(take(), time.Since(start)), err
}

// measureSnapshots makes a snapshot on an idle follower, which shows its size
// and what the node writes to disk, and then one on each node under load, which
// shows how long receipts are delayed.
func (h *filledHistory) measureSnapshots(ctx context.Context, c *cluster, p params, r *result) error {
	c.showProgress("load: making snapshots")
	leader, _, err := h.preferLeader(ctx, c)
	if err != nil {
		return err
	}
	s := h.startLiveLoad(ctx, p) // the snapshot needs new entries
	err = sleep(ctx, p.For/2)
	s.stop()
	if err != nil {
		return err
	}
	e, err := c.processes[(leader+1)%len(c.processes)].makeSnapshot(ctx)
	if err != nil {
		return err
	}
	r.Extra["snapshot_mib"], r.Extra["snapshot_own_mib"], r.Extra["snapshot_written_mib"] = float64(e.Size)/mib, float64(e.Unshared)/mib, float64(e.Written)/mib
	s = h.startLiveLoad(ctx, p)
	defer s.stop()
	var snapshots []nodeEvent
	for i := range c.processes {
		if err := sleep(ctx, p.For/2); err != nil {
			return err
		}
		e, err := c.processes[(leader+i)%len(c.processes)].makeSnapshot(ctx)
		if err != nil {
			return err
		}
		snapshots = append(snapshots, e)
		r.Extra["snapshot_ms"] = max(r.Extra["snapshot_ms"], milliseconds(e.End.Sub(e.Start)))
	}
	if err := sleep(ctx, p.For/2); err != nil {
		return err
	}
	during, others := h.receiptGaps.longestGaps(snapshots)
	r.Extra["snapshot_stall_ms"], r.Extra["no_snapshot_stall_ms"] = milliseconds(during), milliseconds(others)
	return nil
}

// measureRestarts kills and restarts all nodes at once, and then restarts a
// follower several times, after kill -9 and after a graceful stop.
func (h *filledHistory) measureRestarts(ctx context.Context, c *cluster, p params, r *result) error {
	c.showProgress("load: restarting nodes")
	for _, p := range c.processes {
		p.kill()
	}
	start := time.Now()
	for _, p := range c.processes {
		if err := p.start(); err != nil {
			return err
		}
	}
	if err := h.sendOne(ctx, p, 0); err != nil {
		return err
	}
	r.Extra["restart_to_write_ms"] = milliseconds(time.Since(start))
	if err := c.waitForProcesses(ctx); err != nil {
		return err
	}
	r.Extra["restart_all_kill_ms"] = milliseconds(time.Since(start))
	for range restartRounds {
		leader, _, err := h.preferLeader(ctx, c)
		if err != nil {
			return err
		}
		follower := c.processes[(leader+1)%len(c.processes)]
		for _, method := range []struct {
			name string
			end  func() error
		}{
			{"restart_kill_ms", func() error { follower.kill(); return nil }}, {"restart_clean_ms", follower.stop},
		} {
			s := h.startLiveLoad(ctx, p) // the node needs entries to replay
			err := sleep(ctx, p.For/2)
			s.stop()
			if err = errors.Join(err, method.end()); err != nil {
				return err
			}
			start := time.Now()
			if err := errors.Join(follower.start(), follower.waitReady(ctx)); err != nil {
				return err
			}
			r.Extra[method.name] = max(r.Extra[method.name], milliseconds(time.Since(start)))
		}
	}
	return nil
}

// measureCatchUp empties the disk of a follower and measures its restart under
// load.
func (h *filledHistory) measureCatchUp(ctx context.Context, c *cluster, p params, r *result) error {
	if len(c.processes) == 1 {
		return nil // a single node cannot catch up from another one
	}
	c.showProgress("load: catch-up of an empty follower")
	leader, term, err := h.preferLeader(ctx, c)
	if err != nil {
		return err
	}
	follower := c.processes[(leader+1)%len(c.processes)]
	state, _, _ := nodeDiskMiB(follower.dir)
	r.Extra["sequential_mib_per_s"], err = measureWriteSpeed(c.dir, min(sequentialSize, int(state+1)<<20))
	if err != nil {
		return err
	}
	s := h.startLiveLoad(ctx, p)
	defer s.stop()
	wait := func() error { return sleep(ctx, p.For) }
	before, err := s.measureDuring(wait)
	if err != nil {
		return err
	}
	if err := errors.Join(follower.stop(), os.RemoveAll(follower.dir)); err != nil {
		return err
	}
	without, err := s.measureDuring(wait)
	if err != nil {
		return err
	}
	start := time.Now()
	during, err := s.measureDuring(func() error { return errors.Join(follower.start(), follower.waitReady(ctx)) })
	if err != nil {
		return err
	}
	elapsed := time.Since(start)
	for name, live := range map[string]result{"live": before, "live_without": without, "live_catchup": during} {
		r.Extra[name+"_ops_per_s"], r.Extra[name+"_p99_us"] = live.Ops, live.P99
	}
	_, after, err := c.leader(ctx)
	r.Extra["catchup_ms"], r.Extra["catchup_mib_per_s"] = milliseconds(elapsed), state/elapsed.Seconds()
	r.Extra["catchup_terms"] = float64(after - term)
	return errors.Join(err, h.waitForVoters(ctx, len(c.processes)))
}

// waitForVoters waits until the cluster has the given number of voters. A node
// with an empty disk is no voter at first, and until it is one, the cluster may
// not tolerate the loss of another node.
func (h *filledHistory) waitForVoters(ctx context.Context, want int) error {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	for {
		s, err := h.users[0].Status(ctx)
		n := 0
		for _, v := range s.Servers {
			if v.Voter {
				n++
			}
		}
		if n == want {
			return err
		}
		if sleep(ctx, 50*time.Millisecond) != nil {
			return fmt.Errorf("%d of %d nodes are voters: %w", n, want, errors.Join(err, context.Cause(ctx)))
		}
	}
}

// measureWriteSpeed returns the MiB/s at which a new file is written and
// synced.
func measureWriteSpeed(dir string, size int) (float64, error) {
	name := filepath.Join(dir, "sequential")
	f, err := os.Create(name)
	if err != nil {
		return 0, err
	}
	start := time.Now()
	block := make([]byte, 1<<20)
	for i := range block {
		block[i] = byte(i * i >> 4)
	}
	for n := 0; n < size && err == nil; n += len(block) {
		_, err = f.Write(block)
	}
	err = errors.Join(err, f.Sync(), f.Close(), os.Remove(name))
	return float64(size) / mib / time.Since(start).Seconds(), err
}
