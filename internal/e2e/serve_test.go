package e2e

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"example.com/chat"
	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// TestServe: one port has gRPC and the page, gRPC does not bypass the
// interceptor of the handler, and Close frees the port.
func TestServe(t *testing.T) {
	closed := func(ctx context.Context, req any, info *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
		if info.FullMethod == chatpb.AccountService_Register_FullMethodName {
			return nil, status.Error(codes.PermissionDenied, "by invitation only")
		}
		return next(ctx, req)
	}
	ctx := within(t, time.Minute)
	dir := filepath.Join(t.TempDir(), "data")
	node := must.Get(chat.New(chat.Options{DataDir: dir, Web: chat.WebOptions{UnaryInterceptor: closed}}))
	defer node.Close()
	listen := func() net.Listener { return must.Get(net.Listen("tcp", "127.0.0.1:0")) }
	l := listen()
	served := make(chan error, 1)
	go func() { served <- node.Serve(l) }()

	c := must.Get(client.Dial(ctx, []string{l.Addr().String()}))
	defer c.Close()
	if _, err := c.Register(ctx, "eve", chattest.Password); err == nil || !strings.Contains(err.Error(), "by invitation") {
		t.Errorf("Register: got %v, want the error of the interceptor", err)
	}

	page := must.Get(http.Get("http://" + l.Addr().String()))
	page.Body.Close()
	if page.StatusCode != http.StatusOK || page.Request.URL.Path != "/chat/" {
		t.Errorf("got %s from %s, want the page", page.Status, page.Request.URL)
	}

	if err := node.Serve(listen(), chat.WithTLS(&tls.Config{})); err == nil || !strings.Contains(err.Error(), "certificate") {
		t.Errorf("TLS without a certificate: got %v", err)
	}

	must.Do(node.Close())
	expectError(t, errorOf(l.Accept()), net.ErrClosed)
	must.Do(<-served)
	must.Do(node.Serve(listen()))
}

// TestServe_Panic: a panic in a handler is logged as an error with its stack,
// also over HTTP/2, and after many connections have failed.
func TestServe_Panic(t *testing.T) {
	core, logs := observer.New(zap.ErrorLevel)
	node := must.Get(chat.New(chat.Options{DataDir: filepath.Join(t.TempDir(), "data"), Logger: zap.New(core)}))
	defer node.Close()

	// The test server only provides a certificate, and a client that trusts it.
	issuer := httptest.NewUnstartedServer(nil)
	issuer.EnableHTTP2 = true
	issuer.StartTLS()
	defer issuer.Close()

	l := must.Get(net.Listen("tcp", "127.0.0.1:0"))
	broken := http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic("a bug of the application") })
	config := &tls.Config{Certificates: issuer.TLS.Certificates}
	go func() { _ = node.Serve(l, chat.WithHandler(broken), chat.WithTLS(config)) }() // until Close

	for range 20 {
		must.Get(http.Get("http://" + l.Addr().String())).Body.Close() // fails the handshake
	}

	overHTTP2 := issuer.Client()
	roots := overHTTP2.Transport.(*http.Transport).TLSClientConfig.RootCAs
	overHTTP1 := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}}
	for _, c := range []*http.Client{overHTTP1, overHTTP2} {
		assert.Error(t, errorOf(c.Get("https://"+l.Addr().String())))
	}

	for range wait.Ticks(within(t, 10*time.Second), time.Millisecond) { // HTTP/2 logs after its response
		if logs.Len() == 2 {
			break
		}
	}
	assert.Equal(t, 2, logs.Len())
	for _, line := range logs.All() {
		assert.Equal(t, "handler panicked", line.Message)
		assert.Contains(t, line.ContextMap()["error"].(string), "a bug of the application")
		assert.Contains(t, line.ContextMap()["stack"].(string), "TestServe_Panic")
	}
}

// TestDefaults_Grow starts a node with only a data directory, and then three
// nodes with the options of a cluster. Whichever starts first, they have the
// old message.
func TestDefaults_Grow(t *testing.T) {
	heavy.OrRace(t)
	for name, delay := range map[string]time.Duration{"together": 0, "the old node last": time.Minute} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := chattest.New(t, 0)
				var clustered chat.Options
				first := c.Add(func(o *chat.Options) {
					clustered = *o
					*o = chat.Options{DataDir: o.DataDir}
				})
				alice := c.Client("alice")
				must.Get(alice.Send(t.Context(), client.ToUser("alice"), client.Draft{Text: "alone"}))
				if s := must.Get(alice.Status(t.Context())); s.Servers[0].Address != "" {
					t.Errorf("clients learn the address %q", s.Servers[0].Address)
				}
				first.Stop()

				for range 2 {
					c.Add(func(o *chat.Options) { o.BootstrapExpect = 3 })
				}
				time.Sleep(delay)
				first.Options = clustered
				first.Options.BootstrapExpect = 3
				first.Restart()
				c.Until("there are three voters", func() bool { return first.Status().Voters == 3 })
				c.WaitStable()

				first.Kill()
				receipt := must.Get(c.Client("alice").Send(t.Context(), client.ToUser("alice"), client.Draft{Text: "next"}))
				if receipt.Seq != 2 {
					t.Errorf("got message %d, want 2", receipt.Seq)
				}
			})
		})
	}
}
