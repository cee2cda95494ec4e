package web

import "net/http"

// exposedHeaders are the response headers that pages of other origins may read.
const exposedHeaders = "Chat-Index, Grpc-Status, Grpc-Message, Grpc-Status-Details-Bin"

// checkOrigin refuses calls by pages of other origins, unless allow returns
// true for the origin.
//
// Even pages of allowed origins cannot make calls with the cookies of a user.
// No call has the Content-Type of an HTML form, so a browser first asks for
// permission with OPTIONS, and the answer has no
// Access-Control-Allow-Credentials.
func checkOrigin(allow func(string) bool, next http.Handler) http.Handler {
	protection := http.NewCrossOriginProtection()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Content-Type-Options", "nosniff")
		w.Header().Add("Vary", "Origin")
		origin := r.Header.Get("Origin")
		isAllowed := origin != "" && allow != nil && allow(origin)
		if !isAllowed && protection.Check(asPost(r)) != nil {
			writeError(w, http.StatusForbidden,
				"pages of the origin %q may not call this handler, see AllowOrigin in package web", origin)
			return
		}
		if isAllowed {
			w.Header().Set("Access-Control-Allow-Origin", origin)
			w.Header().Set("Access-Control-Expose-Headers", exposedHeaders)
			if r.Method == http.MethodOptions && r.Header.Get("Access-Control-Request-Method") != "" {
				w.Header().Set("Access-Control-Allow-Methods", "GET, POST")
				w.Header().Set("Access-Control-Allow-Headers", r.Header.Get("Access-Control-Request-Headers"))
				w.Header().Set("Access-Control-Max-Age", "7200")
				w.WriteHeader(http.StatusNoContent)
				return
			}
		}
		next.ServeHTTP(w, r)
	})
}

// asPost makes GET /events look like a POST request, because
// http.CrossOriginProtection accepts every GET. A foreign page could otherwise
// open many event streams with the cookies of a user, and use up the streams of
// the session.
func asPost(r *http.Request) *http.Request {
	if r.URL.Path != "/events" {
		return r
	}
	post := *r
	post.Method = http.MethodPost
	return &post
}
