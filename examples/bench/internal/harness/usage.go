//go:build unix

package harness

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"syscall"
	"time"
)

const mib = 1 << 20

// Usage is what a process has used since its start.
type Usage struct {
	CPUTime time.Duration

	// Allocations counts the objects that were allocated on the heap of Go.
	Allocations uint64

	// ReadsAndWrites counts the system calls that read or write a file or a
	// socket. It is 0 on systems other than Linux.
	ReadsAndWrites uint64

	// ResidentMiB is the memory that the process has at the moment. It is 0 on
	// systems other than Linux. GoMiB is what the runtime of Go holds, which
	// does not include the caches of Pebble in a build with cgo.
	ResidentMiB, GoMiB float64

	// AuthorizerCalls is 0 if the node has no Authorizer.
	AuthorizerCalls uint64

	// LogEntries and Term are the commit index and the term of raft. They are 0
	// if the driver does not report them.
	LogEntries, Term uint64
}

// ReadOwnUsage returns the usage of this process after a number of garbage
// collections.
func ReadOwnUsage(collections int) (u Usage) {
	for range collections {
		debug.FreeOSMemory()
	}

	var r syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &r) == nil {
		u.CPUTime = time.Duration(r.Utime.Nano() + r.Stime.Nano())
	}

	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	u.Allocations = memory.Mallocs
	u.GoMiB = float64(memory.Sys-memory.HeapReleased) / mib

	if text, err := os.ReadFile("/proc/self/io"); err == nil {
		const format = "rchar: %d\nwchar: %d\nsyscr: %d\nsyscw: %d"
		var bytes, reads, writes uint64
		if _, err := fmt.Sscanf(string(text), format, &bytes, &bytes, &reads, &writes); err == nil {
			u.ReadsAndWrites = reads + writes
		}
	}

	if statm, err := os.ReadFile("/proc/self/statm"); err == nil {
		var size, resident float64 // in pages
		if _, err := fmt.Sscan(string(statm), &size, &resident); err == nil {
			u.ResidentMiB = resident * float64(os.Getpagesize()) / mib
		}
	}
	return u
}

// Sample is the usage of all nodes at one time.
type Sample struct {
	Time time.Time

	// Nodes has an entry for each node. That of a node that is down is zero.
	Nodes []Usage
}

// TakeSample reads the usage of all nodes. Each node first runs the given
// number of garbage collections. They make its memory comparable, but count as
// CPU time, so pass 0 unless you measure memory.
func (c *Cluster) TakeSample(collections int) (Sample, error) {
	s := Sample{Nodes: make([]Usage, len(c.processes))}
	for i, p := range c.processes {
		if p == nil {
			continue
		}
		var err error
		if s.Nodes[i], err = p.requestUsage(collections); err != nil {
			return s, fmt.Errorf("%s: %w", NodeName(i), err)
		}
	}
	s.Time = time.Now()
	return s, nil
}

// Growth is the difference between two samples.
type Growth struct {
	Elapsed time.Duration

	// These are the largest values of a node.
	LogEntries, Elections uint64

	// These are sums for all nodes.
	AuthorizerCalls             uint64
	nodes                       time.Duration // CPU time
	nodesMiB                    float64
	allocations, readsAndWrites uint64
}

// Cores returns the number of cores that the nodes have kept busy.
func (g Growth) Cores() float64 { return g.nodes.Seconds() / g.Elapsed.Seconds() }

