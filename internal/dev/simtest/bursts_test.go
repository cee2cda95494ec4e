//go:build heavy || full || race

package simtest

import (
	"context"
	"errors"
	"net"
	"syscall"
	"time"

	"example.com/chat"
	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/dev/simnet"
	"example.com/chat/rpc/chattest"
)

// shortFaults are the faults of package rafttest, for whole nodes. Each of them
// ends at a time of its own.
var shortFaults = []weightedStep{
	{3, (*simulation).partitionBriefly},
	{2, (*simulation).holdResponses},
	{3, (*simulation).delayWrite},
	{1, (*simulation).delayWrites},
	{1, (*simulation).failWrite},
	{1, (*simulation).reset},
	{1, (*simulation).crash},
	{2, (*simulation).refuseBriefly},
}

// runBursts injects several short faults concurrently, while the clients write
// and read without pauses, and an operator changes the servers.
func (s *simulation) runBursts() {
	s.load.busy.Store(true)
	for range 10 {
		s.burst()

		n := s.randomMember()
		switch s.rng.IntN(8) {
		case 0:
			s.transfer(n)
		case 1:
			s.join(s.rng.IntN(2) == 0)
		case 2, 3:
			if neededVoters(s.members) >= 3 {
				s.remove(n)
				s.join(false)
			}
		}

		s.sleep(4 * time.Second)
		s.killFailed()
		s.start(s.members)
	}

	s.load.busy.Store(false)
	s.settle()
}

// runFailovers crashes leaders, whose successors often begin with a slow write.
func (s *simulation) runFailovers() {
	s.rounds(8, func() {
		s.load.busy.Store(true)
		leader := s.Leader()
		s.isolate(leader) // the next write of the others follows an election
		s.delayWriteUpTo(s.Others(leader)[s.rng.IntN(2)], 120*time.Millisecond)
		s.crash(leader)
		time.Sleep(1500 * time.Millisecond) // beyond the election
		s.load.busy.Store(false)
	})
}

// burst injects up to five short faults at the same time.
func (s *simulation) burst() {
	for range 1 + s.rng.IntN(5) {
		step := s.pickStep(shortFaults)
		step(s, s.randomMember())
	}
}

// healLater heals one link after a random time.
func (s *simulation) healLater(a, b string) time.Duration {
	d := simnet.LogUniform(s.rng, 200*time.Millisecond, 8*time.Second).Round(time.Millisecond)
	time.AfterFunc(d, func() { s.HealLink(a, b) })
	return d
}

// partitionBriefly separates a node and any of the others from the rest. The
// links heal one by one, and then half of them deliver what they have held.
func (s *simulation) partitionBriefly(n *chattest.Node) {
	groups := s.randomGroups(n, nil)
	for _, a := range groups[0] {
		for _, b := range groups[1] {
			s.Cut(a, b)
			d := s.healLater(a, b)
			s.log("separate %s from %s for %v", a, b, d)
			if s.rng.IntN(2) == 0 {
				s.Reset(a, b)
			}
		}
	}
}

// refuseBriefly is a firewall that resets and refuses the connections of most
// nodes to n. If n leads, they falsely take it for gone. In half of the cases,
// n cannot reach them either, and so leads beside its successor.
func (s *simulation) refuseBriefly(n *chattest.Node) {
	d := simnet.LogUniform(s.rng, 50*time.Millisecond, 4*time.Second).Round(time.Millisecond)
	isMutual := s.rng.IntN(2) == 0
	for _, o := range s.Others(n) {
		if s.rng.IntN(5) == 0 {
			continue
		}

		s.log("refuse the connections of %s to %s for %v, mutual: %v", o.Name, n.Name, d, isMutual)
		s.refusedUntil.Store([2]string{o.Addr, n.Addr}, time.Now().Add(d))
		if isMutual {
			s.refusedUntil.Store([2]string{n.Addr, o.Addr}, time.Now().Add(d))
		}
		s.Reset(n.Name, o.Name)
	}
}

// addFirewall makes a node subject to refuseBriefly.
func (s *simulation) addFirewall(o *chat.Options) {
	from := o.Advertise
	dial := o.Dial
	o.Dial = func(ctx context.Context, to string) (net.Conn, error) {
		if end, ok := s.refusedUntil.Load([2]string{from, to}); ok && time.Now().Before(end.(time.Time)) {
			return nil, syscall.ECONNREFUSED
		}
		return dial(ctx, to)
	}
}

// holdResponses lets another node execute the requests of n, and delivers the
// responses late.
func (s *simulation) holdResponses(n *chattest.Node) {
	if other := s.randomMember(); other != n {
		s.CutOneWay(other.Name, n.Name)
		d := s.healLater(other.Name, n.Name)
		s.log("hold what %s sends to %s for %v", other.Name, n.Name, d)
	}
}

// delayWrite makes one write to the log of a node slow.
func (s *simulation) delayWrite(n *chattest.Node) {
	s.delayWriteUpTo(n, 4*time.Second)
}

func (s *simulation) delayWriteUpTo(n *chattest.Node, longest time.Duration) {
	d := simnet.LogUniform(s.rng, 50*time.Millisecond, longest).Round(time.Millisecond)
	s.log("delay the next write of %s by %v", n.Name, d)
	n.Options.Test.Disk.SetWriteFault(func() error {
		time.Sleep(d)
		return nil
	})
}

// delayWrites makes one write of each node slow, and so that of a new leader.
func (s *simulation) delayWrites(*chattest.Node) {
	for _, n := range s.members {
		s.delayWrite(n)
	}
}

var errDisk = errors.New("input/output error")

// failWrite makes a node fail at its next write to the log. If it leads, its
// followers may have the entry.
func (s *simulation) failWrite(n *chattest.Node) {
	if n.Node != nil {
		s.log("fail the next write of %s", n.Name)
		n.Options.Test.Disk.SetWriteFault(func() error { return errDisk })
	}
}

// crash kills a node just after it was cut off, so that a leader keeps entries
// that no other node has.
func (s *simulation) crash(n *chattest.Node) {
	s.isolate(n)
	s.reset(n)
	s.sleep(250 * time.Millisecond)
	s.kill(n)
	for _, other := range s.Others(n) {
		s.HealLink(n.Name, other.Name)
	}
}

// killFailed ends the nodes that have stopped, as a supervisor would. Only
// failWrite may stop a node.
func (s *simulation) killFailed() {
	for _, n := range s.Nodes {
		if n.Node == nil || !wait.IsClosed(n.Done()) {
			continue
		}
		if !errors.Is(n.Err(), errDisk) {
			s.history.recordViolation("%s has failed: %v", n.Name, n.Err())
		}
		s.kill(n)
	}
}
