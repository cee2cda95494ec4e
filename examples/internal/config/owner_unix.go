//go:build unix

package config

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
)

// checkOwner refuses a path that leads through a file of another user in a
// directory in which all users can create files.
func checkOwner(name string) error {
	name, err := filepath.Abs(name)
	if err != nil {
		return err
	}
	for dir := filepath.Dir(name); dir != name; name, dir = dir, filepath.Dir(dir) {
		parent, parentErr := os.Stat(dir)
		info, err := os.Lstat(name)
		// the caller creates the file, or gets the error when it opens the file
		if parentErr != nil || err != nil {
			continue
		}
		owner := int(info.Sys().(*syscall.Stat_t).Uid)
		if parent.Mode().Perm()&0o002 != 0 && owner != os.Geteuid() && owner != 0 {
			return fmt.Errorf("%s belongs to user %d, who could read all data; use a directory in which other users cannot create files", name, owner)
		}
		if target, err := filepath.EvalSymlinks(name); err == nil && info.Mode().Type() == os.ModeSymlink {
			if err := checkOwner(target); err != nil {
				return err
			}
		}
	}
	return nil
}
