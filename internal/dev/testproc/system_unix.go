//go:build unix

package testproc

import (
	"os"
	"syscall"
)

func killGroup(id int) {
	_ = syscall.Kill(-id, syscall.SIGKILL) // fails if the group has ended
}

// lockFile waits for a lock that lasts until the file is closed.
func lockFile(file *os.File) error { return syscall.Flock(int(file.Fd()), syscall.LOCK_EX) }
