// Package raftlog stores raft's log entries, term and vote on disk. It detects
// corruption with checksums, and stops the node at the first disk operation
// that fails.
//
// A [Log] gives access to the data, also that of a stopped node. A [Storage]
// adds what a running raft needs. DESIGN.md explains the layers between raft
// and the files, and the defects of the raft library that these layers prevent.
package raftlog

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/hashicorp/raft"
	bolterrors "go.etcd.io/bbolt/errors"

	"example.com/chat/fsm/internal/diskfs"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/memdisk"
)

// Store holds everything that raft writes to disk, except snapshots: the log
// entries, and values under keys, such as the term and the vote.
type Store interface {
	raft.LogStore
	raft.StableStore
}

// Names of the files and directories of a log.
const (
	boltFile    = "raft.db"
	entriesDir  = "log"
	summaryFile = "raft.head"
)

// Location tells where the files of a log are. A log has three parts:
//
//	raft.db    raft's term and vote, in raft-boltdb; also the lock
//	log/       raft's log entries, in Pebble
//	raft.head  a summary of what the other two must contain
type Location struct {
	// Dir is the directory of raft.db. It is on the machine's disk, because
	// raft-boltdb supports no other file system.
	Dir string

	// Memory replaces raft.db if a node keeps its data in memory. Otherwise it
	// is nil.
	Memory *memdisk.Disk

	// FS is the file system of log/ and raft.head, and Path is their parent
	// directory in FS.
	FS   diskfs.FS
	Path string

	// WrapStore lets tests inject faults. It wraps the store of the entries and
	// values, below the summary. Outside of tests it is nil.
	WrapStore func(Store) Store
}

func (l Location) boltPath() string    { return filepath.Join(l.Dir, boltFile) }
func (l Location) entriesPath() string { return filepath.Join(l.Path, entriesDir) }
func (l Location) summaryPath() string { return filepath.Join(l.Path, summaryFile) }

// Log is a raft log on disk, with checksums for all entries and values. Only
// one goroutine at a time may read or write the values, as is the case in raft.
// The methods for entries are safe for concurrent use.
type Log struct {
	Store
	files *summarizedStore // nil in a log that New has returned
}

// New returns a log on top of a store without files, such as [raft.InmemStore].
func New(s Store) *Log { return newLog(s, nil) }

func newLog(s Store, f *summarizedStore) *Log {
	return &Log{Store: &voteStore{Store: checksumStore{batchedDeletes{s}}}, files: f}
}

// Open opens and locks the log. If create is true, it creates missing files. It
// fails with [chaterr.ErrDataDirInUse] if the log is locked, and with
// [chaterr.ErrCorrupt] if the log is corrupt or has lost entries, its term or
// its vote.
func (l Location) Open(create bool) (*Log, error) {
	if l.Memory != nil {
		return l.openFiles(create)
	}

	path := l.boltPath()
	if err := prepareBolt(path, create); err != nil {
		return nil, err
	}

	log, err := l.openFiles(create)
	if errors.Is(err, bolterrors.ErrTimeout) {
		return nil, fmt.Errorf("%s: %w", path, chaterr.ErrDataDirInUse)
	}
	if err != nil {
		return nil, fmt.Errorf("open raft's log %s: %w", path, err)
	}

	if err := removeUnfinishedBolt(l.Dir); err != nil {
		return nil, errors.Join(err, log.Close())
	}
	return log, nil
}

func (l Location) openFiles(create bool) (*Log, error) {
	s, err := l.openStores(create, false)
	if err != nil {
		return nil, err
	}
	if err := recoverPanic(func() error { return s.openSummary(l.FS, l.summaryPath()) }); err != nil {
		return nil, errors.Join(err, recoverPanic(s.Close))
	}

	if l.Memory != nil {
		return newLog(memoryStore{s, l.Memory}, s), nil
	}
	return newLog(s, s), nil
}

// memoryStore lets a disk in memory inject its faults. It is above all locks,
// because a wait for a mutex stops the fake clock of synctest.
type memoryStore struct {
	Store
	disk *memdisk.Disk
}

func (s memoryStore) StoreLogs(logs []*raft.Log) error {
	if err := s.disk.BeforeWrite(); err != nil {
		return err
	}
	return s.Store.StoreLogs(logs)
}

func (s memoryStore) Set(key, value []byte) error {
	s.awaitBoltCommit()
	return s.Store.Set(key, value)
}

func (s memoryStore) SetUint64(key []byte, n uint64) error {
	s.awaitBoltCommit()
	return s.Store.SetUint64(key, n)
}

// awaitBoltCommit takes as long as raft-boltdb, which syncs first its data and
// then its meta page.
func (s memoryStore) awaitBoltCommit() {
	s.disk.AwaitSync()
	s.disk.AwaitSync()
}

// ExtentAtOpen describes the entries that the log had when it was opened.
func (l *Log) ExtentAtOpen() Extent {
	if l.files == nil {
		return Extent{}
	}
	return l.files.extentAtOpen
}

// Flush starts to write the entries of the current Pebble segment to a table,
// as Pebble does when the segment is full. It does not wait for the table. The
// log must come from [Location.Open].
func (l *Log) Flush() error {
	_, err := l.files.entries.db.AsyncFlush()
	return err
}

// Close closes the files and unlocks the log.
func (l *Log) Close() error {
	if l.files == nil {
		return nil
	}
	return recoverPanic(l.files.Close)
}

// termKey is the key of raft's current term (raft.go, keyCurrentTerm).
const termKey = "CurrentTerm"

// Term returns raft's current term, or 0 if none is stored.
func Term(s raft.StableStore) (uint64, error) {
	term, err := s.GetUint64([]byte(termKey))
	if isNotFound(err) {
		return 0, nil
	}
	return term, err
}

// SetTerm stores raft's current term. Raft must not be running.
func SetTerm(s raft.StableStore, term uint64) error { return s.SetUint64([]byte(termKey), term) }

// notFound is the text of the error that a [raft.StableStore] returns for a
// missing key. There is no sentinel for this error, and raft compares the text,
// too.
const notFound = "not found"

// isNotFound reports whether err means that an entry or a value does not exist,
// and not that reading has failed.
func isNotFound(err error) bool {
	return errors.Is(err, raft.ErrLogNotFound) || (err != nil && err.Error() == notFound)
}
