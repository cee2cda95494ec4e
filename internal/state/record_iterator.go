package state

import (
	"slices"

	"github.com/cockroachdb/pebble/v2"
)

// seqIterator finds the records of a prefix by the number at the end of their
// keys. The numbers must be requested in order. It steps to a nearby record,
// which costs a fraction of a lookup, and jumps to a distant one.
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

// maxSeekSteps is the number of steps after which seek jumps to its record. A
// step is much cheaper than a jump, and often enough.
const maxSeekSteps = 4

// seek moves to the first record that is not before a number. It returns the
// record's value, which is valid until the next call, and whether the record has
// this number.
func (s *seqIterator) seek(seq uint64) ([]byte, bool) {
	for steps := 0; s.value != nil && s.isBefore(seq); steps++ {
		switch {
		case steps == maxSeekSteps:
			s.jump(seq)
		case s.descending:
			s.move(s.iter.Prev)
		default:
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

// jump moves to the first record that is not before a number, without reading
// the records in between.
func (s *seqIterator) jump(seq uint64) {
	k := withLastNumber(s.iter.Key(), seq)
	if s.descending {
		s.move(func() bool { return s.iter.SeekLT(keyAfter(k)) })
	} else {
		s.move(func() bool { return s.iter.SeekGE(k) })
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
