//go:build !unix

package config

// checkOwner accepts all files, because they have no numeric owner on this
// system.
func checkOwner(string) error { return nil }

// IsMountPoint returns false, because this system does not tell.
func IsMountPoint(string) bool { return false }
