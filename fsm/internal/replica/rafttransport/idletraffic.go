package rafttransport

import (
	"time"

	"github.com/hashicorp/raft"
)

// An idle cluster uses CPU time only for the messages of raft. Beside the
// heartbeats, the leader sends each follower an empty message with the commit
// index every one to two CommitTimeouts. Transport delays these messages, so
// that raft sends fewer of them. It never responds to such a message in the
// place of a follower.

// maxEmptyDelay is the longest delay of an empty message that tells the follower
// nothing new.
const maxEmptyDelay = 2 * time.Second

// forgetFollower deletes the progress of a follower after a failed heartbeat,
// because the follower may have restarted and lost the commit index. It also
// releases the delayed empty messages, so that the next response shows what the
// follower has.
func (t *Transport) forgetFollower(id raft.ServerID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.followers[id] != nil {
		delete(t.followers, id)
		t.releaseEmptyMessagesLocked()
	}
}

// delayEmptyMessage waits until a message without entries should be sent. It
// returns immediately if the message tells the follower something new.
// Otherwise it waits until the leader has a new entry, but at most for
// maxEmptyDelay.
func (t *Transport) delayEmptyMessage(id raft.ServerID, req *raft.AppendEntriesRequest) {
	t.mu.Lock()
	hasNews := t.hasNewsLocked(id, req)
	release := t.emptyRelease
	t.mu.Unlock()
	if hasNews {
		return
	}

	timer := time.NewTimer(maxEmptyDelay)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-release:
	case <-t.closed:
	}
}

// hasNewsLocked reports whether a message without entries must be sent
// immediately. That is so if the follower has not yet confirmed the previous
// entry and the commit index of the message, or if the leader has newer
// entries. It is also so within CommitTimeout of the last response, because a
// leadership transfer may be waiting for such a message.
func (t *Transport) hasNewsLocked(id raft.ServerID, req *raft.AppendEntriesRequest) bool {
	p := t.followers[id]
	if p == nil || p.term != req.Term {
		return true
	}

	isConfirmed := p.match == lastEntry(req) && p.confirmedCommit >= req.LeaderCommitIndex
	hasNewerEntry := t.lastStored > p.match.index
	return !isConfirmed || hasNewerEntry || time.Since(p.lastResponse) < CommitTimeout
}

func (t *Transport) releaseEmptyMessagesLocked() {
	close(t.emptyRelease)
	t.emptyRelease = make(chan struct{})
}
