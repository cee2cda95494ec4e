package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/encoding/protowire"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/state"
	"example.com/chat/internal/state/fsmpb"
)

// The response to a command entry is the results of its commands, and the
// response to an entry that was already applied is an error. Events are
// published in log order.
func TestApply(t *testing.T) {
	logs := makeLog(t, 100)
	fsm := newTestFSM(t)
	for _, l := range logs[:setupEntries] {
		fsm.Apply(l)
		if fsm.Applied() != l.Index {
			t.Errorf("after entry %d: applied index is %d", l.Index, fsm.Applied())
		}
	}

	fsm.applyAll(logs[:40], 7)
	for i, a := range fsm.ApplyBatch(logs[20:60]) {
		l := logs[20+i]
		rs, err := Results(a)
		switch {
		case l.Index <= 40 && (err == nil || rs != nil):
			t.Errorf("entry %d again: %v", l.Index, rs)
		case l.Index > 40 && l.Type == raft.LogCommand && (err != nil || len(rs) == 0 || rs[0].Index > l.Index):
			t.Errorf("entry %d: %v, %v", l.Index, rs, err)
		case l.Index > 40 && l.Type != raft.LogCommand && a != nil && err == nil:
			t.Errorf("configuration entry %d: %v", l.Index, a)
		}
	}

	for _, l := range logs[60:] {
		fsm.Apply(l)
	}

	want := newTestFSM(t)
	want.applyAll(logs, 1)
	compareStates(t, fsm, want)
	if !slices.EqualFunc(fsm.events, want.events, func(a, b state.Event) bool { return a.Position == b.Position && a.Text == b.Text }) {
		t.Errorf("got %d events, want %d", len(fsm.events), len(want.events))
	}
	if !slices.IsSortedFunc(fsm.events, func(a, b state.Event) int { return a.Compare(b.Position) }) {
		t.Error("events are out of order")
	}
}

