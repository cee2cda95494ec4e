package peer

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"net"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"example.com/chat/internal/peer/tunnel"
)

const (
	// gossipPort is never dialled. memberlist requires a port for each IP
	// address.
	gossipPort = 1
	// packetTimeout limits the time to open a tunnel for packets, and the time
	// to send one packet.
	packetTimeout = time.Second
	// maxQueuedPackets is the length of the queue for one node. Further packets
	// are dropped, as with UDP.
	maxQueuedPackets = 64
	// maxQueues limits the number of nodes with a queue. Packets to further
	// nodes are dropped.
	maxQueues = 1024
)

// GossipTransport is a memberlist transport over tunnels. It identifies nodes
// by name. memberlist also needs an IP address for each node; nodeIP derives
// one from the name, and nothing ever dials it.
type GossipTransport struct {
	tunnels    *tunnel.Endpoint
	lookupAddr func(node string) (string, bool)
	packets    chan *memberlist.Packet
	streams    chan net.Conn
	closed     chan struct{}
	senders    sync.WaitGroup // one goroutine per queue

	mu      sync.Mutex // guards the fields below
	stopped bool
	queues  map[string]chan []byte
}

var _ memberlist.NodeAwareTransport = (*GossipTransport)(nil)

// NewGossipTransport sets the handlers for gossip tunnels. lookupAddr returns
// the address of a node; it must not block.
func NewGossipTransport(t *tunnel.Endpoint, lookupAddr func(node string) (string, bool)) *GossipTransport {
	g := &GossipTransport{
		tunnels:    t,
		lookupAddr: lookupAddr,
		packets:    make(chan *memberlist.Packet),
		streams:    make(chan net.Conn),
		closed:     make(chan struct{}),
		queues:     map[string]chan []byte{},
	}
	t.Handle(tunnel.GossipPackets, g.receivePackets)
	t.Handle(tunnel.GossipStream, g.acceptStream)
	return g
}

// SeedName returns the argument for memberlist's Join for a node of which only
// the address is known. memberlist ends the name at the first slash, so the
// address is escaped.
func SeedName(addr string) string {
	return fmt.Sprintf("@%s/10.0.0.0:%d", url.PathEscape(addr), gossipPort)
}

// nodeIP derives an address in 10.0.0.0/8 from a node's name.
func nodeIP(node string) net.IP {
	h := fnv.New32a()
	_, _ = h.Write([]byte(node)) // a hash never fails
	s := h.Sum32()
	return net.IPv4(10, byte(s>>16), byte(s>>8), byte(s))
}

// FinalAdvertiseAddr returns the address that represents this node in
// memberlist.
func (g *GossipTransport) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return nodeIP(g.tunnels.Options().ID), gossipPort, nil
}

// PacketCh returns the channel of received packets.
func (g *GossipTransport) PacketCh() <-chan *memberlist.Packet { return g.packets }

// StreamCh returns the channel of accepted streams.
func (g *GossipTransport) StreamCh() <-chan net.Conn { return g.streams }

// errNoName is returned for calls without a node name. With RequireNodeNames,
// memberlist v0.6.0 makes none.
var errNoName = errors.New("gossip: node name missing")

// WriteTo is not supported; see errNoName.
func (g *GossipTransport) WriteTo([]byte, string) (time.Time, error) { return time.Time{}, errNoName }

// DialTimeout is not supported; see errNoName.
func (g *GossipTransport) DialTimeout(string, time.Duration) (net.Conn, error) { return nil, errNoName }

// WriteToAddress queues a packet. It never blocks, so that an unreachable node
// does not delay gossip with the others.
func (g *GossipTransport) WriteToAddress(b []byte, to memberlist.Address) (time.Time, error) {
	if to.Name == "" {
		return time.Time{}, errNoName
	}

	g.mu.Lock()
	queue := g.queues[to.Name]
	if queue == nil && len(g.queues) < maxQueues && !g.stopped {
		queue = make(chan []byte, maxQueuedPackets)
		g.queues[to.Name] = queue
		g.senders.Go(func() { g.sendPackets(to, queue) })
	}
	g.mu.Unlock()

	select {
	case queue <- append([]byte(nil), b...):
	case <-g.closed:
	default: // dropped, as with UDP
	}
	return time.Now(), nil
}

// sendPackets sends the packets of one queue over one tunnel. If the tunnel
// fails, the next packet opens a new one.
func (g *GossipTransport) sendPackets(to memberlist.Address, queue <-chan []byte) {
	var c net.Conn
	defer func() {
		if c != nil {
			_ = c.Close() // never fails
		}
		g.mu.Lock()
		delete(g.queues, to.Name)
		g.mu.Unlock()
	}()

	idleTimer := time.NewTimer(tunnel.IdleTimeout)
	defer idleTimer.Stop()

	for {
		select {
		case b := <-queue:
			if c == nil {
				// memberlist detects unreachable nodes itself
				c, _ = g.dialNode(tunnel.GossipPackets, to, packetTimeout)
			}
			if c == nil {
				continue
			}

			idleTimer.Reset(tunnel.IdleTimeout)
			_ = c.SetWriteDeadline(time.Now().Add(packetTimeout)) // never fails
			if _, err := c.Write(b); err != nil {
				_ = c.Close() // never fails
				c = nil
			}
		case <-idleTimer.C:
			return
		case <-g.closed:
			return
		}
	}
}

// receivePackets passes the packets of one tunnel to memberlist. Each frame is
// one packet.
func (g *GossipTransport) receivePackets(c *tunnel.Conn) {
	defer func() { _ = c.Close() }() // never fails
	from := &net.UDPAddr{IP: nodeIP(c.RemoteAddr().String()), Port: gossipPort}
	for {
		b, err := c.ReadFrame()
		if err != nil {
			return
		}
		select {
		case g.packets <- &memberlist.Packet{Buf: b, From: from, Timestamp: time.Now()}:
		case <-g.closed:
			return
		}
	}
}

func (g *GossipTransport) acceptStream(c *tunnel.Conn) {
	select {
	case g.streams <- c:
	case <-g.closed:
		_ = c.Close() // never fails
	}
}

// DialAddressTimeout opens a stream to a node.
func (g *GossipTransport) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	return g.dialNode(tunnel.GossipStream, a, timeout)
}

func (g *GossipTransport) dialNode(p tunnel.Purpose, a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	node := a.Name
	addr, seed := strings.CutPrefix(node, "@")
	switch knownAddr, ok := g.lookupAddr(node); {
	case node == "":
		return nil, errNoName
	case seed: // accept any node at this address
		node = ""
		addr, _ = url.PathUnescape(addr) // SeedName has escaped it
		// Behind a load balancer, the last node may have known no cluster.
		g.tunnels.Disconnect(p, addr)
	case !ok:
		return nil, fmt.Errorf("gossip: address of node %q unknown", node)
	default:
		addr = knownAddr
	}

	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	c, err := g.tunnels.Dial(ctx, p, node, addr)
	if err != nil && seed {
		return nil, tunnel.Explain(err) // operators read it beside the address
	}
	if err != nil {
		return nil, err // not c, because a nil *Conn in a net.Conn is not nil
	}
	return c, nil
}

// Shutdown ends all tunnels and goroutines of the transport. memberlist still
// sends packets after it has called Shutdown; WriteToAddress drops these
// packets.
func (g *GossipTransport) Shutdown() error {
	g.mu.Lock()
	if !g.stopped {
		g.stopped = true
		close(g.closed)
	}
	g.mu.Unlock()

	g.tunnels.Disable(tunnel.GossipPackets, tunnel.GossipStream)
	g.senders.Wait()
	return nil
}
