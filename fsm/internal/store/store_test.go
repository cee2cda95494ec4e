package store

import (
	"fmt"
	"runtime/debug"
	"testing"
	"testing/synctest"

	"github.com/alecthomas/assert/v2"
	"github.com/cockroachdb/pebble/v2"
	"go.uber.org/zap"

	"example.com/chat/fsm/internal/diskfs"
	"example.com/chat/internal/base/memdisk"
	"example.com/chat/internal/base/sysinfo"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
)

// Stores with the same writes do not all flush and compact at the same time.
func TestStore_DifferentFlushTimes(t *testing.T) {
	heavy.OrRace(t)
	compactions := map[int]int{}
	for range 40 {
		compactions[storeOptions().L0CompactionThreshold]++
	}

	flushes := map[string]int{}
	for range 8 {
		synctest.Test(t, func(t *testing.T) {
			s, err := openStore(diskfs.FS{FS: memdisk.New().Files()}, "state", false, zap.NewNop(), func(err error) { t.Error(err) })
			assert.NoError(t, err)

			var flushedAt []int
			value := make([]byte, 256<<10)
			for i, had := 0, int64(0); len(flushedAt) < 3; i++ {
				assert.NoError(t, s.db.Set(fmt.Append(nil, i), value, pebble.NoSync))
				synctest.Wait()
				if n := s.db.Metrics().Flush.Count; n > had {
					flushedAt = append(flushedAt, i)
					had = n
				}
			}

			if per := flushedAt[2] - flushedAt[1]; per < 40 || per > 80 {
				t.Errorf("a memtable has %d KiB", per*256)
			}
			flushes[fmt.Sprint(flushedAt)]++
			s.release()
		})
	}

	if len(flushes) < 3 || len(compactions) == 1 {
		t.Errorf("flushed after %v, compacted at %v", flushes, compactions)
	}
}

// The cache keeps blocks after the memtables have grown to their full size,
// which Pebble subtracts from that of the cache.
func TestStore_CacheWithFullMemtables(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, err := openStore(diskfs.FS{FS: memdisk.New().Files()}, "state", false, zap.NewNop(), func(err error) { t.Error(err) })
		assert.NoError(t, err)
		defer s.release()

		value := make([]byte, 16<<10)
		for i := 0; s.db.Metrics().Flush.Count < 3; i++ {
			assert.NoError(t, s.db.Set(fmt.Appendf(nil, "%06d", i), value, pebble.NoSync))
			synctest.Wait()
		}

		var misses [2]int64
		for i := range misses {
			_, closer, err := s.db.Get([]byte("000000"))
			assert.NoError(t, err)
			assert.NoError(t, closer.Close())
			misses[i] = s.db.Metrics().BlockCache.Misses
		}
		if n := misses[1] - misses[0]; n != 0 {
			t.Errorf("the second read of a record has read %d blocks from the disk, want 0", n)
		}
	})
}

func TestStore_CacheFollowsMemory(t *testing.T) {
	for available, want := range map[uint64]int64{
		64 << 20:        8 << 20,
		1 << 30:         64 << 20,
		1 << 40:         256 << 20,
		sysinfo.Unknown: 64 << 20,
	} {
		if got := blockCacheBytes(available); got != want {
			t.Errorf("with %d MiB: got %d MiB, want %d", available>>20, got>>20, want>>20)
		}
	}

	defer debug.SetMemoryLimit(debug.SetMemoryLimit(512 << 20))
	o := storeOptions()
	if got := o.CacheSize - 2*int64(o.MemTableSize); got != 32<<20 {
		t.Errorf("with a GOMEMLIMIT of 512 MiB: got %d MiB, want 32", got>>20)
	}
}

// A backup reads a second store beside the one in use. Its memory must not grow
// with the state.
func TestStore_ScanKeepsFewBlocks(t *testing.T) {
	fs := diskfs.FS{FS: memdisk.New().Files()}
	open := func(readOnly bool) *store {
		return must.Get(openStore(fs, "state", readOnly, zap.NewNop(), func(err error) { t.Error(err) }))
	}

	const records = 8 << 10 // of 1 KiB
	s := open(false)
	for i := range records {
		must.Do(s.db.Set(fmt.Append(nil, i), make([]byte, 1<<10), pebble.NoSync))
	}
	must.Do(s.db.Flush())
	s.release()

	s = open(true)
	defer s.release()
	it := must.Get(s.db.NewIter(nil))
	read := 0
	for it.First(); it.Valid(); it.Next() {
		read++
	}
	assert.NoError(t, it.Close())

	assert.Equal(t, records, read)
	cached := s.db.Metrics().BlockCache.Size
	assert.True(t, cached < 2<<20, "the cache has %d bytes", cached)
}
