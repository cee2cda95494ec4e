package store

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"
	"github.com/cespare/xxhash/v2"
	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"example.com/chat/fsm/internal/diskfs"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/internal/state/fsmpb"
)

// newSender returns an FSM with one snapshot.
func newSender(t testing.TB) (fsm *testFSM, meta *raft.SnapshotMeta, stream []byte) {
	t.Helper()
	logs := makeLog(t, 40)
	fsm = newTestFSM(t)
	fsm.applyAll(logs, 10)
	meta, stream = fsm.readStream(fsm.takeSnapshot(logs[39]))
	return fsm, meta, stream
}

// checkRejected copies a stream to a sink as raft does, and checks that it
// fails with want and leaves no snapshot. Unlike raft, it does not check the
// number of bytes.
func (f *testFSM) checkRejected(what string, meta *raft.SnapshotMeta, stream []byte, want error) {
	f.t.Helper()
	sink := f.createSink(&raft.Log{Index: meta.Index, Term: meta.Term})
	err := copyToSink(sink, stream)
	if err != nil {
		if err := sink.Cancel(); err != nil {
			f.t.Errorf("%s: cancel: %v", what, err)
		}
	} else {
		err = sink.Close()
	}

	if !errors.Is(err, want) {
		f.t.Errorf("%s: got %v, want %v", what, err, want)
	}
	if got := listDir(f.t, f.dir, "snapshots"); len(got) > 0 {
		f.t.Fatalf("%s: remaining snapshots %v", what, got)
	}
	if list, err := f.Snapshots().List(); err != nil || len(list) > 0 {
		f.t.Fatalf("%s: snapshots %v, %v", what, list, err)
	}
}

// checkServing checks that an FSM returns views and applies entries.
func (f *testFSM) checkServing() {
	f.t.Helper()
	applied := f.Applied()
	f.applyAll(makeLog(f.t, setupEntries+int(applied)), 10)
	v, err := f.View()
	assert.NoError(f.t, err)
	if rooms, err := v.RoomsOf(actors[0].Account); err != nil || v.Applied() <= applied {
		f.t.Errorf("a view of entry %d after %d: %v, %v", v.Applied(), applied, rooms, err)
	}
	if err := v.Close(); err != nil {
		f.t.Error(err)
	}
}

// A stream that is corrupt anywhere is rejected, and the FSM continues with its
// old state.
func TestStream_Corrupt(t *testing.T) {
	_, meta, good := newSender(t)
	fsm := newTestFSM(t)
	fsm.applyAll(makeLog(t, 20), 10)
	head := len(streamMagic) + 4 + int(binary.BigEndian.Uint32(good[len(streamMagic):])) + sha256.Size
	r := randomized.Rand(t)
	places := heavy.Choose(20, 200)

	var flips []int
	for at := range head {
		flips = append(flips, at)
	}
	for range places {
		flips = append(flips, head+r.IntN(len(good)-head))
	}
	for _, at := range append(flips, len(good)-1) {
		bad := bytes.Clone(good)
		bit := r.IntN(8)
		bad[at] ^= 1 << bit
		fsm.checkRejected(fmt.Sprintf("bit %d of byte %d of %d", bit, at, len(good)), meta, bad, chaterr.ErrCorrupt)
	}

	cuts := []int{0, 1, len(streamMagic), len(streamMagic) + 4, head - 1, head, head + 1, len(good) - xxhash.New().Size(), len(good) - 1}
	for range places / 8 {
		cuts = append(cuts, r.IntN(len(good)))
	}
	for _, at := range cuts {
		fsm.checkRejected(fmt.Sprintf("cut at %d of %d", at, len(good)), meta, good[:at], chaterr.ErrCorrupt)
	}

	for _, more := range []int{1, 32, 100_000} {
		fsm.checkRejected(fmt.Sprintf("with %d bytes more", more), meta, append(bytes.Clone(good), make([]byte, more)...), chaterr.ErrCorrupt)
	}

	fsm.checkServing()
}

// A stream ends early, and raft cancels it. No files are left.
func TestStream_Cancelled(t *testing.T) {
	_, meta, good := newSender(t)
	fsm := newTestFSM(t)
	for _, n := range []int{0, 1, 500, len(good) / 2, len(good)} {
		sink := fsm.createSink(&raft.Log{Index: meta.Index, Term: meta.Term})
		if err := copyToSink(sink, good[:n]); (err == nil) != (n == len(good)) {
			t.Errorf("%d bytes of %d: %v", n, len(good), err)
		}
		assert.NoError(t, errors.Join(sink.Cancel(), sink.Cancel(), sink.Close()))
		if got := listDir(t, fsm.dir, "snapshots"); len(got) > 0 {
			t.Errorf("after %d bytes: remaining snapshots %v", n, got)
		}
	}
}

// A stream is rejected if its index or term is not the one that raft has named.
func TestStream_WrongEntry(t *testing.T) {
	_, meta, good := newSender(t)
	fsm := newTestFSM(t)
	for name, other := range map[string]raft.SnapshotMeta{
		"lower index": {Index: meta.Index - 1, Term: meta.Term},
		"later index": {Index: meta.Index + 1, Term: meta.Term},
		"other term":  {Index: meta.Index, Term: meta.Term + 1},
	} {
		fsm.checkRejected(name, &other, good, chaterr.ErrCorrupt)
	}
	fsm.installStream(meta, good)
}

