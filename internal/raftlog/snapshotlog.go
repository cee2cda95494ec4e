package raftlog

import (
	"errors"
	"runtime"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// snapshotLog adds the last entry of the newest snapshot to a log that does not
// contain it, and deletes entries that conflict with the snapshot. This
// prevents three defects of raft, in a follower whose log conflicts with an
// installed snapshot:
//
//   - The follower cannot prove that it has the snapshot's entry, so it
//     installs the snapshot again and again (hashicorp/raft#697). snapshotLog
//     returns that entry.
//   - The conflicting entries stay in the log. If the node becomes the leader,
//     it sends them to other followers, which apply entries that were never
//     committed. snapshotLog deletes them (step 7 of InstallSnapshot in figure
//     13 of the raft paper).
//   - Raft remembers the last conflicting entry as its last entry. Its term is
//     lower than that of the snapshot, so raft votes for candidates without the
//     committed entries; and if it has the index of the snapshot's entry, raft
//     never accepts the next entries. Raft reads its last entry only at its
//     start, so snapshotLog requests a restart. It also ends raft's main
//     goroutine, before that answers the leader.
type snapshotLog struct {
	raft.LogStore
	snapshot atomic.Pointer[entryID] // the last entry of the newest snapshot; nil if there is none
	// requests a restart of raft, and does not wait; nil while raft does not
	// run
	restart func()
}

type entryID struct{ index, term uint64 }

// GetLog returns the stored entry. It returns an empty entry for the snapshot's
// entry only if the log does not contain that: leaders send the real one to
// followers.
func (s *snapshotLog) GetLog(index uint64, l *raft.Log) error {
	snapshot := s.snapshot.Load()
	if snapshot == nil || snapshot.index != index {
		return s.LogStore.GetLog(index, l)
	}
	err := s.LogStore.GetLog(index, l)
	if err == nil && l.Term == snapshot.term {
		return nil
	}
	if err == nil || errors.Is(err, raft.ErrLogNotFound) {
		*l = raft.Log{Index: snapshot.index, Term: snapshot.term, Type: raft.LogNoop}
		return nil
	}
	return err
}

// setSnapshot implements Storage.SetSnapshot.
func (s *snapshotLog) setSnapshot(index, term uint64) error {
	if old := s.snapshot.Load(); old != nil && old.index >= index {
		return nil
	}
	var l raft.Log
	err := s.LogStore.GetLog(index, &l)
	if err != nil && !errors.Is(err, raft.ErrLogNotFound) {
		return err
	}
	conflict := err == nil && l.Term != term
	if err != nil || conflict {
		if err := s.deleteEntries(index, conflict); err != nil {
			return err
		}
	}
	s.snapshot.Store(&entryID{index, term})
	if conflict && s.restart != nil {
		s.restart()
		runtime.Goexit()
	}
	return nil
}

// deleteEntries deletes the entries up to an index, or all entries: those after
// a conflicting entry conflict as well.
func (s *snapshotLog) deleteEntries(index uint64, all bool) error {
	first, err := s.LogStore.FirstIndex()
	if err != nil {
		return err
	}
	last, err := s.LogStore.LastIndex()
	if err != nil || first == 0 || first > index {
		return err
	}
	if !all {
		last = min(last, index)
	}
	return s.LogStore.DeleteRange(first, last)
}
