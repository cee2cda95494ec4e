//go:build unix

package sysinfo

import (
	"math"
	"os"
	"syscall"
)

// CountOpen returns the number of open files of the process, sockets included,
// and their limit. Both are 0 if they are unknown.
func CountOpen() (open, limit int) {
	var l syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &l) != nil {
		return 0, 0
	}
	names, err := os.ReadDir("/dev/fd")
	if err != nil {
		return 0, 0
	}
	return len(names), int(min(uint64(l.Cur), math.MaxInt32))
}
