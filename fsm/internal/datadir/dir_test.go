package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/alecthomas/assert/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"example.com/chat/fsm/internal/diskfs"
	"example.com/chat/fsm/internal/raftlog"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/memdisk"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/peer/nodeinfo"
)

// TestOpenMemory crashes a node with a disk in memory. The disk must keep the
// identity, the term and the log entries, and must not be opened twice or by
// another node.
func TestOpenMemory(t *testing.T) {
	disk := memdisk.New()
	d, err := OpenMemory(disk, "a")
	assert.NoError(t, err)
	serverID := d.ServerID()
	if _, err := OpenMemory(disk, "a"); !errors.Is(err, chaterr.ErrDataDirInUse) {
		t.Errorf("while the directory is open: %v", err)
	}
	if _, err := OpenMemory(disk, "b"); !errors.Is(err, chaterr.ErrOtherNode) {
		t.Errorf("with another node ID: %v", err)
	}

	entry := raft.Log{Index: 1, Term: 7, Data: []byte("x")}
	snapshots := filepath.Join(d.StateDir(), "snapshots")
	assert.NoError(t, disk.Files().MkdirAll(snapshots, 0o700))
	assert.NoError(t, d.SyncStateDir())
	assert.NoError(t, raftlog.SetTerm(d.log, 7))
	assert.NoError(t, d.log.StoreLog(&entry))
	assert.NoError(t, d.Close())

	disk.Crash()
	if _, err := disk.Files().Stat(snapshots); err != nil {
		t.Errorf("after SyncStateDir: %v", err)
	}

	if d, err = OpenMemory(disk, "a"); err != nil {
		t.Fatal(err)
	}
	term, err := raftlog.Term(d.log)
	assert.NoError(t, err)
	var got raft.Log
	assert.NoError(t, d.log.GetLog(1, &got))
	assert.NoError(t, d.Close())
	if d.ServerID() != serverID || term != 7 || string(got.Data) != "x" {
		t.Errorf("server ID %q, want %q; term %d; entry %q", d.ServerID(), serverID, term, got.Data)
	}
}

// TestOpen_Rejects opens directories of another node, with corruption, and of a
// newer version. Open must fail and must not change node.json.
func TestOpen_Rejects(t *testing.T) {
	for name, tt := range map[string]struct {
		prepare func(t *testing.T, path string)
		nodeID  string
		want    error
	}{
		"another node": {func(*testing.T, string) {}, "b", chaterr.ErrOtherNode},
		"a flipped bit": {func(t *testing.T, path string) {
			name := filepath.Join(path, identityFile)
			b, err := os.ReadFile(name)
			assert.NoError(t, err)
			b[10] ^= 1
			assert.NoError(t, os.WriteFile(name, b, 0o600))
		}, "a", chaterr.ErrCorrupt},
		"a newer format": {replaceIdentity(`{"format":2,"node_id":"a","serverID":"x"}`), "a", chaterr.ErrUpgradeNeeded},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "data", "a")
			d, err := Open(path, "a")
			assert.NoError(t, err)
			assert.NoError(t, d.Close())
			tt.prepare(t, path)
			before, err := os.ReadFile(filepath.Join(path, identityFile))
			assert.NoError(t, err)

			if _, err := Open(path, tt.nodeID); !errors.Is(err, tt.want) {
				t.Errorf("got %v, want %v", err, tt.want)
			}
			after, err := os.ReadFile(filepath.Join(path, identityFile))
			if err != nil || string(after) != string(before) {
				t.Errorf("node.json was changed to %q, %v", after, err)
			}
		})
	}
}

// replaceIdentity returns a function that replaces node.json in a data
// directory.
func replaceIdentity(text string) func(*testing.T, string) {
	return func(t *testing.T, path string) {
		t.Helper()
		assert.NoError(t, os.WriteFile(filepath.Join(path, identityFile), []byte(text+"\n"+checksum(text)+"\n"), 0o600))
	}
}

// newEntries returns the log entries 1 to n.
func newEntries(n uint64) (entries []*raft.Log) {
	for i := range n {
		entries = append(entries, &raft.Log{Index: i + 1, Term: 1, Type: raft.LogCommand, Data: []byte("x")})
	}
	return entries
}

