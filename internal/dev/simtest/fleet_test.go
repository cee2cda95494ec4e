//go:build heavy || full || race

package simtest

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"example.com/chat"
	"example.com/chat/internal/dev/must"
	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/chattest"
)

const (
	// maxFleet limits the time that a schedule takes.
	maxFleet = 7

	// handoverWithin limits a Drain while no node fails, and discoveredWithin the
	// time until a Go client knows a new node.
	handoverWithin   = 3 * time.Second
	discoveredWithin = 15 * time.Second
)

var zones = []string{"east", "west", "north"}

// platformSteps are what a platform does to a stable cluster, with their
// weights. At least three nodes stay.
var platformSteps = []weightedStep{
	{3, (*simulation).shrink},
	{2, (*simulation).surge},
	{2, (*simulation).deployBlueGreen},
	{1, (*simulation).restartInTurn},
	{1, (*simulation).restartAll},
	{2, (*simulation).loseZone},
}

// runFleets lets a platform add and stop nodes, and nobody runs a command. A
// user with an ordinary client must notice nothing but short pauses.
func (s *simulation) runFleets() {
	s.user = newUser(s)
	defer s.user.stop()

	s.scaleTo(3 + s.rng.IntN(maxFleet-2))
	s.settle()
	s.rounds(1+s.rng.IntN(2), func() { s.takeStep(platformSteps) })
	if s.platform.IntN(4) == 0 {
		s.rounds(1, s.replaceAroundUser)
	}
}

// setZone puts a new node of a platform into a zone. Most nodes go round the
// zones, as a scheduler would do it.
func (s *simulation) setZone(o *chat.Options) {
	if !s.isUnattended {
		return
	}
	s.zoned++
	o.Zone = zones[s.zoned%len(zones)]
	if s.rng.IntN(3) == 0 {
		o.Zone = zones[s.rng.IntN(len(zones))]
	}
}

// wrongSpread returns a text if the members allow fewer voters in the largest
// zone, and otherwise "".
func (s *simulation) wrongSpread(leader cluster.Status) string {
	if !s.isUnattended {
		return ""
	}

	largest := 0
	for _, zone := range zones {
		largest = max(largest, count(leader.Servers, func(v cluster.Server) bool {
			return v.Role == cluster.Voter && v.Zone == zone
		}))
	}
	seats := 0
	for _, zone := range zones {
		seats += min(len(s.inZone(zone)), largest-1)
	}

	if seats < leader.Voters {
		return ""
	}
	return "the voters are not spread over the zones: " + describeServers(leader)
}

func (s *simulation) inZone(zone string) []*chattest.Node {
	return slices.DeleteFunc(slices.Clone(s.members), func(n *chattest.Node) bool { return n.Options.Zone != zone })
}

func count[T any](all []T, matches func(T) bool) int {
	return len(all) - len(slices.DeleteFunc(slices.Clone(all), matches))
}

// scaleTo starts new nodes together, and waits only until they are ready.
func (s *simulation) scaleTo(size int) {
	first := len(s.members)
	s.startUpTo(size)
	s.awaitReady()
	for _, n := range s.members[first:] {
		s.joined[n] = time.Now()
	}
}

func (s *simulation) startUpTo(size int) {
	for len(s.members) < size {
		n := s.add(fmt.Sprintf("n%d", len(s.Nodes)+1), false)
		s.log("%s joins in %s", n.Name, n.Options.Zone)
		s.members = append(s.members, n)
		s.slowDownCopy(n)
	}
}

// awaitReady waits until the members that run pass a readiness probe.
func (s *simulation) awaitReady() {
	limit := availableWithin
	if s.slowNet != nil {
		limit = copiedWithin
	}

	isStarting := func(n *chattest.Node) bool { return n.Node != nil && !n.Status().Ready }
	for begin := time.Now(); slices.ContainsFunc(s.members, isStarting); time.Sleep(50 * time.Millisecond) {
		if time.Since(begin) > limit {
			s.history.recordViolation("the nodes are not ready after %v\n%s", limit, s.Cluster)
			return
		}
	}
}

