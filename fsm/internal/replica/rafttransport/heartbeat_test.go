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
	failedAt      time.Time // of the last loss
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
		f.failedAt = time.Now()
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

func (f *slowFollower) hasFailedSince(t time.Time) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return !f.failedAt.Before(t)
}

// A leader extends its lease exactly while it is overloaded and the follower has
// responded recently, and in time even if raft calls late. An extension never
// confirms anything.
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
			var contactAt time.Time // as raft knows it

			for range 200 {
				isOverloaded = random.IntN(4) > 0
				mustExtend := isOverloaded && follower.silence() < maxSilence-testHeartbeatTimeout/4

				start := time.Now()
				maxWait := testHeartbeatTimeout / 4
				if !follower.hasFailedSince(contactAt) {
					maxWait = max(0, maxWait-time.Since(contactAt))
				}

				var resp raft.AppendEntriesResponse
				err := leader.AppendEntries("b", "b", &raft.AppendEntriesRequest{Term: 3}, &resp)
				if mustExtend {
					assert.True(t, time.Since(start) <= maxWait, "raft has waited %v", time.Since(start))
				}
				if err == nil {
					contactAt = time.Now()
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
				time.Sleep(time.Duration(random.Int64N(int64(testHeartbeatTimeout / 2))))
			}

			time.Sleep(time.Hour) // for the last heartbeat
			synctest.Wait()
			assert.Equal(t, 1, follower.max, "heartbeats in flight")
		})
	})
	assert.NotZero(t, extensions.Load())
}

// refusingFollower has ended, so each heartbeat fails quickly.
type refusingFollower struct {
	Network
	hasEnded atomic.Bool
}

func (f *refusingFollower) AppendEntries(
	raft.ServerID, raft.ServerAddress, *raft.AppendEntriesRequest, *raft.AppendEntriesResponse,
) error {
	time.Sleep(time.Millisecond)
	if f.hasEnded.Load() {
		return errors.New("connection refused")
	}
	return nil
}

// Extensions do not hide from an overloaded leader that its follower has ended.
func TestHeartbeat_EndedFollower(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		follower := &refusingFollower{}
		leader := newTestTransport(follower)
		leader.isOverloaded = func() bool {
			time.Sleep(2 * time.Millisecond) // the heartbeat fails meanwhile
			return true
		}
		sendLate := func() error {
			time.Sleep(testHeartbeatTimeout / 2)
			return leader.AppendEntries("b", "b", &raft.AppendEntriesRequest{Term: 3}, &raft.AppendEntriesResponse{})
		}
		assert.NoError(t, sendLate())

		follower.hasEnded.Store(true)
		assert.NoError(t, sendLate(), "a late call does not wait for the failure")
		assert.Error(t, sendLate())
		assert.Error(t, sendLate())
	})
}
