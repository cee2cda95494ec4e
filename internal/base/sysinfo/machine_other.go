//go:build !darwin && !windows

package sysinfo

import "os"

func readMachine() uint64 { return readLinuxLimits(os.DirFS("/")) }
