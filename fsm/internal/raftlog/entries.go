package raftlog

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"example.com/chat/fsm/internal/diskfs"
	"example.com/chat/internal/base/chaterr"
)

// entryStore keeps raft's log entries in Pebble, with their indexes as keys.
// Pebble needs one fsync for a batch of entries, on a segment file that it
// recycles. raft-boltdb would need two fsyncs, and would write whole pages. An
// entryStore is safe for concurrent use.
type entryStore struct {
	db  *pebble.DB
	fs  diskfs.FS
	dir string

	// fault is the error of the first failed write, or nil. Nothing is written
	// after this failure.
	fault atomic.Pointer[error]

	// segment is the file that receives new entries.
	segment atomic.Pointer[segment]

	// A leader reads its oldest entry for a metric, in a goroutine for which raft's
	// shutdown does not wait. So Close waits for the reads.
	mu       sync.Mutex // guards isClosed, and additions to reads
	isClosed bool
	reads    sync.WaitGroup
}

// segment is a file of Pebble's write-ahead log, named *.log. It contains the
// newest entries, until Pebble writes them to a table.
type segment struct {
	path    string
	written atomic.Bool // the file is not empty
}

var _ raft.LogStore = (*entryStore)(nil)

// randomSegmentSize returns the size in bytes at which Pebble begins another
// segment, and writes the entries of the full segment to a table. The size is
// random, so that the nodes of a cluster do not all do this work at the same
// time (see storeOptions in package store). Pebble keeps up to four segments on
// the disk, to reuse them.
func randomSegmentSize() uint64 { return 3<<20 + rand.Uint64N(2<<20) }

// openEntryStore opens the Pebble database of the entries in dir. If create is
// true, it creates a missing database.
func openEntryStore(fs diskfs.FS, dir string, create, readOnly bool) (*entryStore, error) {
	s := &entryStore{fs: fs, dir: dir}
	options := &pebble.Options{
		ReadOnly:         readOnly,
		ErrorIfNotExists: !create,
		MemTableSize:     randomSegmentSize(),
		CacheSize:        1 << 20,
		// Pebble frees the space of deleted entries only after a flush, which a
		// quiet node might not need for days.
		FlushDelayDeleteRange: time.Second,
		EventListener: &pebble.EventListener{
			WALCreated: func(i pebble.WALCreateInfo) { s.segment.Store(&segment{path: i.Path}) },
		},
	}
	onFault := func(err error) {
		s.fault.CompareAndSwap(nil, &err)
		// Let the node fail now, and not only when it stores the next entry.
		if w, ok := fs.FS.(*diskfs.Watched); ok {
			w.Fail(err)
		}
	}

	db, err := diskfs.OpenPebble(fs, dir, options, zap.NewNop(), onFault)
	if err != nil {
		return nil, fmt.Errorf("open raft's log in %s: %w", dir, err)
	}
	s.db = db
	return s, nil
}

// maxScannedBytes limits how much of the log is checked for gaps when the log
// is opened. The log of a large state can have many gigabytes, and only
// followers need its old part. If an entry is missing there, these followers
// receive a snapshot instead.
const maxScannedBytes = 256 << 20

// Extent describes which entries a log has. It is the zero value if the log is
// empty.
type Extent struct {
	// First and Last are the indexes of the oldest and the newest entry.
	First, Last uint64

	// Bytes is the total size of the entries. Only the newest 256 MiB are
	// counted exactly, and the size of older entries is an estimate.
	Bytes uint64
}

// readExtent returns the extent of the log. It reads the newest maxBytes of
// entries, and fails with [chaterr.ErrCorrupt] if they have a gap. For older
// entries it uses Pebble's estimate of their size.
func (s *entryStore) readExtent(maxBytes uint64) (e Extent, err error) {
	it, err := s.db.NewIter(nil)
	if err != nil {
		return e, err
	}
	defer func() { err = errors.Join(err, it.Error(), it.Close()) }()

	ok := it.Last()
	for ; ok && e.Bytes < maxBytes; ok = it.Prev() {
		key := it.Key()
		value := it.LazyValue()
		isAdjacent := len(key) == 8 && (e.Last == 0 || binary.BigEndian.Uint64(key) == e.First-1)
		if !isAdjacent {
			return e, fmt.Errorf("the log has %x before entry %d: %w", key, e.First, chaterr.ErrCorrupt)
		}
		e.First = binary.BigEndian.Uint64(key)
		e.Last = max(e.Last, e.First)
		e.Bytes += uint64(value.Len())
	}
	if !ok {
		return e, nil
	}

	older, err := s.db.EstimateDiskUsage(entryKey(0), entryKey(e.First-1))
	if err != nil {
		return e, err
	}
	e.Bytes += older
	e.First, err = s.FirstIndex()
	return e, err
}

func entryKey(index uint64) []byte { return binary.BigEndian.AppendUint64(nil, index) }

// readIndex positions a new iterator with move, and returns the index of the
// entry there, or 0 if there is no entry.
func (s *entryStore) readIndex(move func(*pebble.Iterator) bool) (index uint64, err error) {
	it, err := s.db.NewIter(nil)
	if err != nil {
		return 0, err
	}
	if move(it) && len(it.Key()) == 8 {
		index = binary.BigEndian.Uint64(it.Key())
	}
	return index, errors.Join(it.Error(), it.Close())
}

// FirstIndex returns the index of the oldest entry, or 0 if the log is empty.
func (s *entryStore) FirstIndex() (uint64, error) { return s.readIndex((*pebble.Iterator).First) }

