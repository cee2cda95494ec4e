package limit

import (
	"cmp"
	"fmt"
	"io/fs"
	"math"
	"net/netip"
	"os"
	"path"
	"runtime"
	"runtime/metrics"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

// gRPC and net/http keep received data where no handler can count or free it.
// For example, gRPC buffers a whole window for each finished stream whose end
// the client does not read. Only the end of the connection frees this memory.

const (
	// maxMemoryUse is the part of the available memory above which connections
	// are closed.
	maxMemoryUse = 0.75
	// idleConnBytes is about the memory of a connection that has received
	// nothing.
	idleConnBytes = 32 << 10
	// closeTime is the time that a server gets to release a closed connection.
	// It doubles with each step.
	closeTime = 50 * time.Millisecond
)

// Shortage describes a lack of memory for which connections were closed.
type Shortage struct {
	Time    time.Time
	Closed  int          // number of connections
	Network netip.Prefix // of the connection that was closed first
}

var (
	lastShortage atomic.Pointer[Shortage]
	// readPause is not nil while counted connections must not read. The channel
	// is closed at the end of this time.
	readPause atomic.Pointer[chan struct{}]
)

// LastShortage returns the last lack of memory in this process, or nil.
func LastShortage() *Shortage { return lastShortage.Load() }

// memoryGuard closes counted connections before the process runs out of memory.
type memoryGuard struct {
	// returns the part of the available memory that was needed at the last
	// garbage collection
	measure  func() float64
	hostUse  float64   // the part that has remained without any connection
	lastHigh time.Time // of the last use above maxMemoryUse
}

func watchMemory() {
	machine := readMachineMemory(os.DirFS("/"))
	g := &memoryGuard{measure: func() float64 { return measureMemory(machine) }}
	afterEachCollection(g.check)
}

// afterEachCollection calls f after each garbage collection, except for those
// during f.
func afterEachCollection(f func()) {
	runtime.AddCleanup(new(*byte), func(struct{}) {
		go func() {
			f()
			afterEachCollection(f)
		}()
	}, struct{}{})
}

// check closes connections until there is enough memory. If the host program
// itself needs the memory, all connections are closed once, and again only
// after it has grown by an eighth, or has needed little for an hour.
func (g *memoryGuard) check() {
	if time.Since(g.lastHigh) > time.Hour {
		g.hostUse = 0
	}
	if g.measure() > maxMemoryUse {
		g.lastHigh = time.Now()
	}
	isShort := func() bool { return g.measure() > max(maxMemoryUse, g.hostUse*9/8) }
	if !isShort() {
		return
	}
	resumed := make(chan struct{})
	readPause.Store(&resumed)
	defer close(resumed)
	defer readPause.Store(nil)

	conns, total := rankConns()
	closed, rest := 0, total
	// The first step closes nothing, because a collection does not free what
	// was allocated during it.
	for step, keep := range []int64{total, total / 2, total / 16, total / 256, 0} {
		for ; rest > keep; closed++ {
			rest -= conns[closed].weight
			lastShortage.Store(&Shortage{time.Now(), closed + 1, conns[0].network})
			_ = conns[closed].Close() // its server may have closed it
		}
		time.Sleep(closeTime << step)
		runtime.GC()
		runtime.GC() // the content of a sync.Pool survives one collection
		if !isShort() {
			return
		}
	}
	g.hostUse = g.measure()
}

type rankedConn struct {
	*countedConn
	weight int64
}

// rankConns returns the counted connections by descending weight, and the sum
// of their weights. The weight is the received data in KiB times the number of
// connections from the same network, so that it does not help an attacker to
// use many of them.
func rankConns() (conns []rankedConn, total int64) {
	counts := map[netip.Prefix]int64{}
	for _, value := range countedConns.Range {
		c := value.(*countedConn)
		conns = append(conns, rankedConn{c, (idleConnBytes + c.received.Load()) >> 10})
		counts[c.network]++
	}
	for i := range conns {
		conns[i].weight *= counts[conns[i].network]
		total += conns[i].weight
	}
	slices.SortFunc(conns, func(a, b rankedConn) int { return cmp.Compare(b.weight, a.weight) })
	return conns, total
}

// measureMemory returns the part of GOMEMLIMIT that is in use. Without this
// limit, the garbage collector lets the heap grow to its goal, which is
// compared with two thirds of the machine's memory. A flood allocates the rest
// before its connections are closed.
func measureMemory(machine uint64) float64 {
	read := func(name string) uint64 {
		sample := []metrics.Sample{{Name: name}}
		metrics.Read(sample)
		return sample[0].Value.Uint64()
	}
	stacks := read("/memory/classes/heap/stacks:bytes")
	if limit := read("/gc/gomemlimit:bytes"); limit <= machine || int64(read("/gc/gogc:percent")) < 0 {
		return float64(read("/gc/heap/live:bytes")+stacks) / float64(max(min(limit, machine), 1))
	}
	return float64(read("/gc/heap/goal:bytes")+stacks) / float64(machine/3*2)
}

// readMachineMemory returns the bytes that Linux and the control groups of the
// process allow, or math.MaxInt64 on other systems.
func readMachineMemory(root fs.FS) uint64 {
	bytes := uint64(math.MaxInt64)
	readLimit := func(name, format string, unit uint64) {
		data, _ := fs.ReadFile(root, name) // a missing file means no limit
		var n uint64
		if _, err := fmt.Sscanf(string(data), format, &n); err == nil && n > 0 {
			bytes = min(bytes, n*unit)
		}
	}
	readLimit("proc/meminfo", "MemTotal: %d", 1<<10)
	groups, _ := fs.ReadFile(root, "proc/self/cgroup") // as above
	for line := range strings.Lines(string(groups)) {
		controller, group, _ := strings.Cut(strings.TrimSpace(line), ":/")
		dir := "" // the limits of all parents apply, too
		for name := range strings.SplitSeq("/"+group, "/") {
			if dir = path.Join(dir, name); controller == "0:" {
				readLimit(path.Join("sys/fs/cgroup", dir, "memory.max"), "%d", 1)
			} else if strings.HasSuffix(controller, ":memory") { // version 1
				readLimit(path.Join("sys/fs/cgroup/memory", dir, "memory.limit_in_bytes"), "%d", 1)
			}
		}
	}
	return bytes
}
