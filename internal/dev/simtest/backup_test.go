//go:build heavy || full || race

package simtest

import (
	"context"
	"errors"
	"path/filepath"
	"time"

	"example.com/chat"
	"example.com/chat/fsm/offline"
	"example.com/chat/membership/cluster"
)

// backupWindow is so short that bases are written and deleted in a schedule.
const backupWindow = time.Minute

// setBackup gives a node a bucket only in a run with a backup. A bucket prevents
// a split brain, and would so hide the defects of the other rules.
func (s *simulation) setBackup(o *chat.Options) {
	o.Bucket = nil
	if s.bucket != nil {
		o.Bucket = s.bucket
		o.BackupWindow = backupWindow
		o.Test.ShortcutInterval = backupWindow / 10
	}
}

// runBackups disturbs the cluster and its bucket. Afterwards, a restore must
// have the state of the cluster.
func (s *simulation) runBackups() {
	for range 5 + s.rng.IntN(4) {
		s.disturbBucket()
		s.takeStep(disturbances)
	}

	s.bucket.Heal()
	s.settle()
	if !s.history.violated() {
		s.compareRestore()
	}
}

func (s *simulation) disturbBucket() {
	s.bucket.Heal()
	switch s.rng.IntN(5) {
	case 0:
		s.log("the bucket fails")
		s.bucket.Fail(errors.New("the bucket is down"))
	case 1:
		s.log("the bucket hangs")
		s.bucket.Hang()
	case 2:
		s.log("the bucket loses its answers")
		s.bucket.LoseResponses()
	default:
		s.log("the bucket works")
	}
}

// compareRestore lets the nodes compare their states. The restore repeats that
// consistency check, so it has the same state if it confirms the same entry.
func (s *simulation) compareRestore() {
	// The load continues, because only a change causes a comparison. The last
	// entry may be none, such as the retry of a message.
	applied := s.Leader().Status().Applied
	s.Until("the nodes have compared the changes of the schedule", func() bool {
		return s.Leader().Status().Verified > applied
	})

	s.load.pause()
	defer s.load.resume()
	var want cluster.Status
	s.Until("the backup has all entries", func() bool {
		want = s.Leader().Status()
		return want.Backup.Window > 0 && want.Backup.Age == 0
	})

	got, err := offline.RestoreAt(context.Background(), time.Time{}, offline.RestoreOptions{
		Bucket:    s.bucket,
		NodeID:    "restored",
		DataDir:   filepath.Join(s.t.TempDir(), "restored"),
		Advertise: "restored:1",
	})
	if err != nil || got.LastEntry < want.Applied || got.ConfirmedEntry < want.Verified || len(got.Corruption) > 0 {
		s.history.recordViolation("the restore gave %+v and the error %v; the cluster has entry %d, and has compared entry %d",
			got, err, want.Applied, want.Verified)
	}
}
