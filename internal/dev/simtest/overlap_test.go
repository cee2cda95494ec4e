//go:build heavy || full || race

package simtest

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"time"

	"example.com/chat/rpc/chattest"
)

// maxOverlapNodes limits the time that a schedule takes.
const maxOverlapNodes = 8

// overlap is the state of runOverlaps. Its events do not wait for each other:
// each of them is a chain of steps, between which other steps can run.
type overlap struct {
	*simulation
	isSilent  bool // a host without a node drops packets, and does not refuse them
	isRotated bool // each start continues the rotation of the secret

	pending int // steps that have not run yet
	endless int // how many of them belong to a restart loop: 0 or 1

	hostNames []string                  // all hosts, in the order of their first use
	occupants map[string]*chattest.Node // by host; none if the node is down
	isolated  map[*chattest.Node]int    // number of events that isolate a node
	isBusy    map[*chattest.Node]bool   // an event has stopped the node
}

// outage is how a node stops and returns.
type outage struct {
	isGraceful bool
	downFor    time.Duration
	address    addressChoice
	disk       diskFate
}

type addressChoice int

const (
	sameAddress   addressChoice = iota
	newAddress                  // no node has had it
	reusedAddress               // another node has had it; two such nodes often swap
)

type diskFate int

const (
	keptDisk diskFate = iota
	emptyDisk
	deletedNode // the node does not return
)

// runOverlaps begins two to four events within seconds. The cluster must recover
// while the old addresses stay silent, and in some seeds without clients, or
// while one node stays faulty.
func (s *simulation) runOverlaps() {
	s.addSpareNodes()
	o := &overlap{
		simulation: s,
		isSilent:   s.rng.IntN(3) > 0,
		isRotated:  s.rng.IntN(4) == 0,
		occupants:  map[string]*chattest.Node{},
		isolated:   map[*chattest.Node]int{},
		isBusy:     map[*chattest.Node]bool{},
	}
	for _, n := range s.members {
		o.occupy(n)
	}

	isIdle := s.rng.IntN(3) == 0
	s.log("silent addresses: %v, rotation of the secret: %v, no clients: %v", o.isSilent, o.isRotated, isIdle)
	if isIdle {
		s.load.pause()
	}
	if s.rng.IntN(3) == 0 {
		o.makeFaulty(s.randomMember())
	}

	events := o.events()
	for range 2 + s.rng.IntN(3) {
		event := s.pickStep(events)
		o.after(o.randomDelay(), func() { event(s, s.randomMember()) })
	}
	o.finishEvents()

	s.awaitStable()
	if isIdle {
		s.load.resume()
		s.awaitStable()
	}

	s.faulty = nil
	o.endless = 0
	o.finishEvents()
	s.settle()
}

// addSpareNodes grows the cluster to a random size. None, about half or all of
// the new nodes are read replicas.
func (s *simulation) addSpareNodes() {
	size := pick(s, 3, 4, 5, 7, maxOverlapNodes)
	replicaPercent := pick(s, 0, 50, 100, 100)
	for len(s.members) < size {
		n := s.add(fmt.Sprintf("n%d", len(s.Nodes)+1), 25*s.rng.IntN(4) < replicaPercent)
		s.log("%s joins, as a read replica: %v", n.Name, n.Options.ReadReplica)
		s.members = append(s.members, n)
	}
	s.settle()
}

func pick[T any](s *simulation, choices ...T) T { return choices[s.rng.IntN(len(choices))] }

// events returns the events with their weights.
func (o *overlap) events() []weightedStep {
	return []weightedStep{
		{6, func(_ *simulation, n *chattest.Node) { o.restartTogether(n) }},
		{2, func(*simulation, *chattest.Node) { o.restartTogether(o.shuffledMembers()[:2]...) }},
		{3, func(*simulation, *chattest.Node) { o.restartTogether(o.newestMembers()...) }},
		{2, func(*simulation, *chattest.Node) { o.restartTogether(o.members...) }},
		{1, func(*simulation, *chattest.Node) { o.addNode() }},
		{1, func(_ *simulation, n *chattest.Node) { o.isolateBriefly(n) }},
		{1, func(_ *simulation, n *chattest.Node) { o.transferTo(n) }},
	}
}

// newestMembers returns the members after the first three, or else the last one.
// They include all read replicas.
func (o *overlap) newestMembers() []*chattest.Node { return o.members[min(3, len(o.members)-1):] }

