//go:build ignore

// This is the smallest program with a node; see make sizes.
package main

import (
	"log"
	"net"

	"google.golang.org/grpc"

	"example.com/chat"
)

func main() {
	listener, err := net.Listen("tcp", "localhost:8443")
	if err != nil {
		log.Fatal(err)
	}
	node, err := chat.New(chat.Options{DataDir: "data"})
	if err != nil {
		log.Fatal(err)
	}
	server := grpc.NewServer()
	node.Register(server)
	go func() { log.Fatal(server.Serve(listener)) }()
	<-node.Done()
}
