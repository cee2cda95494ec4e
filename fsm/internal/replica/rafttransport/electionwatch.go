package rafttransport

import (
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// electionWatch knows when each server has last shown that it has no leader: it
// has asked for a vote or a pre-vote, or has granted a pre-vote. It only
// observes, and nothing in raft depends on it. The zero value is ready to use,
// and is safe for concurrent use.
type electionWatch struct {
	mu     sync.Mutex
	seenAt map[raft.ServerID]time.Time
}

// record notes that a server has no leader, if it is one of the voters.
func (w *electionWatch) record(id raft.ServerID, voters []raft.Server) {
	w.mu.Lock()
	defer w.mu.Unlock()

	seenAt := make(map[raft.ServerID]time.Time, len(voters))
	for _, s := range voters {
		seenAt[s.ID] = w.seenAt[s.ID]
		if s.ID == id {
			seenAt[s.ID] = time.Now()
		}
	}
	w.seenAt = seenAt
}

// lastQuorum returns the newest time since which enough other voters have shown
// that they have no leader to form a quorum with self, or the zero time.
func (w *electionWatch) lastQuorum(self raft.ServerID, voters []raft.Server) time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()

	var times []time.Time
	for _, s := range voters {
		if s.ID != self {
			times = append(times, w.seenAt[s.ID])
		}
	}

	needed := len(voters) / 2
	isVoter := len(times) < len(voters)
	if !isVoter || needed == 0 {
		return time.Time{}
	}
	slices.SortFunc(times, time.Time.Compare)
	return times[len(times)-needed]
}

// ElectionSeenAt returns when this voter has last seen that the other voters of
// a quorum have no leader, or the zero time. If it has no leader either, the
// cluster is electing one. A node that is cut off sees no such thing.
func (t *Transport) ElectionSeenAt() time.Time {
	if t.raft.Load() == nil {
		return time.Time{}
	}
	c := t.inbox.campaigner
	return c.election.lastQuorum(c.localID, c.voters())
}

// recordTermStart notes the first entry of a term among entries that raft stores.
func (t *Transport) recordTermStart(logs []*raft.Log) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, l := range logs {
		if l.Term > t.termStart.term {
			t.termStart = entryID{l.Index, l.Term}
		}
	}
}

// AwaitsFirstCommit reports whether a term has begun of which this node knows no
// committed entry. The winner of an election needs several round trips for that
// commit, so only then is the election over.
//
// A follower that lags would learn of the commit much later than the others. So
// the result is false once it has known the winner for two timeouts.
func (t *Transport) AwaitsFirstCommit() bool {
	r := t.raft.Load()
	if r == nil {
		return false
	}
	term := r.CurrentTerm()
	_, snapshotTerm := t.inbox.lastSnapshot()

	t.mu.Lock()
	start := t.termStart
	t.mu.Unlock()

	switch {
	case start.term == 0, snapshotTerm == term: // raft may have got the first entries before its start
		return false
	case t.inbox.watch.knownFor(term) >= 2*t.timeout:
		return false
	case start.term < term:
		return true
	default:
		return r.CommitIndex() < start.index
	}
}

func (c *campaigner) recordLeaderless(id raft.ServerID) { c.election.record(id, c.voters()) }
