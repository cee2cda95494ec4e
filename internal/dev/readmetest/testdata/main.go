// Command host contains the programs of the README, which a test inserts in the
// place of the two comments: a node, and a client that talks to it.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log"
	"net"
	"os"
	"strings"
	"time"

	"google.golang.org/grpc"

	"example.com/chat"
	"example.com/chat/rpc/client"
)

// address replaces the one of the README: another program may use that port.
var address string

// PROGRAM

func talk(ctx context.Context, password string) error {
	// CLIENT
	return err
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(err)
	address = listener.Addr().String()
	serving, stop := context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() { ended <- serve(serving, grpc.NewServer(chat.ServerOptions()...), listener) }()

	c, err := client.Dial(ctx, []string{address})
	must(err)
	const password = "correct horse"
	for _, name := range []string{"alice", "bob"} {
		_, err = c.Register(ctx, name, password)
		must(err)
	}
	must(c.Close())
	runUntil("hello <nil>", func(ctx context.Context) { must(talk(ctx, password)) })
	stop()
	must(<-ended)
	fmt.Println("ended")
}

// runUntil calls f, and cancels its context when it has printed a line with a
// word.
func runUntil(word string, f func(context.Context)) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	out := os.Stdout
	r, w, err := os.Pipe()
	must(err)
	os.Stdout = w
	copied := make(chan struct{})
	go func() {
		defer close(copied)
		for lines := bufio.NewScanner(r); lines.Scan(); {
			fmt.Fprintln(out, lines.Text())
			if strings.Contains(lines.Text(), word) {
				cancel()
			}
		}
	}()
	f(ctx)
	must(w.Close())
	<-copied
	os.Stdout = out
}

func must(err error) {
	if err != nil && !errors.Is(err, context.Canceled) {
		log.Fatal(err)
	}
}
