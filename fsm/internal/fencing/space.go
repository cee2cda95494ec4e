package fencing

import (
	"context"
	"fmt"
	"io"
	"strings"

	"example.com/chat/fsm/bucket"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/state"
)

// spaceCheckBytes is how much an upload writes between two checks of the free
// space. So the 128 uploads of a node take at most 32 MiB of the reserve.
const spaceCheckBytes = 256 << 10

var errFull = fmt.Errorf("%w: the bucket has no space for this file; ask an operator to add disk space",
	chaterr.ErrNoSpace)

// limitToSpace returns the reader for the content of an object. Only the files
// of users have a limit, so the lease and the backup continue without them.
func (b *Bucket) limitToSpace(key string, r io.Reader, size int64) io.Reader {
	disk, ok := b.options.Bucket.(bucket.SpaceReporter)
	if !ok || !strings.HasPrefix(key, state.FileKeyPrefix) {
		return r
	}
	return &spaceReader{r: r, disk: disk, reserve: b.options.UploadReserve, left: uint64(size)}
}

// CheckSpace fails with [chaterr.ErrNoSpace] unless size bytes fit into the
// bucket above the reserve. Call it before storing optional objects. It succeeds
// if the bucket does not report its space. [Cause] returns the figures.
func (b *Bucket) CheckSpace(ctx context.Context, size uint64) error {
	disk, ok := b.options.Bucket.(bucket.SpaceReporter)
	if !ok {
		return nil
	}

	var free, total uint64
	err := b.call(ctx, func(context.Context) error {
		free, total = disk.Space()
		return nil
	})
	if err != nil || total == 0 {
		return err
	}

	reserve := b.options.UploadReserve(total)
	if free >= reserve+size {
		return nil
	}

	sizeMiB := (size + 1<<20 - 1) >> 20 // rounded up
	cause := fmt.Errorf("the bucket lacks space: its disk has %d MiB free, but needs %d MiB plus a reserve of %d MiB",
		free>>20, sizeMiB, reserve>>20)
	return privateError{chaterr.ErrNoSpace, cause}
}

// spaceReader fails with errFull as soon as the rest of a file does not fit
// above the reserve. One check at the start would miss concurrent uploads, and
// a count of reserved bytes would miss those of other nodes.
type spaceReader struct {
	r       io.Reader
	disk    bucket.SpaceReporter
	reserve func(total uint64) uint64

	left    uint64 // bytes of the file
	allowed int    // bytes until the next check
}

func (s *spaceReader) Read(p []byte) (int, error) {
	if s.allowed == 0 {
		if free, total := s.disk.Space(); total > 0 && free < s.reserve(total)+s.left {
			return 0, errFull
		}
		s.allowed = spaceCheckBytes
	}

	n, err := s.r.Read(p[:min(len(p), s.allowed)])
	s.left -= uint64(n)
	s.allowed -= n
	return n, err
}
