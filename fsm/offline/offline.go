// Package offline checks and repairs the data of a cluster without a running
// node. Its functions work on backups, on buckets, and on the data directories
// of stopped nodes:
//
//   - [Verify] checks a backup or a data directory for corruption.
//   - [Restore] creates a new cluster from a backup.
//   - [VerifyBucket] proves the continuous backup in a bucket.
//   - [RestoreAt] creates a new cluster from that backup (point-in-time
//     recovery).
//   - [Recover] creates a new cluster from one node, after the permanent loss
//     of quorum. [AwaitLeaseEnd] checks before that the cluster has stopped.
//   - [Replay] tests an upgrade on a copy of a data directory.
//
// The program examples/standalone has a subcommand for each function. Backups
// themselves are written by a running cluster.
package offline

import (
	"fmt"

	"go.uber.org/zap"

	"example.com/chat/fsm/internal/store"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/state"
)

// Errors of the functions of this package. Test for them with [errors.Is]. An
// error that has the same name in another package of this module is the same
// value.
var (
	// ErrCorrupt means that data is corrupt or missing. The text of the error
	// names the file. [Verify] describes how to repair a node.
	ErrCorrupt = chaterr.ErrCorrupt

	// ErrDataDirInUse means that a node runs in the data directory. Stop the
	// node first.
	ErrDataDirInUse = chaterr.ErrDataDirInUse

	// ErrUpgradeNeeded means that a newer version of this library has written
	// the data. Retry the call with that version.
	ErrUpgradeNeeded = chaterr.ErrUpgradeNeeded

	// ErrOtherCluster means that [Verify] has found files of two clusters in
	// one data directory. Repair the node as if its directory were corrupt.
	ErrOtherCluster = chaterr.ErrOtherCluster

	// ErrTimeNotInBackup means that the continuous backup does not have a time:
	// the time is too old, in a gap or in the future, or the bucket has no
	// backup. Choose one of the times that the text of the error names.
	ErrTimeNotInBackup = chaterr.ErrTimeNotInBackup

	// ErrBucketInUse means that the owner of a bucket still runs, so that a
	// restore has not taken the bucket, or a recovery would cause a split brain.
	// Stop that cluster, or leave the bucket to it.
	ErrBucketInUse = chaterr.ErrBucketInUse

	// ErrQuorumAlive means that [Recover] has changed nothing, because another
	// server accepts connections. Restart the voters that are down. If most
	// voters are lost permanently, stop all other nodes and call Recover again.
	ErrQuorumAlive = chaterr.ErrQuorumAlive

	// ErrServersNotNamed means that [Recover] has changed nothing, because its
	// caller has not named all other servers as lost. Make sure that the
	// servers in [Recovery.Removed] are lost, and call Recover with their IDs.
	ErrServersNotNamed = chaterr.ErrServersNotNamed

	// ErrNoSuchServer means that [Recover] has changed nothing, because its
	// caller has named a server that the cluster does not have. Correct the ID.
	ErrNoSuchServer = chaterr.ErrNoSuchServer
)

// openState opens the state machine in dir without a running node.
func openState(dir string) (*store.FSM, error) {
	return store.Open(store.Options{
		Dir:     dir,
		Logger:  zap.NewNop(),
		Publish: func([]state.Event) {},
		Skipped: func() {},
		Fault:   func(error) {},
	})
}

// addPrefix puts a prefix before the text of *err, unless *err is nil.
func addPrefix(err *error, prefix string) {
	if *err != nil {
		*err = fmt.Errorf("%s: %w", prefix, *err)
	}
}
