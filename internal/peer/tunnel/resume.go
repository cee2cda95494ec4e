package tunnel

import (
	"encoding/binary"
	"errors"
	"io"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"example.com/chat/internal/base/chaterr"
)

// The first frame on each tunnel of a [resumableConn] comes from the dialling
// node. It has the random ID of the connection. If the tunnel replaces another
// one, the frame also has the number of frames that the node has received. The
// accepting node responds with its own number, or closes the tunnel if it does
// not know the ID.
//
// The dialling node sends no data before the response. Otherwise the data could
// share a packet with the end of the handshake, and a link that drops large
// packets would look like a broken tunnel instead of a stalled one.

const (
	// ResumeTimeout is the time in which a broken tunnel must be replaced.
	ResumeTimeout = KeepaliveTimeout
	// redialBackoff is the time between two attempts to replace a tunnel.
	redialBackoff = 50 * time.Millisecond
)

var (
	errUnknownConn = errors.New("the other node has restarted, or has abandoned the transfer")
	errNotResumed  = errors.New("the other node has not opened another tunnel")
)

// isBreak reports whether a tunnel has ended because of its connection, and not
// because of a decision of one of the nodes.
func isBreak(err error) bool {
	final := []error{io.EOF, errKeepaliveTimeout, errFrameChanged, errResumeProtocol}
	isFinal := slices.ContainsFunc(final, func(f error) bool { return errors.Is(err, f) })
	return status.Code(err) != codes.Aborted && !isFinal
}

// Resumer opens and accepts the resumable connections of one purpose. Such a
// connection continues on a new tunnel when its tunnel breaks, and its users
// notice only a pause. Both nodes must use a Resumer for the purpose.
//
// The zero value is ready to use. It is safe for concurrent use.
type Resumer struct {
	mu     sync.Mutex // guards the fields below
	closed bool
	conns  map[connID]*resumableConn
}

// connID identifies a connection. The handshake of each tunnel proves the node,
// so no other node can take the connection over.
type connID struct{ node, nonce string }

// resumeOffer is an accepted tunnel that replaces another one.
type resumeOffer struct {
	tunnel       *Conn
	peerReceived uint64
}

// Dial opens a connection, and calls open for each tunnel that the connection
// needs. For the first tunnel, node is empty. For each later tunnel, node is
// the node that has accepted the first tunnel.
func (r *Resumer) Dial(open func(node string) (*Conn, error)) (net.Conn, error) {
	tunnel, err := open("")
	if err != nil {
		return nil, err
	}
	nonce := newNonce()
	if _, err := greet(tunnel, nonce); err != nil {
		return nil, err
	}

	return r.start(tunnel, nonce, func(c *resumableConn) (*Conn, uint64, error) {
		end := time.Now().Add(ResumeTimeout)
		for {
			tunnel, peerReceived, err := c.redial(nonce, open)
			rejected := errors.Is(err, errUnknownConn) || errors.Is(err, chaterr.ErrPeerRejected)
			if err == nil || rejected || time.Now().After(end) {
				return tunnel, peerReceived, err
			}
			select {
			case <-time.After(redialBackoff):
			case <-c.ended:
				return nil, 0, err
			}
		}
	})
}

// redial makes one attempt to replace the tunnel, on the dialling node.
func (c *resumableConn) redial(nonce []byte, open func(node string) (*Conn, error)) (*Conn, uint64, error) {
	tunnel, err := open(c.remote.Node)
	if err != nil {
		return nil, 0, err
	}
	greeting := binary.BigEndian.AppendUint64(slices.Clip(nonce), c.received)
	peerReceived, err := greet(tunnel, greeting)
	return tunnel, peerReceived, err
}

// greet sends the first frame of a tunnel, and returns the response. After an
// error, the tunnel is aborted.
func greet(tunnel *Conn, frame []byte) (peerReceived uint64, err error) {
	_, _ = tunnel.Write(frame) // ReadFrame returns the reason
	answer, err := readFirstFrame(tunnel)
	if errors.Is(err, io.EOF) || (err == nil && len(answer) != ackSize) {
		err = errUnknownConn
	}
	if err != nil {
		tunnel.abort()
		return 0, err
	}
	return binary.BigEndian.Uint64(answer), nil
}

