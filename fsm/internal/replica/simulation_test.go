package replica

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	"google.golang.org/grpc"

	"example.com/chat/internal/dev/simnet"
	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/internal/state"
)

// simulation is a cluster of replicas in one synctest bubble. It consists of
// real rafts and real tunnels on a simulated network, with states on disks in
// memory. It checks permanently that the nodes do not contradict each other.
type simulation struct {
	t             *testing.T
	seed          uint64
	net           *simnet.Net
	machines      []*machine
	bugs          bugs
	corrupt       bool       // the test has corrupted a state, so states may differ
	rng           *rand.Rand // decides which unsynced data survives a crash
	compareEvery  time.Duration
	maxLevel      uint32                  // of all nodes; 0 for that of this version
	configure     func(*Options)          // changes the options of each replica; may be nil
	subscribe     func(*Replica)          // runs before each replica starts; may be nil
	serverOptions []grpc.ServerOption     // of the server of each node
	wrapConn      func(net.Conn) net.Conn // wraps each dialled connection; may be nil
	adoptLater    bool                    // the test calls Adopt and Bootstrap after the start

	mu         sync.Mutex               // guards the fields below
	leaders    map[uint64]string        // by term
	entries    map[entryID][32]byte     // hashes of log entries
	events     map[state.Position]event // applied by any node
	votes      map[castVote]bool        // cast by any node
	installs   map[snapshotInstall]int  // number of installations
	hashes     map[uint64]uint64        // of states, by their last entry
	violations []string
}

type castVote struct {
	voter     string
	term      uint64
	candidate string
}

// entryID identifies an entry of raft's log.
type entryID struct{ index, term uint64 }

// snapshotInstall is the installation of a snapshot on a node.
type snapshotInstall struct {
	node  string
	entry entryID
}

// maxInstalls is how often a node may receive the same snapshot. It may crash
// in between.
const maxInstalls = 10

// recordInstall checks that no node receives the same snapshot again and again.
func (s *simulation) recordInstall(id string, of entryID) {
	s.mu.Lock()
	s.installs[snapshotInstall{id, of}]++
	n := s.installs[snapshotInstall{id, of}]
	s.mu.Unlock()
	if n <= maxInstalls {
		return
	}
	s.reportViolation("%s was sent the snapshot of entry %d %d times", id, of.index, n)

	for _, a := range s.machines { // ends the installations, which would take all the time
		for _, b := range s.machines {
			s.net.Reject(a.addr, b.addr)
			s.net.Reset(a.addr, b.addr)
		}
	}
}

// event is the part of a published event that must be the same on all nodes.
type event struct {
	kind    state.Kind
	account uint64
	room    uint64
	seq     uint64
	text    string
}

// bugs are defects that a test can switch on, to show that the checks find
// them.
type bugs struct {
	heartbeatFastPath   bool // raft handles heartbeats outside its main goroutine
	ignoreSnapshots     bool // package raftlog does not learn of installed snapshots
	acknowledgeUnknown  bool // the client treats an unknown outcome as success
	retryAsNewOperation bool // the client retries under a new operation ID
	staleReads          bool // the client reads without Linearizable
	skipTermCheck       bool // a leader reads before it has committed an entry of its own term
	reuseOldTerms       bool // a leader accepts responses from before the read
	countNonvoters      bool // a leader accepts responses of non-voters
}

// reportViolation records that a promise was broken. The schedule ends soon
// afterwards.
func (s *simulation) reportViolation(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.violations) < 5 {
		s.violations = append(s.violations, fmt.Sprintf(format, args...))
	}
}

func (s *simulation) hasViolations() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.violations) > 0
}

// recordEntries checks that all logs have the same entry under an index and
// term (Log Matching, raft paper, figure 3).
func (s *simulation) recordEntries(logs []*raft.Log) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range logs {
		id := entryID{l.Index, l.Term}
		sum := sha256.Sum256(append([]byte{byte(l.Type)}, l.Data...))
		if old, ok := s.entries[id]; ok && old != sum && len(s.violations) < 5 {
			s.violations = append(s.violations, fmt.Sprintf("two entries at index %d of term %d", l.Index, l.Term))
		}
		s.entries[id] = sum
	}
}

