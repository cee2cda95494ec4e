package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// replacementSuffix ends the name of the directory that Restore and Recover
// fill, beside the data directory.
const replacementSuffix = ".unfinished"

// resolvePath returns an absolute path whose last element is no symbolic link.
// A rename would replace the link and not its target.
func resolvePath(dir string) (string, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return "", err
	}
	if _, err := os.Lstat(dir); errors.Is(err, fs.ErrNotExist) {
		return dir, nil
	}
	return filepath.EvalSymlinks(dir)
}

// checkNoReplacement fails while Restore or Recover replace a data directory,
// and after they were interrupted. A node that started then could form an empty
// cluster.
func checkNoReplacement(dir string) error {
	dir, err := resolvePath(dir)
	if err != nil {
		return err
	}
	if _, err := os.Lstat(dir + replacementSuffix); err != nil {
		return nil
	}
	step := "delete it, and repeat the command"
	if _, err := os.Lstat(dir + asideSuffix + "-1"); err == nil {
		step += fmt.Sprintf("; if the command was a recovery and %s is missing, first give that name to the newest %s-*", dir, dir+asideSuffix)
	}
	return fmt.Errorf("%s: %w: a restore or a recovery is not finished; wait for its end or, if it was interrupted, %s",
		dir+replacementSuffix, fs.ErrExist, step)
}

// createReplacement creates an empty directory that can later get the name dir.
// It never uses or removes an existing directory.
func createReplacement(dir string) (path string, err error) {
	if err := checkNoReplacement(dir); err != nil {
		return "", err
	}
	if _, err := os.Stat(filepath.Dir(dir)); errors.Is(err, fs.ErrNotExist) {
		if err := createDir(filepath.Dir(dir)); err != nil {
			return "", err
		}
	}
	if err := checkRenamable(dir); err != nil {
		return "", err
	}
	path = dir + replacementSuffix
	return path, os.Mkdir(path, 0o700)
}

// checkRenamable moves an empty directory from dir to its parent. That fails
// for all mount points, also for those whose parent is on the same device.
func checkRenamable(dir string) error {
	inside, err := os.MkdirTemp(dir, "rename-test-")
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	outside := dir + "." + filepath.Base(inside)
	if err := os.Rename(inside, outside); err != nil {
		return errors.Join(fmt.Errorf("%s cannot be replaced, because it is a mount point or its parent is not writable (%v): "+
			"create %s with mode 700, move all files of the node into it, and use it as the data directory from now on",
			dir, errors.Unwrap(err), filepath.Join(dir, "chat")), os.Remove(inside))
	}
	return os.Remove(outside)
}
