// Package memdisk provides an in-memory disk for tests of whole nodes. Synced
// data survives a simulated crash.
package memdisk

import (
	"encoding/binary"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"example.com/chat/internal/base/chaterr"
)

// Disk holds the files of one node, and raft's term and vote, which a real node
// stores in raft-boltdb. It is safe for concurrent use.
type Disk struct {
	// log replaces raft-boltdb. As in raft-boltdb, each change is durable
	// immediately.
	log *raft.InmemStore

	writeFault atomic.Pointer[func() error] // see SetWriteFault
	writeDelay atomic.Int64                 // see SetWriteDelay

	mu     sync.Mutex // guards the fields below
	files  vfs.FS     // a *vfs.MemFS, to which chat.Options must not lead; see chat.Node
	locked bool
}

// New returns an empty disk.
func New() *Disk { return &Disk{log: raft.NewInmemStore(), files: vfs.NewCrashableMem()} }

// Crash discards all file data that was not synced, as a power loss would.
// Later writes of a node that is still open are discarded, too, except for its
// term and vote.
func (d *Disk) Crash() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.files = d.files.(*vfs.MemFS).CrashClone(vfs.CrashCloneCfg{})
}

// SetWriteFault makes the next write of log entries call fault first, which may
// sleep or return an error. nil cancels a fault that has not occurred yet.
func (d *Disk) SetWriteFault(fault func() error) { d.writeFault.Store(&fault) }

// SetWriteDelay makes each later write of log entries take this long, as if the
// disk needed this time for a sync. A write of the term or the vote takes twice
// as long, as in raft-boltdb.
func (d *Disk) SetWriteDelay(delay time.Duration) { d.writeDelay.Store(int64(delay)) }

// AwaitSync waits for the delay of [Disk.SetWriteDelay].
func (d *Disk) AwaitSync() { time.Sleep(time.Duration(d.writeDelay.Load())) }

// BeforeWrite waits for a sync, and runs the fault of [Disk.SetWriteFault],
// once.
func (d *Disk) BeforeWrite() error {
	d.AwaitSync()
	if fault := d.writeFault.Swap(nil); fault != nil && *fault != nil {
		return (*fault)()
	}
	return nil
}

// Files returns the file system of the disk. [Disk.Crash] replaces the file
// system, so Files must be called again afterwards.
func (d *Disk) Files() vfs.FS {
	d.mu.Lock()
	defer d.mu.Unlock()
	return WithSlashes(d.files)
}

// Lock locks the disk and returns the store of raft's term and vote.
// [Log.Close] unlocks the disk. Lock fails with [chaterr.ErrDataDirInUse] if
// the disk is already locked.
func (d *Disk) Lock() (*Log, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.locked {
		return nil, fmt.Errorf("the in-memory disk: %w", chaterr.ErrDataDirInUse)
	}
	d.locked = true
	return &Log{InmemStore: d.log, disk: d}, nil
}

// Log stores raft's term and vote. Like raft-boltdb, it stores a number as a
// value of eight bytes.
type Log struct {
	*raft.InmemStore
	disk      *Disk
	closeOnce sync.Once
}

var _ raft.StableStore = (*Log)(nil)

// SetUint64 stores a number.
func (l *Log) SetUint64(key []byte, n uint64) error {
	return l.Set(key, binary.BigEndian.AppendUint64(nil, n))
}

// GetUint64 returns a stored number.
func (l *Log) GetUint64(key []byte) (uint64, error) {
	b, err := l.Get(key)
	if err != nil {
		return 0, err
	}
	if len(b) != 8 {
		return 0, fmt.Errorf("the value of %q is not a number: %w", key, chaterr.ErrCorrupt)
	}
	return binary.BigEndian.Uint64(b), nil
}

// Close unlocks the disk. Only the first call has an effect.
func (l *Log) Close() error {
	l.closeOnce.Do(func() {
		l.disk.mu.Lock()
		defer l.disk.mu.Unlock()
		l.disk.locked = false
	})
	return nil
}
