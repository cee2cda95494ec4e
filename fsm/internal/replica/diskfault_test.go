package replica

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"example.com/chat/fsm/internal/raftlog"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/internal/state"
)

// faultyDisk makes one call of a machine's file system fail. The kind of a call
// is its name and the type of its file.
type faultyDisk struct {
	mu       sync.Mutex     // guards the fields below
	calls    map[string]int // number of calls by kind
	kind     string         // of the call that will fail; empty if none will
	skip     int            // number of calls of that kind that succeed before
	err      error          // returned by the failing call
	path     string         // file of the call that has failed
	reported []error        // errors of the node or of its start since arm
}

var _ errorfs.Injector = (*faultyDisk)(nil)

func newFaultyDisk() *faultyDisk { return &faultyDisk{calls: map[string]int{}} }

// takeCounts returns the number of calls of each kind since the last call of
// takeCounts.
func (d *faultyDisk) takeCounts() map[string]int {
	d.mu.Lock()
	defer d.mu.Unlock()
	calls := d.calls
	d.calls = map[string]int{}
	return calls
}

func (d *faultyDisk) String() string { return "one call" }

var callNames = map[errorfs.OpKind]string{
	errorfs.OpCreate:          "create",
	errorfs.OpLink:            "link",
	errorfs.OpOpen:            "open",
	errorfs.OpOpenDir:         "open directory",
	errorfs.OpRemove:          "remove",
	errorfs.OpRemoveAll:       "remove all",
	errorfs.OpRename:          "rename",
	errorfs.OpReuseForWrite:   "reuse",
	errorfs.OpMkdirAll:        "make directory",
	errorfs.OpLock:            "lock",
	errorfs.OpList:            "list",
	errorfs.OpFilePreallocate: "preallocate",
	errorfs.OpStat:            "stat",
	errorfs.OpGetDiskUsage:    "disk usage",
	errorfs.OpFileRead:        "read",
	errorfs.OpFileReadAt:      "read at",
	errorfs.OpFileWrite:       "write",
	errorfs.OpFileWriteAt:     "write at",
	errorfs.OpFileStat:        "stat open file",
	errorfs.OpFileSync:        "sync",
	errorfs.OpFileSyncData:    "sync data",
	errorfs.OpFileSyncTo:      "sync to",
	errorfs.OpFileFlush:       "flush",
}

// reportedCalls matches the kinds of calls whose failure must stop the node or
// its start. After other failures, the node may continue: if it cannot link a
// file, it copies the file, and it takes another snapshot later.
var reportedCalls = regexp.MustCompile(`^(create|rename|reuse|make directory|write|sync|close written|set) `)

// retriedCalls matches the kinds of calls that a running node retries while its
// disk is full.
var retriedCalls = regexp.MustCompile(`^(create|rename|reuse|make directory|write) `)

var (
	snapshotNames = regexp.MustCompile(`snapshots/[-0-9a-f]+`)
	numbers       = regexp.MustCompile(`[0-9]+`)
)

// MaybeError is called before each call of the file system.
func (d *faultyDisk) MaybeError(op errorfs.Op) error {
	return d.beforeCall(callNames[op.Kind], op.Path)
}

func (d *faultyDisk) beforeCall(name, path string) error {
	fileType := strings.TrimPrefix(path, dataRoot)
	fileType = snapshotNames.ReplaceAllString(fileType, "snapshots/N")
	fileType = numbers.ReplaceAllString(fileType, "N")
	kind := name + " " + fileType

	d.mu.Lock()
	defer d.mu.Unlock()
	d.calls[kind]++
	if kind != d.kind {
		return nil
	}
	d.skip--
	if d.skip >= 0 {
		return nil
	}

	d.kind = ""
	d.path = path
	return d.err
}

// arm makes a call of a kind fail, after skip successful ones.
func (d *faultyDisk) arm(kind string, skip int, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.kind = kind
	d.skip = skip
	d.err = err
	d.path = ""
	d.reported = nil
}

// report records an error of the node or of its start.
func (d *faultyDisk) report(err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err != nil {
		d.reported = append(d.reported, err)
	}
}

// disarm returns the file of the call that has failed, if any, and the reported
// errors. No call fails afterwards.
func (d *faultyDisk) disarm() (path string, reported []error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.kind = ""
	return d.path, d.reported
}

// closeFaultFS makes Close fail, which errorfs cannot do.
type closeFaultFS struct {
	vfs.FS
	disk *faultyDisk
}

type closeFaultFile struct {
	vfs.File
	disk *faultyDisk
	path string
}

func (f closeFaultFile) Close() error {
	if err := f.File.Close(); err != nil {
		return err
	}
	return f.disk.beforeCall("close written", f.path)
}

func (c closeFaultFS) Create(name string, w vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := c.FS.Create(name, w)
	return closeFaultFile{f, c.disk, name}, err
}

func (c closeFaultFS) ReuseForWrite(from, to string, w vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := c.FS.ReuseForWrite(from, to, w)
	return closeFaultFile{f, c.disk, to}, err
}

// faultyLogStore makes calls of raft-boltdb fail, whose file is on the real
// disk.
type faultyLogStore struct {
	raftlog.Store
	fault *faultyDisk
}

func (l faultyLogStore) Set(k, v []byte) error {
	if err := l.fault.beforeCall("set "+string(k), boltFile); err != nil {
		return fmt.Errorf("%s: %w", boltFile, err)
	}
	return l.Store.Set(k, v)
}

// faultyCluster is a cluster of one machine with a faultyDisk.
type faultyCluster struct {
	*simulation
	machine *machine
	tasks   chan func() // see runTask
	done    chan struct{}
	load    *clientLoad
	rng     *rand.Rand
	sent    int
}

