package replica

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"example.com/chat/fsm/internal/replica/rafttransport"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/peer/nodeinfo"
)

// startRaft starts raft with the contents of the storage. It calls raft.NewRaft
// on a separate goroutine, because NewRaft panics on some kinds of corruption,
// and the storage ends the calling goroutine if a disk operation fails.
func (r *Replica) startRaft() error {
	transport := r.options.Transport()
	transport.ServeKeptFiles(r.options.FSM.Snapshots().KeptFiles)
	restart := sync.OnceFunc(r.requestRestart)
	wrapped := rafttransport.NewTransport(transport, rafttransport.Options{
		LocalID:          r.raftConfig.LocalID,
		HeartbeatTimeout: r.options.Heartbeat,
		Snapshot:         r.storage.Snapshot,
		Restart:          restart,
		Spawn:            r.spawn,
		IsOverloaded:     r.isOverloaded,
	})
	transport.OnLeaderGone(wrapped.LeaderGone)
	run := &raftRun{
		config:      r.raftConfig,
		transport:   transport,
		replication: wrapped,
		failure:     r.failure,
		replaced:    make(chan struct{}),
		stopped:     make(chan struct{}),
	}

	done := make(chan error, 1)
	go func() {
		var err error
		defer func() {
			if p := recover(); p != nil {
				err = fmt.Errorf("%w: %v", chaterr.ErrCorrupt, p)
			}
			if err == nil && run.Raft == nil { // the storage has ended the goroutine
				err = errors.New("raft did not start")
			}
			done <- err
		}()

		snapshots := r.options.FSM.Snapshots()
		r.storage.SetRestart(nil) // raft has not read the log yet
		index := uint64(0)
		if newest, ok := snapshots.Newest(); ok {
			if err = r.storage.SetSnapshot(newest.Index, newest.Term); err != nil {
				return
			}
			if err = raiseTerm(r.storage, newest.Term); err != nil {
				return
			}
			index = newest.Index
		}

		if err = prepareStart(r.storage, r.storage, index); err != nil {
			return
		}
		if err = r.bootstrapCluster(r.storage, snapshots, wrapped); err != nil {
			return
		}

		r.storage.SetRestart(restart)
		snapshots.OnDurable(func(index, term uint64) error {
			newest, _ := snapshots.Newest() // there is at least this one
			serversErr := r.options.Dir.SetSnapshotServers(newest.Configuration)
			return errors.Join(serversErr, r.storage.SetSnapshot(index, term))
		})

		held := heldLog{LogStore: r.storage, limit: r.logLimit}
		timed := timedLog{LogStore: held, observe: r.observeLogWrite, start: &r.logWriteStart}
		logs := wrapped.WrapLogStore(timed, &r.logLimit.size)
		votes := timedVotes{StableStore: r.storage, observe: r.subscribers.voteWrite}
		refresh := func() {
			if r.raft.Load() == run { // otherwise raft is starting
				r.logLimit.refreshSnapshot(run)
			}
		}
		recent := recentSnapshots{Snapshots: snapshots, refresh: refresh}
		run.Raft, err = raft.NewRaft(r.raftConfig, wrapped.WrapFSM(r.withGate(run)), logs, votes, recent, wrapped)
	}()

	select {
	case err := <-done:
		if r.failure.isSet() { // the other errors of r.Err are temporary
			err = r.failure.err
		}
		if err != nil {
			run.shutdownIfStarted()
			return errors.Join(err, run.replication.Close())
		}
	case <-r.failure.done:
		ended := make(chan struct{})
		go func() { // ends when the disk operation in NewRaft returns
			defer close(ended)
			_ = <-done // nobody waits for the result any more
			run.shutdownIfStarted()
		}()
		select {
		case <-ended: // nothing uses the log any more
		case <-time.After(stopTimeout):
		}
		return errors.Join(r.failure.err, run.replication.Close())
	}

	if r.mayBelongToOtherCluster(run) {
		wrapped.DelayCampaign()
	}
	r.raft.Store(run)
	run.transport.Bind(run.Raft)
	run.replication.Start(run.Raft)
	r.spawn(func() { r.leadershipLoop(run) })
	return nil
}

