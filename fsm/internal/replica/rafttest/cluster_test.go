package rafttest

import (
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"example.com/chat/internal/dev/simnet"
)

// shape is the part of a cluster that does not change.
type shape struct {
	voters, nonvoters int    // of the first configuration
	reconfigures      bool   // the configuration changes, and an empty node may join
	trailingLogs      uint64 // entries that stay behind a snapshot
}

// rates are the probabilities of faults that hit a single operation.
type rates struct {
	slow        float64 // a message, a disk operation or an apply takes up to 10 s
	lost        float64 // a message is lost
	repeated    float64 // a request arrives once more, up to 10 s later
	held        float64 // a message waits until its link has healed, as with TCP
	badSnapshot float64 // a snapshot is written slowly, repeated, or not installed
}

// cluster is a set of nodes, the links between them, and their history.
type cluster struct {
	shape
	pending atomic.Int64  // requests without a response, and unfinished shutdowns
	created chan struct{} // closed when all nodes exist

	mu sync.Mutex // guards the fields below, and the disks and FSMs of the nodes
	history
	nodes    []*node // by ID; only the schedule replaces them
	rates    rates
	dice     *rand.Rand
	cutUntil map[[2]int]time.Time // from, to
}

func newCluster(seed uint64, s shape) *cluster {
	c := &cluster{
		shape:    s,
		created:  make(chan struct{}),
		history:  newHistory(),
		dice:     rand.New(rand.NewPCG(seed, 1)),
		cutUntil: map[[2]int]time.Time{},
	}
	c.trace("%+v", s)

	var first raft.Configuration
	for id := range s.voters + s.nonvoters {
		first.Servers = append(first.Servers, server(id))
		if id >= s.voters {
			first.Servers[id].Suffrage = raft.Nonvoter
		}
	}
	entry := &raft.Log{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(first)}
	c.recordEntry(entryID{}, entry)

	var nodes []*node
	for id := range first.Servers {
		nodes = append(nodes, startNode(c, id, &disk{log: []*raft.Log{entry}}))
	}
	if s.reconfigures {
		nodes = append(nodes, startNode(c, len(nodes), &disk{}))
	}
	c.locked(func() { c.nodes = nodes })
	close(c.created)
	return c
}

// server returns a voter. Its ID and its address are the number of its node.
func server(id int) raft.Server {
	return raft.Server{ID: raft.ServerID(strconv.Itoa(id)), Address: raft.ServerAddress(strconv.Itoa(id))}
}

func (c *cluster) locked(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

// node returns the node that currently runs for a server.
func (c *cluster) node(id raft.ServerID) (n *node) {
	<-c.created
	c.locked(func() { n = c.nodes[id[0]-'0'] })
	return n
}

// restart crashes a node, which loses its writes in progress, and starts it.
func (c *cluster) restart(id int) {
	n := startNode(c, id, c.nodes[id].crash())
	c.locked(func() { c.nodes[id] = n })
}

func (c *cluster) cut(from, to int, d time.Duration) {
	c.locked(func() {
		c.trace("%d>%d is cut for %v", from, to, d)
		c.cutUntil[[2]int{from, to}] = time.Now().Add(d)
	})
}

// happens returns true with a probability, which is a field of c.rates.
func (c *cluster) happens(rate *float64) (yes bool) {
	c.locked(func() { yes = c.dice.Float64() < *rate })
	return yes
}

// pause takes the time of one operation, which is sometimes slow.
func (c *cluster) pause() {
	if c.happens(&c.rates.slow) {
		c.stall()
	} else {
		c.sleep(100*time.Microsecond, 5*time.Millisecond)
	}
}

func (c *cluster) stall() { c.sleep(10*time.Millisecond, 10*time.Second) }

func (c *cluster) sleep(low, high time.Duration) {
	c.mu.Lock()
	d := simnet.LogUniform(c.dice, low, high)
	c.mu.Unlock()
	time.Sleep(d)
}

// shutDown ends all nodes, and returns their history.
func (c *cluster) shutDown() (h history) {
	for _, n := range c.nodes {
		n.crash()
	}
	time.Sleep(time.Hour) // all delayed operations end
	if n := c.pending.Load(); n > 0 {
		c.locked(func() { c.violate("No Hang", "%d requests or shutdowns have not ended", n) })
	}

	// The goroutines that raft leaks must not keep the memory of the cluster.
	c.locked(func() {
		h = c.history
		c.history = history{}
		c.nodes = nil
	})
	return h
}