func (s *simulation) shuffledMembers() []*chattest.Node {
	nodes := slices.Clone(s.members)
	s.rng.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	return nodes
}

// shrink deletes some nodes.
func (s *simulation) shrink(*chattest.Node) {
	s.scaleTo(4)
	surplus := 1 + s.rng.IntN(len(s.members)-3)
	s.deleteNodes(s.shuffledMembers()[:surplus])
}

// surge replaces three nodes, one after the other, by nodes with new names.
func (s *simulation) surge(*chattest.Node) {
	for _, old := range s.shuffledMembers()[:3] {
		s.scaleTo(len(s.members) + 1)
		s.deleteNodes([]*chattest.Node{old})
	}
}

// deployBlueGreen starts three new nodes, and deletes all old ones.
func (s *simulation) deployBlueGreen(*chattest.Node) {
	old := s.shuffledMembers()
	s.scaleTo(len(old) + 3)
	s.deleteNodes(old)
}

// replaceAroundUser replaces all nodes but that of the user, which then crashes.
// Only its own requests have told the user's client of the new nodes.
func (s *simulation) replaceAroundUser() {
	old := s.shuffledMembers()
	s.scaleTo(len(old) + 3)
	time.Sleep(discoveredWithin)

	own := s.user.client.Endpoints()[0]
	at := max(slices.IndexFunc(old, func(n *chattest.Node) bool { return n.Addr == own }), 0)
	last := old[at]
	s.deleteNodes(slices.Delete(old, at, at+1))

	s.log("%s vanishes", last.Name)
	s.routeService([]*chattest.Node{last})
	s.vanish(last)
	time.Sleep(maxPause + time.Second)
}

// restartInTurn is a rolling update.
func (s *simulation) restartInTurn(*chattest.Node) {
	for _, n := range s.shuffledMembers() {
		s.stop([]*chattest.Node{n}, 0, nil)
		s.sleep(2 * time.Second)
		s.start([]*chattest.Node{n})
		s.awaitReady()
	}
}

// restartAll stops all nodes, and starts them in another order.
func (s *simulation) restartAll(*chattest.Node) {
	s.user.pause()
	defer s.user.resume()

	s.stop(s.shuffledMembers(), s.randomSpread(), nil)
	for _, n := range s.shuffledMembers() {
		s.start([]*chattest.Node{n})
		s.sleep(2 * time.Second)
	}
	s.awaitReady()
}

// loseZone freezes the zone of a node, if the leader's status says that the
// cluster survives that. The user's client prefers the nodes of this zone. The
// zone returns before or after its voters have lost their votes.
func (s *simulation) loseZone(member *chattest.Node) {
	zone := member.Options.Zone
	leader := s.leader()
	if leader == nil || slices.Contains(leader.Status().CriticalZones(), zone) {
		return
	}

	s.log("%s is lost", zone)
	s.routeService(s.inZone(zone))
	for _, n := range s.inZone(zone) {
		must.Do(s.user.client.Prefer(n.Addr))
		s.vanish(n)
	}
	time.Sleep([]time.Duration{8 * time.Second, 35 * time.Second}[s.rng.IntN(2)])
}

// routeService makes serviceAddr lead nowhere, unless all members that the user's
// client must know by now are among the failing nodes.
func (s *simulation) routeService(failing []*chattest.Node) {
	others := slices.DeleteFunc(slices.Clone(s.members), func(n *chattest.Node) bool { return slices.Contains(failing, n) })
	isKnown := func(n *chattest.Node) bool { return time.Since(s.joined[n]) >= discoveredWithin }
	if slices.ContainsFunc(others, isKnown) {
		s.user.service.Store(nil)
	} else {
		s.user.service.Store(&others[0].Addr)
	}
}

// vanish drops all packets to a node's machine.
func (s *simulation) vanish(n *chattest.Node) {
	s.Isolate(n)
	s.Cut(userHost, n.Name)
}

// randomSpread returns the time within which a platform begins some stops.
func (s *simulation) randomSpread() time.Duration {
	return []time.Duration{0, time.Second, 5 * time.Second}[s.rng.IntN(3)]
}