// Accept returns the connection that a tunnel begins. It returns nil if the
// tunnel continues a connection or is invalid.
func (r *Resumer) Accept(tunnel *Conn) net.Conn {
	frame, err := readFirstFrame(tunnel)
	nonce, received := splitFrame(frame, nonceSize)
	r.mu.Lock()
	c := r.conns[connID{tunnel.remote.Node, string(nonce)}]
	r.mu.Unlock()

	switch {
	case err == nil && c == nil && len(frame) == nonceSize:
		c, _ := r.start(tunnel, nonce, (*resumableConn).awaitTunnel) // nil after Close
		// c has nothing to send yet, so this response is the first frame. If
		// the write fails, the next read of the tunnel returns the reason.
		_, _ = tunnel.Write(make([]byte, ackSize))
		return c
	case err == nil && c != nil && len(received) == ackSize:
		c.offer(resumeOffer{tunnel, binary.BigEndian.Uint64(received)})
	default:
		_ = tunnel.Close() // never fails
	}
	return nil
}

// offer passes a tunnel to awaitTunnel. This node may not have noticed yet that
// the previous tunnel is broken, so offer aborts that tunnel.
func (c *resumableConn) offer(o resumeOffer) {
	if previous := c.currentTunnel(); previous != nil {
		previous.abort()
	}
	select {
	case c.offers <- o:
	case <-o.tunnel.ctx.Done():
	case <-c.ended:
		_ = o.tunnel.Close() // never fails
	}
}

// awaitTunnel waits until the dialling node replaces the tunnel.
func (c *resumableConn) awaitTunnel() (*Conn, uint64, error) {
	select {
	case o := <-c.offers:
		// ReadFrame returns the reason
		_, _ = o.tunnel.Write(binary.BigEndian.AppendUint64(nil, c.received))
		return o.tunnel, o.peerReceived, nil
	case <-time.After(ResumeTimeout):
	case <-c.ended:
	}
	return nil, 0, errNotResumed
}

// start creates a connection, and lists it until it has ended.
func (r *Resumer) start(
	tunnel *Conn, nonce []byte, nextTunnel func(*resumableConn) (*Conn, uint64, error),
) (net.Conn, error) {
	c := newResumableConn(tunnel, nextTunnel)
	id := connID{tunnel.remote.Node, string(nonce)}

	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		_ = tunnel.Close() // never fails
		return nil, net.ErrClosed
	}
	if r.conns == nil {
		r.conns = map[connID]*resumableConn{}
	}
	r.conns[id] = c

	go func() {
		c.run(tunnel)
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.conns, id)
	}()
	return c, nil
}

func readFirstFrame(tunnel *Conn) ([]byte, error) {
	_ = tunnel.SetReadDeadline(time.Now().Add(ResumeTimeout)) // never fails, like the call below
	defer func() { _ = tunnel.SetReadDeadline(time.Time{}) }()
	return tunnel.ReadFrame()
}

func (r *Resumer) list() []*resumableConn {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Collect(maps.Values(r.conns))
}

// LastProgress returns when a node has last acknowledged some, but not all, of
// the data that was written to one of its connections. It is zero if the time
// is unknown.
func (r *Resumer) LastProgress(node string) (last time.Time) {
	for _, c := range r.list() {
		if t := c.lastProgress(); c.remote.Node == node && t.After(last) {
			last = t
		}
	}
	return last
}

// EndBroken ends the connections that wait for their next tunnel.
func (r *Resumer) EndBroken() {
	for _, c := range r.list() {
		c.endIfBroken()
	}
}

// Close ends all connections, and allows no new ones.
func (r *Resumer) Close() {
	r.mu.Lock()
	r.closed = true
	r.mu.Unlock()
	for _, c := range r.list() {
		c.end(net.ErrClosed)
	}
}
