package demo

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"example.com/chat/examples/internal/ctl"
)

const (
	// smokeTimeout limits the duration of --smoke.
	smokeTimeout = 30 * time.Second
	// trafficTime is the duration of sending before and after each fault.
	trafficTime = 700 * time.Millisecond
)

// Report is the last line of --smoke.
type Report struct {
	Nodes     int `json:"nodes"`
	Sent      int `json:"sent"`      // messages sent, acknowledged or not
	Acked     int `json:"acked"`     // acknowledged messages
	Delivered int `json:"delivered"` // messages delivered to the subscriber
	// acknowledged messages that the subscriber or the history of a node lacks
	Lost       int `json:"lost"`
	Duplicated int `json:"duplicated"`
	// longest time from a kill until a later message was acknowledged
	FailoverMS int64 `json:"failover_ms"`
	ReadyMS    int64 `json:"ready_ms"` // time until all nodes were ready
	// Error is the reason of a failure. The fields of later steps are 0 then.
	Error string `json:"error,omitempty"`
}

// Smoke starts three nodes, kills the leader under load once, and checks the
// messages. It prints a report at the end.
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
	r.Nodes = DefaultNodes
	started := time.Now()
	p, err := startCluster(ctx, port, DefaultNodes, "", "")
	if err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, p.close()) }()
	r.ReadyMS = time.Since(started).Milliseconds()
	printLine("three nodes are ready after %d ms", r.ReadyMS)
	messages, err := startTraffic(ctx, p.addrs(), sendInterval)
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
		killed := time.Now()
		leader.kill()
		outage, err := messages.waitForReceipt(ctx, killed)
		if err != nil {
			return r, fmt.Errorf("after %s was killed: %w", leader.id, err)
		}
		r.FailoverMS = max(r.FailoverMS, outage.Milliseconds())
		printLine("killed the leader, %s; the next message was acknowledged after %d ms", leader.id, outage.Milliseconds())
		if err := sleep(ctx, trafficTime); err != nil {
			return r, err
		}
		if err := errors.Join(leader.start(), leader.waitReady(ctx)); err != nil {
			return r, err
		}
		printLine("%s is ready again", leader.id)
	}
	if err := sleep(ctx, trafficTime); err != nil {
		return r, err
	}
	messages.stop()
	views, err := messages.collectViews(ctx, p)
	if err != nil {
		return r, err
	}
	r.Sent, r.Acked, r.Delivered = messages.sentCount(), len(messages.receipts()), len(views["subscriber"])
	v := verifyViews(messages.receipts(), views)
	r.Lost, r.Duplicated = v.lost, v.duplicated
	printLine("%d messages sent, %d acknowledged, %d delivered", r.Sent, r.Acked, r.Delivered)
	return r, v.err()
}
