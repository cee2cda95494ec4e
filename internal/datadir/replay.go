package datadir

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"example.com/chat/fsm"
	"example.com/chat/internal/chaterr"
)

// Replayed is the result of Replay.
type Replayed struct {
	From, To uint64   // last log entry that the state contained before and after
	Level    uint32   // feature level of the cluster
	Hash     uint64   // hash of all changes since feature level 2; 0 below it
	Content  [32]byte // SHA-256 of all records
}

// replayBatch is the number of entries that are applied at once.
const replayBatch = 128

// Replay applies the entries of the raft log in a data directory that the state
// does not contain yet. It uses a temporary copy of the state, because the last
// entries of the log may not have been committed.
func Replay(dir string, log *zap.Logger) (r Replayed, err error) {
	d, err := openExistingDir(dir)
	if err != nil {
		return r, err
	}
	copied := filepath.Join(dir, "replay.tmp")
	defer func() { err = errors.Join(err, os.RemoveAll(copied), d.Close()) }()
	if err := os.RemoveAll(copied); err != nil { // of an interrupted call
		return r, err
	}
	if err := fsm.CopyDir(d.StateDir(), copied); err != nil {
		return r, err
	}
	f, err := openState(copied, log)
	if err != nil {
		return r, err
	}
	r.From = f.Applied()
	err = d.replayLog(f)
	comparison := f.Comparison()
	r.To, r.Level, r.Hash = f.Applied(), comparison.Level, comparison.Hash
	if err == nil {
		r.Content, err = hashRecords(f)
	}
	return r, errors.Join(err, f.Close())
}

// replayLog applies all log entries that the state does not contain yet.
func (d *Dir) replayLog(f *fsm.FSM) error {
	log := d.log
	first, err := log.FirstIndex()
	if err != nil {
		return err
	}
	last, err := log.LastIndex()
	if err != nil {
		return err
	}
	// After f.Applied, the newest snapshot may cover more entries, which have
	// no commands.
	covered := f.Applied()
	if newest, ok := f.Snapshots().Newest(); ok {
		covered = max(covered, newest.Index)
	}
	if err := checkLogStart(first, covered); err != nil {
		return err
	}
	var batch []*raft.Log
	for i := max(f.Applied()+1, first); i <= last; i++ {
		entry := new(raft.Log)
		if err := log.GetLog(i, entry); err != nil {
			return fmt.Errorf("entry %d: %w", i, err)
		}
		// raft passes only these to a state machine
		if entry.Type == raft.LogCommand || entry.Type == raft.LogConfiguration {
			batch = append(batch, entry)
		}
		if len(batch) == replayBatch || i == last && len(batch) > 0 {
			f.ApplyBatch(batch)
			batch = nil
			if err := f.Err(); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkLogStart fails if entries are missing between the last one that the
// state covers and the first one in the log.
func checkLogStart(first, covered uint64) error {
	if first > covered+1 {
		return fmt.Errorf("%w: the log begins at entry %d, but the state ends at entry %d", chaterr.ErrCorrupt, first, covered)
	}
	return nil
}

// hashRecords returns the SHA-256 of all records in the state.
func hashRecords(f *fsm.FSM) (sum [32]byte, err error) {
	view, err := f.View()
	if err != nil {
		return sum, err
	}
	h := sha256.New()
	err = view.Records(func(key, value []byte) bool {
		_, _ = fmt.Fprintf(h, "%d %d ", len(key), len(value)) // a hash never fails
		h.Write(key)
		h.Write(value)
		return true
	})
	h.Sum(sum[:0])
	return sum, errors.Join(err, view.Close())
}
