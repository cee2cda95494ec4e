package connlimit

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"io"
	"math"
	"net"
	"net/netip"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"example.com/chat/internal/base/limit"
	"example.com/chat/internal/base/overload"
)

const (
	// maxHandshakeTurn limits a turn, because a server can wait for something
	// else than a CPU, such as a certificate.
	maxHandshakeTurn = 10 * time.Millisecond

	// maxWaitForReads limits how long a turn waits for open connections, so that
	// a flood from one network cannot stop the handshakes of the others.
	maxWaitForReads = 100 * time.Millisecond

	// maxFirstWait is the time after which a handshake moves to the back of the
	// queue, once. If more clients arrive than the node can admit, the oldest one
	// is always about to give up, so its turn would be wasted, and no client
	// would get in. A page gives up after 10 s, and so has either 4 s left at its
	// turn, or has ended before it.
	maxFirstWait = 6 * time.Second

	// freeHelloReads is the number of reads in which a ClientHello may arrive.
	// Each further read needs a turn.
	freeHelloReads = 5

	// maxHelloStart is the number of bytes that a handshake keeps from the
	// start of a connection. They include the protocols that a node offers.
	maxHelloStart = 1024

	// nodeProtocol is the protocol (ALPN) by which a node announces itself in
	// its ClientHello. No server selects it.
	nodeProtocol = "chat-node"
)

// handshakeQueue is a fair queue for the TLS handshakes of a listener. When a
// node fails, thousands of its clients arrive at the same time. If all their
// handshakes ran together, raft would wait for a CPU behind them, and they
// would reach their deadlines together, so that their work would be lost.
//
// A turn covers only the work between a ClientHello and the server's response.
// It never includes a wait for the network, so a slow or unresponsive peer
// holds none. The networks of the peers are served round-robin, and the
// deadlines of a connection stand still while it waits.
//
// A handshake is only the first part of the work for a new client. So its turn
// begins behind the waiting reads of open connections, and an overloaded node
// admits clients only as fast as it serves them.
type handshakeQueue struct {
	// Nodes have a queue of their own, because they may share an address with
	// the clients. An untrusted client can pose as a node, and then has only
	// the share of one network in that queue.
	clients, nodes *limit.FairQueue[netip.Prefix]
	reads          overload.Queue
	yield          func() // waits for one round of the scheduler
	hasEnded       func(net.Conn) bool

	ctx  context.Context // ends with stop
	stop func()
}

func newHandshakeQueue(processors int, reads overload.Queue) *handshakeQueue {
	ctx, cancel := context.WithCancel(context.Background())
	return &handshakeQueue{
		clients:  limit.NewFairQueue[netip.Prefix](processors, processors, math.MaxInt),
		nodes:    limit.NewFairQueue[netip.Prefix](1, 1, math.MaxInt),
		reads:    reads,
		yield:    runtime.Gosched,
		hasEnded: hasEnded,
		ctx:      ctx,
		stop:     cancel,
	}
}

// MarkAsNode returns a copy of a client's configuration whose handshakes do not
// wait behind those of clients. It returns nil for nil.
func MarkAsNode(config *tls.Config) *tls.Config {
	config = config.Clone()
	if config != nil {
		config.NextProtos = append(slices.Clip(config.NextProtos), nodeProtocol)
	}
	return config
}

// handshake follows a connection until the client has replied to the first
// response of the server.
type handshake struct {
	turns   *handshakeQueue
	conn    net.Conn
	network netip.Prefix
	ctx     context.Context // ends with end
	cancel  func()

	// Only the goroutine that reads uses these fields.
	start           []byte // up to maxHelloStart bytes
	received, reads int
	needsTurn       bool

	isAnswered atomic.Bool // the server has written

	mu                          sync.Mutex // guards the fields below
	readDeadline, writeDeadline time.Time
	release                     func() // ends the last turn; nil before the first
}

func (t *handshakeQueue) newHandshake(conn net.Conn, network netip.Prefix) *handshake {
	ctx, cancel := context.WithCancel(t.ctx)
	return &handshake{turns: t, conn: conn, network: network, ctx: ctx, cancel: cancel}
}

