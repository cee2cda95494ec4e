package maintenance

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/internal/state"
	"example.com/chat/membership/cluster"
	"example.com/chat/membership/finding"
)

const (
	// maxUncomparedCommands is the number of commands after which the nodes
	// compare their states, even before Options.ConsistencyCheckInterval has
	// passed.
	maxUncomparedCommands = 4096

	// consistencyCheckTimeout limits how long the leader waits for the hashes
	// of other nodes, which may have to apply entries first.
	consistencyCheckTimeout = 5 * time.Second
)

// consistencyReplica has the methods of replica.Replica that [ConsistencyCheck]
// uses.
type consistencyReplica interface {
	Leading() bool
	Err() error
	Servers() (servers []nodeinfo.Server, version uint64, err error)
	Consistency() state.Consistency
	ProposeInternal(context.Context, proto.Message) (*state.Result, error)
}

// Peers calls other nodes.
type Peers interface {
	// Mark returns the hash that the state of a server had at the mark in the
	// entry with this index.
	Mark(ctx context.Context, s nodeinfo.Server, index uint64) (hash uint64, err error)
}

// ConsistencyCheck checks that all nodes have the same state.
//
// Raft ensures that all nodes apply the same entries, but a bug or faulty
// memory can still make their states differ. The leader therefore writes a mark
// to the log, asks each voter for the hash of its state at the mark, and writes
// the hash of the majority to the log. Every node compares that hash with its
// own when it applies the entry. A node that differs replaces its state, which
// is the work of package replica.
type ConsistencyCheck struct {
	replica  consistencyReplica
	peers    Peers
	log      *zap.Logger
	serverID string
	interval time.Duration

	// disputedMark is the index of the last mark that this node has verified as
	// the leader, if no hash had a majority. Otherwise it is 0.
	disputedMark atomic.Uint64
}

// Run starts consistency checks while this node leads, until ctx ends. A
// follower requests a consistency check if it had to skip a command.
func (c *ConsistencyCheck) Run(ctx context.Context) {
	mark := uint64(0)
	markedAt := time.Now()
	for range wait.Ticks(ctx, min(time.Second, c.interval)) {
		own := c.replica.Consistency()
		if own.Mark != mark {
			mark = own.Mark
			markedAt = time.Now()
		}

		isOld := own.Changes > 0 && time.Since(markedAt) >= c.interval
		due := own.Changes >= maxUncomparedCommands || isOld
		var err error
		switch {
		case c.replica.Err() != nil:
			continue
		case c.replica.Leading() && own.Pending():
			err = c.verifyMark(ctx, own)
		case c.replica.Leading() && due, own.HasUncheckedPanic():
			_, err = c.replica.ProposeInternal(ctx, &state.MarkState{})
		}
		if err != nil && ctx.Err() == nil {
			c.log.Info("cannot compare the states of nodes", zap.Error(err))
		}
	}
}

// verifyMark asks all voters for their hashes at the last mark, and proposes
// the hash that a majority has.
func (c *ConsistencyCheck) verifyMark(ctx context.Context, own state.Consistency) error {
	servers, _, err := c.replica.Servers()
	if err != nil {
		return err
	}
	voters := slices.DeleteFunc(servers, func(s nodeinfo.Server) bool { return !s.Voter })
	hashes := c.collectHashes(ctx, voters, own)

	votes := map[uint64]int{}
	for _, h := range hashes {
		votes[h]++
		if votes[h] > len(voters)/2 {
			c.disputedMark.Store(0)
			_, err := c.replica.ProposeInternal(ctx, &state.VerifyState{Index: own.Mark, Hash: h})
			return err
		}
	}

	if len(votes) > 1 {
		c.disputedMark.Store(own.Mark)
	}
	return fmt.Errorf("%d of %d voters returned their hash at entry %d, %d different ones",
		len(hashes), len(voters), own.Mark, len(votes))
}

// collectHashes returns the hashes of the voters that respond in time.
func (c *ConsistencyCheck) collectHashes(
	ctx context.Context, voters []nodeinfo.Server, own state.Consistency,
) (hashes []uint64) {
	ctx, cancel := context.WithTimeout(ctx, consistencyCheckTimeout)
	defer cancel()

	answers := make(chan *uint64, len(voters)) // nil after an error
	for _, s := range voters {
		if s.ServerID == c.serverID {
			answers <- &own.MarkHash
			continue
		}
		go func() { // ends with ctx
			h, err := c.peers.Mark(ctx, s, own.Mark)
			if err != nil {
				answers <- nil
				return
			}
			answers <- &h
		}()
	}

	for range voters {
		if h := <-answers; h != nil {
			hashes = append(hashes, *h)
		}
	}
	return hashes
}

// Findings returns STATES_DIFFER if no hash had a majority, so that the cluster
// cannot know which state is right, and COMMAND_OMITTED if the state has
// skipped commands. It does not block.
func (c *ConsistencyCheck) Findings() (findings []cluster.Finding) {
	own := c.replica.Consistency()
	// A later leader may have verified the state meanwhile.
	if mark := c.disputedMark.Load(); mark > own.Verified {
		findings = append(findings, finding.Critical(cluster.StatesDiffer, "",
			fmt.Sprintf("the states of the voters differ at log entry %d, and no majority has the same state", mark),
			"write a backup of each node, and report this bug"))
	}
	if own.Quarantined > 0 {
		findings = append(findings, finding.Warning(cluster.CommandOmitted, "",
			fmt.Sprintf("%d commands caused a panic and were skipped, the last one in log entry %d",
				own.Quarantined, own.QuarantinedAt),
			"report this bug with the log of that time"))
	}
	return findings
}
