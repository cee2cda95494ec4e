package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"math"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"example.com/chat/fsm/bucket"
	"example.com/chat/internal/base/chaterr"
)

// Never is a time after all others. All times of a [History] are milliseconds
// since 1970. A restore of this time returns the newest state.
const Never = math.MaxInt64

// History is the continuous backup of one cluster, as its keys describe it. A
// restore, a verification and the leader's read-back all choose their objects
// with it. It forgets the objects that turn out to be corrupt, so its results
// are always those for the rest.
type History struct {
	Bucket    bucket.Bucket
	ClusterID string

	Chains []Chain     // one for each complete base, ordered by their indexes
	Log    []LogObject // ordered by their last entries

	// The fields below also count incomplete bases and corrupt objects.
	StartMS, EndMS int64  // of the first and the last upload
	LastEntry      uint64 // of all objects

	Corruption []error // why objects were forgotten
}

// Chain is a complete base, and how far the log continues it.
type Chain struct {
	Base
	LastEntry uint64 // the last one that can be reached
	UntilMS   int64  // the last time that can be restored, or Never
}

// NewHistory returns the history that has the given result of [ListBases].
// Continue with [History.ListLog].
func NewHistory(b bucket.Bucket, clusterID string, bases []Base) *History {
	h := &History{Bucket: b, ClusterID: clusterID, StartMS: Never}
	for _, s := range bases {
		h.addUpload(s.Start, s.Index)
	}
	for _, s := range completeBases(bases) {
		h.EndMS = max(h.EndMS, s.Time.UnixMilli())
		h.Chains = append(h.Chains, Chain{Base: s})
	}
	return h
}

// ListLog reads the keys of the log after an entry, until more returns false
// for the number of objects so far.
//
// A listing can miss an object that is uploaded meanwhile, and still have a
// later one. So ListLog looks a second time before it believes that entries are
// missing.
func (h *History) ListLog(ctx context.Context, after uint64, more func(objects int) bool) error {
	for end, again := after, true; again; {
		from := end
		again = false
		for o, err := range ListLog(ctx, h.Bucket, h.ClusterID, from) {
			if err != nil {
				return err
			}
			if hasGap := o.First > end+1; hasGap && end > from {
				again = true
				break
			}

			end = max(end, o.Last)
			h.Log = append(h.Log, o)
			h.addUpload(o.Time, o.Last)
			if !more(len(h.Log)) {
				break
			}
		}
	}

	h.measure()
	return nil
}

// ListEarlierLog adds the keys of the log objects whose last entries are after
// the entry after, and not after the entry until, where Log must begin.
func (h *History) ListEarlierLog(ctx context.Context, after, until uint64, report func(objects int)) error {
	earlier := NewHistory(h.Bucket, h.ClusterID, nil)
	err := earlier.ListLog(ctx, after, func(objects int) bool {
		report(len(h.Log) + objects)
		return earlier.LastEntry <= until
	})
	if err != nil {
		return err
	}

	earlier.Log = slices.DeleteFunc(earlier.Log, func(o LogObject) bool { return o.Last > until })
	h.Log = append(earlier.Log, h.Log...)
	h.StartMS = min(h.StartMS, earlier.StartMS)
	h.measure()
	return nil
}

func (h *History) addUpload(t time.Time, lastEntry uint64) {
	h.LastEntry = max(h.LastEntry, lastEntry)
	if !t.IsZero() {
		h.StartMS = min(h.StartMS, t.UnixMilli())
		h.EndMS = max(h.EndMS, t.UnixMilli()+1)
	}
}

// measure finds out how far the log continues each base.
func (h *History) measure() {
	for i := range h.Chains {
		s := &h.Chains[i]
		s.LastEntry = s.Index
		s.UntilMS = 0
		for o := range h.LogAfter(s.Index) {
			s.LastEntry = o.Last
			s.UntilMS = max(s.UntilMS, o.Time.UnixMilli()+1)
		}

		// A base proves that there was no further change until its time.
		for _, reached := range h.Chains[i:] {
			if reached.Index <= s.LastEntry {
				s.UntilMS = max(s.UntilMS, reached.Time.UnixMilli())
			}
		}
		if s.LastEntry == h.LastEntry {
			s.UntilMS = Never
		}
	}
}

