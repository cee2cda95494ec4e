package raftlog

import (
	"errors"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"example.com/chat/fsm/internal/diskfs"
)

// Pebble uses obsolete segments again. The log continues if they were deleted.
func TestEntryStore_DeletedSegments(t *testing.T) {
	on := diskfs.FS{FS: vfs.NewMem()}
	s, err := openEntryStore(on, "log", true, false)
	if err != nil {
		t.Fatal(err)
	}
	for i := range uint64(3) {
		names, err := on.List("log")
		for _, name := range names {
			if strings.HasSuffix(name, ".log") {
				_ = on.Remove("log/" + name) // Pebble may have removed it
			}
		}
		if err := errors.Join(err, s.db.Flush(), s.StoreLog(&raft.Log{Index: i + 1})); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}
