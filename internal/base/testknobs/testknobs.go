// Package testknobs lets tests replace the parts of a node that make them slow,
// or that they cannot control. The type is internal, because these settings are
// of no use to applications, and dangerous in production.
package testknobs

import (
	"context"
	"net/netip"
	"runtime/metrics"
	"sync/atomic"
	"time"

	"example.com/chat/internal/base/memdisk"
	"example.com/chat/internal/base/overload"
)

// Knobs is the value of chat.Options.Test. The zero value replaces nothing.
// chat.New reads all fields except for Crash.
type Knobs struct {
	// Disk replaces the file system for the data directory DiskDir. A test that
	// changes the node's DataDir, for example to a restored one, gets files.
	Disk    *memdisk.Disk
	DiskDir string

	// WallClock replaces the wall clock.
	WallClock func() time.Time

	// LookupHost replaces the DNS for the names of seeds, also beside
	// Options.Dial.
	LookupHost func(ctx context.Context, host string) ([]netip.Addr, error)

	// Level is the highest feature level of the node, which then acts as
	// another version.
	Level uint32

	// LogBytes makes the node take a snapshot after this many bytes of entries,
	// and keep as many behind the snapshot.
	LogBytes uint64

	// ShortcutInterval replaces the 100 minutes after which a busy cluster adds
	// a base to its continuous backup.
	ShortcutInterval time.Duration

	// PrivateBucket says that no other new cluster has the node's bucket, which
	// saves the two seconds that a claim takes.
	PrivateBucket bool

	// FirstStart says that the node has never been a server of a cluster, which
	// saves the two seconds for which a single new node waits for its calls.
	FirstStart bool

	// CheapHashes makes new password hashes cost microseconds instead of tens
	// of milliseconds. Such hashes do not protect passwords.
	CheapHashes bool

	// SchedulerLatencies replaces Go's metric /sched/latencies:seconds, from
	// which the finding CPU_STARVED comes. A test in fake time keeps all CPUs
	// busy, although its nodes lose no time.
	SchedulerLatencies func() *metrics.Float64Histogram

	// Queue replaces the queue in which requests wait while the CPUs are
	// overloaded, which they never are in fake time.
	Queue overload.Queue

	// Crash makes Close stop the node without a drain, and lose the state since
	// its last flush.
	Crash atomic.Bool
}

// InMemory returns knobs with cheap hashes, an empty disk for dataDir, and a
// scheduler in which no goroutine waits.
func InMemory(dataDir string) *Knobs {
	return &Knobs{
		Disk:               memdisk.New(),
		DiskDir:            dataDir,
		CheapHashes:        true,
		SchedulerLatencies: func() *metrics.Float64Histogram { return &metrics.Float64Histogram{} },
	}
}

// DiskFor returns the disk of a data directory, or nil for the file system.
func (k *Knobs) DiskFor(dataDir string) *memdisk.Disk {
	if dataDir != k.DiskDir {
		return nil
	}
	return k.Disk
}
