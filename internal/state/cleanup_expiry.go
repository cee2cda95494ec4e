package state

import "bytes"

// Invitations and held names are in lists that are sorted by time. A command
// removes the first entries from before a time, and the leader proposes it
// while a view finds such an entry.

// ExpiryPosition is the place of the first entry that a view has found in a list.
// The next search continues there, because a scan from the start would pass the
// deleted keys of all earlier commands. The zero value is the start of a list.
// All searches with one position must have the same time.
type ExpiryPosition struct{ key []byte }

// scanExpired calls f for the keys of up to limit entries from before a time.
func (t *tx) scanExpired(prefix []byte, beforeMS int64, limit int, f func(k []byte)) {
	end := timeBound(prefix, beforeMS)
	t.scanPrefix(prefix, func(k, _ []byte) bool {
		if bytes.Compare(k, end) >= 0 {
			return false
		}
		f(k)
		limit--
		return limit > 0
	})
}

// findExpired reports whether a list has an entry from before a time that is not
// before a position. It moves the position to that entry.
func (v *View) findExpired(prefix []byte, beforeMS int64, at *ExpiryPosition) (found bool, err error) {
	return v.findBefore(prefix, timeBound(prefix, beforeMS), at)
}

// findBefore is findExpired for the entries whose keys are less than end.
func (v *View) findBefore(prefix, end []byte, at *ExpiryPosition) (found bool, err error) {
	lower := prefix
	if at.key != nil {
		lower = at.key
	}

	v.scan(lower, end, func(k, _ []byte) bool {
		found = true
		at.key = bytes.Clone(k)
		return false
	})
	return found, v.err
}
