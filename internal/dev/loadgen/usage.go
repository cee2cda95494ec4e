//go:build unix

package main

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

const mib = 1 << 20

// resourceUsage is the processor time of all nodes and clients and the number
// of disk flushes of this machine so far.
type resourceUsage struct{ cpuSeconds, diskFlushes float64 }

func (c *cluster) readUsage() resourceUsage {
	u := resourceUsage{cpuSeconds: cpuSeconds(os.Getpid()), diskFlushes: countDiskFlushes()}
	for _, p := range c.processes {
		u.cpuSeconds += cpuSeconds(p.cmd.Process.Pid)
	}
	return u
}

// addUsage adds the resource usage since an earlier one to a result.
func (c *cluster) addUsage(u resourceUsage, r *result, duration time.Duration) {
	now := c.readUsage()
	r.Extra["cpu_cores"] = (now.cpuSeconds - u.cpuSeconds) / duration.Seconds()
	r.Extra["disk_flushes_per_s"] = (now.diskFlushes - u.diskFlushes) / duration.Seconds()
	r.Extra["rss_mib"] = residentMiB(os.Getpid())
	for _, p := range c.processes {
		r.Extra["rss_mib_node"] = max(r.Extra["rss_mib_node"], residentMiB(p.cmd.Process.Pid))
	}
}

// cpuSeconds returns the processor time of a process, or 0 if the system does
// not report it.
func cpuSeconds(pid int) float64 {
	if pid == os.Getpid() {
		var r syscall.Rusage
		if syscall.Getrusage(syscall.RUSAGE_SELF, &r) != nil {
			return 0
		}
		seconds := func(t syscall.Timeval) float64 { return float64(t.Sec) + float64(t.Usec)/1e6 }
		return seconds(r.Utime) + seconds(r.Stime)
	}
	b, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat")
	// the process name in parentheses may contain spaces
	_, after, _ := strings.Cut(string(b), ") ")
	f := strings.Fields(after)
	if len(f) < 13 {
		return 0
	}
	user, _ := strconv.ParseFloat(f[11], 64)
	system, _ := strconv.ParseFloat(f[12], 64)
	return (user + system) / 100 // USER_HZ is 100 on every Linux
}

// residentMiB returns the resident memory of a process, or 0 if the system does
// not report it.
func residentMiB(pid int) float64 {
	b, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/statm")
	f := strings.Fields(string(b))
	if len(f) < 2 {
		return 0
	}
	pages, _ := strconv.ParseFloat(f[1], 64)
	return pages * float64(os.Getpagesize()) / mib
}

// writtenBytes returns the bytes that a process has written to disks, or 0 if
// the system does not report them.
func writtenBytes(pid int) int64 {
	b, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/io")
	_, after, _ := strings.Cut(string(b), "\nwrite_bytes: ")
	line, _, _ := strings.Cut(after, "\n")
	n, _ := strconv.ParseInt(line, 10, 64)
	return n
}

// countDiskFlushes returns the number of flushes of all disks, or 0 if the
// system does not report it.
func countDiskFlushes() (n float64) {
	stats, _ := filepath.Glob("/sys/block/*/stat") // fails only for a malformed pattern
	for _, s := range stats {
		b, _ := os.ReadFile(s)
		if f := strings.Fields(string(b)); len(f) > 15 {
			count, _ := strconv.ParseFloat(f[15], 64)
			n += count
		}
	}
	return n
}

// fileInfo identifies a file by its inode, because hard links give it several
// names.
type fileInfo struct {
	inode uint64
	size  int64
}

// walkFiles calls f for each name of a file below a directory. It skips files
// that disappear meanwhile.
func walkFiles(dir string, f func(fileInfo)) {
	_ = filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return nil
		}
		if info, err := d.Info(); err == nil {
			f(fileInfo{inodeOf(info), info.Size()})
		}
		return nil
	})
}

// inodeOf returns 0 if the system has no inodes.
func inodeOf(info fs.FileInfo) uint64 {
	if s, ok := info.Sys().(*syscall.Stat_t); ok {
		return s.Ino
	}
	return 0
}

// nodeDiskMiB returns the size of the state, of raft's log, and of the files of
// snapshots that the state does not share.
func nodeDiskMiB(dir string) (state, log, snapshots float64) {
	seen := map[uint64]bool{}
	sum := func(pattern string) (bytes float64) {
		names, _ := filepath.Glob(filepath.Join(dir, pattern)) // fails only for a malformed pattern
		for _, n := range names {
			walkFiles(n, func(f fileInfo) {
				if !seen[f.inode] || f.inode == 0 {
					bytes += float64(f.size)
				}
				seen[f.inode] = true
			})
		}
		return bytes / mib
	}
	return sum("fsm/state-*"), sum("log") + sum("raft.*"), sum("fsm/snapshots")
}

// ignoreInterrupt starts a process in a group of its own, to which a terminal
// does not send Ctrl-C.
func ignoreInterrupt(cmd *exec.Cmd) { cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} }
