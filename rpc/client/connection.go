package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/rpc/internal/retry"
)

const (
	// uselessTime is how long calls may fail on a connection before the client
	// replaces the connection. An election takes less time.
	uselessTime = time.Second

	// maxFailureGap is the time after which a failure no longer belongs to the
	// previous failures, if the connection has served a call in between. It is
	// longer than the backoff between two attempts of a call.
	maxFailureGap = 3 * time.Second

	// While the cluster is overloaded or has no leader, calls fail on all
	// connections, and new connections would only burden the nodes with
	// handshakes. So an endpoint gets replaceBurst replacements in a burst, and
	// then one in each replaceInterval.
	replaceBurst    = 8
	replaceInterval = 10 * time.Second

	// minLargeRead is the size in bytes from which a read counts as part of a
	// large message, and not as a ping or another control frame. It is below
	// the default segment size of TCP (RFC 9293).
	minLargeRead = 500
)

// connection is a gRPC connection to an endpoint.
type connection struct {
	*grpc.ClientConn
	endpoint *endpoint

	// lastProgress is when a part of an incomplete message or handshake last
	// arrived, in nanoseconds since 1970. It is 0 once the message is complete.
	lastProgress atomic.Int64

	lastMessage atomic.Int64 // when a message last arrived, in the same unit

	// The mu of endpointList guards the fields below.
	calls        int         // calls and subscriptions in progress
	failingSince time.Time   // when the first of the recently failed calls began
	lastFailure  failure     // the latest of these failures
	hasServed    bool        // a call has succeeded since lastFailure
	sendStream   *sendStream // nil before the first send
	sendsAtDrain *sendStream // sendStream when a node has last said that it drains
}

// failure describes the end of a call that a connection has not served.
type failure struct {
	time     time.Time
	wasOpen  bool // the connection was open at that time
	timedOut bool
}

// isOpen reports whether the handshakes are complete. c may be nil.
func (c *connection) isOpen() bool { return c != nil && c.GetState() == connectivity.Ready }

// awaitOpen waits while the connection opens, and returns an error if the node
// is silent for too long, or if ctx ends. If the connection fails, it returns
// nil, because the call then reports the cause.
//
// The timeout of a call grows, and that of a transfer is long, because the
// cluster may only be slow. A node that is frozen or gone must not get all that
// time at its first attempt, or a few such nodes would use up the time of the
// call.
func (l waitLimit) awaitOpen(ctx context.Context) error {
	c := l.conn
	state := c.GetState()
	if state != connectivity.Idle && state != connectivity.Connecting {
		return nil
	}

	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	if !l.wasSilent {
		l.timeout = retry.MinTimeout
	}
	watchdog := newWatchdog(l, func() { cancel(context.DeadlineExceeded) })
	defer watchdog.stop()

	c.Connect()
	if state == connectivity.Idle && c.WaitForStateChange(ctx, connectivity.Idle) {
		state = c.GetState()
	}
	if state == connectivity.Connecting {
		c.WaitForStateChange(ctx, connectivity.Connecting)
	}
	if ctx.Err() != nil {
		return fmt.Errorf("%s has not responded: %w", c.endpoint.addr, context.Cause(ctx))
	}
	return nil
}

