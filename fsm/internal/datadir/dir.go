// Package datadir opens the data directory of a node. The directory contains
// the identity of the node and its cluster, the raft log, and the state with
// its snapshots:
//
//	node.json                 the [Identity], and a line with its SHA-256
//	raft.db, raft.head, log/  the files of package raftlog, with the lock
//	fsm/                      the state and the snapshots of package store
//	restore/                  a second state, while the node restores a backup
//	probe                     no data; exists only while [Dir.Probe] runs
//
// node.json is created last, and each change replaces it with a rename. If it
// exists without a log, or a log with entries exists without it, the other one
// was lost, and perhaps a vote too. [Open] rejects such a directory.
//
// Package fsm/offline checks and replaces the directories of stopped nodes.
package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	"example.com/chat/fsm/internal/diskfs"
	"example.com/chat/fsm/internal/raftlog"
	"example.com/chat/fsm/internal/store"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/errno"
	"example.com/chat/internal/base/memdisk"
	"example.com/chat/internal/peer/nodeinfo"
)

const (
	// minFreeSpace is the free disk space in bytes that a node needs to start.
	// It is about the size of one file of the raft log; a node that starts with
	// less would fail soon.
	minFreeSpace = 16 << 20
	// closeTimeout is how long Close waits for the raft log.
	closeTimeout = 5 * time.Second
	// probeFile is the file that Probe writes.
	probeFile = "probe"
)

// StateDir returns the directory of the state machine in the data directory at
// path.
func StateDir(path string) string { return filepath.Join(path, "fsm") }

// Dir is the open data directory of a node. It is safe for concurrent use.
type Dir struct {
	path string
	fs   *diskfs.Watched // for all files except raft.db
	log  *raftlog.Log

	memory *memdisk.Disk // nil unless the disk is in memory
	onDisk bool          // path is on the disk of the machine
	place  string        // see Place

	adoptsRestored atomic.Bool // AdoptRestored was called

	closing sync.Mutex // held while the log is saved, and by Probe; guards closed
	closed  bool

	// writing is held while node.json is replaced or read, because Windows
	// cannot replace an open file.
	writing sync.Mutex
	mu      sync.Mutex // guards id
	id      Identity
}

// Open opens and locks the data directory of a node, and creates the directory
// if it does not exist. An empty nodeID opens the directory of any node.
//
// Open fails with [chaterr.ErrOtherNode], [chaterr.ErrDataDirInUse],
// [chaterr.ErrUpgradeNeeded] or [chaterr.ErrCorrupt], and with [syscall.ENOSPC]
// if less than 16 MiB are free. If Open fails, it has not changed the data of
// an existing node.
func Open(path, nodeID string) (d *Dir, err error) {
	if err := CheckNoReplacement(path); err != nil {
		return nil, err
	}

	err = diskfs.AwaitDescriptor(func() (err error) {
		if err = ensurePrivateDir(path); err == nil {
			d, err = OpenAt(DiskLocation(path), nodeID)
		}
		return err
	})
	if err == nil {
		d.onDisk = true
	}
	return d, err
}

// OpenExisting opens and locks the data directory of any node. Unlike [Open],
// it fails if there is no data directory at path.
func OpenExisting(path string) (*Dir, error) {
	if _, err := os.Stat(filepath.Join(path, identityFile)); err != nil {
		return nil, fmt.Errorf("%s is not a data directory: %w", path, cmp.Or(CheckNoReplacement(path), err))
	}
	return Open(path, "")
}

// OpenCorrupt opens and locks a data directory whose log [Open] has rejected as
// corrupt, so that a recovery can read what is left. The directory needs an
// intact node.json. A node must never run with the result.
func OpenCorrupt(path string) (*Dir, error) {
	id, err := ReadIdentity(path)
	if err != nil {
		return nil, err
	}
	log, err := DiskLocation(path).OpenCorrupt()
	if err != nil {
		return nil, err
	}
	return &Dir{path: path, id: id, log: log}, nil
}

// DiskLocation returns the location of the raft log in a data directory on the
// machine's disk.
func DiskLocation(path string) raftlog.Location {
	return raftlog.Location{Dir: path, FS: diskfs.FS{FS: diskfs.Disk}, Path: path}
}

// memoryPath is the path of the data directory on a disk in memory.
const memoryPath = "/data"

// OpenMemory is Open for a disk in memory.
func OpenMemory(disk *memdisk.Disk, nodeID string) (*Dir, error) {
	on := diskfs.FS{FS: disk.Files()}
	if err := on.MakeDir(memoryPath); err != nil {
		return nil, err
	}
	return OpenAt(raftlog.Location{Memory: disk, FS: on, Path: memoryPath}, nodeID)
}

