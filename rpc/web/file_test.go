package web_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/encoding/protojson"

	"example.com/chat"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/web"
)

// photo returns content of a size that begins like a PNG, and does not repeat
// after a frame.
func photo(size int) string {
	const pattern = "\x89PNG\r\n\x1a\n\x00\x00\x00\rIHDR\x00\x00\x00\x01\x00\x00\x00\x01 more"
	return strings.Repeat(pattern, size/len(pattern)+1)[:size]
}

// fileHost is a testHost with one client for all requests.
type fileHost struct {
	*testHost
	client *http.Client
}

func startFileHost(t *testing.T, version int, o testOptions) *fileHost {
	t.Helper()
	h := &fileHost{testHost: startHost(t, o)}
	h.client = h.newHTTPClient(version)
	h.client.Transport.(*http.Transport).ExpectContinueTimeout = time.Hour
	return h
}

func forEachVersion(t *testing.T, test func(t *testing.T, version int)) {
	for _, version := range []int{1, 2} {
		t.Run(fmt.Sprint("HTTP", version), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(t, version) })
		})
	}
}

// put uploads a body of an announced size, and returns the attachment or the
// reason of the error.
func (h *fileHost) put(path string, body io.Reader, size int, header ...string) (*chatpb.Attachment, string) {
	h.t.Helper()
	r, err := http.NewRequestWithContext(h.t.Context(), "PUT", h.url(path), body)
	if err != nil {
		return nil, err.Error()
	}
	r.ContentLength = int64(size)
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}

	res, err := h.client.Do(r)
	if err != nil {
		return nil, err.Error()
	}
	defer func() { _ = res.Body.Close() }() // it was read

	text := readAll(h.t, res.Body)
	a := &chatpb.Attachment{}
	if res.StatusCode != http.StatusOK {
		return nil, decodeError(h.t, text).reason
	}
	if err := protojson.Unmarshal([]byte(text), a); err != nil {
		h.t.Error(err)
	}
	return a, ""
}

// upload returns the path of a new file.
func (h *fileHost) upload(content string, user []string) string {
	h.t.Helper()
	a, reason := h.put("files", strings.NewReader(content), len(content), user...)
	if reason != "" {
		h.t.Fatal(reason)
	}
	return pathOf(a)
}

func pathOf(a *chatpb.Attachment) string {
	return strings.Replace(a.GetUri(), "chat-file:", "files/", 1)
}

func uriOf(path string) string { return strings.Replace(path, "files/", "chat-file:", 1) }

// call calls a method that must succeed.
func (h *fileHost) call(user []string, method, format string, args ...any) string {
	h.t.Helper()
	res := h.do(h.client, "POST", h.url("raftchat.v1."+method), strings.NewReader(fmt.Sprintf(format, args...)),
		append([]string{"Content-Type", "application/json"}, user...)...)
	body := readAll(h.t, res.Body)
	if res.StatusCode != http.StatusOK {
		h.t.Fatalf("%s: %s", method, body)
	}
	return body
}

// attach sends a file to bob, and returns the start of a request about that
// message.
func (h *fileHost) attach(path string, user []string) string {
	h.t.Helper()
	sent := &chatpb.SendResponse{}
	body := h.call(user, "MessageService/Send", `{"target":{"user":"bob"},"attachments":[{"uri":%q}]}`, uriOf(path))
	assert.NoError(h.t, protojson.Unmarshal([]byte(body), sent))
	return fmt.Sprintf(`{"roomId":%q,"seqs":[%d]}`, sent.Receipt.RoomId, sent.Receipt.Seq)
}

// sign returns the short-lived URL of a file, or "".
func (h *fileHost) sign(path string, user []string) string {
	h.t.Helper()
	signed := &chatpb.BatchGetFileURLsResponse{}
	body := h.call(user, "FileService/BatchGetFileURLs", `{"uris":["https://other.example",%q]}`, uriOf(path))
	assert.NoError(h.t, protojson.Unmarshal([]byte(body), signed))
	if len(signed.Urls) == 0 {
		return ""
	}
	return signed.Urls[0].Url
}

