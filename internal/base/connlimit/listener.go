package connlimit

import (
	"cmp"
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"example.com/chat/internal/base/limit"
	"example.com/chat/internal/base/wait"
)

// UserTimeout is the time after which a connection ends if its peer does not
// acknowledge data, or has no room for it. It is as long as possible, because a
// proxy has no room while its client is slow. But the user of a client that has
// vanished must be offline within a minute.
const UserTimeout = 45 * time.Second

// Connections returns the limit for the connections of the whole process, which
// counts them by the network of the peer. Connections may use 80 % of the file
// descriptors, so that the rest remains for files.
//
// The first call also starts the memory guard, which closes connections if the
// process lacks memory.
var Connections = sync.OnceValue(func() *limit.Shares[netip.Prefix] {
	watchMemory()
	conns := limit.NewShares[netip.Prefix](cmp.Or(maxDescriptors()/5*4, math.MaxInt))
	// If a new address could be rejected, an attacker with enough addresses
	// could keep out a node that restarts.
	conns.Eviction = limit.EvictNewestOrRandom
	return conns
})

// NewListener returns a listener whose connections are subject to four limits:
// conns bounds their number, their TLS handshakes wait in a fair queue, their
// reads are served round-robin while the CPUs are overloaded, and the memory
// guard may close them. [ExemptConn] lifts these limits for one connection.
func NewListener(l net.Listener, conns *limit.Shares[netip.Prefix]) net.Listener {
	reads := newReadQueue()
	return listener{l, conns, reads, newHandshakeQueue(runtime.GOMAXPROCS(0), reads)}
}

// NewTestListener is [NewListener] for tests in fake time, in which the CPUs are
// never overloaded. Each turn of a read calls turn, which may sleep.
func NewTestListener(l net.Listener, turn func()) net.Listener {
	reads := newReadQueue()
	reads.yield = turn
	reads.probing = true // a probe that never returns means overload
	return listener{l, limit.NewShares[netip.Prefix](math.MaxInt), reads, newHandshakeQueue(1, reads)}
}

type listener struct {
	net.Listener
	conns      *limit.Shares[netip.Prefix]
	turns      *readQueue
	handshakes *handshakeQueue
}

// Close also ends the handshakes that wait for their turns, because a server
// that stops would wait for them.
func (l listener) Close() error {
	l.handshakes.stop()
	return l.Listener.Close()
}

// acceptsPerYield is the average number of connections that a listener accepts
// before it yields the CPU. Without yielding, the heartbeats of raft would wait
// behind the goroutines of hundreds of new connections.
const acceptsPerYield = 8

func (l listener) Accept() (net.Conn, error) {
	for {
		if rand.N(acceptsPerYield) == 0 {
			runtime.Gosched()
		}
		c, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}

		// All connections without an IP address have one share.
		addr, _ := limit.ParseAddr(c.RemoteAddr())
		remove, ok := l.conns.Add(limit.NetworkOf(addr), func() { _ = c.Close() })
		if !ok {
			_ = c.Close() // nobody uses it
			continue
		}

		// gRPC would set this timeout, but only on a plain *net.TCPConn.
		SetUserTimeout(c, UserTimeout)
		limitUnsentBytes(c)

		counted := newCountedConn(c, limit.NetworkOf(addr), l.turns, remove)
		counted.handshake.Store(l.handshakes.newHandshake(c, counted.network))
		return counted, nil
	}
}

// countedConns contains the TCP connections of the process to which the limits
// apply. A gRPC handler has no access to its connection, only to the pointer
// that RemoteAddr has returned, so that pointer is the key.
var countedConns sync.Map // from *net.TCPAddr to *countedConn

// connsByLocalAddr is countedConns by the pointer that LocalAddr has returned.
// That pointer also reaches the handlers of net/http.
var connsByLocalAddr sync.Map

