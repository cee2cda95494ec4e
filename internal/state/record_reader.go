package state

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"runtime/debug"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/state/fsmpb"
	"example.com/chat/internal/state/viewcache"
)

// reader reads records. It keeps the first error in err. After an error, every
// record appears to be missing, so callers must check err before they use a
// record.
type reader struct {
	store     pebble.Reader
	err       error
	stopped   func() error // set by View.StopWhen
	logTimeMS int64        // of the view or the command

	readCount *atomic.Int64 // nil except in tests; see State.CountReads

	// Only an open View has the next four fields.

	clock         Clock // see View.SetClock
	shared        *viewcache.Cache
	applied       uint64             // log index of the store
	idleIterators []*pebble.Iterator // see openIterator

	// Only commands use the fields below. In a View, they are zero.

	cache     *cache          // records of the store, and writes of the batch
	changes   []change        // writes of the command; the last write of a key counts
	index     changeIndex     // finds them in a command with many writes
	records   *recordMemory   // memory for decoded records
	written   *writtenRecords // uncached records that the batch has written
	keyBuffer [1 + 2*8]byte   // memory for lookupKey
}

// change is a write of a record. A nil value deletes the record or, with an
// end, all records from key up to, but not including, end. Only uncached
// records can be deleted like that.
type change struct{ key, value, end []byte }

// changeIndex has the number of the last change of each key, for the first
// changes of a command. An import writes thousands of uncached records and
// reads none of them, so these are indexed only when one is read.
type changeIndex struct {
	cached, uncached int // numbers of examined changes
	last             map[string]int
}

// maxUnindexed is the number of changes that findChange searches without an
// index. Few commands have more.
const maxUnindexed = 64

// findChange returns the last write of a key by the command, or nil.
func (r *reader) findChange(k []byte) *change {
	if len(r.changes) <= maxUnindexed {
		for i := len(r.changes) - 1; i >= 0; i-- {
			if string(r.changes[i].key) == string(k) {
				return &r.changes[i]
			}
		}
		return nil
	}

	if r.index.last == nil {
		r.index.last = map[string]int{}
	}
	next := &r.index.uncached
	if isCached(k) {
		next = &r.index.cached
	}
	for ; *next < len(r.changes); *next++ {
		if changed := r.changes[*next].key; isCached(changed) == isCached(k) {
			r.index.last[string(changed)] = *next
		}
	}

	if i, ok := r.index.last[string(k)]; ok {
		return &r.changes[i]
	}
	return nil
}

// canRead reports whether another record may be read. It is called once for
// each record.
func (r *reader) canRead() bool {
	if r.readCount != nil {
		r.readCount.Add(1)
	}
	if r.err == nil && r.stopped != nil {
		r.err = r.stopped()
	}
	return r.err == nil
}

func (r *reader) setError(k []byte, err error) {
	if r.err == nil {
		r.err = fmt.Errorf("record %q: %w", k, err)
	}
}

// readValue calls f with the value of a key, which is valid only during the
// call. It returns false if there is no record or f fails.
func (r *reader) readValue(k []byte, f func([]byte) error) (found bool) {
	if !r.canRead() {
		return false
	}
	if c := r.findChange(k); c != nil {
		return c.value != nil && r.noError(k, f(c.value))
	}
	return r.readEarlierValue(k, f)
}

// readEarlierValue is readValue without the writes of the current command.
func (r *reader) readEarlierValue(k []byte, f func([]byte) error) (found bool) {
	v, ok := r.findInMemory(k)
	if !ok {
		return r.readStored(k, f)
	}
	return v != nil && r.noError(k, f(v))
}

