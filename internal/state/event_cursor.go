package state

import (
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/cursor"
)

// A restore creates a cluster with a new ID, whose log continues that of the old
// cluster. The state remembers each such predecessor, so that an event keeps its
// cursor, and an old cursor stays valid as far as the restore has kept its log.

// predecessor is a cluster from which this cluster has inherited log entries.
type predecessor struct {
	id        string
	lastIndex uint64 // the last entry that both logs certainly share
	number    uint64 // of earlier predecessors
	isLossy   bool   // it may have had later changes, which are lost
}

// addPredecessor records the present cluster, which c is about to replace.
func (s *State) addPredecessor(b *pebble.Batch, c NewCluster) error {
	if s.meta.ClusterId == "" {
		return nil
	}

	old := predecessor{id: s.meta.ClusterId, lastIndex: s.meta.Index, isLossy: !c.IsComplete}
	if c.FirstUncommitted != 0 {
		old.lastIndex = min(old.lastIndex, c.FirstUncommitted-1)
	}

	r := reader{store: s.db}
	r.scanPredecessors(0, func(predecessor) bool {
		old.number++
		return true
	})
	if r.err != nil {
		return r.err
	}
	return b.Set(predecessorKey(old), nil, nil)
}

// scanPredecessors calls f for each predecessor whose log has the entry index,
// the oldest first, until f returns false.
func (r *reader) scanPredecessors(index uint64, f func(predecessor) bool) {
	r.scan(predecessorBound(index), prefixEnd(predecessorPrefix()), func(k, _ []byte) bool {
		return f(parsePredecessorKey(k))
	})
}

// origin says which cluster has made the log entries from first to last.
type origin struct {
	id          string
	first, last uint64
}

// EventCursor returns the cursor of the event at a position. It names the
// cluster in which the event has happened, so no restore changes it. The view
// keeps any error.
func (v *View) EventCursor(p Position) cursor.Cursor {
	if v.meta.ResetTimeMs == 0 {
		return cursor.Cursor{Cluster: v.meta.ClusterId, Position: p}
	}

	// Callers ask for many events in a row, mostly of one cluster.
	if o := &v.lastOrigin; o.id == "" || p.Index < o.first || p.Index > o.last {
		*o = origin{id: v.meta.ClusterId, first: p.Index, last: v.meta.Index}
		v.scanPredecessors(p.Index, func(old predecessor) bool {
			o.id = old.id
			o.last = old.lastIndex
			return false
		})
	}
	return cursor.Cursor{Cluster: v.lastOrigin.id, Position: p}
}

// gapCursor returns the cursor of EventsSkipped for a sink at a position. After
// a loss, it names the cluster that has begun with that loss. So it differs from
// the cursor of the sink's last event, and from that of each earlier loss.
func (v *View) gapCursor(p Position) cursor.Cursor {
	c := cursor.Cursor{Position: p}
	isCandidate := true // the next cluster is the origin of p, or follows a loss
	v.scanPredecessors(p.Index, func(old predecessor) bool {
		if isCandidate {
			c.Cluster = old.id
		}
		isCandidate = old.isLossy
		return true
	})

	if isCandidate {
		c.Cluster = v.meta.ClusterId
	}
	return c
}

// CheckCursor returns nil if the log up to a cursor is that of this cluster, so
// that a subscription can resume there. The position may be later than the view.
// Otherwise it returns [chaterr.ErrOtherCluster].
func (v *View) CheckCursor(c cursor.Cursor) error {
	isShared := c.Cluster == v.meta.ClusterId
	if !isShared {
		v.scanPredecessors(c.Index, func(old predecessor) bool {
			isShared = old.id == c.Cluster
			return !isShared
		})
	}

	if isShared || v.err != nil {
		return v.err
	}
	return fmt.Errorf("%w: the cursor is from cluster %q, and its position is not part of this cluster, %q; "+
		"subscribe without a cursor, and read the current state again", chaterr.ErrOtherCluster, c.Cluster, v.meta.ClusterId)
}
