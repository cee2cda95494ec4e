package web_test

import (
	"context"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"testing"
	"time"

	"google.golang.org/grpc/metadata"

	"example.com/chat"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/rpc/chattest"
)

var tokenTime = flag.Duration("token-time", 0, "makes TestScript also talk for seven times this lifetime of a token")

// TestScript runs client.js in Node.js, with tokens that expire: over HTTP,
// over HTTP without the functions that React Native lacks, and over a
// WebSocket. The node rejects old tokens under /chat, and a middleware under
// /guarded. Only a middleware reads the tokens under /trusted, and under
// /cookie each request has a user. Without Node.js the test is skipped, and
// fails if CHAT_BROWSER=required.
//
//	go test -tags heavy ./rpc/web -run TestScript -token-time 10s
func TestScript(t *testing.T) {
	heavy.Only(t)
	t.Parallel()
	if _, err := exec.LookPath("node"); err != nil && os.Getenv("CHAT_BROWSER") != "required" {
		t.Skip("no Node.js; install Node.js 26")
	}

	c := chattest.New(t, 1, chattest.WithOptions(func(_ int, o *chat.Options) {
		o.PublicDirectory = true
		o.BeforeCommit = rejectMuted
		o.Authenticator = func(ctx context.Context) (chat.Identity, error) {
			md, _ := metadata.FromIncomingContext(ctx)
			if user := md.Get("x-user"); len(user) > 0 {
				return chat.Identity{ID: user[0]}, nil
			}
			if len(md.Get("x-trusted")) > 0 {
				return chat.Identity{}, chat.Reject("the middleware has found no user")
			}
			user, err := checkExpiringToken(fmt.Sprint(md.Get("authorization")))
			return chat.Identity{ID: user}, err
		}
	}))

	handler := c.Nodes[0].Handler("/")
	mux := http.NewServeMux()
	mux.Handle("/chat/", http.StripPrefix("/chat", handler))
	mux.HandleFunc("/guarded/", func(w http.ResponseWriter, r *http.Request) {
		if _, err := checkExpiringToken(fmt.Sprint(r.Header.Values("Authorization"))); err != nil {
			http.Error(w, err.Error(), http.StatusUnauthorized)
			return
		}
		http.StripPrefix("/guarded", handler).ServeHTTP(w, r)
	})
	mux.HandleFunc("/trusted/", func(w http.ResponseWriter, r *http.Request) {
		r.Header.Set("X-Trusted", "true")
		if user, err := checkExpiringToken(fmt.Sprint(r.Header.Values("Authorization"))); err == nil {
			r.Header.Set("X-User", user)
		}
		http.StripPrefix("/trusted", handler).ServeHTTP(w, r)
	})
	mux.HandleFunc("/cookie/{user}/", func(w http.ResponseWriter, r *http.Request) {
		r.Header.Set("X-User", r.PathValue("user"))
		http.StripPrefix("/cookie/"+r.PathValue("user"), handler).ServeHTTP(w, r)
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)

	lifetime := fmt.Sprint(tokenTime.Milliseconds())
	for name, args := range map[string][]string{
		"full":    {"testdata/tokens.mjs", server.URL, "full", lifetime},
		"reduced": {"testdata/tokens.mjs", server.URL, "reduced", lifetime},
		"socket":  {"testdata/socket.mjs", server.URL},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute+7**tokenTime)
			defer cancel()
			out, err := exec.CommandContext(ctx, "node", args...).CombinedOutput()
			t.Logf("%s", out)
			if err != nil {
				t.Error(err)
			}
		})
	}
}

// checkExpiringToken returns the user of a list with one header, whose token
// has the user and the expiry in milliseconds since 1970.
func checkExpiringToken(headers string) (user string, err error) {
	var expiry int64
	if _, err := fmt.Sscanf(headers, "[Bearer %s %d]", &user, &expiry); err != nil {
		return "", chat.Reject("the token is malformed")
	}
	if time.Now().UnixMilli() >= expiry {
		return "", chat.Reject("the token has expired")
	}
	return user, nil
}
