package rafttransport

import (
	"time"

	"github.com/hashicorp/raft"
)

// A leader steps down when no quorum has responded for a timeout, which is its
// lease. On an overloaded node, a heartbeat and its response wait for a CPU at
// each step, and can take longer than that although the follower is fine.
// Stepping down would then only add an election to the overload. It gains
// nothing, because followers that can do better elect a leader by themselves.
//
// So an overloaded leader extends its lease while it waits for a response: raft's
// call returns, and the heartbeat continues. The invariant is that an extension
// only delays the step down. It confirms no entry and no leadership, and the
// last one comes within maxLeaseTimeouts of the follower's last response.

// maxLeaseTimeouts is the silence of a follower, in heartbeat timeouts, after
// which not even an overloaded leader extends its lease.
const maxLeaseTimeouts = 3

// followerContact is what a leader knows of the heartbeats to one follower.
type followerContact struct {
	term    uint64         // of the leader
	heardAt time.Time      // the last response, or the first heartbeat of the term
	toldAt  time.Time      // when raft last learned of a contact; zero after a failure
	call    *heartbeatCall // nil unless a heartbeat is on its way
}

// heartbeatCall is one heartbeat. Its result is valid after done is closed.
type heartbeatCall struct {
	done chan struct{}
	resp raft.AppendEntriesResponse
	err  error
}

// sendHeartbeat returns the result of a heartbeat, or extends the lease.
func (t *Transport) sendHeartbeat(
	id raft.ServerID, address raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	t.recordVictory(req.Term)
	contact := t.contactOf(id, req.Term)
	delay := t.extensionDelay(contact)
	call := t.startHeartbeat(id, address, *req, contact)

	// Each wait also costs a round of the scheduler, which can take half a
	// timeout. So a call that is late already does not wait at all.
	for ; ; delay = t.extensionInterval() {
		if delay > 0 && call.await(delay) {
			*resp = call.resp
			t.recordTold(contact, call)
			return call.err
		}
		if t.mayExtendLease(contact) {
			// Raft takes any response for a contact, but only a success for a
			// confirmation of its leadership.
			*resp = raft.AppendEntriesResponse{Term: req.Term}
			t.recordTold(contact, call)
			return nil
		}
	}
}

// await reports whether the heartbeat ends within a time.
func (c *heartbeatCall) await(timeout time.Duration) bool {
	select {
	case <-c.done:
		return true
	case <-time.After(timeout):
		return false
	}
}

// extensionInterval is how often raft should learn of a contact.
func (t *Transport) extensionInterval() time.Duration { return t.timeout / 4 }

// extensionDelay returns how long a call of raft waits before its first attempt
// to extend the lease. After a failure it has a whole interval, so that raft
// learns of a follower that has ended.
func (t *Transport) extensionDelay(contact *followerContact) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	if contact.toldAt.IsZero() {
		return t.extensionInterval()
	}
	return t.extensionInterval() - time.Since(contact.toldAt)
}

// recordTold notes that raft's call returns, unless its heartbeat has failed.
func (t *Transport) recordTold(contact *followerContact, call *heartbeatCall) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if isOnItsWay := contact.call == call; isOnItsWay || call.err == nil {
		contact.toldAt = time.Now()
	}
}

// contactOf returns the contact with a follower in a term. Raft may still send
// the heartbeats of an earlier term, which get no extension, and must not renew
// the time of the current term.
func (t *Transport) contactOf(id raft.ServerID, term uint64) *followerContact {
	t.mu.Lock()
	defer t.mu.Unlock()

	switch contact := t.contacts[id]; {
	case contact == nil || contact.term < term:
		t.contacts[id] = &followerContact{term: term, heardAt: time.Now()}
	case contact.term > term:
		return &followerContact{term: term}
	}
	return t.contacts[id]
}

// startHeartbeat returns the heartbeat that is on its way to a follower, and
// sends one if there is none.
func (t *Transport) startHeartbeat(
	id raft.ServerID, address raft.ServerAddress, req raft.AppendEntriesRequest, contact *followerContact,
) *heartbeatCall {
	t.mu.Lock()
	defer t.mu.Unlock()
	if contact.call != nil {
		return contact.call
	}

	call := &heartbeatCall{done: make(chan struct{})}
	contact.call = call
	go func() { // ends when the network has ended the call
		defer close(call.done)
		call.err = t.outbox.AppendEntries(id, address, &req, &call.resp)
		t.finishHeartbeat(id, contact, call.err)
	}()
	return call
}

// finishHeartbeat records the result of a heartbeat.
func (t *Transport) finishHeartbeat(id raft.ServerID, contact *followerContact, err error) {
	t.recordHeartbeat(id, err)
	if err != nil {
		t.forgetFollower(id)
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	contact.call = nil
	if err == nil {
		contact.heardAt = time.Now()
	} else {
		contact.toldAt = time.Time{}
	}
}

func (t *Transport) mayExtendLease(contact *followerContact) bool {
	t.mu.Lock()
	silence := time.Since(contact.heardAt)
	t.mu.Unlock()
	return silence < maxLeaseTimeouts*t.timeout && t.isOverloaded()
}
