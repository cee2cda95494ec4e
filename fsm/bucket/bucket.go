// Package bucket defines the place where a cluster stores bytes outside its
// log: the files of users, and the continuous backup. [OpenDir] returns a
// [Bucket] in a directory, and package s3 one in Amazon S3 or a compatible
// service. Package buckettest checks your own implementation.
package bucket

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"strings"
)

// Bucket stores objects under keys. It must be private, because it receives the
// files of users and, with a continuous backup, all messages and password
// hashes. [CheckKey] describes the keys. Some services store them as a tree, so
// beside a key such as "a/b" there is no key "a", "a-b" or "a.b".
//
// An implementation must be safe for concurrent use, also by several processes.
// After Put or Delete has returned, each call of each process must see the
// change. A call should return when its context ends.
type Bucket interface {
	// Put stores the size bytes of r durably, and replaces an object with the
	// same key. It stores all bytes or nothing: if r fails, even in place of
	// its io.EOF, or has more or fewer bytes, the key keeps its former object;
	// see [ExactReader]. After other errors the new object may exist. Objects
	// can be large, so Put should not hold them in memory.
	Put(ctx context.Context, key string, r io.Reader, size int64) error

	// Open returns the bytes of an object, or an error that wraps
	// [fs.ErrNotExist]. ctx also applies to the reader, which the caller must
	// close.
	Open(ctx context.Context, key string) (io.ReadSeekCloser, error)

	// List returns the objects whose keys begin with prefix and are greater
	// than after, in the order of the bytes of the keys. Both arguments can be
	// empty, and need not be keys. An error ends the sequence. The caller may
	// put and delete objects meanwhile, and the sequence may or may not have
	// them.
	List(ctx context.Context, prefix, after string) iter.Seq2[Object, error]

	// Delete removes an object durably. It succeeds if there is none.
	Delete(ctx context.Context, key string) error
}

// Versioner is an optional interface of a [Bucket] whose service can keep old
// versions of objects. A node warns of such a bucket, because it keeps what
// users have deleted.
type Versioner interface {
	// KeepsVersions reports whether deleted and replaced objects stay in the
	// service, as far as earlier calls have shown. It must not block.
	KeepsVersions() bool
}

// SpaceReporter is an optional interface of a [Bucket] that can become full,
// such as a [Dir]. While little space is free, a node rejects the uploads of
// users, and skips the base backups that only make a restore faster. So the
// rest remains for messages and the continuous backup.
type SpaceReporter interface {
	// Space returns the free space and the capacity in bytes. Both are 0 if
	// they are unknown. A node calls it for each 256 KiB of an upload.
	Space() (free, total uint64)
}

// Object describes an object in the result of [Bucket.List].
type Object struct {
	Key  string
	Size int64 // in bytes
}

// These limits in bytes fit S3 and the usual file systems.
const (
	maxKeySize  = 512
	maxNameSize = 200
)

// CheckKey returns an error that wraps [fs.ErrInvalid] unless key is valid. A
// key has at most 512 bytes, and consists of names with slashes between them. A
// name has 1 to 200 ASCII letters, digits, dots, dashes and underscores, and
// does not begin with a dot.
func CheckKey(key string) error {
	valid := len(key) <= maxKeySize
	for name := range strings.SplitSeq(key, "/") {
		valid = valid && isValidName(name)
	}
	if !valid {
		return fmt.Errorf("key %.80q: %w: want names of letters, digits, dots, dashes and underscores, "+
			"with slashes between them", key, fs.ErrInvalid)
	}
	return nil
}

func isValidName(name string) bool {
	isForbidden := func(c rune) bool {
		return (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') && (c < '0' || c > '9') && c != '.' && c != '-' && c != '_'
	}
	return name != "" && len(name) <= maxNameSize && name[0] != '.' && !strings.ContainsFunc(name, isForbidden)
}

// ExactReader returns a reader for implementations of [Bucket.Put]. The reader
// has the bytes of r, and fails if they are more or fewer than size.
//
// A server stores an object as soon as it has the last byte, when it is too
// late for an error. So the reader returns its last byte only after r has
// returned io.EOF. For the size 0, read it once before you store the object.
func ExactReader(r io.Reader, size int64) io.Reader {
	e := &exactReader{r: r, size: size, left: size}
	if size < 0 {
		e.err = fmt.Errorf("size %d: %w: want 0 or more bytes", size, fs.ErrInvalid)
	}
	return e
}

type exactReader struct {
	r          io.Reader
	size, left int64
	err        error // the result of all further reads
}

func (e *exactReader) Read(p []byte) (n int, err error) {
	if e.err != nil || len(p) == 0 {
		return 0, e.err
	}

	if e.left > 0 {
		n, err = e.r.Read(p[:min(int64(len(p)), e.left)])
		e.left -= int64(n)
	}
	if e.left == 0 && err == nil {
		if _, err = io.ReadFull(e.r, make([]byte, 1)); err == nil {
			err = fmt.Errorf("%w: the data is longer than %d bytes", fs.ErrInvalid, e.size)
		}
	}
	if err == io.EOF && e.left > 0 {
		err = fmt.Errorf("the data has %d of %d bytes: %w", e.size-e.left, e.size, io.ErrUnexpectedEOF)
	}

	e.err = err
	if err != nil && err != io.EOF {
		return 0, err
	}
	return n, err
}
