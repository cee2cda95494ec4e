package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"example.com/chat/fsm/internal/fencing"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/state/fsmpb"
)

const (
	// uploadInterval is the shortest time between the starts of two uploads of
	// new entries. Two seconds must also suffice for an upload that fails with
	// its leader, the time until the followers miss that leader, and another
	// upload.
	uploadInterval = 600 * time.Millisecond
	// maxUploadBackoff is the longest backoff after an upload has failed.
	maxUploadBackoff = 5 * time.Second
	// entryOverhead is about what an entry needs in memory besides its data.
	entryOverhead = 128
)

// logLoop uploads the entries that this node has applied, unless that is the
// task of another node, and those that wait at the gate.
func (u *Uploader) logLoop(ctx context.Context) {
	defer close(u.gate.stopped)
	r := u.options.Replica
	var pace uploadPace
	for u.awaitWork(ctx, &pace) {
		start := time.Now()
		applied := r.Applied()
		s := u.progress.get()
		if u.window() == 0 {
			u.progress.reset()
			continue
		}

		// A state from another node can be ahead of its snapshot. The log may
		// then still have entries that conflict with that state.
		last := min(applied, r.Committed())
		isRequested := u.gate.isRequested(s.position) && r.Leading()
		if isRequested {
			last = r.Committed()
		}
		mustVerify := u.gate.needsVerification()
		hasWork := (s.position < last || mustVerify) && r.Err() == nil && u.options.State.ClusterID() != ""

		// Committed entries are the same on all nodes. So the nodes need not
		// wait for an election, which may never end.
		mayHelp := s.position > 0 && (r.Leader() == "" || u.progress.draining.Load())
		mayUpload := r.Leading() || mayHelp
		isDue := !start.Before(pace.next(isRequested || mustVerify)) || u.progress.draining.Load()
		if hasWork && mayUpload && isDue {
			err := u.upload(ctx, last, mustVerify)
			if ctx.Err() != nil {
				return
			}
			u.recordUpload(err)
			isLone := isRequested && last == s.position+1 && last == r.Committed() && u.hasOneCommand(last)
			pace.record(start, isLone, err)
		}

		u.gate.advance()
		u.progress.markComplete(start, applied)
	}
}

// hasOneCommand reports whether an entry of the log contains exactly one command.
func (u *Uploader) hasOneCommand(index uint64) bool {
	var stored raft.Log
	var entry fsmpb.Entry
	return u.options.Replica.ReadEntry(index, &stored) == nil &&
		fsmpb.UnmarshalEntry(stored.Data, &entry) == nil && len(entry.Commands) == 1
}

// uploadPace limits the rate of uploads.
type uploadPace struct {
	lastStart time.Time
	wasLone   bool // see loneInterval
	failures  int  // in a row
}

// next returns the earliest start of the next upload. isAwaited says that changes
// wait for it.
func (p *uploadPace) next(isAwaited bool) time.Time {
	if isAwaited && p.wasLone && p.failures == 0 {
		return p.lastStart.Add(loneInterval)
	}
	if isAwaited {
		return p.lastStart.Add(wait.Backoff(p.failures, gateInterval, maxGateBackoff))
	}
	return p.lastStart.Add(wait.Backoff(p.failures, uploadInterval, maxUploadBackoff))
}

func (p *uploadPace) record(start time.Time, isLone bool, err error) {
	p.lastStart = start
	p.wasLone = isLone
	if err == nil {
		p.failures = 0
	} else {
		p.failures++
	}
}

