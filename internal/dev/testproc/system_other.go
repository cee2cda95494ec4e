//go:build !unix

package testproc

import (
	"os"
	"syscall"
)

// Without Unix, there are no groups, and two packages may link at a time.

func attributes(bool) *syscall.SysProcAttr { return nil }

func killGroup(int) {}

func lockFile(*os.File) error { return nil }
