//go:build unix

package harness

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"syscall"
	"time"
)

const mib = 1 << 20

// Usage is what a process has used since its start.
type Usage struct {
	ProcessorTime time.Duration

	// ResidentMiB is the memory that the process has at the moment. It is 0 on
	// systems other than Linux.
	ResidentMiB float64

	// LogEntries and Term are the commit index and the term of raft. They are 0
	// if the driver does not report them.
	LogEntries, Term uint64

	// Details has further values that only the driver understands.
	Details []byte
}

// readOwnUsage returns the usage of this process after a number of garbage
// collections.
func readOwnUsage(collections int) (u Usage) {
	for range collections {
		debug.FreeOSMemory()
	}
	var r syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &r) == nil {
		u.ProcessorTime = time.Duration(r.Utime.Nano() + r.Stime.Nano())
	}
	if statm, err := os.ReadFile("/proc/self/statm"); err == nil {
		var size, resident float64 // in pages
		if _, err := fmt.Sscan(string(statm), &size, &resident); err == nil {
			u.ResidentMiB = resident * float64(os.Getpagesize()) / mib
		}
	}
	return u
}

// Sample is the usage of all processes at one time.
type Sample struct {
	Time time.Time

	// Clients is the usage of this process. It includes the nodes if they run
	// here, and Nodes is empty then.
	Clients Usage
	Nodes   []Usage
}

// TakeSample reads the usage of all processes. Each node first runs the given
// number of garbage collections. They make its memory comparable, but count as
// processor time, so pass 0 unless you measure memory.
func (c *Cluster) TakeSample(collections int) (Sample, error) {
	var s Sample
	for i, p := range c.processes {
		u, err := p.requestUsage(collections)
		if err != nil {
			return s, fmt.Errorf("%s: %w", NodeName(i), err)
		}
		s.Nodes = append(s.Nodes, u)
	}
	s.Time, s.Clients = time.Now(), readOwnUsage(0)
	return s, nil
}

// NodeMiB returns the resident memory of the largest node.
func (s Sample) NodeMiB() (largest float64) {
	for _, u := range s.Nodes {
		largest = max(largest, u.ResidentMiB)
	}
	return largest
}

// growth is the difference between two samples.
type growth struct {
	elapsed time.Duration

	// These are processor times. nodes is the sum for all nodes.
	clients, nodes, busiestNode time.Duration

	nodesMiB              float64 // of all nodes together
	logEntries, elections uint64
}

// measureGrowth returns by how much the usage grows during work. collections is
// the argument of [Cluster.TakeSample].
func (c *Cluster) measureGrowth(collections int, work func() error) (g growth, err error) {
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
	g.elapsed = after.Time.Sub(before.Time)
	g.clients = after.Clients.ProcessorTime - before.Clients.ProcessorTime
	for i, a := range after.Nodes {
		b := before.Nodes[i]
		g.nodes += a.ProcessorTime - b.ProcessorTime
		g.busiestNode = max(g.busiestNode, a.ProcessorTime-b.ProcessorTime)
		g.nodesMiB += a.ResidentMiB - b.ResidentMiB
		g.logEntries = max(g.logEntries, a.LogEntries-b.LogEntries)
		g.elections = max(g.elections, a.Term-b.Term)
	}
	return g, nil
}

// NodeDiskMiB returns the disk space of the largest node.
func (c *Cluster) NodeDiskMiB() (largest float64) {
	for i := range c.Addrs {
		largest = max(largest, DiskMiB(c.nodeConfig(i).Dir()))
	}
	return largest
}

// DiskMiB returns the disk space that a file or the files below a directory
// occupy. A file with several hard links counts once.
func DiskMiB(path string) float64 {
	blocks := map[uint64]int64{} // by inode
	// The function skips files that disappear meanwhile, so the walk never
	// fails.
	_ = filepath.Walk(path, func(_ string, info fs.FileInfo, err error) error {
		if err == nil {
			stat := info.Sys().(*syscall.Stat_t)
			blocks[stat.Ino] = stat.Blocks
		}
		return nil
	})
	var bytes int64
	for _, n := range blocks {
		bytes += 512 * n
	}
	return float64(bytes) / mib
}