// TestOpen_MissingFiles opens a directory after files were lost. Open must fail
// if the log has entries or has lost them, and must create the directory again
// if nothing is left of it, as after a power loss.
func TestOpen_MissingFiles(t *testing.T) {
	for name, tt := range map[string]struct {
		missing []string
		want    error
	}{
		"node.json":             {[]string{identityFile}, chaterr.ErrCorrupt},
		"node.json and entries": {[]string{identityFile, "raft.db", "log"}, chaterr.ErrCorrupt},
		"all files":             {[]string{identityFile, "raft.db", "log", "raft.head"}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "data")
			d, err := Open(path, "a")
			assert.NoError(t, err)
			assert.NoError(t, errors.Join(d.log.StoreLogs(newEntries(500)), d.Close()))
			for _, name := range tt.missing {
				assert.NoError(t, os.RemoveAll(filepath.Join(path, name)))
			}

			if d, err = Open(path, "a"); !errors.Is(err, tt.want) {
				t.Errorf("got %v, want %v", err, tt.want)
			}
			if err == nil {
				assert.NoError(t, d.Close())
			}
		})
	}
}

// TestOpen_LittleSpace creates a directory with too little free space. Open
// must fail without creating files, and must say how much space is missing.
func TestOpen_LittleSpace(t *testing.T) {
	on := vfs.NewMem()
	at := raftlog.Location{Memory: memdisk.New(), FS: diskfs.FS{FS: memdisk.WithSlashes(on)}, Path: "/data"}
	assert.NoError(t, at.FS.MakeDir(at.Path))

	on.TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: minFreeSpace - 1, TotalBytes: 1 << 30})
	_, err := OpenAt(at, "a")
	if !errors.Is(err, syscall.ENOSPC) || !strings.Contains(err.Error(), "/data has 16777215 bytes of free space and needs 16777216") {
		t.Errorf("got %v", err)
	}
	if names, err := on.List(at.Path); len(names) > 0 || err != nil {
		t.Errorf("the directory contains %v, %v", names, err)
	}

	on.TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: minFreeSpace, TotalBytes: 1 << 30})
	d, err := OpenAt(at, "a")
	assert.NoError(t, err)
	assert.NoError(t, d.Close())
}

// TestOpen_Locked opens a directory a second time, before and after Close.
func TestOpen_Locked(t *testing.T) {
	heavy.Only(t)
	path := t.TempDir()
	d, err := Open(path, "a")
	assert.NoError(t, err)
	if _, err := Open(path, "a"); !errors.Is(err, chaterr.ErrDataDirInUse) {
		t.Errorf("Open: %v", err)
	}

	assert.NoError(t, d.Close())
	if d, err = Open(path, "a"); err != nil {
		t.Fatal(err)
	}
	assert.NoError(t, d.Close())
}

// TestOpen_Private checks that only the owner has access to a new directory,
// and that Open rejects a directory with access for other users, and a file.
func TestOpen_Private(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no Unix file modes")
	}

	path := filepath.Join(t.TempDir(), "data")
	d, err := Open(path, "a")
	assert.NoError(t, err)
	assert.NoError(t, d.Close())

	err = filepath.WalkDir(path, func(name string, e os.DirEntry, err error) error {
		if err != nil || !e.IsDir() { // the mode of the directory protects its files
			return err
		}
		info, err := os.Stat(name)
		if err == nil && info.Mode().Perm()&0o077 != 0 {
			t.Errorf("%s has mode %v", name, info.Mode())
		}
		return err
	})
	assert.NoError(t, err)

	assert.NoError(t, os.Chmod(path, 0o755))
	if _, err := Open(path, "a"); err == nil {
		t.Error("Open accepted a directory that other users can read")
	}

	file := filepath.Join(t.TempDir(), "file")
	assert.NoError(t, os.WriteFile(file, nil, 0o600))
	if _, err := Open(file, "a"); err == nil {
		t.Error("Open accepted a file")
	}
}

// TestDataDir_FSGroup gives the group access to all files of a data directory,
// as Kubernetes does at the start of a pod with fsGroup. Open must restore the
// mode of the directory, but leave a directory with other files alone.
func TestDataDir_FSGroup(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no Unix file modes")
	}

	volume := t.TempDir()
	path := filepath.Join(volume, "chat")
	for _, first := range []bool{true, false, false} {
		d, err := Open(path, "a")
		assert.NoError(t, err)
		if info, err := os.Stat(path); err != nil || info.Mode() != fs.ModeDir|0o700 {
			t.Errorf("mode %v, %v", info.Mode(), err)
		}
		assert.NoError(t, d.Close())

		err = filepath.WalkDir(volume, func(name string, e fs.DirEntry, err error) error {
			if err != nil || !e.IsDir() {
				return errors.Join(err, os.Chmod(name, 0o660))
			}
			return os.Chmod(name, fs.ModeSetgid|0o770)
		})
		if first {
			// as after a crash while Open creates the directory
			err = errors.Join(err, os.Remove(filepath.Join(path, identityFile)))
		}
		assert.NoError(t, err)
	}

	if _, err := Open(volume, "a"); err == nil || !strings.Contains(err.Error(), "contains a node's data") {
		t.Errorf("the root of the volume: %v", err)
	}
	if info, err := os.Stat(volume); err != nil || info.Mode().Perm() != 0o770 {
		t.Errorf("the root of the volume has mode %v, %v", info.Mode(), err)
	}
}

