package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"os"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"example.com/chat"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// testShop has the processes of a shop, which share their key and their orders.
type testShop struct {
	shop      // without a node
	processes map[*chat.Node]*shop
}

func newTestShop() *testShop {
	return &testShop{shop{tokenKey: []byte("key of the test"), orders: new(orderTable)}, map[*chat.Node]*shop{}}
}

// token returns a token for the user with an ID.
func (s *testShop) token(id string) (string, error) { return s.newToken(user{id, "name of " + id}) }

// options returns the options for a cluster of the shop, as run sets them.
func (s *testShop) options(opts ...grpc.ServerOption) []chattest.Option {
	return []chattest.Option{
		chattest.WithServer(func(n *chat.Node) *grpc.Server {
			s.processes[n] = &shop{n, s.tokenKey, s.orders}
			return s.processes[n].newServer(opts...)
		}),
		chattest.WithOptions(func(_ int, o *chat.Options) {
			o.Authenticator, o.HostStartsConversations = s.authenticate, true
		}),
		chattest.WithLogin(func(id string) client.Option {
			return client.WithTokenFunc(func(context.Context) (string, error) { return s.token(id) })
		}),
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// TestHost runs the checks of chattest.TestHost on the server of the shop, with
// its TLS, service and users.
func TestHost(t *testing.T) {
	cert, roots, err := newCertificate()
	if err != nil {
		t.Fatal(err)
	}
	tlsConfig := &tls.Config{RootCAs: roots, ServerName: "127.0.0.1"}
	chattest.TestHost(t, append(newTestShop().options(grpc.Creds(credentials.NewServerTLSFromCert(&cert))),
		chattest.WithOptions(func(_ int, o *chat.Options) { o.PeerTLS = tlsConfig }),
		chattest.WithClient(client.WithTLS(tlsConfig)))...)
}

// TestChat_Size keeps the promise of the package comment.
func TestChat_Size(t *testing.T) {
	if lines := bytes.Count(must(os.ReadFile("chat.go")), []byte("\n")); lines >= 40 {
		t.Errorf("chat.go has %d lines", lines)
	}
}
