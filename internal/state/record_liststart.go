package state

import (
	"bytes"
	"slices"
)

// listsPerGeneration is the number of lists at which a generation of listStarts
// is full. It then has about 2 MB.
const listsPerGeneration = 1 << 14

// listStarts remembers where the lists begin that commands have scanned. The
// store keeps deleted keys until a compaction, and a scan passes each of them.
// Many lists lose their records from the front: to a cleanup, or as the oldest
// session gives way to a new one. These commands would otherwise take quadratic
// time.
//
// It is not replicated, and changes no result: no record of a list is before its
// start. It belongs to the [cache], which tells it of each write, and clears it
// if a batch is discarded. So it works only for cached kinds of records.
//
// It has two generations, like the cache. A list thus keeps its start unless
// listsPerGeneration other lists are scanned before its next scan.
type listStarts struct {
	young, old map[string][]byte // by prefix; no list is in both
	limit      int               // of young
	lengths    [256][]int        // of all prefixes so far, by their first byte
}

func newListStarts(limit int) listStarts { return listStarts{young: map[string][]byte{}, limit: limit} }

// get returns the start of a list, which is its prefix if no other is known.
func (l *listStarts) get(prefix []byte) []byte {
	if start, ok := l.young[string(prefix)]; ok {
		return start
	}
	if start, ok := l.old[string(prefix)]; ok {
		return start
	}
	return prefix
}

// set keeps start, which the caller must not modify.
func (l *listStarts) set(prefix, start []byte) {
	if lengths := &l.lengths[prefix[0]]; !slices.Contains(*lengths, len(prefix)) {
		*lengths = append(*lengths, len(prefix))
	}

	delete(l.old, string(prefix))
	l.young[string(prefix)] = start
	if len(l.young) == l.limit {
		l.old = l.young
		l.young = map[string][]byte{}
	}
}

// include keeps a key that is written within its lists.
func (l *listStarts) include(k []byte) {
	for _, length := range l.lengths[k[0]] {
		prefix := k[:min(length, len(k))]
		for _, starts := range [...]map[string][]byte{l.young, l.old} {
			if bytes.Compare(k, starts[string(prefix)]) < 0 {
				starts[string(prefix)] = bytes.Clone(k)
			}
		}
	}
}

// scanFromStart is scanPrefix for a command and a cached kind of record.
func (r *reader) scanFromStart(prefix []byte, f func(k, v []byte) bool) {
	starts := &r.cache.listStarts
	lower := starts.get(prefix)
	upper := prefixEnd(prefix)

	// The command may still be rejected, so the next scan begins at the first
	// record of this one, and not after the last.
	first := upper
	if !bytes.Equal(lower, upper) {
		r.scan(lower, upper, func(k, v []byte) bool {
			if bytes.Compare(k, first) < 0 {
				first = bytes.Clone(k)
			}
			return f(k, v)
		})
	}
	if r.err == nil {
		starts.set(prefix, first)
	}
}
