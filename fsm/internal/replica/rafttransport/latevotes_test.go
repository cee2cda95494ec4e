package rafttransport

import (
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/hashicorp/raft"

	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/randomized"
)

// Overloaded voters need one election of two round trips, although each of these
// outlasts raft's timer, and their requests cross. Afterwards, the timer is as before.
func TestLateVotes_Random(t *testing.T) {
	randomized.Run(t, randomized.Seeds{Count: 20}, func(t *testing.T, seed uint64) {
		synctest.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			roundTrip := testHeartbeatTimeout + time.Duration(random.Int64N(int64(4*testHeartbeatTimeout)))
			rivals, votes := startRivals(t, roundTrip/2)
			rivals[0].reach(rivals[1])
			rivals[1].reach(rivals[0])

			time.Sleep(2*roundTrip + testHeartbeatTimeout/2)
			assert.Equal(t, raft.Leader, rivals[0].raft.State())
			votes.mu.Lock()
			assert.Equal(t, map[uint64]map[raft.ServerAddress]bool{2: {"a": true}}, votes.byTerm)
			votes.mu.Unlock()

			c := rivals[0].raft.ReloadableConfig()
			assert.Equal(t, testHeartbeatTimeout, c.ElectionTimeout)
			assert.Equal(t, testHeartbeatTimeout, c.HeartbeatTimeout)
		})
	})
}

// echoVoters respond to a request for a pre-vote after a random time. The response
// names the voter and the request, and the time at which it arrives.
type echoVoters struct {
	Network
	calls atomic.Int64

	mu     sync.Mutex
	random *rand.Rand
}

func nameRequest(id raft.ServerID, req *raft.RequestPreVoteRequest) []byte {
	return append([]byte(id), byte(req.Term), byte(req.LastLogIndex), byte(req.LastLogTerm))
}

func (v *echoVoters) RequestPreVote(
	id raft.ServerID, _ raft.ServerAddress, req *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse,
) error {
	v.calls.Add(1)
	v.mu.Lock()
	delay := time.Duration(v.random.Int64N(int64(3 * testHeartbeatTimeout)))
	outcome := v.random.IntN(3)
	v.mu.Unlock()

	time.Sleep(delay)
	resp.ID = nameRequest(id, req)
	resp.Addr = must.Get(time.Now().MarshalBinary())
	resp.Granted = outcome > 0
	if outcome == 2 {
		return errors.New("the tunnel has ended")
	}
	return nil
}

// A caller receives only the response of its voter to an equal request. Only a
// grant may be older than the call, and only by a timeout.
func TestLateVotes_SharedResponses(t *testing.T) {
	randomized.Run(t, randomized.Seeds{Count: 20}, func(t *testing.T, seed uint64) {
		synctest.Test(t, func(t *testing.T) {
			const requests = 400
			random := rand.New(rand.NewPCG(seed, 0))
			voters := &echoVoters{random: rand.New(rand.NewPCG(seed, 1))}
			transport := newTestTransport(voters)
			transport.isOverloaded = func() bool { return true }

			var callers sync.WaitGroup
			rarely := func() uint64 { return random.Uint64N(8) / 7 }
			for range requests {
				id := []raft.ServerID{"b", "c"}[random.IntN(2)]
				req := &raft.RequestPreVoteRequest{Term: rarely(), LastLogIndex: rarely(), LastLogTerm: rarely()}
				callers.Go(func() {
					start := time.Now()
					var resp raft.RequestPreVoteResponse
					err := transport.sendPreVote(id, "address", req, &resp)
					assert.Equal(t, nameRequest(id, req), resp.ID)

					var arrival time.Time
					must.Do(arrival.UnmarshalBinary(resp.Addr))
					age := start.Sub(arrival)
					assert.True(t, age <= 0 || (err == nil && resp.Granted && age < testHeartbeatTimeout))
				})
				time.Sleep(time.Duration(random.Int64N(int64(testHeartbeatTimeout))))
			}
			callers.Wait()
			assert.True(t, voters.calls.Load() < requests)
		})
	})
}

// splitVotes is the network of a candidate whose voter b has voted for another
// node, and whose voter c is frozen.
type splitVotes struct{ Network }

func (splitVotes) RequestVote(
	id raft.ServerID, _ raft.ServerAddress, _ *raft.RequestVoteRequest, _ *raft.RequestVoteResponse,
) error {
	if id == "b" {
		time.Sleep(testHeartbeatTimeout / 2)
		return nil
	}
	time.Sleep(slowTimeouts * testHeartbeatTimeout)
	return errors.New("timeout")
}

// After a denial, a candidate no longer waits for the other voters. No change of
// its timer undoes another setting.
func TestLateVotes_Denial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rivals, _ := startRivals(t, 0)
		r := rivals[0].raft
		transport := newTestTransport(splitVotes{})
		transport.isOverloaded = func() bool { return true }
		transport.raft.Store(r)

		for _, id := range []raft.ServerID{"b", "c"} {
			req := &raft.RequestVoteRequest{Term: 2}
			go func() { _ = transport.sendVote(id, "address", req, new(raft.RequestVoteResponse)) }()
		}
		synctest.Wait()
		assert.Equal(t, slowTimeouts*testHeartbeatTimeout, r.ReloadableConfig().ElectionTimeout)
		must.Do(transport.SetTrailingLogs(7))

		time.Sleep(testHeartbeatTimeout)
		assert.Equal(t, testHeartbeatTimeout, r.ReloadableConfig().ElectionTimeout)
		assert.Equal(t, 7, r.ReloadableConfig().TrailingLogs)
	})
}

// Neither does a winner wait, whose heartbeats show that it leads.
func TestLateVotes_Victory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rivals, _ := startRivals(t, 0)
		r := rivals[0].raft
		transport := newTestTransport(splitVotes{&recordingTransport{}})
		transport.isOverloaded = func() bool { return true }
		transport.raft.Store(r)

		req := &raft.RequestVoteRequest{Term: 3}
		go func() { _ = transport.sendVote("c", "address", req, new(raft.RequestVoteResponse)) }()
		synctest.Wait()
		for i, want := range []time.Duration{slowTimeouts * testHeartbeatTimeout, testHeartbeatTimeout} {
			heartbeat := &raft.AppendEntriesRequest{Term: uint64(2 + i)} // the first one is of an earlier term
			must.Do(transport.AppendEntries("b", "address", heartbeat, new(raft.AppendEntriesResponse)))
			assert.Equal(t, want, r.ReloadableConfig().ElectionTimeout)
		}
	})
}
