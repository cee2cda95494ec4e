package state

import (
	"encoding/binary"
	"errors"

	"example.com/chat/internal/state/fsmpb"
	"example.com/chat/internal/state/viewcache"
)

// View reads the state as it was after one log entry. Later entries do not
// change what a View returns. The store cannot remove old data while a View is
// open, so open a View for each call of a client, and close it afterwards.
//
// A View is not safe for concurrent use. After a read has failed, all methods
// return the error of this read.
type View struct {
	reader
	meta     *fsmpb.Meta
	snapshot *viewcache.Snapshot[fsmpb.Meta]
	names    *nameCaches
	searches *viewcache.Shelf
	release  func()

	retentionLog, memberLog *changeLog
	roomSets                *roomSets

	blocksOwner    uint64 // see cachedBlocks
	ownerBlocks    Blocks
	hiddenOwner    uint64 // see hasHidden
	ownerHasHidden bool
	formerBots     map[uint64]bool // see wasBot
	countCost      int             // of all unread counts so far; see limitCounts
	lastOrigin     origin          // see EventCursor
}

// NewView returns a view of the committed state. It may be called while a batch
// is applied. release is called when the view is closed, or if NewView fails.
// The owner of the store then knows when it can close the store.
func (s *State) NewView(release func()) (_ *View, err error) {
	snapshot := s.shared.snapshots.Use(s.db)
	meta := snapshot.Meta
	if meta == nil {
		meta, err = readMeta(snapshot.Snapshot)
	}
	if err != nil {
		_ = snapshot.Release() // err is the cause
		release()
		return nil, err
	}

	return &View{
		reader: reader{
			store:     snapshot.Snapshot,
			shared:    s.shared.records,
			applied:   meta.Index,
			logTimeMS: meta.TimeMs,
			readCount: s.readCount,
		},
		meta:     meta,
		snapshot: snapshot,
		names:    s.names,
		searches: s.shared.searches,
		release:  release,

		retentionLog: &s.retentionLog,
		memberLog:    &s.memberLog,
		roomSets:     s.shared.roomSets,
	}, nil
}

// Close releases the view. Further calls have no effect.
func (v *View) Close() (err error) {
	if v.snapshot == nil {
		return nil
	}
	defer v.release()

	for _, it := range v.idleIterators {
		err = errors.Join(err, it.Close())
	}

	s := v.snapshot
	v.snapshot = nil
	v.shared = nil
	v.idleIterators = nil
	return errors.Join(err, s.Release())
}

// StopWhen sets a function that the view calls before it reads a record. The
// first error of the function ends all reads of the view, even in the middle of
// a scan.
func (v *View) StopWhen(stopped func() error) { v.stopped = stopped }

// scanLimited is scan for at most limit records. more reports whether there are
// more records after them, or after the one for which f returned false.
func (v *View) scanLimited(lower, upper []byte, limit int, f func(k, value []byte) bool) (more bool) {
	v.scan(lower, upper, func(k, value []byte) bool {
		if limit <= 0 {
			more = true
			return false
		}
		limit--
		if !f(k, value) {
			limit = 0
		}
		return true
	})
	return more
}

// scanIDs is scanLimited for records whose keys consist of a prefix and an ID
// that is greater than above. next is the value of above for the following
// call, and 0 at the end.
func (v *View) scanIDs(
	prefix []byte, above uint64, limit int, f func(id uint64, value []byte) bool,
) (next uint64, err error) {
	lower := keyAfter(appendNumbers(prefix, above))
	more := v.scanLimited(lower, prefixEnd(prefix), limit, func(k, value []byte) bool {
		next = lastNumber(k)
		return f(next, value)
	})
	if !more {
		next = 0
	}
	return next, v.err
}

// scanNames is scanLimited for records whose keys are names and whose values
// are IDs. It starts after afterName.
// next is the afterName for the following call, and empty at the end.
func (v *View) scanNames(
	letter byte, afterName string, limit int, f func(name string, id uint64) bool,
) (next string, err error) {
	lower := keyAfter(nameKey(letter, afterName))
	more := v.scanLimited(lower, kindEnd(letter), limit, func(k, id []byte) bool {
		next = parseNameKey(k)
		return f(next, binary.BigEndian.Uint64(id))
	})
	if !more {
		next = ""
	}
	return next, v.err
}

// Applied returns the index of the last entry in the view.
func (v *View) Applied() uint64 { return v.meta.Index }

// TimeMS returns the log time in milliseconds since 1970.
func (v *View) TimeMS() int64 { return v.meta.TimeMs }

// ClusterID returns the ID of the cluster. It is empty until the cluster is
// formed.
func (v *View) ClusterID() string { return v.meta.ClusterId }

// Level returns the feature level of the cluster.
func (v *View) Level() uint32 { return v.meta.Level }

// Records calls f for every replicated record, sorted by key, until f returns
// false. key and value are valid only during the call.
func (v *View) Records(f func(key, value []byte) bool) error {
	v.scan(nil, nil, func(k, value []byte) bool { return IsDerived(k) || f(k, value) })
	return v.err
}