// LogAfter returns the objects that continue the log after an entry, up to the
// first entry that no object has. Objects can overlap.
func (h *History) LogAfter(entry uint64) iter.Seq[LogObject] {
	return func(yield func(LogObject) bool) {
		end := entry
		for _, o := range h.Log {
			if o.Last > entry && o.First <= end+1 {
				end = max(end, o.Last)
				if !yield(o) {
					return
				}
			}
		}
	}
}

// ChainFor returns the newest base from which a time can be restored.
func (h *History) ChainFor(timeMS int64) (Chain, bool) {
	for _, s := range slices.Backward(h.Chains) {
		if s.Time.UnixMilli() <= timeMS && timeMS <= s.UntilMS {
			return s, true
		}
	}
	return Chain{}, false
}

// ExplainEnd returns the reason why the log ends with an entry, although the
// backup should reach the entry last. The error wraps [chaterr.ErrCorrupt] if
// an object is missing, and [chaterr.ErrTimeNotInBackup] if it was never
// written.
func (h *History) ExplainEnd(end, last uint64) error {
	next := LogObject{First: last + 1, AfterGap: last <= h.LastEntry}
	for _, o := range h.Log {
		if o.Last > end && o.First < next.First {
			next = o
		}
	}

	cause := chaterr.ErrCorrupt
	if next.AfterGap {
		cause = chaterr.ErrTimeNotInBackup
	}
	return fmt.Errorf("%w: the backup of cluster %s lacks the log entries %d to %d",
		cause, h.ClusterID, end+1, next.First-1)
}

// ForgetBase records why a base is corrupt.
func (h *History) ForgetBase(s Base, corruption error) {
	h.Corruption = append(h.Corruption, corruption)
	h.Chains = slices.DeleteFunc(h.Chains, func(other Chain) bool { return other.Base == s })
	h.measure()
}

// LogRange says what [History.ReadLog] reads: the objects after the entry
// After, up to the first one that has an entry after Last or a time that is not
// before TimeMS.
type LogRange struct {
	After, Last uint64
	TimeMS      int64
}

// ReadLog passes the entries of each object in a range to visit, and downloads
// up to parallel objects ahead. The entries of two objects can overlap. ReadLog
// skips a corrupt object, because the object of another leader may have the
// same entries. If none has, it ends early and without an error.
func (h *History) ReadLog(
	ctx context.Context, r LogRange, parallel int, visit func(LogObject, []*raft.Log) error,
) error {
	var objects []LogObject
	for o := range h.LogAfter(r.After) {
		objects = append(objects, o)
		if o.Last > r.Last || o.Time.UnixMilli() >= r.TimeMS {
			break
		}
	}

	read := func(ctx context.Context, i int) ([]*raft.Log, error) { return ReadLog(ctx, h.Bucket, objects[i]) }
	i := 0
	for entries, err := range Prefetch(ctx, len(objects), parallel, read) {
		if errors.Is(err, chaterr.ErrCorrupt) {
			h.Corruption = append(h.Corruption, err)
			break
		}
		if err == nil {
			err = visit(objects[i], entries)
		}
		if err != nil {
			return err
		}
		r.After = max(r.After, objects[i].Last)
		i++
	}
	if i == len(objects) {
		return nil
	}

	h.Log = slices.DeleteFunc(h.Log, func(o LogObject) bool { return o == objects[i] })
	h.measure()
	return h.ReadLog(ctx, r, parallel, visit)
}

// completeBases returns the complete bases in the order of the log, which does
// not depend on a clock.
func completeBases(bases []Base) []Base {
	complete := slices.DeleteFunc(slices.Clone(bases), func(s Base) bool { return !s.Done })
	slices.SortStableFunc(complete, func(a, b Base) int { return cmp.Compare(a.Index, b.Index) })
	return complete
}

// newestBase returns the last complete base, or the zero value.
func newestBase(bases []Base) Base {
	if complete := completeBases(bases); len(complete) > 0 {
		return complete[len(complete)-1]
	}
	return Base{}
}
