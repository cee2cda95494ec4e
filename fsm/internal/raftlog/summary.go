package raftlog

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"example.com/chat/fsm/internal/diskfs"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/memdisk"
)

// summarizedStore keeps entries in Pebble and values in raft-boltdb, and a
// summary of both in a third file.
//
// Without the summary, some corruption would go unnoticed. bbolt has no
// checksums below its two meta pages, so a flipped bit can remove the vote.
// Pebble takes corruption at the end of a segment for a write that a power loss
// has interrupted, and drops the entries there.
//
// The summary promises that the stores contain at least what it describes. It
// normally needs no fsync: it is written after each change, so a power loss can
// only make it promise too little. The exception is a change that removes
// something promised. Before such a change, the summary is updated and synced.
//
// A summarizedStore is safe for concurrent use.
type summarizedStore struct {
	Store        // the entries and values; tests wrap them
	entries      *entryStore
	values       valueStore
	summary      vfs.File // nil if the log is only read
	extentAtOpen Extent

	writeLock sync.Mutex // held during a change

	mu       sync.Mutex // guards the fields below
	contents contents
}

var _ Store = (*summarizedStore)(nil)

// valueStore is raft-boltdb, or its replacement in memory. It also holds the
// lock of the log.
type valueStore interface {
	raft.StableStore
	io.Closer
}

var (
	_ valueStore = (*raftboltdb.BoltStore)(nil)
	_ valueStore = (*memdisk.Log)(nil)
)

// contents describes what a log contains. The summary file stores this value as
// JSON, with its length before it and a CRC32C after it. The file is smaller
// than a sector, which a disk writes as a whole.
type contents struct {
	Format int               `json:"format"`
	First  uint64            `json:"first"` // 0 if there are no entries
	Last   uint64            `json:"last"`
	Values map[string][]byte `json:"values,omitempty"` // by key, with their checksums
}

const summaryFormat = 1

// summarizedKeys are the keys of the values that raft must never lose. Both
// values begin with a term in eight bytes. Terms only grow, so a comparison of
// these bytes shows whether a value is outdated.
var summarizedKeys = []string{termKey, voteKey}

func (c contents) has(index uint64) bool { return c.First != 0 && c.First <= index && index <= c.Last }

func (c contents) encode() ([]byte, error) {
	b, err := json.Marshal(c)
	if err != nil {
		return nil, err
	}
	b = append(binary.BigEndian.AppendUint32(nil, uint32(len(b))), b...)
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b, castagnoli)), nil
}

// decodeContents decodes the summary file, and reports whether it is intact and
// has the known format. The file is overwritten in place, so the rest of a
// longer summary may follow in b.
func decodeContents(b []byte) (c contents, ok bool) {
	if len(b) < 4 {
		return c, false
	}
	n := 4 + int(binary.BigEndian.Uint32(b))
	if n < 4 || n > len(b)-crc32.Size {
		return c, false
	}
	if binary.BigEndian.Uint32(b[n:]) != crc32.Checksum(b[:n], castagnoli) {
		return c, false
	}

	err := json.Unmarshal(b[4:n], &c)
	return c, err == nil && c.Format == summaryFormat
}

// checkPromised returns an error if c lacks something that an earlier summary
// has promised: the last entry, the term or the vote.
func (c contents) checkPromised(promised contents) error {
	if promised.Last > c.Last {
		return fmt.Errorf("%s ends with entry %d, and had entry %d: %w",
			entriesDir, c.Last, promised.Last, chaterr.ErrCorrupt)
	}

	for _, k := range summarizedKeys {
		if isOutdated(c.Values[k], promised.Values[k]) {
			return fmt.Errorf("%s: raft's %s is older than it was before: %w", boltFile, k, chaterr.ErrCorrupt)
		}
	}
	return nil
}

// isOutdated reports whether a value of summarizedKeys breaks a promise: it is
// missing, has a lower term, or differs from the promised value of its term.
func isOutdated(now, promised []byte) bool {
	if len(promised) < 8 {
		return false
	}
	if len(now) < 8 {
		return true
	}

	termOrder := bytes.Compare(now[:8], promised[:8])
	return termOrder < 0 || (termOrder == 0 && !bytes.Equal(now, promised))
}