// findInMemory returns the value of a key from a cache, which it fills if
// necessary, or from the writes of the batch. A nil value with ok means that
// there is no record.
func (r *reader) findInMemory(k []byte) (v []byte, ok bool) {
	switch {
	case !isCached(k) && r.written != nil:
		return r.written.get(k)
	case !isCached(k):
		return nil, false
	case r.shared != nil:
		return r.readShared(k).Value, true
	case r.cache == nil:
		return nil, false
	}

	if e := r.cache.get(k); e != nil {
		return e.value, true
	}
	if v = r.copyStored(k); r.err == nil {
		r.cache.addStored(k, v)
	}
	return v, true
}

// readShared returns a record of a cached kind to a view. The result is never
// nil.
func (r *reader) readShared(k []byte) *viewcache.Record {
	if record := r.shared.Get(k, r.applied); record != nil {
		return record
	}

	record := &viewcache.Record{Value: r.copyStored(k)}
	if r.err == nil {
		r.shared.Add(k, record, r.applied)
	}
	return record
}

// copyStored returns the value that the store has for a key, or nil.
func (r *reader) copyStored(k []byte) (value []byte) {
	r.readStored(k, func(v []byte) error {
		value = append([]byte{}, v...)
		return nil
	})
	return value
}

// readStored is readValue for the store alone.
func (r *reader) readStored(k []byte, f func([]byte) error) (found bool) {
	v, closer, err := getValue(r.store, k)
	if errors.Is(err, pebble.ErrNotFound) {
		return false
	}
	if err != nil {
		return r.noError(k, err)
	}
	// The value was read, so an error of Close does not matter.
	defer func() { _ = closer.Close() }()

	return r.noError(k, f(v))
}

// noError reports whether err is nil. If not, it also records the error.
func (r *reader) noError(k []byte, err error) (ok bool) {
	if err != nil {
		r.setError(k, err)
	}
	return err == nil
}

// get decodes the record of a key into m.
func (r *reader) get(k []byte, m proto.Message) (found bool) {
	return r.readValue(k, func(v []byte) error {
		if err := fsmpb.Unmarshal(v, m); err != nil {
			return fmt.Errorf("%w: %w", chaterr.ErrCorrupt, err)
		}
		return nil
	})
}

// recordPointer is a pointer to the decoded record T.
type recordPointer[T any] interface {
	*T
	proto.Message
}

// readRecord returns the decoded record of a cached kind, or nil. A command gets
// its own copy in the result of memory. All views share one copy, so code that
// a view can reach must not modify the result.
func readRecord[T any, P recordPointer[T]](r *reader, k []byte, memory func(*recordMemory) P) P {
	if r.shared == nil {
		if record := memory(r.records); r.get(k, record) {
			return record
		}
		return nil
	}

	if !r.canRead() {
		return nil
	}
	shared := r.readShared(k)
	if record, isDecoded := shared.Decoded.Load().(P); isDecoded || shared.Value == nil {
		return record
	}

	record := P(new(T))
	if !r.decode(k, shared.Value, record) {
		return nil
	}
	shared.Decoded.Store(record)
	return record
}

// readOptionalRecord is readRecord for a kind whose missing record means the
// same as an empty one.
func readOptionalRecord[T any, P recordPointer[T]](r *reader, k []byte, memory func(*recordMemory) P) P {
	if record := readRecord(r, k, memory); record != nil {
		return record
	}

	empty := memory(r.records)
	proto.Reset(empty)
	return empty
}

func (r *reader) has(k []byte) bool { return r.readValue(k, func([]byte) error { return nil }) }

// readID returns the number that is stored under a key, or 0.
func (r *reader) readID(k []byte) (id uint64) {
	r.readValue(k, func(v []byte) error {
		if len(v) != 8 {
			return chaterr.ErrCorrupt
		}
		id = binary.BigEndian.Uint64(v)
		return nil
	})
	return id
}