// TestDir_Durable closes and opens a directory. It must keep its serverID, the
// promise and the cluster, and another directory must have another serverID.
func TestDir_Durable(t *testing.T) {
	path := t.TempDir()
	d, err := Open(path, "a")
	assert.NoError(t, err)
	serverID := d.ServerID()
	c := nodeinfo.Cluster{
		ID: "c",
		Servers: []nodeinfo.Info{
			{ID: "a", Address: "x:1", ServerID: serverID},
			{ID: "b", Address: "y:1", ServerID: "i"},
		},
	}
	assert.NoError(t, d.Promise("7.a"))
	assert.NoError(t, d.Adopt(c))
	assert.NoError(t, d.Close())

	if d, err = Open(path, "a"); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = d.Close() }()
	got := d.Cluster()
	hasCluster := got.ID == "c" && len(got.Servers) == 2 && got.Servers[1].Address == "y:1"
	if d.ServerID() != serverID || d.Promised() != "7.a" || !hasCluster {
		t.Errorf("got %q, %q, %+v", d.ServerID(), d.Promised(), got)
	}

	other, err := Open(t.TempDir(), "a")
	assert.NoError(t, err)
	defer func() { _ = other.Close() }()
	if other.ServerID() == serverID {
		t.Error("two directories have the same serverID")
	}
}

// concurrentStart is a file system on which another process uses the directory
// while this one reads the free space.
type concurrentStart struct {
	vfs.FS
	run func()
}

func (s *concurrentStart) GetDiskUsage(path string) (vfs.DiskUsage, error) {
	if run := s.run; run != nil {
		s.run = nil
		run()
	}
	return s.FS.GetDiskUsage(path)
}

// TestOpen_ConcurrentStart opens a new directory that another process creates
// at the same time, and closes again. The promise of that process must not be
// lost.
func TestOpen_ConcurrentStart(t *testing.T) {
	path := t.TempDir()
	at := DiskLocation(path)
	otherProcess := func() {
		d, err := OpenAt(DiskLocation(path), "a")
		assert.NoError(t, err)
		assert.NoError(t, errors.Join(d.Promise("attempt"), d.Close()))
	}
	at.FS.FS = &concurrentStart{FS: at.FS.FS, run: otherProcess}

	d, err := OpenAt(at, "a")
	assert.NoError(t, err)
	if got := d.Promised(); got != "attempt" {
		t.Errorf("the promise is %q", got)
	}
	assert.NoError(t, d.Close())
}

// TestAdviseDir_KeepsData: a node that follows the advice for a directory that
// it cannot make private must not start without its data.
func TestAdviseDir_KeepsData(t *testing.T) {
	volume := t.TempDir()
	path := filepath.Join(volume, "chat")
	d, err := Open(path, "a")
	assert.NoError(t, err)
	assert.NoError(t, errors.Join(d.Close(), os.Chmod(volume, 0o755)))

	assert.Contains(t, adviseDir(path, nil, true), "chown -R")
	if runtime.GOOS != "windows" { // only its mode makes Open reject the volume
		_, err = Open(volume, "a")
		assert.Contains(t, fmt.Sprint(err), path+" contains a node's data")
	}
}

// TestProbe: a probe removes its file, also the one that a crash has left, and
// does not touch a directory that is closed.
func TestProbe(t *testing.T) {
	path := t.TempDir()
	probe := filepath.Join(path, probeFile)
	d, err := Open(path, "a")
	assert.NoError(t, err)

	assert.NoError(t, os.WriteFile(probe, nil, 0o600))
	d.Probe()
	_, err = os.Stat(probe)
	assert.IsError(t, err, fs.ErrNotExist)

	assert.NoError(t, d.Close())
	assert.NoError(t, os.WriteFile(probe, nil, 0o600))
	d.Probe()
	_, err = os.Stat(probe)
	assert.NoError(t, err)
	assert.True(t, IsUnused(path))
}