// acquireLocked returns the connection for a new call to an endpoint.
func (l *endpointList) acquireLocked(ep *endpoint) (*connection, error) {
	if ep.slowConn.isOpen() && !ep.conn.isOpen() {
		l.retireLocked(&ep.conn)
		ep.conn = ep.slowConn
		ep.slowConn = nil
	}

	if ep.conn == nil {
		conn, err := l.dial(ep.addr)
		if err != nil {
			return nil, err
		}
		conn.endpoint = ep
		ep.conn = conn
		l.conns = append(l.conns, conn)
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

// recordFailureLocked records that a call, which began at start, has failed. A
// success between two close failures does not restart failingSince, because a
// node that is cut off from the others still serves reads.
func (c *connection) recordFailureLocked(start time.Time, timedOut bool) {
	hasRecovered := c.hasServed && start.Sub(c.lastFailure.time) > maxFailureGap
	if c.failingSince.IsZero() || hasRecovered {
		c.failingSince = start
	}
	c.lastFailure = failure{time.Now(), c.isOpen(), timedOut}
	c.hasServed = false
}

// leaveIfUselessLocked makes the next call open a new connection if calls have
// failed on the current connection for uselessTime. There are two reasons. The
// connection may be dead, which TCP notices only after a quarter of an hour.
// And if all nodes share one address, only a new connection reaches another
// node.
//
// A connection that is still opening may lead to a frozen node, or its path may
// only be slow. So it continues beside the new connection, and the connection
// that opens first is used.
func (l *endpointList) leaveIfUselessLocked(ep *endpoint) {
	conn := ep.conn
	if conn == nil || conn.failingSince.IsZero() {
		return
	}
	if failingTime := conn.lastFailure.time.Sub(conn.failingSince); failingTime < uselessTime {
		return
	}

	state := conn.GetState()
	opensSlowly := state == connectivity.Connecting && conn.lastFailure.timedOut
	switch {
	case opensSlowly && ep.isNode: // a new connection would only join the same queue
	case opensSlowly && ep.slowConn == nil:
		ep.conn = nil
		ep.slowConn = conn
		conn.failingSince = time.Time{}
	case opensSlowly:
		l.retireLocked(&ep.conn)
	case state != connectivity.Ready || !conn.lastFailure.wasOpen:
		// gRPC is dialing again by itself, or has just done so.
		conn.failingSince = time.Time{}
	case ep.isNode && (!conn.lastFailure.timedOut || conn.silence() < time.Since(conn.failingSince)):
		// The connection works, and a new one would reach the same node.
	case conn.sendsOutliveDrainLocked():
	case ep.allowReplacementLocked():
		l.retireLocked(&ep.conn)
	}
}

// noteError records what the error of a failed call says about the node of a
// connection. It must precede markFailed.
func (l *endpointList) noteError(conn *connection, err error) {
	lacksLeader := errors.Is(err, chaterr.ErrNoLeader) || errors.Is(err, chaterr.ErrUnknownOutcome)
	if isFromNode(err) && !lacksLeader {
		l.isNodeLeaving.Store(true)
	}
	if !errors.Is(err, chaterr.ErrDraining) {
		return
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	conn.sendsAtDrain = conn.sendStream
}

// sendsOutliveDrainLocked reports whether the send stream still works although
// a node drains. Such a node ends all its streams, so the connection leads to a
// proxy that picks a node for each call. A new connection would gain nothing,
// and would cost the stream. The proxy may pass the next stream to the stopped
// node, and haproxy then holds it for three seconds unless it may redispatch.
func (c *connection) sendsOutliveDrainLocked() bool {
	s := c.sendsAtDrain
	return s != nil && s.acceptsSends() && c.silence() < retry.MinTimeout
}

// reconnectLocked begins to replace an open connection that has become useless,
// without waiting for the next call.
func (l *endpointList) reconnectLocked(ep *endpoint) {
	l.leaveIfUselessLocked(ep)
	if conn, err := l.acquireLocked(ep); err == nil { // otherwise the next call reports it
		conn.calls--
		conn.Connect()
	}
}

// allowReplacementLocked reports whether the endpoint may replace a connection
// now, and counts the replacement if so; see replaceBurst.
func (ep *endpoint) allowReplacementLocked() bool {
	credit := min(time.Since(ep.replacedAt), replaceBurst*replaceInterval)
	if credit < replaceInterval {
		return false
	}
	ep.replacedAt = time.Now().Add(replaceInterval - credit)
	return true
}

// retireLocked empties the field conn or slowConn of an endpoint, so that no
// new call uses the connection. The calls in progress continue, because behind
// a proxy they may have reached a healthy node.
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
	ep := conn.endpoint
	inUse := conn.calls > 0 || conn == ep.conn || conn == ep.slowConn
	if inUse || l.closed {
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
	return time.Since(time.Unix(0, c.lastProgress.Load())) < retry.MinTimeout
}

func (c *connection) recordProgress() { c.lastProgress.Store(time.Now().UnixNano()) }

// recordMessage records that a message is complete, which ends isReceiving.
// Otherwise the messages of one call would hide the silence of another call on
// the same connection.
func (c *connection) recordMessage(now time.Time) {
	c.lastProgress.Store(0)
	c.lastMessage.Store(now.UnixNano())
}

// silence returns the time since the last message of any call or stream.
func (c *connection) silence() time.Duration { return time.Since(time.Unix(0, c.lastMessage.Load())) }

// hearsAnyNode reports whether a message has arrived within retry.MaxSilence.
func (l *endpointList) hearsAnyNode() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.ContainsFunc(l.conns, func(c *connection) bool { return c.silence() < retry.MaxSilence })
}

// observeReads returns a dial function whose connections report to isReceiving.
func (c *connection) observeReads(
	dial func(context.Context, string) (net.Conn, error),
) func(context.Context, string) (net.Conn, error) {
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
