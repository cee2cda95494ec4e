package store

import (
	"context"
	"fmt"
	"io"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"example.com/chat/internal/base/chaterr"
)

func isTable(name string) bool { return filepath.Ext(name) == ".sst" }

// sendTable writes a table to w and verifies the checksum of each block. It
// reads the file only once, so the bytes that it writes are those that it has
// verified. If a block is corrupt, the blocks before it may already have been
// written.
func sendTable(w io.Writer, f vfs.File, size int64) error {
	t := &forwardedTable{File: f, w: w, size: size}
	err := validateBlocks(t)
	switch {
	case t.writeErr != nil:
		return t.writeErr
	case err != nil:
		return fmt.Errorf("%w: %w", chaterr.ErrCorrupt, err)
	}

	for err == nil {
		err = t.forward()
	}
	if t.bufOffset < size { // a short file or a closed stream also gives io.EOF
		return err
	}
	return nil
}

// validateBlocks reads all blocks of a table, in file order, and verifies their
// checksums.
func validateBlocks(f sstable.ReadableFile) error {
	file, err := sstable.NewSimpleReadable(f)
	if err != nil {
		return err
	}
	r, err := sstable.NewReader(context.Background(), file, sstable.ReaderOptions{})
	if err != nil {
		return err
	}
	defer func() { _ = r.Close() }() // opened for reading
	return r.ValidateBlockChecksums()
}

// forwardedTable is a table file that is written to w while it is read. It
// reads the file in parts, and writes each part to w when the next one is
// needed. Reads elsewhere, such as those of the index at the end, go to the
// file directly and write nothing.
type forwardedTable struct {
	vfs.File
	w         io.Writer
	writeErr  error // error of w
	size      int64
	buf       []byte
	bufOffset int64 // file offset of buf
}

// ReadAt is not safe for concurrent use.
func (t *forwardedTable) ReadAt(p []byte, off int64) (n int, err error) {
	if off < t.bufOffset || off > t.bufOffset+int64(len(t.buf)) {
		return t.File.ReadAt(p, off)
	}
	for {
		n += copy(p[n:], t.buf[off+int64(n)-t.bufOffset:])
		if n == len(p) {
			return n, nil
		}
		if err := t.forward(); err != nil {
			return n, err
		}
	}
}

// forward writes buf to w and reads the next part of the file. It returns
// io.EOF at the end.
func (t *forwardedTable) forward() error {
	_, t.writeErr = t.w.Write(t.buf)
	if t.writeErr != nil {
		return t.writeErr
	}

	t.bufOffset += int64(len(t.buf))
	left := t.size - t.bufOffset
	if left == 0 {
		t.buf = nil
		return io.EOF
	}

	if t.buf == nil {
		t.buf = make([]byte, min(copyBufferSize, left))
	}
	t.buf = t.buf[:min(int64(len(t.buf)), left)]
	n, err := t.File.ReadAt(t.buf, t.bufOffset)
	if n == len(t.buf) {
		return nil
	}
	return fmt.Errorf("%d bytes at %d of %d: %w", n, t.bufOffset, t.size, err)
}

// Close does nothing: the caller of sendTable closes the file.
func (*forwardedTable) Close() error { return nil }