// randomDelay returns up to 15 seconds, and often much less.
func (o *overlap) randomDelay() time.Duration {
	longest := pick(o.simulation, 20*time.Millisecond, time.Second, 5*time.Second, 15*time.Second)
	return time.Duration(o.rng.Int64N(int64(longest)))
}

func (o *overlap) randomOutage() outage {
	return outage{
		isGraceful: o.rng.IntN(3) == 0,
		downFor:    o.randomDelay(),
		address:    pick(o.simulation, sameAddress, newAddress, newAddress, reusedAddress),
		disk:       pick(o.simulation, keptDisk, keptDisk, keptDisk, emptyDisk, emptyDisk, emptyDisk, deletedNode),
	}
}

// after is afterWait for a fixed time.
func (o *overlap) after(d time.Duration, step func()) { o.afterWait(func() { time.Sleep(d) }, step) }

// afterWait calls wait in the background. The goroutine of the test then takes
// the step, because only that goroutine may change the cluster.
func (o *overlap) afterWait(wait, step func()) {
	o.pending++
	go func() {
		wait()
		o.due <- func() {
			o.pending--
			step()
		}
	}()
}

// finishEvents takes steps until at most the restart loop of a node is left.
func (o *overlap) finishEvents() {
	for o.pending > o.endless {
		step := <-o.due
		step()
	}
}

// restartTogether gives nodes the same outage, at nearly the same time. It skips
// the nodes of other outages.
func (o *overlap) restartTogether(nodes ...*chattest.Node) {
	out := o.randomOutage()
	spread := pick(o.simulation, time.Millisecond, time.Second, 5*time.Second)
	out.downFor += spread // so that the outages overlap

	for _, n := range nodes {
		if o.isBusy[n] {
			continue
		}
		o.isBusy[n] = true
		o.after(time.Duration(o.rng.Int64N(int64(spread))), func() {
			o.takeDown(n, out, func() { o.endOutage(n, out) })
		})
	}
}

// takeDown stops a node, and calls next when the node has been down long enough.
func (o *overlap) takeDown(n *chattest.Node, out outage, next func()) {
	o.interruptions[n]++
	powerOff := func() {
		delete(o.occupants, n.Name)
		o.updateLinks(n.Name)

		addr := n.Addr
		if o.isSilent {
			n.Addr = "" // so that Kill resets no connection
		}
		o.kill(n)
		n.Addr = addr
		o.after(out.downFor, next)
	}

	if !out.isGraceful {
		powerOff()
		return
	}
	o.log("stop %s", n.Name)
	node, options := n.Node, n.Options
	o.afterWait(func() { terminate(node, options, 10*time.Second, false) }, powerOff)
}

// endOutage starts or deletes a node. It keeps a disk that the cluster needs.
func (o *overlap) endOutage(n *chattest.Node, out outage) {
	switch {
	case out.disk == keptDisk || !o.mayLose(n, out.downFor):
	case out.disk == emptyDisk:
		o.giveEmptyDisk(n)
	default:
		o.deleteNode(n)
		return
	}
	o.startAt(n, out.address)
	o.isBusy[n] = false
}

// noticedAfter is how long the leader may take to notice that a server is down.
const noticedAfter = 5 * time.Second

// mayLose reports whether the cluster can do without a node that has been down
// for some time. It survives one loss even without a leader. A second loss must
// be known to the leader, which could otherwise just be reducing the voters to
// three that include both nodes.
func (o *overlap) mayLose(n *chattest.Node, downFor time.Duration) bool {
	switch {
	case n.Options.ReadReplica:
		return true
	case o.lost == 0:
		o.lost++
		return true
	default:
		return downFor >= noticedAfter && o.mayLoseDisk()
	}
}

// deleteNode leaves the removal of a stopped node to correctServers.
func (o *overlap) deleteNode(n *chattest.Node) {
	o.log("delete %s", n.Name)
	o.retire(n)
	o.members = slices.DeleteFunc(slices.Clone(o.members), func(m *chattest.Node) bool { return m == n })
}

// startAt starts a stopped node. It gets a new address if the chosen one is not
// available.
func (o *overlap) startAt(n *chattest.Node, address addressChoice) {
	vacant := slices.IndexFunc(o.hostNames, func(host string) bool { return host != n.Name && o.occupants[host] == nil })
	switch {
	case address == sameAddress && o.occupants[n.Name] == nil:
	case address == reusedAddress && vacant >= 0:
		o.moveTo(n, o.hostNames[vacant])
	default:
		o.giveNewAddress(n)
	}

	if o.isRotated {
		o.rotateSecret(n)
	}
	o.occupy(n)
	o.start([]*chattest.Node{n})
}