// An entry that this binary cannot apply stops the FSM directly before it. The
// entries before it are applied and published. No later entry is applied. After
// a restart the state stops at the same entry.
func TestApply_StopsAtBadEntry(t *testing.T) {
	good := makeLog(t, 40)
	send := newCommand(t, actors[0], nil, &state.SendMessage{Target: state.ToUser("user1"), Text: "half of an entry"})
	unknownField := protowire.AppendVarint(protowire.AppendTag(nil, 1000, protowire.VarintType), 1)
	for name, tt := range map[string]struct {
		bad        func() *raft.Log
		corruption func(fsm *testFSM) // changes the state itself
		want       error
	}{
		"unknown kind": {func() *raft.Log {
			return newEntry(t, 31, logStart, send, &state.Command{Kind: 1000})
		}, nil, chaterr.ErrUpgradeNeeded},
		"unknown field of a command": {func() *raft.Log {
			c := newCommand(t, actors[0], nil, &state.CreateRoom{Name: "room"})
			c.Payload = append(c.Payload, unknownField...)
			return newEntry(t, 31, logStart, send, c)
		}, nil, chaterr.ErrUpgradeNeeded},
		"unknown field of an entry": {func() *raft.Log {
			l := newEntry(t, 31, logStart, send)
			l.Data = append(l.Data, unknownField...)
			return l
		}, nil, chaterr.ErrUpgradeNeeded},
		"garbage": {func() *raft.Log {
			return &raft.Log{Index: 31, Term: 1, Type: raft.LogCommand, Data: []byte("\xff\xff\xff")}
		}, nil, chaterr.ErrCorrupt},
		"corrupt record": {func() *raft.Log {
			return newEntry(t, 31, logStart, send, newCommand(t, actors[1], nil, &state.SendMessage{Target: state.ToRoom(1 << 40), Text: "x"}))
		}, func(fsm *testFSM) {
			room := append([]byte{'r'}, 0, 0, 1, 0, 0, 0, 0, 0)
			fsm.setRecord(room, []byte("\xff\xff\xff"))
		}, chaterr.ErrCorrupt},
	} {
		t.Run(name, func(t *testing.T) {
			fsm := newTestFSM(t)
			want := newTestFSM(t)
			want.applyAll(good[:30], 10)
			fsm.applyAll(good[:20], 10)
			if tt.corruption != nil {
				tt.corruption(want)
				tt.corruption(fsm)
			}

			batch := append(slices.Clone(good[20:30]), tt.bad())
			batch = append(batch, good[31:]...)
			for i, a := range fsm.ApplyBatch(batch) {
				if _, err := Results(a); !errors.Is(err, chaterr.ErrFault) {
					t.Errorf("entry %d of the batch: got %v", i, a)
				}
			}

			checkStopped := func(when string, fsm *testFSM) {
				t.Helper()
				if fsm.Applied() != 30 {
					t.Errorf("%s: the state is at entry %d, want 30", when, fsm.Applied())
				}
				compareStates(t, fsm, want)
			}
			checkStopped("at once", fsm)
			if err := fsm.Err(); !errors.Is(err, chaterr.ErrFault) || !errors.Is(err, tt.want) || !strings.Contains(err.Error(), "entry 31") {
				t.Errorf("got %v, want %v", err, tt.want)
			}
			if len(fsm.events) != len(want.events) || len(fsm.faults) != 1 || !errors.Is(fsm.faults[0], tt.want) {
				t.Errorf("%d events, want %d; faults %v", len(fsm.events), len(want.events), fsm.faults)
			}

			if _, err := Results(fsm.Apply(good[30])); !errors.Is(err, chaterr.ErrFault) {
				t.Errorf("the next entry: got %v", err)
			}
			checkStopped("after more entries", fsm)
			if _, err := fsm.Snapshot(); !errors.Is(err, chaterr.ErrFault) {
				t.Errorf("snapshot: got %v", err)
			}
			if _, err := fsm.View(); !errors.Is(err, chaterr.ErrFault) {
				t.Errorf("view: got %v", err)
			}

			assert.NoError(t, fsm.Close())
			if tt.corruption != nil {
				return // the corruption was never flushed, so it is lost
			}

			again := openFSM(t, fsm.dir)
			again.applyAll(good[:30], 10)
			checkStopped("after a restart", again)
			if _, err := Results(again.Apply(tt.bad())); !errors.Is(err, tt.want) {
				t.Errorf("the bad entry again: got %v", err)
			}
			checkStopped("at the bad entry again", again)

			// A binary that knows the entry continues.
			newer := openFSM(t, copyLiveDir(t, fsm.dir))
			newer.applyAll(good, 10)
			want.applyAll(good, 10)
			compareStates(t, newer, want)
		})
	}
}

// A panic outside of a command is a fault and does not end the process. Nothing
// of its batch is applied.
func TestApply_Panic(t *testing.T) {
	logs := makeLog(t, 40)
	fsm := newTestFSM(t)
	fsm.applyAll(logs[:20], 10)

	logs[30] = nil
	before := dumpState(t, fsm.FSM)
	for _, a := range fsm.ApplyBatch(logs[20:]) {
		if _, err := Results(a); !errors.Is(err, chaterr.ErrFault) {
			t.Errorf("got %v", a)
		}
	}
	if fsm.Applied() != 20 || !bytes.Equal(dumpState(t, fsm.FSM), before) || len(fsm.faults) != 1 || !strings.Contains(fsm.Err().Error(), "panicked") {
		t.Errorf("the state is at entry %d, faults %v", fsm.Applied(), fsm.faults)
	}
}

