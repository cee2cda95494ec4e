package peer

import (
	"context"
	"errors"
	"net"
	"time"

	"example.com/chat/internal/peer/nodeinfo"
)

// ownURLInterval is the time between two probes of a node's own URL, and their
// timeout.
const ownURLInterval = time.Second

// ownURLProbe is the state of [Tunnels.CheckOwnURL].
type ownURLProbe struct {
	started time.Time // of the newest probe
	err     error
}

// CheckOwnURL returns why the server at this node's address opens no WebSocket,
// or nil. Otherwise only the other nodes would see the cause, while this node
// is the one that does not become ready.
//
// CheckOwnURL does not block: it starts a probe, and later calls return the
// result. It ignores network errors, because a node need not have a route to
// its own address.
func (t *Tunnels) CheckOwnURL(addr string) error {
	if !nodeinfo.IsURL(addr) || t.checkAcceptsNodes() != nil {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	age := time.Since(t.ownURL.started)
	if age > 3*ownURLInterval {
		t.ownURL.err = nil // it belongs to an earlier outage
	}
	if age > ownURLInterval && !t.closed {
		t.ownURL.started = time.Now()
		t.goroutines.Go(func() { t.probeOwnURL(addr) })
	}
	return t.ownURL.err
}

func (t *Tunnels) probeOwnURL(addr string) {
	ctx, cancel := context.WithTimeout(t.ctx, ownURLInterval)
	defer cancel()
	conn, err := t.dialSocket(ctx, addr)
	if err == nil {
		_ = conn.Close() // nothing was written
	} else if errors.As(err, new(net.Error)) {
		err = nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ownURL.err = err
}