var newSecret = bytes.Repeat([]byte("n"), 32)

// rotateSecret gives a stopped node the new secret. The node forgets the old
// secret once all members have the new one.
func (o *overlap) rotateSecret(n *chattest.Node) {
	lacksSecret := func(m *chattest.Node) bool { return !bytes.Equal(m.Options.ClusterSecret, newSecret) }
	switch {
	case lacksSecret(n):
		n.Options.ClusterSecret, n.Options.OldClusterSecret = newSecret, n.Options.ClusterSecret
	case !slices.ContainsFunc(o.members, lacksSecret):
		n.Options.OldClusterSecret = nil
	}
}

// addNode adds a node with a new ID, at a new or a reused address.
func (o *overlap) addNode() {
	if len(o.members) == maxOverlapNodes {
		return
	}
	n := o.add(fmt.Sprintf("n%d", len(o.Nodes)+1), false)
	o.log("%s joins", n.Name)
	o.kill(n) // it has not reached another node yet
	o.members = append(o.members, n)
	o.startAt(n, pick(o.simulation, sameAddress, reusedAddress))
}

func (o *overlap) isolateBriefly(n *chattest.Node) {
	d := 2 * o.randomDelay()
	o.log("isolate %s for %v", n.Name, d)
	o.interruptions[n]++
	o.isolated[n]++
	o.updateLinks(n.Name)

	o.after(d, func() {
		o.isolated[n]--
		o.updateLinks(n.Name)
	})
}

func (o *overlap) transferTo(n *chattest.Node) {
	if n.Node == nil {
		return
	}
	operator, id := n.Admin(), n.Options.NodeID
	var err error
	transfer := func() {
		ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
		defer cancel()
		err = operator.TransferLeadership(ctx, id)
	}
	o.afterWait(transfer, func() { o.log("transferred the leadership to %s: %v", id, err) })
}

// makeFaulty gives a node a fault that lasts until the others have recovered.
func (o *overlap) makeFaulty(n *chattest.Node) {
	o.faulty = []*chattest.Node{n}
	o.interruptions[n]++
	if !n.Options.ReadReplica {
		o.lost++
	}

	switch o.rng.IntN(5) {
	case 0:
		o.log("%s stays isolated", n.Name)
		o.isolated[n]++
	case 1:
		other := pick(o.simulation, o.Others(n)...)
		o.log("%s stays separated from %s", n.Name, other.Name)
		o.faulty = append(o.faulty, other) // either of them may lead
		o.interruptions[other]++
	default:
		o.log("%s restarts in a loop", n.Name)
		out := o.randomOutage()
		out.downFor = 3 * time.Second // a leader that returns earlier may win each election
		o.endless = 1
		o.isBusy[n] = true
		o.restartInLoop(n, out, pick(o.simulation, 2*time.Second, 5*time.Second, 12*time.Second))
	}
	o.updateLinks(n.Name)
}

// restartInLoop repeats an outage until runOverlaps ends the loop.
func (o *overlap) restartInLoop(n *chattest.Node, out outage, upFor time.Duration) {
	if o.endless == 0 {
		return
	}
	o.takeDown(n, out, func() {
		if out.disk == emptyDisk {
			o.giveEmptyDisk(n)
		}
		o.startAt(n, out.address)
		o.after(upFor, func() { o.restartInLoop(n, out, upFor) })
	})
}

// occupy notes that a node runs on its host.
func (o *overlap) occupy(n *chattest.Node) {
	if !slices.Contains(o.hostNames, n.Name) {
		o.hostNames = append(o.hostNames, n.Name)
	}
	o.occupants[n.Name] = n
	o.updateLinks(n.Name)
}

// updateLinks cuts and heals the links of a host after a change.
func (o *overlap) updateLinks(host string) {
	dropsAll := func(n *chattest.Node) bool { return (n == nil && o.isSilent) || o.isolated[n] > 0 }
	for _, other := range o.hostNames {
		a, b := o.occupants[host], o.occupants[other]
		switch {
		case other == host:
		case dropsAll(a) || dropsAll(b):
			o.Cut(host, other)
		case slices.Contains(o.faulty, a) && slices.Contains(o.faulty, b):
			o.Cut(host, other)
		default:
			o.HealLink(host, other)
		}
	}
}
