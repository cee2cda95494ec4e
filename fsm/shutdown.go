package fsm

import (
	"context"
	"fmt"
	"time"

	"go.uber.org/zap"

	"example.com/chat/internal/base/wait"
)

const (
	// uploadTimeout limits how long the backup delays a shutdown. The first
	// upload after a start needs many requests, one after the other.
	uploadTimeout = 4 * time.Second
	// onlyCopyTimeout replaces uploadTimeout for the only server of a cluster
	// that relies on its backup. Kubernetes kills a process after 30 seconds.
	onlyCopyTimeout = 20 * time.Second
	// releaseTimeout is the additional time for the release of the lease.
	releaseTimeout = 2 * time.Second

	shutdownBackoff = 250 * time.Millisecond
)

// FinishBackup uploads the last changes and releases the lease of the bucket.
// Call it once, after the last call of a client and before [Machine.Close].
//
// A node with Options.Restore expects to lose its disk. So FinishBackup returns
// an error if the backup lacks changes, and no other node continues it. If ctx
// has ended, FinishBackup only makes this check.
func (m *Machine) FinishBackup(ctx context.Context) error {
	finish := m.tryLastUpload
	if isOnlyCopy := m.reliesOnBackup() && m.Bucket.IsAlone() && m.Bucket.Replaced() == nil; isOnlyCopy {
		finish = m.retryLastUpload
	}
	lack := finish(ctx)

	otherNodeLeads := m.Replica.Leader() != "" && !m.Replica.Leading()
	if lack == nil || !m.reliesOnBackup() || otherNodeLeads {
		return nil
	}
	err := m.explainLoss(lack)
	// Many programs defer Close, and so never see its error.
	m.log.Error("the node stops with an incomplete backup", zap.Error(err))
	return err
}

// tryLastUpload is for a node whose changes also exist elsewhere. It returns an
// error that says what the backup lacks.
func (m *Machine) tryLastUpload(ctx context.Context) error {
	forUpload, cancelUpload := context.WithTimeout(ctx, uploadTimeout)
	defer cancelUpload()
	lack := m.Backup.Drain(forUpload)

	forRelease, cancelRelease := context.WithTimeout(ctx, releaseTimeout)
	defer cancelRelease()
	_ = m.Bucket.Release(forRelease) // otherwise the lease ends by itself
	return lack
}

// retryLastUpload replaces tryLastUpload for the node with the only copy.
func (m *Machine) retryLastUpload(ctx context.Context) error {
	deadline := time.Now().Add(onlyCopyTimeout)
	forUpload, cancelUpload := context.WithDeadline(ctx, deadline)
	defer cancelUpload()

	m.awaitCommands(forUpload)
	lack := m.Backup.Drain(forUpload)
	if lack == nil {
		lack = m.Bucket.Lost(forUpload)
	}

	forRelease, cancelRelease := context.WithDeadline(ctx, deadline.Add(releaseTimeout))
	defer cancelRelease()
	m.retryRelease(forRelease)
	return lack
}

// explainLoss adds the next step to an error that says what the backup lacks.
func (m *Machine) explainLoss(lack error) error {
	if replaced := m.Bucket.Replaced(); replaced != nil {
		return fmt.Errorf("chat: close: %s may contain the only copy of acknowledged changes: %w", m.Dir.Path(), replaced)
	}
	return fmt.Errorf("chat: close: %w; a restore loses these changes, so start the node again with %s "+
		"if that directory still exists", lack, m.Dir.Path())
}

// reliesOnBackup reports whether the successor of this node may restore what
// this node has uploaded.
func (m *Machine) reliesOnBackup() bool {
	id := m.Dir.Identity()
	wasRemoved := m.Replica.Err() == nil && !m.Replica.HasServer(id.NodeID)
	neverServed := m.startedReplaced && m.Bucket.Replaced() != nil
	return m.restorer != nil && id.ClusterID != "" && !wasRemoved && !neverServed
}

// awaitCommands waits until the state has each command that was acknowledged,
// or still can be. That takes time after a start, and on a slow disk.
func (m *Machine) awaitCommands(ctx context.Context) {
	r := m.Replica
	for r.Pending() > 0 || r.Linearizable(ctx) != nil {
		if r.Err() != nil || !wait.Sleep(ctx, shutdownBackoff/10) {
			return
		}
	}
}

// retryRelease releases the lease. Without a release, the successor would wait
// 45 seconds before it restores.
func (m *Machine) retryRelease(ctx context.Context) {
	for m.Bucket.Release(ctx) != nil {
		if !wait.Sleep(ctx, shutdownBackoff) {
			return
		}
	}
}
