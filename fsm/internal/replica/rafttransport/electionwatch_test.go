package rafttransport

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/hashicorp/raft"
)

// Two of five voters may both be cut off from a working cluster.
func TestElectionWatch_NeedsQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		voters := []raft.Server{{ID: "a"}, {ID: "b"}, {ID: "c"}, {ID: "d"}, {ID: "e"}}
		var w electionWatch

		first := time.Now()
		w.record("b", voters)
		w.record("removed", voters)
		assert.Zero(t, w.lastQuorum("a", voters))

		time.Sleep(time.Second)
		w.record("c", voters)
		assert.Equal(t, first, w.lastQuorum("a", voters))
		assert.Zero(t, w.lastQuorum("standby", voters))
		assert.Zero(t, w.lastQuorum("a", voters[:1]))
	})
}

func TestAwaitsFirstCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader, _ := newLeaderAndFollowers(t)
		transport := leader.wrapped
		term := leader.raft.CurrentTerm()
		next := leader.raft.LastIndex() + 1
		logs := transport.WrapLogStore(raft.NewInmemStore(), &LogSize{})
		assert.False(t, transport.AwaitsFirstCommit(), "nothing was stored since the start")

		assert.NoError(t, logs.StoreLogs(newEntries(1, 1, term-1)))
		assert.True(t, transport.AwaitsFirstCommit(), "no entry has this term")

		assert.NoError(t, logs.StoreLogs(newEntries(next, next+1, term)))
		assert.True(t, transport.AwaitsFirstCommit(), "the first entry is not committed")

		assert.NoError(t, leader.raft.Barrier(0).Error())
		assert.False(t, transport.AwaitsFirstCommit(), "only the second entry is not committed")

		transport.termStart = entryID{1, term - 1}
		transport.inbox.lastSnapshot = func() (uint64, uint64) { return next, term }
		assert.False(t, transport.AwaitsFirstCommit(), "a snapshot has the first entry")
	})
}
