package web_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/grpc"

	"example.com/chat/rpc/web"
)

const allowedOrigin = "https://app.example"

// newFrontend returns the handler of a node without services.
func newFrontend() http.Handler {
	allow := func(origin string) bool { return origin == allowedOrigin }
	return web.Mount("/chat/", web.New(web.Options{Register: func(grpc.ServiceRegistrar) {}, AllowOrigin: allow}))
}

// handlerTransport passes requests to a handler without a network.
type handlerTransport struct{ http.Handler }

func (h handlerTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w.Result(), nil
}

// fileResponse is a response whose body has been read.
type fileResponse struct {
	status int
	header http.Header
	body   string
}

// getFile requests a file below /chat/ as a page of allowedOrigin, and follows
// redirects.
func getFile(t *testing.T, h http.Handler, name string, header ...string) fileResponse {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), "GET", "http://node.example/chat/"+name, http.NoBody)
	assert.NoError(t, err)
	r.Header.Set("Origin", allowedOrigin)
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}

	res, err := (&http.Client{Transport: handlerTransport{h}}).Do(r)
	assert.NoError(t, err)
	defer func() { _ = res.Body.Close() }()
	body, err := io.ReadAll(res.Body)
	assert.NoError(t, err)
	return fileResponse{res.StatusCode, res.Header, string(body)}
}

// firstLoad returns ui.js and the files that it imports.
func firstLoad(t *testing.T) []string {
	t.Helper()
	names := []string{"ui.js"}
	script := getFile(t, newFrontend(), "ui.js").body
	for _, m := range regexp.MustCompile(`"\./(.*)"`).FindAllStringSubmatch(script, -1) {
		names = append(names, m[1])
	}
	return names
}

func TestFrontend_FirstLoad(t *testing.T) {
	// Browsers accept Brotli only with HTTPS and on localhost.
	const maxBytes = 120_000
	const maxGzipBytes = 142_000
	const files = 3
	node := newFrontend()
	names := firstLoad(t)

	size := 0
	gzipSize := 0
	for _, name := range names {
		res := getFile(t, node, name, "Accept-Encoding", "gzip, deflate, br, zstd")
		size += len(res.body)
		gzipSize += len(getFile(t, node, name, "Accept-Encoding", "gzip").body)

		if res.status != http.StatusOK || res.header.Get("Access-Control-Allow-Origin") != allowedOrigin {
			t.Errorf("%s: got %d with %v", name, res.status, res.header)
		}
		if got := res.header.Get("Cache-Control"); strings.Contains(got, "immutable") != strings.HasPrefix(name, "ui/") {
			t.Errorf("%s has Cache-Control %q, but only chunks are immutable", name, got)
		}
		if got := getFile(t, node, name, "If-None-Match", res.header.Get("ETag")).status; got != http.StatusNotModified {
			t.Errorf("%s with its ETag: got %d, want 304", name, got)
		}
		if got := getFile(t, web.Mount("/chat/", web.Frontend(nil)), name).status; got != http.StatusOK {
			t.Errorf("%s without a node: got %d, want 200", name, got)
		}
	}

	t.Logf("%d bytes in %q; %d bytes with gzip", size, names, gzipSize)
	if size > maxBytes || gzipSize > maxGzipBytes {
		t.Errorf("want at most %d bytes, and %d with gzip; load more code with import()", maxBytes, maxGzipBytes)
	}
	if len(names) != files {
		t.Errorf("want %d files", files)
	}
}

// TestFrontend_RollingUpgrade puts a load balancer in front of five nodes, of
// which only one has the chunk of a page.
func TestFrontend_RollingUpgrade(t *testing.T) {
	node := newFrontend()
	chunk := firstLoad(t)[2]
	var requests atomic.Int32
	balancer := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if requests.Add(1)%5 != 0 {
			r = r.Clone(r.Context())
			r.URL.Path = "/chat/ui/unknown-AAAAAAAA.js"
		}
		node.ServeHTTP(w, r)
	})

	if got := getFile(t, balancer, chunk); got.body != getFile(t, node, chunk).body {
		t.Errorf("%s: got %d %.80q, want the chunk", chunk, got.status, got.body)
	}

	got := getFile(t, node, "ui/unknown-AAAAAAAA.js")
	if got.status != http.StatusNotFound || got.header.Get("Cache-Control") != "no-store" {
		t.Errorf("a chunk that no node has: got %d with %v, want 404 with no-store", got.status, got.header)
	}
}

// TestFrontend_CachingMiddleware: the application lets browsers keep all its
// paths for a week. After an upgrade, a reload must still get the new ui.js.
func TestFrontend_CachingMiddleware(t *testing.T) {
	node := newFrontend()
	for path, want := range map[string]string{
		"/chat/":                       "no-cache",
		"/chat/ui.js":                  "no-cache",
		"/chat/client.js":              "no-cache",
		"/chat/" + firstLoad(t)[2]:     "max-age=31536000, immutable",
		"/chat/ui/unknown-AAAAAAAA.js": "no-store",
		"/chat/session.json":           "no-store",
		"/chat/openapi.yaml":           "no-store",
		"/chat/unknown":                "no-store",
		"/chat/admin":                  "no-store",
		"/chat":                        "no-store",
	} {
		w := httptest.NewRecorder()
		w.Header().Set("Cache-Control", "public, max-age=604800")
		node.ServeHTTP(w, httptest.NewRequest("GET", path, nil))
		assert.Equal(t, []string{want}, w.Header().Values("Cache-Control"), path)
	}
}

func TestFrontend_Licenses(t *testing.T) {
	got := getFile(t, newFrontend(), "ui/licenses.txt").body
	for _, want := range []string{"==== lit ", "Google LLC", "==== @bufbuild/protobuf ", "Buf Technologies"} {
		if !strings.Contains(got, want) {
			t.Errorf("licenses.txt lacks %q", want)
		}
	}
}
