package peer

import (
	"context"
	"maps"
	"slices"
	"time"

	"example.com/chat/internal/base/grpcdial"
	"example.com/chat/internal/peer/nodeinfo"
)

// Preconnect begins to open the connections to another server that this node
// may need later. It does not wait. Call it regularly, because connections
// break or become idle.
//
// With slow DNS or a long round trip, a connection takes longer to open than an
// election lasts, so a node stays connected to each voter. A server with a URL
// needs more, even if it does not vote: its HTTP server may stop long before
// its node, and then only the open connections reach that node.
func (t *Tunnels) Preconnect(s nodeinfo.Server) {
	switch {
	case nodeinfo.IsURL(s.Address):
		for _, p := range []Purpose{RaftControl, RaftBulk, RaftKeptFiles, Call, GossipPackets, GossipStream, Spare} {
			t.holdConn(poolKey{s.Address, p}, s.ID)
		}
	case s.Voter && s.Address != "":
		for _, p := range []Purpose{RaftControl, RaftBulk, Call} {
			// Dial returns the same error
			if pooled, err := t.acquireConn(poolKey{s.Address, p}); err == nil {
				pooled.conn.Connect()
				t.releaseConn(pooled)
			}
		}
	}
}

// AwaitSockets waits until the connections that Preconnect opens to URLs are
// open or have failed, but for at most a second.
func (t *Tunnels) AwaitSockets(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	t.mu.Lock()
	keys := slices.Collect(maps.Keys(t.holders))
	t.mu.Unlock()
	for _, key := range keys {
		t.awaitConn(ctx, key)
	}
}

// holdConn keeps a connection open for the next idleTimeout, with a tunnel that
// carries no data. Its handshake authenticates the socket, and its keepalives
// prevent the idle timeouts of proxies and of gRPC.
func (t *Tunnels) holdConn(key poolKey, nodeID string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if expiry := t.holders[key]; expiry != nil {
		expiry.Reset(idleTimeout)
		return
	} else if t.closed {
		return
	}
	ctx, cancel := context.WithCancel(t.ctx)
	t.holders[key] = time.AfterFunc(idleTimeout, cancel)
	t.goroutines.Go(func() {
		defer cancel()
		dialCtx, cancelDial := context.WithTimeout(ctx, grpcdial.ConnectTimeout)
		defer cancelDial()
		// After an error, the next call of Preconnect tries again.
		if c, err := t.dialOn(dialCtx, key, hold, nodeID); err == nil {
			context.AfterFunc(ctx, c.abort)
			serveHold(c)
		}
		t.mu.Lock()
		defer t.mu.Unlock()
		t.holders[key].Stop()
		delete(t.holders, key)
	})
}

// serveHold returns when a tunnel without data has ended.
func serveHold(c *Conn) {
	_, _ = c.ReadFrame() // the reason does not matter
	c.abort()
}
