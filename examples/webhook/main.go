// Command webhook sends the events of a chat to another program, as signed
// webhooks (https://www.standardwebhooks.com). It runs a node and a receiver,
// sends a message, and prints what the receiver has verified:
//
//	go run ./examples/webhook
//
// Copy sender.go and poison.go into your application. receiver.go shows the
// other side; libraries for Standard Webhooks do the same in other languages.
// The body of a request is one raftchat.v1.Event as JSON. Events that are
// private to one user, such as read markers, are not sent.
//
// A receiver responds with one of these statuses:
//
//   - 2xx if it has processed the event, or does not know its kind.
//   - 429, or 5xx with the header Retry-After, if it has a fault of its own.
//     The event is retried with backoff, and later events wait.
//   - 4xx if it can never process this event.
//
// The sender skips and logs an event that gets 4xx, or that still gets
// another 5xx or no response after two minutes, but only while the receiver
// accepts a probe. So a receiver that rejects everything, for example because
// of a wrong secret, loses nothing.
//
// The probe is one of the next 255 events, which thus arrives early and more
// than once. After two minutes, it can also be a stub: the event without its
// content, and with a cursor that ends in ".stub". If all of these fail, the
// receiver counts as broken. So respond with 2xx to ignore a user or a room.
package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http/httptest"
	"os"
	"sync"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"example.com/chat"
	"example.com/chat/rpc/client"
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "webhook:", err)
		os.Exit(1)
	}
}

func run() (err error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	// A real application loads a secret that all nodes and the receiver share,
	// and passes it to NewWebhook in base64, with the prefix "whsec_".
	secret, err := standardwebhooks.NewWebhookRaw([]byte(rand.Text()))
	if err != nil {
		return err
	}

	received := make(chan struct{})
	finish := sync.OnceFunc(func() { close(received) })
	receiver := httptest.NewServer(newReceiver(secret, func(e client.Event) error {
		fmt.Printf("verified %v of %s in %s\n", e.Kind, e.User, e.Room.Name)
		if e.Kind == client.MessageSent {
			finish()
		}
		return nil
	}))
	defer receiver.Close()

	dir, err := os.MkdirTemp("", "webhook-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	node, err := chat.New(chat.Options{
		// This node needs no server, because it is alone and only the program
		// calls it. examples/embed has a node with a server.
		DataDir: dir,
		Sinks:   map[string]chat.Sink{"webhook": {Deliver: newSender(receiver.URL, secret).deliver}},
	})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, node.Close()) }()
	if err := sendMessage(ctx, node); err != nil {
		return err
	}
	select {
	case <-received:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("no webhook has arrived: %v", node.Status().Findings)
	}
}

func sendMessage(ctx context.Context, node *chat.Node) error {
	if err := node.Ready(ctx); err != nil {
		return err
	}
	alice, err := node.Client(ctx, "alice")
	if err != nil {
		return err
	}
	room, err := alice.CreatePrivateRoom(ctx, "notes")
	if err == nil {
		_, err = alice.Send(ctx, client.ToRoom(room.ID), client.Draft{Text: "hello"})
	}
	return errors.Join(err, alice.Close())
}
