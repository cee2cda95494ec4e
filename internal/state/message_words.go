package state

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sort"
	"strings"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"

	"example.com/chat/internal/state/fsmpb"
)

// Word records let a search skip blocks of messages. They are derived data:
// each node writes its own when it has time, no command reads them, and neither
// the hash of the state nor a backup has them.
//
// The invariant is that the records of a block, if it has any, contain the
// hashes of its present messages. So the batch that changes a message deletes
// them. MESSAGES.md has the design.
const (
	// BlockSize is the number of messages whose words are recorded together.
	BlockSize = 64

	// wordSlices is the number of records among which the hashes of a block are
	// divided. A search for one word reads only one slice.
	wordSlices = 16

	// maxSliceHashes limits the size of a record. A fuller one is replaced by
	// anyWord, which contains every hash.
	maxSliceHashes = 1024
	anyWord        = "*"

	// messagesPerStep is the work of one call of IndexWords: about 5 ms.
	messagesPerStep = 16 * BlockSize
)

// WordRules say by which hashes a search finds a message. They need Unicode
// tables, which this package must not use.
type WordRules interface {
	// Version differs between rules that give a message different hashes. It is
	// not empty, and contains no zero byte.
	Version() string
	// AppendHashes appends the hashes of a message. They may repeat.
	AppendHashes(hashes []uint32, m *MessageRecord) []uint32
}

// IsDerived reports whether the record with a key can differ between nodes that
// have the same state.
func IsDerived(k []byte) bool { return len(k) > 0 && k[0] == keyWords }

// block identifies BlockSize messages of a room. Block 0 begins with message 1.
// With ofReplies, it is a reply block, which has the replies to these messages
// instead; see message_replywords.go.
type block struct {
	room, number uint64
	ofReplies    bool
}

func blockOf(room, seq uint64) block { return block{room: room, number: (seq - 1) / BlockSize} }

func (b block) first() uint64 { return b.number*BlockSize + 1 }
func (b block) last() uint64  { return (b.number + 1) * BlockSize }

func sliceOf(hash uint32) byte { return byte(hash >> 16 % wordSlices) }

// Indexer is the caller of [State.IndexWords].
type Indexer struct {
	Rules WordRules
	// Commits is a mutex that is held during each [Batch.Commit].
	Commits interface {
		Lock()
		Unlock()
	}
	// Stopped is called before each read, and its error ends the work.
	Stopped func() error
}

func (x Indexer) betweenCommits(write func() error) error {
	x.Commits.Lock()
	defer x.Commits.Unlock()
	return write()
}

// wordIndex is what the batches of a State share with IndexWords.
type wordIndex struct {
	isDone atomic.Bool // no block has become pending since the start of the last round
	next   []byte      // the pending key at which IndexWords continues; nil between rounds
}

// touchBlocks notes the blocks whose messages a change writes or deletes.
func (b *Batch) touchBlocks(c change) {
	room, seq := parseMessageKey(c.key)
	first := blockOf(room, seq)
	last := first
	if c.end != nil {
		if _, end := parseMessageKey(c.end); end > seq {
			last = blockOf(room, end-1)
		}
	}

	for ; first.number <= last.number; first.number++ {
		if n := len(b.touched); n == 0 || b.touched[n-1] != first {
			b.touched = append(b.touched, first)
		}
	}
}

// invalidateWords deletes the records that the batch makes stale, and marks
// their blocks as pending. It reports whether there are any.
func (b *Batch) invalidateWords() (found bool, err error) {
	r := reader{store: b.state.db, cache: b.state.cache}
	stale := r.staleBlocks(b.touched)
	for _, t := range stale {
		if r.has(wordsKey(0, t)) {
			for slice := range byte(wordSlices) {
				err = errors.Join(err, b.pebbleBatch.Delete(wordsKey(slice, t), nil))
			}
		}
		changedAt := binary.AppendUvarint(nil, b.meta.Index)
		err = errors.Join(err, b.pebbleBatch.Set(pendingWordsKey(t), changedAt, nil))
	}
	return len(stale) > 0, errors.Join(r.err, err)
}

// staleBlocks returns the blocks that need new records after a change of
// messages in the touched blocks.
func (r *reader) staleBlocks(touched []block) []block {
	var ofMessages, ofReplies []block
	var room fsmpb.Room
	for _, t := range distinctBlocks(touched) {
		room.Reset()
		if !r.get(r.lookupRoomKey(t.room), &room) || room.LastSeq >= t.last() {
			ofMessages = append(ofMessages, t)
		}

		// Only a long thread has further blocks, and its reply block records
		// only that it exists.
		if room.Kind == Thread && (t.number == 0 || room.DeleteTimeMs != 0) {
			ofReplies = append(ofReplies, replyBlockOf(room.Parent, room.RootSeq))
		}
	}
	return append(ofMessages, distinctBlocks(ofReplies)...)
}

