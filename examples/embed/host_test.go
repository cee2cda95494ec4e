package main

import (
	"crypto/tls"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"example.com/chat"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// TestHost runs the checks of chattest.TestHost on the server of the shop, with
// its TLS, interceptors, service and users.
func TestHost(t *testing.T) {
	cert, roots, err := newCertificate()
	if err != nil {
		t.Fatal(err)
	}
	sessions := newSessionStore()
	tlsConfig := &tls.Config{RootCAs: roots, ServerName: "127.0.0.1"}
	chattest.TestHost(t,
		chattest.WithServer(func(n *chat.Node) *grpc.Server {
			return newServer(sessions, &orderService{node: n}, n, grpc.Creds(credentials.NewServerTLSFromCert(&cert)))
		}),
		chattest.WithOptions(func(_ int, o *chat.Options) {
			o.Authenticator, o.LookupUser, o.PeerTLS = authenticate, sessions.lookUpUser, tlsConfig
		}),
		chattest.WithClient(client.WithTLS(tlsConfig)),
		chattest.WithLogin(func(user string) client.Option {
			return client.WithToken(sessions.signIn(user))
		}))
}