// expect checks that each node responds to a download with a content, or with
// the reason of an error.
func (h *fileHost) expect(want, path string, header ...string) {
	h.t.Helper()
	for _, n := range h.nodes {
		res := h.do(h.client, "GET", "http://"+n.httpAddr+"/chat/"+path, nil, header...)
		got := readAll(h.t, res.Body)
		if res.StatusCode >= http.StatusBadRequest {
			got = decodeError(h.t, got).reason
		}
		if got != want {
			h.t.Errorf("%s: got %.40q of %d bytes, want %.40q", n.httpAddr, got, len(got), want)
		}
	}
}

// setQuota makes a leaked reservation visible.
func (h *fileHost) setQuota(bytes int64) {
	h.t.Helper()
	if _, err := h.nodes[0].Admin().UpdateSettings(h.t.Context(), &adminpb.UpdateSettingsRequest{FileQuotaBytes: &bytes}); err != nil {
		h.t.Fatal(err)
	}
}

// readerFunc is a body that a test controls.
type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

// interrupted returns content that calls f when half of it was read.
func interrupted(content string, f func() error) io.Reader {
	half := len(content) / 2
	interruption := readerFunc(func([]byte) (int, error) {
		if err := f(); err != nil {
			return 0, err
		}
		return 0, io.EOF
	})
	return io.MultiReader(strings.NewReader(content[:half]), interruption, strings.NewReader(content[half:]))
}

// TestFiles_Headers checks what keeps browsers from running a file, and what
// lets them cache and seek.
func TestFiles_Headers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := startFileHost(t, 1, testOptions{})
		alice := h.login("alice")

		const script = "<script>alert(1)</script>"
		const unknown = "application/octet-stream"
		for _, tt := range []struct{ path, claimed, content, stored, served, disposition string }{
			{"files/a.png", "", photo(30), "image/png", "image/png", `inline; filename="a.png"`},
			{"files", "application/x-www-form-urlencoded", photo(30), "image/png", "image/png", "inline"},
			{"files/a.html", "text/html", photo(30) + script, "image/png", "image/png", `inline; filename="a.html"`},
			{"files/a.png", "image/png", script, unknown, unknown, `attachment; filename="a.png"`},
			{"files/a.svg", "image/svg+xml", "<svg>" + script, unknown, unknown, `attachment; filename="a.svg"`},
			{"files?name=../../etc/a.html", "text/html", script, "text/html", unknown, `attachment; filename="a.html"`},
			{"files?name=..", "", "", unknown, unknown, "attachment"},
			{
				`files?name=C:%5Cx%5C%C3%A4"%0D%0A%E2%80%AEa%3B.js`, "text/javascript", "1", "text/javascript", unknown,
				`attachment; filename="__ a;.js"; filename*=UTF-8''%C3%A4%22%20a%3B.js`,
			},
		} {
			a, reason := h.put(tt.path, strings.NewReader(tt.content), len(tt.content), append(alice, "Content-Type", tt.claimed)...)
			if sum := sha256.Sum256([]byte(tt.content)); a.GetMediaType() != tt.stored || !bytes.Equal(a.GetSha256(), sum[:]) {
				t.Fatalf("%s: got %v %s", tt.path, a, reason)
			}

			res := h.do(h.client, "GET", h.url(pathOf(a)), nil, alice...)
			for name, want := range map[string]string{
				"Content-Type":                 tt.served,
				"Content-Disposition":          tt.disposition,
				"X-Content-Type-Options":       "nosniff",
				"Referrer-Policy":              "no-referrer",
				"Cross-Origin-Resource-Policy": "same-origin",
				"Cache-Control":                "no-store, no-transform",
			} {
				if got := res.Header.Get(name); got != want {
					t.Errorf("%s: %s is %q, want %q", tt.path, name, got, want)
				}
			}
			if readAll(t, res.Body) != tt.content || !strings.HasPrefix(res.Header.Get("Content-Security-Policy"), "sandbox;") {
				t.Errorf("%s: wrong content, or no sandbox: %v", tt.path, res.Header)
			}
		}

		content := photo(150_000)
		path := h.upload(content, alice)
		etag := fmt.Sprintf(`"%x"`, sha256.Sum256([]byte(content)))
		for _, tt := range []struct {
			method string
			header []string
			status int
			body   string
		}{
			{"GET", []string{"Range", "bytes=70001-140000"}, 206, content[70001:140001]},
			{"GET", []string{"Range", "bytes=-5", "If-Range", etag}, 206, content[len(content)-5:]},
			{"GET", []string{"Range", "bytes=-5", "If-Range", `"other"`}, 200, content},
			{"GET", []string{"Range", "bytes=0-1,5-6"}, 200, content},
			{"GET", []string{"Range", "bytes=150000-"}, 416, "invalid range: failed to overlap\n"},
			{"GET", []string{"If-None-Match", etag}, 304, ""},
			{"HEAD", nil, 200, ""},
		} {
			res := h.do(h.client, tt.method, h.url(path), nil, append(tt.header, alice...)...)
			body := readAll(t, res.Body)
			if res.StatusCode != tt.status || body != tt.body || (tt.method == "HEAD" && res.ContentLength != 150_000) {
				t.Errorf("%s %q: got %s with %.40q", tt.method, tt.header, res.Status, body)
			}
		}

		if got := h.do(h.client, "HEAD", h.url(path+"?download"), nil, alice...).Header.Get("Content-Disposition"); got != "attachment" {
			t.Errorf("with the parameter download: %q", got)
		}
		h.expect("UNAUTHENTICATED", path, "If-None-Match", etag)
		h.expect("NO_SUCH_FILE", path, h.login("bob")...)
		h.expect("NO_SUCH_FILE", "files/..%2Fowner", alice...)
	})
}

