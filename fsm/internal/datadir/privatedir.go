package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"example.com/chat/fsm/internal/diskfs"
)

// ensurePrivateDir creates a directory that only its owner can access. If the
// directory exists, ensurePrivateDir checks its mode. It corrects the mode if
// the directory is empty, or if it is a data directory to which only the group
// has access: Kubernetes gives the group access to all files of a volume when a
// pod with fsGroup starts.
func ensurePrivateDir(path string) error {
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return CreateDir(path)
	}
	if err != nil {
		return err
	}
	if !info.IsDir() {
		return fmt.Errorf("%s is not a directory", path)
	}
	if info.Mode().Perm()&0o077 == 0 || runtime.GOOS == "windows" {
		return nil
	}

	entries, err := os.ReadDir(path)
	if err != nil {
		return err
	}
	entries = slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return e.Name() == "lost+found" })

	// raft.db is the first file that a node creates in its directory.
	isData := slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return strings.HasPrefix(e.Name(), "raft.db") })
	isGroupOnly := info.Mode().Perm()&0o007 == 0
	if len(entries) == 0 || (isData && isGroupOnly) {
		// Chmod fails if another user owns the directory, for example if it is
		// the root of a volume, or if the user ID of the node has changed.
		if err := os.Chmod(path, 0o700); err != nil {
			//nolint:errorlint // The general advice about permissions would mislead.
			return fmt.Errorf("%v; %s", err, adviseDir(path, entries, isData))
		}
		return nil
	}

	if !isData {
		return fmt.Errorf("%s is accessible to other users, and contains files that are not from a node; %s",
			path, adviseDir(path, entries, false))
	}
	return fmt.Errorf("%s contains password hashes and messages, but its mode %v gives access to other users: "+
		"set it to 700 with chmod",
		path, info.Mode().Perm())
}

// adviseDir returns the next step for a directory that a node cannot make
// private. It advises a new directory only if that leaves no data behind.
func adviseDir(path string, entries []fs.DirEntry, isData bool) string {
	if isData {
		return fmt.Sprintf("the directory contains a node's data, so keep it: run the node as its owner, "+
			"or give it to this user with chown -R %d %s", os.Geteuid(), path)
	}

	for _, e := range entries {
		inside := filepath.Join(path, e.Name())
		if _, err := os.Stat(filepath.Join(inside, identityFile)); err == nil {
			return inside + " contains a node's data, so use that directory if it belongs to this node"
		} else if e.IsDir() && errors.Is(err, fs.ErrPermission) {
			return inside + " may contain a node's data, but this user cannot read it; check that first"
		}
	}
	return "use a new directory inside it, which the node creates"
}

// CreateDir durably creates a directory and its missing parents. Only the owner
// has access to them.
func CreateDir(path string) error {
	parent := filepath.Dir(path)
	if _, err := os.Stat(parent); errors.Is(err, fs.ErrNotExist) {
		if err := CreateDir(parent); err != nil {
			return err
		}
	}
	return diskfs.FS{FS: diskfs.Disk}.MakeDir(path)
}
