// Package page contains a complete chat for browsers. It is plain HTML, CSS and
// JavaScript without a framework, and meant to be copied into other programs.
//
//	api := web.NewHandler(node, web.Options{})
//	mux.Handle("/chat/", http.StripPrefix("/chat", api))
//	mux.Handle("/", page.Handler())
//
// # Who is logged in
//
// By default, the page shows a form to log in, and calls /chat/ on its own
// server. To change that, the host program serves a [Session] as session.json
// in the directory of the page:
//
//	{"user": "alice", "token": "…", "endpoints": ["https://n1.test/chat"]}
//
// # Files
//
// app.js starts the page. It reads everything from a Mirror of client.js, which
// is a current copy of the rooms and messages of the user, and it draws the
// page after each change. Each part of the page has a file:
//
//	rooms.js          the conversations, the search and the invitations
//	view.js           the open room or thread
//	header.js         the line above the view
//	messages.js       the messages of the view
//	message.js        one message
//	actions.js        the menu of a message
//	composer.js       the field for new messages
//	files.js          uploads, and the files of a message
//	details.js        the panel with the settings of a room
//	members.js        the members in that panel
//	collection.js     the pinned messages in that panel
//	rules.js          the dialog for the rules of a room
//	search.js         the panel that finds messages
//	notifications.js  the settings of the user for a room
//	person.js         the name, the picture and the presence of a user
//	account.js        the form to log in, and the menu of the user
//	privacy.js        the privacy settings in that menu
//	sessions.js       the sessions in that menu
//	push.js           the subscription to push notifications
//
// The other scripts have functions that these files share. chat.css defines all
// colors at its beginning.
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
)

//go:embed *.html *.css *.js *.svg admin
var files embed.FS

// Handler serves the files of the page. A Content-Security-Policy keeps the
// page from calling other servers than its own. So if nodes run on other
// servers, pass their origins, such as "https://node1.example".
func Handler(nodes ...string) http.Handler {
	sources := []string{"'self'"}
	images := strings.Join(append([]string{"'self'"}, nodes...), " ")
	for _, origin := range nodes {
		sources = append(sources, origin)
		// A source with https does not allow a WebSocket with wss.
		if rest, ok := strings.CutPrefix(origin, "http"); ok {
			sources = append(sources, "ws"+rest)
		}
	}
	policy := "default-src 'none'; script-src 'self'; style-src 'self'; img-src " + images +
		"; connect-src " + strings.Join(sources, " ") +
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
