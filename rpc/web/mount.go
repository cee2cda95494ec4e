package web

import (
	"cmp"
	"net/http"
	"net/url"
	"path"
	"strings"
)

// Mount serves the routes of next below prefix, such as "/chat/". The slashes
// around prefix are optional. Unlike [http.StripPrefix], it explains a request
// that lacks the prefix, and never lets next redirect to a path outside of it.
// No cache stores a response unless next allows that.
func Mount(prefix string, next http.Handler) http.Handler {
	prefix = strings.TrimSuffix(cleanPath(prefix), "/")
	escaped := (&url.URL{Path: prefix}).EscapedPath()

	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		forbidCaching(w)
		whole := "/" + strings.TrimPrefix(r.URL.EscapedPath(), "/") // a router may have stripped the slash

		// The links of a page are relative to the path that the browser has
		// requested, so its last slash counts even if a middleware removes it.
		requested, _, _ := strings.Cut(cmp.Or(r.RequestURI, whole), "?")
		hasSlash := strings.HasSuffix(requested, "/")
		if hasSlash && !strings.HasSuffix(whole, "/") {
			whole += "/"
		}

		rest, hasPrefix := strings.CutPrefix(whole, escaped)
		lacksSlash := rest == "" || (r.URL.Path == "" && !hasSlash)
		switch {
		case whole != cleanPath(whole):
			// Cleaning it would bypass middleware that decides by the path.
			writeError(w, http.StatusNotFound, "the path %q is not clean: use %q", whole, cleanPath(whole))
		case hasPrefix && lacksSlash:
			query := url.URL{RawQuery: r.URL.RawQuery}
			w.Header().Set("Location", "./"+path.Base(requested)+"/"+query.String())
			w.WriteHeader(http.StatusTemporaryRedirect)
		case !hasPrefix || rest[0] != '/':
			writeError(w, http.StatusNotFound, "the path %q is not below the prefix %q: pass to Node.Handler the path "+
				"at which it is mounted, or \"/\" if the router strips that path", r.URL.Path, prefix+"/")
		default:
			u := *r.URL
			u.Path, _ = url.PathUnescape(rest) // EscapedPath is valid
			u.RawPath = rest
			inner := *r
			inner.URL = &u
			next.ServeHTTP(w, &inner)
		}
	})
}

// cleanPath returns the form of a path that [http.ServeMux] does not redirect.
func cleanPath(p string) string {
	clean := path.Clean("/" + strings.TrimPrefix(p, "/"))
	if strings.HasSuffix(p, "/") && clean != "/" {
		clean += "/"
	}
	return clean
}
