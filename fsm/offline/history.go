package offline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"example.com/chat/fsm/bucket"
	"example.com/chat/fsm/internal/backup"
	"example.com/chat/fsm/internal/store"
	"example.com/chat/internal/base/chaterr"
)

// parallelDownloads is the number of log objects that are downloaded
// concurrently. Most objects have one second of the log, so the latency of the
// bucket limits a restore.
const parallelDownloads = 32

// history is the continuous backup of one cluster. It forgets the objects that
// turn out to be corrupt, so its results are always those for the rest.
type history struct {
	bucket    bucket.Bucket
	clusterID string
	progress  progressFunc

	bases []base             // the complete ones, ordered by their indexes
	log   []backup.LogObject // ordered by their last entries

	// The fields below also count incomplete bases and corrupt objects.
	startMS, endMS int64  // of the first and the last upload
	lastEntry      uint64 // of all objects

	corruption []error // why objects were forgotten
}

// base is a complete base, and how far the log continues it.
type base struct {
	backup.Base
	lastEntry uint64 // the last one that can be reached
	untilMS   int64  // the last time that can be restored, or never
}

// list reads the keys of the cluster.
func (h *history) list(ctx context.Context) error {
	bases, err := backup.ListBases(ctx, h.bucket, h.clusterID)
	if err != nil {
		return err
	}
	for _, s := range bases {
		h.addUpload(s.Start, s.Index)
		if s.Done {
			h.endMS, h.bases = max(h.endMS, s.Time.UnixMilli()), append(h.bases, base{Base: s})
		}
	}
	slices.SortStableFunc(h.bases, func(a, b base) int { return cmp.Compare(a.Index, b.Index) })
	if err := h.listLog(ctx); err != nil {
		return err
	}
	h.measure()
	return nil
}

// listLog reads the keys of the log. A listing can miss an object that is
// uploaded meanwhile, and still have a later one. So listLog looks a second
// time before it believes that entries are missing.
func (h *history) listLog(ctx context.Context) error {
	report := h.progress.step("listing the backup", "objects", 0)
	for end, again := uint64(0), true; again; {
		from := end
		again = false
		for o, err := range backup.ListLog(ctx, h.bucket, h.clusterID, from) {
			if err != nil {
				return err
			}
			if again = o.First > end+1 && end > from; again {
				break
			}
			end, h.log = o.Last, append(h.log, o)
			h.addUpload(o.Time, o.Last)
			report(int64(len(h.log)))
		}
	}
	return nil
}

func (h *history) addUpload(t time.Time, lastEntry uint64) {
	if h.lastEntry = max(h.lastEntry, lastEntry); !t.IsZero() {
		h.startMS, h.endMS = min(h.startMS, t.UnixMilli()), max(h.endMS, t.UnixMilli()+1)
	}
}

// measure finds out how far the log continues each base.
func (h *history) measure() {
	for i := range h.bases {
		s := &h.bases[i]
		s.lastEntry, s.untilMS = s.Index, 0
		for o := range h.logAfter(s.Index) {
			s.lastEntry, s.untilMS = o.Last, max(s.untilMS, o.Time.UnixMilli()+1)
		}
		// A base proves that there was no further change until its time.
		for _, reached := range h.bases[i:] {
			if reached.Index <= s.lastEntry {
				s.untilMS = max(s.untilMS, reached.Time.UnixMilli())
			}
		}
		if s.lastEntry == h.lastEntry {
			s.untilMS = never
		}
	}
}

// logAfter returns the objects that continue the log after an entry, up to the
// first entry that no object has. Objects can overlap.
func (h *history) logAfter(entry uint64) iter.Seq[backup.LogObject] {
	return func(yield func(backup.LogObject) bool) {
		end := entry
		for _, o := range h.log {
			if o.Last > entry && o.First <= end+1 {
				if end = o.Last; !yield(o) {
					return
				}
			}
		}
	}
}

// baseFor returns the newest base from which a time can be restored.
func (h *history) baseFor(timeMS int64) (base, bool) {
	for _, s := range slices.Backward(h.bases) {
		if s.Time.UnixMilli() <= timeMS && timeMS <= s.untilMS {
			return s, true
		}
	}
	return base{}, false
}

// endsBefore reports whether the backup has no change at a time or later.
func (h *history) endsBefore(timeMS int64) bool {
	s, _ := h.baseFor(timeMS)
	return s.untilMS == never &&
		!slices.ContainsFunc(h.log, func(o backup.LogObject) bool { return o.Time.UnixMilli() >= timeMS })
}

// explain returns the reason why no base leads to a time.
func (h *history) explain(timeMS int64) error {
	reason := fmt.Errorf("%w: cluster %s has no complete base before that time", ErrTimeNotInBackup, h.clusterID)
	for _, s := range h.bases {
		if s.Time.UnixMilli() <= timeMS {
			reason = fmt.Errorf("%w; the last time that can be reached is %s",
				h.explainEnd(s), formatTime(time.UnixMilli(s.untilMS)))
		}
	}
	if len(h.corruption) > 0 {
		return errors.Join(append(slices.Clone(h.corruption), reason)...)
	}
	return reason
}

