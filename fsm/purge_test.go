package fsm

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"example.com/chat/internal/dev/diskscan"
	"example.com/chat/internal/files"
)

func noPause(context.Context, uint64) error {
	time.Sleep(time.Millisecond)
	return nil
}

func (f *testFSM) purge(pace files.Pace) error {
	return f.Purge(f.t.Context(), pace, func(context.Context) error {
		return errors.Join(f.RenewSnapshot(), f.Snapshots().RemoveOld())
	})
}

func (f *testFSM) compactAll() {
	if err := f.store.db.Compact(f.t.Context(), []byte{0}, []byte{0xff}, false); err != nil {
		f.t.Fatal(err)
	}
}

// newPurgeFSM returns an FSM with a few entries and a snapshot.
func newPurgeFSM(t *testing.T) *testFSM {
	fsm, logs := newTestFSM(t), makeLog(t, 10)
	fsm.applyAll(logs, 10)
	fsm.takeSnapshot(logs[len(logs)-1])
	return fsm
}

// A purge removes a deleted key and its value from tables, snapshots and
// manifests, wherever Pebble has put them. It changes no record.
func TestPurge(t *testing.T) {
	for name, store := range map[string]func(fsm *testFSM, remove func()){
		"in level 0":        func(_ *testFSM, remove func()) { remove() },
		"in the last level": func(fsm *testFSM, remove func()) { fsm.compactAll(); remove() },
		"kept for a view": func(fsm *testFSM, remove func()) {
			view := fsm.store.db.NewSnapshot()
			remove()
			fsm.compactAll()
			time.AfterFunc(time.Minute, func() { _ = view.Close() })
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				fsm, key, value := newPurgeFSM(t), "~"+rand.Text(), rand.Text()
				want := dumpState(t, fsm.FSM)
				fsm.setRecord([]byte(key), []byte(value))
				if err := fsm.RenewSnapshot(); err != nil || len(diskscan.Find(t, fsm.dir, value)) == 0 {
					t.Fatalf("no file has the value: %v", err)
				}
				store(fsm, func() { _ = fsm.store.db.Delete([]byte(key), pebble.NoSync) })
				if err := fsm.purge(noPause); err != nil {
					t.Fatal(err)
				}
				synctest.Wait() // Pebble removes files in the background
				if paths := append(diskscan.Find(t, fsm.dir, key), diskscan.Find(t, fsm.dir, value)...); len(paths) > 0 {
					t.Errorf("the record is in %q", paths)
				}
				if !bytes.Equal(dumpState(t, fsm.FSM), want) {
					t.Error("the records have changed")
				}
			})
		})
	}
}

// A purge does not rewrite the tables in which nothing has changed.
func TestPurge_KeepsCleanTables(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fsm := newPurgeFSM(t)
		for i := range 100 {
			fsm.setRecord(fmt.Appendf(nil, "~%d", i), []byte("cold"))
		}
		lastLevel := func() (numbers []pebble.TableNum) {
			if err := fsm.purge(noPause); err != nil {
				t.Fatal(err)
			}
			levels, _ := fsm.store.db.SSTables()
			for _, table := range levels[len(levels)-1] {
				numbers = append(numbers, table.FileNum)
			}
			return numbers
		}
		if first, second := lastLevel(), lastLevel(); len(first) == 0 || !slices.Equal(first, second) {
			t.Errorf("the last level had the tables %v, and then %v", first, second)
		}
	})
}

// Restarts neither postpone a purge nor forget an unfinished one. A state from
// a snapshot is purged soon, because its last purge is unknown.
func TestPurgeDue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fsm := newPurgeFSM(t)
		checkAfter := func(d time.Duration, want bool) {
			t.Helper()
			if err := fsm.Close(); err != nil {
				t.Fatal(err)
			}
			time.Sleep(d)
			if fsm = openFSM(t, fsm.dir); fsm.PurgeDue() != want {
				t.Fatalf("after %v: got %v", d, !want)
			}
		}
		for range 2 {
			checkAfter(minPurgeInterval-time.Hour, false)
			checkAfter(maxPurgeInterval-minPurgeInterval+time.Hour, true)
			errStopped := errors.New("stopped")
			if err := fsm.purge(func(context.Context, uint64) error { return errStopped }); !errors.Is(err, errStopped) {
				t.Fatalf("got %v", err)
			}
			checkAfter(time.Minute, true)
			if err := fsm.purge(noPause); err != nil {
				t.Fatal(err)
			}
		}
		leader := fsm
		newest, _ := leader.Snapshots().Newest()
		fsm = newTestFSM(t)
		fsm.installStream(leader.readStream(newest.ID))
		checkAfter(installedPurgeDelay, true)
	})
}

// The state that a repair has replaced stays for two days.
func TestExpireDiverged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var records bytes.Buffer
		fsm := newTestFSM(t)
		if err := errors.Join(newPurgeFSM(t).WriteCopy(&records), fsm.Snapshots().Import(&records), fsm.Repair()); err != nil {
			t.Fatal(err)
		}
		for _, want := range []bool{true, false} {
			time.Sleep(divergedRetention - time.Hour)
			if err := fsm.ExpireDiverged(); err != nil || want != (fsm.DivergedDir() != "") {
				t.Errorf("got the directory %q, %v", fsm.DivergedDir(), err)
			}
		}
	})
}
