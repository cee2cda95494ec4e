//go:build unix

package config

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
)

// checkOwner protects against other users of the machine. In a directory in
// which everybody can create files, such as /tmp, another user could have
// placed a secret or a data directory, and could then read all data. So
// checkOwner rejects a path that leads through an entry of such a directory,
// unless the entry belongs to this user or to root.
func checkOwner(name string) error {
	name, err := filepath.Abs(name)
	if err != nil {
		return err
	}

	for dir := filepath.Dir(name); dir != name; name, dir = dir, filepath.Dir(dir) {
		parent, parentErr := os.Stat(dir)
		info, err := os.Lstat(name)
		// The caller creates a missing file, or gets the same error itself.
		if parentErr != nil || err != nil {
			continue
		}

		owner := int(info.Sys().(*syscall.Stat_t).Uid)
		isShared := parent.Mode().Perm()&0o002 != 0
		isTrusted := owner == os.Geteuid() || owner == 0
		if isShared && !isTrusted {
			return fmt.Errorf("%s belongs to user %d, who could read all data; "+
				"if it contains your node's data, run the node as that user, or use chown -R %d on it; "+
				"otherwise use a directory in which other users cannot create files", name, owner, os.Geteuid())
		}

		if target, err := filepath.EvalSymlinks(name); err == nil && info.Mode().Type() == os.ModeSymlink {
			if err := checkOwner(target); err != nil {
				return err
			}
		}
	}
	return nil
}

// IsMountPoint reports whether a directory exists, and is on another file
// system than its parent.
func IsMountPoint(dir string) bool {
	var inside, parent syscall.Stat_t
	if err := syscall.Stat(dir, &inside); err != nil {
		return false
	}
	if err := syscall.Stat(filepath.Join(dir, ".."), &parent); err != nil {
		return false
	}
	return inside.Dev != parent.Dev
}
