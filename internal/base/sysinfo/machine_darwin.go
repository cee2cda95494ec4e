package sysinfo

import "golang.org/x/sys/unix"

func readMachine() uint64 {
	bytes, err := unix.SysctlUint64("hw.memsize")
	if err != nil {
		return Unknown
	}
	return bytes
}