// ReadDelay returns how long the newest data of a connection has waited for its
// turn, and whether it is still waiting. The delay is 0 if the CPUs were not
// overloaded at that read. local must be the very value that LocalAddr of the
// connection has returned, as in the peer of a call. ReadDelay returns 0 for
// other values.
func ReadDelay(local net.Addr) (delay time.Duration, isWaiting bool) {
	key, _ := local.(*net.TCPAddr)
	value, ok := connsByLocalAddr.Load(key)
	if !ok {
		return 0, false
	}

	c := value.(*countedConn)
	if since := c.waitingSince.Load(); since != nil {
		return time.Since(*since), true
	}
	return time.Duration(c.readDelay.Load()), false
}

// ExemptConn lifts the limits of [NewListener] for a connection, because its
// peer has proved that it is a node. from must be the very value that
// RemoteAddr of the connection has returned. ExemptConn does nothing for other
// values.
func ExemptConn(from net.Addr) {
	key, _ := from.(*net.TCPAddr)
	if c, ok := countedConns.Load(key); ok {
		c.(*countedConn).stopCounting()
	}
}

// ClearUserTimeout lifts [UserTimeout] for a connection whose protocol finds a
// dead peer by itself. from is as for [ExemptConn].
func ClearUserTimeout(from net.Addr) {
	key, _ := from.(*net.TCPAddr)
	if c, ok := countedConns.Load(key); ok {
		SetUserTimeout(c.(*countedConn).Conn, 0)
	}
}

// Yield makes the goroutine that reads a connection yield the CPU, and then
// wait as it does after a read. Waiting only after reads is not enough, because
// one read can contain hundreds of calls.
func Yield(from net.Addr) {
	runtime.Gosched()
	key, _ := from.(*net.TCPAddr)
	if c, ok := countedConns.Load(key); ok {
		c.(*countedConn).waitTurn()
		c.(*countedConn).waitForMemory()
	}
}

// countedConn is a connection that a listener of [NewListener] has accepted.
type countedConn struct {
	net.Conn
	network      netip.Prefix
	turns        *readQueue
	received     atomic.Int64 // bytes
	stopCounting func()
	uncounted    chan struct{} // closed by stopCounting

	waitingSince atomic.Pointer[time.Time] // nil unless a read waits for its turn
	readDelay    atomic.Int64              // the last such wait, in nanoseconds
	turnLeft     int                       // bytes; only for the goroutine that reads

	lastWrite   atomic.Int64 // Unix nanoseconds
	burstWrites atomic.Int64 // of the current burst

	// handshake is nil after the client's reply to the first write, and as soon
	// as the first bytes show that the connection has no TLS.
	handshake atomic.Pointer[handshake]
}

func newCountedConn(conn net.Conn, network netip.Prefix, turns *readQueue, removeShare func()) *countedConn {
	c := &countedConn{Conn: conn, network: network, turns: turns, uncounted: make(chan struct{})}
	key, isTCP := conn.RemoteAddr().(*net.TCPAddr)
	local, hasLocal := conn.LocalAddr().(*net.TCPAddr)
	c.stopCounting = sync.OnceFunc(func() {
		countedConns.Delete(key)
		connsByLocalAddr.Delete(local)
		removeShare()
		close(c.uncounted)
	})
	if isTCP {
		countedConns.Store(key, c)
	}
	if hasLocal {
		connsByLocalAddr.Store(local, c)
	}
	return c
}

func (c *countedConn) Read(p []byte) (int, error) {
	h := c.handshake.Load()
	if h != nil {
		h.endTurn()
	}

	start := time.Now()
	n, err := c.Conn.Read(p)
	if n == 0 {
		// Thousands of clients can leave at the same time, and each end causes
		// work.
		if err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
			c.waitTurn()
		}
		return 0, err
	}

	c.received.Add(int64(n))
	c.waitForMemory()
	if h == nil {
		c.passRead(n, time.Since(start))
		return n, err
	}

	mayBeClientHello := false
	if !h.isAnswered.Load() {
		mayBeClientHello = h.record(p[:n])
	}
	if mayBeClientHello {
		if err := h.waitTurn(); err != nil {
			return 0, err
		}
		return n, err
	}

	start = time.Now()
	c.waitTurn()
	h.postponeDeadlines(start)
	c.endHandshake()
	return n, err
}