// awaitWork waits for pollInterval, or until an entry waits at the gate and its
// upload is due. It returns false if ctx has ended.
func (u *Uploader) awaitWork(ctx context.Context, pace *uploadPace) bool {
	untilDue := time.Until(pace.next(true))
	if untilDue > 0 && u.gate.isRequested(u.progress.get().position) {
		return wait.Sleep(ctx, min(untilDue, pollInterval))
	}

	select {
	case <-u.gate.requested:
	case <-time.After(pollInterval):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// upload makes one attempt of logLoop.
func (u *Uploader) upload(ctx context.Context, last uint64, mustVerify bool) error {
	if mustVerify {
		if err := u.gate.verify(ctx); err != nil {
			return err
		}
	}

	before := u.gate.ownership()
	if err := u.uploadLog(ctx, last); err != nil {
		return err
	}
	// The leader of several voters must be ready to become the only one.
	if before != (ownership{}) && !u.gate.isNeeded() {
		u.gate.setVerified(before)
	}
	return nil
}

// recordUpload stores the result of uploadLog, and logs the first of a series
// of failures.
func (u *Uploader) recordUpload(err error) {
	if errors.Is(err, chaterr.ErrNoBucket) { // package fencing reports the other owner
		u.progress.update((*progressState).disown)
		return
	}
	if err = fencing.Cause(err); err != nil && u.progress.get().logErr == nil {
		u.options.Logger.Warn("cannot upload the log; trying again", zap.Error(err))
	}
	u.progress.update(func(s *progressState) {
		s.turnOn()
		s.logErr = err
	})
}

// uploadLog uploads the entries up to last. It stores one object after the
// other, so that the loss of all nodes leaves no hole in the bucket.
func (u *Uploader) uploadLog(ctx context.Context, last uint64) error {
	for s := u.progress.get(); s.position < last; s = u.progress.get() {
		entries, err := u.readEntries(s.position, last)
		if errors.Is(err, raft.ErrLogNotFound) && u.options.Replica.Leading() {
			// The bucket may end later than this node has heard.
			if err := u.findPosition(ctx); err != nil {
				return err
			}
			continue
		} else if err != nil {
			return err
		}

		end := s.position
		if s.afterGap {
			end = 0
		}
		o, err := hedge(ctx, u.gate, func(ctx context.Context) (LogObject, error) {
			return WriteLog(ctx, u.options.Bucket, u.options.State.ClusterID(), end, entries)
		})
		if err != nil {
			return err
		}

		u.progress.update(func(s *progressState) {
			if s.position > 0 && s.position < o.Last { // the leader may have told another position meanwhile
				s.position = o.Last
				s.afterGap = false
			}
		})
		u.gate.advance()
	}
	return nil
}

// readEntries returns the entries for one object, which begins after position.
// An unknown position gives [raft.ErrLogNotFound].
func (u *Uploader) readEntries(position, last uint64) (entries []*raft.Log, _ error) {
	if position == 0 {
		return nil, raft.ErrLogNotFound
	}

	for i, size := position+1, 0; i <= last && size < LogObjectSize; i++ {
		e := new(raft.Log)
		if err := u.options.Replica.ReadEntry(i, e); err != nil && len(entries) > 0 {
			break // the next call returns the error
		} else if err != nil {
			return nil, fmt.Errorf("read entry %d: %w", i, err)
		}
		entries = append(entries, e)
		size += entryOverhead + len(e.Data)
	}
	return entries, nil
}

// findPosition asks the bucket where the log continues. If this node cannot
// continue the log or the newest base, the log begins again at the present.
func (u *Uploader) findPosition(ctx context.Context) error {
	b := u.options.Bucket
	r := u.options.Replica
	clusterID := u.options.State.ClusterID()
	if err := b.Check(ctx); err != nil {
		return err
	}

	bases, err := hedge(ctx, u.gate, func(ctx context.Context) ([]Base, error) { return ListBases(ctx, b, clusterID) })
	if err != nil {
		return err
	}
	base := newestBase(bases)
	end, err := hedge(ctx, u.gate, func(ctx context.Context) (LogObject, error) {
		return LogEnd(ctx, b, clusterID, r.Applied())
	})
	if err != nil {
		return err
	}

	if err := r.Linearizable(ctx); err != nil {
		return err
	}
	isOwn, err := hedge(ctx, u.gate, func(ctx context.Context) (bool, error) { return u.isOwnHistory(ctx, end) })
	if err != nil {
		return err
	}

	// A log that ends with the same index as the lost entries must pass them,
	// too, or the next start would take them for newer changes. Once the gate is
	// verified, the log has passed them, and new entries would wait for this call.
	last := max(end.Last, base.Index)
	endsAmongLost := !isOwn && b.IsAlone() && r.Applied() <= last && !u.gate.wasVerified()
	if last > r.Committed() || endsAmongLost {
		if err := u.skipLostEntries(ctx, last); err != nil {
			return err
		}
		isOwn = false
	}

	applied := r.Applied()
	continues := func(position uint64) bool {
		if !isOwn || position == 0 {
			return false
		}
		return position >= applied || r.ReadEntry(position+1, new(raft.Log)) == nil
	}
	position := applied
	needsBase := false
	switch {
	case continues(end.Last):
		position = end.Last
		hasGapAfterBase := end.AfterGap && end.First > base.Index+1
		needsBase = !base.Done || hasGapAfterBase
	case base.Index > end.Last && continues(base.Index):
		position = base.Index
	default:
		needsBase = true
		if base.Done {
			u.options.Logger.Warn("the log does not continue the backup; the times until the next base are lost",
				zap.Uint64("after_entry", max(end.Last, base.Index)), zap.Uint64("continues_after", position))
		}
	}

	u.progress.update(func(s *progressState) {
		s.turnOn()
		s.position = position
		s.afterGap = position != end.Last
		if needsBase {
			s.requireBase()
		}
	})
	return nil
}

// isOwnHistory reports whether the last entry of an object can be an entry of
// this node. It is not if the object is corrupt, or if the cluster has lost
// entries and has used their indexes again.
func (u *Uploader) isOwnHistory(ctx context.Context, o LogObject) (bool, error) {
	var own raft.Log
	if o.Last == 0 || u.options.Replica.ReadEntry(o.Last, &own) != nil {
		return true, nil
	}

	entries, err := ReadLog(ctx, u.options.Bucket, o)
	if errors.Is(err, chaterr.ErrBackupKey) {
		// After a change of the key, a new base follows in any case.
		return o.Last < u.options.KeySince(), nil
	} else if errors.Is(err, chaterr.ErrCorrupt) {
		return false, nil
	} else if err != nil {
		return false, err
	}

	stored := entries[len(entries)-1]
	return stored.Term == own.Term && bytes.Equal(stored.Data, own.Data), nil
}