// explainEnd returns the reason why the log after a base ends before the
// backup does. The error wraps ErrCorrupt if an object is missing.
func (h *history) explainEnd(s base) error {
	next := backup.LogObject{First: h.lastEntry + 1, AfterGap: true}
	for _, o := range h.log {
		if o.Last > s.lastEntry && o.First < next.First {
			next = o
		}
	}
	cause := ErrCorrupt
	if next.AfterGap {
		cause = ErrTimeNotInBackup
	}
	return fmt.Errorf("%w: the backup of cluster %s lacks the log entries %d to %d",
		cause, h.clusterID, s.lastEntry+1, next.First-1)
}

// errUnusableBase means that a base has failed, and that another one may help.
var errUnusableBase = errors.New("the base is unusable")

// forgetBase returns errUnusableBase if err says that a base is corrupt, or
// that the log does not lead from it to the hash of the cluster. It returns any
// other error unchanged.
func (h *history) forgetBase(s base, err error) error {
	if errors.Is(err, chaterr.ErrDiverged) {
		err = fmt.Errorf("%w: the log does not lead from base %s to the hash of the cluster: %s",
			ErrCorrupt, s.Prefix(), err.Error()) // only the backup is corrupt, so ErrDiverged is not wrapped
	}
	if !errors.Is(err, ErrCorrupt) {
		return err
	}
	h.corruption = append(h.corruption, err)
	h.bases = slices.DeleteFunc(h.bases, func(other base) bool { return other.Base == s.Base })
	h.measure()
	return errUnusableBase
}

// load fills an empty state from a base, and then applies the log up to the
// entry last, or up to the first entry whose time is not before timeMS. It also
// stops where the log ends, which corruption can make earlier than expected.
// loaded is called between the two steps.
func (h *history) load(ctx context.Context, f *store.FSM, s base, last uint64, timeMS int64, loaded func()) error {
	next, stop := iter.Pull2(backup.ReadBase(ctx, h.bucket, s.Base))
	r := &partReader{next: next}
	err := importState(f, h.progress.stateReader(ctx, r, s.Size))
	stop()
	// The state takes each stream that ends early for corruption, but the
	// bucket may only be unreachable.
	if err = cmp.Or(r.err, context.Cause(ctx), err); err == nil {
		loaded()
		err = h.replay(ctx, f, s.Index, last, timeMS)
	}
	return h.forgetBase(s, err)
}

// replay is the second step of load. The state contains the entry after.
func (h *history) replay(ctx context.Context, f *store.FSM, after, last uint64, timeMS int64) error {
	var objects []backup.LogObject
	for o := range h.logAfter(after) {
		if objects = append(objects, o); o.Last > last || o.Time.UnixMilli() >= timeMS {
			break
		}
	}
	if len(objects) == 0 {
		return nil
	}
	report := h.progress.step("applying the log", "entries", int64(objects[len(objects)-1].Last-after))
	read := func(ctx context.Context, i int) ([]*raft.Log, error) {
		return backup.ReadLog(ctx, h.bucket, objects[i])
	}
	end, i := after, 0
	var corruption error
	for entries, err := range backup.Prefetch(ctx, len(objects), parallelDownloads, read) {
		if errors.Is(err, ErrCorrupt) {
			corruption = err
			break
		} else if err != nil {
			return err
		}
		if n := slices.IndexFunc(entries, func(e *raft.Log) bool {
			return e.Index > last || e.Type == raft.LogCommand && store.EntryTimeMS(e.Data) >= timeMS
		}); n >= 0 {
			entries = entries[:n]
		}
		if err := applyEntries(f, entries); err != nil {
			return err
		}
		end, i = objects[i].Last, i+1
		report(int64(end - after))
	}
	if corruption == nil {
		return nil
	}
	// The object of another leader may have the same entries.
	h.corruption = append(h.corruption, corruption)
	h.log = slices.DeleteFunc(h.log, func(o backup.LogObject) bool { return o == objects[i] })
	h.measure()
	return h.replay(ctx, f, end, last, timeMS)
}

// partReader reads the parts of a base as one stream.
type partReader struct {
	next func() ([]byte, error, bool)
	part []byte // the bytes that were not read yet
	err  error  // of the part that has failed
}

func (r *partReader) Read(p []byte) (int, error) {
	for len(r.part) == 0 && r.err == nil {
		var ok bool
		if r.part, r.err, ok = r.next(); !ok {
			return 0, io.EOF
		}
	}
	n := copy(p, r.part)
	r.part = r.part[n:]
	return n, r.err
}
