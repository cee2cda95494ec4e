// Package page contains a complete chat for browsers. It is a small page around
// the element <chat-app> of package ui, and meant to be copied into other
// programs.
//
//	api := web.NewHandler(node, web.Options{UI: ui.Handler()})
//	mux.Handle("/chat/", http.StripPrefix("/chat", api))
//	mux.Handle("/", page.Handler())
//
// # Who is logged in
//
// By default, the page shows a form to log in, and calls /chat/ on its own
// server. All tabs share the login, which lasts until a logout. To change that,
// the host program serves a [Session] as session.json in the directory of the
// page:
//
//	{"user": "alice", "token": "…", "endpoints": ["https://n1.test/chat"]}
//
// # Files
//
//	app.js                the user, the language, the address and the title
//	page.css              the place for your colors
//	push.js               the subscription to push notifications
//	push-worker.js        the service worker that shows them
//	manifest.webmanifest  the name and the icons of the installed page
//
// The directory admin has the page for operators, with one file for each of its
// sections. That page needs web.Options.RegisterAdmin. Operators find it in
// their menu, and other users do not download it.
//
// # Pictures of users
//
// If the page loaded pictures from any URI, a foreign server could learn who
// reads the messages. So the page shows the picture of a user only if its URI
// names a file of the cluster, or has the form avatars/NAME.EXTENSION. A host
// program with pictures of its own serves this directory beside the page, and
// sets the URIs.
package page

import (
	"embed"
	"encoding/json"
	"net/http"
	"strings"

	"example.com/chat/rpc/web"
)

//go:embed *.html *.css *.js *.svg *.png *.webmanifest admin
var files embed.FS

// content compresses each file only once, because all handlers share it.
var content = web.Static(files)

// Handler serves the files of the page. A Content-Security-Policy keeps the
// page from calling other servers than its own. So if nodes run on other
// servers, pass their origins, such as "https://node1.example".
func Handler(nodes ...string) http.Handler {
	servers := strings.Join(append([]string{"'self'"}, nodes...), " ")
	// A source with https does not allow a WebSocket with wss.
	var sockets strings.Builder
	for _, origin := range nodes {
		if rest, ok := strings.CutPrefix(origin, "http"); ok {
			sockets.WriteString(" ws" + rest)
		}
	}
	policy := "default-src 'none'; script-src 'self'; style-src 'self'; manifest-src 'self'; " +
		"img-src " + servers + "; media-src " + servers + "; connect-src " + servers + sockets.String() + "; " +
		"frame-ancestors 'self'; base-uri 'none'; form-action 'none'; require-trusted-types-for 'script'"
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Security-Policy", policy)
		w.Header().Set("Referrer-Policy", "no-referrer")
		content.ServeHTTP(w, r)
	})
}

// Session is the content of session.json, which tells the page who is logged in
// and where the nodes are. All fields are optional.
type Session struct {
	// User is the name of the user who is logged in. If it is empty, the page
	// shows a form to log in.
	User string `json:"user,omitempty"`

	// Token is the token of that user. If it is empty, the cookies of the host
	// program authenticate the calls.
	Token string `json:"token,omitempty"`

	// Endpoints has the URLs of the API on all nodes. If it is empty, the page
	// calls /chat/ on its own server.
	Endpoints []string `json:"endpoints,omitempty"`

	// PushKey is the public key of package webpush. If it is set, users with a
	// password can turn on push notifications.
	PushKey string `json:"pushKey,omitempty"`
}

// ServeHTTP writes the session as JSON, and forbids caches to store it.
func (s Session) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	_ = json.NewEncoder(w).Encode(s) // fails if the client has disconnected
}

// Endpoints returns [Session.Endpoints] for nodes that serve the API under
// /chat/. nodes are origins, such as "https://node1.example".
func Endpoints(nodes []string) (urls []string) {
	for _, n := range nodes {
		urls = append(urls, n+"/chat")
	}
	return urls
}