// mayBelongToOtherCluster reports whether this node starts a new or restored
// cluster alone, at an address that another cluster may have for one of its
// servers. The leader of that cluster needs time to call. The node then rejects
// clients, instead of acknowledging messages that would have to be discarded.
func (r *Replica) mayBelongToOtherCluster(run *raftRun) bool {
	isAlone := len(run.servers()) == 1
	hasAddress := run.transport.LocalAddr() != nodeinfo.NoAddress
	// A node that rejects clients writes no command, so this outlasts a restart.
	return isAlone && hasAddress && r.options.Dir.LastEntryTimeMS() == 0
}

// requestRestart makes restartLoop restart raft. It does not wait for that.
func (r *Replica) requestRestart() { wait.Notify(r.restartRequested) }

// restartLoop restarts raft within this process. That is necessary when raft's
// memory does not match the log on disk any more (see raftlog.Storage), when
// a leadership transfer is stuck (see endStuckTransfer), and when the state
// must be replaced (see replaceState).
func (r *Replica) restartLoop() {
	for {
		select {
		case <-r.restartRequested:
		case <-r.ctx.Done():
			return
		}
		if err := r.restartRaft(); err != nil {
			r.Fail(fmt.Errorf("restart raft: %w", err))
		}
	}
}

func (r *Replica) restartRaft() error { return r.restartRaftWith(r.options.FSM.InstallNewestSnapshot) }

// restartRaftWith stops raft, calls install, and starts raft again. It does
// nothing if the replica has failed or was closed.
func (r *Replica) restartRaftWith(install func() error) error {
	r.lifecycle <- struct{}{}
	defer func() { <-r.lifecycle }()
	if r.ctx.Err() != nil || r.failure.isSet() {
		return nil
	}

	diverged := r.diverged.Load() != nil
	r.log.Info("restarting raft", zap.Bool("replace state", diverged))
	oldRun := r.raft.Load()
	close(oldRun.replaced)
	if err := oldRun.stop(); err != nil {
		return err
	}

	if diverged {
		if !r.replaceState() {
			return nil // the replica has failed or was closed
		}
	} else if err := install(); err != nil {
		return err
	}
	return r.startRaft()
}

// stopRaft shuts raft down if it was started.
func (r *Replica) stopRaft() error {
	r.lifecycle <- struct{}{}
	defer func() { <-r.lifecycle }()
	if run := r.raft.Load(); run != nil {
		return run.stop()
	}
	return nil
}

// timedLog measures the writes of log entries.
type timedLog struct {
	raft.LogStore
	observe func(last *raft.Log, took time.Duration)
	start   *atomic.Pointer[time.Time] // see Replica.logWriteStart
}

// StoreLogs stores entries. Package rafttransport does not call StoreLog.
func (l timedLog) StoreLogs(logs []*raft.Log) error {
	start := time.Now()
	l.start.Store(&start)
	defer l.start.Store(nil)
	err := l.LogStore.StoreLogs(logs)
	if len(logs) > 0 {
		l.observe(logs[len(logs)-1], time.Since(start))
	}
	return err
}

// timedVotes measures the writes of the term and the vote, which are the only
// writes of raft while no election succeeds.
type timedVotes struct {
	raft.StableStore
	observe func(took time.Duration) // may be nil
}

// Set stores a vote.
func (v timedVotes) Set(key, value []byte) error {
	return v.measure(func() error { return v.StableStore.Set(key, value) })
}

// SetUint64 stores a term. The term of a vote takes no time, because the storage
// writes it together with the vote.
func (v timedVotes) SetUint64(key []byte, n uint64) error {
	return v.measure(func() error { return v.StableStore.SetUint64(key, n) })
}

func (v timedVotes) measure(write func() error) error {
	start := time.Now()
	err := write()
	if v.observe != nil {
		v.observe(time.Since(start))
	}
	return err
}
