// Command client chats through the nodes of examples/quickstart/grpc. It logs
// in as bob, sends bob a numbered message each second, and prints each message
// that bob receives. Kill any one node, and no number is missing or repeated.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"example.com/chat/rpc/client"
)

func main() {
	if err := run(context.Background()); err != nil {
		log.Fatal(err)
	}
}

// run chats until a call fails. The client retries each call for 30 seconds, so
// the loss of one node causes no error.
func run(ctx context.Context) (err error) {
	log.Print("connecting to the cluster")
	c, err := client.Dial(ctx, []string{"localhost:9001", "localhost:9002", "localhost:9003"})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Close()) }()

	// A real program asks its user for the password.
	if err := logIn(ctx, c, "bob", "battery-staple"); err != nil {
		return err
	}

	// The subscription starts first, so that it receives the first message.
	events, err := c.Subscribe(ctx, client.SubscribeOptions{})
	if err != nil {
		return fmt.Errorf("subscribe: %w", err)
	}

	done := make(chan error, 2)
	go func() { done <- sendMessages(ctx, c) }()
	go func() { done <- printMessages(ctx, events) }()
	return <-done
}

// logIn creates the account, unless an earlier run has done so, and logs in.
func logIn(ctx context.Context, c *client.Client, name, password string) error {
	_, err := c.Register(ctx, name, password)
	if err != nil && !errors.Is(err, client.ErrNameTaken) {
		return fmt.Errorf("register %s: %w", name, err)
	}

	if _, err := c.Login(ctx, name, password); err != nil {
		return fmt.Errorf("log in as %s: %w", name, err)
	}
	return nil
}

func sendMessages(ctx context.Context, c *client.Client) error {
	for n := 1; ; n++ {
		text := fmt.Sprintf("hello %d", n)
		_, err := c.Send(ctx, client.ToUser("bob"), client.Draft{Text: text})
		if err != nil {
			return fmt.Errorf("send %q: %w", text, err)
		}
		time.Sleep(time.Second)
	}
}

func printMessages(ctx context.Context, events *client.Subscription) error {
	for event, err := range events.All(ctx) {
		if err != nil {
			return fmt.Errorf("receive: %w", err)
		}
		if event.Kind == client.MessageSent {
			log.Printf("%s: %q", event.Message.Sender, event.Message.Text)
		}
	}
	return nil
}
