package viewcache

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// TestSnapshots: views share a snapshot until a commit returns or some time has
// passed, and no snapshot stays open.
func TestSnapshots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, err := pebble.Open("", &pebble.Options{FS: vfs.NewMem()})
		assert.NoError(t, err)
		var s Snapshots[int]
		stop := s.Share()
		use := func() *Snapshot[int] {
			snapshot := s.Use(db)
			err = errors.Join(err, snapshot.Release())
			return snapshot
		}

		var previous *Snapshot[int]
		oldestSince := map[pebble.SeqNum]time.Time{}
		for version := range 30 {
			failure := s.Commit(&version, func() error {
				if during := use(); during != previous && during.Meta != nil {
					t.Error("a new snapshot during a commit has a version")
				}
				return db.Set([]byte("key"), nil, nil)
			})
			previous = use()
			if failure != nil || use() != previous || *previous.Meta != version {
				t.Errorf("version %d is not shared: %v", version, failure)
			}

			open := db.Metrics().Snapshots
			if _, ok := oldestSince[open.EarliestSeqNum]; !ok {
				oldestSince[open.EarliestSeqNum] = time.Now()
			}
			if age := time.Since(oldestSince[open.EarliestSeqNum]); open.Count > 2 || age > maxSharingTime {
				t.Errorf("%d snapshots are open, the oldest for %v", open.Count, age)
			}
			time.Sleep(maxSharingTime / 10)
		}

		time.Sleep(maxSharingTime)
		if open := db.Metrics().Snapshots.Count; open != 0 {
			t.Errorf("%d snapshots are open", open)
		}

		use()
		assert.NoError(t, err)
		assert.NoError(t, stop())
		assert.NoError(t, db.Close()) // it reports open snapshots
	})
}
