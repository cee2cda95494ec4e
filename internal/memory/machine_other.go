//go:build !darwin && !windows

package memory

import "os"

func readMachine() uint64 { return readLinuxLimits(os.DirFS("/")) }
