// Package stack prepares the stack of a new goroutine for deep calls.
//
// A goroutine starts with a few KiB of stack. Each time that is too little, Go
// doubles the stack and adjusts every frame in it. A call of the API needs
// several of these steps, each with dozens of frames, which together can cost
// more than its handler. One step at the start has almost no frames to adjust.
package stack

// frameBytes makes the stack grow to 16 KiB, which is enough for most calls. It
// is also the largest size for which Go keeps free stacks for each CPU.
const frameBytes = 12 << 10

// Grow enlarges the stack of the calling goroutine, unless it is large already.
// Call it first in a short-lived goroutine that reads the state or sends a
// message.
func Grow() { reserve(false) }

// reserve has a large frame, for which Go makes room when the function begins.
// The frame is never touched.
//
//go:noinline
func reserve(isUsed bool) {
	if isUsed {
		var frame [frameBytes]byte
		use(&frame)
	}
}

//go:noinline
func use(*[frameBytes]byte) {}
