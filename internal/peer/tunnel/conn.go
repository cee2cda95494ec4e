package tunnel

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/status"

	"example.com/chat/internal/peer/peerpb"
)

// maxFrameSize is the size in bytes of the largest frame that a node accepts.
// It is far below the 4 MiB that a gRPC server with default options receives.
const maxFrameSize = 64 << 10

// FrameSize is the largest number of bytes that [Conn.Write] puts into one
// frame. With the overhead of protobuf and TLS, such a frame still fits into a
// buffer of 32 KiB. For larger messages, gRPC uses buffers of 1 MiB, and clears
// the whole buffer for each message on both nodes (mem/buffer_pool.go,
// defaultBufferPoolSizeExponents).
const FrameSize = 32<<10 - 16 - frameOverhead

// bufferedFrames is the number of frames that a [Conn] queues in each
// direction. Each frame passes through several goroutines. Without queues, each
// goroutine would wait until the next goroutine gets a CPU. Unauthenticated
// clients can fill these queues, too, but maxPendingHandshakes limits the
// number of their streams.
const bufferedFrames = 8

// closeTimeout is the time that a closed Conn has to send the remaining frames.
const closeTimeout = 5 * time.Second

// Both sides send an empty frame every keepaliveInterval, and abort the stream
// if they receive nothing for KeepaliveTimeout. TCP can take hours to detect
// that the other machine has gone. During that time raft would wait in the
// middle of a snapshot, and PeerService for responses. HTTP/2 pings are not an
// alternative: a server with default options closes connections that ping
// often.
const (
	keepaliveInterval = 4 * time.Second
	KeepaliveTimeout  = 3 * keepaliveInterval
)

// errKeepaliveTimeout ends a tunnel on which nothing was received for
// KeepaliveTimeout.
var errKeepaliveTimeout = fmt.Errorf("tunnel: received nothing for %v", KeepaliveTimeout)

// errPeerStalled reports errKeepaliveTimeout to the dialling node. If only the
// frames of the dialling node are lost, that node still receives keepalives,
// and would notice nothing.
var errPeerStalled = status.Error(codes.Aborted, errKeepaliveTimeout.Error())

// Conn is a tunnel: a [net.Conn] over a bidirectional gRPC stream of frames. It
// passes nettest.TestConn. A Write of up to FrameSize bytes becomes one frame,
// which [Conn.ReadFrame] returns as a whole.
//
// The calls that send and receive on a gRPC stream have no deadline. So two
// goroutines, sendLoop and receiveLoop, make these calls, and Read and Write
// only wait for channels. Both goroutines end with the stream.
//
// No code here blocks while it holds a mutex. In testing/synctest, a goroutine
// that waits for a mutex does not count as blocked, so the fake time would
// stand still. That is why readLock and writeLock are channels.
type Conn struct {
	stream     frameStream
	ctx        context.Context  // ends with the stream
	closeSend  func()           // ends this side of the stream, after the sent frames
	abort      func()           // ends the stream immediately
	clientConn *grpc.ClientConn // carries the stream; nil on the accepting node

	// The handshake sets these fields.
	local, remote Addr
	session       *session    // nil during the handshake
	validHello    atomic.Bool // set only on the accepting node

	incoming     chan []byte   // closed by receiveLoop
	receiveErr   error         // why incoming was closed; valid only after that
	receiveDone  chan struct{} // closed by receiveLoop
	stalled      atomic.Bool   // one end has received nothing for KeepaliveTimeout
	readLock     chan struct{} // holds one token while Read runs; guards unread
	unread       []byte        // the rest of the frame that Read has begun
	readDeadline *deadline

	outgoing      chan []byte   // read by sendLoop
	sendSlots     chan struct{} // holds one token for each frame in outgoing
	sendDone      chan struct{} // closed by sendLoop
	sendErr       error         // why sendDone was closed; valid only after that
	writeLock     chan struct{} // holds one token while Write runs
	writeDeadline *deadline

	closed    chan struct{} // closed by Close
	closeOnce sync.Once
}

var _ net.Conn = (*Conn)(nil)

// Addr is one end of a tunnel.
type Addr struct {
	Node    string
	Purpose Purpose
}

// Network returns "tunnel".
func (a Addr) Network() string { return "tunnel" }

// String returns the ID of the node.
func (a Addr) String() string { return a.Node }

// frameStream is one side of a gRPC stream.
type frameStream interface {
	// context returns the context of the stream, and must be called before any
	// other method, because it binds the stream to its connection. If the
	// connection of an unbound stream breaks, gRPC moves the stream to another
	// connection. While gRPC waits for that connection, it holds a mutex that
	// send and receive need (see Context of [grpc.ClientStream]).
	context() context.Context
	send([]byte) error
	receive() ([]byte, error)
}