// forgeStream returns a changed stream with correct checksums. from provides
// the files.
func forgeStream(t testing.TB, from *storedSnapshot, change func(m *fsmpb.Snapshot, files map[string][]byte)) []byte {
	t.Helper()
	m := proto.CloneOf(from.manifest)
	files := map[string][]byte{}
	for _, f := range m.Files {
		b, err := os.ReadFile(filepath.Join(from.stateDir(), f.Name))
		assert.NoError(t, err)
		files[f.Name] = b
	}

	change(m, files)
	data, err := proto.Marshal(m)
	assert.NoError(t, err)
	b := encodeManifestBytes(data)
	for _, f := range m.Files {
		h := newFileHash()
		_, _ = h.Write(files[f.Name]) // a hash never fails
		b = h.Sum(append(b, files[f.Name]...))
	}
	return b
}

// encodeManifestBytes does the same as encodeManifest, but accepts any bytes.
func encodeManifestBytes(data []byte) []byte {
	b := binary.BigEndian.AppendUint32([]byte(streamMagic), uint32(len(data)))
	sum := sha256.Sum256(data)
	return append(append(b, data...), sum[:]...)
}

// A stream with correct checksums is rejected if it contains file names that
// Pebble does not use, announces too many bytes, or has a state that does not
// match the manifest.
func TestStream_Forged(t *testing.T) {
	heavy.OrRace(t)
	from, meta, _ := newSender(t)
	snap, _ := from.snapshots.newest()
	type files = map[string][]byte
	rename := func(to string) func(*fsmpb.Snapshot, files) {
		return func(m *fsmpb.Snapshot, f files) {
			f[to] = f[m.Files[0].Name]
			m.Files[0].Name = to
		}
	}
	// find returns the first file whose name contains part.
	find := func(m *fsmpb.Snapshot, part string) *fsmpb.Snapshot_File {
		for _, f := range m.Files {
			if strings.Contains(f.Name, part) {
				return f
			}
		}
		t.Fatalf("no %s in %v", part, m.Files)
		return nil
	}

	type tc struct {
		change func(*fsmpb.Snapshot, files)
		want   error
	}
	tests := map[string]tc{
		"newer format": {func(m *fsmpb.Snapshot, _ files) { m.Format = streamFormat + 1 }, chaterr.ErrUpgradeNeeded},
		"no format":    {func(m *fsmpb.Snapshot, _ files) { m.Format = 0 }, chaterr.ErrUpgradeNeeded},
		"no files":     {func(m *fsmpb.Snapshot, _ files) { m.Files = nil }, chaterr.ErrCorrupt},
		"2^63 bytes": {func(m *fsmpb.Snapshot, f files) {
			m.Files[0].Size = 1 << 63
			f[m.Files[0].Name] = nil
		}, chaterr.ErrCorrupt},
		"sizes that overflow": {func(m *fsmpb.Snapshot, _ files) {
			for _, f := range m.Files {
				f.Size = 1 << 62
			}
		}, chaterr.ErrCorrupt},
		"later entry":     {func(m *fsmpb.Snapshot, _ files) { m.AppliedIndex++ }, chaterr.ErrCorrupt},
		"another cluster": {func(m *fsmpb.Snapshot, _ files) { m.ClusterId = "d" }, chaterr.ErrCorrupt},
		"corrupt MANIFEST": {func(m *fsmpb.Snapshot, f files) {
			f[find(m, "MANIFEST-0").Name][20] ^= 1
		}, chaterr.ErrCorrupt},
		"no marker of the current MANIFEST": {func(m *fsmpb.Snapshot, f files) {
			find(m, "marker.manifest").Name = "other"
			f["other"] = nil
		}, chaterr.ErrCorrupt},
	}
	for _, name := range []string{
		"../x", "/x", "x/y", "..", ".", "", ".x", `..\x`, `x\y`, "C:x", "x\x00", "x y", "é", strings.Repeat("x", 256),
	} {
		tests[fmt.Sprintf("file %.20q", name)] = tc{rename(name), chaterr.ErrCorrupt}
	}

	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			fsm := newTestFSM(t)
			fsm.checkRejected("forged", meta, forgeStream(t, snap, tt.change), tt.want)
			if got := listDir(t, fsm.dir); len(got) != 2 {
				t.Errorf("remaining files %v", got)
			}
		})
	}

	// A missing table and a repeated file name are errors too, but not always
	// ErrCorrupt.
	for name, change := range map[string]func(*fsmpb.Snapshot, files){
		"no table": func(m *fsmpb.Snapshot, f files) {
			table := find(m, ".sst")
			f["x"] = f[table.Name]
			table.Name = "x"
		},
		"name twice": func(m *fsmpb.Snapshot, _ files) { m.Files = append(m.Files, m.Files[0]) },
	} {
		fsm := newTestFSM(t)
		sink := fsm.createSink(&raft.Log{Index: meta.Index, Term: meta.Term})
		err := copyToSink(sink, forgeStream(t, snap, change))
		if err == nil {
			err = sink.Close()
		}
		cancelErr := sink.Cancel()
		if err == nil || cancelErr != nil || len(listDir(t, fsm.dir, "snapshots")) > 0 {
			t.Errorf("%s: got %v, remaining snapshots %v", name, err, listDir(t, fsm.dir, "snapshots"))
		}
	}

	fsm := newTestFSM(t)
	// without a change
	fsm.installStream(meta, forgeStream(t, snap, func(*fsmpb.Snapshot, files) {}))
	compareStates(t, fsm, from)
}

