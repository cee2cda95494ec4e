// Command overlap runs the piece of howto/oneprocess.md for processes that
// overlap on a volume.
package main

import (
	"context"
	"errors"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"example.com/chat"
)

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() (err error) {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()

	var node *chat.Node
	options := chat.Options{DataDir: "data/n1"}
	options.Authenticator = func(context.Context) (chat.Identity, error) { return chat.Identity{ID: "alice"}, nil }
	mux := http.NewServeMux()
	site := &http.Server{Addr: os.Getenv("ADDRESS"), Handler: mux}

	// The piece of the page.

	<-ctx.Done()
	return errors.Join(node.Drain(ctx), site.Shutdown(context.Background()), node.Close())
}
