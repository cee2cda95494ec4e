// Command embed shows how to add chat to a program that already has a gRPC
// server, a web site and users.
//
// The program is a shop whose users have JWTs. Each order has a conversation of
// its buyer and its seller, which begins with a card that no user can forge.
// Users chat in the browser and with gRPC clients, without a second password.
//
//	go run ./examples/embed
//
// The program prints a link. Log in there as Alice, and order a book. Then log
// in as the seller, and answer. The seller's page "Messages" has labels, a filter
// and saved replies, and can close an order. "Translate" in the menu of a message
// uses a phrase book of nine sentences, such as "Wann kommt mein Paket?".
//
// The popup of a buyer has an assistant, whose texts come from a script. To use
// a model, set SHOP_MODEL_URL to a server with the chat completions API, such
// as http://localhost:11434/v1/chat/completions. Some servers also need
// SHOP_MODEL_NAME and SHOP_MODEL_KEY.
//
// A user who has not read a message after a minute, or after SHOP_MAIL_DELAY,
// gets an email. The program only logs it, unless SHOP_SMTP_URL names a server,
// such as smtp://localhost:1025.
//
// The shop forgets everything when it ends, unless these variables are set. Its
// orders stay in memory in any case, so a restart keeps only their conversations.
//
//   - SHOP_DATA_DIR is a directory on a volume.
//   - SHOP_BUCKET is the URL of a bucket for files and the backup, such as
//     s3://shop/chat. Without SHOP_DATA_DIR, each start restores that backup.
//   - SHOP_ADDRESS and SHOP_TOKEN_KEY, of at least 32 bytes, let open pages
//     continue after a restart.
//
// Read the files in this order:
//
//   - main.go starts the chat node and the servers, and shuts them down.
//   - chat.go connects users, orders and pages. room.go describes the room of
//     an order.
//   - page.html has the tags of the chat. In the directory static, orders.js
//     draws the cards, inbox.js and translate.js add further content, and
//     shop.css gives the chat the colors of the shop.
//   - offer.go, closing.go and translate.go add the shop's own features to the
//     chat, such as "Make an offer", whose card the shop keeps up to date.
//   - assistant.go is the assistant. help.go gives it a room with each
//     customer, and its texts come from script.go or model.go.
//   - mail.go sends one email for the messages that a user has not read.
//   - users.go, orders.go, ordertable.go, price.go, site.go and api.go are the
//     shop as it would be without chat.
//   - tls.go creates a certificate for this example.
//
// host_test.go checks this setup with chattest.TestHost. Write the same test
// for your own server.
package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	"example.com/chat"
	"example.com/chat/fsm/bucket"
	"example.com/chat/fsm/bucket/s3"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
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
	siteListener, err := net.Listen("tcp", cmp.Or(os.Getenv("SHOP_ADDRESS"), "127.0.0.1:0"))
	if err != nil {
		return err
	}

	cert, roots, err := newCertificate()
	if err != nil {
		return err
	}
	secret := make([]byte, 32)
	_, _ = rand.Read(secret) // never fails
	tokenKey := []byte(cmp.Or(os.Getenv("SHOP_TOKEN_KEY"), rand.Text()+rand.Text()))

	s := &shop{orders: new(orderTable), generate: newGenerator()}
	if err := s.useTokenKey(ctx, tokenKey); err != nil {
		return err
	}
	mailer, err := newMailer()
	if err != nil {
		return err
	}

	volume := os.Getenv("SHOP_DATA_DIR")
	storage := cmp.Or(volume, dir)
	files, err := openBucket(storage)
	if err != nil {
		return err
	}

	// Step 1: start the chat node.
	node, err := chat.New(chat.Options{
		NodeID:          "shop1",
		DataDir:         filepath.Join(storage, "data"),
		Bucket:          files,                    // for the photos of users
		Advertise:       listener.Addr().String(), // other nodes connect to this address
		BootstrapExpect: 1,                        // the number of nodes that form the cluster
		ClusterSecret:   secret,
		PeerTLS:         &tls.Config{RootCAs: roots}, // for connections to other nodes

		BackupWindow: 24 * time.Hour,
		Restore:      volume == "", // without a volume, each start is a restore

		Authenticator: s.authenticate, // see chat.go
		LookupUser:    lookUpUser,     // see users.go
		Bots:          s.bots(),       // see assistant.go

		Sinks: map[string]chat.Sink{"mail": mailer.sink()}, // see mail.go
	})
	if err != nil {
		return err
	}
	s.node = node

	// Step 2: register the node on the gRPC server of the shop, before Serve.
	server := s.newServer(grpc.Creds(credentials.NewServerTLSFromCert(&cert)))
	node.Register(server)
	go func() { _ = server.Serve(listener) }() // returns after shutdown

	// Step 3: add chat to the web site of the shop, see site.go.
	siteServer := &http.Server{Handler: s.newHandler(), ReadHeaderTimeout: 10 * time.Second}
	go func() { _ = siteServer.Serve(siteListener) }() // returns after shutdown
	defer func() { err = errors.Join(err, shutdown(node, siteServer, server)) }()

	// Step 4: wait until the node can serve clients.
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

// openBucket opens SHOP_BUCKET, or else a directory. Several nodes need a
// directory that they share.
func openBucket(dir string) (chat.Bucket, error) {
	if url := os.Getenv("SHOP_BUCKET"); url != "" {
		return s3.Open(url)
	}
	return bucket.OpenDir(filepath.Join(dir, "bucket"))
}

// newServer creates the gRPC server of the shop. Its health service reports
// chat under the name "chat", so the shop itself stays available while chat is
// not ready. A deployment of several nodes must wait for that name.
func (s *shop) newServer(opts ...grpc.ServerOption) *grpc.Server {
	// By default, a client that never sends a byte delays a stop by two
	// minutes.
	server := grpc.NewServer(append(opts, grpc.ConnectionTimeout(3*time.Second))...)
	server.RegisterService(&orderServiceDesc, s)
	healthpb.RegisterHealthServer(server, s.node.Health())
	return server
}

// shutdown stops the servers and the node. Orders and answers in progress have
// 20 seconds to finish. [chat.Node.Drain] comes first, and moves the users and
// the vote to other nodes.
func shutdown(node *chat.Node, site *http.Server, server *grpc.Server) error {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	cancelStop := context.AfterFunc(ctx, server.Stop)
	defer cancelStop()

	drainErr := node.Drain(ctx)
	siteErr := site.Shutdown(ctx)
	server.GracefulStop()
	closeErr := node.Close()
	return errors.Join(drainErr, siteErr, closeErr)
}
