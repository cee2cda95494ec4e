package replica

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/internal/state"
)

// Leading reports whether this node is the leader, as far as it knows.
func (r *Replica) Leading() bool { return r.raft.Load().isInState(raft.Leader) && !r.hasGivenWay() }

// Candidate reports whether this node is a candidate in an election. Raft may
// keep a loser in that state for a while, although it follows the winner.
func (r *Replica) Candidate() bool {
	return r.raft.Load().isInState(raft.Candidate) && r.Leader() == ""
}

// Leader returns the node ID of the leader. It is empty if this node knows
// none.
func (r *Replica) Leader() string {
	id, _ := r.leaderWithAddress()
	return id
}

// hearsLeader reports whether this node knows a leader, and can learn from it.
// While raft waits for the disk, it receives nothing from its leader.
func (r *Replica) hearsLeader() bool { return r.Leader() != "" && r.DiskStall() == nil }

// LeaderlessFor returns how long this node has known no leader. That includes
// the time before a restart, with a precision of ten minutes. The result is 0
// if the node knows a leader.
func (r *Replica) LeaderlessFor() time.Duration {
	if r.hearsLeader() {
		return 0
	}
	return r.leaderRecord.age()
}

func (r *Replica) leaderWithAddress() (id, addr string) {
	run := r.raft.Load()
	if run == nil || r.hasGivenWay() {
		return "", ""
	}
	a, i := run.replication.Leader()
	return nodeinfo.IDOfServer(string(i)), string(a)
}

// withLeaderContext returns a context for a call to the leader with this ID. It
// is canceled when this node learns of another leader, because the old leader
// may never respond: connections to a machine that has vanished do not break.
func (r *Replica) withLeaderContext(ctx context.Context, id string) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	checkRegularly(ctx, func() {
		if now := r.Leader(); now != "" && now != id {
			cancel()
		}
	})
	return ctx, cancel
}

// checkRegularly calls check every [wait.PollInterval], until ctx ends.
func checkRegularly(ctx context.Context, check func()) {
	time.AfterFunc(wait.PollInterval, func() {
		if ctx.Err() == nil {
			check()
			checkRegularly(ctx, check)
		}
	})
}

// isServer reports whether the newest configuration of this node contains the
// node itself.
func (r *Replica) isServer() bool {
	servers, _, _ := r.Servers() // none after raft was shut down
	return slices.ContainsFunc(servers, func(s nodeinfo.Server) bool { return s.ServerID == r.options.ServerID })
}

// Term returns raft's current term.
func (r *Replica) Term() uint64 {
	if run := r.raft.Load(); run != nil {
		return run.CurrentTerm()
	}
	return 0
}

// LastIndex returns the last entry that this node has stored, in its log or in a
// snapshot. It is 0 before the start.
func (r *Replica) LastIndex() uint64 {
	if run := r.raft.Load(); run != nil {
		return run.LastIndex()
	}
	return 0
}

// Committed returns the index of the last log entry that this node knows to be
// committed.
func (r *Replica) Committed() uint64 {
	if run := r.raft.Load(); run != nil {
		return run.CommitIndex()
	}
	return 0
}

// Servers returns the servers in the newest configuration of this node, and a
// version for the methods that change the configuration. There are no servers
// before the node has a configuration.
//
// The version is a hash of the configuration. Raft's functions can check the
// index of the configuration instead, but no function of raft 1.7 returns it:
// GetConfiguration always returns the index 0, which disables the check.
func (r *Replica) Servers() (servers []nodeinfo.Server, version uint64, err error) {
	run := r.raft.Load()
	if run == nil {
		return nil, 0, nil
	}
	f := run.GetConfiguration()
	if err := f.Error(); err != nil {
		return nil, 0, err
	}

	hash := fnv.New64a()
	_, _ = hash.Write(raft.EncodeConfiguration(f.Configuration())) // never fails
	for _, s := range f.Configuration().Servers {
		servers = append(servers, toServer(s))
	}
	return servers, hash.Sum64(), nil
}

