package bucket_test

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/fsm/bucket"
	"example.com/chat/fsm/bucket/buckettest"
	"example.com/chat/internal/dev/need"
)

func openDir(t *testing.T, path string) *bucket.Dir {
	t.Helper()
	d, err := bucket.OpenDir(path)
	assert.NoError(t, err)
	return d
}

func put(t *testing.T, b bucket.Bucket, key string) {
	t.Helper()
	assert.NoError(t, b.Put(t.Context(), key, strings.NewReader("x"), 1))
}

// TestDir also expects that failed Puts and deleted objects leave nothing.
func TestDir(t *testing.T) {
	path := filepath.Join(t.TempDir(), "new", "bucket")
	buckettest.Run(t, openDir(t, path))
	top, _ := filepath.Glob(path + "/*")
	below, _ := filepath.Glob(path + "/*/*")
	if len(top) != 1 || len(below) != 0 {
		t.Errorf("got the files %q and %q, want only the empty directory of unfinished files", top, below)
	}
}

func TestDir_UnsafeKeys(t *testing.T) {
	parent := t.TempDir()
	d := openDir(t, filepath.Join(parent, "bucket"))

	for _, key := range []string{
		"", "..", "../a", "a/../../b", "/a", "a/", "a//b", ".unfinished/a", `a\b`, "a\x00", "a b", "ä", "c:a",
		strings.Repeat("a", 201), strings.Repeat("a/", 256) + "a",
	} {
		_, openErr := d.Open(t.Context(), key)
		putErr := d.Put(t.Context(), key, strings.NewReader(""), 0)
		deleteErr := d.Delete(t.Context(), key)
		for _, err := range []error{openErr, putErr, deleteErr} {
			if !errors.Is(err, fs.ErrInvalid) {
				t.Errorf("%q: got %v, want %v", key, err, fs.ErrInvalid)
			}
		}
	}
	if entries, err := os.ReadDir(parent); err != nil || len(entries) > 0 {
		t.Errorf("got %v, %v, want no files", entries, err)
	}

	put(t, openDir(t, parent), "secret")
	for o, err := range d.List(t.Context(), "../", "") {
		t.Errorf("List has left the directory: %v, %v", o, err)
	}
}

func TestDir_Private(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no modes")
	}
	path := filepath.Join(t.TempDir(), "bucket")
	put(t, openDir(t, path), "a/b/c")
	for _, name := range []string{"", ".unfinished", "a", "a/b", "a/b/c"} {
		if info, err := os.Stat(filepath.Join(path, name)); err != nil || info.Mode().Perm()&0o077 != 0 {
			t.Errorf("%q: got %v, %v, want no access for other users", name, info, err)
		}
	}
}

// TestDir_Leftovers expects that a second process removes what a crash has
// left, but not the file of a Put that still runs, and lists neither.
func TestDir_Leftovers(t *testing.T) {
	path := t.TempDir()
	r, w := io.Pipe()
	first := openDir(t, path)
	result := make(chan error)
	go func() { result <- first.Put(t.Context(), "slow", r, 2) }()
	_, err := w.Write([]byte("a"))
	assert.NoError(t, err)

	leftover := filepath.Join(path, ".unfinished", "CRASHED")
	old := time.Now().Add(-2 * time.Hour)
	assert.NoError(t, os.WriteFile(leftover, nil, 0o600))
	assert.NoError(t, os.Chtimes(leftover, old, old))

	second := openDir(t, path)
	for o, err := range second.List(t.Context(), "", "") {
		t.Errorf("List returns %v, %v", o, err)
	}

	put(t, second, "other")
	if _, err := os.Stat(leftover); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the leftover: got %v, want %v", err, fs.ErrNotExist)
	}

	_, err = w.Write([]byte("b"))
	if err := errors.Join(err, w.Close(), <-result); err != nil {
		t.Errorf("the slow Put: %v", err)
	}
}

// TestDir_SeveralSyncs: an object may end exactly where Put syncs, and is still
// rejected if its reader has more.
func TestDir_SeveralSyncs(t *testing.T) {
	const syncBytes = 2 << 20
	d := openDir(t, t.TempDir())
	content := strings.Repeat("x", syncBytes+1)
	if err := d.Put(t.Context(), "a", strings.NewReader(content), syncBytes); err == nil {
		t.Error("Put has accepted more bytes than its size")
	}

	for _, size := range []int{syncBytes, syncBytes + 1} {
		assert.NoError(t, d.Put(t.Context(), "a", strings.NewReader(content[:size]), int64(size)))
		if got, err := os.ReadFile(filepath.Join(d.String(), "a")); err != nil || len(got) != size {
			t.Errorf("got %d bytes and %v, want %d", len(got), err, size)
		}
	}
}

// Whoever can write to the directory must not reach other files of a node.
func TestDir_LinkLeavesBucket(t *testing.T) {
	path := t.TempDir()
	outside := t.TempDir()
	secret := filepath.Join(outside, "secret")
	d := openDir(t, path)
	assert.NoError(t, os.WriteFile(secret, []byte("secret"), 0o600))
	assert.NoError(t, os.Chtimes(secret, time.Time{}, time.Now().Add(-24*time.Hour)))
	for name, target := range map[string]string{"dir": outside, "file": secret, ".unfinished": outside} {
		need.System(t, os.Symlink(target, filepath.Join(path, name)))
	}

	for _, key := range []string{"file", "dir/secret"} {
		_, err := d.Open(t.Context(), key)
		assert.Error(t, err, key)
		for _, err = range d.List(t.Context(), key, "") {
			assert.Error(t, err, key)
		}
	}
	assert.Error(t, d.Delete(t.Context(), "dir/secret"))
	assert.Error(t, d.Put(t.Context(), "dir/new", strings.NewReader("x"), 1))

	left, _ := filepath.Glob(filepath.Join(outside, "*"))
	assert.Equal(t, []string{secret}, left)
}
