package web

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/gobwas/ws"
	"golang.org/x/time/rate"

	"example.com/chat/internal/base/connlimit"
	"example.com/chat/rpc/internal/guard"
)

const (
	// wastePerSecond and wasteBurst limit the frames of a client that start no
	// call, because the limits for calls do not count these frames.
	wastePerSecond = 100
	wasteBurst     = 500

	// closeTimeout is the time that a client has to read the end of a socket.
	closeTimeout = 2 * time.Second

	// readBufferSize lets one system call read a typical request. An idle
	// socket keeps this buffer, so it is small.
	readBufferSize = 256

	// pingBytes is the most data between two pings. A ping waits behind all
	// earlier data, also in the buffers of the kernel and of a proxy. With pings
	// throughout that data, a client on a slow link responds while it reads.
	pingBytes = 16 << 10

	// earlyPingSilence is the silence of a client after which a ping joins the
	// next write. A subscription has a heartbeat before the ping would be due, so
	// its pings need no writes of their own.
	earlyPingSilence = guard.PingInterval * 3 / 4

	// pongWaits is the number of parts into which the wait for a pong is
	// divided. If the process is paused, each deadline passes although the pong
	// has arrived. Such a pause uses up only one part.
	pongWaits = 3
)

// closeError is the code and the text with which a socket closes.
type closeError struct {
	code ws.StatusCode
	text string // at most 123 bytes
}

func (e *closeError) Error() string { return e.text }

var (
	// errClosedByClient has no code, because the code 1000 would promise that
	// the calls without a response have had no effect.
	errClosedByClient = &closeError{0, "closed by the client"}

	errIdle      = &closeError{ws.StatusNormalClosure, "no subscription and no authenticated call"}
	errGoingAway = &closeError{ws.StatusGoingAway, "continue on another node"}
	errText      = &closeError{ws.StatusUnsupportedData, "send binary messages of the type SocketRequest"}
	errFlood     = &closeError{ws.StatusPolicyViolation, "too many frames that do not start a call"}
	errTooLarge  = &closeError{ws.StatusMessageTooBig, "a message is limited to 256 KiB"}
)

// pingFrame is a ping without a payload.
var pingFrame = newMessage(ws.OpPing, 0)

// socketConn reads and writes the messages of a WebSocket (RFC 6455). Only one
// goroutine may call read and countWaste. The other methods are safe for
// concurrent use.
type socketConn struct {
	conn      net.Conn
	from      net.Addr // of the client, as the handshake has it
	slowCalls guard.SlowCalls
	openTime  time.Time

	reader *bufio.Reader
	header [ws.MaxHeaderSize]byte // buffer of readHeader
	waste  *rate.Limiter          // nil before the first use

	lastHeard  atomic.Int64               // the time from openTime to the last frame
	duePongs   atomic.Int32               // pings without a response
	inHurry    atomic.Bool                // see hurry
	closeTimer atomic.Pointer[time.Timer] // nil before close

	// writeSlot has one slot, which is held during a write, and guards the
	// fields below. A mutex would stop the fake time of testing/synctest.
	writeSlot      chan struct{}
	deadlineTime   time.Time // when the write deadline was last set
	bytesSincePing int
	isClosed       bool // the close frame is written
}

// upgrade responds to the handshake of a socket. It returns nil if the
// handshake fails; the client then has an HTTP error.
func upgrade(w http.ResponseWriter, r *http.Request, slowCalls guard.SlowCalls) *socketConn {
	w, r = adapt(w, r)
	upgrader := ws.HTTPUpgrader{
		Timeout:  writeTimeout,
		Header:   w.Header(), // a middleware may have renewed a cookie
		Protocol: func(p string) bool { return p == socketProtocol },
	}
	conn, buffers, _, err := upgrader.Upgrade(r, w)
	if conn == nil {
		return nil
	}

	c := &socketConn{
		conn:      conn,
		from:      address(r.RemoteAddr),
		slowCalls: slowCalls,
		openTime:  time.Now(),
		writeSlot: make(chan struct{}, 1),
	}
	// A client must wait for the response before it sends a frame.
	if err != nil || buffers.Reader.Buffered() > 0 {
		c.drop()
		return nil
	}

	// The kernel would end the connection while a proxy has no room for more
	// data, even if the pongs show that the client is reading.
	connlimit.ClearUserTimeout(conn.LocalAddr())
	c.reader = bufio.NewReaderSize(conn, readBufferSize)
	return c
}

// read returns the next message, and responds to pings in the meantime. The
// error is a *closeError if the client should learn why the socket ends.
func (c *socketConn) read() ([]byte, error) {
	for {
		if err := c.waitForFrame(); err != nil {
			return nil, err
		}
		if data, isMessage, err := c.readMessage(); isMessage || err != nil {
			return data, err
		}
	}
}

