package rafttransport

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

func newEmptyRequest(prev, commit uint64) *raft.AppendEntriesRequest {
	return &raft.AppendEntriesRequest{Term: 3, PrevLogEntry: prev, PrevLogTerm: 3, LeaderCommitIndex: commit}
}

// A message without entries is delayed only if it contains nothing new, and
// only until there is a new entry. A message directly after the previous one,
// as in a leadership transfer, is not delayed.
func TestEmptyMessage_Delay(t *testing.T) {
	for name, tt := range map[string]struct {
		pause time.Duration // since raft's last message
		req   *raft.AppendEntriesRequest
		event func(*Transport) // 100 ms later
		want  time.Duration
	}{
		"nothing new":                  {time.Second, newEmptyRequest(10, 9), func(*Transport) {}, maxEmptyDelay},
		"directly after a message":     {CommitTimeout / 2, newEmptyRequest(10, 9), func(*Transport) {}, 0},
		"new commit index":             {time.Second, newEmptyRequest(10, 10), func(*Transport) {}, 0},
		"not the last confirmed entry": {time.Second, newEmptyRequest(9, 9), func(*Transport) {}, 0},
		"new entry":                    {time.Second, newEmptyRequest(10, 9), func(l *Transport) { l.sendNewEntries(newEntries(20, 20, 3)) }, 100 * time.Millisecond},
		"closed":                       {time.Second, newEmptyRequest(10, 9), func(l *Transport) { close(l.closed) }, 100 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				leader, b := newLeader(t)
				time.Sleep(tt.pause)

				start := time.Now()
				result := sendToB(leader, tt.req)
				go func() {
					time.Sleep(100 * time.Millisecond)
					tt.event(leader)
				}()
				b.accept()
				if delay := time.Since(start); delay != tt.want {
					t.Errorf("delayed by %v, want %v", delay, tt.want)
				}
				<-result
				time.Sleep(time.Second)
			})
		})
	}
}

// A follower that a heartbeat does not reach may have restarted. The delayed
// message to it is sent immediately, so that it learns the commit index.
// Further failed heartbeats do not release the messages to other followers.
func TestEmptyMessage_HeartbeatFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader, b := newLeader(t)
		time.Sleep(time.Second)
		failHeartbeat := func() {
			synctest.Wait() // until the empty message is delayed
			result := sendToB(leader, &raft.AppendEntriesRequest{Term: 3})
			m := <-b.messages
			if m.PrevLogEntry != 0 {
				t.Fatalf("sent %+v before the heartbeat failed", m.AppendEntriesRequest)
			}
			m.response <- nil
			<-result
		}

		delayed := sendToB(leader, newEmptyRequest(10, 9))
		failHeartbeat()
		start := time.Now()
		m := <-b.messages
		if m.PrevLogEntry != 10 || time.Since(start) > 0 {
			t.Errorf("sent %+v after %v", m.AppendEntriesRequest, time.Since(start))
		}
		m.response <- nil
		<-delayed

		leader.mu.Lock()
		leader.followers["c"] = &followerProgress{term: 3, match: entryID{10, 3}, confirmedCommit: 9}
		leader.mu.Unlock()
		go func() {
			delayed <- result{err: leader.AppendEntries("c", "c:1", newEmptyRequest(10, 9), new(raft.AppendEntriesResponse))}
		}()
		failHeartbeat()
		start = time.Now()
		b.accept()
		if delay := time.Since(start); delay < time.Second {
			t.Errorf("the message to another follower was delayed by %v only", delay)
		}
		<-delayed
	})
}
