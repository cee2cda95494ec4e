package search

import (
	"hash/maphash"

	"example.com/chat/internal/state"
	"example.com/chat/rpc/internal/text"
)

const (
	// blockSize is the number of messages that one filter covers. A block with
	// fewer than minBlockSize messages is read without a filter.
	blockSize, minBlockSize = 256, 16

	// bitsPerKey and probes give a filter 0.3 % false positives.
	bitsPerKey, probes = 12, 8

	// maxFilterCost limits the work to build one filter. If the messages of a
	// block are too long for this limit, every search reads the block.
	maxFilterCost = pageBudget / 2
)

// filter is a Bloom filter of the senders in a block of messages, and of the
// [text.Keys] of their words. A filter is never modified after it is built.
type filter struct {
	last uint64 // number of the last message that it covers
	bits []byte // nil if the block may contain everything
}

// blockStart returns the number of the first message in the block of a message.
func blockStart(seq uint64) uint64 { return seq - (seq-1)%blockSize }

// canSkipBlock reports whether the filter of a block proves that no message
// matches, from the start of the block up to seq. If the filter is missing,
// canSkipBlock builds it.
func (s *pageSearch) canSkipBlock(room state.SearchRoom, seq uint64) bool {
	first := blockStart(seq)
	last := min(first+blockSize-1, room.Last)
	// With the filter of a partly hidden block, page tokens would reveal which
	// words the hidden messages contain.
	if first < room.First || last-first+1 < minBlockSize || len(s.hashes) == 0 {
		return false
	}
	filters, examined := s.cache.updateRoom(s.view, room)
	s.budget -= examined / changesPerUnit
	f, usable := s.cache.get(room, filters, first)
	if !usable {
		return false
	}
	if f.last < seq {
		// Do not cache the filter of a canceled call, which has not read all
		// messages.
		if f = s.readFilter(room.ID, first, last); s.view.Err() == nil {
			s.cache.put(room, filters, first, f)
		}
	}
	return !f.mayContain(s.hashes)
}

func (s *pageSearch) readFilter(room, first, last uint64) filter {
	s.keys.reset()
	minBudget := s.budget - maxFilterCost
	s.view.MessageRecords(room, first, last, func(_ uint64, m *state.MessageRecord, bytes int) bool {
		s.budget -= filterCostFactor * messageCost(bytes)
		for key := range text.Keys(s.foldMessage(m, false)) {
			s.keys.add(maphash.Bytes(s.cache.seed, key))
		}
		s.keys.add(maphash.Comparable(s.cache.seed, m.Sender))
		return s.budget > minBudget
	})
	if s.budget <= minBudget {
		return filter{last: last}
	}
	return newFilter(last, s.keys.hashes)
}

// hashSet collects the different hashes of a block, from whose number the size
// of its filter follows. Sorting them took a third of the time of a filter. The
// set does not resolve collisions, so it keeps a few hashes twice, which only
// makes the filter a little larger. Call reset before the first use.
type hashSet struct {
	hashes []uint64
	// slots has the index in hashes of the last hash with the same low bits. An
	// old index does no harm, because add compares the hash.
	slots *[1 << 15]uint32
}

func (s *hashSet) reset() {
	if s.hashes = s.hashes[:0]; s.slots == nil {
		s.slots = new([1 << 15]uint32)
	}
}

func (s *hashSet) add(hash uint64) {
	slot := &s.slots[hash%uint64(len(s.slots))]
	if i := int(*slot); i >= len(s.hashes) || s.hashes[i] != hash {
		*slot, s.hashes = uint32(len(s.hashes)), append(s.hashes, hash)
	}
}

func appendHashes(hashes []uint64, seed maphash.Seed, words []byte) []uint64 {
	for key := range text.Keys(words) {
		hashes = append(hashes, maphash.Bytes(seed, key))
	}
	return hashes
}

// newFilter returns a filter that contains these hashes. Its size depends on
// their number.
func newFilter(last uint64, hashes []uint64) filter {
	f := filter{last, make([]byte, 8+len(hashes)*bitsPerKey/8)}
	for _, hash := range hashes {
		for probe := range uint32(probes) {
			i, mask := f.locateBit(hash, probe)
			f.bits[i] |= mask
		}
	}
	return f
}

// mayContain reports whether the block may contain all these hashes. False is
// certain, and true may be a false positive.
func (f filter) mayContain(hashes []uint64) bool {
	if f.bits == nil {
		return true
	}
	for _, hash := range hashes {
		for probe := range uint32(probes) {
			if i, mask := f.locateBit(hash, probe); f.bits[i]&mask == 0 {
				return false
			}
		}
	}
	return true
}

// locateBit derives all probes from the two halves of one hash (Kirsch and
// Mitzenmacher, 2006).
func (f filter) locateBit(hash uint64, probe uint32) (index uint64, mask byte) {
	bit := uint64(uint32(hash)+probe*uint32(hash>>32)) * uint64(8*len(f.bits)) >> 32
	return bit / 8, 1 << (bit % 8)
}