// MeasureGrowth returns by how much the usage grows during work. collections is
// the argument of [Cluster.TakeSample]. A node that is killed meanwhile does
// not count.
func (c *Cluster) MeasureGrowth(collections int, work func() error) (g Growth, err error) {
	before, err := c.TakeSample(collections)
	if err != nil {
		return g, err
	}
	if err := work(); err != nil {
		return g, err
	}
	after, err := c.TakeSample(collections)
	if err != nil {
		return g, err
	}

	g.Elapsed = after.Time.Sub(before.Time)
	for i, a := range after.Nodes {
		if c.IsDown(i) {
			continue
		}
		b := before.Nodes[i]
		g.allocations += a.Allocations - b.Allocations
		g.readsAndWrites += a.ReadsAndWrites - b.ReadsAndWrites
		g.AuthorizerCalls += a.AuthorizerCalls - b.AuthorizerCalls
		g.nodes += a.CPUTime - b.CPUTime
		g.nodesMiB += a.ResidentMiB - b.ResidentMiB
		g.LogEntries = max(g.LogEntries, a.LogEntries-b.LogEntries)
		g.Elections = max(g.Elections, a.Term-b.Term)
	}
	return g, nil
}

// AwaitRest waits until the nodes have used less than a tenth of a core for a
// moment, because compactions go on after a load. It waits at most for limit.
func (c *Cluster) AwaitRest(ctx context.Context, limit time.Duration) error {
	_, err := c.AwaitLongRest(ctx, 0, limit)
	return err
}

// AwaitLongRest is like [Cluster.AwaitRest] for work that pauses: the nodes
// must rest for the given time without interruption. It reports whether they
// have done so within limit.
func (c *Cluster) AwaitLongRest(ctx context.Context, rest, limit time.Duration) (bool, error) {
	c.ShowProgress("waiting for background work")
	lastWork := time.Now()
	for end := time.Now().Add(limit); time.Now().Before(end); {
		g, err := c.MeasureGrowth(0, func() error { return Sleep(ctx, min(limit, 500*time.Millisecond)) })
		switch {
		case err != nil:
			return false, err
		case g.nodes >= g.Elapsed/10:
			lastWork = time.Now()
		case time.Since(lastWork) >= rest:
			return true, nil
		}
	}
	return false, nil
}

// AddSizes reports the memory and the disk space of the largest node.
func (c *Cluster) AddSizes() error {
	sample, err := c.TakeSample(0)
	if err != nil {
		return err
	}
	largest := slices.MaxFunc(sample.Nodes, func(a, b Usage) int { return cmp.Compare(a.ResidentMiB, b.ResidentMiB) })
	c.AddFigure("memory, MiB", largest.ResidentMiB)
	c.AddFigure("memory of Go, MiB", largest.GoMiB)

	dir := c.LargestDir()
	c.AddFigure("disk, MiB", DiskMiB(dir))

	// A file with hard links in several parts counts for the first part.
	var paths []string
	var counted float64
	for _, part := range c.driver.DiskParts {
		matches, err := filepath.Glob(filepath.Join(dir, part.Pattern))
		if err != nil {
			return err
		}
		paths = append(paths, matches...)
		sum := DiskMiB(paths...)
		c.AddFigure("disk "+part.Name+", MiB", sum-counted)
		counted = sum
	}
	return nil
}

// DiskPart is a part of the data directory of a node.
type DiskPart struct {
	Name    string // completes "disk", as in "disk of the log"
	Pattern string // for [filepath.Glob], relative to the directory
}

// LargestDir returns the data directory that occupies the most disk space.
func (c *Cluster) LargestDir() string {
	var dirs []string
	for i := range c.Addrs {
		dirs = append(dirs, c.NodeConfig(i).Dir())
	}
	return slices.MaxFunc(dirs, func(a, b string) int { return cmp.Compare(DiskMiB(a), DiskMiB(b)) })
}

// DiskMiB returns the disk space that files or the files below directories
// occupy. A file with several hard links counts once.
func DiskMiB(paths ...string) float64 {
	blocks := map[uint64]int64{} // by inode
	for _, path := range paths {
		// The function skips files that disappear meanwhile, so the walk never
		// fails.
		_ = filepath.Walk(path, func(_ string, info fs.FileInfo, err error) error {
			if err == nil {
				stat := info.Sys().(*syscall.Stat_t)
				blocks[stat.Ino] = stat.Blocks
			}
			return nil
		})
	}

	var bytes int64
	for _, n := range blocks {
		bytes += 512 * n
	}
	return float64(bytes) / mib
}