// startFaultyCluster starts a new machine and waits until it is the leader.
func startFaultyCluster(t *testing.T, d *faultyDisk) *faultyCluster {
	s := prepareSimulation(t, 1, 1, bugs{})
	s.compareEvery = 24 * time.Hour
	c := &faultyCluster{
		simulation: s,
		machine:    s.machines[0],
		tasks:      make(chan func()),
		done:       make(chan struct{}),
		rng:        rand.New(rand.NewPCG(1, 7)),
	}
	c.machine.faultyDisk = d

	go c.taskLoop()
	must.Eventually(t, "there is a leader", func() bool { return s.leader() != nil })
	return c
}

// taskLoop runs tasks until there are no more. It starts the machine, and again
// after its node has failed.
func (c *faultyCluster) taskLoop() {
	defer close(c.done)
	d := c.machine.faultyDisk
	rejected := 0
	for {
		n := c.machine.node()
		if n == nil {
			err := c.machine.tryStart()
			if err == nil {
				err = c.machine.startErr
			}
			d.report(err)

			rejected++
			if err == nil {
				rejected = 0
			} else if rejected > 1 { // only one call fails
				path, reported := d.disarm()
				panic(fmt.Sprintf("the node does not start after a failed call on %s: %v", path, reported))
			}
			continue
		}

		select {
		case <-n.replica.Done():
			d.report(n.replica.Err())
			c.machine.crash()
		case task, ok := <-c.tasks:
			if !ok {
				return
			}
			task()
			d.report(n.replica.Err())
		}
	}
}

// runTask runs f in taskLoop and waits for it.
func (c *faultyCluster) runTask(f func()) {
	finished := make(chan struct{})
	c.tasks <- func() {
		f()
		close(finished)
	}
	<-finished
}

// useDisk does everything that uses the disk: the node writes messages, begins
// a new log file, takes a snapshot, shortens the log, stops and starts.
func (c *faultyCluster) useDisk() {
	if c.load == nil {
		c.load = startLoad(c.simulation, 0)
	}
	c.send(3)
	c.runTask(func() { _ = c.machine.node().dir.Log().Flush() })
	c.send(1)
	// while messages are written
	c.runTask(func() { c.machine.node().replica.raft.Load().Snapshot() })
	c.send(3)
	c.runTask(c.machine.stop)
	c.send(1)
	c.load.checkRead(c.machine.node())
}

func (c *faultyCluster) send(n int) {
	for range n {
		c.sent++
		text := fmt.Sprint("message ", c.sent)
		result := c.load.propose(c.rng, newOperationID(c.rng), &state.SendMessage{Target: state.ToRoom(c.load.room), Text: text})
		c.load.recordAcknowledged(text, result.Seq)
	}
}

// stop checks that the node has everything that was acknowledged, and stops it.
func (c *faultyCluster) stop() {
	close(c.tasks)
	<-c.done
	if c.load != nil {
		c.load.stopAndCheck()
	}
	c.machine.stop()
	time.Sleep(time.Minute) // timers of the stopped node expire
	for _, f := range c.violations {
		c.t.Error(f)
	}
}

// checkReported checks that the node has reported the failed call with its
// file. It returns false if no call has failed.
func (d *faultyDisk) checkReported(t *testing.T, kind string) bool {
	synctest.Wait()
	path, reported := d.disarm()
	if path == "" || !reportedCalls.MatchString(kind) {
		return path != ""
	}

	if strings.HasPrefix(kind, "reuse") {
		path = filepath.Dir(path) // the file has its new name
	}
	if err := errors.Join(reported...); err == nil || !strings.Contains(err.Error(), path) || errors.Is(err, chaterr.ErrCorrupt) {
		t.Errorf("%s: reported %v", kind, err)
	}
	return true
}

// TestDiskFault makes a call of each kind fail, one at a time, while a node is
// created, works, stops and starts. The node or its start must name the file,
// and the node must start again with everything that it has acknowledged.
func TestDiskFault(t *testing.T) {
	heavy.OrRace(t)
	randomized.Run(t, randomized.Seeds{Count: 1}, failDiskCalls)
}

func failDiskCalls(t *testing.T, seed uint64) {
	var first, later map[string]int // number of calls of each kind
	synctest.Test(t, func(t *testing.T) {
		d := newFaultyDisk()
		c := startFaultyCluster(t, d)
		first = d.takeCounts()
		c.useDisk()
		d.takeCounts()
		c.useDisk()
		later = d.takeCounts()
		c.stop()
	})

	r := rand.New(rand.NewPCG(seed, 8))
	failed := 0
	arm := func(d *faultyDisk, kind string, calls int) {
		skip := r.IntN(calls)
		err := []error{syscall.ENOSPC, syscall.EIO}[r.IntN(2)]
		if retriedCalls.MatchString(kind) {
			err = syscall.EIO
		}
		d.arm(kind, skip, err)
	}

	for _, kind := range slices.Sorted(maps.Keys(first)) {
		synctest.Test(t, func(t *testing.T) {
			d := newFaultyDisk()
			arm(d, kind, first[kind])
			c := startFaultyCluster(t, d)
			if d.checkReported(t, kind) {
				failed++
			}
			c.stop()
		})
	}

	synctest.Test(t, func(t *testing.T) {
		d := newFaultyDisk()
		c := startFaultyCluster(t, d)
		c.useDisk()
		for _, kind := range slices.Sorted(maps.Keys(later)) {
			arm(d, kind, later[kind])
			c.useDisk()
			if d.checkReported(t, kind) {
				failed++
			}
		}
		c.stop()
	})

	// The calls differ a little from run to run.
	if all := len(first) + len(later); randomized.IsFixed() && failed < all*9/10 {
		t.Errorf("only %d of %d calls have failed", failed, all)
	}
}
