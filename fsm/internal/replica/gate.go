package replica

import (
	"context"
	"fmt"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"example.com/chat/fsm/internal/replica/admission"
	"example.com/chat/internal/base/background"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/state/fsmpb"
)

const (
	// While entries wait at the gate, further ones join them for the next upload:
	// one in each heldEntryInterval, or sooner if it is full, up to maxHeldBatches.
	heldEntryInterval = 10 * time.Millisecond
	maxHeldBatches    = 32

	// heldMarkerDelay is how long read markers wait for an entry that they can
	// join, while each entry costs an upload.
	heldMarkerDelay = 600 * time.Millisecond

	// showTimeout is how long a read waits for the gate after the start.
	showTimeout = 5 * time.Second
)

var errHidden = fmt.Errorf("%w: this node has not confirmed yet that its bucket contains its state", chaterr.ErrNoLeader)

// Gate stores the second copy of the log for a voter that is alone, and expects
// to lose its disk. Such a voter applies a committed entry only after the gate
// has stored it, so no response, event, read or snapshot shows a change that
// could still be lost. See "Store before apply" in the DESIGN.md of package
// backup. Only Await blocks.
type Gate interface {
	// IsOn is false if the cluster has no backup. Nothing waits then.
	IsOn() bool
	// CheckLog returns nil if the gate can store the next entry without a further
	// command. Its error wraps [chaterr.ErrNoLeader].
	CheckLog() error
	// CheckRestore is like CheckLog, and also fails if a restore would not reach
	// that entry.
	CheckRestore() error
	// Request has the log stored up to a committed entry.
	Request(index uint64)
	// Await waits a moment, and reports whether the log is stored up to a
	// requested entry. After an error, it never will be.
	Await(index uint64) (bool, error)
}

// gateState is what a replica knows about its [Gate].
type gateState struct {
	Gate // nil if the node keeps its disk

	// isArmed is true if entries wait whenever this node is the only voter. It is
	// false at first, because the gate needs the state, and commands of its own,
	// before it can store anything.
	isArmed atomic.Bool
	// isHolding is true while an entry waits.
	isHolding atomic.Bool
	// isShown is true once the state from before the start may be read.
	isShown atomic.Bool

	// aloneUntil is an entry whose commit shows that a further voter has the
	// earlier entries. Only raft's goroutine for the FSM uses it.
	aloneUntil uint64
}

// SetGate makes entries wait for g while this node is the only voter. Call it
// before Start.
func (r *Replica) SetGate(g Gate) { r.gate.Gate = g }

// IsOnlyVoter reports whether this node commits entries without another node,
// according to its newest configuration. It does not block.
func (r *Replica) IsOnlyVoter() bool {
	run := r.raft.Load()
	if run == nil {
		return false
	}

	isVoter := false
	for _, s := range run.servers() {
		if s.Suffrage != raft.Voter {
			continue
		}
		if s.ID != run.config.LocalID {
			return false
		}
		isVoter = true
	}
	return isVoter
}

func (r *Replica) needsGate() bool { return r.gate.Gate != nil && r.IsOnlyVoter() && r.gate.IsOn() }

// holdsEntries reports whether each new entry waits for the gate.
func (r *Replica) holdsEntries() bool { return r.gate.isArmed.Load() && r.needsGate() }

// CheckShown returns an error while nobody may read the state of this node. A
// start applies the whole log, whose last entries may never have passed the
// gate. CheckShown does not block, and its error wraps [chaterr.ErrNoLeader].
func (r *Replica) CheckShown() error {
	if r.gate.Gate != nil && !r.gate.isShown.Load() && r.IsOnlyVoter() {
		return errHidden
	}
	return nil
}

