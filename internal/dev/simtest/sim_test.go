//go:build heavy || full || race

// Package simtest runs clusters of whole nodes through random schedules, in
// fake time. The network fails, disks stall and fail, machines sleep or
// crash, and operators add, remove and replace nodes, change their addresses
// and lose their disks. A platform adds and stops nodes without any operator.
// Such events also overlap, and one node may stay faulty. Meanwhile clients use
// all nodes, and all nodes together must have one history.
// Package rafttest runs many more schedules on raft alone.
//
// A schedule follows from its seed, except for the order in which Go runs
// goroutines. This repeats one of them, with its steps:
//
//	CHAT_RANDOM_SEED=17 go test -tags heavy ./internal/dev/simtest -v \
//		-run 'TestSimulation/faults'
package simtest

import (
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"

	"example.com/chat"
	"example.com/chat/fsm/bucket/buckettest"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/internal/dev/simnet"
	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/chattest"
)

// simulation is one run of a schedule.
type simulation struct {
	*chattest.Cluster
	t        *testing.T
	rng      *rand.Rand
	history  *history
	load     *load
	steps    []string           // for people
	bucket   *buckettest.Memory // nil without a continuous backup
	logBytes uint64             // see testknobs.Knobs

	slept  atomic.Int64              // nanoseconds that the wall clocks are ahead of the fake time
	stalls map[*chattest.Node]func() // each ends the stall of a disk

	refusedUntil sync.Map // times by two addresses; see refuseBriefly

	// one for each node ID: the nodes that the operator wants in the cluster
	members []*chattest.Node
	// nodes that the operator has removed; true if the cluster has confirmed
	// that
	removed map[*chattest.Node]bool
	retired map[*chattest.Node]bool // nodes that never start again
	// voters that have lost their disk or were replaced since the cluster was
	// stable
	lost  int
	hosts int // hosts that nodes have moved to

	// These fields are for runFleets.
	isUnattended bool // no operator runs a command
	zoned        int  // nodes that have received a zone
	user         *user
	platform     *rand.Rand                   // for later additions, so that the regressions keep their schedules
	joined       map[*chattest.Node]time.Time // when a node was first ready; zero for the first nodes
	slowNet      *simnet.Net                  // nil unless copies are slow

	// These fields are for runOverlaps.
	due           chan func()            // steps whose time has come
	faulty        []*chattest.Node       // members without which the others must recover
	interruptions map[*chattest.Node]int // how often a node was stopped or isolated
}

// singleNode stands for one node that no other node joins.
const singleNode = 0

// schedules are what TestSimulation runs. Each of those after the first seven
// repeats one situation that was dangerous once, or adds a bucket.
var schedules = []struct {
	name string
	// number of nodes that form the cluster, in rotation; two others join one
	// that has formed it alone
	bootstrapNodes []int
	run            func(*simulation)
}{
	{"bursts", []int{3, 5}, (*simulation).runBursts},
	{"faults", []int{1, 3, 5}, (*simulation).runFaults},
	{"operators", []int{1, 3, 5}, (*simulation).runOperators},
	{"recoveries", []int{singleNode, 3, singleNode, 3, 5}, (*simulation).runRecoveries},
	{"fleets", []int{3}, (*simulation).runFleets},
	{"fleetsWithData", []int{3}, (*simulation).runFleetsWithData},
	{"overlaps", []int{3, 3, 3, 3, 5}, (*simulation).runOverlaps},
	{"failovers", []int{3}, (*simulation).runFailovers},
	{"duplicates", []int{3}, (*simulation).runDuplicates},
	{"replacements", []int{3}, (*simulation).runReplacements},
	{"bootstrapNodes", []int{1}, (*simulation).runBootstrapNodes},
	{"backups", []int{3}, (*simulation).runBackups},
}

// regressions has the seeds that have found a fault, by schedule.
var regressions = map[string][]uint64{
	"faults":         {965},
	"operators":      {270101000004, 880105092},
	"fleets":         {420741, 421094, 430128, 450188},
	"overlaps":       {1, 16},
	"bootstrapNodes": {1, 2},
}

// TestSimulation runs random schedules. At any time, no two nodes return
// different messages under one sequence number, no linearizable read is stale,
// and no living server is replaced. After the faults the cluster accepts
// messages again within a minute, and each server has every acknowledged message
// exactly once, in the same order.
func TestSimulation(t *testing.T) {
	for i, schedule := range schedules {
		seeds := randomized.Seeds{Count: defaultSeeds, Regressions: regressions[schedule.name], Parallel: true}
		if i > 6 {
			seeds.Count = 1
		}

		t.Run(schedule.name, func(t *testing.T) {
			randomized.Run(t, seeds, func(t *testing.T, seed uint64) {
				defer limitRealTime(t.Name()).Stop()
				bootstrapNodes := schedule.bootstrapNodes[seed%uint64(len(schedule.bootstrapNodes))]
				synctest.Test(t, func(t *testing.T) { simulate(t, seed, bootstrapNodes, schedule.name, schedule.run) })
			})
		})
	}
}

