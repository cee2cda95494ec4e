package replication

import (
	"time"

	"github.com/hashicorp/raft"
)

// An idle cluster uses processor time only for its messages. raft sends each
// follower a heartbeat every tenth to fifth of the heartbeat timeout, and an
// empty message with the commit index every one to two CommitTimeouts.
// Transport delays both. It never responds to them in the place of a follower.

const (
	// heartbeatDelayDivisor determines how long heartbeats are delayed: for the
	// heartbeat timeout divided by it. With raft's longest interval, a follower
	// still receives two heartbeats within the timeout, and the leader receives
	// two responses within its lease, which is as long.
	heartbeatDelayDivisor = 6
	// maxEmptyDelay is how long an empty message is delayed that contains
	// nothing new for the follower.
	maxEmptyDelay = 2 * time.Second
)

func (t *Transport) sendHeartbeat(id raft.ServerID, address raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	t.delayHeartbeat()
	err := t.RaftTransport.AppendEntries(id, address, req, resp)
	t.recordHeartbeat(id, err)
	if err != nil {
		t.forgetFollower(id)
	}
	return err
}

// delayHeartbeat waits until a heartbeat must be sent. The heartbeats to all
// followers are sent together, when the first one has waited long enough,
// because most of their cost is that the process wakes up.
func (t *Transport) delayHeartbeat() {
	t.mu.Lock()
	release := t.heartbeatRelease
	if release == nil {
		release = make(chan struct{})
		t.heartbeatRelease = release
		time.AfterFunc(t.heartbeatDelay, func() {
			t.mu.Lock()
			t.heartbeatRelease = nil
			t.mu.Unlock()
			close(release)
		})
	}
	t.mu.Unlock()
	select {
	case <-release:
	case <-t.closed:
	}
}

// forgetFollower deletes what is known of a follower after a failed heartbeat.
// The follower may have restarted, and then it does not know the commit index.
// Delayed messages are released, because the next response shows what the
// follower has.
func (t *Transport) forgetFollower(id raft.ServerID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.followers[id] != nil {
		delete(t.followers, id)
		t.releaseEmptyMessagesLocked()
	}
}

// delayEmptyMessage waits until a message without entries should be sent: at
// once if it contains something new, otherwise when there is a new entry or
// after maxEmptyDelay.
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

// hasNewsLocked reports whether a message without entries must not be delayed:
// the follower has not confirmed the same entry and commit index yet, or there
// are newer entries. A message within CommitTimeout of the last response is not
// delayed either, because a leadership transfer waits for it.
func (t *Transport) hasNewsLocked(id raft.ServerID, req *raft.AppendEntriesRequest) bool {
	p := t.followers[id]
	return p == nil || p.term != req.Term || p.match != lastEntry(req) || p.confirmedCommit < req.LeaderCommitIndex ||
		t.lastStored > p.match.index || time.Since(p.lastResponse) < CommitTimeout
}

func (t *Transport) releaseEmptyMessagesLocked() {
	close(t.emptyRelease)
	t.emptyRelease = make(chan struct{})
}
