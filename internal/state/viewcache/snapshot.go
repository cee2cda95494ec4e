package viewcache

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// maxSharingTime is the longest time for which Snapshots keeps a snapshot. The
// purge of deleted text waits until no old snapshot is open.
const maxSharingTime = 100 * time.Millisecond

// Snapshots lets the views between two commits use one Pebble snapshot. M
// describes a version of the store. Snapshots is safe for concurrent use, and its
// zero value shares nothing.
//
// Pebble looks for a compaction whenever its oldest snapshot is closed, and that
// costs more than the reads of a typical view. So one snapshot stays open while
// the later ones come and go.
type Snapshots[M any] struct {
	mu         sync.Mutex   // guards the fields below
	meta       *M           // nil during a commit, and before the first one
	isShared   bool         // see Share
	newest     *Snapshot[M] // has all commits that have returned; may be nil
	oldest     *Snapshot[M] // may be nil
	oldestTime time.Time
	expiry     *time.Timer // releases newest and oldest; nil before the first one
}

// Snapshot is a Pebble snapshot that several views can use.
type Snapshot[M any] struct {
	*pebble.Snapshot
	Meta  *M // nil if it is not known
	users atomic.Int32
}

// Release closes the snapshot after its last user.
func (s *Snapshot[M]) Release() error {
	if s.users.Add(-1) > 0 {
		return nil
	}
	return s.Close()
}

// Share begins to share snapshots. Call stop before closing the database.
func (s *Snapshots[M]) Share() (stop func() error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.isShared = true
	return func() error {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.isShared = false
		return s.releaseLocked()
	}
}

// Commit calls commit, which must change the store to the version meta, and
// returns its error. Meanwhile, views still use the snapshot of the previous
// version. Only one Commit may run at a time.
func (s *Snapshots[M]) Commit(meta *M, commit func() error) error {
	s.mu.Lock()
	s.meta = nil
	s.mu.Unlock()

	err := commit()

	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil {
		s.meta = meta
	}
	return errors.Join(err, replace(&s.newest, nil))
}

// Use returns a snapshot with all commits that have returned. The caller must
// release it.
func (s *Snapshots[M]) Use(db *pebble.DB) *Snapshot[M] {
	s.mu.Lock()
	defer s.mu.Unlock()
	current := s.newest
	if current == nil {
		// While the mutex is held, no commit can begin that meta does not show.
		current = &Snapshot[M]{Snapshot: db.NewSnapshot(), Meta: s.meta}
		if s.isShared && s.meta != nil {
			s.keepLocked(current)
		}
	}
	current.users.Add(1)
	return current
}

func (s *Snapshots[M]) keepLocked(newest *Snapshot[M]) {
	// Pebble's snapshots close without an error.
	_ = replace(&s.newest, newest)
	if s.oldest != nil && time.Since(s.oldestTime) < maxSharingTime/2 {
		return
	}

	_ = replace(&s.oldest, newest)
	s.oldestTime = time.Now()
	if s.expiry != nil {
		s.expiry.Reset(maxSharingTime)
		return
	}
	s.expiry = time.AfterFunc(maxSharingTime, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		_ = s.releaseLocked()
	})
}

func (s *Snapshots[M]) releaseLocked() error {
	return errors.Join(replace(&s.newest, nil), replace(&s.oldest, nil))
}

// replace makes a field a user of the snapshot next, instead of its former one.
// Both may be nil.
func replace[M any](field **Snapshot[M], next *Snapshot[M]) error {
	former := *field
	*field = next
	if next != nil {
		next.users.Add(1)
	}

	if former == nil {
		return nil
	}
	return former.Release()
}