// firstMessages are sent before other nodes join the node that forms a cluster
// alone. They are more than the leader sends in one call, so that a new node
// first learns of a cluster without the others.
const firstMessages = 150

// simulate runs a schedule on a new cluster.
func simulate(t *testing.T, seed uint64, bootstrapNodes int, name string, schedule func(*simulation)) {
	s := &simulation{
		t:       t,
		rng:     rand.New(rand.NewPCG(seed, 0)),
		history: newHistory(),
		removed: map[*chattest.Node]bool{},
		retired: map[*chattest.Node]bool{},
		stalls:  map[*chattest.Node]func(){},
		joined:  map[*chattest.Node]time.Time{},

		isUnattended: strings.HasPrefix(name, "fleets"),
		platform:     rand.New(rand.NewPCG(seed, 1)),

		due:           make(chan func()),
		interruptions: map[*chattest.Node]int{},
	}
	s.load = newLoad(s.history, seed)
	if seed%4 < 2 {
		s.logBytes = 8 << 10 // a node that was away needs a snapshot
	}
	if name == "backups" || (name == "overlaps" && seed%3 == 0) {
		s.bucket = buckettest.NewMemory()
	}

	s.Cluster = chattest.New(t, max(bootstrapNodes, 1), chattest.WithServer(newServer), chattest.WithOptions(func(_ int, o *chat.Options) {
		s.configure(o)
		if bootstrapNodes <= 1 {
			o.Seeds = nil
		}
	}))
	defer s.load.stop()
	s.members = slices.Clone(s.Nodes)
	for _, n := range s.Nodes {
		s.load.open(n)
	}

	if bootstrapNodes == 1 {
		// not s.rng, because send uses a number of random values that depends
		// on the time
		r := rand.New(rand.NewPCG(seed, 0))
		for i := range firstMessages {
			s.load.send(r, fmt.Sprint("first ", i))
		}
		s.join(false)
		s.join(false)
	}

	s.load.start(3)
	s.settle()
	schedule(s)

	t.Logf("%d messages, %v\n%s", s.history.newest(), time.Since(s.history.start).Round(time.Second), strings.Join(s.steps, "\n"))
	for _, v := range s.history.violations {
		t.Error(v)
	}
}

// newServer limits the handshake of a connection. Kill waits for handshakes, by
// default for two minutes if their packets are dropped.
func newServer(*chat.Node) *grpc.Server { return grpc.NewServer(grpc.ConnectionTimeout(time.Second)) }

// configure completes the options of a new node.
func (s *simulation) configure(o *chat.Options) {
	s.setBackup(o)
	s.addFirewall(o)
	s.setZone(o)
	o.Test.LogBytes = s.logBytes
	o.Test.WallClock = s.wallClock
}

// runFaults disturbs the cluster in random ways.
func (s *simulation) runFaults() {
	s.rounds(2, func() {
		if s.rng.IntN(3) == 0 {
			s.duplicate(s.randomMember())
		}
		for range 2 + s.rng.IntN(4) {
			s.takeStep(disturbances)
		}
	})
}

// runOperators changes the servers of a cluster, some of which have failed.
func (s *simulation) runOperators() {
	s.rounds(2, func() {
		if s.rng.IntN(2) == 0 {
			s.failVoters()
		}
		for range 3 + s.rng.IntN(5) {
			s.takeStep(requests)
		}
	})
}

// runDuplicates starts second nodes with the ID of the leader.
func (s *simulation) runDuplicates() {
	s.rounds(2, func() { s.duplicate(s.Leader()) })
}

// runReplacements replaces nodes, which then return.
func (s *simulation) runReplacements() {
	s.rounds(2, func() { s.replace(s.randomMember()) })
}

// runBootstrapNodes empties the disk of the node that has formed the cluster
// alone, which then joins it.
func (s *simulation) runBootstrapNodes() {
	s.rounds(2, func() { s.loseDisk(s.members[0]) })
}

// rounds disturbs the cluster and then waits until it is stable, until there is
// a violation.
func (s *simulation) rounds(n int, disturb func()) {
	for range n {
		if s.history.violated() {
			return
		}
		disturb()
		s.settle()
	}
}

const (
	// stableWithin is how long a cluster without faults may take to become
	// stable, and equalWithin how long until all servers have applied the same
	// entries, without clients.
	stableWithin = time.Minute
	equalWithin  = time.Minute
	// availableWithin is how long a cluster without a minority of its voters
	// may reject messages. Clients pause for 12 s.
	availableWithin = 30 * time.Second
)