// HasServer reports whether the newest configuration of this node has a server
// with a node ID.
func (r *Replica) HasServer(id string) bool {
	run := r.raft.Load()
	if run == nil {
		return false
	}
	return slices.ContainsFunc(run.servers(), func(s raft.Server) bool { return nodeinfo.IDOfServer(string(s.ID)) == id })
}

func toServer(s raft.Server) nodeinfo.Server {
	return nodeinfo.Server{
		ID:       nodeinfo.IDOfServer(string(s.ID)),
		ServerID: string(s.ID),
		Address:  nodeinfo.FromRaftAddress(string(s.Address)),
		Voter:    s.Suffrage == raft.Voter,
	}
}

// AddNonvoter adds a server as a non-voter, or changes the address of a server.
//
// AddNonvoter, [Replica.AddVoter], [Replica.DemoteVoter] and [Replica.Remove]
// change raft's configuration, and work only on the leader. planned is the
// version from [Replica.Servers] for which the change was planned. The change
// fails if the configuration has changed since. The methods return when the
// change is committed. After an error other than [chaterr.ErrNoLeader], the
// change may have been made.
func (r *Replica) AddNonvoter(serverID, addr string, planned uint64) error {
	return r.changeServers(planned, func(run *raftRun) raft.IndexFuture {
		return run.addServer(raft.ServerID(serverID), addr, func(timeout time.Duration) raft.IndexFuture {
			return run.AddNonvoter(raft.ServerID(serverID), raft.ServerAddress(addr), 0, timeout)
		})
	})
}

// AddVoter makes a server a voter, or changes the address of a voter.
func (r *Replica) AddVoter(serverID, addr string, planned uint64) error {
	return r.changeServers(planned, func(run *raftRun) raft.IndexFuture {
		return run.addServer(raft.ServerID(serverID), addr, func(timeout time.Duration) raft.IndexFuture {
			return run.AddVoter(raft.ServerID(serverID), raft.ServerAddress(addr), 0, timeout)
		})
	})
}

// DemoteVoter makes a voter a non-voter.
func (r *Replica) DemoteVoter(serverID string, planned uint64) error {
	return r.changeServers(planned, func(run *raftRun) raft.IndexFuture {
		return run.DemoteVoter(raft.ServerID(serverID), 0, ProposeTimeout)
	})
}

// Remove removes a server from the configuration.
func (r *Replica) Remove(serverID string, planned uint64) error {
	return r.changeServers(planned, func(run *raftRun) raft.IndexFuture {
		return run.RemoveServer(raft.ServerID(serverID), 0, ProposeTimeout)
	})
}

// changeServers calls change if the configuration is still the planned one, and
// waits until the change is committed. Only the leader makes changes, one at a
// time.
func (r *Replica) changeServers(planned uint64, change func(*raftRun) raft.IndexFuture) error {
	if err := r.Err(); err != nil {
		return err
	}

	r.serverChange <- struct{}{}
	defer func() { <-r.serverChange }()
	if _, version, err := r.Servers(); err != nil || version != planned {
		return errors.Join(err,
			fmt.Errorf("%w: the cluster's servers have changed in the meantime", chaterr.ErrNoLeader))
	}

	run := r.raft.Load()
	f := change(run)
	err := r.awaitPastGate(func() error { return run.await(f) })
	switch {
	case wasNotAppended(err):
		return fmt.Errorf("%w: %w", chaterr.ErrNoLeader, err)
	case errors.Is(err, chaterr.ErrNoLeader): // from the gate, although the log contains the change
		return fmt.Errorf("%w: %s", chaterr.ErrUnknownOutcome, err.Error())
	}
	return err
}

