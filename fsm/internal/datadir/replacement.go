package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// Package offline replaces a data directory by renaming directories beside it.
// These suffixes are appended to the path of the data directory.
const (
	// ReplacementSuffix marks the new directory while it is being filled.
	ReplacementSuffix = ".unfinished"
	// AsideSuffix, followed by a dash and a number, marks the old directory
	// after a recovery, also a point-in-time recovery.
	AsideSuffix = ".before-recover"
)

// ResolvePath returns the absolute path of a data directory, with symbolic
// links resolved. A rename needs this path, because it would otherwise replace
// the link instead of the directory. The directory need not exist.
func ResolvePath(dir string) (string, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return "", err
	}
	if _, err := os.Lstat(dir); errors.Is(err, fs.ErrNotExist) {
		return dir, nil
	}
	return filepath.EvalSymlinks(dir)
}

// CheckNoReplacement returns an error that wraps [fs.ErrExist] while a restore
// or a recovery replaces the data directory, and after one was interrupted. The
// data directory may be missing at that time, so a node that started could form
// a new, empty cluster.
func CheckNoReplacement(dir string) error {
	dir, err := ResolvePath(dir)
	if err != nil {
		return err
	}
	if _, err := os.Lstat(dir + ReplacementSuffix); err != nil {
		return nil
	}

	step := "delete " + dir + ReplacementSuffix + ", and retry the command"
	if _, err := os.Lstat(dir + AsideSuffix + "-1"); err == nil {
		step += fmt.Sprintf("; if %s had data before the command and is missing, "+
			"first give that name to the newest %s-*", dir, dir+AsideSuffix)
	}
	return fmt.Errorf("%s: %w: a restore or a recovery is not finished; "+
		"wait for it to finish or, if it was interrupted, %s",
		dir+ReplacementSuffix, fs.ErrExist, step)
}