// settle ends all faults. The cluster must accept messages again, and all its
// servers must have all messages.
func (s *simulation) settle() {
	s.log("heal the network, start all nodes")
	s.Heal()
	s.refusedUntil.Clear()
	for _, n := range s.Nodes {
		n.Options.Test.Disk.SetWriteFault(nil)
		s.endStall(n)
	}
	synctest.Wait() // a write that has just failed stops its node
	s.killFailed()
	s.start(s.Nodes)

	s.awaitStable()
	if s.history.violated() {
		return
	}
	s.lost = 0

	s.load.pause()
	defer s.load.resume()
	for begin := time.Now(); !s.equal(); time.Sleep(10 * time.Millisecond) {
		if time.Since(begin) > equalWithin {
			s.history.recordViolation("the servers have not applied the same entries after %v\n%s", equalWithin, s.Cluster)
			return
		}
	}
	for _, n := range s.members {
		if messages, err := s.load.compare(s.load.session(n)); err != nil || messages < s.history.newest() {
			s.history.recordViolation("%s has %d of %d messages, error %v", n.Name, messages, s.history.newest(), err)
		}
	}

	for _, n := range s.Nodes {
		if slices.Contains(s.members, n) {
			continue
		}
		s.kill(n)
		if _, removed := s.removed[n]; removed && s.rng.IntN(2) == 0 {
			s.removed[n] = true // it returns later
		} else {
			s.retired[n] = true
		}
	}
}

// awaitStable waits until nothing is missing, and a message was acknowledged
// unless the clients pause. It also returns after a violation.
func (s *simulation) awaitStable() {
	begin := time.Now()
	acked := s.history.acknowledgements()
	for i, missing := 0, "?"; missing != ""; s.takeDueStep(50 * time.Millisecond) {
		i++
		if i%100 == 0 && !s.isUnattended {
			s.correctServers()
		}
		missing = s.missing()
		if missing == "" && s.history.acknowledgements() == acked && !s.load.paused.Load() {
			missing = "no message was acknowledged"
		}
		if s.history.violated() {
			return
		}
		if time.Since(begin) > stableWithin {
			s.history.recordViolation("the cluster is not stable after %v: %s\n%s", stableWithin, missing, s.Cluster)
			return
		}
	}
	s.log("stable after %v", time.Since(begin).Round(time.Millisecond))
}

// takeDueStep takes the next step of a lasting fault, or returns after timeout.
func (s *simulation) takeDueStep(timeout time.Duration) {
	select {
	case step := <-s.due:
		step()
	case <-time.After(timeout):
	}
}

// missing returns what the cluster lacks to be stable: the members are its only
// servers, have the right roles, follow the leader and serve clients. When it
// returns "", members are these servers: the cluster has chosen between a node
// and its replacement.
//
// While a member is faulty, only the others count, and they may have any votes.
func (s *simulation) missing() string {
	leader := s.leader()
	if leader == nil {
		return "no leader"
	}

	status := leader.Status()
	chosen := make([]*chattest.Node, len(s.members))
	for i, m := range s.members {
		if slices.Contains(s.faulty, m) {
			continue
		}

		id := m.Options.NodeID
		at := slices.IndexFunc(status.Servers, func(v cluster.Server) bool { return v.ID == id })
		if at < 0 {
			return id + " is not a server"
		}
		server := status.Servers[at]

		at = slices.IndexFunc(s.Nodes, func(n *chattest.Node) bool {
			return n.Node != nil && n.Options.NodeID == id && n.Addr == server.Address
		})
		if at < 0 {
			return fmt.Sprintf("server %s has the address %s, where no such node runs", id, server.Address)
		}
		chosen[i] = s.Nodes[at]

		switch status := chosen[i].Status(); {
		case server.Leaving:
			return id + " is being removed"
		case (server.Role == cluster.Replica) != chosen[i].Options.ReadReplica:
			return fmt.Sprintf("%s is a %v", id, server.Role)
		case status.Leader != leader.Options.NodeID || !status.Ready:
			return fmt.Sprintf("%s is not ready, and follows %q", id, status.Leader)
		case !s.load.serves(chosen[i]) && !s.load.paused.Load():
			return id + " serves no client"
		}
	}

	if len(s.faulty) > 0 {
		return ""
	}
	if wrong := s.wrongServers(status); wrong != "" {
		return wrong
	}
	s.members = chosen
	return ""
}

// equal reports whether all members have applied the same entries.
func (s *simulation) equal() bool {
	applied := s.members[0].Status().Applied
	return !slices.ContainsFunc(s.members, func(n *chattest.Node) bool { return n.Status().Applied != applied })
}

// leader returns the node that leads in the highest term, or nil.
func (s *simulation) leader() (leader *chattest.Node) {
	for _, n := range s.Nodes {
		leads := n.Node != nil && n.Status().Role == cluster.Leader
		if leads && (leader == nil || n.Status().Term > leader.Status().Term) {
			leader = n
		}
	}
	return leader
}

// limitRealTime ends the process and prints all goroutines if a schedule hangs.
// Fake time cannot detect that: it advances at full speed while one goroutine
// waits forever.
func limitRealTime(schedule string) *time.Timer {
	return time.AfterFunc(5*time.Minute, func() {
		debug.SetTraceback("all")
		panic(schedule + " has taken more than 5 minutes of real time")
	})
}

// log notes a step of the schedule.
func (s *simulation) log(format string, args ...any) {
	s.steps = append(s.steps, fmt.Sprintf("%8.3fs  ", time.Since(s.history.start).Seconds())+fmt.Sprintf(format, args...))
}