// scan calls f for the records from lower up to, but not including, upper,
// sorted by key, until f returns false. A scan by a command includes the writes
// of earlier commands in the batch, but not those of the command itself. k and
// v are valid only during the call.
func (r *reader) scan(lower, upper []byte, f func(k, v []byte) bool) {
	if r.cache == nil {
		r.scanStore(lower, upper, f)
		return
	}

	dirty := r.cache.dirtyRange(lower, upper)
	more := true
	visitDirty := func() { // calls f for the first dirty entry
		e := dirty[0]
		dirty = dirty[1:]
		more = e.value == nil || f([]byte(e.key), e.value)
	}

	r.scanStore(lower, upper, func(k, v []byte) bool {
		for more && len(dirty) > 0 && dirty[0].key < string(k) {
			visitDirty()
		}
		switch {
		case !more:
		case len(dirty) > 0 && dirty[0].key == string(k):
			visitDirty()
		default:
			more = f(k, v)
		}
		return more
	})

	for more && len(dirty) > 0 && r.err == nil {
		visitDirty()
	}
}

// scanStore is scan without the writes of the current batch.
func (r *reader) scanStore(lower, upper []byte, f func(k, v []byte) bool) {
	if !r.canRead() {
		return
	}
	it, err := r.openIterator(lower, upper)
	if err != nil {
		r.setError(lower, err)
		return
	}

	for v, err := moveIterator(it, it.First); v != nil || err != nil; v, err = moveIterator(it, it.Next) {
		if err != nil {
			r.setError(lower, err)
			break
		}
		if !r.canRead() || !f(it.Key(), v) {
			break
		}
	}
	r.noError(lower, r.closeIterator(it))
}

// openIterator returns an iterator without a position, which the caller passes
// to closeIterator. A new iterator costs more than most scans, so a View reuses
// its iterators.
func (r *reader) openIterator(lower, upper []byte) (*pebble.Iterator, error) {
	n := len(r.idleIterators)
	if n == 0 {
		return r.store.NewIter(&pebble.IterOptions{LowerBound: lower, UpperBound: upper})
	}
	it := r.idleIterators[n-1]
	r.idleIterators = r.idleIterators[:n-1]
	it.SetBounds(lower, upper)
	return it, nil
}

// closeIterator returns the error that has ended the iteration, if any.
func (r *reader) closeIterator(it *pebble.Iterator) error {
	if r.shared == nil || r.err != nil || it.Error() != nil {
		return it.Close()
	}
	r.idleIterators = append(r.idleIterators, it)
	return nil
}

// scanPrefix is scan for all keys that begin with prefix.
func (r *reader) scanPrefix(prefix []byte, f func(k, v []byte) bool) {
	if r.cache != nil && isCached(prefix) {
		r.scanFromStart(prefix, f)
	} else {
		r.scan(prefix, prefixEnd(prefix), f)
	}
}

// decode decodes the value v of the key k into m.
func (r *reader) decode(k, v []byte, m proto.Message) (ok bool) {
	if err := fsmpb.Unmarshal(v, m); err != nil {
		r.setError(k, fmt.Errorf("%w: %w", chaterr.ErrCorrupt, err))
		return false
	}
	return true
}

// getValue is r.Get with an error instead of a panic, which corrupt data may
// cause.
func getValue(r pebble.Reader, k []byte) (v []byte, c io.Closer, err error) {
	defer recoverStorePanic(&err)
	return r.Get(k)
}

// moveIterator calls step, a method of the iterator, and returns the value at
// the new position. It returns nil without an error at the end.
func moveIterator(it *pebble.Iterator, step func() bool) (v []byte, err error) {
	defer recoverStorePanic(&err)
	if !step() {
		return nil, nil // closeIterator returns the error, if there was one
	}
	if v, err = it.ValueAndErr(); v == nil && err == nil {
		v = []byte{}
	}
	return v, err
}

func recoverStorePanic(err *error) {
	if p := recover(); p != nil {
		*err = fmt.Errorf("%w: the store panicked: %v\n%s", chaterr.ErrCorrupt, p, debug.Stack())
	}
}
