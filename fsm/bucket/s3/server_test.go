//go:build unix

package s3

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/fsm/bucket/buckettest"
	"example.com/chat/internal/dev/s3test"
)

// TestSeaweedFS has all tests with a real server, so that they share its start.
func TestSeaweedFS(t *testing.T) {
	server := s3test.Start(t)
	t.Setenv("AWS_ACCESS_KEY_ID", server.AccessKey)
	t.Setenv("AWS_SECRET_ACCESS_KEY", server.SecretKey)
	b := mustOpen(t, server.URL("a/b"))
	t.Run("Contract", func(t *testing.T) { buckettest.Run(t, b) })
	t.Run("Mistakes", func(t *testing.T) { checkMistakes(t, server) })
	t.Run("Hang", func(t *testing.T) { checkHang(t, server, b) })
}

func mustOpen(t *testing.T, url string, opts ...Option) *Bucket {
	t.Helper()
	b, err := Open(url, opts...)
	assert.NoError(t, err)
	return b
}

// callAll returns the error of each method.
func callAll(ctx context.Context, b *Bucket) map[string]error {
	errs := map[string]error{"Put": b.Put(ctx, "a", strings.NewReader("x"), 1), "List": nil}
	_, errs["Open"] = b.Open(ctx, "missing")
	errs["Delete"] = b.Delete(ctx, "a")
	for _, err := range b.List(ctx, "", "") {
		errs["List"] = err
	}
	return errs
}

func checkMistakes(t *testing.T, server *s3test.Server) {
	url := server.URL("")
	for want, b := range map[string]*Bucket{
		"does not know the access key": mustOpen(t, url, WithCredentials("UNKNOWN", server.SecretKey)),
		"secret of the access key":     mustOpen(t, url, WithCredentials(server.AccessKey, "WRONG")),
		"create the bucket":            mustOpen(t, "s3://missing?endpoint="+server.Endpoint),
	} {
		for method, err := range callAll(t.Context(), b) {
			text := fmt.Sprint(err)
			if !strings.Contains(text, want) || errors.Is(err, fs.ErrNotExist) ||
				strings.Contains(text, server.AccessKey) || strings.Contains(text, server.SecretKey) {
				t.Errorf("%s: got %v, want %q", method, err, want)
			}
		}
	}
}

func checkHang(t *testing.T, server *s3test.Server, b *Bucket) {
	server.Pause()
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	const size = 1 << 30 // more than the server can receive before it stops
	if err := b.Put(ctx, "large", io.LimitReader(rand.NewChaCha8([32]byte{}), size), size); !errors.Is(err, ctx.Err()) {
		t.Errorf("got %v, want %v", err, context.DeadlineExceeded)
	}
	server.Resume()
	if _, err := b.Open(t.Context(), "large"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("after the canceled Put: got %v, want %v", err, fs.ErrNotExist)
	}
}
