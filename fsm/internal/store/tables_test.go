package store

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"testing"

	"github.com/alecthomas/assert/v2"
	"github.com/cockroachdb/pebble/v2/objstorage/objstorageprovider"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/randomized"
)

// buildTable returns a table with a filter and with values of the given size.
func buildTable(t *testing.T, keys, size int) []byte {
	t.Helper()
	fs := vfs.NewMem()
	f, err := fs.Create("x.sst", vfs.WriteCategoryUnspecified)
	assert.NoError(t, err)
	o := storeOptions()
	o.EnsureDefaults()
	w := sstable.NewWriter(objstorageprovider.NewFileWritable(f), o.MakeWriterOptions(0, sstable.TableFormatMax))

	r := rand.NewChaCha8([32]byte{})
	value := make([]byte, size)
	for i := range keys {
		_, _ = r.Read(value) // never fails
		assert.NoError(t, w.Set(fmt.Appendf(nil, "%08d", i), value))
	}
	assert.NoError(t, w.Close())

	b, err := fs.UnsafeGetFileDataBuffer("x.sst")
	assert.NoError(t, err)
	return b
}

// sendTableBytes calls sendTable for a file with the content b.
func sendTableBytes(t *testing.T, b []byte, w io.Writer) error {
	t.Helper()
	fs := vfs.NewMem()
	f, err := fs.Create("x.sst", vfs.WriteCategoryUnspecified)
	assert.NoError(t, err)
	if _, err := f.Write(bytes.Clone(b)); err != nil { // MemFS overwrites the buffer
		t.Fatal(err)
	}
	assert.NoError(t, f.Close())

	if f, err = fs.Open("x.sst"); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }() // opened for reading
	return sendTable(w, f, int64(len(b)))
}

// A table with any number of parts and blocks of any size is written unchanged.
func TestSendTable(t *testing.T) {
	for _, tt := range []struct{ keys, size int }{{1, 1}, {100, 100}, {5000, 300}, {100, 50_000}, {3, 3 * copyBufferSize}, {1, copyBufferSize - 100}, {20_000, 10}} {
		want := buildTable(t, tt.keys, tt.size)
		var got bytes.Buffer
		if err := sendTableBytes(t, want, &got); err != nil || !bytes.Equal(got.Bytes(), want) {
			t.Errorf("%d values of %d bytes: wrote %d of %d bytes, %v", tt.keys, tt.size, got.Len(), len(want), err)
		}
	}
}

// A table in which any bit is changed is not sent to its end.
func TestSendTable_Corrupt(t *testing.T) {
	heavy.Only(t)
	good := buildTable(t, 5000, 300)
	r := randomized.Rand(t)
	places := []int{0, 1, copyBufferSize - 1, copyBufferSize, len(good) - 1}
	for range heavy.Choose(30, 300) {
		places = append(places, r.IntN(len(good)), len(good)-1-r.IntN(4000))
	}

	for _, at := range places {
		bad := bytes.Clone(good)
		bad[at] ^= 1 << r.IntN(8)
		var got bytes.Buffer
		if err := sendTableBytes(t, bad, &got); !errors.Is(err, chaterr.ErrCorrupt) || got.Len() == len(bad) {
			t.Errorf("byte %d of %d: wrote %d bytes, %v", at, len(bad), got.Len(), err)
		}
	}

	for _, left := range []int{0, 10, len(good) / 2, len(good) - 1} {
		if err := sendTableBytes(t, good[:left], io.Discard); !errors.Is(err, chaterr.ErrCorrupt) {
			t.Errorf("%d of %d bytes: %v", left, len(good), err)
		}
	}
}

// An error of the writer counts neither as corruption nor, if it is the io.EOF
// of a closed stream, as the end of the table.
func TestSendTable_WriteError(t *testing.T) {
	b := buildTable(t, 5000, 300)
	for accepted := range 1 + len(b)/copyBufferSize {
		n := 0
		w := writerFunc(func(p []byte) (int, error) {
			n += len(p)
			if n > accepted*copyBufferSize {
				return 0, io.EOF
			}
			return len(p), nil
		})
		if err := sendTableBytes(t, b, w); !errors.Is(err, io.EOF) || errors.Is(err, chaterr.ErrCorrupt) {
			t.Errorf("error after %d parts: %v", accepted, err)
		}
	}
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }
