// Command embed shows how to add chat to a program that already has a gRPC
// server, a web site and users.
//
// The program is a shop. Its users chat in the browser and with gRPC clients
// without a second password, because chat accepts the sessions of the shop. The
// shop confirms each order with a chat message.
//
//	go run ./examples/embed
//
// The program prints a link. Log in there with any name, and order a book.
// Safari cannot log in, because it needs HTTPS for the cookie of the shop.
//
// Read the files in this order:
//
//   - main.go starts the chat node and the servers, and shuts them down.
//   - sessions.go authenticates the users of the shop, in its own services and
//     in chat.
//   - site.go contains the pages of the shop, the chat for browsers, and the
//     logout.
//   - orders.go sends chat messages from a service of the shop.
//   - feed.go indexes and moderates all messages, and notifies users who are
//     not online.
//   - moderation.go deletes messages of the users of the shop.
//   - tls.go creates a certificate for this example.
//
// host_test.go checks this setup with chattest.TestHost. Write the same test
// for your own server.
package main

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/signal"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	"example.com/chat"
	"example.com/chat/rpc/web"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := run(ctx, os.Stdout)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "embed:", err)
		os.Exit(1)
	}
}

// run starts the shop with a chat cluster of one node, and stops it when ctx
// ends.
func run(ctx context.Context, out io.Writer) (err error) {
	// A real program has a permanent data directory, fixed addresses, and a
	// certificate and a cluster secret that it loads from files. All nodes of a
	// cluster have the same secret.
	dir, err := os.MkdirTemp("", "embed-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	siteListener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	cert, roots, err := newCertificate()
	if err != nil {
		return err
	}
	secret := make([]byte, 32)
	if _, err := rand.Read(secret); err != nil {
		return err
	}

	// Step 1: create the chat node. It does not use the network before Start.
	sessions := newSessionStore()
	feed := &feed{index: searchIndex{}, log: slog.Default()}
	node, err := chat.New(chat.Options{
		NodeID:          "shop1",
		DataDir:         dir,
		Advertise:       listener.Addr().String(), // other nodes connect to this address
		BootstrapExpect: 1,                        // the number of nodes that form the cluster
		ClusterSecret:   secret,
		PeerTLS:         &tls.Config{RootCAs: roots}, // for connections to other nodes
		Authenticator:   authenticate,                // the users of the shop are the users of chat
		// Users of the shop can receive messages before they have used chat.
		LookupUser:    sessions.lookUpUser,
		ReservedNames: []string{"orders"}, // the shop writes as this user
		Sinks:         map[string]chat.Sink{"shop": {Deliver: feed.deliver}},
	})
	if err != nil {
		return err
	}
	feed.node = node

	// Step 2: register the node on the gRPC server of the shop, before Serve.
	orders := &orderService{node: node}
	server := newServer(sessions, orders, node, grpc.Creds(credentials.NewServerTLSFromCert(&cert)))
	node.Register(server)
	go func() { _ = server.Serve(chat.LimitListener(listener)) }() // returns after shutdown

	// Step 3: add chat to the web site of the shop, see site.go. Like most
	// programs, the shop has different ports for gRPC and HTTP. If yours has
	// only one port, use web.Split.
	site := &site{node: node, sessions: sessions, orders: orders}
	siteServer := web.NewServer(site.newHandler())
	go func() { _ = siteServer.Serve(chat.LimitListener(siteListener)) }() // returns after shutdown
	defer func() { err = errors.Join(err, shutdown(node, orders, siteServer, server)) }()

	// Step 4: start the node, and wait until it can serve clients.
	if err := node.Start(ctx); err != nil {
		return err
	}
	if err := node.Ready(ctx); err != nil {
		return err
	}
	_, _ = fmt.Fprintf(out, "The shop is open at http://localhost:%d (Ctrl+C closes it)\n",
		siteListener.Addr().(*net.TCPAddr).Port)
	select {
	case <-ctx.Done():
		return nil
	case <-node.Done(): // the node has failed, for example because of its disk
		return node.Err()
	}
}

// newServer creates the gRPC server of the shop. Three parts of the server are
// there for chat:
//
//   - The limits of [chat.ServerOptions] protect the program from strangers.
//   - The stream interceptor lets the calls of other chat nodes pass; see
//     streamInterceptor.
//   - The health service reports chat under the name "chat", so the shop itself
//     stays available while chat is not ready.
func newServer(sessions *sessionStore, orders *orderService, node *chat.Node, opts ...grpc.ServerOption) *grpc.Server {
	server := grpc.NewServer(append(append(chat.ServerOptions(), opts...),
		grpc.UnaryInterceptor(sessions.unaryInterceptor),
		grpc.StreamInterceptor(sessions.streamInterceptor))...)
	server.RegisterService(&orderServiceDesc, orders)
	healthpb.RegisterHealthServer(server, node.Health())
	return server
}

// shutdown stops the node and the servers. Calls in progress have five seconds
// to finish. The servers would wait for the event streams, which never end by
// themselves. So [chat.Node.Drain] comes first: it ends these streams, and
// makes clients continue on another node.
func shutdown(node *chat.Node, orders *orderService, site *http.Server, server *grpc.Server) error {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	return errors.Join(node.Drain(ctx), site.Shutdown(ctx), orders.close(), node.Shutdown(ctx, server))
}
