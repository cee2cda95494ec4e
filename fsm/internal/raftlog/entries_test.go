package raftlog

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/hashicorp/raft"

	"example.com/chat/fsm/internal/diskfs"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/memdisk"
	"example.com/chat/internal/dev/heavy"
)

// The fields of entries are the same after the store was closed and opened
// again.
func TestEntryStore_Reopened(t *testing.T) {
	on := diskfs.FS{FS: memdisk.New().Files()}
	var want []*raft.Log
	for i := uint64(1); i <= 1000; i++ {
		want = append(want, &raft.Log{
			Index:      i,
			Term:       i / 100,
			Type:       raft.LogType(i % 3),
			Data:       make([]byte, i%7),
			Extensions: make([]byte, i%5),
			AppendedAt: time.Unix(0, int64(i)),
		})
	}

	s, err := openEntryStore(on, "log", true, false)
	assert.NoError(t, err)
	assert.NoError(t, errors.Join(s.StoreLogs(want), s.DeleteRange(1, 300), s.Close()))

	if s, err = openEntryStore(on, "log", false, true); err != nil {
		t.Fatal(err)
	}
	if e, err := s.readExtent(maxScannedBytes); e != (Extent{301, 1000, 700 * (entryHeaderSize + 3 + 2)}) || err != nil {
		t.Errorf("got %+v, %v", e, err)
	}

	for _, w := range want[300:] {
		var got raft.Log
		assert.NoError(t, s.GetLog(w.Index, &got))
		if !got.AppendedAt.Equal(w.AppendedAt) || !bytes.Equal(got.Data, w.Data) || !bytes.Equal(got.Extensions, w.Extensions) ||
			got.Index != w.Index || got.Term != w.Term || got.Type != w.Type {
			t.Fatalf("got %+v, want %+v", got, w)
		}
	}
	assert.NoError(t, s.Close())
}

// The space of deleted entries becomes free although nothing else is written.
func TestEntryStore_FreesSpace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, err := openEntryStore(diskfs.FS{FS: memdisk.New().Files()}, "log", true, false)
		assert.NoError(t, err)

		const entries, size = 8, 16 << 10
		random := rand.NewChaCha8([32]byte{})
		data := make([]byte, size)
		for i := range uint64(entries) {
			_, _ = random.Read(data) // never fails
			err = errors.Join(err, s.StoreLog(&raft.Log{Index: i + 1, Data: data}), s.db.Flush())
		}

		err = errors.Join(err, s.DeleteRange(1, entries-1))
		time.Sleep(2 * time.Second)
		if n := s.db.Metrics().Total().TablesSize; n > 2*size {
			t.Errorf("the tables have %d bytes for one entry of %d", n, size)
		}
		assert.NoError(t, errors.Join(err, s.Close()))
	})
}

// Only the newest entries of a long log are read. The size of the others is
// estimated.
func TestEntryStore_LongLog(t *testing.T) {
	const entries, size = 1000, 1000
	s, err := openEntryStore(diskfs.FS{FS: memdisk.New().Files()}, "log", true, false)
	assert.NoError(t, err)
	defer s.Close()

	random := rand.NewChaCha8([32]byte{})
	for i := range uint64(entries) {
		l := &raft.Log{Index: 1 + i, Data: make([]byte, size)}
		_, _ = random.Read(l.Data) // never fails
		err = errors.Join(err, s.StoreLog(l))
	}
	assert.NoError(t, errors.Join(err, s.DeleteRange(500, 500), s.db.Flush()))

	e, err := s.readExtent(100 * size)
	isNearSize := e.Bytes >= entries*size && e.Bytes <= entries*size*11/10
	if err != nil || e.First != 1 || e.Last != entries || !isNearSize {
		t.Errorf("got %+v, %v", e, err)
	}
	if _, err := s.readExtent(entries * size); !errors.Is(err, chaterr.ErrCorrupt) {
		t.Errorf("got %v for a gap between the entries that are read", err)
	}
}

// Stores that receive the same entries do not all begin their segments at the
// same entries.
func TestEntryStore_Segments(t *testing.T) {
	heavy.OrRace(t)
	segments := map[string]int{}
	for range 8 {
		synctest.Test(t, func(t *testing.T) {
			s, err := openEntryStore(diskfs.FS{FS: memdisk.New().Files()}, "log", true, false)
			assert.NoError(t, err)

			var starts []uint64
			for i, flushes := uint64(1), int64(0); len(starts) < 3; i++ {
				assert.NoError(t, s.StoreLogs([]*raft.Log{{Index: i, Term: 1, Data: make([]byte, 128<<10)}}))
				synctest.Wait()
				if n := s.db.Metrics().Flush.Count; n > flushes {
					starts = append(starts, i)
					flushes = n
				}
			}
			segments[fmt.Sprint(starts)]++
			assert.NoError(t, s.Close())
		})
	}

	if len(segments) < 3 {
		t.Errorf("the segments of eight stores began at %v", segments)
	}
}
