// Package ui serves the components with which a web page shows a chat. A host
// program adds them to the handler of package web:
//
//	api := web.NewHandler(node, web.Options{UI: ui.Handler()})
//	mux.Handle("/chat/", http.StripPrefix("/chat", api))
//
// Its pages then need one script, and one tag for a complete conversation:
//
//	<script type="module" src="/chat/ui.js"></script>
//	<chat-room key="order:4711"></chat-room>
//
// The README in this directory describes the components. A page that gets them
// from the npm package does not need this package.
package ui

import (
	"embed"
	"io/fs"
	"net/http"
	"path"
	"strconv"
	"strings"

	"example.com/chat/rpc/web"
)

// maxRedirects limits the search for a chunk. Browsers follow 20 redirects.
const maxRedirects = 8

// dist has the built components and the client. make client builds them from
// the directory ../client.
//
//go:embed dist
var dist embed.FS

// files serves dist. All handlers of a process share it.
var files = func() http.Handler {
	sub, _ := fs.Sub(dist, "dist") // fails only for an invalid path
	return web.Static(sub)
}()

// Handler returns the handler for [web.Options.UI]. It serves these paths,
// compressed and without authentication:
//
//	GET /ui.js                 the module that a page loads
//	GET /ui/NAME-HASH.js       its chunks, which browsers cache for a year
//	GET /ui/licenses.txt       the notices of the libraries in all modules
//	GET /client.js, /admin.js  the JavaScript client, which ui.js imports
//
// A program that serves web pages and runs no node adds the handler to its mux,
// and tells the components where the nodes are:
//
//	mux.Handle("/chat/", http.StripPrefix("/chat", ui.Handler()))
func Handler() http.Handler { return http.HandlerFunc(serve) }

func serve(w http.ResponseWriter, r *http.Request) {
	if name := strings.TrimPrefix(r.URL.Path, "/"); path.Dir(name) == "ui" && path.Ext(name) == ".js" {
		serveChunk(w, r, name)
	} else {
		files.ServeHTTP(w, r)
	}
}

// serveChunk serves a file whose name has the hash of its content.
//
// During a rolling upgrade, a load balancer can take ui.js from one node, and
// ask a node of another version for the chunks. A browser does not repeat a
// failed import. So a node that lacks a chunk redirects the browser to the same
// path, which lets the load balancer choose again.
func serveChunk(w http.ResponseWriter, r *http.Request, name string) {
	attempt, _ := strconv.ParseUint(r.URL.Query().Get("attempt"), 10, 8) // zero at first
	if _, err := fs.Stat(dist, "dist/"+name); err != nil && attempt < maxRedirects {
		w.Header().Set("Cache-Control", "no-store")
		w.Header().Set("Location", "?attempt="+strconv.FormatUint(attempt+1, 10))
		w.WriteHeader(http.StatusTemporaryRedirect)
		return
	}
	w.Header().Set("Cache-Control", "max-age=31536000, immutable") // an error replaces it
	files.ServeHTTP(w, r)
}