// turnBytes is the most data that a connection reads in one turn, beside the
// read that has waited for that turn. It is about freeWrites small requests.
const turnBytes = 4 << 10

// passRead returns when n bytes may be passed on, which a read has returned
// after blocking for some time.
//
// More requests arrive while a read waits for its turn, and TLS may read only
// some hundred bytes at a time. If each read had to wait, an active user would
// fall further behind in each turn. So a turn includes the data that is ready.
func (c *countedConn) passRead(n int, blocked time.Duration) {
	if n <= c.turnLeft && blocked < maxBurstGap {
		c.turnLeft -= n
		return
	}

	c.turnLeft = 0
	if wait.IsClosed(c.uncounted) || !c.turns.isOverloaded() {
		c.readDelay.Store(0)
		return
	}

	start := time.Now()
	c.waitingSince.Store(&start)
	c.waitTurn()
	c.readDelay.Store(int64(time.Since(start)))
	c.waitingSince.Store(nil)
	c.turnLeft = turnBytes
}

func (c *countedConn) endHandshake() {
	if h := c.handshake.Load(); h != nil {
		c.handshake.Store(nil)
		h.end()
	}
}

func (c *countedConn) SetDeadline(t time.Time) error {
	readErr := c.SetReadDeadline(t)
	writeErr := c.SetWriteDeadline(t)
	return cmp.Or(readErr, writeErr)
}

func (c *countedConn) SetReadDeadline(t time.Time) error {
	if h := c.handshake.Load(); h != nil {
		return h.setDeadline(&h.readDeadline, t, c.Conn.SetReadDeadline)
	}
	return c.Conn.SetReadDeadline(t)
}

func (c *countedConn) SetWriteDeadline(t time.Time) error {
	if h := c.handshake.Load(); h != nil {
		return h.setDeadline(&h.writeDeadline, t, c.Conn.SetWriteDeadline)
	}
	return c.Conn.SetWriteDeadline(t)
}

// A long burst of writes is served round-robin, too, because one read can contain
// hundreds of HTTP requests. Other writes never wait: their work is done, and
// they would keep the responses and events of a connection back for a whole pass
// of the queue.
const (
	// freeWrites is the number of writes with which a burst begins. It exceeds the
	// responses that an active user gets for the requests of one turn.
	freeWrites = 32

	// writesPerTurn is the number of further writes after which a connection waits
	// for its next turn.
	writesPerTurn = 6

	// maxBurstGap is the longest time between two writes of a burst, or two reads
	// of a turn. It is the time for which Go lets a goroutine run.
	maxBurstGap = 10 * time.Millisecond
)

func (c *countedConn) Write(p []byte) (int, error) {
	if h := c.handshake.Load(); h != nil {
		if wasAnswered := h.isAnswered.Swap(true); !wasAnswered {
			h.endTurn()
			return c.Conn.Write(p)
		}
	}

	now := time.Now().UnixNano()
	gap := time.Duration(now - c.lastWrite.Swap(now))
	if gap >= maxBurstGap {
		c.burstWrites.Store(0)
	}
	if n := c.burstWrites.Add(1) - freeWrites; n > 0 && n%writesPerTurn == 0 {
		c.waitTurn()
		c.lastWrite.Store(time.Now().UnixNano()) // the wait does not end the burst
	}
	return c.Conn.Write(p)
}

func (c *countedConn) waitTurn() {
	if !wait.IsClosed(c.uncounted) {
		c.turns.wait(context.Background(), c.network)
	}
}

// waitForMemory blocks while the memory guard closes connections.
func (c *countedConn) waitForMemory() {
	if resumed := readPause.Load(); resumed != nil {
		select {
		case <-*resumed:
		case <-c.uncounted:
		}
	}
}

// CloseWrite lets net/http deliver an error response before it closes a
// connection with unread data.
func (c *countedConn) CloseWrite() error {
	if conn, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return conn.CloseWrite()
	}
	return errors.ErrUnsupported
}

func (c *countedConn) Close() error {
	defer c.stopCounting()
	c.endHandshake()
	return c.Conn.Close()
}
