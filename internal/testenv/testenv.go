// Package testenv lets tests replace the parts of a machine that make them slow
// or that they cannot control: the disk, the wall clock, the cost of password
// hashes, the size of the log, and the feature level of the binary.
//
// Options for these parts would be of no use to host programs, and dangerous in
// production. So a test registers its disk and its clock here, under the data
// directory of a node, and the node looks them up when it is created. Outside
// of tests nothing is registered, and nodes use the parts of their machine.
package testenv

import (
	"sync"
	"time"

	"example.com/chat/internal/auth"
	"example.com/chat/internal/base/memdisk"
)

var (
	disks      sync.Map // *memdisk.Disk by data directory
	wallClocks sync.Map // func() time.Time by data directory
	levels     sync.Map // uint32 by data directory
	logBytes   sync.Map // uint64 by data directory
)

// MountDisk creates an empty disk in memory. A node with this data directory
// then uses the disk instead of files. The new disk replaces an earlier disk
// for the same directory.
func MountDisk(dataDir string) *memdisk.Disk {
	disk := memdisk.New()
	disks.Store(dataDir, disk)
	return disk
}

// UnmountDisk forgets the disk of a data directory. A node that uses the disk
// continues to do so.
func UnmountDisk(dataDir string) { disks.Delete(dataDir) }

// Disk returns the disk that is mounted for a data directory, or nil if the
// node has to use files.
func Disk(dataDir string) *memdisk.Disk {
	value, _ := disks.Load(dataDir)
	disk, _ := value.(*memdisk.Disk)
	return disk
}

// SetWallClock replaces the wall clock of the nodes that are created with this
// data directory from now on. A nil clock restores the clock of the machine.
func SetWallClock(dataDir string, clock func() time.Time) {
	if clock == nil {
		wallClocks.Delete(dataDir)
		return
	}
	wallClocks.Store(dataDir, clock)
}

// WallClock returns the wall clock for the node with a data directory. The
// times of this clock have no monotonic reading.
func WallClock(dataDir string) func() time.Time {
	clock := time.Now
	if value, ok := wallClocks.Load(dataDir); ok {
		clock = value.(func() time.Time)
	}
	return func() time.Time { return clock().Round(0) }
}

// SetLevel sets the highest feature level of the nodes that are created with
// this data directory from now on, so that they act as another version. The
// level 0 restores the level of this version.
func SetLevel(dataDir string, level uint32) { levels.Store(dataDir, level) }

// Level returns the highest feature level for the node with a data directory,
// or 0 for the level of this version.
func Level(dataDir string) uint32 {
	value, _ := levels.Load(dataDir)
	level, _ := value.(uint32)
	return level
}

// SetLogBytes makes the nodes that are created with this data directory take a
// snapshot after this many bytes of entries, and keep as many behind it.
func SetLogBytes(dataDir string, bytes uint64) { logBytes.Store(dataDir, bytes) }

// LogBytes returns the value of [SetLogBytes], or 0 for the default.
func LogBytes(dataDir string) uint64 {
	value, _ := logBytes.Load(dataDir)
	bytes, _ := value.(uint64)
	return bytes
}

// UseCheapHashes makes all new password hashes of this process cost
// microseconds instead of tens of milliseconds, for tests that register many
// accounts. Such hashes do not protect passwords.
func UseCheapHashes() { auth.Cheap.Store(true) }