// TestUpload_Rejected: each rejection arrives before the body is sent.
func TestUpload_Rejected(t *testing.T) {
	forEachVersion(t, func(t *testing.T, version int) {
		h := startFileHost(t, version, testOptions{
			web: chat.WebOptions{AllowOrigin: func(origin string) bool { return origin == "https://app.example" }},
			chat: func(o *chat.Options) {
				o.Authorizer = func(_ context.Context, a chat.Action) error {
					if a.Method == chatpb.FileService_UploadFile_FullMethodName && a.Attachments[0].MediaType != "image/png" {
						return chat.Reject("only photos")
					}
					return nil
				}
			},
		})
		alice := h.login("alice")
		h.setQuota(1000)

		body := readerFunc(func([]byte) (int, error) { return 0, errors.New("the body was read") })
		for _, tt := range []struct {
			want, path string
			size       int
			header     []string
		}{
			{"UNAUTHENTICATED", "files/a.png", 1, nil},
			{"NOT_ALLOWED", "files/a.pdf", 1, alice},
			{"NOT_ALLOWED", "files/a.png", 1, append(alice, "Sec-Fetch-Site", "cross-site")},
			{"FILE_TOO_LARGE", "files/a.png", 100<<20 + 1, alice},
			{"QUOTA_EXCEEDED", "files/a.png", 1001, alice},
			{"NO_SUCH_ROOM", "files/a.png?room_id=r999", 1, alice},
			{"INVALID", "files/" + strings.Repeat("a", 257), 1, alice},
			{"INVALID", "files/a.png", -1, alice},
			{"INVALID", "files/a.png", 1, append(alice, "Content-Type", "multipart/form-data; boundary=x")},
			{"INVALID", "files/a.png", 1, append(alice, "Content-Encoding", "gzip")},
		} {
			if _, got := h.put(tt.path, body, tt.size, append([]string{"Expect", "100-continue"}, tt.header...)...); got != tt.want {
				t.Errorf("%.30s %q: got %s, want %s", tt.path, tt.header, got, tt.want)
			}
		}

		if _, got := h.put("files/a.png", strings.NewReader("<html>"), 6, alice...); got != "NOT_ALLOWED" {
			t.Errorf("a false type: got %q", got)
		}

		// A browser adds its cookies to such a request without asking.
		res := h.do(h.client, "POST", h.url("files"), strings.NewReader("x"), "Origin", "https://app.example", "Content-Type", "text/plain")
		if res.StatusCode != http.StatusForbidden {
			t.Errorf("a form of an allowed origin: %s", res.Status)
		}

		h.bucket.Fail(errors.New("wrong credentials for the key AKIA"))
		time.Sleep(2 * time.Second) // until the node reads the lease again
		if _, got := h.put("files/a.png", body, 1, append(alice, "Expect", "100-continue")...); got != "BUCKET_UNAVAILABLE" {
			t.Errorf("a failed bucket: got %q", got)
		}

		h.bucket.Heal()
		if _, got := h.put("files/a.png", strings.NewReader(photo(1000)), 1000, alice...); got != "" {
			t.Errorf("the rejections have used quota: %s", got)
		}
	})
}

