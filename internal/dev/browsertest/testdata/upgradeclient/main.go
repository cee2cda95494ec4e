// Command upgradeclient is an application that TestUpgrade builds with the Go
// client of each version, so it may use only the released API.
//
//	upgradeclient ADDRESSES TOKEN ROOM NAME
//
// It sends messages, replies and files until its input ends, and then prints
// "stopped". It prints "sent TEXT" for each receipt, and "received TEXT" for
// each message of its subscription. It retries nothing, and exits at an error.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"strings"
	"time"

	"example.com/chat/rpc/client"
)

// pause is the time between two messages.
const pause = 200 * time.Millisecond

func main() {
	ctx := context.Background()
	c, err := client.Dial(ctx, strings.Split(os.Args[1], ","), client.WithToken(os.Args[2]))
	check("dial", err)
	subscription, err := c.Subscribe(ctx, client.SubscribeOptions{})
	check("subscribe", err)

	go sendUntilInputEnds(ctx, c, os.Args[3], os.Args[4])

	for event, err := range subscription.All(ctx) {
		check("receive", err)
		if event.Kind == client.MessageSent {
			fmt.Println("received", event.Message.Text)
		}
	}
}

func sendUntilInputEnds(ctx context.Context, c *client.Client, room, name string) {
	input, endInput := context.WithCancel(ctx)
	go func() {
		_, err := io.Copy(io.Discard, os.Stdin)
		check("read the input", err)
		endInput()
	}()

	for i := 0; input.Err() == nil; i++ {
		word := fmt.Sprintf("%s%06d", name, i)
		root := send(ctx, c, client.ToRoom(room), word+" root")
		send(ctx, c, client.ToThread(room, root), word+" reply")

		// The content of a file is the text of its message.
		text := word + " file"
		file, err := c.Upload(ctx, strings.NewReader(text), client.UploadOptions{Name: "note.txt", RoomID: room})
		check("upload", err)
		send(ctx, c, client.ToRoom(room), text, file)

		if found := countResults(ctx, c, word); found != 3 {
			log.Fatalf("search for %s: got %d results, want 3", word, found)
		}
	}
	fmt.Println("stopped")
}

func send(ctx context.Context, c *client.Client, to client.Target, text string, files ...client.Attachment) (seq uint64) {
	receipt, err := c.Send(ctx, to, client.Draft{Text: text, Attachments: files})
	check("send "+text, err)
	fmt.Println("sent", text)

	time.Sleep(pause)
	return receipt.Seq
}

func countResults(ctx context.Context, c *client.Client, word string) (count int) {
	for _, err := range c.Search(ctx, word, client.SearchQuery{}) {
		check("search", err)
		count++
	}
	return count
}

func check(action string, err error) {
	if err != nil {
		log.Fatalf("%s: %v", action, err)
	}
}
