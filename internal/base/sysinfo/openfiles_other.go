//go:build !unix

package sysinfo

// CountOpen returns 0 and 0, because the numbers are unknown on this system.
func CountOpen() (open, limit int) { return 0, 0 }
