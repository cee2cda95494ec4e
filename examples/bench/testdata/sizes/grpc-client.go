//go:build ignore

// This gRPC client is the baseline for the size of client.go; see make sizes.
package main

import (
	"context"
	"log"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
)

func main() {
	conn, err := grpc.NewClient("localhost:8443", grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		log.Fatal(err)
	}
	log.Fatal(conn.Invoke(context.Background(), "/Service/Method", nil, nil))
}
