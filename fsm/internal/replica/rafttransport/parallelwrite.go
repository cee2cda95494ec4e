package rafttransport

import (
	"time"

	"github.com/hashicorp/raft"
)

// Raft writes entries to the leader's disk before it sends them to followers,
// so a commit takes two writes, one after the other. Transport sends new
// entries while the leader is still writing them (raft thesis, section 10.2.1).
// When raft then asks to send the same entries, the response of the follower
// has already arrived or is on its way.

// maxUnrequestedEntries is how many entries Transport sends to a follower ahead
// of the last entry that raft has asked to send. Transport does not learn when
// a server is removed. But raft then stops asking, so this limit ends the
// messages to the removed server.
const maxUnrequestedEntries = 2 * MaxAppendEntries

// entryID identifies a log entry. Two logs that contain an entry with the same
// ID are equal up to that entry.
type entryID struct{ index, term uint64 }

// followerProgress is what a leader knows of one follower during its term.
type followerProgress struct {
	address raft.ServerAddress
	header  raft.RPCHeader // of raft's messages
	leader  []byte         // their field Leader, for old versions of raft
	term    uint64         // of the leader

	match           entryID   // last entry that the follower has confirmed
	matchTime       time.Time // when it has first confirmed that entry
	confirmedCommit uint64    // highest commit index that it has confirmed
	notifiedCommit  uint64    // of the last commit notification; 0 if it must be repeated
	overtaken       uint64    // last index whose notification arrived before its entry
	requested       uint64    // last index that raft has asked to send
	lastResponse    time.Time // when raft last received a response

	call  *appendCall // nil if no entries are on their way
	queue []*raft.Log // entries to send after call
}

// appendCall is a message with entries that a follower has not confirmed yet.
type appendCall struct {
	last entryID
	done chan struct{} // closed when the call has returned
}

// replicate sends a message that is not a heartbeat, unless the follower has
// already confirmed all its entries. The first success in a term creates the
// followerProgress, with which Transport can send later entries ahead of raft.
func (t *Transport) replicate(
	id raft.ServerID, address raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	var call *appendCall
	if len(req.Entries) == 0 {
		t.delayEmptyMessage(id, req)
	} else {
		var confirmed bool
		call, confirmed = t.awaitConfirmation(id, address, req, resp)
		if confirmed {
			return nil
		}
	}

	err := t.outbox.AppendEntries(id, address, req, resp)
	success := err == nil && resp.Success

	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.followers[id]
	if success && (p == nil || p.term < req.Term) {
		p = &followerProgress{
			address:   address,
			header:    req.RPCHeader,
			leader:    req.Leader,
			term:      req.Term,
			requested: lastEntry(req).index,
		}
		t.followers[id] = p
	}

	t.finishCallLocked(id, p, call, req, success)
	if p := t.followers[id]; p != nil {
		p.lastResponse = time.Now()
	}
	return err
}

// awaitConfirmation waits while entries are on their way to a follower. If the
// follower has then confirmed all entries of req, awaitConfirmation fills in
// resp and returns true.
//
// Otherwise the caller must send req itself. If the returned call is not nil,
// the caller must pass it to finishCallLocked afterwards, because other
// messages with entries wait for it.
func (t *Transport) awaitConfirmation(
	id raft.ServerID, address raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) (call *appendCall, confirmed bool) {
	last := lastEntry(req)
	for {
		t.mu.Lock()
		p := t.followers[id]
		if p == nil || p.term != req.Term || p.address != address {
			t.mu.Unlock()
			return nil, false
		}

		p.requested = max(p.requested, last.index)
		if p.match.index >= last.index {
			p.lastResponse = time.Now()
			*resp = raft.AppendEntriesResponse{
				RPCHeader: req.RPCHeader,
				Term:      req.Term,
				LastLog:   p.match.index,
				Success:   true,
			}
			t.mu.Unlock()
			return nil, true
		}

		previous := p.call
		if previous == nil {
			call = &appendCall{last: last, done: make(chan struct{})}
			p.call = call
			t.mu.Unlock()
			return call, false
		}
		t.mu.Unlock()
		<-previous.done
	}
}

