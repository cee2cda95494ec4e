package handler

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/grpc/peer"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/connlimit"
)

// While the CPUs are overloaded, requests wait in the queue of package connlimit
// before the node reads them. Work that is no longer of use by then would only
// prolong the overload, so the node drops it.

// maxSignalDelay is the time in that queue after which a signal is dropped.
// Signals are as expensive to deliver as messages, but soon outdated.
const maxSignalDelay = 250 * time.Millisecond

// queueDelay returns how long the connection of a call has waited in that queue.
func queueDelay(ctx context.Context) time.Duration {
	p, ok := peer.FromContext(ctx)
	if !ok {
		return 0
	}
	delay, _ := connlimit.ReadDelay(p.LocalAddr)
	return delay
}

// checkDeadline rejects a call whose deadline has passed. A request carries a
// timeout, which the server counts only from the end of the request's wait.
func checkDeadline(ctx context.Context) error {
	deadline, ok := ctx.Deadline()
	if !ok {
		return nil
	}

	switch left, delay := time.Until(deadline), queueDelay(ctx); {
	case left <= 0:
		return context.DeadlineExceeded
	case left <= delay:
		return fmt.Errorf("%w: the connection has waited %v for a CPU, which exceeds the call's timeout; retry later",
			chaterr.ErrOverloaded, delay.Round(time.Millisecond))
	}
	return nil
}
