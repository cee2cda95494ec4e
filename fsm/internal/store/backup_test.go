package store

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"example.com/chat/fsm/internal/diskfs"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/memdisk"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/state"
)

// newBackup returns an FSM with the golden log and some records that
// fill a chunk each, and its backup.
func newBackup(t *testing.T, largeRecords int) (*testFSM, []byte) {
	t.Helper()
	fsm := newTestFSM(t)
	logs := readGolden(t, state.CurrentLevel).logs
	fsm.applyAll(logs, 100)
	for i := range largeRecords {
		fsm.setRecord(fmt.Appendf(nil, "~%d", i), bytes.Repeat([]byte(rand.Text()), chunkSize/20))
	}

	fsm.takeSnapshot(logs[len(logs)-1])
	var backup bytes.Buffer
	assert.NoError(t, fsm.WriteBackup(&backup))
	if names := listDir(t, fsm.dir, "snapshots"); len(names) != 1 {
		t.Errorf("the backup has left the directories %q", names)
	}
	return fsm, backup.Bytes()
}

func importBackup(t *testing.T, backup []byte) *testFSM {
	t.Helper()
	fsm := newTestFSM(t)
	assert.NoError(t, errors.Join(fsm.Snapshots().Import(bytes.NewReader(backup)), fsm.InstallNewestSnapshot()))
	return fsm
}

// omitHashes gives all records the values that they have in a backup.
func (f *testFSM) omitHashes() {
	it, err := f.store.db.NewIter(nil)
	assert.NoError(f.t, err)
	defer it.Close()
	for ok := it.First(); ok; ok = it.Next() {
		value, err := state.BackupValue(it.Key(), it.Value())
		assert.NoError(f.t, err)
		f.setRecord(it.Key(), value)
	}
}

// A copy has all hashes, because its receiver must get the same results as the
// other nodes.
func TestWriteCopy(t *testing.T) {
	original, _ := newBackup(t, 0)
	var records bytes.Buffer
	assert.NoError(t, original.WriteCopy(&records))
	compareStates(t, importBackup(t, records.Bytes()), original)
}

// Two clusters that differ only in a text that was deleted, or replaced by an
// edit, have the same backup. So nothing in a backup confirms a guess.
func TestBackup_ConfirmsNoGuess(t *testing.T) {
	backupAfter := func(text string) []byte {
		fsm := newTestFSM(t)
		var last *raft.Log
		apply := func(a state.Actor, payload proto.Message) *state.Result {
			index := fsm.Applied() + 1
			id := append(binary.BigEndian.AppendUint64(nil, uint64(logStart)<<16), 0, 0, 0, 0, 0, 0, 0, byte(index))
			last = newEntry(t, index, logStart, newCommand(t, a, id, payload))
			results, err := Results(fsm.Apply(last))
			if err != nil || state.Err(results[0]) != nil {
				t.Fatalf("%T: got %v, %v", payload, results, err)
			}
			return results[0]
		}

		apply(state.Actor{}, &state.FormCluster{ClusterId: "cluster"})
		alice := state.Actor{Account: apply(state.Actor{}, &state.RegisterAccount{Name: "alice", PasswordHash: "h"}).Account}
		login := &state.CreateSession{Account: alice.Account, TokenHash: make([]byte, 32), PasswordVersion: 1}
		alice.Session = apply(state.Actor{}, login).Session

		room := apply(alice, &state.CreateRoom{Name: "room", Topic: text}).Room
		apply(alice, &state.SendMessage{Target: state.ToRoom(room), Text: text})
		apply(alice, &state.SendMessage{Target: state.ToRoom(room), Text: text})
		apply(alice, &state.React{Room: room, Seq: 2, Key: text})
		apply(alice, &state.UpdateMessage{Room: room, Seq: 1, Text: text + "!"})
		apply(state.Actor{}, &state.RecordStateHash{})

		apply(alice, &state.DeleteMessages{Room: room, Seqs: []uint64{1}})
		apply(alice, &state.UpdateMessage{Room: room, Seq: 2, Text: "edited"})
		apply(alice, &state.React{Room: room, Seq: 2, Key: text, Remove: true, Everybody: true})
		apply(alice, &state.UpdateRoom{Room: room, Topic: new("")})

		fsm.takeSnapshot(last)
		var backup bytes.Buffer
		assert.NoError(t, fsm.WriteBackup(&backup))
		return backup.Bytes()
	}

	if !bytes.Equal(backupAfter("735194"), backupAfter("000000")) {
		t.Error("the backups differ")
	}
}

// A backup has records instead of files. It becomes a snapshot that raft can
// send.
func TestBackup(t *testing.T) {
	original, backup := newBackup(t, 3)
	if m, err := readManifest(bytes.NewReader(backup)); err != nil || !m.Backup || len(m.Files) > 0 {
		t.Errorf("got the manifest %v, %v", m, err)
	}

	restored := importBackup(t, backup)
	follower := newTestFSM(t)
	newest, _ := restored.Snapshots().Newest()
	follower.installStream(restored.readStream(newest.ID))
	original.omitHashes()
	compareStates(t, restored, original)
	compareStates(t, follower, original)
}

func TestBackup_Corrupt(t *testing.T) {
	_, backup := newBackup(t, 2)
	const lastChunkSize = 4 + 1 + 8
	for at := len(backup) - 1; at >= 0; at-- {
		if at < len(backup)-lastChunkSize && at%(len(backup)/10) != 0 {
			continue
		}
		flipped := slices.Clone(backup)
		flipped[at] ^= 1
		for _, corrupt := range [][]byte{flipped, backup[:at]} {
			if _, err := receiveStream(bytes.NewReader(corrupt), diskfs.FS{FS: memdisk.New().Files()}, "state"); !errors.Is(err, chaterr.ErrCorrupt) {
				t.Errorf("corruption at %d of %d bytes: got %v", at, len(corrupt), err)
			}
		}
	}
}

// Pebble does not report failed writes (see diskfs.OpenPebble), but an
// incomplete state must not count as restored.
func TestBackup_ReceiverDiskFails(t *testing.T) {
	heavy.OrRace(t)
	_, backup := newBackup(t, 200) // more than the memtables hold
	disk := errorfs.Wrap(memdisk.New().Files(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileWrite && isTable(op.Path) {
			return errorfs.ErrInjected
		}
		return nil
	}))
	if _, err := receiveStream(bytes.NewReader(backup), diskfs.FS{FS: disk}, "state"); !errors.Is(err, errorfs.ErrInjected) {
		t.Errorf("got %v, want the error of the disk", err)
	}
}

// A backup has the rate limit of snapshots, because its node has other work.
func TestBackup_RateLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fsm, backup := newBackup(t, 2)
		fsm.snapshots.rate = float64(len(backup)) / 10
		start := time.Now()
		if err := fsm.WriteBackup(io.Discard); err != nil || time.Since(start) < 5*time.Second {
			t.Errorf("got %v after %v, want about 10 s", err, time.Since(start))
		}
	})
}
