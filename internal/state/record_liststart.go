package state

import (
	"bytes"
	"slices"
)

// maxListStarts limits the work that listStarts adds to each write. A further
// list takes the place of the oldest one, whose next scan begins at its prefix.
const maxListStarts = 32

// listStarts remembers where long lists begin while a cleanup removes them from
// the front. The store keeps deleted keys until a compaction, and a scan passes
// each of them. So the steps would otherwise take quadratic time.
//
// It is not replicated, and changes no result: no record of a list is before its
// start. It belongs to the [cache], which tells it of each write, and clears it
// if a batch is discarded. So it works only for cached kinds of records.
type listStarts []listStart

type listStart struct{ prefix, start []byte }

// include keeps a key that is written within its list.
func (l listStarts) include(k []byte) {
	for i, list := range l {
		if bytes.HasPrefix(k, list.prefix) && bytes.Compare(k, list.start) < 0 {
			l[i].start = bytes.Clone(k)
		}
	}
}

func (l *listStarts) add(list listStart) {
	if len(*l) == maxListStarts {
		*l = slices.Delete(*l, 0, 1)
	}
	*l = append(*l, list)
}

// forget frees the places of lists.
func (l *listStarts) forget(prefixes ...[]byte) {
	for _, prefix := range prefixes {
		if i := l.index(prefix); i >= 0 {
			*l = slices.Delete(*l, i, i+1)
		}
	}
}

// index returns the place of a list, or -1.
func (l listStarts) index(prefix []byte) int {
	return slices.IndexFunc(l, func(list listStart) bool { return bytes.Equal(list.prefix, prefix) })
}

// firstRemainingIDs is firstIDs for a list that commands remove from the front;
// see scanRemaining.
func (t *tx) firstRemainingIDs(prefix []byte, limit int) (ids []uint64) {
	t.scanRemaining(prefix, func(k []byte) bool {
		ids = append(ids, lastNumber(k))
		return len(ids) < limit
	})
	return ids
}

// scanRemaining is scanPrefix for a list that commands remove from the front.
// If f stops the scan, the list counts as long, and its start is remembered.
// The last of these commands should call [listStarts.forget].
func (t *tx) scanRemaining(prefix []byte, f func(k []byte) bool) {
	starts := &t.cache.listStarts
	i := starts.index(prefix)
	lower := prefix
	if i >= 0 {
		lower = (*starts)[i].start
	}

	upper := prefixEnd(prefix)
	if bytes.Equal(lower, upper) {
		return
	}

	// The command may still be rejected, so the next scan begins at the first
	// record of this one, and not after the last.
	first := upper
	isLong := false
	t.scan(lower, upper, func(k, _ []byte) bool {
		if bytes.Compare(k, first) < 0 {
			first = bytes.Clone(k)
		}
		isLong = !f(k)
		return !isLong
	})

	switch {
	case t.err != nil:
	case i >= 0:
		(*starts)[i].start = first
	case isLong:
		starts.add(listStart{bytes.Clone(prefix), first})
	}
}
