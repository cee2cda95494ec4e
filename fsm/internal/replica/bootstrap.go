package replica

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"example.com/chat/fsm/internal/raftlog"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/internal/state"
)

// Bootstrap writes raft's first configuration, with the bootstrap nodes of the
// cluster that the data directory has adopted. Every bootstrap node may call
// it, because all bootstrap nodes write the same entry. Bootstrap has no effect
// if the node has a log or is not a bootstrap node. Before Start it has no
// effect either, because Start does the same.
func (r *Replica) Bootstrap() error {
	run := r.raft.Load()
	if run == nil || len(r.options.Dir.Cluster().Servers) == 0 {
		return nil
	}
	if run.LastIndex() > 0 || run.CurrentTerm() > 0 {
		return nil
	}

	// The BootstrapCluster method of a running raft never returns if the disk
	// fails. So restart raft, which writes the configuration first.
	if err := r.restartRaft(); err != nil {
		r.Fail(fmt.Errorf("bootstrap: %w", err))
		return r.Err()
	}
	return nil
}

// AdoptRestored makes this node the only server of a restored cluster, whose
// snapshot is in the restore directory of package datadir. The node must have
// no cluster and no data. After an error, the replica has failed or is closed.
func (r *Replica) AdoptRestored(c nodeinfo.Cluster) error {
	dir := r.options.Dir
	fsm := r.options.FSM
	adopted := false
	adopt := func() error {
		last, err := r.storage.LastIndex()
		if err != nil {
			return err
		}
		_, hasSnapshot := fsm.Snapshots().Newest()
		hasData := hasSnapshot || last > 0 || fsm.Applied() > 0 || dir.Cluster().ID != ""
		if hasData {
			return fmt.Errorf("%w: %s has data", chaterr.ErrOtherCluster, dir.Path())
		}

		if err := dir.AdoptRestored(c); err != nil {
			return err
		}
		if err := fsm.Snapshots().Reload(); err != nil {
			return err
		}
		err = fsm.InstallNewestSnapshot()
		r.clock.Restart(fsm.TimeMS())
		adopted = true
		return err
	}

	if err := r.restartRaftWith(adopt); err != nil {
		r.Fail(fmt.Errorf("restore: %w", err))
		return r.Err()
	}
	if !adopted {
		return cmp.Or(r.Err(), chaterr.ErrClosed)
	}
	return nil
}

// leadershipLoop reports when this node becomes the leader, and then forms the
// cluster if that has no ID yet.
func (r *Replica) leadershipLoop(run *raftRun) {
	for {
		select {
		case <-r.ctx.Done():
			return
		case <-run.replaced:
			return
		case leading := <-run.LeaderCh():
			if !leading {
				continue
			}
		}

		if r.subscribers.elected != nil {
			r.subscribers.elected()
		}

		for r.Leading() && r.ctx.Err() == nil {
			err := r.formCluster()
			if err == nil {
				break
			}

			r.log.Info("cannot form the cluster", zap.Error(err))
			select {
			case <-time.After(wait.CheckInterval):
			case <-run.replaced:
				return
			case <-r.ctx.Done():
			}
		}
	}
}

// formCluster sets the level of a new cluster and then its ID. It has no effect
// if the cluster has an ID. Nodes are ready when they have applied the ID, and
// from then on all commands of the level must work.
func (r *Replica) formCluster() error {
	// Formed is up to date only after a confirmed read.
	if _, err := r.leaderReads.do(r.ctx); err != nil || r.Formed() {
		return err
	}

	c := r.options.Dir.Cluster()
	if level := commonLevel(r.options.FSM.MaxLevel(), c.Servers); level > r.Level() {
		if err := r.RaiseLevel(r.ctx, level); err != nil {
			return err
		}
	}

	if r.subscribers.form != nil {
		if err := r.subscribers.form(r.ctx); err != nil {
			return err
		}
	}
	_, err := r.ProposeInternal(r.ctx, &state.FormCluster{ClusterId: c.ID})
	return err
}

// commonLevel returns the highest level that this binary and all bootstrap
// nodes of a cluster support. The bootstrap nodes stated their levels before
// the cluster was formed, so this does not depend on whether they respond now.
func commonLevel(own uint32, bootstrapNodes []nodeinfo.Info) uint32 {
	level := own
	for _, s := range bootstrapNodes {
		level = min(level, s.Level)
	}
	return level
}

// prepareStart checks whether raft can start with the log on disk. snapshot is
// the index of the newest snapshot, 0 if there is none.
//
// It also repairs an interrupted bootstrap. BootstrapCluster writes term 1 and
// then the first entry, and fails when there is a term. After a power loss
// between the two writes, a node would wait forever, and so would a cluster in
// which this happened to all nodes. Resetting the term is safe, because no node
// votes in term 1.
func prepareStart(logs raft.LogStore, stable raft.StableStore, snapshot uint64) error {
	first, err := logs.FirstIndex()
	if err != nil {
		return err
	}
	// Raft would not find the configurations between the snapshot and the log.
	if first > snapshot+1 {
		return fmt.Errorf("the log begins with entry %d, but the newest snapshot ends with entry %d: %w",
			first, snapshot, chaterr.ErrCorrupt)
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

// bootstrapCluster writes the first configuration if this node is a bootstrap
// node of the cluster that the data directory has adopted. It runs before raft
// starts, and has no effect if there is a log.
func (r *Replica) bootstrapCluster(logs raft.LogStore, snapshots raft.SnapshotStore, t raft.Transport) error {
	c := r.options.Dir.BootstrapNodes()
	if !slices.ContainsFunc(c.Servers, func(s raft.Server) bool { return s.ID == r.raftConfig.LocalID }) {
		return nil
	}
	if _, ok := r.options.FSM.Snapshots().Newest(); !ok && r.options.Dir.IsRestoredHere() {
		// A bootstrap would give the bucket to an empty cluster.
		return fmt.Errorf("%s lacks the snapshot of the restored cluster: %w", r.options.Dir.StateDir(), chaterr.ErrCorrupt)
	}

	err := raft.BootstrapCluster(r.raftConfig, logs, r.storage, snapshots, t, c)
	if err == nil || errors.Is(err, raft.ErrCantBootstrap) {
		return nil
	}
	return fmt.Errorf("bootstrap: %w", err)
}
