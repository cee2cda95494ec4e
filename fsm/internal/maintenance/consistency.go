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
	// GetStateHash returns the hash that a server has recorded at the entry with
	// this index.
	GetStateHash(ctx context.Context, s nodeinfo.Server, index uint64) (hash uint64, err error)
}

// ConsistencyCheck checks that all nodes have the same state.
//
// Raft ensures that all nodes apply the same entries, but a bug or faulty
// memory can still make their states differ. The leader therefore proposes a
// command at which each node records the hash of its state. It then asks each
// voter for that hash, and writes the hash of the majority to the log. Every
// node compares that hash with its own when it applies the entry. A node that
// differs replaces its state, which is the work of package replica.
type ConsistencyCheck struct {
	replica  consistencyReplica
	peers    Peers
	log      *zap.Logger
	serverID string
	interval time.Duration

	// disputedAt is the log index of the last check that this node has made as
	// the leader, if no hash had a majority. Otherwise it is 0.
	disputedAt atomic.Uint64
}

// Run starts consistency checks while this node leads, until ctx ends. A
// follower requests a consistency check if it had to skip a command.
func (c *ConsistencyCheck) Run(ctx context.Context) {
	recordedAt := uint64(0)
	lastCheck := time.Now()
	for range wait.Ticks(ctx, min(time.Second, c.interval)) {
		own := c.replica.Consistency()
		if own.RecordedAt != recordedAt {
			recordedAt = own.RecordedAt
			lastCheck = time.Now()
		}

		isOld := own.Changes > 0 && time.Since(lastCheck) >= c.interval
		due := own.Changes >= maxUncomparedCommands || isOld
		var err error
		switch {
		case c.replica.Err() != nil:
			continue
		case c.replica.Leading() && own.Pending():
			err = c.verifyState(ctx, own)
		case c.replica.Leading() && due, own.HasUncheckedPanic():
			_, err = c.replica.ProposeInternal(ctx, &state.RecordStateHash{})
		}
		if err != nil && ctx.Err() == nil {
			c.log.Info("cannot compare the states of nodes", zap.Error(err))
		}
	}
}

// verifyState asks all voters for their recorded hashes, and proposes the
// hash that a majority has.
func (c *ConsistencyCheck) verifyState(ctx context.Context, own state.Consistency) error {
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
			c.disputedAt.Store(0)
			_, err := c.replica.ProposeInternal(ctx, &state.VerifyState{Index: own.RecordedAt, Hash: h})
			return err
		}
	}

	if len(votes) > 1 {
		c.disputedAt.Store(own.RecordedAt)
	}
	return fmt.Errorf("%d of %d voters returned their hash at entry %d, %d different ones",
		len(hashes), len(voters), own.RecordedAt, len(votes))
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
			answers <- &own.RecordedHash
			continue
		}
		go func() { // ends with ctx
			h, err := c.peers.GetStateHash(ctx, s, own.RecordedAt)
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
	if index := c.disputedAt.Load(); index > own.Verified {
		findings = append(findings, finding.Critical(cluster.StatesDiffer, "",
			fmt.Sprintf("the voters' states differ at log entry %d, and no majority has the same state", index),
			"write a backup of each node, and report this bug"))
	}
	if own.Quarantined > 0 {
		findings = append(findings, finding.Warning(cluster.CommandOmitted, "",
			fmt.Sprintf("%d commands caused a panic and were skipped, the last one in log entry %d",
				own.Quarantined, own.QuarantinedAt),
			"report this bug with the logs from that time"))
	}
	return findings
}
