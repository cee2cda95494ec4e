package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"go.uber.org/zap"

	"example.com/chat/fsm/bucket"
	"example.com/chat/fsm/internal/fencing"
	"example.com/chat/fsm/internal/store"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/wait"
)

const (
	// Deleted text must be gone after two windows, although writing a base and
	// deleting objects take time. So a base is due earlier than after a window,
	// by the window divided by reserveDivisor.
	reserveDivisor = 8

	// A keeper makes passesPerWindow passes in a window, but at least one in
	// maxPassInterval. One of passesPerCheck passes checks the objects.
	passesPerWindow, passesPerCheck = 32, 12
	maxPassInterval                 = 5 * time.Minute

	// The backoff after a failure doubles from firstBackoff. A part of a base
	// gets partAttempts attempts, which bridge two minutes.
	firstBackoff, partAttempts = time.Second, 8

	// progressInterval is the time between two log lines about a base.
	progressInterval = time.Minute
)

// keeper writes bases, checks objects and deletes old ones, for one term of the
// leader. It works beside logLoop, so that nothing of this delays the log.
type keeper struct {
	Options
	Window    time.Duration // the setting when the keeper began
	progress  *progress
	clusterID string
	term      uint64

	passes  int    // so far
	checked uint64 // check has read the log objects up to this entry
}

func (k *keeper) leads() bool {
	return k.Replica.Leading() && k.Replica.Term() == k.term && k.Replica.Err() == nil
}

// confirmLeadership fails if another leader may have begun a base.
func (k *keeper) confirmLeadership(ctx context.Context) error {
	if err := k.Replica.Linearizable(ctx); err != nil || k.leads() {
		return err
	}
	return chaterr.ErrNoLeader
}

// run makes a pass regularly, and when a base is needed, until ctx ends.
func (k *keeper) run(ctx context.Context) {
	reset := func(s *progressState) { s.baseBytes, s.stateBytes, s.baseErr = 0, 0, nil }
	k.progress.update(reset) // the former leader may have been writing a base
	defer k.progress.update(reset)
	interval := min(k.Window/passesPerWindow, maxPassInterval)
	var next time.Time
	for pause := firstBackoff; wait.Sleep(ctx, pollInterval); {
		s := k.progress.get()
		if s.position == 0 || time.Now().Before(next) && (!s.needsBase || s.baseErr != nil) {
			continue
		}
		k.checked = cmp.Or(k.checked, s.position)
		err := fencing.Cause(k.pass(ctx))
		if ctx.Err() != nil {
			return
		}
		k.progress.update(func(s *progressState) {
			if s.baseErr == nil {
				s.baseErrSince = time.Now()
			}
			s.baseErr = err
		})
		if err == nil {
			next, pause = time.Now().Add(interval), firstBackoff
			continue
		}
		k.Logger.Warn("cannot write a base or delete old objects; trying again",
			zap.Duration("in", pause), zap.Error(err))
		next, pause = time.Now().Add(pause), min(2*pause, max(interval, firstBackoff))
	}
}

func (k *keeper) pass(ctx context.Context) error {
	if err := k.Bucket.Check(ctx); errors.Is(err, chaterr.ErrNoBucket) {
		k.progress.update((*progressState).turnOff)
		return nil
	} else if err != nil {
		return err
	}
	bases, err := ListBases(ctx, k.Bucket, k.clusterID)
	if err != nil {
		return err
	}
	k.reportOldest(bases)
	// An unfinished base may be the only trace of a gap.
	unfinished := slices.ContainsFunc(bases, func(s Base) bool { return !s.Done })
	newest := newestBase(bases)
	if !newest.Done || newest.Index < k.KeySince() {
		k.progress.update((*progressState).requireBase)
	} else if (unfinished || k.passes%passesPerCheck == 0) && !k.progress.get().needsBase {
		if err := k.check(ctx, newest); err != nil {
			return err
		}
	}
	// Expiry comes first, because a full bucket rejects the base. But a bucket
	// that rejects deletions must still get its bases.
	err = k.expire(ctx)
	if k.isBaseDue(newest) {
		err = cmp.Or(k.writeBase(ctx), err)
	}
	k.passes++
	return err
}

func (k *keeper) isBaseDue(newest Base) bool {
	_, now := k.Replica.Clock()
	// The base may be from a clock that was far ahead.
	isOld := now.Sub(newest.Start).Abs() >= k.Window-k.Window/reserveDivisor
	return k.progress.get().needsBase || isOld && k.Replica.Applied() > newest.Index
}

// reportOldest updates the oldest time in the status.
func (k *keeper) reportOldest(bases []Base) {
	var oldest time.Time
	if complete := completeBases(bases); len(complete) > 0 {
		oldest = complete[0].Time
	}
	k.progress.update(func(s *progressState) { s.oldest = oldest })
}

// writeBase stores a copy of the present state.
func (k *keeper) writeBase(ctx context.Context) error {
	start, breaks := time.Now(), k.progress.get().breaks
	if err := k.confirmLeadership(ctx); err != nil {
		return err
	}
	k.BeforeBase(ctx)
	applied := k.Replica.Applied()
	if err := k.Replica.Snapshot(); err != nil {
		return fmt.Errorf("take a snapshot: %w", err)
	}
	size, _ := k.State.SnapshotSpace()
	k.Logger.Info("writing a base", zap.Uint64("state_bytes", size))
	k.progress.update(func(s *progressState) { s.stateBytes = max(int64(size), 1) })
	defer k.progress.update(func(s *progressState) { s.baseBytes, s.stateBytes = 0, 0 })

	_, now := k.Replica.Clock()
	b := &baseBucket{Bucket: k.Bucket, keeper: k, lastLog: start}
	base, err := WriteBase(ctx, b, k.clusterID, now, func(w io.Writer) (store.Position, error) {
		p, err := k.State.WriteBase(w)
		if err == nil && p.Index < applied {
			err = fmt.Errorf("the snapshot ends with entry %d instead of %d", p.Index, applied)
		}
		return p, err
	})
	if err != nil {
		return err
	}
	k.progress.update(func(s *progressState) {
		s.needsBase, s.oldest = s.needsBase && s.breaks != breaks, cmp.Or(s.oldest, base.Time)
	})
	k.Logger.Info("wrote a base",
		zap.Uint64("entry", base.Index), zap.Int64("bytes", base.Size), zap.Duration("took", time.Since(start)))
	return nil
}

// baseBucket is the bucket for the objects of a base. A base can take hours, so
// its progress is reported, and a short failure of the bucket does not end it.
type baseBucket struct {
	bucket.Bucket
	keeper  *keeper
	lastLog time.Time
}

// Put stores an object. r must be an [io.ReaderAt].
func (b *baseBucket) Put(ctx context.Context, key string, r io.Reader, size int64) error {
	k := b.keeper
	for attempt, pause := 1, firstBackoff; ; attempt, pause = attempt+1, 2*pause {
		// The next leader deletes unfinished bases, so a deposed leader must
		// not finish one.
		err := k.confirmLeadership(ctx)
		if err == nil {
			err = b.Bucket.Put(ctx, key, io.NewSectionReader(r.(io.ReaderAt), 0, size), size)
		}
		if err == nil {
			break
		}
		if attempt == partAttempts || errors.Is(err, chaterr.ErrNoBucket) || !wait.Sleep(ctx, pause) {
			return err
		}
	}
	k.progress.update(func(s *progressState) { s.baseBytes += size })
	if s := k.progress.get(); time.Since(b.lastLog) >= progressInterval {
		b.lastLog = time.Now()
		k.Logger.Info("writing a base", zap.Int64("bytes", s.baseBytes), zap.Int64("state_bytes", s.stateBytes))
	}
	return nil
}

// check requires a new base if the newest base and the log after it do not lead
// to the present. Otherwise one lost object would spoil all times until the
// next base. check lists all these objects, and reads each new log object once.
func (k *keeper) check(ctx context.Context, base Base) error {
	objects := 0
	for _, err := range k.Bucket.List(ctx, base.Prefix(), "") {
		if objects++; err != nil {
			return err
		}
	}
	position, reached := k.progress.get().position, base.Index
	for o, err := range ListLog(ctx, k.Bucket, k.clusterID, base.Index) {
		if err == nil && o.Last > k.checked {
			_, err = ReadLog(ctx, k.Bucket, o)
		}
		if errors.Is(err, chaterr.ErrCorrupt) {
			continue // an object of another leader may have the same entries
		} else if err != nil {
			return err
		}
		if o.First <= reached+1 {
			reached = o.Last
		}
		if reached >= position {
			break
		}
	}
	k.checked = position
	if missing := base.parts() + 1 - objects; missing > 0 || reached < position {
		k.Logger.Error("objects of the backup are missing or corrupt; writing a new base",
			zap.String("base", base.Prefix()), zap.Int("missing_parts", missing), zap.Uint64("log_ends", reached))
		k.progress.update((*progressState).requireBase)
	}
	return nil
}
