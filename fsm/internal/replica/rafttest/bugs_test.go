package rafttest

import (
	"flag"
	"testing"

	"example.com/chat/internal/dev/mutant"
)

var bugs = flag.Bool("bugs", false, "run TestConsensus_FindsBugs, which compiles the test once for each bug")

// TestConsensus_FindsBugs removes one safeguard after the other, and expects
// that TestConsensus notices. With -v, it prints the seed that each bug needed.
func TestConsensus_FindsBugs(t *testing.T) {
	if !*bugs {
		t.Skip(`run it with -bugs, as "make release-check" does`)
	}
	t.Setenv("CHAT_RANDOM_RUNS", "20000")

	for name, edits := range plantedBugs {
		t.Run(name, func(t *testing.T) {
			mutant.Expect(t, edits, `seed \d+ violates`, "-run", "TestConsensus$", "-timeout", "20m")
		})
	}
}

const (
	outboxFile      = "fsm/internal/replica/rafttransport/outbox.go"
	inboxFile       = "fsm/internal/replica/rafttransport/inbox.go"
	electionFile    = "fsm/internal/replica/rafttransport/election.go"
	snapshotFile    = "fsm/internal/replica/rafttransport/snapshot.go"
	snapshotLogFile = "fsm/internal/raftlog/snapshotlog.go"
)

var plantedBugs = map[string][]mutant.Edit{
	"a message commits more than it proves": {
		{File: outboxFile, Old: "req.LeaderCommitIndex = min(req.LeaderCommitIndex, lastEntry(req).index)"},
	},
	"a deposed leader passes on what its successor knows": {
		{File: "fsm/internal/replica/rafttransport/transport.go", Old: "return r.CurrentTerm()", New: "return 0"},
	},
	"a follower installs a snapshot that it has": {
		{File: snapshotFile, Old: "resp.Success ||"},
	},
	"a follower installs a snapshot that only its log has": {
		{File: snapshotFile, Old: "LeaderCommitIndex: req.LastLogIndex,"},
		{File: snapshotFile, Old: "resp.Success ||", New: "resp.Success && i.raft.AppliedIndex() >= req.LastLogIndex ||"},
	},
	"a follower looks for compacted entries": {
		{File: inboxFile, Old: "return i.appendEntries(req)"},
	},
	"a checked request waits behind others": {
		{File: inboxFile, Old: "defer func() { <-i.slot }()", New: "<-i.slot"},
	},
	"two snapshots overlap": {
		{File: inboxFile, Old: "!i.acquire(i.snapshots.slot)", New: "false"},
		{File: inboxFile, Old: "defer func() { <-i.snapshots.slot }()"},
	},
	"an old snapshot is written after a new one": {
		{File: snapshotFile, Old: "return errSuperseded"},
	},
	"raft continues after a failed installation": {
		{File: snapshotFile, Old: "i.restart()"},
	},
	"raft continues after a conflicting snapshot": {
		{File: snapshotLogFile, Old: "conflict && s.restart != nil", New: "false"},
	},
	"the log invents the last entry of the snapshot": {
		{File: snapshotLogFile, Old: "// DeleteRange deletes", New: `
			func (s *snapshotLog) GetLog(index uint64, l *raft.Log) error {
				err := s.LogStore.GetLog(index, l)
				if err != nil && index == s.newest().index {
					*l, err = raft.Log{Index: index, Term: s.newest().term, Type: raft.LogNoop}, nil
				}
				return err
			} //`},
		// The next bug makes this one possible, and would be reported first.
		{File: snapshotLogFile, Old: "to--"},
		{File: "fsm/internal/replica/rafttest/disk_test.go", Old: "l.Index >= d.snapshot.Index", New: "l.Index > d.snapshot.Index"},
	},
	"compaction deletes the last entry of the snapshot": {
		{File: snapshotLogFile, Old: "to--"},
	},
	"a campaign replaces raft's check of the log": {
		{File: electionFile, Old: "req.LeadershipTransfer = true", New: "req.LeadershipTransfer, req.LastLogTerm = true, req.Term"},
		{File: "fsm/internal/replica/rafttransport/campaign.go", Old: "err == nil && resp.Granted", New: "err == nil"},
	},
	"a vote takes two writes": {
		{File: "fsm/internal/raftlog/log.go", Old: "&voteStore{Store: checksumStore{batchedDeletes{s}}}", New: "s"},
	},
}