// distinctBlocks sorts blocks of one kind in place, and removes duplicates.
func distinctBlocks(blocks []block) []block {
	slices.SortFunc(blocks, func(x, y block) int {
		return cmp.Or(cmp.Compare(x.room, y.room), cmp.Compare(x.number, y.number))
	})
	return slices.Compact(blocks)
}

// IndexWords writes the word records of a few pending blocks, and reports
// whether its round through these blocks continues. A round visits each block
// once, so a pause between rounds limits the work for a block that changes all
// the time.
//
// Unlike most methods, IndexWords may be called while a batch is applied, but
// not concurrently with itself. After an error, it continues with other blocks,
// and retries in the next round.
func (s *State) IndexWords(x Indexer) (more bool, err error) {
	w := &s.words
	if w.next == nil {
		if w.isDone.Swap(true) {
			return false, nil
		}
		if err := s.adoptRules(x); err != nil {
			w.isDone.Store(false)
			return false, fmt.Errorf("replace the word records: %w", err)
		}
		w.next = pendingWordsPrefix()
	}

	snapshot := s.db.NewSnapshot()
	v := &View{reader: reader{store: snapshot, stopped: x.Stopped}}
	lower := w.next
	count := 0
	w.next = nil
	v.scan(lower, prefixEnd(pendingWordsPrefix()), func(k, changedAt []byte) bool {
		pending := parsePendingWordsKey(k)
		w.next = keyAfter(bytes.Clone(k))
		records, messages := v.hashBlock(pending, x.Rules)
		if v.err == nil {
			err = x.betweenCommits(func() error { return s.writeWords(pending, changedAt, records) })
		}
		count += max(messages, BlockSize)
		return count < messagesPerStep && err == nil
	})

	err = errors.Join(err, v.err, snapshot.Close())
	if err != nil {
		w.isDone.Store(false)
	}
	return w.next != nil, err
}

// hashBlock returns the values of the word records of a block, and the number of
// messages that it has read. It returns no records if messages of the block
// have been removed, because no search would use them.
func (v *View) hashBlock(b block, rules WordRules) (records [][]byte, count int) {
	defer func() {
		if p := recover(); p != nil { // the snapshot must be closed, or no purge would end
			v.setError(pendingWordsKey(b), fmt.Errorf("hashing the words panicked: %v", p))
		}
	}()

	if b.ofReplies {
		return v.hashReplies(b, rules)
	}

	var hashes []uint32
	v.MessageRecords(b.room, b.first(), b.last(), func(_ uint64, m *MessageRecord, _ int) bool {
		hashes = rules.AppendHashes(hashes, m)
		count++
		return true
	})
	if count < BlockSize {
		return nil, count
	}
	return encodeHashes(hashes), count
}

// encodeHashes returns a record for each slice. It overwrites the hashes.
func encodeHashes(hashes []uint32) (records [][]byte) {
	for i := range hashes {
		hashes[i] %= wordSlices << 16
	}
	slices.Sort(hashes)

	records = make([][]byte, wordSlices)
	for _, hash := range slices.Compact(hashes) {
		records[sliceOf(hash)] = binary.BigEndian.AppendUint16(records[sliceOf(hash)], uint16(hash))
	}
	for i, record := range records {
		if len(record) > 2*maxSliceHashes {
			records[i] = []byte(anyWord)
		}
	}
	return records
}

// writeWords ends the wait of a pending block, unless a batch has changed it
// since it was read.
func (s *State) writeWords(b block, changedAt []byte, records [][]byte) (err error) {
	r := reader{store: s.db}
	if !r.hasValue(pendingWordsKey(b), string(changedAt)) {
		return r.err
	}

	batch := s.db.NewBatch()
	for slice, record := range records {
		err = errors.Join(err, batch.Set(wordsKey(byte(slice), b), record, nil))
	}
	err = errors.Join(err, batch.Delete(pendingWordsKey(b), nil))
	if err == nil {
		err = batch.Commit(pebble.NoSync)
	}
	return errors.Join(err, batch.Close())
}

func (r *reader) hasValue(k []byte, want string) (equal bool) {
	r.readValue(k, func(v []byte) error {
		equal = string(v) == want
		return nil
	})
	return equal
}

