//go:build unix

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
)

// checkOwner refuses a file of another user in a directory in which all users can create files.
func checkOwner(name string) error {
	name = filepath.Clean(name)
	dir, dirErr := os.Stat(filepath.Join(name, ".."))
	info, err := os.Lstat(name)
	if dirErr != nil || err != nil || dir.Mode().Perm()&0o002 == 0 {
		return nil // the caller gets the error when it opens the file
	}
	if owner := int(info.Sys().(*syscall.Stat_t).Uid); owner != os.Geteuid() && owner != 0 {
		return fmt.Errorf("%s belongs to user %d, who could read all data; use a directory in which other users cannot create files", name, owner)
	}
	return nil
}
