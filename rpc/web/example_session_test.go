package web_test

import (
	"context"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"

	"example.com/chat"
	"example.com/chat/rpc/web"
)

// sessions are the sessions of the host program: the users by the values of
// their cookies.
var sessions = map[string]string{"cookie-of-alice": "alice", "cookie-of-bob": "bob"}

type userKey struct{} // context key of the user of a request

// withSession is the middleware with which the host program identifies its
// users on all routes.
func withSession(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if cookie, err := r.Cookie("session"); err == nil {
			r = r.WithContext(context.WithValue(r.Context(), userKey{}, sessions[cookie.Value]))
		}
		next.ServeHTTP(w, r)
	})
}

// sessionUser tells the node who makes a call. It refuses callers without a
// name.
func sessionUser(ctx context.Context) (chat.Identity, error) {
	user, _ := ctx.Value(userKey{}).(string)
	return chat.Identity{ID: user}, nil
}

// A host program adds chat to its own routes. Its users need no second
// password, because the cookie of their session identifies them.
func ExampleNewHandler() {
	dir, err := os.MkdirTemp("", "example-")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	node, err := chat.New(chat.Options{
		NodeID: "node-1", DataDir: dir + "/node-1", Advertise: "localhost:8443", BootstrapExpect: 1, Authenticator: sessionUser,
	})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()
	if err := node.Start(context.Background()); err != nil {
		log.Fatal(err)
	}
	if err := node.Ready(context.Background()); err != nil {
		log.Fatal(err)
	}

	mux := http.NewServeMux()
	mux.HandleFunc("GET /orders", func(w http.ResponseWriter, r *http.Request) { _, _ = fmt.Fprint(w, "no orders") })
	mux.Handle("/chat/", http.StripPrefix("/chat", web.NewHandler(node, web.Options{})))
	server := httptest.NewServer(withSession(mux))
	defer server.Close()

	for _, cookie := range []string{"cookie-of-alice", "forged"} {
		message := strings.NewReader(`{"target":{"user":"alice"},"text":"buy milk"}`)
		request, err := http.NewRequest("POST", server.URL+"/chat/raftchat.v1.MessageService/Send", message)
		if err != nil {
			log.Fatal(err)
		}
		request.Header.Set("Content-Type", "application/json")
		request.AddCookie(&http.Cookie{Name: "session", Value: cookie})
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			log.Fatal(err)
		}
		_, err = io.Copy(io.Discard, response.Body)
		response.Body.Close()
		fmt.Println(response.Status, err)
	}
	// Output:
	// 200 OK <nil>
	// 401 Unauthorized <nil>
}
