package datadir

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/alecthomas/assert/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"example.com/chat/fsm/internal/diskfs"
	"example.com/chat/fsm/internal/raftlog"
	"example.com/chat/fsm/internal/store"
	"example.com/chat/internal/base/memdisk"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/internal/state"
)

func openStore(d *Dir, dir string) *store.FSM {
	return must.Get(store.Open(store.Options{
		Dir:     dir,
		FS:      d.FS(),
		Logger:  zap.NewNop(),
		Publish: func([]state.Event) {},
		Skipped: func() {},
		Fault:   func(error) {},
	}))
}

// prepareRestore puts the snapshot of a new cluster into the restore directory.
func prepareRestore(d *Dir) nodeinfo.Cluster {
	f := openStore(d, must.Get(d.NewRestoreDir()))
	command := must.Get(state.NewCommand(state.Actor{}, nil, &state.FormCluster{ClusterId: "old"}))
	f.Apply(&raft.Log{Index: 7, Term: 2, Data: must.Get(state.EncodeEntry(1, []*state.Command{command}))})

	c := nodeinfo.Cluster{ID: nodeinfo.NewRestoredID("old"), Servers: []nodeinfo.Info{{ID: "a", ServerID: d.ServerID()}}}
	must.Do(f.ResetForNewCluster(state.NewCluster{ID: c.ID}, raft.Configuration{}, 7, 2))
	must.Do(f.Close())
	return c
}

// TestAdoptRestored_PowerLoss cuts the power before each write of a restore,
// and keeps a random part of the data that was not synced. The directory must
// then have no cluster and no state, or the new cluster and its whole state.
func TestAdoptRestored_PowerLoss(t *testing.T) {
	heavy.Only(t)
	randomized.Run(t, randomized.Seeds{Count: 1}, cutPowerDuringRestore)
}

func cutPowerDuringRestore(t *testing.T, seed uint64) {
	rng := rand.New(rand.NewPCG(seed, 0))

	mem := vfs.NewCrashableMem()
	disk := memdisk.New()
	open := func(on vfs.FS) *Dir {
		return must.Get(OpenAt(raftlog.Location{Memory: disk, FS: diskfs.FS{FS: memdisk.WithSlashes(on)}, Path: "data"}, "a"))
	}
	must.Do(diskfs.FS{FS: mem}.MakeDir("data"))
	must.Do(open(mem).Close())

	var mu sync.Mutex
	var crashes []*vfs.MemFS
	percents := []int{50}
	d := open(errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
		mu.Lock()
		defer mu.Unlock()
		for _, percent := range percents {
			if op.Kind.ReadOrWrite() == errorfs.OpIsWrite {
				crashes = append(crashes, mem.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: percent, RNG: rng}))
			}
		}
		return nil
	})))

	c := prepareRestore(d)
	mu.Lock()
	percents = []int{0, 50, 50, 100}
	mu.Unlock()
	must.Do(d.AdoptRestored(c))
	crashes = append(crashes, mem.CrashClone(vfs.CrashCloneCfg{}))
	must.Do(d.Close())

	outcomes := map[string]int{}
	for i, crashed := range crashes {
		d := open(crashed)
		f := openStore(d, d.StateDir())
		_, hasSnapshot := f.Snapshots().Newest()
		_, err := memdisk.WithSlashes(crashed).Stat(d.restoreDir())
		id := d.Cluster().ID
		if f.ClusterID() != id || hasSnapshot != (id != "") || err == nil {
			t.Errorf("crash %d: the directory has cluster %q, the state %q; snapshot: %t; restore directory: %v",
				i, id, f.ClusterID(), hasSnapshot, err)
		}
		outcomes[id]++
		must.Do(f.Close())
		must.Do(d.Close())
	}
	assert.True(t, outcomes[""] > 10 && outcomes[c.ID] > 10, "outcomes: %v", outcomes)
}

// TestOpen_DiscardsLostRestore: a node that has lost the race for the bucket,
// and has joined the winner, must not install its own state after a restart.
func TestOpen_DiscardsLostRestore(t *testing.T) {
	disk := memdisk.New()
	d := must.Get(OpenMemory(disk, "a"))
	prepareRestore(d)
	must.Do(d.Adopt(nodeinfo.Cluster{ID: nodeinfo.NewRestoredID("old")}))
	must.Do(d.Close())

	d = must.Get(OpenMemory(disk, "a"))
	f := openStore(d, d.StateDir())
	assert.Equal(t, "", f.ClusterID())
	must.Do(f.Close())
	must.Do(d.Close())
}

func TestIsUnused(t *testing.T) {
	heavy.Only(t)
	for name, use := range map[string]func(*Dir) error{
		"":           func(d *Dir) error { return d.Promise("1") },
		"a cluster":  func(d *Dir) error { return d.Adopt(nodeinfo.Cluster{ID: "c"}) },
		"a log":      func(d *Dir) error { return d.Log().StoreLog(&raft.Log{Index: 1, Term: 1}) },
		"other file": func(d *Dir) error { return os.WriteFile(filepath.Join(d.Path(), "notes"), nil, 0o600) },
	} {
		d := must.Get(Open(t.TempDir(), "a"))
		must.Do(use(d))
		assert.False(t, IsUnused(d.Path()), "while the node runs")
		must.Do(d.Close())
		assert.Equal(t, name == "", IsUnused(d.Path()), "with %q", name)
	}
}
