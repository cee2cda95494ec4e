package main

import (
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"example.com/chat"
	"example.com/chat/examples/internal/config"
	"example.com/chat/examples/page"
	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/web"
	"example.com/chat/rpc/web/ui"
)

// website describes how browsers reach a node.
type website struct {
	scheme  string   // http or https
	addr    string   // advertised address of the node
	origins []string // of further pages that may call the API
	pushKey string   // empty without push notifications
}

func (s website) url() string { return s.scheme + "://" + s.addr }

// newWebHandler serves the chat of a node to browsers: the API under /chat/,
// and the web page. A page continues on another node if its own node fails, so
// the pages of all nodes may call the API. Service managers and load balancers
// can check /livez and /readyz.
func newWebHandler(node *chat.Node, site website) http.Handler {
	nodeURLs := func() (urls []string) {
		for _, s := range node.Status().Servers {
			urls = append(urls, site.scheme+"://"+s.Address)
		}
		return urls
	}
	allow := func(origin string) bool {
		return slices.Contains(site.origins, origin) || slices.Contains(nodeURLs(), origin)
	}
	// A page may come from a proxy, or from another name of this machine. The
	// other nodes would refuse its origin, so it must not call them, and its
	// visitors must not learn their addresses.
	urlsForPage := func(r *http.Request) []string {
		if urls := nodeURLs(); slices.Contains(urls, site.scheme+"://"+r.Host) {
			return urls
		}
		return nil
	}
	mux := http.NewServeMux()
	api := web.NewHandler(node, web.Options{AllowOrigin: allow, RegisterAdmin: node.RegisterAdmin, UI: ui.Handler()})
	mux.Handle("/chat/", http.StripPrefix("/chat", api))
	mux.HandleFunc("GET /session.json", func(w http.ResponseWriter, r *http.Request) {
		page.Session{Endpoints: page.Endpoints(urlsForPage(r)), PushKey: site.pushKey}.ServeHTTP(w, r)
	})
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		// With TLS, web.Split takes a proxy for a browser if it also offers
		// HTTP/1.1. The gRPC calls of such a proxy arrive here, and the handler
		// of the API can answer them.
		if strings.HasPrefix(r.Header.Get("Content-Type"), "application/grpc") {
			api.ServeHTTP(w, r)
			return
		}
		if s := node.Status(); isRemoved(s) {
			text := s.NodeID + " was removed from its cluster. Open the address of another node."
			http.Error(w, text, http.StatusServiceUnavailable)
			return
		}
		page.Handler(urlsForPage(r)...).ServeHTTP(w, r)
	})
	return withHealthChecks(node, checkHost(mux, func() []string {
		return slices.Concat([]string{site.url()}, site.origins, nodeURLs())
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

// checkHost protects a node in a private network against DNS rebinding. A
// hostile web page could let its own host name lead to the node, and then
// create an account there. So checkHost refuses each host name that is not in
// one of the URLs that known returns. It accepts IP addresses and connections
// with TLS, because the attack works with neither.
func checkHost(next http.Handler, known func() []string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name := (&url.URL{Host: r.Host}).Hostname()
		hasName := func(knownURL string) bool {
			u, err := url.Parse(knownURL)
			return err == nil && strings.EqualFold(u.Hostname(), name)
		}
		if r.TLS == nil && name != "localhost" && net.ParseIP(name) == nil && !slices.ContainsFunc(known(), hasName) {
			text := fmt.Sprintf("This node has no name %q. Open the address that the node advertises, "+
				"or add the origin of this page to --origins of the node.", name)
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
			return nil, config.UsageErrorf("--origins: %q is not the origin of a web page; "+
				"write it as https://app.example, without a path", o)
		}
		origins = append(origins, o)
	}
	return origins, nil
}

// awaitsVote reports whether the cluster needs the node as its next voter. A
// script that restarts one node after the other must not stop the next node
// until this node votes.
func awaitsVote(s cluster.Status) bool {
	const maxVoters = 5 // the default of Options.MaxVoters
	return s.Voters%2 == 0 && s.Voters < maxVoters && slices.ContainsFunc(s.Servers, func(v cluster.Server) bool {
		return v.ID == s.NodeID && v.Role == cluster.Standby && !v.Leaving
	})
}