// LastShown returns the last entry that somebody may have seen, or 0. isGated is
// false unless all later entries have to pass the gate.
//
// A node that hides its state has shown nothing itself, but its log can contain
// changes from a run without the gate. The caller knows that the entries up to
// gatedTerm and gatedUntil have had to pass it, so LastShown omits these. The
// result is too high if the log does not tell.
func (r *Replica) LastShown(gatedTerm uint64, gatedUntil time.Time) (index uint64, isGated bool) {
	if !r.needsGate() {
		return 0, false
	}
	if r.CheckShown() == nil {
		return r.lastAppliedCommand(), true
	}

	for index = r.LastIndex(); index > 0; index-- {
		var stored raft.Log
		if r.ReadEntry(index, &stored) != nil {
			return index, true
		}
		isOwn := r.Leading() && stored.Term == r.Term()
		if stored.Type != raft.LogCommand || isOwn {
			continue
		}

		var entry fsmpb.Entry
		if fsmpb.UnmarshalEntry(stored.Data, &entry) != nil {
			return index, true
		}
		wasGated := stored.Term <= gatedTerm && entry.TimeMs <= gatedUntil.UnixMilli()
		switch {
		case wasGated, slices.ContainsFunc(entry.Commands, formsCluster):
			return 0, true
		case slices.ContainsFunc(entry.Commands, isVisible):
			return index, true
		}
	}
	return 0, true
}

// lastAppliedCommand is [Replica.Applied] without the changes of raft's
// configuration at the end, which do not wait at the gate.
func (r *Replica) lastAppliedCommand() uint64 {
	index := r.Applied()
	var stored raft.Log
	for index > 1 && r.ReadEntry(index, &stored) == nil && stored.Type != raft.LogCommand {
		index--
	}
	return index
}

func formsCluster(c *fsmpb.Command) bool { return c.Kind == fsmpb.Kind_KIND_FORM_CLUSTER }
func isVisible(c *fsmpb.Command) bool    { return !preparesBackup(c.Kind) }

// awaitShown waits until the gate has stored the state, and accepts changes. The
// node must have applied all entries from before its start.
func (r *Replica) awaitShown(ctx context.Context) error {
	if r.gate.Gate == nil || r.gate.isShown.Load() {
		return nil
	}

	for end := time.Now().Add(showTimeout); r.needsGate() && !r.hasStoredState(); {
		if !wait.Sleep(ctx, wait.PollInterval) || time.Now().After(end) {
			return errHidden
		}
	}
	r.gate.isShown.Store(true)
	return nil
}

// hasStoredState reports whether the gate has stored each applied entry. That
// includes the commands that have prepared the backup, because a cursor can name
// their entries.
func (r *Replica) hasStoredState() bool {
	if r.gate.CheckRestore() != nil {
		return false
	}

	index := r.Applied()
	r.gate.Request(index)
	isStored, _ := r.gate.Await(index) // the node is shutting down
	return isStored
}

// admitCaller rejects a command that a restore would not contain. Background work
// may continue while the backup needs a base, because the base waits for it.
func (r *Replica) admitCaller(ctx context.Context) error {
	if background.IsMarked(ctx) || !r.needsGate() {
		return nil
	}
	return r.gate.CheckRestore()
}

// admitToLog returns the proposals that may enter the log, and fails the others.
// It arms the gate, so the first entry that somebody could see already waits.
func (r *Replica) admitToLog(batch []*admission.Proposal) []*admission.Proposal {
	g := &r.gate
	if g.Gate == nil {
		return batch
	}

	err := g.CheckLog()
	if err == nil && r.confirmedTerm.Load() == r.Term() {
		g.isArmed.Store(true)
	}
	if !r.needsGate() {
		if err != nil {
			g.isArmed.Store(false)
		}
		return batch
	}

	if err == nil && !g.isArmed.Load() {
		err = chaterr.ErrNoLeader
	}
	if err == nil || !r.Formed() {
		return batch
	}
	return slices.DeleteFunc(batch, func(p *admission.Proposal) bool {
		if preparesBackup(p.Command.Kind) {
			return false
		}
		r.proposals.Fail([]*admission.Proposal{p}, err)
		return true
	})
}

// preparesBackup reports whether the gate may need a command before it can store
// an entry. No user sees such a command.
func preparesBackup(kind fsmpb.Kind) bool {
	return kind == fsmpb.Kind_KIND_REPLACE_BUCKET_GENERATION ||
		kind == fsmpb.Kind_KIND_EXTEND_BACKUP_WINDOW ||
		kind == fsmpb.Kind_KIND_REPLACE_BACKUP_KEY
}

