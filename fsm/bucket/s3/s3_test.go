package s3

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/heavy"
)

func TestParseLocation(t *testing.T) {
	const aws = "s3.amazonaws.com"
	for url, want := range map[string]location{
		"s3://chat":                               {"chat", "", aws, true, ""},
		"s3://chat/a/b/?region=eu-west-1":         {"chat", "a/b/", aws, true, "eu-west-1"},
		"s3://chat/?endpoint=http://[::1]:9000/":  {"chat", "", "[::1]:9000", false, ""},
		"s3://chat/a?endpoint=https://s3.example": {"chat", "a/", "s3.example", true, ""},
	} {
		if got, err := parseLocation(url); got != want || err != nil {
			t.Errorf("%s: got %+v, %v, want %+v", url, got, err, want)
		}
	}
	for _, url := range []string{
		"", "s3://", "s3:chat", "https://chat", "s3://localhost:9000/chat", "s3://chat/a/../b", "s3://chat/a#b",
		"s3://id:HIDDEN@chat", "s3://id:HIDDEN/x@chat", "s3://id:HIDDEN", "s3://chat?key=HIDDEN", "s3://chat?HIDDEN;",
		"s3://chat?region=a&region=b", "s3://chat?endpoint=", "s3://chat?endpoint=s3.example",
		"s3://chat?endpoint=https://s3.example/chat", "s3://chat?endpoint=https://id:HIDDEN%40s3.example",
	} {
		if _, err := Open(url); err == nil || strings.Contains(err.Error(), "HIDDEN") {
			t.Errorf("%s: got %v, want an error without the secret", url, err)
		}
	}
}

func openFake(t *testing.T, handler http.HandlerFunc) *Bucket {
	t.Helper()
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	b, err := Open("s3://chat?region=test&endpoint="+server.URL, WithCredentials("HIDDEN-ID", "HIDDEN"))
	assert.NoError(t, err)
	return b
}

// TestBucket_ErrorQuotesRequest: the page of a proxy or the message of a
// service can contain the headers of the request.
func TestBucket_ErrorQuotesRequest(t *testing.T) {
	for _, format := range []string{"<html>%s", "<Error><Code>Other</Code><Message>%s</Message></Error>"} {
		b := openFake(t, func(w http.ResponseWriter, r *http.Request) {
			http.Error(w, fmt.Sprintf(format, r.Header.Get("Authorization")), http.StatusBadRequest)
		})
		if _, err := b.Open(t.Context(), "a"); !strings.Contains(fmt.Sprint(err), "400") ||
			strings.Contains(err.Error(), "HIDDEN") {
			t.Errorf("got %v, want the status without the credentials", err)
		}
	}
}

// TestObject_BrokenConnection: a read continues at its position, but never with
// other bytes.
func TestObject_BrokenConnection(t *testing.T) {
	const data = "0123456789"
	for name, c := range map[string]struct {
		second func(http.ResponseWriter, *http.Request)
		want   string
	}{
		"continues":     {func(http.ResponseWriter, *http.Request) {}, data},
		"ignores range": {func(_ http.ResponseWriter, r *http.Request) { r.Header.Del("Range") }, data[:4]},
		"replaced":      {func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("ETag", `"2"`) }, data[:4]},
	} {
		var requests atomic.Int64
		b := openFake(t, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("ETag", `"1"`)
			content := io.NewSectionReader(strings.NewReader(data[:4]), 0, int64(len(data))) // ends too early
			if requests.Add(1) > 1 {
				c.second(w, r)
				content = io.NewSectionReader(strings.NewReader(data), 0, int64(len(data)))
			}
			http.ServeContent(w, r, "a.bin", time.Now(), content)
		})
		r, err := b.Open(t.Context(), "a")
		assert.NoError(t, err)
		if got, err := io.ReadAll(r); string(got) != c.want || (err == nil) != (c.want == data) {
			t.Errorf("%s: got %q, %v, want %q", name, got, err, c.want)
		}
		assert.NoError(t, r.Close())
	}
}

// TestPut_Streams breaks 20 Puts of 100 MiB off after their first bytes. By
// default, minio-go would have allocated a part of 16 MiB for each of them.
func TestPut_Streams(t *testing.T) {
	heavy.Only(t) // minio-go backs off after a failed request
	const count, size = 20, 100 << 20
	b := openFake(t, func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(io.Discard, r.Body) })
	head, broken := make([]byte, 512<<10), errors.New("broken")
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	var puts sync.WaitGroup
	for range count {
		puts.Go(func() {
			r := io.MultiReader(bytes.NewReader(head), iotest.ErrReader(broken))
			if err := b.Put(t.Context(), "a", r, size); !errors.Is(err, broken) {
				t.Errorf("got %v, want %v", err, broken)
			}
		})
	}
	puts.Wait()
	runtime.ReadMemStats(&after)
	if got := after.TotalAlloc - before.TotalAlloc; got > count<<20 {
		t.Errorf("the Puts have allocated %d MiB, want at most %d", got>>20, count)
	}
}
