//go:build ignore

// This is the smallest program that sends a message; see make sizes.
package main

import (
	"context"
	"log"

	"example.com/chat/rpc/client"
)

func main() {
	ctx := context.Background()
	c, err := client.Dial(ctx, []string{"localhost:8443"})
	if err != nil {
		log.Fatal(err)
	}
	if _, err := c.Login(ctx, "alice", "correct horse"); err != nil {
		log.Fatal(err)
	}
	log.Print(c.Send(ctx, client.ToUser("bob"), client.Draft{Text: "hello"}))
}