type clientStream struct {
	stream grpc.BidiStreamingClient[peerpb.TunnelRequest, peerpb.TunnelResponse]
}

func (s clientStream) context() context.Context { return s.stream.Context() }
func (s clientStream) send(b []byte) error      { return s.stream.Send(&peerpb.TunnelRequest{Data: b}) }
func (s clientStream) receive() ([]byte, error) {
	m, err := s.stream.Recv()
	return m.GetData(), err
}

// maxHandshakeFrames limits the number of frames before a caller is
// authenticated. An unauthenticated client could otherwise keep a CPU busy with
// empty frames. The limit leaves room for the handshake, for the bufferedFrames
// that may follow the handshake immediately, and for keepalives.
const maxHandshakeFrames = 32

type serverStream struct {
	authenticated atomic.Bool
	frames        int // received before authenticated was set
	stream        grpc.BidiStreamingServer[peerpb.TunnelRequest, peerpb.TunnelResponse]
}

func (s *serverStream) context() context.Context { return s.stream.Context() }
func (s *serverStream) send(b []byte) error      { return s.stream.Send(&peerpb.TunnelResponse{Data: b}) }
func (s *serverStream) receive() ([]byte, error) {
	if !s.authenticated.Load() {
		s.frames++
		if s.frames > maxHandshakeFrames {
			return nil, errors.New("too many frames during the handshake")
		}
	}
	m, err := s.stream.Recv()
	return m.GetData(), err
}

func newConn(stream frameStream, closeSend, abort func()) *Conn {
	c := &Conn{
		stream:        stream,
		ctx:           stream.context(),
		closeSend:     closeSend,
		abort:         abort,
		incoming:      make(chan []byte, bufferedFrames),
		receiveDone:   make(chan struct{}),
		readLock:      make(chan struct{}, 1),
		readDeadline:  newDeadline(),
		outgoing:      make(chan []byte, bufferedFrames),
		sendSlots:     make(chan struct{}, bufferedFrames),
		sendDone:      make(chan struct{}),
		writeLock:     make(chan struct{}, 1),
		writeDeadline: newDeadline(),
		closed:        make(chan struct{}),
	}

	go c.receiveLoop()
	go c.sendLoop()
	return c
}

// receiveLoop receives up to bufferedFrames frames before they are read; beyond
// that, HTTP/2 flow control stops the sender. After Close it discards frames
// until the other side ends the stream.
func (c *Conn) receiveLoop() {
	defer close(c.receiveDone)
	defer close(c.incoming)
	timer := newSilenceTimer(func() {
		c.stalled.Store(true)
		c.abort()
	})

	for {
		timer.start()
		frame, err := c.stream.receive()
		timer.stop()
		if (c.stalled.Load() && err != nil) || errors.Is(err, errPeerStalled) {
			c.stalled.Store(true)
			err = errKeepaliveTimeout
		}

		if err == nil && len(frame) == 0 { // a keepalive
			continue
		}
		if err == nil && len(frame) > maxFrameSize {
			err = fmt.Errorf("tunnel: frame too large: %d bytes", len(frame))
			c.abort()
		}
		if err != nil {
			c.receiveErr = err
			return
		}

		select {
		case c.incoming <- frame:
		case <-c.closed:
		case <-c.ctx.Done(): // the stream was aborted, and no reader takes the frame
			c.receiveErr = c.ctx.Err()
			return
		}
	}
}

// ReadFrame returns the data of the next frame. Do not combine ReadFrame with
// Read, and do not call it concurrently.
func (c *Conn) ReadFrame() ([]byte, error) {
	expired := c.readDeadline.done()
	select { // an expired deadline has priority over data, as in package net
	case <-expired:
		return nil, os.ErrDeadlineExceeded
	case <-c.closed:
		return nil, net.ErrClosed
	default:
	}

	select {
	case frame, ok := <-c.incoming:
		if !ok && errors.Is(c.receiveErr, io.EOF) {
			return nil, io.EOF
		}
		if !ok {
			return nil, fmt.Errorf("tunnel from %q: %w", c.remote.Node, quoteIfUnsafe(c.receiveErr))
		}

		if c.session == nil {
			return frame, nil
		}
		data, err := c.session.decrypt(frame)
		if err != nil {
			c.abort()
			return nil, fmt.Errorf("tunnel from %q: %w", c.remote.Node, err)
		}
		return data, nil
	case <-expired:
		return nil, os.ErrDeadlineExceeded
	case <-c.closed:
		return nil, net.ErrClosed
	}
}

