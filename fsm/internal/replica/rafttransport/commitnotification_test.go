package rafttransport

import (
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/hashicorp/raft"

	"example.com/chat/internal/dev/randomized"
)

// A follower is notified only if the committed entry is the last one that it
// has confirmed, by index and term.
func TestCommitNotification_Entry(t *testing.T) {
	for name, tt := range map[string]struct {
		committed    entryID
		lastStored   uint64
		wantNotified bool
	}{
		"last confirmed entry":             {entryID{10, 3}, 10, true},
		"same index of another term":       {entryID{10, 4}, 10, false},
		"earlier entry":                    {entryID{9, 3}, 10, false},
		"later entry":                      {entryID{11, 3}, 10, false},
		"another entry about to be stored": {entryID{10, 3}, 11, false},
	} {
		t.Run(name, func(t *testing.T) {
			inner := &recordingTransport{}
			leader := newTestTransport(inner)
			leader.lastStored = tt.lastStored
			req := &raft.AppendEntriesRequest{Term: 3, PrevLogEntry: 9, PrevLogTerm: 2, LeaderCommitIndex: 8, Entries: newEntries(10, 10, 3)}
			assert.NoError(t, leader.AppendEntries("b", "b:1", req, new(raft.AppendEntriesResponse)))

			var spawned []func()
			leader.spawn = func(f func()) bool {
				spawned = append(spawned, f)
				return true
			}
			leader.notifyFollowers(tt.committed)
			leader.notifyFollowers(tt.committed) // sends no second notification
			for _, f := range spawned {
				f()
			}

			sent := inner.requests[1:]
			if !tt.wantNotified {
				if len(sent) > 0 {
					t.Errorf("sent %+v", sent[0])
				}
				return
			}
			if len(sent) != 1 {
				t.Fatalf("sent %d notifications, want 1", len(sent))
			}
			if n := sent[0]; n.LeaderCommitIndex != 10 || n.PrevLogEntry != 10 || n.PrevLogTerm != 3 || n.Term != 3 || len(n.Entries) > 0 {
				t.Errorf("sent %+v", n)
			}
		})
	}
}

// recordingTransport confirms and records all messages.
type recordingTransport struct {
	Network
	requests []*raft.AppendEntriesRequest
}

func (r *recordingTransport) AppendEntries(_ raft.ServerID, _ raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	r.requests = append(r.requests, req)
	resp.Success = true
	return nil
}

// A follower that still writes the committed entry is notified early. If that
// overtakes the entry, it is notified again, after its confirmation. The same
// index of another term is a different entry.
func TestCommitNotification_Early(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader, b := newLeader(t)
		leader.sendNewEntries(newEntries(11, 11, 3))
		entries := <-b.messages
		leader.notifyFollowers(entryID{11, 4})
		synctest.Wait()
		assert.Zero(t, leader.followers["b"].notifiedCommit)

		leader.notifyFollowers(entryID{11, 3})
		n := <-b.messages
		assert.Equal(t, [4]uint64{0, 11, 3, 11}, [4]uint64{uint64(len(n.Entries)), n.PrevLogEntry, n.PrevLogTerm, n.LeaderCommitIndex})

		n.response <- &raft.AppendEntriesResponse{Term: 3}
		time.Sleep(time.Second)
		p := leader.followers["b"]
		assert.True(t, p.confirmedCommit < 11)
		assert.Zero(t, b.receiveWaiting(), "a second notification before the confirmation")

		entries.response <- &raft.AppendEntriesResponse{Term: 3, Success: true}
		b.accept()
		synctest.Wait()
		assert.Equal(t, 11, p.confirmedCommit)
	})
}

// receiveWaiting returns the next message, or nil if the leader sends none now.
func (b *blockingTransport) receiveWaiting() *message {
	synctest.Wait()
	select {
	case m := <-b.messages:
		return m
	default:
		return nil
	}
}

// In whichever order a follower receives and answers its messages, it learns of
// each commit without raft's timer, from at most two notifications. Each of them
// commits only the entry that it names.
func TestCommitNotification_Random(t *testing.T) {
	randomized.Run(t, randomized.Seeds{Count: 20}, func(t *testing.T, seed uint64) {
		synctest.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			leader, b := newLeader(t)
			stored := uint64(10)
			var committed uint64

			for index := uint64(11); index < 40; index++ {
				// Each step that is possible now runs next with the same chance.
				steps := []func(){func() { leader.notifyFollowers(entryID{index, 3}) }}
				notifications := 0
				receive := func(m *message) {
					resp := &raft.AppendEntriesResponse{Term: 3, Success: m.PrevLogEntry <= stored}
					if resp.Success {
						stored = max(stored, lastEntry(m.AppendEntriesRequest).index)
						committed = max(committed, m.LeaderCommitIndex)
					}
					if len(m.Entries) == 0 {
						notifications++
						assert.Equal(t, m.PrevLogEntry, m.LeaderCommitIndex)
					}
					steps = append(steps, func() { m.response <- resp })
				}

				leader.sendNewEntries(newEntries(index, index, 3))
				for {
					for m := b.receiveWaiting(); m != nil; m = b.receiveWaiting() {
						steps = append(steps, func() { receive(m) })
					}
					if len(steps) == 0 {
						break
					}
					i := random.IntN(len(steps))
					step := steps[i]
					steps = slices.Delete(steps, i, i+1)
					step()
				}

				assert.Equal(t, index, committed)
				assert.True(t, notifications <= 2, "%d notifications", notifications)
			}
		})
	})
}

// If a notification is lost, raft's next message is not delayed, because it
// contains the commit index.
func TestCommitNotification_Lost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader, b := newLeader(t)
		leader.sendNewEntries(newEntries(11, 11, 3))
		b.accept()
		synctest.Wait()

		leader.notifyFollowers(entryID{11, 3})
		notification := <-b.messages
		if len(notification.Entries) > 0 || notification.LeaderCommitIndex != 11 {
			t.Fatalf("sent %+v", notification.AppendEntriesRequest)
		}
		notification.response <- nil

		// the second message contains nothing new
		for _, want := range []time.Duration{0, maxEmptyDelay} {
			time.Sleep(2 * CommitTimeout)
			start := time.Now()
			result := sendToB(leader, newRequest(11, nil))
			b.accept()
			if delay := time.Since(start); delay != want {
				t.Errorf("raft's message was delayed by %v, want %v", delay, want)
			}
			<-result
		}
	})
}
