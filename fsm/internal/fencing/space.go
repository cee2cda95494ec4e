package fencing

import (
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
