package config

import "fmt"

// UsageError is a mistake in the flags, the arguments or the configuration
// file. The program ends with exit code 64 after it, and systemd then does not
// start the node again. An error that can pass by itself, such as a port in
// use, must therefore not be a UsageError.
type UsageError struct{ error }

// UsageErrorf formats a [UsageError] as [fmt.Errorf] does.
func UsageErrorf(format string, args ...any) error {
	return UsageError{fmt.Errorf(format, args...)}
}
