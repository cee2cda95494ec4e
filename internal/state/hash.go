package state

import (
	"encoding/binary"

	"github.com/cespare/xxhash/v2"
)

// stateHash computes the hash of the state after an entry. Its input is the
// hash before the entry, the reason in each result, every write, and the
// changes of Meta. It does not read existing records, so it costs little. If
// two states have the same hash, the same changes have led to them.
//
// xxHash64 does not protect against attackers. The hash detects nodes that have
// diverged by accident.
type stateHash struct {
	digest xxhash.Digest
	buffer [8]byte
}

func (s *stateHash) reset(before uint64) {
	s.digest.Reset()
	s.addNumber(before)
}

func (s *stateHash) addNumber(n uint64) {
	binary.LittleEndian.PutUint64(s.buffer[:], n)
	_, _ = s.digest.Write(s.buffer[:]) // never fails
}

func (s *stateHash) addBytes(b []byte) {
	s.addNumber(uint64(len(b)))
	_, _ = s.digest.Write(b)
}

// addChange adds a write. A deletion has a length that no value has.
func (s *stateHash) addChange(c change) {
	s.addBytes(c.key)
	if c.end != nil {
		s.addNumber(^uint64(1))
		s.addBytes(c.end)
		return
	}
	if c.value == nil {
		s.addNumber(^uint64(0))
		return
	}
	s.addBytes(c.value)
}

// finishHash sets the hash after an entry, which includes the changes of Meta.
func (b *Batch) finishHash() {
	m := b.meta
	for _, n := range []uint64{
		m.Index, m.Term, uint64(m.TimeMs), m.LastId, uint64(m.ForgottenMs), uint64(m.Level), m.Changes, m.Quarantined,
	} {
		b.hash.addNumber(n)
	}
	b.hash.addBytes([]byte(m.ClusterId))
	m.Hash = b.hash.digest.Sum64()
}
