package client

import (
	"crypto/tls"
	"crypto/x509"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/simnet"
)

// TestDial_WebServer dials the port of an http.Server. It expects quick advice,
// unless another endpoint may still be a node.
func TestDial_WebServer(t *testing.T) {
	// gRPC has another text for each of these, and may change it.
	for name, tt := range map[string]struct {
		hasHTTP2 bool
		alpn     []string // nil without TLS
	}{
		"HTTP1":            {},
		"HTTP2":            {hasHTTP2: true},
		"TLS with HTTP1":   {alpn: []string{"http/1.1"}},
		"TLS with HTTP2":   {hasHTTP2: true, alpn: []string{"h2", "http/1.1"}},
		"TLS without ALPN": {alpn: []string{}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network := simnet.New(time.Millisecond)
				config := &http.Server{Handler: http.NewServeMux(), Protocols: new(http.Protocols), ErrorLog: log.New(io.Discard, "", 0)}
				config.Protocols.SetHTTP1(true)
				config.Protocols.SetHTTP2(tt.hasHTTP2)
				config.Protocols.SetUnencryptedHTTP2(tt.hasHTTP2)

				server := &httptest.Server{Listener: network.Listen("web:8080"), Config: config}
				options := []Option{WithDialer(network.Dialer("client"))}
				if tt.alpn == nil {
					server.Start()
				} else {
					server.TLS = &tls.Config{NextProtos: tt.alpn}
					server.StartTLS()
					roots := x509.NewCertPool()
					roots.AddCert(server.Certificate())
					options = append(options, WithTLS(&tls.Config{RootCAs: roots, ServerName: "example.com"}))
				}

				start := time.Now()
				_, err := Dial(t.Context(), []string{"web:8080"}, options...)
				assert.IsError(t, err, errNeedsGRPC)
				assert.True(t, time.Since(start) < 5*time.Second)

				_, err = Dial(t.Context(), []string{"web:8080", "down:8001"}, options...)
				assert.IsError(t, err, ErrNoLeader)

				server.Close()
				time.Sleep(time.Minute) // for the connections of the server
			})
		})
	}
}
