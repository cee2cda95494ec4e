package rafttransport

import (
	"errors"
	"fmt"
	"io"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"example.com/chat/internal/base/chaterr"
)

// appendEntries passes a request to raft, without the entries that this node's
// snapshot contains. They are committed, so each leader with a quorum has the
// same ones.
//
// Raft would look for these entries in its log. If they are compacted, it would
// reject the request forever (hashicorp/raft#697), or store them again.
//
// If this node finishes a snapshot after the check, raft may reject the request
// once, and the leader retries.
func (i *inbox) appendEntries(req *raft.AppendEntriesRequest) (any, error) {
	index, term := i.lastSnapshot()
	if req.PrevLogEntry > index || req.Term < i.raft.CurrentTerm() {
		return i.callRaft(req, nil)
	}

	n := min(index-req.PrevLogEntry, uint64(len(req.Entries)))
	skipped := *req
	skipped.Entries = req.Entries[:n]
	last := lastEntry(&skipped)
	contradicts := last.term > term || (last.index == index && last.term != term)
	if contradicts {
		return nil, fmt.Errorf("%w: the leader's entry %d of term %d contradicts this node's snapshot, "+
			"which ends with entry %d of term %d; check whether a node was started with an old copy of its data",
			chaterr.ErrPeerRejected, last.index, last.term, index, term)
	}

	rest := *req
	rest.Entries = req.Entries[n:]
	rest.PrevLogEntry, rest.PrevLogTerm = 0, 0 // raft then omits its own check
	return i.callRaft(&rest, nil)
}

// installSnapshot passes a snapshot to raft only if this node lacks the last
// entry of the snapshot (step 6 in figure 13 of the raft paper). Raft would
// install any snapshot, and so set back its applied index and its
// configuration. The caller holds the slot and the snapshotLock.
//
// Raft itself decides whether it has the entry: it first receives an empty
// message that follows and commits the entry. After that message, the node no
// longer leads an earlier term, so only the inbox could change the result.
func (i *inbox) installSnapshot(req *raft.InstallSnapshotRequest, data io.Reader) (any, error) {
	probe := &raft.AppendEntriesRequest{
		RPCHeader:         req.RPCHeader,
		Term:              req.Term,
		PrevLogEntry:      req.LastLogIndex,
		PrevLogTerm:       req.LastLogTerm,
		LeaderCommitIndex: req.LastLogIndex,
	}
	response, err := i.appendEntries(probe)
	if err != nil {
		return nil, err
	}

	// Raft would read even the snapshot of a deposed leader to its end, and do
	// nothing else meanwhile.
	if resp := response.(*raft.AppendEntriesResponse); resp.Success || resp.Term > req.Term {
		return &raft.InstallSnapshotResponse{RPCHeader: resp.RPCHeader, Term: resp.Term, Success: resp.Success}, nil
	}

	response, err = i.callRaft(req, i.received.count(req.Term, data))
	if index, _ := i.lastSnapshot(); i.raft.AppliedIndex() < index {
		// The snapshot has replaced the log, but a later step has failed. Raft
		// would panic at the first entry that it believes to have.
		i.restart()
	}
	return response, err
}

// SnapshotBytes returns a number that rises while this node receives a
// snapshot.
func (t *Transport) SnapshotBytes() int64 { return t.inbox.received.bytes.Load() }

// maxCountedTransfers is how many transfers of each leader count as progress. A
// connection may break, but a transfer that fails again and again is stuck.
const maxCountedTransfers = 3

// snapshotCounter has the result of [Transport.SnapshotBytes].
type snapshotCounter struct {
	bytes atomic.Int64

	// The slot of the inbox guards the fields below.
	term      uint64 // of the last transfer
	transfers int    // in that term
}

// count returns the reader for a transfer that begins.
func (c *snapshotCounter) count(term uint64, data io.Reader) io.Reader {
	if term != c.term {
		c.term = term
		c.transfers = 0
	}

	c.transfers++
	if c.transfers > maxCountedTransfers {
		return data
	}
	return io.TeeReader(data, c)
}

// Write counts the bytes.
func (c *snapshotCounter) Write(p []byte) (int, error) {
	c.bytes.Add(int64(len(p)))
	return len(p), nil
}

// snapshotLock keeps a node's own snapshot apart from that of a leader. Raft
// handles them on different goroutines, and takes the one that finishes last
// for the newest. If that is the older one, raft forgets entries that it has
// acknowledged: it votes for candidates without them, and accepts entries that
// leave a gap in the log.
type snapshotLock struct {
	slot     chan struct{} // one slot; a mutex would stop the fake clock of synctest
	restores atomic.Uint64 // number of snapshots that the FSM has received
}

var errSuperseded = errors.New("a newer snapshot has arrived from the leader; try again")

// Restore replaces the state with a snapshot.
func (f wrappedFSM) Restore(snapshot io.ReadCloser) error {
	f.transport.inbox.snapshots.restores.Add(1)
	return f.BatchingFSM.Restore(snapshot)
}

// Snapshot starts a snapshot of this node's state. It must not wait for the
// lock, because the installation of a snapshot needs the same goroutine.
func (f wrappedFSM) Snapshot() (raft.FSMSnapshot, error) {
	snapshot, err := f.BatchingFSM.Snapshot()
	if err != nil {
		return nil, err
	}
	snapshots := f.transport.inbox.snapshots
	return &ownSnapshot{FSMSnapshot: snapshot, snapshots: snapshots, restores: snapshots.restores.Load()}, nil
}

// ownSnapshot is a snapshot that holds the snapshotLock from Persist to
// Release. In between, raft records the snapshot and compacts its log.
type ownSnapshot struct {
	raft.FSMSnapshot
	snapshots *snapshotLock
	restores  uint64 // snapshots.restores at the start of this snapshot
	locked    bool
}

// Persist writes the snapshot, unless the state was replaced since its start.
func (s *ownSnapshot) Persist(sink raft.SnapshotSink) error {
	s.snapshots.slot <- struct{}{}
	s.locked = true
	if s.snapshots.restores.Load() != s.restores {
		return errSuperseded
	}
	return s.FSMSnapshot.Persist(sink)
}

// Release ends the snapshot. Raft also calls it without Persist.
func (s *ownSnapshot) Release() {
	if s.locked {
		<-s.snapshots.slot
	}
	s.FSMSnapshot.Release()
}
