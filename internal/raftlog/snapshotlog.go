package raftlog

import (
	"errors"
	"runtime"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// snapshotLog keeps the log consistent with the newest snapshot. Raft has three
// defects in a follower whose log conflicts with a snapshot that it installs:
//
//   - The follower cannot prove that it has the last entry of the snapshot, so
//     it installs the snapshot again and again (hashicorp/raft#697).
//     snapshotLog therefore returns this entry even if the log lacks it.
//   - The conflicting entries stay in the log. If the node becomes the leader,
//     it sends them to other followers, which then apply entries that were
//     never committed. snapshotLog therefore deletes the conflicting entries
//     (step 7 of InstallSnapshot in figure 13 of the raft paper).
//   - Raft remembers the last conflicting entry as the end of its log. The term
//     of this entry is lower than that of the snapshot, so raft votes for
//     candidates that lack committed entries. If the entry has the index of the
//     snapshot, raft also never accepts the next entries. Raft reads the end of
//     its log only when it starts, so snapshotLog requests a restart. It also
//     ends raft's main goroutine before this goroutine answers the leader.
type snapshotLog struct {
	raft.LogStore

	// snapshot is the last entry of the newest snapshot, or nil if there is no
	// snapshot.
	snapshot atomic.Pointer[entryID]

	// restart requests a restart of raft, and does not wait. It is nil while
	// raft does not run.
	restart func()
}

type entryID struct{ index, term uint64 }

// GetLog reads an entry. If the log lacks the last entry of the snapshot,
// GetLog returns an empty entry with its index and term. It prefers the stored
// entry, because a leader must send the real data to its followers.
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

// deleteEntries deletes the entries up to index. If all is true, it also
// deletes the later entries, because the entries after a conflicting entry
// conflict as well.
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
