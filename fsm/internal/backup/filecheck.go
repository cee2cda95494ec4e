package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"strings"

	"example.com/chat/fsm/bucket"
	"example.com/chat/internal/state"
)

const (
	// maxNamedFiles is the number of files that a [FileCheck] names.
	maxNamedFiles = 10
	// filesPerRead is the number of files that are read from a state at once.
	filesPerRead = 1000
)

// FileSource is a state that refers to files, such as a store.FSM.
type FileSource interface {
	StoredFiles(after string, limit int) ([]state.StoredFile, error)
}

// FileCheck looks for the files of a state in a bucket, and compares their
// sizes. It downloads none. The zero value begins with the first file.
type FileCheck struct {
	After string   `json:"after"` // the ID of the last file that was checked
	Files int      `json:"files"` // the number of checked files
	Bad   int      `json:"bad"`   // of these, the missing ones and those with a wrong size
	Named []string `json:"named"` // describes the first bad files
}

// Run checks the remaining files, and calls step after each batch of them. The
// state and the bucket may change meanwhile. Both have the files in the order
// of their IDs, so one listing is enough.
func (c *FileCheck) Run(ctx context.Context, b bucket.Bucket, s FileSource, step func(files int) error) error {
	next, stop := iter.Pull2(b.List(ctx, state.FileKeyPrefix, state.FileKeyPrefix+c.After))
	defer stop()

	listed := bucket.Object{}
	more := true
	for {
		files, err := s.StoredFiles(c.After, filesPerRead)
		if err != nil || len(files) == 0 {
			return err
		}

		for _, f := range files {
			want := bucket.Object{Key: state.FileKeyPrefix + f.ID, Size: f.Size}
			for more && err == nil && listed.Key < want.Key {
				listed, err, more = next()
			}
			if err == nil && listed != want {
				err = c.confirm(ctx, b, s, f)
			}
			if err != nil {
				return err
			}
			c.After = f.ID
			c.Files++
		}

		if err := step(len(files)); err != nil {
			return err
		}
	}
}

// confirm counts a file that the listing does not have as it should, unless the
// file was uploaded or deleted after the listing began. Once the result is
// certain, confirm makes no further requests.
func (c *FileCheck) confirm(ctx context.Context, b bucket.Bucket, s FileSource, f state.StoredFile) error {
	if len(c.Named) == maxNamedFiles {
		c.Bad++
		return nil
	}

	key := state.FileKeyPrefix + f.ID
	size, err := objectSize(ctx, b, key)
	problem := fmt.Sprintf("%s is %d bytes long instead of %d", key, size, f.Size)
	if errors.Is(err, fs.ErrNotExist) {
		problem = key + " is missing"
	} else if err != nil || size == f.Size {
		return err
	}

	files, err := s.StoredFiles(c.After, filesPerRead)
	for _, needed := range files {
		if needed == f {
			c.Bad++
			c.Named = append(c.Named, problem)
		}
	}
	return err
}

// Problem describes the bad files, and is empty if there are none.
func (c *FileCheck) Problem() string {
	if c.Bad == 0 {
		return ""
	}
	return fmt.Sprintf("the bucket lacks %d of the %d files of the newest state: %s",
		c.Bad, c.Files, strings.Join(c.Named, ", "))
}

func objectSize(ctx context.Context, b bucket.Bucket, key string) (int64, error) {
	r, err := b.Open(ctx, key)
	if err != nil {
		return 0, err
	}
	defer func() { _ = r.Close() }() // opened for reading
	return r.Seek(0, io.SeekEnd)
}