// OpenAt is like [Open], for the existing directory at.Path on any file system.
// Tests use it to inject faults. Only raft.db, which needs a real file, is in
// at.Dir.
func OpenAt(at raftlog.Location, nodeID string) (*Dir, error) {
	d := &Dir{path: at.Path, fs: diskfs.NewWatched(at.FS.FS), memory: at.Memory}
	at.FS = diskfs.FS{FS: d.fs}

	id, exists, err := readIdentity(at.FS, at.Path)
	if err != nil {
		return nil, err
	}
	if exists && nodeID != "" && id.NodeID != nodeID {
		return nil, otherNodeError(at.Path, id.NodeID, nodeID)
	}
	if err := id.CheckNotOutdated(at.Path); err != nil && nodeID != "" {
		return nil, err
	}
	if !exists {
		if err := at.FS.CheckFreeSpace(at.Path, minFreeSpace); err != nil {
			return nil, err
		}
	}
	d.id = id

	// node.json is created last. If it exists and the log does not, the log was
	// lost, and with it the votes of the node.
	d.log, err = at.Open(!exists)
	if errno.Is(err, syscall.ENOSPC) {
		if err = d.ensureFreeSpace(); err == nil {
			d.log, err = at.Open(!exists)
		}
	}
	if err != nil {
		return nil, err
	}

	initErr := d.initialize(exists, nodeID)
	spaceErr := d.ensureFreeSpace()
	if err := errors.Join(initErr, spaceErr); err != nil {
		return nil, errors.Join(err, d.log.Close())
	}
	d.place = findPlace(at, d.ServerID())
	return d, nil
}

// initialize creates or reads the rest of the directory after the raft log is
// locked, so that no other process can write.
func (d *Dir) initialize(exists bool, nodeID string) error {
	on := diskfs.FS{FS: d.fs}
	if err := on.MakeDir(d.StateDir()); err != nil {
		return err
	}

	// Another process may have created or changed node.json until it unlocked
	// the log.
	switch id, found, err := readIdentity(on, d.path); {
	case err != nil:
		return err
	case found && nodeID != "" && id.NodeID != nodeID:
		return otherNodeError(d.path, id.NodeID, nodeID)
	case found:
		d.id = id
		return d.finishRestore()
	case exists:
		return fmt.Errorf("%s has disappeared: %w", filepath.Join(d.path, identityFile), chaterr.ErrCorrupt)
	}

	if last, err := d.log.LastIndex(); last > 0 || err != nil {
		missing := fmt.Errorf("%s is missing, but the raft log has entries: %w",
			filepath.Join(d.path, identityFile), chaterr.ErrCorrupt)
		return errors.Join(missing, err)
	}
	d.id = newIdentity(nodeID)
	return writeIdentity(on, d.path, d.id)
}

func otherNodeError(path, owner, nodeID string) error {
	return fmt.Errorf("%s: %w; a node cannot be renamed, so start it with the ID %q; "+
		"only if %q is an additional node beside %[3]q, give it its own directory",
		path, chaterr.ErrOtherNode, owner, nodeID)
}

// ensureFreeSpace fails if there is less free space than minFreeSpace. Before
// that, it removes unfinished states and snapshots, which a crash may have left
// and which may use most of the disk.
func (d *Dir) ensureFreeSpace() error {
	on := diskfs.FS{FS: d.fs}
	if on.CheckFreeSpace(d.path, minFreeSpace) == nil {
		return nil
	}

	if err := store.RemoveUnfinished(on, d.StateDir()); err != nil {
		return err
	}
	if d.Cluster().ID == "" {
		if err := d.removeRestoreDir(); err != nil {
			return err
		}
	}
	return on.CheckFreeSpace(d.path, minFreeSpace)
}

// Close unlocks the directory. Raft must have ended before. If a disk call
// hangs, Close returns an error after some seconds, and the directory stays
// locked until the call returns.
func (d *Dir) Close() error {
	done := make(chan error, 1)
	go func() {
		_, err := d.SaveDeletedSegment()
		d.closing.Lock()
		d.closed = true
		d.closing.Unlock()
		done <- errors.Join(err, d.log.Close())
	}()

	select {
	case err := <-done:
		return err
	case <-time.After(closeTimeout):
		return fmt.Errorf("%s was not closed within %v, because a disk call hangs", d.path, closeTimeout)
	}
}

// FS returns the file system of all files except raft.db. It notices disk calls
// that hang and writes that fail.
func (d *Dir) FS() *diskfs.Watched { return d.fs }

// Space returns the free space and the size of the file system in bytes. Both
// are 0 if they are unknown. Space blocks if the disk hangs.
func (d *Dir) Space() (free, total uint64) {
	usage, err := d.fs.GetDiskUsage(d.path)
	if err != nil {
		return 0, 0
	}
	return usage.AvailBytes, usage.TotalBytes
}

// Probe writes, syncs and removes a small file, so that the caller can measure
// how long a sync takes. It blocks if the disk hangs.
//
// The file contains no data, so Probe ignores errors, and bypasses [Dir.FS],
// which would stop the node or wait for free space.
func (d *Dir) Probe() {
	if d.memory != nil {
		d.memory.AwaitSync()
		return
	}

	d.closing.Lock()
	defer d.closing.Unlock()
	if d.closed {
		return
	}

	on := diskfs.FS{FS: d.fs.Unwrap()}
	path := filepath.Join(d.path, probeFile)
	_ = on.WriteFile(path, []byte{0})
	_ = on.Remove(path)
}

// CheckPresent returns an error if another program has deleted, moved or
// replaced the directory or its log. The node would not notice that by itself:
// writes to open files still succeed, but the next start would not find them.
// CheckPresent ignores read errors. It blocks if the disk hangs.
func (d *Dir) CheckPresent() error {
	if !d.onDisk {
		return nil
	}
	if !d.writing.TryLock() {
		return nil
	}
	defer d.writing.Unlock()

	id, exists, err := readIdentity(diskfs.FS{FS: diskfs.Disk}, d.path)
	isOwn := exists && id.ServerID == d.ServerID()
	if err != nil || isOwn {
		if path := DiskLocation(d.path).MissingFile(); path != "" {
			return fmt.Errorf("%s was deleted while its node was running: %w", path, chaterr.ErrCorrupt)
		}
		return nil
	}
	return fmt.Errorf("the data directory %s was deleted, moved or replaced while its node was running; "+
		"stop the node, and start it with that directory; "+
		"let it join with an empty one only if the other nodes have a leader", d.path)
}

// OnDisk reports whether the directory is on the disk of the machine, where
// other programs can delete its files.
func (d *Dir) OnDisk() bool { return d.onDisk }

// SaveDeletedSegment writes the newest log entries again if another program has
// deleted or truncated their file. It returns the path of this file, or "" if
// the file is intact. It blocks if the disk hangs.
func (d *Dir) SaveDeletedSegment() (path string, err error) {
	d.closing.Lock()
	defer d.closing.Unlock()
	if !d.onDisk || d.closed {
		return "", nil
	}

	d.writing.Lock()
	id, _, _ := readIdentity(diskfs.FS{FS: diskfs.Disk}, d.path)
	d.writing.Unlock()
	// The path must not lead to the files of another node.
	if id.ServerID != d.ServerID() || DiskLocation(d.path).MissingFile() != "" {
		return "", nil
	}
	return d.log.SaveDeletedSegment()
}

// Log returns the raft log.
func (d *Dir) Log() *raftlog.Log { return d.log }

// LastEntryTimeMS returns the time of the last log entry with commands, in
// milliseconds since 1970. It is 0 if none can be read.
func (d *Dir) LastEntryTimeMS() int64 {
	entry, ok := d.lastCommand()
	if !ok {
		return 0
	}
	return store.EntryTimeMS(entry.Data)
}

func (d *Dir) lastCommand() (entry raft.Log, ok bool) {
	for i, _ := d.log.LastIndex(); i > 0; i-- {
		if d.log.GetLog(i, &entry) != nil {
			break
		}
		if entry.Type == raft.LogCommand {
			return entry, true
		}
	}
	return raft.Log{}, false
}

// RecordStart returns the index of the last command that the node may have
// applied before this start. After a crash, that is the last one in its log.
// Call it before raft starts.
func (d *Dir) RecordStart() (applied uint64, err error) {
	if applied := d.Identity().StoppedAt; applied != 0 {
		return applied, d.updateIdentity(func(id *Identity) { id.StoppedAt = 0 })
	}
	last, _ := d.lastCommand()
	return last.Index, nil
}

// RecordStop tells the next [Dir.RecordStart] that the node has never applied a
// command after an index. It writes only if the log has such a command, as after
// a shutdown under load. Call it after raft has stopped.
func (d *Dir) RecordStop(applied uint64) error {
	if last, _ := d.lastCommand(); last.Index <= applied {
		return nil
	}
	return d.updateIdentity(func(id *Identity) { id.StoppedAt = applied })
}

// ExpiryLimitMS returns the time by which data expires while the clock of the
// node is not confirmed, in milliseconds since 1970. It is 0 if there is no
// limit.
func (d *Dir) ExpiryLimitMS() int64 { return d.Identity().ExpiryLimitMS }

// SetExpiryLimitMS changes ExpiryLimitMS durably. It writes nothing if the
// value is the same.
func (d *Dir) SetExpiryLimitMS(ms int64) error {
	if ms == d.ExpiryLimitMS() {
		return nil
	}
	return d.updateIdentity(func(id *Identity) { id.ExpiryLimitMS = ms })
}

