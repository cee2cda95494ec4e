package rafttransport

import (
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

const testHeartbeatTimeout = 300 * time.Millisecond

// newTestTransport returns the transport of a node without a snapshot.
func newTestTransport(network Network) *Transport {
	return NewTransport(network, Options{
		HeartbeatTimeout: testHeartbeatTimeout,
		Snapshot:         func() (index, term uint64) { return 0, 0 },
		IsOverloaded:     func() bool { return false },
		Spawn: func(f func()) bool {
			go f()
			return true
		},
	})
}

// blockingTransport passes each message to the test, which decides on the
// response.
type blockingTransport struct {
	Network
	messages chan *message
}

type message struct {
	*raft.AppendEntriesRequest
	response chan *raft.AppendEntriesResponse // nil makes the call fail
}

func (b *blockingTransport) AppendEntries(_ raft.ServerID, _ raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	m := &message{req, make(chan *raft.AppendEntriesResponse)}
	b.messages <- m
	response := <-m.response
	if response == nil {
		return errors.New("connection lost")
	}
	*resp = *response
	return nil
}

// accept confirms the next message.
func (b *blockingTransport) accept() {
	(<-b.messages).response <- &raft.AppendEntriesResponse{Success: true}
}

// newLeader returns the transport of a leader in term 3, and the inner
// transport. Follower b has confirmed entry 10, the last one.
func newLeader(t *testing.T) (*Transport, *blockingTransport) {
	t.Helper()
	b := &blockingTransport{messages: make(chan *message)}
	leader := newTestTransport(b)
	result := sendToB(leader, newRequest(9, newEntries(10, 10, 3)))
	b.accept()
	if r := <-result; r.err != nil || !r.Success {
		t.Fatalf("got %+v for entry 10", r)
	}
	leader.lastStored = 10
	return leader, b
}

// newRequest returns a request of raft with entries that follow the entry prev.
func newRequest(prev uint64, logs []*raft.Log) *raft.AppendEntriesRequest {
	return &raft.AppendEntriesRequest{Term: 3, PrevLogEntry: prev, PrevLogTerm: 3, LeaderCommitIndex: prev, Entries: logs}
}

func newEntries(first, last, term uint64) (logs []*raft.Log) {
	for i := first; i <= last; i++ {
		logs = append(logs, &raft.Log{Index: i, Term: term})
	}
	return logs
}

type result struct {
	raft.AppendEntriesResponse
	err error
}

// sendToB calls AppendEntries for follower b, as raft does, on a separate
// goroutine.
func sendToB(leader *Transport, req *raft.AppendEntriesRequest) chan result {
	done := make(chan result, 1)
	go func() {
		var r result
		r.err = leader.AppendEntries("b", "b:1", req, &r.AppendEntriesResponse)
		done <- r
	}()
	return done
}