// TestTransfer_Progress: the timeouts of a server end no transfer that makes
// progress. One that stalls or breaks off ends, and frees its quota.
func TestTransfer_Progress(t *testing.T) {
	heavy.Only(t)
	forEachVersion(t, func(t *testing.T, version int) {
		h := startFileHost(t, version, testOptions{timeout: 10 * time.Second})
		alice := h.login("alice")
		content := photo(8 << 20)
		h.setQuota(int64(len(content)))

		stall := func() error {
			time.Sleep(40 * time.Second)
			return nil
		}
		if _, got := h.put("files", interrupted(content, stall), len(content), alice...); got != "TRANSFER_STALLED" {
			t.Errorf("a stalled upload: got %q", got)
		}
		h.put("files", interrupted(content, func() error { return errors.New("gone") }), len(content), alice...)
		time.Sleep(time.Second)

		pause := func() error {
			time.Sleep(20 * time.Second)
			return nil
		}
		slow := io.MultiReader(interrupted(content[:1<<20], pause), interrupted(content[1<<20:], pause))
		a, reason := h.put("files", slow, len(content), alice...)
		if reason != "" {
			t.Fatal(reason)
		}

		for _, tt := range []struct {
			wait func() error
			ok   bool
		}{{pause, true}, {stall, false}} {
			res := h.do(h.client, "GET", h.url(pathOf(a)), nil, alice...)
			var got bytes.Buffer
			for range 2 {
				_ = tt.wait()
				_, _ = io.CopyN(&got, res.Body, 2<<20) // the next read fails, too
			}
			if _, err := io.Copy(&got, res.Body); (err == nil) != tt.ok || (got.String() == content) != tt.ok {
				t.Errorf("got %d bytes and %v, want success: %v", got.Len(), err, tt.ok)
			}
		}

		res := h.do(h.client, "GET", h.url(h.sign(pathOf(a), alice)), nil)
		h.call(alice, "AccountService/Logout", "{}")
		time.Sleep(6 * time.Second)
		if n, err := io.Copy(io.Discard, res.Body); err == nil || n > 4<<20 {
			t.Errorf("got %d bytes and %v after the logout", n, err)
		}
	})
}

