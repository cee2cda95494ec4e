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

	"example.com/chat/internal/dev/randomized"
)

// slowFollower responds to heartbeats after random delays, or loses them.
type slowFollower struct {
	Network

	mu            sync.Mutex
	random        *rand.Rand
	inFlight, max int
	heardAt       time.Time // of the last response
}

func (f *slowFollower) AppendEntries(
	_ raft.ServerID, _ raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	if req.Term < 3 {
		return errors.New("old term")
	}

	f.mu.Lock()
	delay := time.Duration(f.random.ExpFloat64() * float64(testHeartbeatTimeout))
	isLost := f.random.IntN(3) == 0
	f.inFlight++
	f.max = max(f.max, f.inFlight)
	f.mu.Unlock()

	time.Sleep(delay)

	f.mu.Lock()
	defer f.mu.Unlock()
	f.inFlight--
	if isLost {
		return errors.New("connection lost")
	}
	f.heardAt = time.Now()
	*resp = raft.AppendEntriesResponse{Term: req.Term, Success: true}
	return nil
}

func (f *slowFollower) silence() time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	return time.Since(f.heardAt)
}

// A leader extends its lease exactly while it is overloaded and the follower has
// responded recently. An extension never confirms anything.
func TestHeartbeat_Random(t *testing.T) {
	const maxSilence = maxLeaseTimeouts * testHeartbeatTimeout
	var extensions atomic.Int64

	randomized.Run(t, randomized.Seeds{Count: 20}, func(t *testing.T, seed uint64) {
		synctest.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			follower := &slowFollower{random: rand.New(rand.NewPCG(seed, 1)), heardAt: time.Now()}
			leader := newTestTransport(follower)
			isOverloaded := false
			leader.isOverloaded = func() bool { return isOverloaded }

			for range 200 {
				isOverloaded = random.IntN(4) > 0
				mustExtend := isOverloaded && follower.silence() < maxSilence-testHeartbeatTimeout/4

				start := time.Now()
				var resp raft.AppendEntriesResponse
				err := leader.AppendEntries("b", "b", &raft.AppendEntriesRequest{Term: 3}, &resp)
				if mustExtend {
					assert.True(t, time.Since(start) <= testHeartbeatTimeout/4, "raft has waited %v", time.Since(start))
				}

				switch {
				case err != nil:
				case resp.Success:
					assert.Equal(t, 0, follower.silence(), "a success without a response")
				default:
					extensions.Add(1)
					assert.True(t, isOverloaded, "an extension without an overload")
					assert.True(t, follower.silence() < maxSilence, "an extension after %v", follower.silence())
				}

				if random.IntN(4) == 0 { // raft's goroutine of an earlier term still runs
					assert.Error(t, leader.AppendEntries("b", "b", &raft.AppendEntriesRequest{Term: 2}, &resp))
				}
				time.Sleep(time.Duration(random.Int64N(int64(testHeartbeatTimeout / 5))))
			}

			time.Sleep(time.Hour) // for the last heartbeat
			synctest.Wait()
			assert.Equal(t, 1, follower.max, "heartbeats in flight")
		})
	})
	assert.NotZero(t, extensions.Load())
}
