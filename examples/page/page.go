// Package page contains a complete chat for browsers. It is plain HTML, CSS and
// JavaScript without a framework, and meant to be copied into other programs.
//
//	mux.Handle("/chat/", http.StripPrefix("/chat", web.NewHandler(node, web.Options{})))
//	mux.Handle("/", page.Handler())
//
// The page loads session.json from its own directory, if the host program
// serves it:
//
//	{"user": "alice", "token": "…", "endpoints": ["https://node1.example/chat", …]}
//
// All fields are optional. user is the logged-in user. token is the token of
// that user; without it, the cookies of the host program authenticate the
// calls. endpoints lists the nodes; without it, the page calls /chat/ on its
// own server. Without session.json or user, the page shows a form to log in.
// With the further field pushKey, the public key of package webpush, users with
// a password can turn on notifications (push.js).
//
// app.js starts the page. It reads everything from a Mirror of client.js, which
// is a current copy of the rooms and messages of the user, and draws the page
// after each change:
//
//	rooms.js          the conversations, the search and the invitations
//	view.js           the open room or thread; header.js has the line above it
//	messages.js       the messages of a view; message.js draws one, and actions.js has its menu
//	composer.js       the field for new messages
//	details.js        the panel with the settings of a room; members.js lists its members, and collection.js its pinned messages
//	rules.js          the dialog for the rules of a room
//	search.js         the panel that finds messages
//	notifications.js  the settings of the user for a room
//	person.js         the name, the picture and the presence of a user
//	account.js        the form to log in, and the menu of the user; privacy.js and sessions.js have its other items
//
// The other files have functions for them. chat.css defines all colors at its
// beginning.
//
// The directory admin has the page for operators, with one file for each of its
// sections. It needs web.Options.RegisterAdmin. Operators find it in their
// menu, and other users do not download it.
//
// The page shows the picture of a user only if its URI has the form
// avatars/NAME.EXTENSION, because a foreign server would learn who reads the
// messages. A host program with pictures serves this directory beside the page,
// and sets the URIs.
package page

import (
	"embed"
	"encoding/json"
	"net/http"
	"strings"
)

//go:embed *.html *.css *.js *.svg admin
var files embed.FS

// Handler serves the page. nodes are the origins of nodes on other servers,
// such as "https://node1.example".
func Handler(nodes ...string) http.Handler {
	policy := "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src " + strings.Join(append([]string{"'self'"}, nodes...), " ") +
		"; frame-src 'self'; frame-ancestors 'self'; base-uri 'none'; form-action 'none'"
	content := http.FileServerFS(files)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Security-Policy", policy)
		w.Header().Set("X-Content-Type-Options", "nosniff")
		w.Header().Set("Referrer-Policy", "no-referrer")
		w.Header().Set("Cache-Control", "no-cache")
		r = r.Clone(r.Context())
		r.Header.Del("Range") // thousands of ranges in one request would occupy a processor
		content.ServeHTTP(w, r)
	})
}

// Session is the content of session.json. The comment of the package describes
// the fields.
type Session struct {
	User      string   `json:"user,omitempty"`
	Token     string   `json:"token,omitempty"`
	Endpoints []string `json:"endpoints,omitempty"`
	PushKey   string   `json:"pushKey,omitempty"`
}

// ServeHTTP writes the session as JSON, and forbids caches to store it.
func (s Session) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	_ = json.NewEncoder(w).Encode(s) // fails if the client has disconnected
}

// Endpoints returns [Session.Endpoints] for nodes that serve the API under
// /chat/. The nodes are origins, such as "https://node1.example".
func Endpoints(nodes []string) (urls []string) {
	for _, n := range nodes {
		urls = append(urls, n+"/chat")
	}
	return urls
}
