package replica

import (
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"

	"example.com/chat/internal/chaterr"
	"example.com/chat/internal/raftlog"
)

// prepareStart checks whether raft can start with the log on disk. snapshot is
// the index of the newest snapshot, 0 if there is none.
//
// It also repairs an interrupted bootstrap. BootstrapCluster writes term 1 and
// then the first entry, and refuses to run when there is a term. After a power
// cut between the two, a node would wait forever, and so would a cluster in
// which this happened to all nodes. Resetting the term is safe, because no node
// votes in term 1.
func prepareStart(logs raft.LogStore, stable raft.StableStore, snapshot uint64) error {
	first, err := logs.FirstIndex()
	if err != nil {
		return err
	}
	// Raft would not find the configurations between the snapshot and the log.
	if first > snapshot+1 {
		return fmt.Errorf("the log begins with entry %d, but the newest snapshot ends with entry %d: %w", first, snapshot, chaterr.ErrCorrupt)
	}
	term, err := raftlog.Term(stable)
	if err != nil {
		return err
	}
	if first == 0 && snapshot == 0 && term == 1 {
		return raftlog.SetTerm(stable, 0)
	}
	return nil
}

// bootstrapCluster writes the first configuration if this node is a founder of
// the cluster that Dir has adopted. It runs before raft starts, and has no
// effect if there is a log.
func (r *Replica) bootstrapCluster(logs raft.LogStore, snapshots raft.SnapshotStore, t raft.Transport) error {
	c := r.options.Dir.Founders()
	if !slices.ContainsFunc(c.Servers, func(s raft.Server) bool { return s.ID == r.raftConfig.LocalID }) {
		return nil
	}
	err := raft.BootstrapCluster(r.raftConfig, logs, r.storage, snapshots, t, c)
	if err == nil || errors.Is(err, raft.ErrCantBootstrap) {
		return nil
	}
	return fmt.Errorf("bootstrap: %w", err)
}
