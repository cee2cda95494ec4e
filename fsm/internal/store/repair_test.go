package store

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/alecthomas/assert/v2"
	"github.com/hashicorp/raft"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/state"
)

// newDivergedFSM returns an FSM that has stopped because its state has
// diverged, one with the correct state, and the log.
func newDivergedFSM(t *testing.T) (bad, good *testFSM, logs []*raft.Log) {
	t.Helper()
	logs = makeLog(t, 40)[:21]
	bad = newTestFSM(t)
	good = newTestFSM(t)
	for _, fsm := range []*testFSM{bad, good} {
		fsm.applyAll(logs, 10)
		fsm.takeSnapshot(logs[20])
	}

	session := []byte("s\x00\x00\x00\x00\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x02")
	bad.setRecord(session, []byte("short"))
	send := newCommand(t, actors[0], nil, &state.SendMessage{Target: state.ToUser("user1"), Text: "x"})
	logs = append(logs, newEntry(t, 22, logStart, send), newEntry(t, 23, logStart, newCommand(t, state.Actor{}, nil, &state.RecordStateHash{})))
	for _, fsm := range []*testFSM{bad, good} {
		fsm.applyAll(logs[21:], 10)
		fsm.takeSnapshot(logs[22])
	}

	a := good.Consistency()
	logs = append(logs, newEntry(t, 24, logStart, newCommand(t, state.Actor{}, nil, &state.VerifyState{Index: a.RecordedAt, Hash: a.RecordedHash})))
	good.applyAll(logs[23:], 1)
	if _, err := Results(bad.Apply(logs[23])); !errors.Is(err, chaterr.ErrDiverged) {
		t.Fatalf("got %v", err)
	}
	return bad, good, append(logs, newEntry(t, 25, logStart, send))
}

// A diverged state is replaced with the snapshot of another node, and the FSM
// continues. The old state is kept in its own directory, and its snapshots are
// removed.
func TestRepair(t *testing.T) {
	bad, good, logs := newDivergedFSM(t)
	before := dumpState(t, bad.FSM)

	_, stream := good.readStream(good.takeSnapshot(logs[23]))
	assert.NoError(t, bad.Snapshots().Import(chunkedReader{bytes.NewReader(stream)}))
	assert.NoError(t, bad.Repair())
	if bad.Err() != nil || bad.skipped != 1 {
		t.Errorf("fault %v, Skipped called %d times", bad.Err(), bad.skipped)
	}
	compareStates(t, bad, good)
	if got := listDir(t, bad.dir, "snapshots"); len(got) != 1 {
		t.Errorf("remaining snapshots: %v", got)
	}

	for _, fsm := range []*testFSM{bad, good} {
		fsm.applyAll(logs[24:], 1)
	}
	compareStates(t, bad, good)
	assert.NoError(t, bad.Close())

	divergedDir := findFile(t, bad.dir, divergedDirPrefix+"*")
	old, err := openStore(diskFS, divergedDir, true, bad.options.Logger, func(err error) { t.Error(err) })
	assert.NoError(t, err)
	if !bytes.Equal(dumpState(t, &FSM{store: old}), before) {
		t.Error("the kept state is not the diverged one")
	}
	old.release()

	compareStates(t, openFSM(t, bad.dir), good)
	if _, err := os.Stat(divergedDir); err != nil {
		t.Error(err)
	}
}

// If the process dies between Import and Repair, Open installs the snapshot of
// the other node.
func TestRepair_Crash(t *testing.T) {
	bad, good, logs := newDivergedFSM(t)
	if err := bad.Repair(); err == nil {
		t.Error("Repair accepts a snapshot of the same node")
	}

	_, stream := good.readStream(good.takeSnapshot(logs[23]))
	assert.NoError(t, bad.Snapshots().Import(bytes.NewReader(stream)))
	again := openFSM(t, copyLiveDir(t, bad.dir))
	compareStates(t, again, good)
	if again.Err() != nil {
		t.Error(again.Err())
	}
}

// A stream that is truncated or corrupt anywhere leaves no files.
func TestImport_Corrupt(t *testing.T) {
	heavy.OrRace(t)
	_, good, logs := newDivergedFSM(t)
	_, stream := good.readStream(good.takeSnapshot(logs[23]))
	fsm := newTestFSM(t)

	for at := 0; at < len(stream); at += 1 + len(stream)/50 {
		if err := fsm.Snapshots().Import(bytes.NewReader(stream[:at])); !errors.Is(err, chaterr.ErrCorrupt) {
			t.Errorf("cut at %d: got %v", at, err)
		}

		flipped := bytes.Clone(stream)
		flipped[at] ^= 4
		if err := fsm.Snapshots().Import(bytes.NewReader(flipped)); err == nil {
			t.Errorf("corrupt at %d: no error", at)
		}

		if got := listDir(t, fsm.dir, "snapshots"); len(got) > 0 {
			t.Fatalf("at byte %d: remaining snapshots %v", at, got)
		}
	}
	if got, err := filepath.Glob(filepath.Join(fsm.dir, divergedDirPrefix+"*")); err != nil || got != nil {
		t.Errorf("%v, %v", got, err)
	}
}
