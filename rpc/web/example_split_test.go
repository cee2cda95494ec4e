package web_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"time"

	"google.golang.org/grpc"

	"example.com/chat"
	"example.com/chat/rpc/client"
	"example.com/chat/rpc/web"
)

// Go clients, other nodes and browsers use the same port.
func ExampleSplit() {
	listener, err := net.Listen("tcp", "localhost:0") // a real program has a fixed port
	if err != nil {
		log.Fatal(err)
	}
	addr := listener.Addr().String()
	dir, err := os.MkdirTemp("", "example-")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	node, err := chat.New(chat.Options{NodeID: "node-1", DataDir: dir + "/node-1", Advertise: addr, BootstrapExpect: 1})
	if err != nil {
		log.Fatal(err)
	}

	grpcServer := grpc.NewServer(chat.ServerOptions()...)
	node.Register(grpcServer)
	mux := http.NewServeMux()
	mux.Handle("/chat/", http.StripPrefix("/chat", web.NewHandler(node, web.Options{})))
	httpServer := web.NewServer(mux)

	forGRPC, forHTTP := web.Split(chat.LimitListener(listener))
	go grpcServer.Serve(forGRPC)
	go httpServer.Serve(forHTTP)
	if err := node.Start(context.Background()); err != nil {
		log.Fatal(err)
	}

	c, err := client.Dial(context.Background(), []string{addr})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("gRPC works:", c.Close())
	response, err := http.Get("http://" + addr + "/chat/client.js")
	if err != nil {
		log.Fatal(err)
	}
	response.Body.Close()
	fmt.Println("HTTP works:", response.Status)

	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	fmt.Println("stopped:", errors.Join(node.Drain(ctx), httpServer.Shutdown(ctx), node.Shutdown(ctx, grpcServer)))
	// Output:
	// gRPC works: <nil>
	// HTTP works: 200 OK
	// stopped: <nil>
}
