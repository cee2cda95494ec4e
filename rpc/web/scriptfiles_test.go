package web_test

import (
	"archive/zip"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/grpc/metadata"

	"example.com/chat"
	"example.com/chat/fsm/bucket/buckettest"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/rpc/chattest"
)

// TestScript_Files runs testdata/files.mjs in Node.js. After a request for
// /trap, the node that next transfers a megabyte is killed. After one for
// /bucket?fails=true, the bucket fails uploads.
func TestScript_Files(t *testing.T) {
	heavy.Only(t)
	t.Parallel()
	if _, err := exec.LookPath("node"); err != nil && os.Getenv("CHAT_BROWSER") != "required" {
		t.Skip("no Node.js; install Node.js 26")
	}

	c := chattest.New(t, 5, chattest.WithOptions(func(_ int, o *chat.Options) {
		o.PublicDirectory = true
		o.Authenticator = func(ctx context.Context) (chat.Identity, error) {
			user, err := checkExpiringToken(fmt.Sprint(metadata.ValueFromIncomingContext(ctx, "authorization")))
			return chat.Identity{ID: user}, err
		}
	}))

	export := filepath.Join(t.TempDir(), "export.zip")
	args := []string{"testdata/files.mjs", export}
	var isArmed atomic.Bool
	var kills sync.WaitGroup
	defer kills.Wait()
	for _, n := range c.Nodes {
		server := httptest.NewUnstartedServer(nil)
		handler := n.Handler("/")

		// A handler of a killed node can still run when the next trap is set.
		var isKilled atomic.Bool
		spring := func() bool {
			if isKilled.Load() || !isArmed.Swap(false) {
				return false
			}
			isKilled.Store(true)
			_ = server.Listener.Close() // The server is closed again at the end.
			server.CloseClientConnections()
			kills.Go(n.Kill)
			return true
		}

		server.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/trap" {
				isArmed.Store(true)
				return
			}
			if r.URL.Path == "/bucket" {
				c.Bucket.Heal()
				if r.FormValue("fails") == "true" {
					c.Bucket.Intercept(failUploads)
				}
				return
			}

			trap := &trappedTransfer{ResponseWriter: w, ReadCloser: r.Body, spring: spring}
			if r.ContentLength > 0 {
				r = r.Clone(r.Context())
				r.Body = trap
			}
			handler.ServeHTTP(trap, r)
		})

		server.Start()
		t.Cleanup(server.Close)
		args = append(args, server.URL)
	}

	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	if out, err := exec.CommandContext(ctx, "node", args...).CombinedOutput(); err != nil || isArmed.Load() {
		t.Fatalf("%v; the trap is armed: %t\n%s", err, isArmed.Load(), out)
	}

	archive, err := zip.OpenReader(export)
	assert.NoError(t, err)
	defer archive.Close()
	if len(archive.File) != 2 || !strings.HasSuffix(archive.File[1].Name, "-grüße.txt") {
		t.Fatalf("the export has %d files: %v", len(archive.File), archive.File)
	}
	for i, want := range []string{"chat-file:", "hello"} {
		f, err := archive.File[i].Open()
		assert.NoError(t, err)
		if got := readAll(t, f); !strings.Contains(got, want) { // also checks the CRC
			t.Errorf("%s has %q, want %q", archive.File[i].Name, got, want)
		}
	}
}

func failUploads(_ context.Context, call buckettest.Call) error {
	if call.Method == "Put" && strings.HasPrefix(call.Key, "files/") {
		return errors.New("503 SlowDown")
	}
	return nil
}

// trappedTransfer is the body of a request and the writer of its response. It
// calls spring when more than a megabyte has passed, and fails if that is true.
type trappedTransfer struct {
	http.ResponseWriter
	io.ReadCloser
	spring func() bool
	bytes  int
}

func (t *trappedTransfer) Unwrap() http.ResponseWriter { return t.ResponseWriter }
func (t *trappedTransfer) Read(p []byte) (int, error)  { return t.count(t.ReadCloser.Read(p)) }
func (t *trappedTransfer) Write(p []byte) (int, error) { return t.count(t.ResponseWriter.Write(p)) }

func (t *trappedTransfer) count(n int, err error) (int, error) {
	t.bytes += n
	if t.bytes > 1<<20 {
		if hasSprung := t.spring(); hasSprung {
			return n, io.ErrClosedPipe
		}
	}
	return n, err
}
