//go:build heavy || full || race

package simtest

import (
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/simnet"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

const (
	// copiedWithin limits a slow copy, and is a long grace period.
	copiedWithin = 5 * time.Minute

	// failoverWithin limits a send during a rolling restart.
	failoverWithin = 1500 * time.Millisecond
)

// deployments are the ways in which a platform replaces nodes, with their weights.
var deployments = []weightedStep{
	{2, func(s *simulation, _ *chattest.Node) { s.roll(s.giveNewAddress) }},
	{2, func(s *simulation, _ *chattest.Node) { s.roll(s.giveEmptyDisk) }},
	{1, func(s *simulation, _ *chattest.Node) { s.roll(s.giveNewAddress, s.giveEmptyDisk) }},
	{1, (*simulation).surge},
	{1, (*simulation).deployBlueGreen},
	{1, (*simulation).deployWithoutProbe},
}

// runFleetsWithData is runFleets for a cluster whose copy takes longer than the
// grace period of a node.
func (s *simulation) runFleetsWithData() {
	s.user = newUser(s)
	defer s.user.stop()

	s.scaleTo([]int{3, 3, 3, 4, 5}[s.rng.IntN(5)])
	s.storeBallast()
	s.settle()

	conn := must.Get(s.user.dial(s.t.Context(), s.members[0].Addr))
	s.slowNet = simnet.Of(conn)
	must.Do(conn.Close())
	s.rounds(1+s.rng.IntN(2), func() { s.takeStep(deployments) })
}

// storeBallast stores 200 KB that hardly compress.
func (s *simulation) storeBallast() {
	carol := must.Get(s.members[0].Client(s.t.Context(), "carol"))
	defer func() { must.Do(carol.Close()) }()

	source := rand.NewChaCha8([32]byte{})
	data := make([]byte, 3000)
	for range 50 {
		must.Get(source.Read(data))
		draft := client.Draft{Text: base64.StdEncoding.EncodeToString(data)}
		must.Get(carol.Send(s.t.Context(), client.ToUser("carol"), draft))
	}
}

// slowDownCopy limits the links of an empty node that has just started, until it
// has the data of this moment. The copy then takes up to half a minute.
func (s *simulation) slowDownCopy(n *chattest.Node) {
	leader := s.leader()
	if s.slowNet == nil || leader == nil {
		return
	}

	node, addr, others := n.Node, n.Addr, s.addresses()
	setBandwidth := func(bitsPerSecond int) {
		for _, other := range others {
			s.slowNet.SetBandwidth(addr, other, bitsPerSecond)
		}
	}
	setBandwidth([]int{100_000, 300_000, 3_000_000}[s.rng.IntN(3)])

	applied := leader.Status().Applied
	s.load.clients.Go(func() {
		for node.Status().Applied < applied && !s.load.stopped.Load() {
			time.Sleep(50 * time.Millisecond)
		}
		setBandwidth(0)
	})
}

// roll restarts one node after the other, and changes each while it is down. It
// waits only until the node is ready.
func (s *simulation) roll(changes ...func(*chattest.Node)) {
	time.Sleep(discoveredWithin) // the client forgets the machines that have vanished
	s.user.takeSlowest()

	for _, n := range s.shuffledMembers() {
		s.stop([]*chattest.Node{n}, 0, nil)
		s.sleep(12 * time.Second)
		for _, change := range changes {
			change(n)
		}

		s.start([]*chattest.Node{n})
		if n.Status().ClusterID == "" {
			s.slowDownCopy(n)
		}
		s.awaitReady()
		s.joined[n] = time.Now()
		if s.history.violated() {
			return
		}
	}

	if slowest := s.user.takeSlowest(); slowest > failoverWithin {
		s.history.recordViolation("a rolling restart has delayed a send by %v", slowest)
	}
}

// giveNewAddress moves a stopped node to another host, with its disk.
func (s *simulation) giveNewAddress(n *chattest.Node) {
	s.hosts++
	s.moveTo(n, fmt.Sprintf("host%d", s.hosts))
}

func (s *simulation) moveTo(n *chattest.Node, host string) {
	s.log("move %s from %s to %s", n.Options.NodeID, n.Name, host)
	n.Move(host)
	s.addFirewall(&n.Options)
}

func (s *simulation) giveEmptyDisk(n *chattest.Node) {
	s.log("empty the disk of %s", n.Name)
	n.Wipe()
}

// deployWithoutProbe stops all old nodes while the new ones still copy the data,
// but with a long grace period. Users have no node meanwhile, and nothing is lost.
func (s *simulation) deployWithoutProbe(*chattest.Node) {
	s.user.pause()
	defer s.user.resume()

	old := slices.Clone(s.members)
	s.startUpTo(len(old) + 3)
	s.members = s.members[len(old):]
	s.Until("the new nodes have joined", func() bool {
		return !slices.ContainsFunc(s.members, func(n *chattest.Node) bool { return n.Status().ClusterID == "" })
	})

	s.log("stop %v without waiting", nodeIDs(old))
	var stops sync.WaitGroup
	for _, n := range old {
		stops.Go(func() { terminate(n.Node, n.Options, copiedWithin, false) })
	}
	stops.Wait()
	for _, n := range old {
		s.retire(n)
	}

	s.awaitReady()
	for _, n := range s.members {
		s.joined[n] = time.Now()
	}
}
