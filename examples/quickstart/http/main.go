// Command http is the smallest web server with a chat. Run it, and open
// http://localhost:8080/chat/.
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
	node, err := chat.New(chat.Options{
		DataDir: "data/quickstart/http",

		// Every user can list all users and public rooms. To hide users from
		// each other, use your own login (Options.Authenticator) instead.
		PublicDirectory: true,
	})
	if err != nil {
		log.Fatal(err)
	}

	mux := http.NewServeMux()
	mux.Handle("/chat/", node.Handler("/chat/"))

	site := &http.Server{Addr: "localhost:8080", Handler: mux}
	stopping, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	go func() {
		log.Print("open http://localhost:8080/chat/")
		if err := site.ListenAndServe(); !errors.Is(err, http.ErrServerClosed) {
			log.Fatal(err)
		}
	}()

	<-stopping.Done()
	stop()
	if err := shutDown(node, site); err != nil {
		log.Fatal(err)
	}
}

// shutDown drains the node, stops the server, and closes the node.
func shutDown(node *chat.Node, site *http.Server) error {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()

	drainErr := node.Drain(ctx)
	siteErr := site.Shutdown(ctx)
	closeErr := node.Close()
	return errors.Join(drainErr, siteErr, closeErr)
}
