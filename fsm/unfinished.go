package fsm

import (
	"errors"
	"path/filepath"
	"strings"

	"example.com/chat/internal/files"
)

// RemoveUnfinished removes the parts of states and snapshots that a crash has
// left in a node's state directory. Open does that as well; a caller needs it
// when the disk is too full for Open. Unlike Open, it also removes the
// [Snapshots.KeptFiles].
func RemoveUnfinished(fs files.FS, dir string) error {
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
