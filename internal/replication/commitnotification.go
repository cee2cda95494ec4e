package replication

import "github.com/hashicorp/raft"

// A commit notification is a message without entries that a leader sends to a
// follower immediately after a commit, unless new entries are about to be sent.
// raft sends the commit index with the next entries, or after CommitTimeout.
// Subscribers on followers would wait for it while there are few messages.
//
// The notification contains the committed entry as the previous entry, and the
// follower has confirmed that it has this entry. Logs with an entry of the same
// index and term are equal up to that entry (Log Matching, figure 3 of the raft
// paper). The follower may therefore commit it, even if another node is the
// leader by now.

// notifyFollowers sends commit notifications for an entry that this node has
// applied.
func (t *Transport) notifyFollowers(committed entryID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lastCommitted = committed
	for id, p := range t.followers {
		t.notifyCommitLocked(id, p)
	}
}

// notifyCommitLocked sends a commit notification if the last entry of the
// follower is the committed one, if the follower does not know that, and if
// there is no newer entry.
func (t *Transport) notifyCommitLocked(id raft.ServerID, p *followerProgress) {
	index := p.match.index
	if p.match != t.lastCommitted || p.confirmedCommit >= index || p.notifiedCommit >= index || t.lastStored > index {
		return
	}
	p.notifiedCommit = index
	req := &raft.AppendEntriesRequest{
		RPCHeader: p.header, Term: p.term, PrevLogEntry: index, PrevLogTerm: p.match.term, LeaderCommitIndex: index,
	}
	t.spawn(func() {
		var resp raft.AppendEntriesResponse
		if err := t.RaftTransport.AppendEntries(id, p.address, req, &resp); err != nil || !resp.Success {
			return // raft's next message contains the commit index and is not delayed
		}
		t.mu.Lock()
		defer t.mu.Unlock()
		p.confirmedCommit = max(p.confirmedCommit, index)
	})
}

// WrapFSM returns an FSM for raft.NewRaft that applies entries with fsm, and
// then sends commit notifications to the followers.
func (t *Transport) WrapFSM(fsm raft.BatchingFSM) raft.BatchingFSM { return notifyingFSM{fsm, t} }

type notifyingFSM struct {
	raft.BatchingFSM
	transport *Transport
}

// Apply applies one entry.
func (f notifyingFSM) Apply(l *raft.Log) any {
	defer f.transport.notifyFollowers(entryID{l.Index, l.Term})
	return f.BatchingFSM.Apply(l)
}

// ApplyBatch applies several entries.
func (f notifyingFSM) ApplyBatch(logs []*raft.Log) []any {
	if len(logs) > 0 {
		last := logs[len(logs)-1]
		defer f.transport.notifyFollowers(entryID{last.Index, last.Term})
	}
	return f.BatchingFSM.ApplyBatch(logs)
}
