package replication

import (
	"time"

	"github.com/hashicorp/raft"
)

// When the address of a follower changes, raft's main goroutine writes the new
// address under a lock. The goroutine that replicates to this follower reads
// the address without the lock when it processes a response
// (hashicorp/raft#681; see updateLastAppended and handleStaleTerm in raft's
// replication.go). It could read a mixture of both addresses, or memory behind
// the end of a string. Transport therefore gives raft no response of the
// follower while the address changes, except to heartbeats, for which raft uses
// a copy of the address.

// maxProcessingTime is how long raft may take to process a response. It then
// calls the transport again, after at most two CommitTimeouts; this is twice as
// much.
const maxProcessingTime = 4 * CommitTimeout

// addressChange is a change of a follower's address that is in progress.
type addressChange struct {
	follower  raft.ServerID
	term      uint64        // term of the leader
	processed chan struct{} // closed when raft has processed the last response of the follower
	done      chan struct{} // closed when raft may receive responses again
}

// ChangeAddress calls change, which must return after raft's main goroutine has
// changed the address of a follower. Meanwhile raft receives no response of
// this follower to AppendEntries. Responses to InstallSnapshot are not delayed:
// raft reads the address after them only if they contain a newer term, and then
// this node is no longer the leader. term is the current term. There must be
// only one call at a time.
func (t *Transport) ChangeAddress(id raft.ServerID, term uint64, change func()) {
	c := &addressChange{follower: id, term: term, processed: make(chan struct{}), done: make(chan struct{})}
	t.mu.Lock()
	t.addressChange = c
	if t.openResponses[id] != term {
		close(c.processed)
	}
	t.mu.Unlock()
	timer := time.NewTimer(maxProcessingTime)
	defer timer.Stop()
	select {
	case <-c.processed:
	case <-timer.C: // raft's goroutine for the follower has ended
	case <-t.closed:
	}
	change()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.addressChange = nil
	close(c.done)
}

// beginResponse is called before raft receives a response of a follower. It
// waits while the address of the follower changes. Then it records in
// openResponses, with the term of the leader, that raft processes a response.
func (t *Transport) beginResponse(id raft.ServerID, term uint64) {
	t.mu.Lock()
	c := t.addressChange
	if c == nil || c.follower != id {
		t.openResponses[id] = max(t.openResponses[id], term)
		t.mu.Unlock()
		return
	}
	t.mu.Unlock()
	select {
	case <-c.done:
		t.beginResponse(id, term)
	case <-t.closed:
	}
}

// finishResponse is called when raft sends the next message to a follower, and
// therefore has processed the last response.
func (t *Transport) finishResponse(id raft.ServerID, term uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.openResponses[id] != term {
		return
	}
	delete(t.openResponses, id)
	if c := t.addressChange; c != nil && c.follower == id && c.term == term {
		close(c.processed)
	}
}