func (c *Conn) Read(p []byte) (int, error) {
	select {
	case c.readLock <- struct{}{}:
	case <-c.closed:
		return 0, net.ErrClosed
	case <-c.readDeadline.done():
		return 0, os.ErrDeadlineExceeded
	}
	defer func() { <-c.readLock }()

	for len(c.unread) == 0 && len(p) > 0 {
		frame, err := c.ReadFrame()
		if err != nil {
			return 0, err
		}
		c.unread = frame
	}

	n := copy(p, c.unread)
	c.unread = c.unread[n:]
	return n, nil
}

// Write returns when the data is queued, like a write to a socket. If sending
// fails afterwards, a later call returns the error.
func (c *Conn) Write(p []byte) (n int, err error) {
	expired := c.writeDeadline.done()
	select {
	case c.writeLock <- struct{}{}:
	case <-c.closed:
		return 0, net.ErrClosed
	case <-expired:
		return 0, os.ErrDeadlineExceeded
	}
	defer func() { <-c.writeLock }()

	for n < len(p) {
		select { // an expired deadline has priority over free space
		case <-expired:
			return n, os.ErrDeadlineExceeded
		case <-c.closed:
			return n, net.ErrClosed
		default:
		}

		// A frame that was encrypted must be sent, so Write waits for a place
		// in the queue before it encrypts the frame.
		select {
		case c.sendSlots <- struct{}{}:
			data := p[n:min(len(p), n+FrameSize)]
			if err := c.queueFrame(data); err != nil {
				return n, fmt.Errorf("tunnel to %q: %w", c.remote.Node, err)
			}
			n += len(data)
		case <-c.sendDone:
			return n, fmt.Errorf("tunnel to %q: %w", c.remote.Node, c.sendErr)
		case <-expired:
			return n, os.ErrDeadlineExceeded
		case <-c.closed:
			return n, net.ErrClosed
		}
	}
	return n, nil
}

// queueFrame passes a frame to sendLoop. The caller has put a token into
// sendSlots, so queueFrame does not block.
func (c *Conn) queueFrame(data []byte) error {
	if c.session == nil {
		c.outgoing <- bytes.Clone(data)
		return nil
	}

	frame, err := c.session.encrypt(data)
	if err != nil {
		<-c.sendSlots
		return err
	}
	c.outgoing <- frame
	return nil
}

// sendLoop sends one frame at a time, so that HTTP/2 flow control slows down
// Write. After Close it sends the frames that are still queued.
func (c *Conn) sendLoop() {
	defer close(c.sendDone)
	ticker := time.NewTicker(keepaliveInterval)
	defer ticker.Stop()

	for {
		var frame []byte
		select {
		case frame = <-c.outgoing:
		case <-ticker.C:
		case <-c.closed:
			select {
			case frame = <-c.outgoing:
			default:
				c.sendErr = net.ErrClosed
				c.closeSend()
				return
			}
		case <-c.ctx.Done():
			c.sendErr = c.ctx.Err()
			return
		}

		if frame != nil { // not a keepalive
			<-c.sendSlots
		}
		c.sendErr = c.stream.send(frame)
		if c.sendErr != nil {
			return
		}
	}
}

// Close returns immediately. The data that was written is still sent, for at
// most closeTimeout.
func (c *Conn) Close() error {
	c.closeOnce.Do(func() {
		close(c.closed)
		time.AfterFunc(closeTimeout, c.abort)
	})
	return nil
}

// SourceAddr returns the network address of the other node, for log lines.
// Unlike the node ID in RemoteAddr, this address is not authenticated.
func (c *Conn) SourceAddr() net.Addr { return remoteAddr(c.ctx) }

// AwaitGoAway waits until the HTTP/2 connection below the tunnel accepts no
// more tunnels, as after a GOAWAY of the other node's server. It returns false
// if the tunnel ends first, and immediately if the other node has opened the
// connection.
func (c *Conn) AwaitGoAway() bool {
	return !c.isInbound() && c.clientConn.WaitForStateChange(c.ctx, connectivity.Ready)
}

// Done returns a channel that is closed when the tunnel has ended.
func (c *Conn) Done() <-chan struct{} { return c.ctx.Done() }

func (c *Conn) LocalAddr() net.Addr  { return c.local }
func (c *Conn) RemoteAddr() net.Addr { return c.remote }

func (c *Conn) SetReadDeadline(t time.Time) error {
	c.readDeadline.set(t)
	return nil
}

func (c *Conn) SetWriteDeadline(t time.Time) error {
	c.writeDeadline.set(t)
	return nil
}

func (c *Conn) SetDeadline(t time.Time) error {
	c.readDeadline.set(t)
	c.writeDeadline.set(t)
	return nil
}
