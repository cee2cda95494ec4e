//go:build !unix

package datadir

// fileID identifies a directory among all on this machine.
func fileID(path string) string { return path }
