// Package admission decides which commands enter the raft log, and in which
// order.
//
// All accounts share one log, so one account that sends without a pause could
// delay or crowd out all others. On each node, a [Queue] therefore serves the
// accounts round-robin and joins their commands into batches, one for each log
// entry. On the leader, a [Limiter] then rejects the commands of accounts that
// exceed their rate limits. It counts each command, also one that the state
// then rejects.
//
// Each entry costs an fsync on several nodes. So the commands that arrive while
// an entry is being committed share the next entry. Only read markers also wait
// for a timer: they are two thirds of all commands, and no person waits for
// them.
//
// Guests and new accounts cost nothing, so those of one address form a pool,
// which has one turn and shared rate limits. A bot is the opposite case: all
// its customers share its account, and one of them could silence it for the
// others. So the rate limits of a bot count for each room.
//
// The quota is a rule of the state. The limit for low disks is here instead,
// because the log needs space too.
package admission

import (
	"cmp"
	"time"

	"example.com/chat/internal/state"
	"example.com/chat/internal/state/fsmpb"
)

// A batch becomes one log entry. Raft reads up to 128 entries at once for a
// follower, so these limits also bound the memory of the leader.
const (
	// MaxBatch limits the sum of [state.Cost] over the commands of a batch.
	// Most commands cost 1.
	MaxBatch = 512

	// maxBatchBytes limits the size of the commands of a batch. A larger
	// command gets a batch of its own.
	maxBatchBytes = 256 << 10
)

// Proposal is a command that has no result yet.
type Proposal struct {
	Command *state.Command

	// Forwarded is true if another node has sent the command. Such a command is
	// not forwarded again.
	Forwarded bool

	// Done is called once with the outcome. It must not block.
	Done func(Outcome)

	// Queued and Dequeued are the times of [Queue.Push] and [Queue.NextBatch].
	// Dequeued stays zero if the queue rejects the proposal.
	Queued, Dequeued time.Time

	// Queue.Push sets the fields below.
	size      int  // of the encoded command, in bytes
	extraWork int  // state.Cost minus 1
	isBacklog bool // see Queue.Backlog

	// isRestricted is true if the Limiter has admitted the command at the
	// reduced rate limit, because the disks are low.
	isRestricted bool
}

// Outcome is the result of a proposal, or the reason why there is none.
type Outcome struct {
	Result *state.Result
	Index  uint64 // of the log entry with the command
	Err    error
}

// party returns the ID under which a proposal waits for its turn. The accounts
// of a pool count as one account.
func (p *Proposal) party() uint64 { return cmp.Or(p.Command.Pool, p.Command.Account) }

// canWait reports whether a proposal is a read marker, for which no person
// waits. A forwarded one has already waited at its node.
func (p *Proposal) canWait() bool { return p.Command.Kind == fsmpb.Kind_KIND_MARK_READ && !p.Forwarded }

// cost returns the share of a log entry that a proposal uses, in bytes. Each
// command counts as more than its size, because MaxBatch small commands also
// fill an entry.
func (p *Proposal) cost() int { return p.size + (1+p.extraWork)*(maxBatchBytes/MaxBatch) }

// SplitBatch divides the batch of a follower into calls to the leader.
//
// The leader responds to a call only when all its commands are done, and it
// serves the accounts round-robin. A busy account would thus hold back everyone
// else in the same call. So each account that uses more than an eighth of a log
// entry has its own part in large, and all other accounts share small.
// forwarded has the proposals that another node has already forwarded.
func SplitBatch(batch []*Proposal) (forwarded, small []*Proposal, large map[uint64][]*Proposal) {
	costs := map[uint64]int{}
	for _, p := range batch {
		costs[p.party()] += p.cost()
	}

	large = map[uint64][]*Proposal{}
	for _, p := range batch {
		switch party := p.party(); {
		case p.Forwarded:
			forwarded = append(forwarded, p)
		case costs[party] > maxBatchBytes/8:
			large[party] = append(large[party], p)
		default:
			small = append(small, p)
		}
	}
	return forwarded, small, large
}
