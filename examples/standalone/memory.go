package main

import (
	"os"
	"runtime/debug"

	"example.com/chat/internal/base/sysinfo"
)

// limitMemory sets Go's memory limit to two thirds of available, which is the
// memory of the container, or else of the machine, in bytes. Without a limit,
// the heap grows to twice its live size, and the node must close connections
// while half of the memory is free. The last third is for floods, and for memory
// that Go does not count.
//
// GOMEMLIMIT wins, also as "off". Go ignores an empty value, and so does
// limitMemory.
func limitMemory(available uint64) {
	if os.Getenv("GOMEMLIMIT") == "" && available != sysinfo.Unknown {
		debug.SetMemoryLimit(int64(available / 3 * 2))
	}
}
