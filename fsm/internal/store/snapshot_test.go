package store

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/memdisk"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/state"
	"example.com/chat/internal/state/fsmpb"
)

// startedSnapshot is a snapshot that was started on raft's goroutine and is
// written on another one.
type startedSnapshot struct {
	raft.FSMSnapshot
	lastEntry *raft.Log // the last entry that raft had sent
}

// snapshotUnderLoad applies a log in batches while another goroutine writes
// snapshots. It returns their streams.
func snapshotUnderLoad(t *testing.T, fsm *testFSM, logs []*raft.Log, snapshots int) (metas []*raft.SnapshotMeta, streams [][]byte) {
	t.Helper()
	requests := make(chan struct{})
	started := make(chan startedSnapshot)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for range snapshots {
			requests <- struct{}{}
			s := <-started
			id := fsm.persistSnapshot(s, s.lastEntry)
			s.Release()
			meta, stream := fsm.readStream(id)
			metas = append(metas, meta)
			streams = append(streams, stream)
		}
	}()

	for i, count := 0, 0; i < len(logs); {
		n := min(1+i%7, len(logs)-i)
		fsm.applyAll(logs[i:i+n], n)
		i += n
		if count == snapshots || i < len(logs)*(count+1)/(snapshots+1) {
			continue
		}
		select {
		case <-requests:
			s, err := fsm.Snapshot()
			assert.NoError(t, err)
			started <- startedSnapshot{s, logs[i-1]}
			count++
		default:
		}
	}

	for {
		select {
		case <-requests:
			s, err := fsm.Snapshot()
			assert.NoError(t, err)
			started <- startedSnapshot{s, logs[len(logs)-1]}
		case <-done:
			return metas, streams
		}
	}
}

// A snapshot that is written while entries are applied leads to the same state
// as the whole log, together with the log after it. This holds for a follower
// without data and for one with a part of the log. Entries that the snapshot
// already contains are skipped.
func TestSnapshot_UnderLoad(t *testing.T) {
	heavy.OrRace(t)
	logs := makeLog(t, 500)
	leader := newTestFSM(t)
	metas, streams := snapshotUnderLoad(t, leader, logs, 3)
	if len(leader.events) == 0 {
		t.Fatal("the log has no events")
	}

	for i, meta := range metas {
		for name, had := range map[string]int{"nothing": 0, "a part": int(meta.Index) / 2, "more": int(meta.Index)} {
			follower := newTestFSM(t)
			follower.applyAll(logs[:had], 100)
			follower.installStream(meta, streams[i])
			held := follower.Applied()
			if held < meta.Index && logs[meta.Index-1].Type == raft.LogCommand {
				t.Errorf("snapshot %d of entry %d, node with %s: the state is at entry %d", i, meta.Index, name, held)
			}

			follower.applyAll(logs[meta.Index:], 100)
			compareStates(t, follower, leader)
			want := 0
			if int(held) > had {
				want = 1
			}
			if follower.skipped != want {
				t.Errorf("snapshot %d, node with %s: Skipped called %d times, want %d", i, name, follower.skipped, want)
			}
			assert.NoError(t, follower.Close())
		}
	}
}

// slowLock is a file system that needs a second to lock a directory.
type slowLock struct{ vfs.FS }

func (s slowLock) Lock(name string) (io.Closer, error) {
	time.Sleep(time.Second)
	return s.FS.Lock(name)
}

// Two followers receive the same snapshot. Its state is opened for one after
// the other. The second one waits in a way that does not stop the fake clock.
func TestSnapshot_ConcurrentSends(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fsm := &testFSM{t: t, dir: "state"}
		logs := makeLog(t, 20)
		disk := slowLock{memdisk.New().Files()}
		err := disk.MkdirAll(fsm.dir, 0o700)
		if err == nil {
			fsm.FSM, err = Open(Options{
				Dir:     fsm.dir,
				Logger:  zap.NewNop(),
				FS:      disk,
				Publish: func([]state.Event) {},
				Skipped: func() {},
				Fault:   func(err error) { t.Error(err) },
			})
		}
		assert.NoError(t, err)
		fsm.applyAll(logs, 20)
		id := fsm.takeSnapshot(logs[19])

		var sends sync.WaitGroup
		for range 2 {
			sends.Go(func() {
				_, stream, err := fsm.Snapshots().Open(id)
				if err == nil {
					_, err = io.Copy(io.Discard, stream)
					err = errors.Join(err, stream.Close())
				}
				if err != nil {
					t.Error(err)
				}
			})
		}
		sends.Wait()
		assert.NoError(t, fsm.Close())
	})
}

