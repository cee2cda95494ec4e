package replication

import (
	"io"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// catchUpTimeout is the time without progress after which a follower no longer
// counts as catching up. The largest message needs 42 s at 200 kbit/s.
const catchUpTimeout = 2 * time.Minute

// catchUp describes a follower that is behind and makes progress. It needs the
// log from its position on, or from its snapshot on. If these entries are
// deleted meanwhile, the follower needs another snapshot, which takes as long
// again. A follower with a slow connection would never catch up.
type catchUp struct {
	installing int // number of calls of InstallSnapshot in progress
	// when the follower last confirmed entries, or a transfer of a snapshot
	// began or ended
	lastProgress time.Time
	installed    bool // the follower has installed a snapshot
	repeats      bool // the follower has needed another snapshot after that
}

// InstallSnapshot sends a snapshot to a follower.
func (t *Transport) InstallSnapshot(id raft.ServerID, address raft.ServerAddress, req *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	t.finishResponse(id, req.Term)
	t.mu.Lock()
	c := t.catchUpLocked(id)
	c.installing++
	c.repeats, c.lastProgress = c.installed, time.Now()
	t.mu.Unlock()
	err := t.RaftTransport.InstallSnapshot(id, address, req, resp, data)
	t.mu.Lock()
	defer t.mu.Unlock()
	c.installing--
	c.lastProgress = time.Now()
	c.installed = c.installed || err == nil && resp.Success
	return err
}

// recordProgress is called when a follower has accepted a request of raft. The
// follower has caught up if it lacks fewer entries than one request can have.
func (t *Transport) recordProgress(id raft.ServerID, req *raft.AppendEntriesRequest) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if lastEntry(req).index+MaxAppendEntries > t.lastStored {
		delete(t.catchUps, id)
	} else {
		t.catchUpLocked(id).lastProgress = time.Now()
	}
}

func (t *Transport) catchUpLocked(id raft.ServerID) *catchUp {
	t.expireCatchUpsLocked()
	if t.catchUps[id] == nil {
		t.catchUps[id] = &catchUp{}
	}
	return t.catchUps[id]
}

func (t *Transport) expireCatchUpsLocked() {
	maps.DeleteFunc(t.catchUps, func(id raft.ServerID, c *catchUp) bool {
		// InstallSnapshot waits for a dead follower without end.
		since, silent := t.silentSince[id]
		isDead := silent && time.Since(since) >= catchUpTimeout
		return (c.installing == 0 || isDead) && time.Since(c.lastProgress) >= catchUpTimeout
	})
}

// recordHeartbeat updates silentSince with the result of a heartbeat.
func (t *Transport) recordHeartbeat(id raft.ServerID, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if err == nil {
		delete(t.silentSince, id)
	} else if _, silent := t.silentSince[id]; !silent {
		t.silentSince[id] = time.Now()
	}
}

// IsSilent reports whether the last heartbeat to a follower has failed.
func (t *Transport) IsSilent(id raft.ServerID) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	_, silent := t.silentSince[id]
	return silent
}

// CatchingUp reports whether a follower receives a snapshot, or is behind and
// receives entries. Old entries should then stay in the log.
func (t *Transport) CatchingUp() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.expireCatchUpsLocked()
	return len(t.catchUps) > 0
}

// RepeatedSnapshots returns the followers that have installed a snapshot, and
// have needed another one before they caught up. They are sorted.
func (t *Transport) RepeatedSnapshots() (ids []raft.ServerID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.expireCatchUpsLocked()
	for id, c := range t.catchUps {
		if c.repeats {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}