// A command that panics is skipped on every node, and the FSM continues. If it
// panics on one node only, because a record there is corrupt, that node stops
// at the next consistency check.
func TestApply_Quarantine(t *testing.T) {
	logs := makeLog(t, 40)
	session := []byte("s\x00\x00\x00\x00\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x02")
	send := newCommand(t, actors[0], nil, &state.SendMessage{Target: state.ToUser("user1"), Text: "x"})
	var ms []*testFSM
	for range 3 {
		fsm := newTestFSM(t)
		fsm.applyAll(logs[:21], 10)
		ms = append(ms, fsm)
	}
	for _, fsm := range ms[:2] {
		fsm.setRecord(session, []byte("short"))
	}

	for i, fsm := range ms {
		rs, err := Results(fsm.Apply(newEntry(t, 22, logStart, send)))
		bad := i < 2
		if err != nil || errors.Is(state.Err(rs[0]), chaterr.ErrQuarantined) != bad ||
			fsm.Consistency().HasUncheckedPanic() != bad {
			t.Errorf("node %d: got %v, %v, %+v", i, rs, err, fsm.Consistency())
		}
		fsm.applyAll([]*raft.Log{newEntry(t, 23, logStart, newCommand(t, state.Actor{}, nil, &state.RecordStateHash{}))}, 1)
	}
	compareStates(t, ms[0], ms[1])

	a := ms[0].Consistency()
	verify := newEntry(t, 24, logStart, newCommand(t, state.Actor{}, nil, &state.VerifyState{Index: a.RecordedAt, Hash: a.RecordedHash}))
	for i, fsm := range ms {
		_, err := Results(fsm.Apply(verify))
		isExpected := err == nil
		if i == 2 {
			isExpected = errors.Is(err, chaterr.ErrDiverged) && errors.Is(fsm.Err(), chaterr.ErrFault)
		}
		if !isExpected {
			t.Errorf("node %d: got %v", i, err)
		}
	}
	if ms[2].Applied() != 23 || len(ms[2].faults) != 1 {
		t.Errorf("the diverged node is at entry %d, with faults %v", ms[2].Applied(), ms[2].faults)
	}
}

func TestResults(t *testing.T) {
	errTest := errors.New("test error")
	rs := []*fsmpb.Result{{Seq: 1}}
	if got, err := Results(rs); err != nil || len(got) != 1 || got[0] != rs[0] {
		t.Errorf("got %v, %v", got, err)
	}
	if _, err := Results(errTest); err != errTest {
		t.Errorf("got %v", err)
	}
	for _, answer := range []any{nil, 1, "text"} {
		if _, err := Results(answer); err == nil {
			t.Errorf("Results accepts %v", answer)
		}
	}
}

// When the directory of the state is lost, Persist and Close return the fault
// and do not wait for the disk.
func TestFSM_DiskFails(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("on Windows, a directory with open files cannot disappear")
	}

	for name, use := range map[string]func(fsm *testFSM) error{
		"snapshot": func(fsm *testFSM) error {
			s, err := fsm.Snapshot()
			if err != nil {
				return err
			}
			defer s.Release()
			return s.Persist(fsm.createSink(&raft.Log{Index: 20, Term: 1}))
		},
		"close": func(fsm *testFSM) error { return fsm.Close() },
	} {
		t.Run(name, func(t *testing.T) {
			fsm := newTestFSM(t)
			fsm.applyAll(makeLog(t, 20), 10)
			assert.NoError(t, os.Rename(fsm.store.dir, fsm.store.dir+"-lost"))

			assert.IsError(t, use(fsm), chaterr.ErrFault)
			if err := fsm.Err(); !errors.Is(err, chaterr.ErrFault) || !strings.Contains(err.Error(), fsm.dir) {
				t.Errorf("got %v", err)
			}
			if got := listDir(t, fsm.dir, "snapshots"); len(got) > 0 {
				t.Errorf("remaining files %v", got)
			}
			if err := fsm.Close(); err != nil {
				t.Errorf("second Close: %v", err)
			}
		})
	}
}

