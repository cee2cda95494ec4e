// Package restore turns the continuous backup in a bucket into the state of a
// new cluster. A [Restorer] does that in a node that starts, and package
// offline does it without a node. DESIGN.md has the rules.
package restore

import (
	"context"
	"io"
	"math"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"example.com/chat/fsm/internal/fencing"
	"example.com/chat/fsm/internal/store"
	"example.com/chat/internal/state"
)

// ApplyBatch is the number of entries that are applied in one batch.
const ApplyBatch = 128

// Result describes a state that was loaded; see offline.Restored.
type Result struct {
	OldClusterID, NewClusterID string
	LastEntry                  uint64
	LastTime                   time.Time
	ConfirmedEntry             uint64
	Newest                     bool
	Warnings, Corruption       []string
}

// Load fills an empty state with the changes before a time, from the best base
// that is left. After [ErrUnusableBase], retry with another empty state.
func (c *Catalog) Load(ctx context.Context, f *store.FSM, timeMS int64) (Result, error) {
	h, s, err := c.Find(ctx, timeMS)
	if err != nil {
		return Result{}, err
	}
	if err := h.Load(ctx, f, s, math.MaxUint64, timeMS, func() {}); err != nil {
		return Result{}, err
	}

	// Corruption may have ended the log before the time.
	if _, best, err := c.Find(ctx, timeMS); err != nil {
		return Result{}, err
	} else if best.Base != s.Base {
		return Result{}, ErrUnusableBase
	}

	r := Result{
		OldClusterID:   h.ClusterID,
		LastEntry:      f.Applied(),
		LastTime:       time.UnixMilli(f.TimeMS()),
		ConfirmedEntry: f.Consistency().Verified,
		Newest:         h.endsBefore(timeMS),
		Warnings:       c.Warnings(h, f.Applied(), timeMS),
	}
	for _, corruption := range h.Corruption {
		r.Corruption = append(r.Corruption, corruption.Error())
	}
	return r, nil
}

// IsComplete reports whether the state f, which [Catalog.Load] has filled with the
// newest state, has each change that the owner of an ended lease has shown. That
// is known after a clean shutdown, and after any end of a node that stores each
// change in the bucket first.
func IsComplete(ended fencing.Lease, r Result, f *store.FSM) bool {
	if len(r.Corruption) > 0 {
		return false
	}

	isClean := ended.IsClean() && ended.Cluster == r.OldClusterID
	// Changes stop waiting for the bucket as soon as the backup is turned off.
	return isClean || (ended.HasPromised(r.LastEntry) && f.BackupWindow().Duration > 0)
}

// ImportState fills an empty state from a backup.
func ImportState(f *store.FSM, backup io.Reader) error {
	if err := f.Snapshots().Import(backup); err != nil {
		return err
	}
	return f.InstallNewestSnapshot()
}

// ApplyEntries applies entries as raft does, and skips those that the state
// already contains. It overwrites the slice.
func ApplyEntries(f *store.FSM, entries []*raft.Log) error {
	// Raft passes only these two types to a state machine.
	entries = slices.DeleteFunc(entries, func(e *raft.Log) bool {
		return e.Type != raft.LogCommand && e.Type != raft.LogConfiguration
	})
	for batch := range slices.Chunk(entries, ApplyBatch) {
		f.ApplyBatch(batch)
	}
	return f.Err()
}

// Reset turns a state into that of a new cluster, whose log continues after the
// only snapshot. It returns the term of that snapshot.
func Reset(f *store.FSM, c state.NewCluster, servers raft.Configuration) (term uint64, err error) {
	index, term := f.Position()
	if newest, ok := f.Snapshots().Newest(); ok {
		index = max(index, newest.Index)
		term = max(term, newest.Term)
	}
	return term, f.ResetForNewCluster(c, servers, index, term)
}