// A sink that has received neither a stream nor a checkpoint does not create a
// snapshot.
func TestStream_Empty(t *testing.T) {
	fsm := newTestFSM(t)
	fsm.checkRejected("nothing", &raft.SnapshotMeta{Index: 5, Term: 1}, nil, chaterr.ErrCorrupt)
}

// The announced size of a manifest does not allocate memory.
func TestManifest_Memory(t *testing.T) {
	b := binary.BigEndian.AppendUint32([]byte(streamMagic), maxManifestSize)

	// The statistics include other goroutines, so the smallest result counts.
	var allocated []uint64
	for range 20 {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := readManifest(bytes.NewReader(append(b, "few bytes"...)))
		runtime.ReadMemStats(&after)
		if !errors.Is(err, chaterr.ErrCorrupt) || !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Fatalf("got %v", err)
		}
		allocated = append(allocated, after.TotalAlloc-before.TotalAlloc)
	}
	if got := slices.Min(allocated); got > maxManifestSize/4 {
		t.Errorf("%d bytes were allocated", got)
	}

	b = binary.BigEndian.AppendUint32([]byte(streamMagic), maxManifestSize+1)
	if _, err := readManifest(bytes.NewReader(b)); !errors.Is(err, chaterr.ErrCorrupt) {
		t.Errorf("manifest above the limit: got %v", err)
	}
}

// A manifest that is too large to be read is not written.
func TestManifest_TooLarge(t *testing.T) {
	m := &fsmpb.Snapshot{Format: streamFormat, ClusterId: strings.Repeat("x", maxManifestSize), Files: []*fsmpb.Snapshot_File{{Name: "x"}}}
	if _, err := encodeManifest(m); err == nil {
		t.Error("encodeManifest succeeds")
	}
}

// FuzzManifest reads arbitrary manifests with correct checksums. None causes a
// panic, and all accepted ones are within the limits.
func FuzzManifest(f *testing.F) {
	good, err := proto.Marshal(&fsmpb.Snapshot{
		Format:             streamFormat,
		ClusterId:          "c",
		Index:              9,
		Term:               2,
		AppliedIndex:       10,
		ConfigurationIndex: 1,
		Configuration:      raft.EncodeConfiguration(servers),
		Files:              []*fsmpb.Snapshot_File{{Name: "000004.sst", Size: 1000}, {Name: "MANIFEST-000001", Size: 1}},
	})
	assert.NoError(f, err)
	f.Add(good)
	f.Add([]byte{})
	f.Add(bytes.Repeat([]byte{0x42, 0}, 100)) // files without names

	f.Fuzz(func(t *testing.T, text []byte) {
		m, err := readManifest(bytes.NewReader(encodeManifestBytes(text)))
		if err != nil {
			return
		}
		if size := streamSize(nil, m); size < 0 || size > maxStateSize+sha256.Size*int64(len(m.Files)) {
			t.Errorf("a stream of %d bytes", size)
		}
		for _, f := range m.Files {
			if filepath.Base(f.Name) != f.Name || f.Name == ".." || strings.ContainsAny(f.Name, "/\\:\x00") {
				t.Errorf("file %q", f.Name)
			}
		}
	})
}

// FuzzReceive reads arbitrary streams. None causes a panic or creates a file
// outside of the directory.
func FuzzReceive(f *testing.F) {
	text, err := proto.Marshal(&fsmpb.Snapshot{Format: streamFormat, Files: []*fsmpb.Snapshot_File{{Name: "x", Size: 4}}})
	assert.NoError(f, err)
	h := newFileHash()
	_, _ = h.Write([]byte("data")) // a hash never fails
	good := h.Sum(append(encodeManifestBytes(text), "data"...))
	f.Add(good)
	f.Add(good[:len(good)-1])
	f.Add([]byte(streamMagic))

	f.Fuzz(func(t *testing.T, stream []byte) {
		dir := filepath.Join(t.TempDir(), "in")
		assert.NoError(t, os.Mkdir(dir, 0o700))
		m, err := receiveStream(bytes.NewReader(stream), diskfs.FS{FS: diskfs.Disk}, dir)
		if err == nil && len(listDir(t, dir)) != len(m.Files) {
			t.Errorf("got files %v, want %v", listDir(t, dir), m.Files)
		}
		if got := listDir(t, dir, ".."); len(got) != 1 {
			t.Errorf("files outside of the directory: %v", got)
		}
	})
}
