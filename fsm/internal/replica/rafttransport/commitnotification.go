package rafttransport

import "github.com/hashicorp/raft"

// Raft tells a follower about a commit only with the next entries, or after
// CommitTimeout. While there are few messages, subscribers on followers would
// have to wait for that timeout. So the leader sends a commit notification: a
// message without entries that follows a commit immediately, unless new entries
// are about to be sent anyway.
//
// The notification names the committed entry as the previous entry, so a
// follower accepts it only if it has this entry. Two logs with an entry of the
// same index and term are equal up to that entry (Log Matching, figure 3 of the
// raft paper). The follower may therefore commit the entry.
//
// A follower that is not part of the quorum may still be receiving the entry. Its
// notification leaves early, and can overtake the entry, which has another
// tunnel. It is then repeated when the follower has confirmed the entry.

// notifyFollowers sends commit notifications for an entry that this node has
// applied.
func (t *Transport) notifyFollowers(committed entryID) {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.sendConfigurationLocked(committed.index)
	t.lastCommitted = committed
	if t.nextCommit != nil {
		close(t.nextCommit)
		t.nextCommit = nil
	}

	for id, p := range t.followers {
		t.notifyCommitLocked(id, p)
	}
}

// notifyCommitLocked sends a commit notification to one follower if three
// conditions hold: the last committed entry is the follower's last entry or is
// on its way there, the follower has not been told of this commit, and the
// leader has no newer entry. After a notification has overtaken the entry, only
// the confirmed entry counts.
func (t *Transport) notifyCommitLocked(id raft.ServerID, p *followerProgress) {
	index := t.lastCommitted.index
	isEarly := p.match != t.lastCommitted
	isOnItsWay := p.call != nil && p.call.last == t.lastCommitted
	isTold := p.confirmedCommit >= index || p.notifiedCommit >= index
	hasNewerEntry := t.lastStored > index
	if isTold || hasNewerEntry || (isEarly && (!isOnItsWay || p.overtaken == index)) {
		return
	}

	p.notifiedCommit = index
	req := &raft.AppendEntriesRequest{
		RPCHeader:         p.header,
		Term:              p.term,
		LeaderCommitIndex: index,
		PrevLogEntry:      index,
		PrevLogTerm:       t.lastCommitted.term,
	}

	t.spawn(func() {
		var resp raft.AppendEntriesResponse
		if err := t.outbox.AppendEntries(id, p.address, req, &resp); err != nil {
			// There is no need to retry. Raft's next message contains the
			// commit index, and is not delayed while the follower has not
			// confirmed it.
			return
		}

		t.mu.Lock()
		defer t.mu.Unlock()
		switch {
		case resp.Success:
			p.confirmedCommit = max(p.confirmedCommit, index)
		case isEarly && p == t.followers[id] && p.notifiedCommit == index:
			p.overtaken = index
			p.notifiedCommit = 0
			t.notifyCommitLocked(id, p)
		}
	})
}

// WrapFSM returns the FSM for [raft.NewRaft]. This FSM applies entries with
// fsm, and then sends commit notifications to the followers. Its snapshots
// never overlap with the installation of a leader's snapshot.
func (t *Transport) WrapFSM(fsm raft.BatchingFSM) raft.BatchingFSM { return wrappedFSM{fsm, t} }

type wrappedFSM struct {
	raft.BatchingFSM
	transport *Transport
}

// Apply applies one entry.
func (f wrappedFSM) Apply(l *raft.Log) any {
	defer f.transport.notifyFollowers(entryID{l.Index, l.Term})
	return f.BatchingFSM.Apply(l)
}

// ApplyBatch applies several entries.
func (f wrappedFSM) ApplyBatch(logs []*raft.Log) []any {
	if len(logs) > 0 {
		last := logs[len(logs)-1]
		defer f.transport.notifyFollowers(entryID{last.Index, last.Term})
	}
	return f.BatchingFSM.ApplyBatch(logs)
}
