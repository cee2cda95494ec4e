package simnet

import (
	"net"
	"time"
)

// linkLoad is the bandwidth and the traffic of one direction of a link.
type linkLoad struct {
	bitsPerSecond  int // 0 means no limit
	deliveredBytes int
}

// SetBandwidth limits each connection between two hosts to a number of bits per
// second in each direction. 0 ends the limit. The connections do not delay each
// other, much as behind a router with fair queueing.
func (n *Net) SetBandwidth(a, b string, bitsPerSecond int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.loadLocked(Addr(a), Addr(b)).bitsPerSecond = bitsPerSecond
	n.loadLocked(Addr(b), Addr(a)).bitsPerSecond = bitsPerSecond
}

// Of returns the network of one of its connections. It is for tests whose network
// belongs to package chattest.
func Of(c net.Conn) *Net { return c.(*conn).net }

// DeliveredBytes returns the number of bytes that a host has read from all its
// connections with another host.
func (n *Net) DeliveredBytes(from, to string) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.loadLocked(Addr(from), Addr(to)).deliveredBytes
}

func (n *Net) countDelivery(from, to Addr, bytes int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.loadLocked(from, to).deliveredBytes += bytes
}

// byteTime returns the time for which one byte occupies a connection.
func (n *Net) byteTime(from, to Addr) time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	if rate := n.loadLocked(from, to).bitsPerSecond; rate > 0 {
		return 8 * time.Second / time.Duration(rate)
	}
	return 0
}

func (n *Net) loadLocked(from, to Addr) *linkLoad {
	link := [2]Addr{from, to}
	if n.loads[link] == nil {
		n.loads[link] = &linkLoad{}
	}
	return n.loads[link]
}