// recordEvents checks that all nodes publish the same event at a position
// (State Machine Safety).
func (s *simulation) recordEvents(id string, events []state.Event) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.corrupt {
		return
	}
	for _, e := range events {
		got := event{e.Kind, e.Account, e.Room, e.Seq, e.Text}
		if old, ok := s.events[e.Position]; ok && old != got && len(s.violations) < 5 {
			s.violations = append(s.violations, fmt.Sprintf("at %v %s applied %+v, another %+v", e.Position, id, got, old))
		}
		s.events[e.Position] = got
	}
}

// watchNodes checks that each term has at most one leader (Election Safety),
// and that equal positions have equal hashes.
func (s *simulation) watchNodes(ctx context.Context) {
	for ctx.Err() == nil {
		for _, m := range s.machines {
			n := m.node()
			if n == nil {
				continue
			}
			s.recordHash(m.id, n.replica.Consistency())

			term := n.replica.Term()
			if !n.replica.Leading() || n.replica.Term() != term {
				continue
			}
			s.mu.Lock()
			if old := s.leaders[term]; old != "" && old != m.id {
				s.violations = append(s.violations, fmt.Sprintf("%s and %s lead in term %d", old, m.id, term))
			}
			s.leaders[term] = m.id
			s.mu.Unlock()
		}

		progressCount.Add(1)
		time.Sleep(5 * time.Millisecond)
	}
}

// recordHash checks that states with the same entries have the same hash.
func (s *simulation) recordHash(id string, a state.Consistency) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if old, ok := s.hashes[a.Applied]; ok && old != a.Hash && len(s.violations) < 5 && !s.corrupt {
		s.violations = append(s.violations, fmt.Sprintf("%s has hash %x after entry %d, another %x", id, a.Hash, a.Applied, old))
	}
	s.hashes[a.Applied] = a.Hash
}

// newSimulation starts n machines that form a cluster. They stop at the end of
// the test.
func newSimulation(t *testing.T, n int, seed uint64, b bugs) *simulation {
	s := prepareSimulation(t, n, seed, b)
	s.run()
	return s
}

// prepareSimulation returns a simulation whose machines are off.
func prepareSimulation(t *testing.T, n int, seed uint64, b bugs) *simulation {
	delay := []time.Duration{200 * time.Microsecond, 2 * time.Millisecond, 10 * time.Millisecond}[seed%3]
	s := &simulation{
		rng:          rand.New(rand.NewPCG(seed, 5)),
		compareEvery: 500 * time.Millisecond,
		t:            t,
		seed:         seed,
		net:          simnet.New(delay),
		bugs:         b,
		leaders:      map[uint64]string{},
		entries:      map[entryID][32]byte{},
		events:       map[state.Position]event{},
		votes:        map[castVote]bool{},
		installs:     map[snapshotInstall]int{},
		hashes:       map[uint64]uint64{},
	}

	dir := t.TempDir()
	for i := range n {
		id := fmt.Sprintf("n%d", i+1)
		s.machines = append(s.machines, &machine{
			sim:     s,
			id:      id,
			addr:    id + ".sim:1",
			boltDir: filepath.Join(dir, id),
			fs:      newMemFS(t),
			disk:    &simDisk{InmemStore: raft.NewInmemStore(), sim: s},
		})
	}
	return s
}

// run starts all machines.
func (s *simulation) run() {
	ctx, cancel := context.WithCancel(context.Background())
	watched := make(chan struct{})
	simulationCount.Add(1)
	go func() {
		defer close(watched)
		s.watchNodes(ctx)
	}()

	s.t.Cleanup(func() {
		defer simulationCount.Add(-1)
		cancel()
		<-watched
		s.net.HealAll()
		for _, m := range s.machines {
			m.stop()
		}
		time.Sleep(time.Minute) // timers of the stopped nodes expire
	})

	for _, m := range s.machines {
		m.start()
	}
}

func (s *simulation) cluster() nodeinfo.Cluster {
	c := nodeinfo.Cluster{ID: "sim"}
	for _, m := range s.machines {
		c.Servers = append(c.Servers, nodeinfo.Info{ID: m.id, ServerID: m.id, Address: m.addr})
	}
	return c
}

