package client

import (
	"context"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"
)

const (
	// uselessTime is how long calls may fail on a connection before the client
	// replaces it. Elections take less time.
	uselessTime = time.Second
	// maxFailureGap is longer than the pause between two attempts of a call.
	maxFailureGap = 3 * time.Second
	// While the cluster is overloaded or has no leader, all connections are
	// useless, and new ones would only burden the nodes with handshakes.
	// So an endpoint gets replaceBurst replacements at once, and then one for
	// each replaceInterval.
	replaceBurst    = 8
	replaceInterval = 10 * time.Second
	// minLargeRead separates the packets of a large message from pings and
	// other control frames. It is below the default segment size of TCP (RFC
	// 9293).
	minLargeRead = 500
)

// connection is a gRPC connection to an endpoint.
type connection struct {
	*grpc.ClientConn
	endpoint *endpoint

	// of an incomplete message or handshake, in nanoseconds since 1970; or 0
	lastProgress atomic.Int64

	// The mu of endpointList guards the fields below.
	calls        int         // calls and subscriptions in progress
	failingSince time.Time   // start of the first of the recent calls that failed
	lastFailure  failure     // of these calls
	hasServed    bool        // a call since lastFailure
	sendStream   *sendStream // nil before the first send
}

// failure describes the end of a call that a connection has not served.
type failure struct {
	time     time.Time
	wasOpen  bool // the connection
	timedOut bool
}

// isOpen reports whether the handshakes are complete. c may be nil.
func (c *connection) isOpen() bool { return c != nil && c.GetState() == connectivity.Ready }

// acquireLocked returns the connection for a new call to an endpoint.
func (l *endpointList) acquireLocked(ep *endpoint) (*connection, error) {
	if ep.slowConn.isOpen() && !ep.conn.isOpen() {
		l.retireLocked(&ep.conn)
		ep.conn, ep.slowConn = ep.slowConn, nil
	}
	if ep.conn == nil {
		conn, err := l.dial(ep.addr)
		if err != nil {
			return nil, err
		}
		conn.endpoint, ep.conn, l.conns = ep, conn, append(l.conns, conn)
	}
	ep.conn.calls++
	return ep.conn, nil
}

// release ends the use of a connection that pick has returned.
func (l *endpointList) release(conn *connection) {
	l.mu.Lock()
	defer l.mu.Unlock()
	conn.calls--
	l.closeIfUnusedLocked(conn)
}

// recordFailureLocked records that a call, which began at start, has failed.
// Successes between two failures prove nothing, because a node that is cut off
// still serves reads.
func (c *connection) recordFailureLocked(start time.Time, timedOut bool) {
	if c.failingSince.IsZero() || c.hasServed && start.Sub(c.lastFailure.time) > maxFailureGap {
		c.failingSince = start
	}
	c.lastFailure, c.hasServed = failure{time.Now(), c.isOpen(), timedOut}, false
}

// leaveIfUselessLocked makes the next call open a new connection if calls have
// failed on this one for uselessTime. The connection may be dead, which TCP
// notices only after a quarter of an hour. And if all nodes share one address,
// only a new connection reaches another node.
//
// A connection that is still opening may lead to a frozen node, or its path may
// only be slow. So it continues beside the new connection, and the first one to
// open wins.
func (l *endpointList) leaveIfUselessLocked(ep *endpoint) {
	conn := ep.conn
	if conn == nil || conn.failingSince.IsZero() || conn.lastFailure.time.Sub(conn.failingSince) < uselessTime {
		return
	}
	switch state := conn.GetState(); {
	case state == connectivity.Connecting && conn.lastFailure.timedOut && ep.slowConn == nil:
		ep.conn, ep.slowConn, conn.failingSince = nil, conn, time.Time{}
	case state == connectivity.Connecting && conn.lastFailure.timedOut:
		l.retireLocked(&ep.conn)
	case state != connectivity.Ready || !conn.lastFailure.wasOpen:
		// gRPC dials again, or has just done so
		conn.failingSince = time.Time{}
	case ep.isNode && !conn.lastFailure.timedOut: // a new connection would reach the same node
	case ep.allowReplacementLocked():
		l.retireLocked(&ep.conn)
	}
}

// allowReplacementLocked counts a replacement, unless there were too many.
func (ep *endpoint) allowReplacementLocked() bool {
	credit := min(time.Since(ep.replacedAt), replaceBurst*replaceInterval)
	if credit < replaceInterval {
		return false
	}
	ep.replacedAt = time.Now().Add(replaceInterval - credit)
	return true
}

// retireLocked empties the field conn or slowConn of an endpoint. The calls in
// progress continue: behind a proxy, they may have reached a healthy node.
func (l *endpointList) retireLocked(field **connection) {
	conn := *field
	if conn == nil {
		return
	}
	*field = nil
	if conn.sendStream != nil {
		conn.sendStream.drain()
	}
	l.closeIfUnusedLocked(conn)
}

func (l *endpointList) closeIfUnusedLocked(conn *connection) {
	if ep := conn.endpoint; conn.calls > 0 || conn == ep.conn || conn == ep.slowConn || l.closed {
		return
	}
	l.conns = slices.DeleteFunc(l.conns, func(other *connection) bool { return other == conn })
	l.closing.Go(func() { _ = conn.Close() }) // Close waits for the connection's goroutines
}

// isReceiving reports whether a large message or the handshake is arriving on
// the connection. On a slow link, that can take longer than any timeout, and
// gRPC shows only complete messages. So timeouts wait while isReceiving is
// true.
func (c *connection) isReceiving() bool {
	return time.Since(time.Unix(0, c.lastProgress.Load())) < answerTimeout
}

func (c *connection) recordProgress() { c.lastProgress.Store(time.Now().UnixNano()) }

// recordMessage is called when a message is complete. The messages of one call
// thus do not hide the silence of another call.
func (c *connection) recordMessage() { c.lastProgress.Store(0) }

// observeReads returns a dial function whose connections report to isReceiving.
func (c *connection) observeReads(dial func(context.Context, string) (net.Conn, error)) func(context.Context, string) (net.Conn, error) {
	return func(ctx context.Context, addr string) (net.Conn, error) {
		conn, err := dial(ctx, addr)
		if err != nil {
			return nil, err
		}
		c.recordProgress()
		return progressConn{conn, c}, nil
	}
}

type progressConn struct {
	net.Conn
	owner *connection
}

func (c progressConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n >= minLargeRead {
		c.owner.recordProgress()
	}
	return n, err
}
