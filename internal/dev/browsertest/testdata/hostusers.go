// This program is a host with users of its own, for TestSocket_Cookie. Its
// argument is its data directory. It prints its URL, and ends with its input.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"

	"google.golang.org/grpc/metadata"

	"example.com/chat"
	"example.com/chat/examples/page"
	"example.com/chat/fsm/bucket"
	"example.com/chat/rpc/web"
)

var displayNames = map[string]string{"Xk3Pa": "Ann Lee", "Xk3Pb": "Kim", "Xk3PB": "Kim"}

// authenticate takes the token or the cookie user as the ID.
func authenticate(ctx context.Context) (chat.Identity, error) {
	id := strings.TrimPrefix(strings.Join(metadata.ValueFromIncomingContext(ctx, "authorization"), ""), "Bearer ")
	if id == "" {
		id = strings.TrimPrefix(strings.Join(metadata.ValueFromIncomingContext(ctx, "cookie"), ""), "user=")
	}
	return chat.Identity{ID: id, DisplayName: displayNames[id]}, nil
}

func main() {
	files, err := bucket.OpenDir(os.Args[1] + "-bucket")
	check(err)
	node, err := chat.New(chat.Options{
		NodeID: "node-1", DataDir: os.Args[1], Advertise: "localhost:8443", BootstrapExpect: 1,
		Authenticator: authenticate, Bucket: files,
	})
	check(err)
	check(node.Start(context.Background()))
	check(node.Ready(context.Background()))
	mux := http.NewServeMux()
	mux.Handle("/", page.Handler())
	mux.Handle("/chat/", http.StripPrefix("/chat", web.NewHandler(node, web.Options{})))
	mux.HandleFunc("/session.json", func(w http.ResponseWriter, r *http.Request) {
		page.Session{User: r.FormValue("as"), Token: r.FormValue("as")}.ServeHTTP(w, r)
	})
	fmt.Println(httptest.NewServer(mux).URL)
	_, err = io.Copy(io.Discard, os.Stdin)
	check(err)
	check(node.Close())
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