// A snapshot that starts while Pebble writes a full memtable does not block
// entries. They are applied although no table can be written.
func TestSnapshot_DuringFlush(t *testing.T) {
	// in real time: a goroutine that waits for a mutex stops the fake clock
	timeout := time.After(10 * time.Second)
	synctest.Test(t, func(t *testing.T) {
		logs := makeLog(t, 500)
		unblock := make(chan struct{})
		disk := &blockedTables{FS: memdisk.New().Files()}
		fsm := &testFSM{t: t, dir: "state"}
		assert.NoError(t, disk.MkdirAll(fsm.dir, 0o700))
		var err error
		fsm.FSM, err = Open(Options{
			Dir:     fsm.dir,
			Logger:  zap.NewNop(),
			FS:      disk,
			Publish: func([]state.Event) {},
			Skipped: func() {},
			Fault:   func(err error) { t.Error(err) },
		})
		assert.NoError(t, err)
		fsm.applyAll(logs[:260], 100)

		write := func(i int) { fsm.setRecord([]byte{'z', byte(i >> 8), byte(i)}, make([]byte, 64<<10)) }
		for i := range 600 { // enough data for memtables to reach their full size
			write(i)
		}
		synctest.Wait()
		disk.unblock.Store(&unblock)
		for i := 600; fsm.store.db.Metrics().Flush.NumInProgress == 0; i++ {
			write(i)
		}

		s, err := fsm.Snapshot()
		assert.NoError(t, err)
		snapshotID := make(chan string)
		applied := make(chan struct{})
		go func() { snapshotID <- fsm.persistSnapshot(s, logs[259]) }()
		synctest.Wait()

		go func() {
			defer close(applied)
			fsm.applyAll(logs[260:], 1)
		}()
		select {
		case <-applied:
		case <-timeout:
			t.Error("entries are blocked")
		}

		close(unblock)
		id := <-snapshotID
		<-applied
		s.Release()
		if meta, _ := fsm.readStream(id); meta.Index != 260 {
			t.Errorf("the snapshot is of entry %d", meta.Index)
		}
		assert.NoError(t, fsm.Close())
	})
}

// blockedTables is a file system that blocks the creation of tables while
// unblock is set and not closed.
type blockedTables struct {
	vfs.FS
	unblock atomic.Pointer[chan struct{}]
}

func (s *blockedTables) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	if free := s.unblock.Load(); free != nil && isTable(name) {
		<-*free
	}
	return s.FS.Create(name, c)
}

// A snapshot that was installed from a stream can be sent to other nodes, and
// the state can be the source of new snapshots.
func TestSnapshot_Forwarded(t *testing.T) {
	heavy.OrRace(t)
	logs := makeLog(t, 120)
	fsm1 := newTestFSM(t)
	fsm2 := newTestFSM(t)
	fsm3 := newTestFSM(t)
	fsm4 := newTestFSM(t)
	fsm1.applyAll(logs[:50], 10)
	meta, stream := fsm1.readStream(fsm1.takeSnapshot(logs[49]))

	fsm2.installStream(meta, stream)
	newest, ok := fsm2.Snapshots().Newest()
	if !ok || newest.Index != meta.Index || newest.Term != meta.Term || len(newest.Configuration.Servers) != 2 || newest.ConfigurationIndex != 1 {
		t.Fatalf("got %+v", newest)
	}

	fsm3.installStream(fsm2.readStream(newest.ID))
	fsm2.applyAll(logs[50:80], 10)
	fsm4.installStream(fsm2.readStream(fsm2.takeSnapshot(logs[79])))

	for _, fsm := range []*testFSM{fsm1, fsm2, fsm3, fsm4} {
		fsm.applyAll(logs, 7) // entries that the state contains are skipped
	}
	for _, fsm := range []*testFSM{fsm2, fsm3, fsm4} {
		compareStates(t, fsm, fsm1)
	}
}