// TestTransfer_BucketHangs: transfers wait, up to the limit of their account,
// and the other calls on their connection continue. Drain ends them.
func TestTransfer_BucketHangs(t *testing.T) {
	heavy.Only(t)
	synctest.Test(t, func(t *testing.T) {
		h := startFileHost(t, 2, testOptions{newServer: web.NewServer})
		alice := h.login("alice")
		bob := h.login("bob")
		large := photo(2 << 20)
		path := h.upload(photo(10), alice)

		h.bucket.Hang()
		reasons := make(chan string, 40)
		start := func(content string, user []string) {
			go func() {
				_, reason := h.put("files", strings.NewReader(content), len(content), user...)
				reasons <- reason
			}()
		}
		for i := range 32 {
			if i < 10 { // as many as a message can have
				start(large, alice)
			} else {
				start("small", alice)
			}
		}
		time.Sleep(time.Second)

		before := time.Now()
		h.attach(path, alice)
		if time.Since(before) > time.Second {
			t.Errorf("a message has taken %v", time.Since(before))
		}

		start("one too many", alice)
		if <-reasons != "OVERLOADED" {
			t.Error("an account has more than 32 uploads")
		}

		start("of another account", bob)
		time.Sleep(time.Second)
		before = time.Now()
		if err := h.nodes[0].Drain(t.Context()); err != nil || time.Since(before) > 6*time.Second {
			t.Errorf("Drain has returned %v after %v", err, time.Since(before))
		}
		for range 33 {
			if got := <-reasons; got != "DRAINING" {
				t.Errorf("got %q, want DRAINING", got)
			}
		}
	})
}

// TestDownload_Corrupt: a download never succeeds with other content.
func TestDownload_Corrupt(t *testing.T) {
	forEachVersion(t, func(t *testing.T, version int) {
		// Without Content-Length, as behind a middleware that compresses, a
		// client cannot count the bytes.
		h := startFileHost(t, version, testOptions{middleware: func(next http.Handler) http.Handler {
			return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { next.ServeHTTP(withoutLength{w}, r) })
		}})
		alice := h.login("alice")
		content := photo(100_000)
		path := h.upload(content, alice)

		for _, corrupt := range []string{content[:99_999] + "?", content[:70_000]} {
			assert.NoError(t, h.bucket.Put(t.Context(), path, strings.NewReader(corrupt), int64(len(corrupt))))
			r, _ := http.NewRequestWithContext(t.Context(), "GET", h.url(h.sign(path, alice)), nil) // the URL is valid
			if res, err := h.client.Do(r); err == nil {
				if n, err := io.Copy(io.Discard, res.Body); err == nil {
					t.Errorf("got %s with %d bytes, and no error", res.Status, n)
				}
				_ = res.Body.Close() // it has failed
			}
		}
		h.expect("FILE_CORRUPT", path, append(alice, "Range", "bytes=0-9")...)

		assert.NoError(t, h.bucket.Delete(t.Context(), path))
		h.expect("FILE_CORRUPT", path, alice...)
		if logged := h.errors.TakeAll(); len(logged) != 1 {
			t.Errorf("logged %v, want one line", logged)
		}
	})
}

type withoutLength struct{ http.ResponseWriter }

func (w withoutLength) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w withoutLength) WriteHeader(status int) {
	w.Header().Del("Content-Length")
	w.ResponseWriter.WriteHeader(status)
}

// TestFileURL: a URL works on all nodes for one file, until it expires, its
// session ends, or the message is deleted.
func TestFileURL(t *testing.T) {
	heavy.Only(t)
	synctest.Test(t, func(t *testing.T) {
		h := startFileHost(t, 1, testOptions{nodes: 3})
		alice := h.login("alice")
		bob := h.login("bob")
		phone := h.login("bob")

		content := photo(100)
		path := h.upload(content, alice)
		other := h.upload(content, alice)
		h.expect(content, path, alice...)
		if url := h.sign(path, bob); url != "" {
			t.Errorf("the unused file of another user has the URL %s", url)
		}

		message := h.attach(path, alice)
		h.attach(other, alice)
		url := h.sign(path, bob)
		ofPhone := h.sign(path, phone)
		_, token, _ := strings.Cut(url, "?token=")
		time.Sleep(time.Second)
		if h.sign(path, bob) != url {
			t.Error("the URL is not stable")
		}

		h.expect(content, url)
		h.expect("NO_SUCH_FILE", other+"?token="+token)
		h.expect("NO_SUCH_FILE", path+"?token=B"+token[1:])
		h.expect("NO_SUCH_FILE", path+"?token=", bob...)
		h.expect("UNAUTHENTICATED", path, "Authorization", "Bearer "+token)

		h.call(phone, "AccountService/Logout", "{}")
		h.expect("UNAUTHENTICATED", ofPhone)
		h.expect(content, url)

		// A node that is cut off does not know of the deletion.
		for _, n := range h.nodes[:2] {
			h.network.Cut(n.addr, h.nodes[2].addr)
		}
		time.Sleep(2 * time.Second)
		h.call(alice, "MessageService/DeleteMessages", "%s", message)
		if res := h.do(h.client, "GET", "http://"+h.nodes[2].httpAddr+"/chat/"+url, nil); res.StatusCode != http.StatusServiceUnavailable {
			t.Errorf("a node that is cut off: %s", res.Status)
		}

		h.network.HealAll()
		time.Sleep(5 * time.Second)
		h.expect("NO_SUCH_FILE", url)
		h.expect("NO_SUCH_FILE", path, alice...)
	})
}

