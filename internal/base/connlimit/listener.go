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
	"example.com/chat/internal/base/overload"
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
// reads wait in the queue reads while the CPUs are overloaded, and the memory
// guard may close them. [ExemptConn] lifts these limits for one connection.
func NewListener(l net.Listener, conns *limit.Shares[netip.Prefix], reads overload.Queue) net.Listener {
	return listener{l, conns, reads, newHandshakeQueue(runtime.GOMAXPROCS(0), reads)}
}

type listener struct {
	net.Listener
	conns      *limit.Shares[netip.Prefix]
	turns      overload.Queue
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
// apply. A handler has no access to its connection, only to the pointer that
// LocalAddr has returned, so that pointer is the key.
var countedConns sync.Map // from *net.TCPAddr to *countedConn

// findConn returns the connection whose LocalAddr has returned this very value,
// as in the peer of a call. It returns nil if the limits apply to no such
// connection, and the functions below then do nothing.
func findConn(local net.Addr) *countedConn {
	key, _ := local.(*net.TCPAddr)
	value, _ := countedConns.Load(key)
	c, _ := value.(*countedConn)
	return c
}

// IsQueued reports whether the requests of the connection with a local address
// wait in a [overload.Queue] before they are read.
func IsQueued(local net.Addr) bool { return findConn(local) != nil }

// ReadDelay returns how long the newest data of the connection with a local
// address has waited for its turn, or is still waiting. It is 0 if the CPUs were
// not overloaded at that read.
func ReadDelay(local net.Addr) (delay time.Duration, isWaiting bool) {
	c := findConn(local)
	if c == nil {
		return 0, false
	}
	if since := c.waitingSince.Load(); since != nil {
		return time.Since(*since), true
	}
	return time.Duration(c.readDelay.Load()), false
}

// ExemptConn lifts the limits of [NewListener] for the connection with a local
// address, because its peer has proved that it is a node.
func ExemptConn(local net.Addr) {
	if c := findConn(local); c != nil {
		c.stopCounting()
	}
}

// ClearUserTimeout lifts [UserTimeout] for the connection with a local address,
// because its protocol finds a dead peer by itself.
func ClearUserTimeout(local net.Addr) {
	if c := findConn(local); c != nil {
		SetUserTimeout(c.Conn, 0)
	}
}

// Yield makes the goroutine that reads the connection with a local address yield
// the CPU, and then wait as it does after a read. Waiting only after reads is not
// enough, because one read can contain hundreds of calls.
func Yield(local net.Addr) {
	runtime.Gosched()
	if c := findConn(local); c != nil {
		c.waitTurn()
		c.waitForMemory()
	}
}

// countedConn is a connection that a listener of [NewListener] has accepted.
type countedConn struct {
	net.Conn
	network      netip.Prefix
	turns        overload.Queue
	received     atomic.Int64 // bytes
	stopCounting func()
	uncounted    chan struct{} // closed by stopCounting

	waitingSince atomic.Pointer[time.Time] // nil unless a read waits for its turn
	readDelay    atomic.Int64              // the last such wait, in nanoseconds
	turnLeft     int                       // bytes; only for the goroutine that reads

	// handshake is nil after the client's reply to the first write, and as soon
	// as the first bytes show that the connection has no TLS.
	handshake atomic.Pointer[handshake]
}

func newCountedConn(conn net.Conn, network netip.Prefix, turns overload.Queue, removeShare func()) *countedConn {
	c := &countedConn{Conn: conn, network: network, turns: turns, uncounted: make(chan struct{})}
	key, isTCP := conn.LocalAddr().(*net.TCPAddr)
	c.stopCounting = sync.OnceFunc(func() {
		countedConns.Delete(key)
		removeShare()
		close(c.uncounted)
	})
	if isTCP {
		countedConns.Store(key, c)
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

const (
	// turnBytes is the most data that a connection reads in one turn, beside the
	// read that has waited for that turn. It is about 32 small requests.
	turnBytes = 4 << 10

	// maxBurstGap is the longest time between two reads of a turn. It is the time
	// for which Go lets a goroutine run.
	maxBurstGap = 10 * time.Millisecond
)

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
	if wait.IsClosed(c.uncounted) || !c.turns.IsOverloaded() {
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

// Write never waits for a turn. Its work is done, and a wait would keep all
// responses and events of the connection back for a whole pass of the queue.
func (c *countedConn) Write(p []byte) (int, error) {
	if h := c.handshake.Load(); h != nil {
		if wasAnswered := h.isAnswered.Swap(true); !wasAnswered {
			h.endTurn()
		}
	}
	return c.Conn.Write(p)
}

func (c *countedConn) waitTurn() {
	if !wait.IsClosed(c.uncounted) {
		c.turns.WaitRead(context.Background(), c.network)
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
