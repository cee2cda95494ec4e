//go:build heavy || full || race

package simtest

import (
	"context"
	"sync"
	"time"

	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/simnet"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// ordinaryFaults are the faults of an ordinary day. None of them needs an
// operator.
var ordinaryFaults = []weightedStep{
	{3, (*simulation).sleepMachines},
	{2, (*simulation).stallDisk},
	{1, (*simulation).stallAllDisks},
	{2, (*simulation).kill},
	{1, (*simulation).partitionBriefly},
}

// runRecoveries lets machines sleep, stall and crash. A node that starts must
// not show the past, and each node must work afterwards, with the right time.
func (s *simulation) runRecoveries() {
	past := s.makePast()
	for range 2 + s.rng.IntN(3) {
		s.takeStep(ordinaryFaults)
		for _, n := range s.members {
			if n.Node == nil && s.rng.IntN(4) > 0 {
				s.start([]*chattest.Node{n})
				s.checkPast(n, past)
			}
		}
	}

	s.settle()
	for _, n := range s.members {
		if !s.history.violated() {
			s.checkTime(n)
		}
	}
}

func (s *simulation) wallClock() time.Time { return time.Now().Add(time.Duration(s.slept.Load())) }

// sleepMachines suspends all machines. Their monotonic clocks stand still, so
// the nodes see only a jump of the wall clock.
func (s *simulation) sleepMachines(*chattest.Node) {
	d := simnet.LogUniform(s.rng, time.Minute, 72*time.Hour).Round(time.Second)
	s.log("sleep for %v", d)
	s.slept.Add(int64(d))
}

func (s *simulation) stallDisk(n *chattest.Node) { s.stallDisks(n) }

func (s *simulation) stallAllDisks(*chattest.Node) { s.stallDisks(s.members...) }

// stallDisks makes the next write of nodes take longer than DiskTimeout. The
// next step may begin during the stall.
func (s *simulation) stallDisks(nodes ...*chattest.Node) {
	for _, n := range nodes {
		s.endStall(n)
		d := simnet.LogUniform(s.rng, 12*time.Second, 30*time.Second).Round(time.Millisecond)
		s.log("stall the disk of %s for %v", n.Name, d)

		stall, end := context.WithCancel(s.t.Context())
		s.stalls[n] = end
		n.Options.Test.Disk.SetWriteFault(func() error {
			wait.Sleep(stall, d)
			return nil
		})
	}

	time.Sleep(10 * time.Second)
	s.sleep(10 * time.Second)
}

func (s *simulation) endStall(n *chattest.Node) {
	if end := s.stalls[n]; end != nil {
		end()
	}
}

// past is what the last flush of each node has, but the cluster no longer.
type past struct {
	endedToken, validToken string
	deleted                client.Receipt
}

// makePast deletes a message and ends a session, after a deployment has flushed
// both to the disk of each node.
func (s *simulation) makePast() past {
	ctx := s.t.Context()
	phone := s.Client("bob")
	defer phone.Close()
	laptop := s.Dial()
	defer laptop.Close()
	must.Get(laptop.Login(ctx, "bob", chattest.Password))
	p := past{endedToken: phone.Token(), validToken: laptop.Token()}
	p.deleted = must.Get(phone.Send(ctx, client.ToUser("bob"), client.Draft{Text: "my PIN is 4711"}))

	for _, n := range s.members {
		must.Do(n.Ready(ctx))
		s.load.close(n)
		n.Stop()
		s.start(s.members)
	}

	must.Do(phone.Delete(ctx, p.deleted.RoomID, p.deleted.Seq))
	must.Do(phone.Logout(ctx))
	for _, n := range s.members {
		must.Do(n.Ready(ctx))
	}
	return p
}

// checkPast calls a node as soon as it listens, as reloaded pages do. The node
// may reject these calls.
func (s *simulation) checkPast(n *chattest.Node, p past) {
	ctx, cancel := context.WithTimeout(client.WithConsistency(s.t.Context(), client.Local), 2*time.Second)
	defer cancel()

	var pages sync.WaitGroup
	defer pages.Wait()
	check := func(token, fault string, occurs func(*client.Client) bool) {
		pages.Go(func() {
			page := must.Get(client.New([]string{n.Addr},
				client.WithDialer(s.Dialer("page")), client.WithToken(token), client.WithoutDiscovery()))
			defer page.Close()
			if occurs(page) {
				s.history.recordViolation("%s %s after its restart", n.Name, fault)
			}
		})
	}

	check(p.endedToken, "accepts an ended session", func(page *client.Client) bool {
		_, err := page.Messages(ctx, p.deleted.RoomID, p.deleted.Seq)
		return err == nil
	})
	check(p.validToken, "shows a deleted text", func(page *client.Client) bool {
		messages, _ := page.Messages(ctx, p.deleted.RoomID, p.deleted.Seq)
		return len(messages) > 0 && messages[0].Text != ""
	})
	check(p.validToken, "delivers an old event", func(page *client.Client) bool {
		events, err := page.Subscribe(ctx, client.SubscribeOptions{})
		for err == nil {
			var e client.Event
			if e, err = events.Next(ctx); err == nil && e.Kind == client.MessageChanged {
				return true
			}
		}
		return false
	})
}

// checkTime sends a message through a node, which must give it the right time.
func (s *simulation) checkTime(n *chattest.Node) {
	draft := client.Draft{Text: "the time at " + n.Name}
	sent, err := s.load.session(n).client.Load().Send(s.t.Context(), client.ToUser(account), draft)
	switch {
	case err != nil:
		s.history.recordViolation("%s rejects a message: %v", n.Name, err)
	case s.wallClock().Sub(sent.Time).Abs() > 30*time.Second:
		s.history.recordViolation("a message at %s has the time %v, want %v", n.Name, sent.Time, s.wallClock())
	}
}
