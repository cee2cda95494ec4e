package diskfs

import (
	"errors"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"example.com/chat/internal/base/errno"
)

// spacePause is the time between two attempts to write to a full disk.
const spacePause = 250 * time.Millisecond

// cancelable is the category of a file that its writer can give up. A write to
// such a file does not wait for free space, but fails with errCanceled, which
// is not the node's fault.
//
// The tables of a compaction are cancelable. They can fill the disk by
// themselves, and a compaction that waited would never release that space.
const cancelable vfs.DiskWriteCategory = "cancelable"

var errCanceled = errors.New("canceled for lack of space")

// awaitSpace runs write, and retries it while the disk is full and the node
// runs. Such a write has lost nothing, unlike a sync or a close that fails.
func (w *Watched) awaitSpace(c vfs.DiskWriteCategory, write func() error) error {
	err := write()
	if !LacksSpace(err) || !w.isRunning() {
		return err
	}
	if c == cancelable {
		return errCanceled
	}

	w.spaceWaiters.Add(1)
	defer w.spaceWaiters.Add(-1)
	for LacksSpace(err) && w.isRunning() {
		time.Sleep(spacePause)
		err = write()
	}
	return err
}

// LacksSpace reports whether err means that the disk is full, or that the quota
// of the user is used up.
func LacksSpace(err error) bool {
	return err != nil && (errno.Is(err, syscall.ENOSPC) || errno.Is(err, syscall.EDQUOT))
}