// withEntries returns the contents after entries were appended.
func (c contents) withEntries(logs []*raft.Log) (contents, error) {
	for _, e := range logs {
		if c.First == 0 {
			c.First = e.Index
			c.Last = e.Index - 1
		}
		c.Last++
		if e.Index != c.Last {
			return c, fmt.Errorf("entry %d does not follow entry %d", e.Index, c.Last-1)
		}
	}
	return c, nil
}

// withoutEntries returns the contents after a range of entries was deleted,
// which must include an end of the log.
func (c contents) withoutEntries(low, high uint64) (contents, error) {
	from := max(low, c.First)
	to := min(high, c.Last)
	switch {
	case c.First == 0 || from > to:
	case from == c.First && to == c.Last:
		c.First, c.Last = 0, 0
	case from == c.First:
		c.First = to + 1
	case to == c.Last:
		c.Last = from - 1
	default:
		return c, fmt.Errorf("entries %d to %d are in the middle of the log of %d to %d", low, high, c.First, c.Last)
	}
	return c, nil
}

// withValue returns the contents after a value was stored.
func (c contents) withValue(key, value []byte) contents {
	if slices.Contains(summarizedKeys, string(key)) {
		c.Values = maps.Clone(c.Values)
		c.Values[string(key)] = bytes.Clone(value)
	}
	return c
}

// openStores opens raft-boltdb, which locks the log, and then Pebble. It fails
// if they contain less than the summary promises.
func (l Location) openStores(create, readOnly bool) (*summarizedStore, error) {
	values, err := l.openValues(readOnly)
	if err != nil {
		return nil, err
	}

	s := &summarizedStore{values: values}
	err = recoverPanic(func() error {
		if create {
			if err := l.FS.MakeDir(l.entriesPath()); err != nil {
				return err
			}
		}
		entries, err := openEntryStore(l.FS, l.entriesPath(), create, readOnly)
		if err != nil {
			return err
		}
		s.entries = entries
		s.Store = struct {
			raft.LogStore
			raft.StableStore
		}{entries, values}

		if s.contents, err = s.readContents(); err != nil {
			return err
		}
		if err := s.checkSummary(l.FS, l.summaryPath()); err != nil {
			return err
		}

		if l.WrapStore != nil {
			s.Store = l.WrapStore(s.Store)
		}
		return nil
	})
	if err != nil {
		return nil, errors.Join(err, recoverPanic(s.Close))
	}
	return s, nil
}

func (l Location) openValues(readOnly bool) (valueStore, error) {
	if l.Memory != nil {
		s, err := l.Memory.Lock()
		if err != nil {
			return nil, err
		}
		return s, nil
	}

	s, err := openBolt(l.boltPath(), readOnly)
	if err != nil {
		return nil, err
	}
	return s, nil
}

func (s *summarizedStore) readContents() (c contents, err error) {
	c = contents{Format: summaryFormat, Values: map[string][]byte{}}
	if s.extentAtOpen, err = s.entries.readExtent(maxScannedBytes); err != nil {
		return c, fmt.Errorf("%s: %w", entriesDir, err)
	}
	c.First = s.extentAtOpen.First
	c.Last = s.extentAtOpen.Last

	for _, k := range summarizedKeys {
		if v, err := s.values.Get([]byte(k)); err == nil {
			c.Values[k] = v
		} else if !isNotFound(err) {
			return c, err
		}
	}
	return c, nil
}

// checkSummary compares the contents of the stores with the summary file. A
// corrupt summary promises nothing. A missing summary is an error if the log
// has a term, because the summary is created before the first term. Somebody
// has then deleted the file, possibly to hide that entries are lost.
func (s *summarizedStore) checkSummary(fsys diskfs.FS, name string) error {
	b, err := fsys.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		if _, hasTerm := s.contents.Values[termKey]; hasTerm {
			return fmt.Errorf("%s is missing, so the log may lack entries: %w", name, chaterr.ErrCorrupt)
		}
		return nil
	}

	if promised, ok := decodeContents(b); ok {
		return s.contents.checkPromised(promised)
	}
	return err
}