// waitForFrame waits until the next frame begins. It pings a silent client, and
// fails if the client stays silent. The limits are read deadlines, so the time
// in which the node itself does not read never counts against the client.
func (c *socketConn) waitForFrame() error {
	timeout := guard.PingInterval
	for waits := 0; ; waits++ {
		_ = c.conn.SetReadDeadline(time.Now().Add(timeout)) // fails if the connection is closed

		// An idle socket waits here, where its stack is small.
		_, err := c.reader.Peek(1)
		if !errors.Is(err, os.ErrDeadlineExceeded) || waits == pongWaits {
			return err
		}

		if waits == 0 {
			go c.ping() // a write may block, and needs a larger stack
			timeout = guard.PingTimeout / pongWaits
		}
	}
}

// silence returns the time since the last frame of the client.
func (c *socketConn) silence() time.Duration {
	return time.Since(c.openTime) - time.Duration(c.lastHeard.Load())
}

func (c *socketConn) ping() {
	_ = c.write(pingFrame, nil) // a failure drops the connection
}

// readMessage reads all fragments of a message, or one control frame.
func (c *socketConn) readMessage() (data []byte, isMessage bool, err error) {
	_ = c.conn.SetReadDeadline(time.Now().Add(readTimeout)) // fails if the connection is closed

	var untrack context.CancelFunc
	state := ws.StateServerSide
	for {
		h, err := c.readHeader(state)
		switch {
		case err != nil:
		case h.OpCode.IsControl():
			err = c.readControl(h)
			if !state.Fragmented() {
				return nil, false, err
			}
		case h.Length > int64(maxRequestSize-len(data)):
			err = errTooLarge
		default:
			if untrack == nil && len(data)+int(h.Length) > guard.SmallMessageBytes {
				untrack = c.trackMessage()
				defer untrack()
			}
			data, err = c.appendPayload(data, h)
			if h.Fin {
				return data, true, err
			}
			state = state.Set(ws.StateFragmented)
		}
		if err != nil {
			return nil, false, err
		}
	}
}

func (c *socketConn) readHeader(state ws.State) (ws.Header, error) {
	h, err := ws.ReadHeaderBuffer(c.reader, c.header[:])
	if err == nil {
		c.lastHeard.Store(int64(time.Since(c.openTime)))
		err = ws.CheckHeader(h, state)
	}
	if _, isInvalid := errors.AsType[ws.ProtocolError](err); isInvalid || errors.Is(err, ws.ErrHeaderLengthMSB) {
		return h, &closeError{ws.StatusProtocolError, err.Error()}
	}

	switch {
	case err != nil:
		return h, err
	case h.OpCode == ws.OpText:
		return h, errText
	case h.OpCode == ws.OpPong && c.duePongs.Load() > 0:
		c.recordPong() // no waste, because the node has asked for it
	case h.OpCode != ws.OpBinary:
		return h, c.countWaste()
	}
	return h, nil
}

// recordPong counts a pong as progress of the current write. The write itself
// does not show that progress: the kernel wakes a blocked writer only when a
// third of its buffer is free, which takes minutes on a slow link.
func (c *socketConn) recordPong() {
	c.duePongs.Add(-1)
	c.extendWriteDeadline()
}

func (c *socketConn) readControl(h ws.Header) error {
	payload, err := c.appendPayload(nil, h)
	switch {
	case err != nil || h.OpCode == ws.OpPong:
		return err
	case h.OpCode == ws.OpClose:
		return errClosedByClient
	}

	pong := append(newMessage(ws.OpPong, len(payload)), payload...)
	return c.write(pong, nil)
}

// appendPayload reads the payload of a frame. A header can announce bytes that
// never arrive, so data grows only with the bytes that do.
func (c *socketConn) appendPayload(data []byte, h ws.Header) ([]byte, error) {
	start := len(data)
	for end := start + int(h.Length); len(data) < end; {
		n := min(end-len(data), max(len(data), guard.SmallMessageBytes))
		data = slices.Grow(data, n)[:len(data)+n]
		if _, err := io.ReadFull(c.reader, data[len(data)-n:]); err != nil {
			return nil, err
		}
	}

	ws.Cipher(data[start:], h.Mask, 0)
	return data, nil
}

// trackMessage counts a large message among the slow calls until it has
// arrived. If there are too many slow calls, the limit may drop this socket.
func (c *socketConn) trackMessage() (untrack context.CancelFunc) {
	arrived, cancel := context.WithCancel(context.Background())
	ctx := c.slowCalls.Track(arrived, arrived, c.from, c.drop)
	return func() {
		guard.UntrackCall(ctx)
		cancel()
	}
}

// countWaste counts a frame that starts no call, and returns errFlood if there
// are too many.
func (c *socketConn) countWaste() error {
	if c.waste == nil {
		c.waste = rate.NewLimiter(wastePerSecond, wasteBurst)
	}
	if !c.waste.Allow() {
		return errFlood
	}
	return nil
}

