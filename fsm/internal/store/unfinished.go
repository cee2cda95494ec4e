package store

import (
	"errors"
	"path/filepath"
	"strings"

	"example.com/chat/fsm/internal/diskfs"
)

// RemoveUnfinished frees disk space in the directory of an FSM that is not
// open. It removes the parts of states and snapshots that a crash has left.
// [Open] does that as well, but the disk may be too full for a node to get that
// far. Unlike Open, RemoveUnfinished also removes the [Snapshots.KeptFiles].
func RemoveUnfinished(fs diskfs.FS, dir string) error {
	errs := []error{fs.RemoveAll(filepath.Join(dir, keptDirName))}
	for _, parent := range []string{dir, filepath.Join(dir, "snapshots")} {
		names, _ := fs.SortedNames(parent) // none before the first snapshot
		for _, name := range names {
			if strings.HasSuffix(name, tempSuffix) {
				errs = append(errs, fs.RemoveAll(filepath.Join(parent, name)))
			}
		}
	}
	return errors.Join(errs...)
}