// openSummary opens the summary for writing, and creates it if it is missing.
func (s *summarizedStore) openSummary(fsys diskfs.FS, name string) error {
	if _, err := fsys.Stat(name); errors.Is(err, fs.ErrNotExist) {
		b, err := s.contents.encode()
		if err = errors.Join(err, fsys.WriteFile(name, b), fsys.SyncDir(filepath.Dir(name))); err != nil {
			return err
		}
	}

	f, err := fsys.OpenReadWrite(name, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	s.summary = f
	return s.writeSummary(s.contents)
}

// writeSummary writes the summary without an fsync.
func (s *summarizedStore) writeSummary(c contents) error {
	b, err := c.encode()
	if err == nil {
		_, err = s.summary.WriteAt(b, 0)
	}
	return err
}

// updateLocked runs change, after which the stores have the contents next, and
// updates the summary. The caller holds writeLock.
func (s *summarizedStore) updateLocked(next contents, change func() error) error {
	// If change removes something, the summary must stop promising it first.
	// Otherwise a power loss in between would look like corruption.
	if next.checkPromised(s.currentContents()) != nil {
		if err := errors.Join(s.writeSummary(next), s.summary.SyncData()); err != nil {
			return err
		}
	}

	if err := change(); err != nil {
		return err
	}
	s.setContents(next)
	return s.writeSummary(next)
}

func (s *summarizedStore) setContents(c contents) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.contents = c
}

func (s *summarizedStore) currentContents() contents {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.contents
}

// FirstIndex returns the index of the oldest entry, or 0 if the log is empty.
func (s *summarizedStore) FirstIndex() (uint64, error) { return s.currentContents().First, nil }

// LastIndex returns the index of the newest entry, or 0 if the log is empty.
func (s *summarizedStore) LastIndex() (uint64, error) { return s.currentContents().Last, nil }

// GetLog reads an entry. If the log should have the entry but has lost it, the
// error is [chaterr.ErrCorrupt]. With [raft.ErrLogNotFound], raft would assume
// that a snapshot has replaced the entry, or would panic.
func (s *summarizedStore) GetLog(index uint64, e *raft.Log) error {
	existed := s.currentContents().has(index)
	err := s.Store.GetLog(index, e)
	if errors.Is(err, raft.ErrLogNotFound) && existed && s.currentContents().has(index) {
		return fmt.Errorf("it is not there: %w", chaterr.ErrCorrupt)
	}
	return err
}

// StoreLog appends an entry.
func (s *summarizedStore) StoreLog(e *raft.Log) error { return s.StoreLogs([]*raft.Log{e}) }

// StoreLogs appends entries.
func (s *summarizedStore) StoreLogs(logs []*raft.Log) error {
	s.writeLock.Lock()
	defer s.writeLock.Unlock()
	next, err := s.currentContents().withEntries(logs)
	if err != nil {
		return err
	}
	return s.updateLocked(next, func() error { return s.Store.StoreLogs(logs) })
}

// DeleteRange deletes entries at one end of the log, or all entries.
func (s *summarizedStore) DeleteRange(low, high uint64) error {
	s.writeLock.Lock()
	defer s.writeLock.Unlock()
	next, err := s.currentContents().withoutEntries(low, high)
	if err != nil {
		return err
	}

	return s.updateLocked(next, func() error {
		// The contents change before the deletion, so that a concurrent GetLog
		// does not report the deleted entries as lost.
		s.setContents(next)
		return s.Store.DeleteRange(low, high)
	})
}

// Set stores a value.
func (s *summarizedStore) Set(key, value []byte) error {
	s.writeLock.Lock()
	defer s.writeLock.Unlock()
	next := s.currentContents().withValue(key, value)
	return s.updateLocked(next, func() error { return s.Store.Set(key, value) })
}

// SetUint64 stores a number.
func (s *summarizedStore) SetUint64(key []byte, n uint64) error {
	return s.Set(key, binary.BigEndian.AppendUint64(nil, n))
}

// Close closes the files. It closes raft-boltdb last, because raft-boltdb holds
// the lock of the log.
func (s *summarizedStore) Close() error {
	var err error
	if s.summary != nil {
		err = s.summary.Close()
	}
	if s.entries != nil {
		// Pebble panics if it is closed while an entry is being read.
		err = errors.Join(err, recoverPanic(s.entries.Close))
	}
	return errors.Join(err, s.values.Close())
}