// newMessage returns the header of a message, with room for size bytes.
func newMessage(op ws.OpCode, size int) []byte {
	buffer := bytes.NewBuffer(make([]byte, 0, ws.MaxHeaderSize+size))
	// A Buffer cannot fail.
	_ = ws.WriteHeaderBuffer(buffer, ws.Header{Fin: true, OpCode: op, Length: int64(size)}, buffer.AvailableBuffer())
	return buffer.Bytes()
}

// fragment returns a large binary message as several frames, because a ping
// cannot interrupt a frame. Each frame but the last has exactly pingBytes.
func fragment(payload []byte) []byte {
	const partBytes = pingBytes - 4 // the header of such a frame has four bytes

	frames := bytes.NewBuffer(make([]byte, 0, len(payload)+(len(payload)/partBytes+1)*ws.MaxHeaderSize))
	for op := ws.OpBinary; len(payload) > 0; op = ws.OpContinuation {
		n := min(len(payload), partBytes)
		_ = ws.WriteHeader(frames, ws.Header{Fin: n == len(payload), OpCode: op, Length: int64(n)}) // a Buffer cannot fail
		frames.Write(payload[:n])
		payload = payload[n:]
	}
	return frames.Bytes()
}

// write writes a whole message, and drops the connection if that fails. A
// message of more than pingBytes must be from fragment. If first is not nil, it
// runs when no other message can precede this one.
func (c *socketConn) write(data []byte, first func()) error {
	c.writeSlot <- struct{}{}
	defer func() { <-c.writeSlot }()
	if first != nil {
		first()
	}
	return c.writeLocked(data)
}

func (c *socketConn) writeLocked(data []byte) error {
	if c.isClosed {
		return nil // the connection ends within closeTimeout
	}

	// Moving the deadline for each message would be slow.
	if time.Since(c.deadlineTime) > time.Second {
		c.deadlineTime = time.Now()
		c.extendWriteDeadline()
	}
	if c.inHurry.Load() {
		c.hurry()
	}

	for frame := range slices.Chunk(data, pingBytes) {
		if err := c.writeFrame(frame); err != nil {
			c.drop()
			return err
		}
	}
	return nil
}

// writeFrame writes a frame of at most pingBytes, after a ping if one is due.
func (c *socketConn) writeFrame(frame []byte) error {
	data := frame
	hasPing := bytes.Equal(frame, pingFrame)
	if !hasPing && c.isPingDue(len(frame)) {
		data = slices.Concat(pingFrame, frame)
		hasPing = true
	}
	if hasPing {
		c.duePongs.Add(1)
		c.bytesSincePing = 0
	}

	c.bytesSincePing += len(data)
	_, err := c.conn.Write(data)
	return err
}

// isPingDue reports whether a ping must precede a frame of this size.
func (c *socketConn) isPingDue(size int) bool {
	isSilent := c.duePongs.Load() == 0 && c.silence() > earlyPingSilence
	return isSilent || c.bytesSincePing+size > pingBytes
}

// extendWriteDeadline gives the current write, or the next one, writeTimeout
// from now. It has no effect after hurry.
func (c *socketConn) extendWriteDeadline() {
	if c.inHurry.Load() {
		return
	}

	_ = c.conn.SetWriteDeadline(time.Now().Add(writeTimeout)) // fails if the connection is closed
	if c.inHurry.Load() {
		c.hurry() // the line above may have replaced its deadline
	}
}

// hurry gives the current write and each later write only closeTimeout, so that
// a client that does not read cannot delay the shutdown of the node.
func (c *socketConn) hurry() {
	c.inHurry.Store(true)
	_ = c.conn.SetWriteDeadline(time.Now().Add(closeTimeout)) // fails if the connection is closed
}

// close writes the close frame, unless there is one already. It drops the
// connection if the client has not closed it after closeTimeout.
func (c *socketConn) close(reason *closeError) {
	timer := time.AfterFunc(closeTimeout, c.drop)
	if !c.closeTimer.CompareAndSwap(nil, timer) {
		timer.Stop()
	}

	var body []byte
	if reason.code != 0 {
		body = ws.NewCloseFrameBody(reason.code, reason.text)
	}

	c.writeSlot <- struct{}{}
	defer func() { <-c.writeSlot }()
	_ = c.writeLocked(append(newMessage(ws.OpClose, len(body)), body...)) // the socket ends in any case
	c.isClosed = true
}

// drop ends the connection immediately. It does not close the TLS layer, which
// would wait for a client that does not read.
func (c *socketConn) drop() {
	if timer := c.closeTimer.Load(); timer != nil {
		timer.Stop() // it would keep the connection in memory
	}
	conn := c.conn
	if t, ok := conn.(*tls.Conn); ok {
		conn = t.NetConn()
	}
	_ = conn.Close() // fails if the connection is closed already
}
