package state

import (
	"fmt"
	"runtime/debug"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/state/fsmpb"
)

// Consistency is the data with which nodes find out whether their states have
// diverged. At a [RecordStateHash] command, each node records the hash of its
// state. A later [VerifyState] command contains the hash that most voters have
// recorded.
type Consistency struct {
	Level        uint32 // feature level of the cluster
	Applied      uint64 // index of the last entry in the state
	Hash         uint64 // of the state after that entry
	RecordedAt   uint64 // index of the last RecordStateHash; 0 if there is none
	RecordedHash uint64 // of the state before that entry

	// Changes is the number of successful commands since RecordedAt. The
	// commands of the consistency check itself do not count.
	Changes uint64

	// Verified is the last RecordedAt at which this node had the same hash
	// as most voters.
	Verified uint64

	// Quarantined is the number of commands that were quarantined because they
	// panicked. QuarantinedAt is the index of the last such command, or 0.
	Quarantined, QuarantinedAt uint64
}

// Pending reports whether the recorded hash is not verified yet.
func (a Consistency) Pending() bool { return a.RecordedAt > a.Verified }

// HasUncheckedPanic reports whether a command was quarantined after the hash
// was recorded. The next consistency check then finds nodes on which the
// command did not panic.
func (a Consistency) HasUncheckedPanic() bool { return a.QuarantinedAt > a.RecordedAt }

func newConsistency(m *fsmpb.Meta) Consistency {
	return Consistency{
		Level:         m.Level,
		Applied:       m.Index,
		Hash:          m.Hash,
		RecordedAt:    m.GetStateHash().GetIndex(),
		RecordedHash:  m.GetStateHash().GetHash(),
		Changes:       m.Changes - m.GetStateHash().GetChanges(),
		Verified:      m.VerifiedIndex,
		Quarantined:   m.Quarantined,
		QuarantinedAt: m.QuarantineIndex,
	}
}

// Consistency returns the data for comparing the state.
func (s *State) Consistency() Consistency { return newConsistency(s.meta) }

// Consistency returns the data for comparing the state.
func (v *View) Consistency() Consistency { return newConsistency(v.meta) }

// recordStateHash records the hash of the state before this entry.
func (t *tx) recordStateHash(*RecordStateHash) *Result {
	m := t.batch.meta
	m.StateHash = &fsmpb.StateHash{Index: m.Index, Hash: m.Hash, Changes: m.Changes}
	return &Result{}
}

// verifyState compares the recorded hash of this node with the hash of most
// voters. A node with another hash stops before this entry.
func (t *tx) verifyState(c *VerifyState) *Result {
	m := t.batch.meta
	if c.Index == 0 || c.Index != m.GetStateHash().GetIndex() {
		return outdated("the state has recorded no hash at this index")
	}
	if c.Hash != m.StateHash.Hash {
		t.failEntry(fmt.Errorf("%w: before entry %d the hash of this node's state is %016x, "+
			"and that of most voters %016x",
			chaterr.ErrDiverged, c.Index, m.StateHash.Hash, c.Hash))
	}
	m.VerifiedIndex = c.Index
	return &Result{}
}

// failEntry makes Apply return an error for the entry. The first error counts.
func (t *tx) failEntry(err error) {
	if t.err == nil {
		t.err = err
	}
}

// Panic describes a command that was quarantined because it panicked.
type Panic struct {
	Entry, Command uint64
	Kind           fsmpb.Kind
	Cause          string // message and stack, which may differ between nodes
}

// runWithRecover is run for commands that may panic. A command that panics is
// rejected, on every node alike. If it panics on one node only, because of a
// corrupt record or bad memory, the next consistency check finds that node. A
// panic of the store does not get here: record_reader.go turns it into an
// error.
func (t *tx) runWithRecover(d decodedCommand) (r *Result, p *Panic) {
	defer func() {
		if cause := recover(); cause != nil {
			r = newRejection(fsmpb.Reason_REASON_QUARANTINED)
			p = &Panic{
				Entry: t.batch.meta.Index,
				Kind:  d.command.Kind,
				Cause: fmt.Sprintf("%v\n%s", cause, debug.Stack()),
			}
		}
	}()
	return t.run(d), nil
}

// quarantineCommand counts a command that panicked.
func (b *Batch) quarantineCommand(number int, p *Panic) {
	p.Command = uint64(number)
	b.panics = append(b.panics, *p)
	b.meta.Quarantined++
	b.meta.QuarantineIndex = b.meta.Index
}