// WaitApplied returns when the state contains the entry, and not earlier.
// Otherwise it returns the reason.
func TestFSM_WaitApplied(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		logs := makeLog(t, 40)
		fsm := newTestFSM(t)
		fsm.applyAll(logs[:10], 10)
		got := make(chan error, 10)
		wait := func(ctx context.Context, index uint64) {
			go func() {
				err := fsm.WaitApplied(ctx, index)
				if err == nil && fsm.Applied() < index {
					err = fmt.Errorf("WaitApplied returned at entry %d, want %d", fsm.Applied(), index)
				}
				got <- err
			}()
			synctest.Wait()
		}

		wait(t.Context(), 10)
		assert.NoError(t, <-got)

		wait(t.Context(), 20)
		fsm.applyAll(logs[10:19], 1)
		synctest.Wait()
		if len(got) > 0 {
			t.Errorf("WaitApplied returned before the entry: %v", <-got)
		}
		fsm.applyAll(logs[19:30], 5)
		assert.NoError(t, <-got)

		errCancelled := errors.New("cancelled")
		ctx, cancel := context.WithCancelCause(t.Context())
		wait(ctx, 50)
		cancel(errCancelled)
		if err := <-got; err != errCancelled {
			t.Errorf("got %v, want %v", err, errCancelled)
		}

		// Installing a snapshot also raises the applied index.
		leader := newTestFSM(t)
		leader.applyAll(logs, 10)
		wait(t.Context(), 40)
		fsm.installStream(leader.readStream(leader.takeSnapshot(logs[39])))
		assert.NoError(t, <-got)

		wait(t.Context(), 41)
		fsm.Fail(errCancelled)
		if err := <-got; !errors.Is(err, chaterr.ErrFault) || !errors.Is(err, errCancelled) {
			t.Errorf("got %v, want %v", err, errCancelled)
		}

		if n := len(fsm.applied.waiters); n > 0 {
			t.Errorf("%d waiters are left", n)
		}
		assert.NoError(t, errors.Join(fsm.Close(), leader.Close()))
	})
}

// Close waits for all views, also for those of a replaced state. Afterwards
// View and Snapshot fail, and a second Close has no effect.
func TestFSM_Close(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		logs := makeLog(t, 40)
		leader := newTestFSM(t)
		fsm := newTestFSM(t)
		leader.applyAll(logs, 10)
		fsm.applyAll(logs[:20], 10)
		old, err := fsm.View()
		assert.NoError(t, err)
		fsm.installStream(leader.readStream(leader.takeSnapshot(logs[39])))
		now, err := fsm.View()
		assert.NoError(t, err)

		closed := make(chan error, 1)
		go func() { closed <- fsm.Close() }()
		for _, v := range []*state.View{now, old} {
			synctest.Wait()
			if len(closed) > 0 {
				t.Fatalf("Close returned before a view was closed: %v", <-closed)
			}
			if rooms, err := v.RoomsOf(actors[0].Account); err != nil || len(rooms) == 0 {
				t.Errorf("the view of entry %d: %v, %v", v.Applied(), rooms, err)
			}
			if _, err := fsm.View(); !errors.Is(err, chaterr.ErrClosed) {
				t.Errorf("a new view: got %v", err)
			}
			assert.NoError(t, v.Close())
		}

		assert.NoError(t, errors.Join(<-closed, fsm.Close()))
		if _, err := fsm.Snapshot(); err == nil {
			t.Error("Snapshot succeeds on a closed FSM")
		}
		if got := listDir(t, fsm.dir); len(got) != 2 {
			t.Errorf("remaining files %v", got)
		}
		assert.NoError(t, leader.Close())
	})
}

// After a fault, Close does not wait longer than closeTimeout for a view.
func TestFSM_CloseAfterFault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fsm := newTestFSM(t)
		fsm.applyAll(makeLog(t, 20), 10)
		v, err := fsm.View()
		assert.NoError(t, err)
		fsm.Fail(errors.New("disk"))

		start := time.Now()
		if err := fsm.Close(); !errors.Is(err, chaterr.ErrFault) || time.Since(start) != closeTimeout {
			t.Errorf("after %v got %v", time.Since(start), err)
		}
		assert.NoError(t, v.Close())
		synctest.Wait()
	})
}
