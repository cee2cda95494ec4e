package raftlog

import (
	"errors"
	"io"
	"io/fs"
	"os"
)

// MissingFile returns the path of raft.db or of the directory of the entries if
// it is not on the machine's disk, and otherwise "".
func (l Location) MissingFile() string {
	for _, path := range []string{l.boltPath(), l.entriesPath()} {
		if isMissing(path) {
			return path
		}
	}
	return ""
}

// SaveDeletedSegment checks whether the current segment was deleted or
// truncated on the machine's disk. If so, it begins another one, starts to
// write the entries from memory to a table, and returns the path. It must not
// be called during or after Close.
func (l *Log) SaveDeletedSegment() (path string, err error) {
	s := l.files.entries
	current := s.segment.Load()
	if current == nil || !current.isLost() || current != s.segment.Load() || s.writeFault() != nil {
		return "", nil
	}
	return current.path, l.Flush()
}

// isLost reports whether the file is missing or was truncated, as by logrotate.
// It ignores read errors.
func (s *segment) isLost() bool {
	written := s.written.Load()
	f, err := os.Open(s.path)
	if err != nil {
		return errors.Is(err, fs.ErrNotExist)
	}
	defer func() { _ = f.Close() }() // only read
	// Writes continue at their old offset, so a truncated file is empty or
	// begins with zeros. The header of a record is never zero.
	var start [8]byte
	_, err = f.Read(start[:])
	return written && (err == io.EOF || err == nil && start == [8]byte{})
}

func isMissing(path string) bool {
	_, err := os.Stat(path)
	return errors.Is(err, fs.ErrNotExist)
}
