//go:build unix

package connlimit

import (
	"math"

	"golang.org/x/sys/unix"
)

// maxDescriptors returns the number of file descriptors that the process may
// have, or 0 if there is no limit.
func maxDescriptors() int {
	var r unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &r); err != nil || uint64(r.Cur) > math.MaxInt32 {
		return 0
	}
	return int(r.Cur)
}
