package web

import (
	"embed"
	"encoding/json"
	"io/fs"
	"net/http"
	"net/url"
	"path"
	"strconv"
	"strings"
)

// maxRedirects limits the search for a chunk. Browsers follow 20 redirects.
const maxRedirects = 8

// frontendFiles has the page, and the components and the client as make client
// has built them.
//
//go:embed page ui/dist
var frontendFiles embed.FS

// All handlers of a process share these, so each file is compressed only once.
var (
	pageFiles, _   = fs.Sub(frontendFiles, "page") // fails only for an invalid path
	moduleFiles, _ = fs.Sub(frontendFiles, "ui/dist")
	pages          = Static(pageFiles)
	modules        = newStaticFiles(moduleFiles)
)

// Page is the content of session.json, which configures the page. chat.Page
// documents the fields.
type Page struct {
	User      string   `json:"user,omitempty"`
	Token     string   `json:"token,omitempty"`
	Endpoints []string `json:"endpoints,omitempty"`
	PushKey   string   `json:"pushKey,omitempty"`

	VoiceMessages bool `json:"voiceMessages,omitempty"`
}

// Frontend serves the page, the components and the JavaScript client without a
// node. configure may be nil.
func Frontend(configure func(*http.Request) Page) http.Handler {
	mux := http.NewServeMux()
	addFrontend(mux, configure)
	return mux
}

func addFrontend(mux *http.ServeMux, configure func(*http.Request) Page) {
	if configure == nil {
		configure = func(*http.Request) Page { return Page{} }
	}

	servePage := func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Security-Policy", pagePolicy(configure(r).Endpoints))
		w.Header().Set("Referrer-Policy", "no-referrer")
		pages.ServeHTTP(w, r)
	}
	mux.HandleFunc("GET /{$}", servePage)
	mux.HandleFunc("GET /admin/", servePage)
	names, _ := fs.Glob(pageFiles, "*") // the pattern is valid
	for _, name := range names {
		mux.HandleFunc("GET /"+name, servePage)
	}

	mux.HandleFunc("GET /session.json", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(configure(r)) // fails if the client has disconnected
	})

	for _, name := range []string{"client.js", "admin.js", "ui.js", "ui/licenses.txt"} {
		mux.Handle("GET /"+name, modules)
	}
	mux.HandleFunc("GET /ui/{chunk}", serveChunk)
}

// pagePolicy returns a Content-Security-Policy that lets the page call only its
// own server and the endpoints. Pictures may come from anywhere, because the
// application supplies avatars. The components load no address that a user has
// chosen.
func pagePolicy(endpoints []string) string {
	servers := "'self'"
	sockets := ""
	for _, endpoint := range endpoints {
		if u, err := url.Parse(endpoint); err == nil && strings.HasPrefix(u.Scheme, "http") {
			origin := u.Scheme + "://" + u.Host
			servers += " " + origin
			// A source with https does not allow a WebSocket with wss.
			sockets += " ws" + strings.TrimPrefix(origin, "http")
		}
	}

	return "default-src 'none'; script-src 'self'; style-src 'self'; manifest-src 'self'; " +
		"img-src 'self' http: https: data:; media-src " + servers + "; connect-src " + servers + sockets + "; " +
		"frame-ancestors 'self'; base-uri 'none'; form-action 'none'; require-trusted-types-for 'script'"
}

// serveChunk serves a file whose name has the hash of its content.
//
// During a rolling upgrade, a load balancer can take ui.js from one node, and
// ask a node of another version for the chunks. A browser does not retry a
// failed import. So a node that lacks a chunk redirects the browser to the same
// path, which lets the load balancer choose again.
func serveChunk(w http.ResponseWriter, r *http.Request) {
	attempt, _ := strconv.ParseUint(r.URL.Query().Get("attempt"), 10, 8) // zero at first
	_, err := fs.Stat(moduleFiles, path.Join("ui", r.PathValue("chunk")))
	if err != nil && attempt < maxRedirects {
		w.Header().Set("Location", "?attempt="+strconv.FormatUint(attempt+1, 10))
		w.WriteHeader(http.StatusTemporaryRedirect)
		return
	}

	modules.serve(w, r, "max-age=31536000, immutable")
}