// awaitPastGate returns the result of await, which needs raft's goroutine for the
// FSM. It gives up if an entry blocks that goroutine because the gate fails.
// await then continues in the background.
func (r *Replica) awaitPastGate(await func() error) error {
	if r.gate.Gate == nil {
		return await()
	}

	done := make(chan error, 1)
	if !r.spawn(func() { done <- await() }) {
		return chaterr.ErrClosed
	}
	for {
		select {
		case err := <-done:
			return err
		case <-time.After(wait.CheckInterval):
		}
		if err := r.checkNotBlocked(); err != nil {
			return err
		}
	}
}

// checkNotBlocked returns an error while an entry waits for a gate that fails.
func (r *Replica) checkNotBlocked() error {
	if r.gate.isHolding.Load() {
		return r.gate.CheckLog()
	}
	return nil
}

// gatedFSM applies entries after they have passed the gate. Raft calls it from
// one goroutine.
type gatedFSM struct {
	raft.BatchingFSM
	replica *Replica
	run     *raftRun

	// stopped is set when raft has to stop while an entry waits. Raft then counts
	// entries as applied that the state does not contain.
	stopped error
}

// withGate returns the FSM for one run of raft.
func (r *Replica) withGate(run *raftRun) raft.BatchingFSM {
	if r.gate.Gate == nil {
		return r.options.FSM
	}
	return &gatedFSM{BatchingFSM: r.options.FSM, replica: r, run: run}
}

// Apply applies one entry.
func (f *gatedFSM) Apply(l *raft.Log) any { return f.ApplyBatch([]*raft.Log{l})[0] }

// ApplyBatch applies several entries. Once it has given up waiting, it applies
// nothing any more, and the entries stay in the log for the next start.
func (f *gatedFSM) ApplyBatch(logs []*raft.Log) []any {
	if f.stopped == nil {
		f.stopped = f.await(lastCommand(logs))
	}
	if f.stopped != nil {
		return slices.Repeat([]any{f.stopped}, len(logs))
	}
	return f.BatchingFSM.ApplyBatch(logs)
}

// Snapshot starts a snapshot of the state.
func (f *gatedFSM) Snapshot() (raft.FSMSnapshot, error) {
	if f.stopped != nil {
		return nil, f.stopped
	}
	return f.BatchingFSM.Snapshot()
}

// await returns nil when an entry may be applied.
func (f *gatedFSM) await(index uint64) error {
	r := f.replica
	g := &r.gate
	if !f.mayBeOnlyCopy() {
		if !r.Leading() {
			g.isArmed.Store(false)
		}
		return nil
	}
	if !g.isArmed.Load() || !g.IsOn() || index <= r.Applied() {
		return nil
	}

	g.isHolding.Store(true)
	defer g.isHolding.Store(false)
	g.Request(max(index, r.Committed())) // later entries are uploaded while this one is applied
	for f.mayBeOnlyCopy() {
		if isStored, err := g.Await(index); isStored || err != nil {
			return err
		}
		if r.ctx.Err() != nil || r.failure.isSet() || wait.IsClosed(f.run.replaced) {
			return chaterr.ErrClosed
		}
	}
	return nil
}

// mayBeOnlyCopy reports whether this node may be the only voter that has stored
// a committed entry. After a promotion, that lasts until the promotion itself is
// committed.
func (f *gatedFSM) mayBeOnlyCopy() bool {
	r := f.replica
	g := &r.gate
	if r.IsOnlyVoter() {
		g.aloneUntil = math.MaxUint64
		return true
	}

	if g.aloneUntil == math.MaxUint64 {
		g.aloneUntil = r.LastIndex()
	}
	if r.Committed() >= g.aloneUntil {
		g.aloneUntil = 0
	}
	return g.aloneUntil > 0
}

// lastCommand returns the index of the last entry with commands, or 0.
func lastCommand(logs []*raft.Log) uint64 {
	for _, l := range slices.Backward(logs) {
		if l.Type == raft.LogCommand {
			return l.Index
		}
	}
	return 0
}
