//go:build linux && (heavy || full)

package proxytest

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/testproc"
	"example.com/chat/rpc/chatpb"
)

// maxTokenBytes is the limit of package jwtauth.
const maxTokenBytes = 16 << 10

// startProxy starts the proxy with all its logs in one file.
func (d *deployment) startProxy(program string, args ...string) {
	log := must.Get(os.OpenFile(filepath.Join(d.dir, "proxy.log"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600))
	d.t.Cleanup(func() {
		_ = log.Close() // only the proxy has written
		if text := d.readLog(); d.t.Failed() {
			d.t.Logf("the end of the proxy's log:\n%s", text[max(0, len(text)-10_000):])
		}
	})

	proxy := d.command(program, args...)
	proxy.Stdout = log
	proxy.Stderr = log
	d.proxy = testproc.StartGroup(d.t, proxy)
}

func (d *deployment) readLog() string {
	return string(must.Get(os.ReadFile(filepath.Join(d.dir, "proxy.log"))))
}

// checkLog requests a file, which may fail. The log must have a later request,
// but not the token of the file.
func (d *deployment) checkLog(prefix, fileURL string) {
	transport := &http.Transport{TLSClientConfig: d.tls.Clone(), ForceAttemptHTTP2: true}
	defer transport.CloseIdleConnections()
	for _, path := range []string{fileURL, "last-request"} {
		response := must.Get((&http.Client{Transport: transport}).Get("https://" + d.addr + prefix + path))
		assert.NoError(d.t, response.Body.Close())
	}

	for start := time.Now(); !strings.Contains(d.readLog(), prefix+"last-request"); time.Sleep(20 * time.Millisecond) {
		assert.True(d.t, time.Since(start) < waitTimeout, "the proxy does not log requests")
	}

	_, token, _ := strings.Cut(fileURL, "token=")
	for line := range strings.Lines(d.readLog()) {
		if strings.Contains(line, token) {
			d.t.Errorf("the log has the token of a file: %s", line)
		}
	}
}

// checkLargeTokens checks that a large token reaches a node, which rejects it
// because it is made up.
func (d *deployment) checkLargeTokens() {
	token := strings.Repeat("X", maxTokenBytes) // HPACK does not compress this letter
	d.checkToken("/chat/", token, http.StatusUnauthorized)

	conn := must.Get(grpc.NewClient("passthrough:///"+d.addr, grpc.WithTransportCredentials(credentials.NewTLS(d.tls))))
	defer func() { _ = conn.Close() }() // the call has ended

	// Over gRPC, a node has the same limit for all headers together.
	ctx := metadata.AppendToOutgoingContext(d.t.Context(), "authorization", "Bearer "+token[1<<10:])
	_, err := chatpb.NewAccountServiceClient(conn).GetOwnAccount(ctx, &chatpb.GetOwnAccountRequest{})
	if status.Code(err) != codes.Unauthenticated {
		d.t.Errorf("a large token over gRPC: %v", err)
	}
}

// checkToken makes a call with a token, over HTTP/1.1 and over HTTP/2.
func (d *deployment) checkToken(prefix, token string, want int) {
	for _, isHTTP2 := range []bool{false, true} {
		url := "https://" + d.addr + prefix + "raftchat.v1.AccountService/GetOwnAccount"
		r := must.Get(http.NewRequest(http.MethodPost, url, strings.NewReader("{}")))
		r.Header = http.Header{"Content-Type": {"application/json"}, "Authorization": {"Bearer " + token}}
		transport := &http.Transport{TLSClientConfig: d.tls.Clone(), ForceAttemptHTTP2: isHTTP2}

		got := 0
		response, err := transport.RoundTrip(r)
		if err == nil {
			got = response.StatusCode
			err = response.Body.Close()
		}
		transport.CloseIdleConnections()

		if got != want || err != nil {
			d.t.Errorf("a token of %d bytes, HTTP/2 %t: got %d, %v; want %d", len(token), isHTTP2, got, err, want)
		}
	}
}