// record notes the data of a read. It returns false if the connection does not
// begin with TLS.
func (h *handshake) record(data []byte) (mayBeTLS bool) {
	h.start = append(h.start, data[:min(len(data), maxHelloStart-len(h.start))]...)
	h.received += len(data)
	h.reads++
	end, mayBeTLS := firstRecordEnd(h.start)
	h.needsTurn = h.received >= end || h.reads > freeHelloReads
	return mayBeTLS
}

// firstRecordEnd returns the offset at which the first TLS record of a
// connection ends, or math.MaxInt if start is too short to tell. A header of
// the PROXY protocol may precede the record.
func firstRecordEnd(start []byte) (end int, mayBeTLS bool) {
	const proxyV1, proxyV2, tlsHandshake = "PROXY ", "\r\n\r\n\x00\r\nQUIT\n", 0x16
	begins := func(s string) bool { return bytes.HasPrefix(start, []byte(s[:min(len(s), len(start))])) }

	at := 0
	switch {
	case begins(proxyV1):
		at = bytes.IndexByte(start, '\n') + 1
		if at == 0 {
			return math.MaxInt, true
		}
	case begins(proxyV2):
		if len(start) < 16 {
			return math.MaxInt, true
		}
		at = 16 + int(binary.BigEndian.Uint16(start[14:]))
	}

	if len(start) < at+5 {
		return math.MaxInt, len(start) <= at || start[at] == tlsHandshake
	}
	length := int(binary.BigEndian.Uint16(start[at+3:]))
	return at + 5 + length, start[at] == tlsHandshake
}

// waitTurn returns when the server may work on the data of the last read. It
// returns an error if that work would be in vain.
func (h *handshake) waitTurn() error {
	if !h.needsTurn {
		return nil
	}
	defer h.postponeDeadlines(time.Now())

	turns := h.turns.clients
	isNode := bytes.Contains(h.start, []byte(nodeProtocol))
	if isNode {
		turns = h.turns.nodes
	}
	end, err := h.beginTurn(turns)
	if err != nil {
		return net.ErrClosed
	}

	// Without yielding, each handshake would end before the next one asks for
	// a turn. All would then find a free turn, and none would wait behind raft.
	h.turns.yield()
	if !isNode && !h.turns.hasEnded(h.conn) {
		h.waitForReads()
	}

	// A client that has given up is in the queue again with a new connection.
	// The queue would never become shorter if the server spent time on both.
	if h.turns.hasEnded(h.conn) {
		end()
		return io.EOF
	}

	end = sync.OnceFunc(end)
	timer := time.AfterFunc(maxHandshakeTurn, end)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.release = func() {
		timer.Stop()
		end()
	}
	return nil
}

// beginTurn waits in a queue; see maxFirstWait.
func (h *handshake) beginTurn(turns *limit.FairQueue[netip.Prefix]) (end func(), err error) {
	first, cancel := context.WithTimeout(h.ctx, maxFirstWait)
	defer cancel()
	if end, err := turns.Begin(first, h.network); err == nil {
		return end, nil
	}
	return turns.Begin(h.ctx, h.network)
}

func (h *handshake) waitForReads() {
	ctx, cancel := context.WithTimeout(h.ctx, maxWaitForReads)
	defer cancel()
	h.turns.reads.WaitRead(ctx, h.network)
}

// postponeDeadlines adds the time since start to the deadlines of the
// connection.
func (h *handshake) postponeDeadlines(start time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	waited := time.Since(start)
	postpone(&h.readDeadline, waited, h.conn.SetReadDeadline)
	postpone(&h.writeDeadline, waited, h.conn.SetWriteDeadline)
}

func postpone(deadline *time.Time, d time.Duration, set func(time.Time) error) {
	if !deadline.IsZero() {
		*deadline = deadline.Add(d)
		_ = set(*deadline) // fails if the connection is closed
	}
}

// setDeadline sets a deadline of the connection with set, and keeps it in a
// field of h.
func (h *handshake) setDeadline(field *time.Time, t time.Time, set func(time.Time) error) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	*field = t
	return set(t)
}

// endTurn ends the turn of the connection, if it has one.
func (h *handshake) endTurn() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.release != nil {
		h.release()
	}
}

// end ends the turn of the connection, or its wait for a turn.
func (h *handshake) end() {
	h.cancel()
	h.endTurn()
}
