package state

import (
	"slices"

	"github.com/cockroachdb/pebble/v2"
)

// seqIterator finds the records of a prefix by the number at the end of their
// keys. The numbers must be requested in order. It moves from record to record,
// which costs a fraction of a lookup for each.
type seqIterator struct {
	reader     *reader
	iter       *pebble.Iterator
	descending bool
	value      []byte // of the current record; nil at the end
	seq        uint64 // number of the current record
}

// newSeqIterator returns an iterator for the numbers from first to last. The
// caller closes it before the view.
func (v *View) newSeqIterator(prefix []byte, first, last uint64, descending bool) *seqIterator {
	if first > last {
		return &seqIterator{reader: &v.reader}
	}

	lower := appendNumbers(slices.Clone(prefix), first)
	upper := appendNumbers(prefix, last)
	return v.newRangeIterator(lower, keyAfter(upper), descending)
}

// newRangeIterator is newSeqIterator for the keys from lower up to, but not
// including, upper.
func (v *View) newRangeIterator(lower, upper []byte, descending bool) *seqIterator {
	s := &seqIterator{reader: &v.reader, descending: descending}
	if v.err != nil {
		return s
	}

	var err error
	if s.iter, err = v.openIterator(lower, upper); err != nil {
		v.setError(lower, err)
		return s
	}

	if descending {
		s.move(s.iter.Last)
	} else {
		s.move(s.iter.First)
	}
	return s
}

func (s *seqIterator) move(step func() bool) {
	s.value = nil
	if !s.reader.canRead() {
		return
	}

	var err error
	if s.value, err = moveIterator(s.iter, step); err != nil {
		s.value = nil
		s.reader.setError(s.iter.Key(), err)
	}
	if s.value != nil {
		s.seq = lastNumber(s.iter.Key())
	}
}

// seek returns the value of the record with a number. The value is valid until
// the next call.
func (s *seqIterator) seek(seq uint64) ([]byte, bool) {
	for s.value != nil && s.isBefore(seq) {
		if s.descending {
			s.move(s.iter.Prev)
		} else {
			s.move(s.iter.Next)
		}
	}
	return s.value, s.value != nil && s.seq == seq
}

// isBefore reports whether the iterator has not reached a number yet.
func (s *seqIterator) isBefore(seq uint64) bool {
	if s.descending {
		return s.seq > seq
	}
	return s.seq < seq
}

// skipDown moves a descending iterator to the highest number that is at most
// seq. The current number must be higher. Unlike seek, it does not read the
// records in between.
func (s *seqIterator) skipDown(seq uint64) {
	s.move(s.iter.Prev)
	if s.value != nil && s.seq > seq { // a step is cheaper, and often enough
		bound := withLastNumber(s.iter.Key(), seq+1)
		s.move(func() bool { return s.iter.SeekLT(bound) })
	}
}

// skipUp is skipDown for an ascending iterator.
func (s *seqIterator) skipUp(seq uint64) {
	s.move(s.iter.Next)
	if s.value != nil && s.seq < seq {
		bound := withLastNumber(s.iter.Key(), seq)
		s.move(func() bool { return s.iter.SeekGE(bound) })
	}
}

// close also accepts nil.
func (s *seqIterator) close() {
	if s == nil || s.iter == nil {
		return
	}
	if err := s.reader.closeIterator(s.iter); err != nil {
		s.reader.setError(nil, err)
	}
	s.iter = nil
	s.value = nil
}