// converge ends all faults and waits until all nodes have applied the same
// entries.
func (s *simulation) converge() {
	s.net.HealAll()
	for _, m := range s.machines {
		m.disk.writeDelay.Store(0)
		m.disk.failingWrite.Store(0)
		if n := m.node(); n != nil && n.replica.Err() != nil {
			m.crash()
		}
		if m.node() == nil {
			m.start()
		}
	}

	for start := time.Now(); !s.hasConverged() && !s.hasViolations(); time.Sleep(20 * time.Millisecond) {
		if time.Since(start) > 2*time.Minute {
			s.reportViolation("two minutes after the last fault, the nodes have not applied the same entries")
		}
	}
}

// hasConverged reports whether there is a leader that needs no further
// consistency check, and all nodes know it and have applied the same entries.
func (s *simulation) hasConverged() bool {
	l := s.leader()
	if l == nil {
		return false
	}

	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	if l.node().replica.Linearizable(ctx) != nil {
		return false
	}

	c := l.node().replica.Consistency()
	needsCheck := c.Pending() || c.Changes > 0 || c.HasUncheckedPanic()
	if s.compareEvery < time.Hour && needsCheck {
		return false
	}

	for _, m := range s.machines {
		r := m.node().replica
		if r.Applied() != l.node().replica.Applied() || r.Leader() != l.node().replica.Leader() {
			return false
		}
	}
	return true
}

// compareStates stops all nodes and compares all keys and values of their
// states.
func (s *simulation) compareStates() {
	for _, m := range s.machines {
		m.stop()
	}

	var first [32]byte
	for i, m := range s.machines {
		sum, err := hashState(m.fs)
		if err != nil {
			s.reportViolation("%s: %v", m.id, err)
		}
		if i == 0 {
			first = sum
		} else if sum != first {
			s.reportViolation("the states of %s and %s differ", s.machines[0].id, m.id)
		}
	}
}

type silentLogger struct{}

func (silentLogger) Infof(string, ...any)      {}
func (silentLogger) Errorf(string, ...any)     {}
func (silentLogger) Fatalf(f string, a ...any) { panic(fmt.Sprintf(f, a...)) }

// stateDirOf returns the directory of the state in a machine's file system.
func stateDirOf(on vfs.FS) (string, error) {
	return findStateDir(on, filepath.Join(dataRoot, "fsm"))
}

func findStateDir(on vfs.FS, dir string) (string, error) {
	all, err := on.List(filepath.ToSlash(dir))
	all = slices.DeleteFunc(all, func(name string) bool { return !strings.HasPrefix(name, "state-") })
	if err != nil || len(all) != 1 {
		return "", fmt.Errorf("states %v, %w", all, err)
	}
	return filepath.ToSlash(filepath.Join(dir, all[0])), nil
}

// hashState returns a hash of the replicated records of a machine's state.
func hashState(on vfs.FS) (sum [32]byte, err error) {
	return hashStateIn(on, filepath.Join(dataRoot, "fsm"))
}

func hashStateIn(on vfs.FS, dir string) (sum [32]byte, err error) {
	dir, err = findStateDir(on, dir)
	if err != nil {
		return sum, err
	}

	db, err := pebble.Open(dir, &pebble.Options{
		FS:            on,
		ReadOnly:      true,
		Logger:        silentLogger{},
		EventListener: &pebble.EventListener{DataCorruption: func(pebble.DataCorruptionInfo) {}},
	})
	if err != nil {
		return sum, err
	}
	sum, err = hashContent(db)
	return sum, errors.Join(err, db.Close())
}

// hashContent returns a hash of the replicated records.
func hashContent(db *pebble.DB) (sum [32]byte, err error) {
	h := sha256.New()
	it, err := db.NewIter(nil)
	if err == nil {
		for it.First(); it.Valid(); it.Next() {
			if state.IsDerived(it.Key()) {
				continue
			}
			_, _ = fmt.Fprintf(h, "%d %d ", len(it.Key()), len(it.Value()))
			h.Write(it.Key())
			h.Write(it.Value())
		}
		err = it.Close()
	}
	h.Sum(sum[:0])
	return sum, err
}
