package restore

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
// concurrently. Most objects have less than a second of the log, so the latency
// of the bucket limits a restore.
const parallelDownloads = 32

// History is the continuous backup of one cluster, from which states are
// loaded.
type History struct {
	*backup.History
	Progress   ProgressFunc
	lastUpload time.Time // unlike EndMS, also for the owner

	// listedAfter is the entry after which Log begins. The bases before it seem
	// to lead nowhere.
	listedAfter uint64
}

// readHistory reads the keys of a cluster for the restore of a time. A log can
// have millions of objects, so it skips those that the best base for that time
// makes unnecessary.
func readHistory(
	ctx context.Context, b bucket.Bucket, clusterID string, timeMS int64, progress ProgressFunc,
) (*History, error) {
	bases, err := backup.ListBases(ctx, b, clusterID)
	if err != nil {
		return nil, err
	}

	h := &History{History: backup.NewHistory(b, clusterID, bases), Progress: progress}
	for _, s := range h.Chains {
		if s.Time.UnixMilli() <= timeMS {
			h.listedAfter = s.Index
		}
	}

	return h, h.ListLog(ctx, h.listedAfter, func(objects int) bool {
		h.reportListed(objects)
		return true
	})
}

func (h *History) reportListed(objects int) {
	h.Progress.Step("listing the backup", "objects", 0)(int64(objects))
}

// findChain is [backup.History.ChainFor]. If the best base is of no use, it
// lists the log of one earlier base after the other. So the listing is complete
// if it finds no base.
func (h *History) findChain(ctx context.Context, timeMS int64) (s backup.Chain, ok bool, err error) {
	for {
		if s, ok = h.ChainFor(timeMS); ok || h.listedAfter == 0 {
			return s, ok, nil
		}

		var previous uint64
		for _, s := range h.Chains {
			if s.Index < h.listedAfter {
				previous = s.Index
			}
		}
		if err := h.listFrom(ctx, previous); err != nil {
			return s, false, err
		}
	}
}

// listFrom extends the listing back to the objects after an entry.
func (h *History) listFrom(ctx context.Context, after uint64) error {
	if after >= h.listedAfter {
		return nil
	}
	if err := h.ListEarlierLog(ctx, after, h.listedAfter, h.reportListed); err != nil {
		return err
	}
	h.listedAfter = after
	return nil
}

// endsBefore reports whether the backup has no change at a time or later.
func (h *History) endsBefore(timeMS int64) bool {
	s, _ := h.ChainFor(timeMS)
	return s.UntilMS == never &&
		!slices.ContainsFunc(h.Log, func(o backup.LogObject) bool { return o.Time.UnixMilli() >= timeMS })
}

// explain returns the reason why no base leads to a time.
func (h *History) explain(timeMS int64) error {
	reason := fmt.Errorf("%w: cluster %s has no complete base before that time", chaterr.ErrTimeNotInBackup, h.ClusterID)
	for _, s := range h.Chains {
		if s.Time.UnixMilli() <= timeMS {
			reason = fmt.Errorf("%w; the last time that can be reached is %s",
				h.ExplainEnd(s.LastEntry, h.LastEntry), FormatTime(time.UnixMilli(s.UntilMS)))
		}
	}
	if len(h.Corruption) > 0 {
		return errors.Join(append(slices.Clone(h.Corruption), reason)...)
	}
	return reason
}

// ErrUnusableBase means that a base has failed, and that another one may help.
var ErrUnusableBase = errors.New("the base is unusable")

// forgetBase returns ErrUnusableBase if err says that a base is corrupt, or
// that the log does not lead from it to the hash of the cluster. It returns any
// other error unchanged.
func (h *History) forgetBase(s backup.Chain, err error) error {
	if errors.Is(err, chaterr.ErrDiverged) {
		err = fmt.Errorf("%w: the log does not lead from base %s to the hash of the cluster: %s",
			chaterr.ErrCorrupt, s.Prefix(), err.Error()) // only the backup is corrupt, so ErrDiverged is not wrapped
	}
	if !errors.Is(err, chaterr.ErrCorrupt) {
		return err
	}
	h.ForgetBase(s.Base, err)
	return ErrUnusableBase
}

// Load fills an empty state from a base, and then applies the log up to the
// entry last, or up to the first entry whose time is not before timeMS. It also
// stops where the log ends, which corruption can make earlier than expected.
// loaded is called between the two steps.
func (h *History) Load(ctx context.Context, f *store.FSM, s backup.Chain, last uint64, timeMS int64, loaded func()) error {
	next, stop := iter.Pull2(backup.ReadBase(ctx, h.Bucket, s.Base))
	r := &partReader{next: next}
	err := ImportState(f, h.Progress.StateReader(ctx, r, s.Size))
	stop()

	// The state takes each stream that ends early for corruption, but the
	// bucket may only be unreachable.
	if err = cmp.Or(r.err, context.Cause(ctx), err); err == nil {
		loaded()
		err = h.replay(ctx, f, s.Index, last, timeMS)
	}
	return h.forgetBase(s, err)
}

// replay is the second step of Load. The state contains the entry after.
func (h *History) replay(ctx context.Context, f *store.FSM, after, last uint64, timeMS int64) error {
	end := after
	for o := range h.LogAfter(after) {
		end = o.Last
		if o.Last > last || o.Time.UnixMilli() >= timeMS {
			break
		}
	}
	report := h.Progress.Step("applying the log", "entries", int64(end-after))

	isTooLate := func(e *raft.Log) bool {
		return e.Index > last || (e.Type == raft.LogCommand && store.EntryTimeMS(e.Data) >= timeMS)
	}
	objects := backup.LogRange{After: after, Last: last, TimeMS: timeMS}
	return h.ReadLog(ctx, objects, parallelDownloads, func(o backup.LogObject, entries []*raft.Log) error {
		if n := slices.IndexFunc(entries, isTooLate); n >= 0 {
			entries = entries[:n]
		}
		report(int64(min(o.Last, end) - after))
		return ApplyEntries(f, entries)
	})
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
		r.part, r.err, ok = r.next()
		if !ok {
			return 0, io.EOF
		}
	}
	n := copy(p, r.part)
	r.part = r.part[n:]
	return n, r.err
}
