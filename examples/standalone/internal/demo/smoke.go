package demo

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"example.com/chat/examples/standalone/internal/ctl"
)

const (
	// smokeTimeout limits the duration of the smoke test.
	smokeTimeout = 30 * time.Second
	// smokeSenders is the number of users who send messages.
	smokeSenders = 4
	// trafficTime is how long the users send before and after each fault.
	trafficTime = 700 * time.Millisecond
	// switchTimeout is longer than a subscription needs to switch to another
	// node.
	switchTimeout = 20 * time.Second
)

// Report is the result of the smoke test. [Smoke] prints it as its last line.
type Report struct {
	Nodes     int `json:"nodes"`
	Sent      int `json:"sent"`      // messages, acknowledged or not
	Acked     int `json:"acked"`     // acknowledged messages
	Delivered int `json:"delivered"` // messages that the subscriber has received

	// Lost counts the acknowledged messages that are missing, and Duplicated
	// the messages that exist twice. Both are sums over the subscriber and the
	// histories on all nodes.
	Lost       int `json:"lost"`
	Duplicated int `json:"duplicated"`

	// FailoverMS is the longest time from a kill until a later message was
	// acknowledged, and ReadyMS the time until all nodes were ready at the
	// start. Both are in milliseconds.
	FailoverMS int64 `json:"failover_ms"`
	ReadyMS    int64 `json:"ready_ms"`

	// Error is the reason of a failure. The fields of later steps are 0 then.
	Error string `json:"error,omitempty"`
}

// Smoke starts three nodes, kills the leader under load once, and checks the
// messages. It prints its progress, and at the end a [Report] as JSON.
func Smoke(ctx context.Context, out io.Writer) error {
	ctx, cancel := context.WithTimeout(ctx, smokeTimeout)
	defer cancel()
	r, err := KillLeaders(ctx, out, firstPort, 1)
	if err != nil {
		r.Error = ctl.WithAdvice(err).Error()
	}
	line, _ := json.Marshal(r) // cannot fail
	_, _ = fmt.Fprintf(out, "%s\n", line)
	return err
}

// KillLeaders starts a cluster, and kills and restarts its leader several times
// while users send messages. port is the preferred port of the first node. The
// error describes lost, duplicated and misplaced messages.
func KillLeaders(ctx context.Context, out io.Writer, port, kills int) (r Report, err error) {
	printLine := func(format string, args ...any) { _, _ = fmt.Fprintf(out, format+"\n", args...) }
	printLine("starting three nodes")

	r.Nodes = DefaultNodes
	started := time.Now()
	p, err := startCluster(ctx, port, DefaultNodes, "", "")
	if err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, p.close()) }()
	r.ReadyMS = time.Since(started).Milliseconds()
	printLine("three nodes are ready after %d ms", r.ReadyMS)

	messages, err := startTraffic(ctx, p.addrs(), smokeSenders)
	if err != nil {
		return r, err
	}
	defer messages.close()

	for range kills {
		if err := sleep(ctx, trafficTime); err != nil {
			return r, err
		}
		leader, err := p.waitForLeader(ctx)
		if err != nil {
			return r, err
		}

		messages.startOutage()
		leader.kill()
		outage, err := messages.waitForReceipt(ctx)
		if err != nil {
			return r, fmt.Errorf("after %s was killed: %w", leader.id, err)
		}
		r.FailoverMS = max(r.FailoverMS, outage.Milliseconds())
		printLine("killed the leader, %s; the next message was acknowledged after %d ms",
			leader.id, outage.Milliseconds())

		if err := sleep(ctx, trafficTime); err != nil {
			return r, err
		}
		if err := leader.start(); err != nil {
			return r, err
		}
		if err := leader.waitReady(ctx); err != nil {
			return r, err
		}
		printLine("%s is ready again", leader.id)
	}

	if err := sleep(ctx, trafficTime); err != nil {
		return r, err
	}
	err = messages.finish(ctx, p.nodes...)
	c := messages.currentCounts()
	r.Sent = c.Sent
	r.Acked = c.Acknowledged
	r.Delivered = c.Delivered
	r.Lost = c.Lost
	r.Duplicated = c.Duplicated
	printLine("%d messages sent, %d acknowledged, %d delivered", r.Sent, r.Acked, r.Delivered)
	return r, err
}
