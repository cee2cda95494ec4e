package signals

import (
	"context"
	"iter"
	"slices"
	"time"

	"go.uber.org/zap"

	"example.com/chat/internal/node"
)

const (
	// The pause after a stream doubles from minPause to maxPause, which is well
	// below FailoverTime.
	minPause, maxPause = 100 * time.Millisecond, 4 * time.Second
	// idleTimeout is the time without a frame after which a node without
	// connected accounts ends a stream.
	idleTimeout = 10 * time.Second
	// maxQueuedSignals is the number of signals that wait for one node. Another
	// signal replaces the oldest one.
	maxQueuedSignals = 1024
	// A frame has less than 128 KiB with these numbers.
	maxFramePresences, maxFrameSignals = 4096, 32
)

// link sends the presence and the signals of this node to another server.
type link struct {
	exchange *Exchange
	server   node.Server
	cancel   context.CancelFunc
	queued   chan struct{} // one slot; there may be something to send
	retryNow chan struct{} // one slot; ends the pause after a stream

	// exchange.mu guards the fields below.
	// accounts whose presence the stream must send; nil without a stream
	changed map[uint64]struct{}
	signals []queuedSignal
}

type queuedSignal struct {
	node.Signal
	deadline time.Time
}

// UpdateServers connects to new servers of the cluster, and disconnects from
// removed ones. Call it regularly. It does not wait.
func (e *Exchange) UpdateServers() {
	servers, _, err := e.options.Replica.Servers()
	e.mu.Lock()
	defer e.mu.Unlock()
	if err != nil || len(servers) == 0 || e.ctx.Err() != nil { // raft does not run at the moment
		return
	}
	for id, l := range e.links {
		if !slices.ContainsFunc(servers, func(s node.Server) bool { return s.ServerID == l.server.ServerID }) {
			l.cancel()
			delete(e.links, id)
		}
	}
	for _, s := range servers {
		if s.ID != e.options.NodeID && e.links[s.ID] == nil {
			ctx, cancel := context.WithCancel(e.ctx)
			l := &link{exchange: e, server: s, cancel: cancel, queued: make(chan struct{}, 1), retryNow: make(chan struct{}, 1)}
			e.links[s.ID] = l
			e.goroutines.Go(func() { l.run(ctx) })
		}
	}
}

// run keeps a stream open while there is something to send, until ctx ends. It
// opens the first stream in any case, from which the other server learns that
// this node has started and needs its accounts.
func (l *link) run(ctx context.Context) {
	o := &l.exchange.options
	for pause := minPause; ctx.Err() == nil; pause = min(2*pause, maxPause) {
		addr, ok := o.Addr(l.server.ID)
		if !ok {
			addr = l.server.Address
		}
		start := time.Now()
		if err := o.Peers.SendSignals(ctx, l.server.ID, addr, l.frames); err != nil {
			// Package membership reports servers that are unreachable.
			o.Logger.Debug("cannot send signals to a server", zap.String("server", l.server.ID), zap.Error(err))
		}
		if time.Since(start) > maxPause {
			pause = minPause
		}
		waitFor(ctx, l.retryNow, time.After(pause))
		for l.isIdle() && ctx.Err() == nil {
			waitFor(ctx, l.queued, nil)
		}
	}
}

// frames returns the frames of one stream. The first ones have all accounts of
// this node.
func (l *link) frames(ctx context.Context) iter.Seq[node.SignalFrame] {
	return func(yield func(node.SignalFrame) bool) {
		l.beginStream()
		defer l.endStream()
		for {
			for frame, ok := l.takeFrame(); ok; frame, ok = l.takeFrame() {
				if !yield(frame) {
					return
				}
			}
			var timeout <-chan time.Time
			if l.isIdle() {
				timeout = time.After(idleTimeout)
			}
			if !waitFor(ctx, l.queued, timeout) {
				return
			}
		}
	}
}

func (l *link) beginStream() {
	l.exchange.mu.Lock()
	defer l.exchange.mu.Unlock()
	l.changed = map[uint64]struct{}{}
	for c := range l.exchange.local.counts {
		l.changed[c.account] = struct{}{}
	}
}

func (l *link) endStream() {
	l.exchange.mu.Lock()
	defer l.exchange.mu.Unlock()
	l.changed = nil
}

// takeFrame removes the next frame from the queues. ok is false if they are
// empty.
func (l *link) takeFrame() (frame node.SignalFrame, ok bool) {
	e := l.exchange
	e.mu.Lock()
	defer e.mu.Unlock()
	frame = node.SignalFrame{Presences: map[uint64]node.Presence{}, Applied: e.options.Replica.Applied()}
	for account := range l.changed {
		frame.Presences[account] = e.local.get(account)
		if delete(l.changed, account); len(frame.Presences) == maxFramePresences {
			break
		}
	}
	l.dropOldSignalsLocked()
	for ; len(l.signals) > 0 && len(frame.Signals) < maxFrameSignals; l.signals = l.signals[1:] {
		frame.Signals = append(frame.Signals, l.signals[0].Signal)
	}
	return frame, len(frame.Presences)+len(frame.Signals) > 0
}

// isIdle reports whether the link needs no stream.
func (l *link) isIdle() bool {
	l.exchange.mu.Lock()
	defer l.exchange.mu.Unlock()
	l.dropOldSignalsLocked()
	return len(l.exchange.local.counts) == 0 && len(l.signals) == 0
}

func (l *link) queuePresenceLocked(account uint64) {
	if l.changed != nil {
		l.changed[account] = struct{}{}
	}
	notify(l.queued)
}

func (l *link) queueSignalLocked(s node.Signal) {
	l.signals = append(l.signals, queuedSignal{s, time.Now().Add(maxSignalDelay)})
	l.dropOldSignalsLocked()
	notify(l.queued)
}

func (l *link) dropOldSignalsLocked() {
	for len(l.signals) > maxQueuedSignals || len(l.signals) > 0 && time.Now().After(l.signals[0].deadline) {
		l.signals = l.signals[1:]
	}
}

// notify fills the slot of a one-slot channel. It never blocks.
func notify(ch chan<- struct{}) {
	select {
	case ch <- struct{}{}:
	default:
	}
}

// waitFor returns true when ch has a value, and false after the timeout, which
// may be nil, or the end of ctx.
func waitFor(ctx context.Context, ch <-chan struct{}, timeout <-chan time.Time) bool {
	select {
	case <-ch:
		return true
	case <-timeout:
	case <-ctx.Done():
	}
	return false
}
