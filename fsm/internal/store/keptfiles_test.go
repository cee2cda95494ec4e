package store

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/alecthomas/assert/v2"
	"github.com/hashicorp/raft"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/dev/heavy"
)

// readRest returns the stream of the newest snapshot for a receiver with a list
// of kept files.
func (f *testFSM) readRest(list []byte) (*raft.SnapshotMeta, []byte) {
	f.t.Helper()
	newest, _ := f.Snapshots().Newest()
	meta, r, err := f.Snapshots().Open(newest.ID)
	assert.NoError(f.t, err)
	meta.Size = r.(*snapshotReader).OmitFiles(list)
	stream, err := io.ReadAll(r)
	if err := errors.Join(err, r.Close()); err != nil || int64(len(stream)) != meta.Size {
		f.t.Fatalf("the stream has %d of %d bytes: %v", len(stream), meta.Size, err)
	}
	return meta, stream
}

// newInterruptedReceiver returns an FSM that has received all of a stream but
// its last byte.
func newInterruptedReceiver(t *testing.T, meta *raft.SnapshotMeta, stream []byte) *testFSM {
	t.Helper()
	receiver := newTestFSM(t)
	receiver.checkRejected("interrupted", meta, stream[:len(stream)-1], chaterr.ErrCorrupt)
	return receiver
}

func (f *testFSM) checkNothingKept() {
	f.t.Helper()
	if slices.Contains(listDir(f.t, f.dir), keptDirName) {
		f.t.Errorf("remaining files %s", f.Snapshots().KeptFiles())
	}
}

// The receiver gets the state of the sender, whatever it has kept.
func TestKeptFiles(t *testing.T) {
	heavy.OrRace(t)
	logs := makeLog(t, 60)
	newSenderAt := func(t *testing.T, entries int) *testFSM {
		f := newTestFSM(t)
		f.applyAll(logs[:entries], 10)
		f.takeSnapshot(logs[entries-1])
		return f
	}

	for name, tt := range map[string]struct {
		nextSender func(t *testing.T, first *testFSM) *testFSM
		omitsTable bool
	}{
		"the same snapshot": {func(_ *testing.T, f *testFSM) *testFSM { return f }, true},
		"a newer snapshot": {func(_ *testing.T, f *testFSM) *testFSM {
			f.applyAll(logs[40:], 10)
			f.takeSnapshot(logs[59])
			return f
		}, true},
		"other files with the same names": {func(t *testing.T, _ *testFSM) *testFSM { return newSenderAt(t, 60) }, false},
	} {
		t.Run(name, func(t *testing.T) {
			sender := newSenderAt(t, 40)
			meta, stream := sender.readRest(nil)
			receiver := newInterruptedReceiver(t, meta, stream)

			sender = tt.nextSender(t, sender)
			meta, stream = sender.readRest(receiver.Snapshots().KeptFiles())
			if got := bytes.Contains(stream, []byte(".sst@")); got != tt.omitsTable {
				t.Errorf("the stream omits a table: %v", got)
			}

			receiver.installStream(meta, stream)
			compareStates(t, receiver, sender)
			receiver.checkNothingKept()
		})
	}
}

// A kept file that is corrupt or deleted fails one transfer, and is then sent
// again.
func TestKeptFiles_Corrupt(t *testing.T) {
	for name, tt := range map[string]struct {
		corruption func(path string) error
		want       error
	}{
		"changed": {func(path string) error {
			data, err := os.ReadFile(path)
			data[10] ^= 1
			return errors.Join(err, os.WriteFile(path, data, 0o600))
		}, chaterr.ErrCorrupt},
		"deleted": {os.Remove, os.ErrNotExist},
	} {
		t.Run(name, func(t *testing.T) {
			sender, meta, stream := newSender(t)
			receiver := newInterruptedReceiver(t, meta, stream)
			meta, stream = sender.readRest(receiver.Snapshots().KeptFiles())

			assert.NoError(t, tt.corruption(findFile(t, filepath.Join(receiver.dir, keptDirName), "*.sst@*")))
			receiver.checkRejected(name, meta, stream, tt.want)

			receiver.installStream(sender.readRest(receiver.Snapshots().KeptFiles()))
			compareStates(t, receiver, sender)
		})
	}
}

// Files that no transfer needs any more are removed.
func TestKeptFiles_Removed(t *testing.T) {
	_, meta, stream := newSender(t)
	receiver := newInterruptedReceiver(t, meta, stream)
	kept := receiver.Snapshots().KeptFiles()

	makeDirWithFile(t, receiver.dir, keptDirName, "000001.sst@1-00")
	receiver.checkRejected("interrupted", meta, stream[:len(stream)-1], chaterr.ErrCorrupt)
	if got := receiver.Snapshots().KeptFiles(); !bytes.Equal(got, kept) {
		t.Errorf("kept %q, want only the files of the last stream: %q", got, kept)
	}

	logs := makeLog(t, 40)
	receiver.applyAll(logs[:20], 10)
	receiver.takeSnapshot(logs[19])
	if got := receiver.Snapshots().KeptFiles(); !bytes.Equal(got, kept) {
		t.Errorf("kept %q after a snapshot of an older state, want %q", got, kept)
	}

	receiver.applyAll(logs[20:], 10)
	receiver.takeSnapshot(logs[39])
	receiver.checkNothingKept()
}
