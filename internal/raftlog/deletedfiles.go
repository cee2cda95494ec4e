package raftlog

import (
	"errors"
	"io/fs"
	"os"
)

// MissingFile returns the path of raft.db or of the directory of the entries if it is not on the machine's disk, and otherwise "".
func (l Location) MissingFile() string {
	for _, path := range []string{l.boltPath(), l.entriesPath()} {
		if isMissing(path) {
			return path
		}
	}
	return ""
}

// SaveDeletedSegment checks whether the current segment was deleted from the machine's disk. If so, it begins another one, starts
// to write the entries from memory to a table, and returns the path. It must not be called during or after Close.
func (l *Log) SaveDeletedSegment() (path string, err error) {
	s := l.files.entries
	segment := s.segment.Load()
	if segment == nil || !isMissing(*segment) || segment != s.segment.Load() || s.writeFault() != nil {
		return "", nil
	}
	return *segment, l.Flush()
}

func isMissing(path string) bool {
	_, err := os.Stat(path)
	return errors.Is(err, fs.ErrNotExist)
}
