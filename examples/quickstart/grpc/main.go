// Command grpc is a gRPC server with a chat node. Three copies of it find each
// other by gossip, and form a cluster. Create their secret:
//
//	mkdir -p data/quickstart
//	(umask 077; openssl rand -hex 32 > data/quickstart/cluster.secret)
//
// Then run each of these lines in its own terminal:
//
//	CGO_ENABLED=0 go run ./examples/quickstart/grpc -id n1 -addr localhost:9001
//	CGO_ENABLED=0 go run ./examples/quickstart/grpc -id n2 -addr localhost:9002
//	CGO_ENABLED=0 go run ./examples/quickstart/grpc -id n3 -addr localhost:9003
//	CGO_ENABLED=0 go run ./examples/quickstart/client
package main

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"net"
	"os"
	"os/signal"
	"syscall"
	"time"

	"google.golang.org/grpc"

	"example.com/chat"
)

func main() {
	id := flag.String("id", "n1", "the unique name of this node")
	addr := flag.String("addr", "localhost:9001", "the host:port for clients and for the other nodes")
	flag.Parse()

	if err := run(*id, *addr); err != nil {
		log.Fatal(err)
	}
}

// run serves until a signal arrives, or until the server or the node fails.
func run(id, addr string) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	// The secret gives access to all data, so it has no default.
	secret, err := os.ReadFile("data/quickstart/cluster.secret")
	if err != nil {
		return fmt.Errorf("read the cluster secret: %w; write the output of 'openssl rand -hex 32' to this file", err)
	}
	secret = bytes.TrimSpace(secret)

	listener, err := net.Listen("tcp", addr)
	if err != nil {
		return err
	}

	node, err := chat.New(chat.Options{
		NodeID:          id,
		DataDir:         "data/quickstart/" + id,
		Advertise:       addr, // where the other nodes reach this gRPC server
		Seeds:           []string{"localhost:9001", "localhost:9002", "localhost:9003"},
		BootstrapExpect: 3,      // a new cluster forms when three nodes have met
		ClusterSecret:   secret, // the nodes authenticate each other with it
		PublicDirectory: true,   // only if all your users may see each other
	})
	if err != nil {
		return err
	}

	server := grpc.NewServer()
	node.Register(server) // beside your own services

	log.Printf("%s listens on %s, and looks for the other nodes", id, addr)
	served := make(chan error, 1)
	go func() { served <- server.Serve(listener) }()
	go logLeader(ctx, node)

	select {
	case <-ctx.Done():
	case err = <-served:
	case <-node.Done():
		err = node.Err()
	}

	stop() // a second Ctrl-C ends the process at once
	return errors.Join(err, shutDown(node, server))
}

// logLeader logs each change of the leader, so that you know which process to
// kill. An application does not need this, because every node serves clients.
func logLeader(ctx context.Context, node *chat.Node) {
	leader := ""
	for tick := time.Tick(100 * time.Millisecond); ctx.Err() == nil; <-tick {
		status := node.Status()
		if status.Leader == leader {
			continue
		}

		leader = status.Leader
		switch leader {
		case "":
			log.Print("there is no leader")
		case status.NodeID:
			log.Printf("this node is the leader; try: kill -9 %d", os.Getpid())
		default:
			log.Printf("the leader is %s", leader)
		}
	}
}

// shutDown moves the clients and the leadership to the other nodes, and then
// stops the server and the node.
func shutDown(node *chat.Node, server *grpc.Server) error {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()

	// GracefulStop waits for all streams, so Drain must end them first.
	drainErr := node.Drain(ctx)

	// A client that has stopped reading would still block GracefulStop.
	context.AfterFunc(ctx, server.Stop)
	server.GracefulStop()

	closeErr := node.Close()
	return errors.Join(drainErr, closeErr)
}