type cookieKey struct{}

// TestFileURL_Host: URLs work although the interceptor, the Authenticator and
// the Authorizer of the application need its credentials. An Authorizer that
// does not need them is asked about each download.
func TestFileURL_Host(t *testing.T) {
	for _, needsValue := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			var rejects atomic.Bool
			h := startFileHost(t, 1, testOptions{
				middleware: func(next http.Handler) http.Handler {
					return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
						if user := r.Header.Get("Cookie"); user != "" {
							r = r.WithContext(context.WithValue(r.Context(), cookieKey{}, user))
						}
						next.ServeHTTP(w, r)
					})
				},
				web: chat.WebOptions{StreamInterceptor: func(srv any, s grpc.ServerStream, _ *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
					if len(metadata.ValueFromIncomingContext(s.Context(), "cookie")) == 0 {
						return errors.New("no cookie")
					}
					return handle(srv, s)
				}},
				chat: func(o *chat.Options) {
					o.PublicDirectory = true
					o.Authenticator = func(ctx context.Context) (chat.Identity, error) {
						return chat.Identity{ID: ctx.Value(cookieKey{}).(string)}, nil
					}
					o.Authorizer = func(ctx context.Context, a chat.Action) error {
						isOtherUser := needsValue && ctx.Value(cookieKey{}).(string) != a.User
						readsAlice := a.Method == chatpb.MessageService_ListMessages_FullMethodName && a.Target == "alice"
						if isOtherUser || (readsAlice && rejects.Load()) {
							return chat.Reject("rejected")
						}
						return nil
					}
				},
			})

			alice := []string{"Cookie", "alice"}
			bob := []string{"Cookie", "bob"}
			content := photo(100)
			h.call(bob, "RoomService/ListRooms", "{}")
			path := h.upload(content, alice)
			h.attach(path, alice)

			url := h.sign(path, bob)
			h.expect(content, url)
			h.expect(content, path, bob...)
			h.expect("HOST_REJECTED", path)

			rejects.Store(true)
			h.expect("NOT_ALLOWED", path, bob...)
			if h.sign(path, bob) != "" {
				t.Error("a rejected file has a URL")
			}
			if !needsValue {
				h.expect("NOT_ALLOWED", url)
			}

			rejects.Store(false)
			h.call(bob, "AccountService/Logout", "{}")
			h.expect("UNAUTHENTICATED", url)
			h.expect(content, h.sign(path, bob))
		})
	}
}

func TestFileURL_Expires(t *testing.T) {
	heavy.Only(t)
	synctest.Test(t, func(t *testing.T) {
		h := startFileHost(t, 1, testOptions{})
		alice := h.login("alice")
		url := h.sign(h.upload("text", alice), alice)
		time.Sleep(10 * time.Minute)
		h.expect("text", url)
		time.Sleep(10 * time.Minute)
		h.expect("UNAUTHENTICATED", url)
	})
}