// adoptRules makes all complete blocks and all reply blocks pending, unless the
// records already follow the given rules. They do not after a restore or an
// upgrade, or in a snapshot from a node of another version. The version is
// written last, so a crash repeats the work.
func (s *State) adoptRules(x Indexer) (err error) {
	version := x.Rules.Version()
	r := reader{store: s.db, stopped: x.Stopped}
	if r.wordsVersion() == version || r.err != nil {
		return r.err
	}

	markPending := func(b block) error { // no batch writes an empty value
		return x.betweenCommits(func() error { return s.db.Set(pendingWordsKey(b), nil, pebble.NoSync) })
	}
	if err := x.betweenCommits(func() error { // the scan below sees the blocks of all earlier marks
		return s.db.DeleteRange(kindPrefix(keyWords), kindEnd(keyWords), pebble.NoSync)
	}); err != nil {
		return err
	}

	var room fsmpb.Room
	r.scanPrefix(kindPrefix(keyRoom), func(k, value []byte) bool {
		room.Reset()
		r.decode(k, value, &room)
		if room.Kind == Thread && room.DeleteTimeMs == 0 {
			err = markPending(replyBlockOf(room.Parent, room.RootSeq))
		}

		first := blockOf(parseIDKey(k), firstSeq(&room))
		for b := first; b.last() <= room.LastSeq && err == nil && r.canRead(); b.number++ {
			err = markPending(b)
		}
		return err == nil
	})
	if err = cmp.Or(r.err, err); err != nil {
		return err
	}

	return x.betweenCommits(func() error { return s.db.Set(wordsVersionKey(), []byte(version), pebble.NoSync) })
}

// HasWords reports whether the word records of the view follow the given rules.
// If not, [View.SkipBlocks] and [View.SkipThreads] must not be called.
func (v *View) HasWords(rules WordRules) bool { return v.wordsVersion() == rules.Version() }

// wordsVersion returns the WordRules.Version of the word records, or "".
// Releases up to feature level 2 append a log index, which begins with a zero
// byte. Their records are right too, and need not be written again.
func (r *reader) wordsVersion() (version string) {
	r.readValue(wordsVersionKey(), func(value []byte) error {
		version, _, _ = strings.Cut(string(value), "\x00")
		return nil
	})
	return version
}

// SkipBlocks skips the blocks of a room in which no message has all hashes,
// from the message last downwards. It returns the number of the next message
// that may have them, and how many records it has read. It skips only blocks
// that begin at first or later, and checks no permissions. The rarest hash
// should come first.
func (v *View) SkipBlocks(room, first, last uint64, hashes []uint32) (next uint64, reads int) {
	filter := v.newBlockFilter(first, hashes)
	defer filter.close()

	for filter.covers(last) {
		b := blockOf(room, last)
		if _, isRuledOut := filter.check(b); !isRuledOut {
			break
		}
		last = b.first() - 1
	}
	return last, filter.reads
}

// blockFilter compares the hashes of a query with the records of the blocks, or
// of the reply blocks, of one room. The blocks must be checked in descending
// order.
type blockFilter struct {
	view      *View
	lowest    uint64 // number of the lowest block
	hashes    []uint32
	iterators []*seqIterator // for each hash; nil until it is needed
	reads     int
}

// newBlockFilter returns a filter for the blocks that begin at the message first
// or later.
func (v *View) newBlockFilter(first uint64, hashes []uint32) *blockFilter {
	return &blockFilter{
		view:      v,
		lowest:    blockOf(0, first+BlockSize-1).number,
		hashes:    hashes,
		iterators: make([]*seqIterator, len(hashes)),
	}
}

// covers reports whether the filter may check the block of a message.
func (f *blockFilter) covers(seq uint64) bool { return seq > f.lowest*BlockSize }

// check reports whether a block has records that lack one of the hashes. For a
// reply block, it then also returns the threads that these records omit.
func (f *blockFilter) check(b block) (omitted threadSet, isRuledOut bool) {
	for i, hash := range f.hashes {
		if f.iterators[i] == nil {
			f.iterators[i] = f.view.newSeqIterator(wordsPrefix(sliceOf(hash), b), f.lowest, b.number, true)
		}

		f.reads++
		record, ok := f.iterators[i].seek(b.number)
		if ok && b.ofReplies {
			omitted, record, ok = cutThreadSet(record)
		}
		if !ok || !hasHash(record, hash) {
			return omitted, ok
		}
	}
	return 0, false
}

func (f *blockFilter) close() {
	for _, it := range f.iterators {
		it.close()
	}
}

// hasHash reports whether a record, which is a sorted list of 16-bit numbers,
// contains a hash of its slice.
func hasHash(record []byte, hash uint32) bool {
	_, found := sort.Find(len(record)/2, func(i int) int {
		return cmp.Compare(uint16(hash), binary.BigEndian.Uint16(record[2*i:]))
	})
	return found || string(record) == anyWord
}
