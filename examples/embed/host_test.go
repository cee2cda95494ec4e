package main

import (
	"context"
	"crypto/tls"
	"testing"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"example.com/chat"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// testShop has the processes of a shop, which share their key and their orders.
type testShop struct {
	shop      // without a node
	processes map[*chat.Node]*shop
}

func newTestShop() *testShop {
	s := shop{orders: new(orderTable), generate: script}
	must(0, s.useTokenKey(context.Background(), []byte("the key of the test has 32 bytes")))
	return &testShop{s, map[*chat.Node]*shop{}}
}

// token returns a token for the user with an ID.
func (s *testShop) token(id string) (string, error) {
	return s.newToken(user{ID: id, Name: "name of " + id})
}

// options returns the options for a cluster of the shop, as run sets them.
func (s *testShop) options(opts ...grpc.ServerOption) []chattest.Option {
	byNodeID := map[string]*shop{}
	return []chattest.Option{
		chattest.WithServer(func(n *chat.Node) *grpc.Server {
			process := byNodeID[n.Status().NodeID]
			process.node = n
			s.processes[n] = process
			return process.newServer(opts...)
		}),
		chattest.WithOptions(func(_ int, o *chat.Options) {
			process := s.shop
			byNodeID[o.NodeID] = &process
			o.Authenticator = s.authenticate
			o.LookupUser = lookUpUser
			o.Bots = process.bots()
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
	heavy.OrRace(t)
	cert, roots, err := newCertificate()
	assert.NoError(t, err)
	tlsConfig := &tls.Config{RootCAs: roots, ServerName: "127.0.0.1"}

	options := newTestShop().options(grpc.Creds(credentials.NewServerTLSFromCert(&cert)))
	options = append(options,
		chattest.WithOptions(func(_ int, o *chat.Options) { o.PeerTLS = tlsConfig }),
		chattest.WithClient(client.WithTLS(tlsConfig)))
	chattest.TestHost(t, options...)
}