// deleteNodes stops nodes for good. In a third of all cases, any member is killed
// in the middle of the handover. Otherwise the deleted nodes have no votes.
func (s *simulation) deleteNodes(nodes []*chattest.Node) {
	var victim *chattest.Node
	if s.rng.IntN(3) == 0 {
		victim = s.randomMember()
		time.Sleep(time.Duration(s.platform.IntN(2)) * discoveredWithin)
		s.routeService(append([]*chattest.Node{victim}, nodes...))
	}
	if longest := s.stop(nodes, s.randomSpread(), victim); victim == nil && longest > handoverWithin {
		s.history.recordViolation("a Drain has taken %v", longest)
	}

	s.members = slices.DeleteFunc(s.members, func(n *chattest.Node) bool { return slices.Contains(nodes, n) })
	for _, n := range nodes {
		s.retired[n] = true
		if s.rng.IntN(2) == 0 {
			s.vanish(n)
		}
	}

	leader := s.leader()
	switch {
	case victim != nil:
		s.settle()
	case leader == nil:
		s.history.recordViolation("there is no leader after the stops\n%s", s.Cluster)
	default:
		s.checkHandover(leader.Status(), nodes)
	}
}

// checkHandover expects that nodes which have stopped are not voters.
func (s *simulation) checkHandover(leader cluster.Status, stopped []*chattest.Node) {
	for _, v := range leader.Servers {
		if v.Role == cluster.Voter && slices.Contains(nodeIDs(stopped), v.ID) {
			s.history.recordViolation("%s has taken its vote with it: %s", v.ID, describeServers(leader))
		}
	}
}

// stop shuts nodes down, each at a random time within spread, and returns the
// longest time of a Drain. victim may be nil, and is otherwise killed meanwhile.
func (s *simulation) stop(nodes []*chattest.Node, spread time.Duration, victim *chattest.Node) time.Duration {
	grace := []time.Duration{5 * time.Second, 10 * time.Second}[s.platform.IntN(2)]
	s.log("stop %v within %v, with a grace period of %v", nodeIDs(nodes), spread, grace)

	var stops sync.WaitGroup
	drains := make([]time.Duration, len(nodes))
	for i, n := range nodes {
		node := n.Node
		delay := time.Duration(s.rng.Float64() * float64(spread))
		hasOpenRequest := s.rng.IntN(3) == 0
		stops.Go(func() {
			time.Sleep(delay)
			drains[i] = terminate(node, n.Options, grace, hasOpenRequest)
			s.load.close(n)
		})
	}

	if victim != nil {
		s.sleep(spread + 2*time.Second)
		s.interrupt(victim, slices.Contains(nodes, victim))
	}
	stops.Wait()

	for _, n := range nodes {
		n.Kill() // ends its gRPC server
	}
	if victim != nil {
		s.kill(victim)
	}
	s.log("stopped %v, drained in %v", nodeIDs(nodes), drains)
	return slices.Max(drains)
}

// terminate is an application that gets SIGTERM, and SIGKILL after the grace
// period. An open request keeps it from reaching Close. The result is the time
// of its Drain.
func terminate(node *chat.Node, o chat.Options, grace time.Duration, hasOpenRequest bool) (drain time.Duration) {
	untilKill, cancel := context.WithTimeout(context.Background(), grace)
	defer cancel()

	start := time.Now()
	_ = node.Drain(untilKill) // fails if the node is killed
	drain = time.Since(start)
	if hasOpenRequest {
		<-untilKill.Done()
	}

	o.Test.Crash.Store(untilKill.Err() != nil) // Close then skips all steps
	_ = node.Close()                           // fails if the node is killed
	return drain
}

// interrupt ends the process of a node, lets its machine vanish, or makes the
// others falsely take it for gone. A node that is stopping is not killed, because
// Kill would wait for its Close.
func (s *simulation) interrupt(n *chattest.Node, isStopping bool) {
	switch way := s.rng.IntN(3); {
	case way == 0:
		s.refuseBriefly(n)
	case way == 1 || isStopping:
		s.log("%s vanishes", n.Name)
		s.vanish(n)
	default:
		s.kill(n)
	}
}