// LastIndex returns the index of the newest entry, or 0 if the log is empty.
func (s *entryStore) LastIndex() (uint64, error) { return s.readIndex((*pebble.Iterator).Last) }

// GetLog reads an entry. After Close, it finds none.
func (s *entryStore) GetLog(index uint64, l *raft.Log) error {
	if !s.beginRead() {
		return raft.ErrLogNotFound
	}
	defer s.reads.Done()

	b, closer, err := s.db.Get(entryKey(index))
	if errors.Is(err, pebble.ErrNotFound) {
		return raft.ErrLogNotFound
	}
	if err != nil {
		// After a failed write, tables may be missing. The failed write is then
		// the cause to report.
		return cmp.Or(s.writeFault(), err)
	}
	return errors.Join(decodeEntry(b, index, l), closer.Close())
}

func (s *entryStore) beginRead() (isOpen bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.isClosed {
		s.reads.Add(1)
	}
	return !s.isClosed
}

// StoreLog stores an entry durably.
func (s *entryStore) StoreLog(l *raft.Log) error { return s.StoreLogs([]*raft.Log{l}) }

// StoreLogs stores entries durably and atomically.
func (s *entryStore) StoreLogs(logs []*raft.Log) error {
	return s.commit(func(b *pebble.Batch) error {
		for _, l := range logs {
			op := b.SetDeferred(8, encodedSize(l))
			binary.BigEndian.PutUint64(op.Key, l.Index)
			encodeEntry(op.Value[:0], l)
			if err := op.Finish(); err != nil {
				return err
			}
		}
		return nil
	})
}

// DeleteRange deletes the entries from low to high, both included.
func (s *entryStore) DeleteRange(low, high uint64) error {
	return s.commit(func(b *pebble.Batch) error { return b.DeleteRange(entryKey(low), entryKey(high+1), nil) })
}

// commit writes the batch that fill has prepared, and waits for the fsync.
func (s *entryStore) commit(fill func(*pebble.Batch) error) error {
	if err := s.writeFault(); err != nil {
		return err
	}

	b := s.db.NewBatch()
	if err := fill(b); err != nil {
		return errors.Join(err, b.Close())
	}

	current := s.segment.Load()
	if err := b.Commit(pebble.Sync); err != nil {
		return err
	}
	// If Pebble has begun another segment meanwhile, the batch may be in either
	// of the two, so neither is marked.
	if current != nil && current == s.segment.Load() {
		current.written.Store(true)
	}

	// Commit also succeeds if the write was discarded after a fault (see
	// [diskfs.OpenPebble]).
	return errors.Join(s.writeFault(), b.Close())
}

// writeFault returns the error of the first failed write, or nil.
func (s *entryStore) writeFault() error {
	if err := s.fault.Load(); err != nil {
		return *err
	}
	return nil
}

// Close closes the database. It does not report a write that has failed before
// the call, but it does report a failure during the call.
func (s *entryStore) Close() error {
	s.mu.Lock()
	s.isClosed = true
	s.mu.Unlock()
	s.reads.Wait()

	known := s.writeFault()
	err := s.db.Close()
	if known == nil {
		err = errors.Join(err, s.writeFault())
	}
	return err
}

// An encoded entry has these fields, with their sizes in bytes: format (1),
// type (1), term (8), time of the append in nanoseconds since 1970 or 0 (8),
// length of the data (4), data, extensions.
const (
	entryFormat     = 1
	entryHeaderSize = 1 + 1 + 8 + 8 + 4
)

func encodedSize(l *raft.Log) int { return entryHeaderSize + len(l.Data) + len(l.Extensions) }

func encodeEntry(b []byte, l *raft.Log) []byte {
	appendedAt := int64(0)
	if !l.AppendedAt.IsZero() {
		appendedAt = l.AppendedAt.UnixNano()
	}

	b = append(b, entryFormat, byte(l.Type))
	b = binary.BigEndian.AppendUint64(b, l.Term)
	b = binary.BigEndian.AppendUint64(b, uint64(appendedAt))
	b = binary.BigEndian.AppendUint32(b, uint32(len(l.Data)))
	b = append(b, l.Data...)
	return append(b, l.Extensions...)
}

// decodeEntry decodes b into l. It copies the data, because b belongs to
// Pebble.
func decodeEntry(b []byte, index uint64, l *raft.Log) error {
	if len(b) < entryHeaderSize {
		return fmt.Errorf("an entry of %d bytes: %w", len(b), chaterr.ErrCorrupt)
	}
	if b[0] != entryFormat {
		return fmt.Errorf("an entry of format %d, this binary knows format %d: %w",
			b[0], entryFormat, chaterr.ErrUpgradeNeeded)
	}
	n := int64(binary.BigEndian.Uint32(b[18:]))
	if n > int64(len(b)-entryHeaderSize) {
		return fmt.Errorf("an entry of %d bytes with %d bytes of data: %w", len(b), n, chaterr.ErrCorrupt)
	}

	rest := append([]byte(nil), b[entryHeaderSize:]...)
	*l = raft.Log{Index: index, Term: binary.BigEndian.Uint64(b[2:]), Type: raft.LogType(b[1]), Data: rest[:n:n]}
	if appendedAt := int64(binary.BigEndian.Uint64(b[10:])); appendedAt != 0 {
		l.AppendedAt = time.Unix(0, appendedAt)
	}
	if int64(len(rest)) > n {
		l.Extensions = rest[n:]
	}
	return nil
}