// sendNewEntries sends entries to the followers before the leader has stored
// them. It skips a follower if this node is not its leader in the term of the
// entries, if the follower lacks earlier entries, or if maxUnrequestedEntries
// is reached.
func (t *Transport) sendNewEntries(logs []*raft.Log) {
	if len(logs) == 0 {
		return
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	t.lastStored = logs[len(logs)-1].Index
	t.releaseEmptyMessagesLocked()
	hasConfiguration := t.noteConfigurationLocked(logs)
	if !hasConfiguration { // a configuration waits for its commit
		t.queueEntriesLocked(logs)
	}
}

func (t *Transport) queueEntriesLocked(logs []*raft.Log) {
	for id, p := range t.followers {
		follows := p.term == logs[0].Term && p.lastSent()+1 == logs[0].Index
		isTooFarAhead := t.lastStored > p.requested+maxUnrequestedEntries
		if !follows || isTooFarAhead {
			continue
		}
		p.queue = append(p.queue, logs...)
		t.sendQueueLocked(id, p)
	}
}

// lastSent returns the index of the last entry that was confirmed, is on its
// way or is in the queue.
func (p *followerProgress) lastSent() uint64 {
	switch {
	case len(p.queue) > 0:
		return p.queue[len(p.queue)-1].Index
	case p.call != nil:
		return p.call.last.index
	default:
		return p.match.index
	}
}

// sendQueueLocked sends one message with the first entries of the queue, unless
// other entries are on their way to the follower.
func (t *Transport) sendQueueLocked(id raft.ServerID, p *followerProgress) {
	// The message continues after match, which a snapshot can have advanced.
	for len(p.queue) > 0 && p.queue[0].Index <= p.match.index {
		p.queue = p.queue[1:]
	}
	if p.call != nil || len(p.queue) == 0 {
		return
	}

	entries := entriesForMessage(p.queue)
	req := &raft.AppendEntriesRequest{
		RPCHeader:         p.header,
		Leader:            p.leader,
		Term:              p.term,
		PrevLogEntry:      p.match.index,
		PrevLogTerm:       p.match.term,
		Entries:           entries,
		LeaderCommitIndex: t.lastCommitted.index,
	}
	call := &appendCall{last: lastEntry(req), done: make(chan struct{})}
	p.queue = p.queue[len(entries):]
	p.call = call

	send := func() {
		var resp raft.AppendEntriesResponse
		err := t.outbox.AppendEntries(id, p.address, req, &resp)
		t.mu.Lock()
		defer t.mu.Unlock()
		t.finishCallLocked(id, p, call, req, err == nil && resp.Success)
	}
	if !t.spawn(send) {
		t.finishCallLocked(id, p, call, req, false)
	}
}

// finishCallLocked records the result of a message, and sends what had to wait
// for it. call is nil if no other message waits for this one.
func (t *Transport) finishCallLocked(
	id raft.ServerID, p *followerProgress, call *appendCall, req *raft.AppendEntriesRequest, success bool,
) {
	if call != nil {
		close(call.done)
	}
	isCurrent := p != nil && p == t.followers[id] && p.term == req.Term
	if !isCurrent {
		return
	}
	if p.call == call {
		p.call = nil
	}

	// Forget the follower, and let raft find out where the logs differ.
	if !success {
		delete(t.followers, id)
		return
	}

	if last := lastEntry(req); last.index >= p.match.index && last != p.match {
		p.match = last
		p.matchTime = time.Now()
	}
	p.confirmedCommit = max(p.confirmedCommit, req.LeaderCommitIndex)

	t.sendQueueLocked(id, p)
	t.notifyCommitLocked(id, p)
}

// HadConfirmed reports whether a follower had confirmed the newest entry of
// this leader at a time. It does not block.
func (t *Transport) HadConfirmed(id raft.ServerID, newest *raft.Log, at time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.followers[id]
	return p != nil && p.match == entryID{newest.Index, newest.Term} && !p.matchTime.After(at)
}

// lastEntry returns the last entry that a follower has in common with the
// leader after it has accepted a message.
func lastEntry(req *raft.AppendEntriesRequest) entryID {
	if n := len(req.Entries); n > 0 {
		return entryID{req.Entries[n-1].Index, req.Entries[n-1].Term}
	}
	return entryID{req.PrevLogEntry, req.PrevLogTerm}
}

// WrapLogStore returns the log store for [raft.NewRaft]. Before this store
// writes new entries to logs, it sends them to the followers and adds their
// sizes to size.
//
// If logs cannot store an entry, the node must stop. Followers may already have
// the entry, so the leader must not create another entry with the same index
// and term.
func (t *Transport) WrapLogStore(logs raft.LogStore, size *LogSize) raft.LogStore {
	snapshot, _ := t.inbox.lastSnapshot()
	return logStore{logs, t, size, snapshot}
}

type logStore struct {
	raft.LogStore
	transport *Transport
	size      *LogSize
	snapshot  uint64 // index of the snapshot with which raft has started
}

// StoreLog stores one entry.
func (s logStore) StoreLog(l *raft.Log) error { return s.StoreLogs([]*raft.Log{l}) }

// StoreLogs stores entries.
func (s logStore) StoreLogs(logs []*raft.Log) error {
	s.transport.sendNewEntries(logs)
	s.transport.recordTermStart(logs)
	s.size.add(logs)
	return s.LogStore.StoreLogs(logs)
}
