package web

import (
	"net/http"
	"net/netip"
	"net/url"
	"slices"
)

// exposedHeaders are the response headers that pages of other origins may read.
const exposedHeaders = "Chat-Cursor, Chat-Index, Grpc-Status, Grpc-Message, Grpc-Status-Details-Bin, " +
	"Content-Disposition, Content-Range, ETag"

// These are media types of HTML forms.
const (
	encodedForm   = "application/x-www-form-urlencoded"
	multipartForm = "multipart/form-data"
)

// checkOrigin rejects calls by pages of other origins, unless allow returns
// true for the origin.
//
// Even pages of allowed origins cannot make calls with the cookies of a user. A
// browser first asks for permission with OPTIONS, and the response has no
// Access-Control-Allow-Credentials. checkOrigin rejects the calls for which a
// browser does not ask.
func checkOrigin(allow func(string) bool, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Content-Type-Options", "nosniff")
		w.Header().Add("Vary", "Origin")

		origin := r.Header.Get("Origin")
		isAllowed := origin != "" && allow != nil && allow(origin)
		if !isAllowed && isOtherOrigin(r) {
			writeError(w, http.StatusForbidden,
				"pages from the origin %q may not call this handler, see Options.Web.AllowOrigin", origin)
			return
		}

		if isAllowed {
			w.Header().Set("Access-Control-Allow-Origin", origin)
			w.Header().Add("Access-Control-Expose-Headers", exposedHeaders)

			isPreflight := r.Method == http.MethodOptions && r.Header.Get("Access-Control-Request-Method") != ""
			if isPreflight {
				w.Header().Set("Access-Control-Allow-Methods", "GET, POST, PUT")
				w.Header().Set("Access-Control-Allow-Headers", r.Header.Get("Access-Control-Request-Headers"))
				w.Header().Set("Access-Control-Max-Age", "7200")
				w.WriteHeader(http.StatusNoContent)
				return
			}
			if needsNoPreflight(r) && isOtherOrigin(r) {
				writeError(w, http.StatusForbidden, "pages from other origins must send the Authorization header")
				return
			}
		}

		next.ServeHTTP(w, r)
	})
}

// needsNoPreflight reports whether a request is a POST that an HTML form could
// send. Browsers add cookies to it without asking, and an upload can have any
// media type.
func needsNoPreflight(r *http.Request) bool {
	return r.Method == http.MethodPost && r.Header.Get("Authorization") == "" &&
		slices.Contains([]string{"", "text/plain", encodedForm, multipartForm}, mediaTypeOf(r))
}

var originProtection = http.NewCrossOriginProtection()

// isOtherOrigin reports whether a page of another origin has made a request.
func isOtherOrigin(r *http.Request) bool {
	isSecureSocket := r.URL.Path == socketPath && r.TLS != nil
	if isSecureSocket && mayBeForgedPage(r) {
		return true
	}
	return originProtection.Check(asPost(r)) != nil
}

// mayUseCredentials reports whether a socket may use the credentials that the
// browser has added to its handshake. A request without TLS may have had TLS up
// to a proxy, and may thus have the cookies that are only for pages with TLS.
func mayUseCredentials(r *http.Request) bool { return !isOtherOrigin(r) && !mayBeForgedPage(r) }

// mayBeForgedPage reports whether a request comes from a page without TLS,
// which anybody on the network of the user can forge, and the browser does not
// say how that page is related to the server. Chromium omits Sec-Fetch-Site for
// sockets, and net/http then compares only the hosts.
func mayBeForgedPage(r *http.Request) bool {
	origin, err := url.Parse(r.Header.Get("Origin"))
	if err != nil || origin.Scheme != "http" || r.Header.Get("Sec-Fetch-Site") != "" {
		return false
	}
	addr, _ := netip.ParseAddr(origin.Hostname()) // a name gives the zero Addr
	return origin.Hostname() != "localhost" && !addr.IsLoopback()
}

// asPost makes GET /events and GET /socket look like POST requests, because
// http.CrossOriginProtection accepts every GET. A foreign page could otherwise
// open many event streams with the cookies of a user, and use up the streams of
// the session. On a socket, it could also read the events.
func asPost(r *http.Request) *http.Request {
	if r.URL.Path != "/events" && r.URL.Path != socketPath {
		return r
	}
	post := *r
	post.Method = http.MethodPost
	return &post
}
