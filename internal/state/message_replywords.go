package state

import (
	"encoding/binary"
	"math/bits"
)

// Most threads never complete a block, and a room can have millions of them. So
// the threads whose root messages are in one block share word records, as a
// reply block. It has records as soon as it has a thread, even if the block of
// the roots is incomplete or has expired.
//
// The work for a reply block needs a limit, so its records omit long threads,
// which have complete blocks of their own. Each record begins with the set of
// the omitted threads, and a search always opens these.

// maxReplyBytes is the size of the replies after which a reply block omits its
// remaining threads.
const maxReplyBytes = 1 << 20

func replyBlockOf(room, root uint64) block {
	b := blockOf(room, root)
	b.ofReplies = true
	return b
}

// hashReplies is hashBlock for a reply block. It returns no records if the block
// has no threads.
func (v *View) hashReplies(b block, rules WordRules) (records [][]byte, count int) {
	var hashes []uint32
	var omitted threadSet
	size := 0
	v.scan(threadRootPrefix(b.room, b.first()), threadRootPrefix(b.room, b.last()+1), func(k, _ []byte) bool {
		root, thread := parseThreadKey(k)
		if size >= maxReplyBytes || v.room(thread).GetLastSeq() >= BlockSize {
			omitted |= threadBit(root)
			return true
		}

		v.MessageRecords(thread, 1, BlockSize, func(_ uint64, m *MessageRecord, bytes int) bool {
			hashes = rules.AppendHashes(hashes, m)
			size += bytes
			count++
			return true
		})
		return true
	})
	if count == 0 && omitted == 0 {
		return nil, 0
	}

	for _, record := range encodeHashes(hashes) {
		records = append(records, append(omitted.encode(), record...))
	}
	return records, count
}

// Roots is a range of the numbers of root messages. It is empty if First > Last.
type Roots struct{ First, Last uint64 }

// SkipThreads is [View.SkipBlocks] for the threads of the messages from last
// down to first. No thread above next.Last has a reply with all hashes. The
// caller has to read the threads in next, and can skip again below them.
func (v *View) SkipThreads(room, first, last uint64, hashes []uint32) (next Roots, reads int) {
	filter := v.newBlockFilter(first, hashes)
	defer filter.close()

	for filter.covers(last) {
		b := replyBlockOf(room, last)
		omitted, isRuledOut := filter.check(b)
		if isRuledOut {
			if root := omitted.lastRoot(b, last); root != 0 {
				return Roots{root, root}, filter.reads
			}
			last = b.first() - 1
			continue
		}

		// The block may match, is pending, or has no threads.
		filter.reads++
		root, _ := v.LastThread(SearchRoom{ID: room, FirstRoot: first}, last)
		if root >= b.first() {
			return Roots{b.first(), root}, filter.reads
		}
		last = max(root, first-1)
	}
	return Roots{last + 1, last}, filter.reads
}

// threadSet has a bit for each root message of a reply block.
type threadSet uint64

func threadBit(root uint64) threadSet { return 1 << ((root - 1) % BlockSize) }

// lastRoot returns the highest root in the set that is at most last, or 0. last
// is in the block b.
func (s threadSet) lastRoot(b block, last uint64) uint64 {
	s &= threadBit(last) | (threadBit(last) - 1)
	if s == 0 {
		return 0
	}
	return b.first() + uint64(bits.Len64(uint64(s))) - 1
}

func (s threadSet) encode() []byte { return binary.AppendUvarint(nil, uint64(s)) }

// cutThreadSet splits the record of a reply block. ok is false if the record is
// corrupt.
func cutThreadSet(record []byte) (omitted threadSet, hashes []byte, ok bool) {
	set, size := binary.Uvarint(record)
	if size <= 0 {
		return 0, nil, false
	}
	return threadSet(set), record[size:], true
}
