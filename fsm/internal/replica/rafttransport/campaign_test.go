package rafttransport

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/hashicorp/raft"

	"example.com/chat/internal/dev/must"
)

// newLeaderAndFollowers returns a cluster in which all logs are equal. The
// followers are sorted by their IDs.
func newLeaderAndFollowers(t *testing.T) (leader *member, followers []*member) {
	all := newMembers(t, true)
	leader = waitLeader(t, all)
	time.Sleep(time.Second)
	return leader, slices.DeleteFunc(all, func(m *member) bool { return m == leader })
}

func (m *member) reportLeaderGone() { m.wrapped.LeaderGone(m.raft.CurrentTerm()) }

// Followers that lose their leader at the same moment elect one of them at
// once, and do not split the vote.
func TestCampaign_LeaderGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader, followers := newLeaderAndFollowers(t)
		term := leader.raft.CurrentTerm()
		must.Do(leader.raft.Shutdown().Error())

		start := time.Now()
		for _, m := range followers {
			m.reportLeaderGone()
		}
		assert.Equal(t, term+1, waitLeader(t, followers).raft.CurrentTerm())
		assert.True(t, time.Since(start) < testHeartbeatTimeout/3)
	})
}

// A heartbeat refutes a false report, so the reports of different followers do
// not add up to a quorum over time.
func TestCampaign_FalseReports(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader, followers := newLeaderAndFollowers(t)
		term := leader.raft.CurrentTerm()

		for i := range 20 {
			followers[i%2].reportLeaderGone()
			time.Sleep(testHeartbeatTimeout / 4)
		}
		for _, m := range followers {
			m.wrapped.LeaderGone(term - 1) // a late report about a former leader
		}
		time.Sleep(time.Second)
		assert.Equal(t, term, leader.raft.CurrentTerm())
	})
}

// Raft keeps the loser of an election a candidate. The loser must still know
// the winner, and must vote for another node when the winner fails.
func TestCampaign_Loser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader, followers := newLeaderAndFollowers(t)
		loser := followers[0]
		must.Do(leader.raft.Shutdown().Error())
		must.Do(followers[1].raft.Shutdown().Error())
		header := func(id string) raft.RPCHeader {
			return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(id), Addr: []byte(id)}
		}

		must.Get(loser.inbox.handle(&raft.TimeoutNowRequest{RPCHeader: header(leader.id)}, nil))
		synctest.Wait()
		term := loser.raft.CurrentTerm()
		must.Get(loser.inbox.handle(&raft.AppendEntriesRequest{RPCHeader: header(leader.id), Term: term}, nil))
		assert.Equal(t, raft.Candidate, loser.raft.State())

		rival := &raft.RequestPreVoteRequest{RPCHeader: header(followers[1].id), Term: term + 1, LastLogTerm: term}
		expect := func(wantLeader string, wantGranted bool) {
			t.Helper()
			_, id := loser.wrapped.Leader()
			assert.Equal(t, wantLeader, string(id))
			assert.Equal(t, wantGranted, must.Get(loser.inbox.handle(rival, nil)).(*raft.RequestPreVoteResponse).Granted)
		}
		expect(leader.id, false)
		time.Sleep(testHeartbeatTimeout)
		expect("", true)
	})
}

// A leader that has lost its lease may be starved of CPU, so it leaves the next
// election to its followers.
func TestCampaign_FormerLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader, _ := newLeaderAndFollowers(t)
		leader.trans.DisconnectAll()
		for leader.raft.State() == raft.Leader {
			time.Sleep(time.Millisecond)
		}
		synctest.Wait()
		assert.True(t, leader.inbox.campaigner.timeLeft() > testHeartbeatTimeout/2)
	})
}

// A node whose leader is gone knows none, so that it can tell its clients before
// they crowd the election out. A heartbeat refutes a false report.
func TestLeader_Gone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader, followers := newLeaderAndFollowers(t)
		followers[0].reportLeaderGone()
		_, id := followers[0].wrapped.Leader()
		assert.Equal(t, "", id)

		time.Sleep(testHeartbeatTimeout / 4)
		_, id = followers[0].wrapped.Leader()
		assert.Equal(t, leader.id, string(id))
	})
}
