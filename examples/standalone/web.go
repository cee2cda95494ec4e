package main

import (
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"example.com/chat"
	"example.com/chat/examples/page"
	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/web"
)

// newWebHandler serves the chat of a node to browsers: the API under /chat/,
// and the web page. Service managers and load balancers can check /livez and
// /readyz. Pages of the other nodes and of origins may call the API, too. addr
// is the address of the node. pushKey is empty without push notifications.
func newWebHandler(node *chat.Node, scheme, addr, pushKey string, origins []string) http.Handler {
	nodeURLs := func() (urls []string) {
		for _, s := range node.Status().Servers {
			urls = append(urls, scheme+"://"+s.Address)
		}
		return urls
	}
	allow := func(origin string) bool {
		return slices.Contains(origins, origin) || slices.Contains(nodeURLs(), origin)
	}
	mux := http.NewServeMux()
	api := web.NewHandler(node, web.Options{AllowOrigin: allow, RegisterAdmin: node.RegisterAdmin})
	mux.Handle("/chat/", http.StripPrefix("/chat", api))
	mux.HandleFunc("GET /session.json", func(w http.ResponseWriter, r *http.Request) {
		urls := nodeURLs()
		// a proxy, or another name of this machine: the other nodes refuse the
		// page
		if !slices.Contains(urls, scheme+"://"+r.Host) {
			urls = nil
		}
		page.Session{Endpoints: page.Endpoints(urls), PushKey: pushKey}.ServeHTTP(w, r)
	})
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		// With TLS, web.Split takes a proxy for a browser if it also offers
		// HTTP/1.1. The gRPC calls of such a proxy arrive here, and api
		// understands them.
		if strings.HasPrefix(r.Header.Get("Content-Type"), "application/grpc") {
			api.ServeHTTP(w, r)
			return
		}
		if s := node.Status(); isRemoved(s) {
			http.Error(w, s.NodeID+" was removed from its cluster. Open the address of another node.", http.StatusServiceUnavailable)
			return
		}
		page.Handler(nodeURLs()...).ServeHTTP(w, r)
	})
	return withHealthChecks(node, checkHost(mux, func() []string {
		return slices.Concat([]string{scheme + "://" + addr}, origins, nodeURLs())
	}))
}

// withHealthChecks adds /livez and /readyz to a handler. Load balancers send
// any Host or none, and some use the method OPTIONS, so neither is checked.
func withHealthChecks(node *chat.Node, next http.Handler) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("/livez", func(http.ResponseWriter, *http.Request) {}) // the process answers
	mux.HandleFunc("/readyz", func(w http.ResponseWriter, _ *http.Request) {
		if s := node.Status(); !s.Ready {
			http.Error(w, s.Detail, http.StatusServiceUnavailable)
		} else if awaitsVote(s) {
			http.Error(w, "the node is not a voter yet", http.StatusServiceUnavailable)
		}
	})
	mux.Handle("/", next)
	return mux
}

// checkHost refuses host names that are not in known, a list of URLs.
// Otherwise, a hostile web page could call a node in a private network under a
// name of its own that leads to the node (DNS rebinding), and create an
// account. It could use neither an IP address nor TLS for that.
func checkHost(next http.Handler, known func() []string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name := (&url.URL{Host: r.Host}).Hostname()
		hasName := func(knownURL string) bool {
			u, err := url.Parse(knownURL)
			return err == nil && strings.EqualFold(u.Hostname(), name)
		}
		if r.TLS == nil && name != "localhost" && net.ParseIP(name) == nil && !slices.ContainsFunc(known(), hasName) {
			text := fmt.Sprintf("This node has no name %q. Open %s, or add the origin of this page to --origins of the node.", name, known()[0])
			http.Error(w, text, http.StatusMisdirectedRequest)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// parseOrigins splits the value of --origins.
func parseOrigins(text string) (origins []string, err error) {
	for _, o := range splitList(text) {
		u, err := url.Parse(o)
		if err != nil || u.Host == "" || o != u.Scheme+"://"+u.Host || u.Scheme != "http" && u.Scheme != "https" {
			return nil, fmt.Errorf("--origins: %q is not the origin of a web page; write it as https://app.example, without a path", o)
		}
		origins = append(origins, o)
	}
	return origins, nil
}

// awaitsVote reports whether the cluster needs the node as its next voter.
// Until then, a script must not stop another node.
func awaitsVote(s cluster.Status) bool {
	return s.Voters%2 == 0 && s.Voters < 5 && // the default of MaxVoters
		slices.ContainsFunc(s.Servers, func(v cluster.Server) bool { return v.ID == s.NodeID && v.Role == cluster.Standby && !v.Leaving })
}
