package stack

import (
	"testing"
	"unsafe"

	"github.com/alecthomas/assert/v2"
)

// A stack moves when it grows. After Grow, it has room for deep calls. The test
// fails if the compiler removes the frame of reserve.
func TestGrow(t *testing.T) {
	hasMoved := make(chan bool)
	go func() {
		var local byte
		Grow()
		before := uintptr(unsafe.Pointer(&local))
		descend(32)
		hasMoved <- uintptr(unsafe.Pointer(&local)) != before
	}()
	assert.False(t, <-hasMoved)
}

//go:noinline
func descend(depth int) byte {
	var frame [256]byte
	if depth > 0 {
		frame[depth] = descend(depth - 1)
	}
	return frame[depth/2]
}