// LeaderSeenMS returns a time at which the node knew a leader, in milliseconds
// since 1970, or 0.
func (d *Dir) LeaderSeenMS() int64 { return d.Identity().LeaderSeenMS }

// SetLeaderSeenMS changes LeaderSeenMS durably.
func (d *Dir) SetLeaderSeenMS(ms int64) error {
	return d.updateIdentity(func(id *Identity) { id.LeaderSeenMS = ms })
}

// StateDir returns the directory of the state machine.
func (d *Dir) StateDir() string { return StateDir(d.path) }

// Path returns the path of the directory.
func (d *Dir) Path() string { return d.path }

// SyncStateDir makes the names in StateDir durable.
func (d *Dir) SyncStateDir() error { return diskfs.FS{FS: d.fs}.SyncDir(d.StateDir()) }

// ServerID returns the ID of the node in the raft configuration. If a node
// loses its disk, its next directory has another ID.
func (d *Dir) ServerID() string { return d.Identity().ServerID }

// Promised returns the highest attempt to form a cluster that the node has
// promised to join.
func (d *Dir) Promised() string { return d.Identity().Promised }

// Promise stores a promise to join an attempt to form a cluster. The promise is
// durable when Promise returns.
func (d *Dir) Promise(attempt string) error {
	return d.updateIdentity(func(id *Identity) { id.Promised = attempt })
}

// Cluster returns the cluster that the node belongs to. Its ID is empty if
// there is none.
func (d *Dir) Cluster() nodeinfo.Cluster { return d.Identity().cluster() }

// Adopt makes the node a member of a cluster, durably and forever.
func (d *Dir) Adopt(c nodeinfo.Cluster) error {
	return d.updateIdentity(func(id *Identity) { id.setCluster(c) })
}

// MarkOutdated records durably that this directory is an old copy: its node has
// run with another copy, which has newer votes and entries. From then on,
// [Open] rejects the directory for a node, and package fsm/offline reports it
// as corrupt.
func (d *Dir) MarkOutdated() error {
	return d.updateIdentity(func(id *Identity) { id.Outdated = true })
}

// FormedAlone reports whether the node formed its cluster without other nodes.
// A restored or recovered cluster does not count, because it has one node on
// purpose.
func (d *Dir) FormedAlone() bool {
	c := d.Cluster()
	return len(c.Servers) == 1 && !nodeinfo.IsRestored(c.ID)
}

// BootstrapNodes returns the raft configuration with which the cluster was
// formed. It is empty on a node that joined later.
func (d *Dir) BootstrapNodes() (c raft.Configuration) {
	for _, s := range d.Cluster().Servers {
		server := raft.Server{ID: raft.ServerID(s.ServerID), Address: raft.ServerAddress(s.Address)}
		c.Servers = append(c.Servers, server)
	}
	return c
}

// SetSnapshotServers stores the raft configuration of the newest snapshot
// durably. When the log is truncated, the manifest of that snapshot would be
// the only file that names the other servers, and a recovery must find them
// also after corruption. SetSnapshotServers writes nothing if they are the
// same.
func (d *Dir) SetSnapshotServers(c raft.Configuration) error {
	var servers []raftServer
	for _, s := range c.Servers {
		servers = append(servers, raftServer{string(s.ID), string(s.Address), s.Suffrage == raft.Voter})
	}
	if slices.Equal(servers, d.Identity().SnapshotServers) {
		return nil
	}
	return d.updateIdentity(func(id *Identity) { id.SnapshotServers = servers })
}

// SnapshotServers returns the last argument of [Dir.SetSnapshotServers]. If
// there was no call, it returns [Dir.BootstrapNodes].
func (d *Dir) SnapshotServers() (c raft.Configuration) {
	for _, s := range d.Identity().SnapshotServers {
		server := raft.Server{ID: raft.ServerID(s.ServerID), Address: raft.ServerAddress(s.Address)}
		if !s.Voter {
			server.Suffrage = raft.Nonvoter
		}
		c.Servers = append(c.Servers, server)
	}
	if len(c.Servers) == 0 {
		return d.BootstrapNodes()
	}
	return c
}

// Identity returns the current content of node.json.
func (d *Dir) Identity() Identity {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.id
}

// updateIdentity changes node.json. If that fails, the identity stays as it
// was. Calls that only read the identity do not wait for the disk.
func (d *Dir) updateIdentity(change func(*Identity)) error {
	d.writing.Lock()
	defer d.writing.Unlock()

	id := d.Identity()
	change(&id)
	if err := writeIdentity(diskfs.FS{FS: d.fs}, d.path, id); err != nil {
		return err
	}

	d.mu.Lock()
	defer d.mu.Unlock()
	d.id = id
	return nil
}