// Persist may write entries after the one that raft named. The applied index in
// the manifest is still that of the call of Snapshot.
func TestSnapshot_NewerState(t *testing.T) {
	logs := makeLog(t, 60)
	fsm := newTestFSM(t)
	follower := newTestFSM(t)
	fsm.applyAll(logs[:40], 10)

	s, err := fsm.Snapshot()
	assert.NoError(t, err)
	fsm.applyAll(logs[40:], 10)
	id := fsm.persistSnapshot(s, logs[39])
	s.Release()
	if snap, _ := fsm.snapshots.newest(); snap.manifest.AppliedIndex != 40 || snap.manifest.Index != 40 {
		t.Errorf("got %v", snap.manifest)
	}

	follower.installStream(fsm.readStream(id))
	if follower.Applied() != 60 {
		t.Errorf("the follower is at entry %d, want 60", follower.Applied())
	}

	follower.applyAll(logs[40:], 3)
	compareStates(t, follower, fsm)
	if len(follower.events) > 0 {
		t.Errorf("%d events of entries in the snapshot", len(follower.events))
	}
}

// foreignSink is a sink of another snapshot store.
type foreignSink struct {
	raft.SnapshotSink
	cancelled int
}

func (s *foreignSink) Cancel() error {
	s.cancelled++
	return nil
}

// The FSM rejects sinks and readers of other snapshot stores.
func TestSnapshot_OtherStore(t *testing.T) {
	fsm := newTestFSM(t)
	fsm.applyAll(makeLog(t, 10), 10)
	s, err := fsm.Snapshot()
	assert.NoError(t, err)
	defer s.Release()

	sink := &foreignSink{}
	if err := s.Persist(sink); err == nil || sink.cancelled != 1 {
		t.Errorf("Persist: got %v, Cancel called %d times", err, sink.cancelled)
	}
	if err := fsm.Restore(io.NopCloser(nil)); err == nil {
		t.Error("Restore accepts a reader of another store")
	}
}

// A view shows the same entry until it is closed, also if the state is replaced
// in the meantime. The old state is removed with its last view.
func TestRestore_Views(t *testing.T) {
	logs := makeLog(t, 100)
	leader := newTestFSM(t)
	fsm := newTestFSM(t)
	leader.applyAll(logs, 10)
	meta, stream := leader.readStream(leader.takeSnapshot(logs[99]))
	fsm.applyAll(logs[:30], 10)

	before := dumpState(t, fsm.FSM)
	old := fsm.store
	view1, err := fsm.View()
	assert.NoError(t, err)
	view2, err := fsm.View()
	assert.NoError(t, err)

	fsm.installStream(meta, stream)
	for i, v := range []interface {
		Applied() uint64
		RoomsOf(uint64) ([]uint64, error)
		Close() error
	}{view1, view2} {
		if got := listDir(t, old.dir); len(got) == 0 {
			t.Fatal("the old state was removed")
		}
		if rooms, err := v.RoomsOf(actors[0].Account); v.Applied() != 30 || err != nil || len(rooms) == 0 {
			t.Errorf("view %d: entry %d, rooms %v, %v", i, v.Applied(), rooms, err)
		}
		if i == 0 && string(dumpState(t, &FSM{store: old})) != string(before) {
			t.Error("the old state has changed")
		}
		if err := errors.Join(v.Close(), v.Close()); err != nil { // a second call has no effect
			t.Error(err)
		}
	}

	if got := listDir(t, fsm.dir); len(got) != 2 || got[1] != "state-00000002" {
		t.Errorf("remaining files %v", got)
	}
	if v, err := fsm.View(); err != nil || v.Applied() != 100 {
		t.Errorf("a new view: %v", err)
	} else if err := v.Close(); err != nil {
		t.Error(err)
	}
}

