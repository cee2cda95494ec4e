//go:build unix

package main

import (
	"context"
	"errors"
	"time"

	"example.com/chat/rpc/client"
)

const (
	// sendsBetweenFailovers is the number of messages that are sent before each
	// failover.
	sendsBetweenFailovers = 50
	// outageTimeout limits the time from the end of the leader to the next
	// receipt.
	outageTimeout = time.Minute
)

// failover kills the leader's process p.N times, and measures the time until a
// client that sends at once gets its receipt. The node restarts before the next
// round.
func failover(ctx context.Context, c *cluster, p params) (r result, err error) {
	users, err := c.createUsers(ctx, p)
	defer func() { err = errors.Join(err, closeAll(users)) }()
	if err != nil {
		return result{}, err
	}
	send := func() error {
		ctx, cancel := context.WithTimeout(ctx, outageTimeout)
		defer cancel()
		_, err := users[0].Send(ctx, client.ToRoom(users[0].rooms[0]), client.Draft{Text: newMessageText(p.Size)})
		return err
	}
	var latencies []time.Duration
	for round := range p.N {
		c.showProgress("failover: round %d of %d", round+1, p.N)
		leader, _, err := c.leader(ctx)
		if err != nil {
			return result{}, err
		}
		if p.At == "leader" { // the client may still prefer the leader of the previous round
			err = users[0].Prefer(c.addrs[leader])
		}
		for range sendsBetweenFailovers {
			err = errors.Join(err, send())
		}
		if err != nil {
			return result{}, err
		}
		start := time.Now()
		_ = c.processes[leader].cmd.Process.Kill() // the process runs, because it leads
		if err := send(); err != nil {
			return result{}, err
		}
		latencies = append(latencies, time.Since(start))
		<-c.processes[leader].ended
		if err := errors.Join(c.processes[leader].start(), c.processes[leader].waitReady(ctx)); err != nil {
			return result{}, err
		}
	}
	r = summarize(latencies, time.Second)
	r.Ops = 0
	r.Extra["min_ms"], r.Extra["median_ms"], r.Extra["max_ms"] = milliseconds(latencies[0]), milliseconds(latencies[len(latencies)/2]), milliseconds(latencies[len(latencies)-1])
	return r, nil
}

func milliseconds(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }
