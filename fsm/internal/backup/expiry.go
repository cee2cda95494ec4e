package backup

import (
	"cmp"
	"context"
	"math"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"example.com/chat/fsm/bucket"
	"example.com/chat/internal/peer/nodeinfo"
)

// parallelDeletes is the number of log objects that are deleted concurrently.
// Up to a million of them expire together.
const parallelDeletes = 16

// expire deletes the objects that no time in the window needs, also those of
// earlier clusters. A new leader leaves them for a later pass. own has the bases
// of this cluster, and expire returns those that may be left.
func (k *keeper) expire(ctx context.Context, own []Base) (left []Base, err error) {
	w, err := k.agreeOnWindow(ctx)
	if err != nil || w.Duration != k.Window || !k.Bucket.MayDelete() {
		return own, err
	}

	ids, all, err := listAllBases(ctx, k.Bucket, map[string][]Base{k.clusterID: own})
	if err != nil {
		return own, err
	}
	// This proves that nobody is writing one of the listed bases.
	if err := k.confirmLeadership(ctx); err != nil {
		return own, err
	}
	now, err := k.Replica.ExpiryTime(ctx)
	if err != nil {
		return own, err
	}

	record := &k.reader.record
	record.Good = slices.DeleteFunc(record.Good, func(key string) bool {
		isListed := slices.ContainsFunc(all, func(s Base) bool { return s.doneKey() == key })
		return !isListed && !k.isRecent(key)
	})

	left = slices.Clone(own)
	sliceEnd := k.endOfSlice()
	for _, id := range ids {
		p := k.planExpiry(all, id, now)
		if id == k.clusterID {
			k.reportOldest(p.kept)
		}

		// A base goes before its log, so that an interrupted expiry leaves no
		// base without its log.
		for _, s := range p.expired {
			if !s.Done {
				err = confirmUnfinished(ctx, k.Bucket, s)
			}
			if err == nil {
				err = DeleteBase(ctx, k.Bucket, s)
			}
			if err != nil {
				return left, err
			}
			left = slices.DeleteFunc(left, func(other Base) bool { return other == s })
			k.Logger.Info("deleted a base", zap.String("base", s.Prefix()), zap.Bool("complete", s.Done))
		}

		if err := k.continueLater(k.deleteLog(ctx, id, p.lastExpired, sliceEnd)); err != nil {
			return left, err
		}
	}
	return left, nil
}

// listAllBases returns the clusters that have objects, and all their bases.
// known has the bases of the clusters that need no further listing.
func listAllBases(ctx context.Context, b bucket.Bucket, known map[string][]Base) (ids []string, all []Base, err error) {
	ids, err = ListClusters(ctx, b)
	for i := 0; i < len(ids) && err == nil; i++ {
		bases, isKnown := known[ids[i]]
		if !isKnown {
			bases, err = ListBases(ctx, b, ids[i])
		}
		all = append(all, bases...)
	}
	return ids, all, err
}

// expiryPlan says what expires of the backup of one cluster.
type expiryPlan struct {
	kept, expired []Base
	lastExpired   uint64 // log objects expire unless they have a later entry
}

// planExpiry keeps the newest base that is older than the window and has been
// read back, and all that follows it except for replaced shortcuts. all has the
// bases of all clusters. The backup of a former owner ends where such a base of
// another cluster follows it.
func (k *keeper) planExpiry(all []Base, clusterID string, now time.Time) (p expiryPlan) {
	bases := slices.DeleteFunc(slices.Clone(all), func(s Base) bool { return s.ClusterID != clusterID })
	isOld := func(s Base) bool {
		return s.Done && !s.Start.After(now.Add(-k.Window)) && k.reader.record.isGood(s)
	}

	newest := newestBase(bases)
	// A restore is the cure for a clock that was far ahead. The bases of the
	// restored cluster then seem older than those of its predecessor.
	wasAhead := newest.Start.After(now) && nodeinfo.IsRestoredFrom(k.clusterID, clusterID)
	follows := func(s Base) bool {
		isLater := s.Start.After(newest.Start) || (wasAhead && s.ClusterID == k.clusterID)
		return isOld(s) && s.ClusterID != clusterID && isLater
	}
	if clusterID != k.clusterID && slices.ContainsFunc(all, follows) {
		return expiryPlan{expired: bases, lastExpired: math.MaxUint64}
	}

	p.kept = completeBases(bases)
	for i, s := range slices.Backward(p.kept) {
		if isOld(s) {
			p.kept = p.kept[i:]
			p.lastExpired = s.Index
			break
		}
	}

	if clusterID == k.clusterID {
		replaced := k.expiredShortcuts(p.kept)
		p.kept = slices.DeleteFunc(p.kept, func(s Base) bool { return slices.Contains(replaced, s) })
	}
	p.expired = slices.DeleteFunc(bases, func(s Base) bool { return slices.Contains(p.kept, s) })
	return p
}

// deleteLog deletes the log objects of a cluster that have no entry after last.
// It fails with errSliceEnded if some are left at sliceEnd, unless that is zero.
func (k *keeper) deleteLog(ctx context.Context, clusterID string, last uint64, sliceEnd time.Time) error {
	if last == 0 {
		return nil
	}

	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var deletes sync.WaitGroup
	var unfinished error
	slots := make(chan struct{}, parallelDeletes)
	for o, err := range ListLog(ctx, k.Bucket, clusterID, 0) {
		if err != nil {
			fail(err)
		}
		if ctx.Err() != nil || o.Last > last {
			break
		}
		slots <- struct{}{}
		deletes.Go(func() {
			defer func() { <-slots }()
			if err := k.Bucket.Delete(ctx, o.Key()); err != nil {
				fail(err)
			}
		})

		if !sliceEnd.IsZero() && time.Now().After(sliceEnd) {
			unfinished = errSliceEnded
			break
		}
	}

	deletes.Wait()
	return cmp.Or(context.Cause(ctx), unfinished)
}
