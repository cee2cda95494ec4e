package state

import "slices"

// noteRetentionChange logs that the messages of a room may expire earlier than
// before: it has got a new retention, its legal hold has ended, or an import has
// added old messages. The leader examines a room with a long retention rarely, and
// would otherwise have to read all rooms to notice that.
func (t *tx) noteRetentionChange(room uint64) {
	t.batch.state.retentionLog.add(loggedChange{index: t.batch.meta.Index, room: room})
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