// The views before and after the installation of a snapshot share no cached
// records.
func TestRestore_CachedRecords(t *testing.T) {
	logs := makeLog(t, 100)
	leader := newTestFSM(t)
	fsm := newTestFSM(t)
	leader.applyAll(logs, 10)
	fsm.applyAll(logs[:30], 10)

	newView := func(f *testFSM) *state.View {
		v, err := f.View()
		assert.NoError(t, err)
		return v
	}
	describe := func(v *state.View) (text string) {
		rooms, _ := v.RoomsOf(actors[0].Account) // LastSeq returns the error
		for _, room := range rooms {
			text += fmt.Sprintln(v.LastSeq(actors[0].Account, room))
		}
		return text
	}

	old := newView(fsm)
	ofLeader := newView(leader)
	before := describe(old)
	want := describe(ofLeader)

	fsm.installStream(leader.readStream(leader.takeSnapshot(logs[99])))
	current := newView(fsm)
	if got := describe(current); got != want || got == before || describe(old) != before {
		t.Errorf("got %q and in the old view %q, want %q and %q", got, describe(old), want, before)
	}
	assert.NoError(t, errors.Join(old.Close(), ofLeader.Close(), current.Close()))
}

// If a snapshot cannot be installed, the old state remains in use. A later
// attempt can succeed.
func TestRestore_Fails(t *testing.T) {
	logs := makeLog(t, 60)
	leader := newTestFSM(t)
	fsm := newTestFSM(t)
	leader.applyAll(logs, 10)
	meta, stream := leader.readStream(leader.takeSnapshot(logs[59]))
	fsm.applyAll(logs[:30], 10)
	before := dumpState(t, fsm.FSM)

	sink := fsm.createSink(logs[59])
	assert.NoError(t, errors.Join(copyToSink(sink, stream), sink.Close()))
	table := findFile(t, fsm.dir, "snapshots", sink.ID(), "state", "*.sst")
	hideFile(t, table)

	_, r, err := fsm.Snapshots().Open(sink.ID())
	assert.NoError(t, err)
	if err := fsm.Restore(r); err == nil {
		t.Error("installed a snapshot without one of its tables")
	}
	assert.NoError(t, r.Close())

	if fsm.Err() != nil || string(dumpState(t, fsm.FSM)) != string(before) || fsm.skipped != 0 {
		t.Errorf("the state has changed, %v", fsm.Err())
	}
	if got := listDir(t, fsm.dir); len(got) != 2 {
		t.Errorf("remaining files %v", got)
	}

	fsm.applyAll(logs[30:40], 10)
	unhideFile(t, table)
	fsm.restoreSnapshot(sink.ID())
	fsm.applyAll(logs[meta.Index:], 10)
	compareStates(t, fsm, leader)
}

// After a fault, Restore does not replace the state.
func TestRestore_AfterFault(t *testing.T) {
	logs := makeLog(t, 20)
	fsm := newTestFSM(t)
	fsm.applyAll(logs, 10)
	id := fsm.takeSnapshot(logs[19])
	fsm.Fail(errors.New("disk"))
	_, r, err := fsm.Snapshots().Open(id)
	assert.NoError(t, err)
	defer r.Close()
	assert.IsError(t, fsm.Restore(r), chaterr.ErrFault)
}

// The state of one cluster is not replaced with the state of another one.
func TestRestore_OtherCluster(t *testing.T) {
	fsm := newTestFSM(t)
	fsm.applyAll(makeLog(t, 10), 10)
	before := dumpState(t, fsm.FSM)

	other := &storedSnapshot{manifest: &fsmpb.Snapshot{ClusterId: "d", AppliedIndex: 100}}
	assert.IsError(t, fsm.replaceState(other, removeWhenUnused), chaterr.ErrOtherCluster)
	if !bytes.Equal(dumpState(t, fsm.FSM), before) {
		t.Error("the state has changed")
	}
}
