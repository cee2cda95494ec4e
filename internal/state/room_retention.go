package state

import (
	"slices"
	"sync/atomic"
)

// maxRetentionChanges is the number of changes that a node remembers.
const maxRetentionChanges = 1 << 15

// retentionLog has the rooms whose messages may expire earlier than before: a
// room has got a new retention, its legal hold has ended, or an import has added
// old messages. The leader examines a room with a long retention rarely, and would
// otherwise have to read all rooms to notice that.
//
// The log is in the memory of each node, and no command reads it. Commands
// append to it before their batch is committed, so it has at least the changes
// that a view can see. The zero value is an empty log.
type retentionLog struct {
	current atomic.Pointer[retentionChanges]
}

// retentionChanges has all changes after a log index. It is immutable.
type retentionChanges struct {
	after   uint64
	changes []retentionChange
}

type retentionChange struct{ index, room uint64 }

func (l *retentionLog) load() retentionChanges {
	if current := l.current.Load(); current != nil {
		return *current
	}
	return retentionChanges{}
}

// reset forgets the changes up to a log index.
func (l *retentionLog) reset(index uint64) { l.current.Store(&retentionChanges{after: index}) }

// noteRetentionChange adds a room to the retentionLog.
func (t *tx) noteRetentionChange(room uint64) {
	log := &t.batch.state.retentionLog
	next := log.load()
	if len(next.changes) == maxRetentionChanges {
		log.reset(t.batch.meta.Index)
		return
	}

	next.changes = append(next.changes, retentionChange{t.batch.meta.Index, room})
	log.current.Store(&next)
}

// RoomsWithRetention returns the rooms whose rules have a retention time, and
// that have got this time or imported messages after a log index. It returns all
// rooms with a retention time if after is 0, or if this node does not remember
// the changes since then.
func (v *View) RoomsWithRetention(after uint64) (rooms []uint64, err error) {
	log := v.retentionLog.load()
	if after == 0 || after < log.after {
		return v.lastNumbers(retentionPrefix()), v.err
	}

	for _, c := range log.changes {
		if c.index > after && v.has(retentionKey(c.room)) {
			rooms = append(rooms, c.room)
		}
	}
	slices.Sort(rooms)
	return slices.Compact(rooms), v.err
}

// OwnRetentionMS returns the age at which the messages of a room expire, if its
// rules have a retention time. It returns 0 for any other room, and if the
// messages never expire. settings are those of the cluster.
func (v *View) OwnRetentionMS(room uint64, settings *Settings) (int64, error) {
	rec := v.room(room)
	if rules := rec.GetRules(); rules == nil || rules.RetentionMs == nil {
		return 0, v.err
	}
	return expiryMS(rec, settings), v.err
}
