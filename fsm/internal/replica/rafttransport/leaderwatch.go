package rafttransport

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// leaderWatch knows when this node has last heard from a leader. Raft looks at
// that only when a random timer expires, and so notices a silent leader after
// one to three timeouts. It is safe for concurrent use.
type leaderWatch struct {
	timeout time.Duration // Options.HeartbeatTimeout

	mu      sync.Mutex     // guards the fields below
	term    uint64         // the highest one in which a leader has called
	leader  raft.RPCHeader // of that term
	heardAt time.Time      // zero before the first request
	knownAt time.Time      // of the first request in that term
	isGone  bool           // see [Transport.LeaderGone]
}

// recordRequest notes a request from the leader of a term. A heartbeat refutes
// the report that this leader is gone. Entries do not, because they may have
// waited in a buffer since its end.
func (w *leaderWatch) recordRequest(from raft.RPCHeader, term uint64, isHeartbeat bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if term < w.term {
		return
	}

	if term > w.term {
		w.knownAt = time.Now()
	}
	if term > w.term || isHeartbeat {
		w.isGone = false
	}
	w.term = term
	w.leader = from
	w.heardAt = time.Now()
}

func (w *leaderWatch) recordGone(term uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if term == w.term {
		w.isGone = true
	}
}

// timeLeft returns how long this node still waits for its leader. If that is
// not positive, the node has lost its leader: the leader is gone, has been
// silent for the timeout, or has never called.
func (w *leaderWatch) timeLeft() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.isGone {
		return 0
	}
	return w.timeout - time.Since(w.heardAt)
}

// leaderOf returns the leader of a term, unless it has been silent for the
// timeout. It ignores the report that the leader is gone, which may be false.
func (w *leaderWatch) leaderOf(term uint64) (_ raft.RPCHeader, ok bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.leader, term == w.term && time.Since(w.heardAt) < w.timeout
}

// knownFor returns how long ago the leader of a term has first called, or 0.
func (w *leaderWatch) knownFor(term uint64) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if term != w.term {
		return 0
	}
	return time.Since(w.knownAt)
}

// Leader returns the leader of the current term, or empty values if this node
// has lost its leader, or has not heard from one in this term.
//
// Use it in place of [raft.Raft.LeaderWithID]. Raft keeps a silent leader for up
// to three timeouts. And a candidate that has lost after TimeoutNow forgets the
// winner for one write to the disk, when it finally becomes a follower.
func (t *Transport) Leader() (raft.ServerAddress, raft.ServerID) {
	r := t.raft.Load()
	switch {
	case r == nil || r.State() == raft.Shutdown:
		return "", ""
	case r.State() == raft.Leader:
		return r.LeaderWithID()
	}

	leader, ok := t.inbox.watch.leaderOf(r.CurrentTerm())
	if !ok || t.inbox.hasLostLeader() {
		return "", ""
	}
	return t.DecodePeer(leader.Addr), raft.ServerID(leader.ID)
}