// MarkRemoved marks servers for removal. It does not change raft's
// configuration. The errors of MarkRemoved and [Replica.MarkKept] are those of
// [Replica.Propose], and [chaterr.ErrInvalid]. Both calls are idempotent, so
// they can be retried after any error.
func (r *Replica) MarkRemoved(ctx context.Context, serverIDs []string, operator string) error {
	_, err := r.ProposeInternal(ctx, &state.RemoveServers{ServerIds: serverIDs, Operator: operator})
	return err
}

// MarkKept deletes the marks of servers. Servers without a mark do not matter.
func (r *Replica) MarkKept(ctx context.Context, serverIDs []string) error {
	for part := range slices.Chunk(serverIDs, state.MaxRemove) {
		if _, err := r.ProposeInternal(ctx, &state.KeepServers{ServerIds: part}); err != nil {
			return err
		}
	}
	return nil
}

// RemovedServers returns the marked servers in the state that this node has
// applied, in the order of their marks. It does not wait for the disk.
func (r *Replica) RemovedServers() (removals []nodeinfo.Removal) {
	for _, s := range r.options.FSM.RemovedServers() {
		removals = append(removals, nodeinfo.Removal{
			ServerID: s.ServerId,
			Operator: s.Operator,
			Time:     time.UnixMilli(s.TimeMs),
		})
	}
	return removals
}

// TransferLeadership makes another voter the leader if this node is the leader.
// to is the server ID of that voter. If to is empty, TransferLeadership tries
// the voters one after the other. If it returns nil, this node is no longer the
// leader, or to is empty and there is no other voter.
//
// It observes raft's state and does not wait for raft's future, because a raft
// whose main goroutine has ended never resolves the future.
func (r *Replica) TransferLeadership(ctx context.Context, to string) error {
	servers, _, err := r.Servers()
	if err != nil || !r.Leading() || r.Err() != nil {
		return err
	}

	r.transferring.Store(true)
	defer r.transferring.Store(false)

	tried := to != ""
	for _, s := range servers {
		isOtherVoter := s.Voter && s.ServerID != r.options.ServerID
		isWanted := to == "" || s.ServerID == to
		if !isOtherVoter || !isWanted {
			continue
		}

		tried = true
		if err := r.tryTransfer(ctx, s); err != nil || !r.Leading() {
			return err
		}
	}

	if tried {
		return fmt.Errorf("%w: no other voter became the leader", chaterr.ErrUnknownOutcome)
	}
	return nil
}

// tryTransfer makes one attempt to transfer the leadership to a voter. It fails
// only if ctx ends.
//
// Raft rejects all writes while it waits for the voter to catch up, and a second
// attempt for a voter that receives nothing blocks a goroutine of raft forever.
// So raft gets the request only when the voter has the present log.
func (r *Replica) tryTransfer(ctx context.Context, to nodeinfo.Server) error {
	run := r.raft.Load()
	id := raft.ServerID(to.ServerID)
	last := run.LastIndex()
	hasCaughtUp := func() bool { return run.replication.Confirmed(id) >= last }

	isSettled := func() bool { return hasCaughtUp() || !r.Leading() }
	if err := r.waitAtMost(ctx, r.options.Heartbeat, isSettled); err != nil || !hasCaughtUp() {
		return err
	}

	// Raft gives a transfer up after an election timeout, and rejects other
	// transfers until then.
	run.LeadershipTransferToServer(id, raft.ServerAddress(to.Address))
	return r.waitAtMost(ctx, 3*r.options.Heartbeat/2, func() bool { return !r.Leading() })
}

// waitAtMost waits until isDone returns true, the limit has passed, or the node
// has failed. It fails only if ctx ends.
func (r *Replica) waitAtMost(ctx context.Context, limit time.Duration, isDone func() bool) error {
	timeout := time.NewTimer(limit)
	defer timeout.Stop()
	tick := time.NewTicker(wait.PollInterval / 5)
	defer tick.Stop()

	for !isDone() {
		select {
		case <-tick.C:
		case <-r.failure.done:
			return nil
		case <-timeout.C:
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}
