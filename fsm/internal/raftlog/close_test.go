package raftlog

import (
	"sync"
	"testing"

	"github.com/alecthomas/assert/v2"
	"github.com/hashicorp/raft"

	"example.com/chat/fsm/internal/diskfs"
	"example.com/chat/internal/dev/must"
)

// Raft can still read the oldest entry while the node closes its log.
func TestEntryStore_ReadDuringClose(t *testing.T) {
	s := must.Get(openEntryStore(diskfs.FS{FS: diskfs.Disk}, t.TempDir(), true, false))
	must.Do(s.StoreLogs(newEntries(1, 3, 1, "command")))
	must.Do(s.db.Flush())

	var readers sync.WaitGroup
	hasRead := make(chan struct{}, 1)
	readers.Go(func() {
		var err error
		for err == nil {
			err = s.GetLog(1, new(raft.Log))
			select {
			case hasRead <- struct{}{}:
			default:
			}
		}
		assert.IsError(t, err, raft.ErrLogNotFound)
	})

	<-hasRead
	assert.NoError(t, s.Close())
	readers.Wait()
}
