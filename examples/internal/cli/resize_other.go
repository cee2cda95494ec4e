//go:build !unix

package cli

// onResize does nothing, because this system has no signal for a new size. The
// next prompt uses the new size.
func onResize(func()) (stop func()) { return func() {} }
