package demo

import (
	"cmp"
	"context"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"

	"example.com/chat/examples/page"
	"example.com/chat/rpc/client"
	"example.com/chat/rpc/web"
)

//go:embed static
var demoFiles embed.FS

// demoPolicy is the Content-Security-Policy of the demo page. %s are the nodes.
const demoPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self' %s; " +
	"frame-src 'self'; frame-ancestors 'none'; base-uri 'none'; form-action 'none'"

// demoPage serves a web page with two users side by side, and with the state of
// the demo cluster above them.
//
//	GET  /              the page
//	GET  /me/           the chat of one person: a user of the demo with ?as=alice, otherwise with a form to log in
//	GET  /demo/status   the state of the cluster
//	POST /demo/kill     kills the leader
type demoPage struct {
	demo          *demo
	listener      net.Listener
	server        *http.Server
	goroutine     sync.WaitGroup // of the server
	keys          chan string    // like those of the terminal
	conversations conversations
}

// listenDemoPage opens the port of the page, or a later one if it is in use.
func listenDemoPage(d *demo, port int) (*demoPage, error) {
	ports, err := FreePorts(port, 1)
	if err != nil {
		return nil, err
	}
	l, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(ports[0])))
	if err != nil {
		return nil, err
	}
	p := &demoPage{demo: d, listener: l, keys: make(chan string)}
	p.server = web.NewServer(p.checkHost(p.newHandler()))
	return p, nil
}

// hosts returns the addresses of the page. The first one is for people.
func (p *demoPage) hosts() []string {
	addr := p.listener.Addr().String()
	_, port, _ := net.SplitHostPort(addr) // it has one
	return []string{"localhost:" + port, addr}
}

func (p *demoPage) url() string { return "http://" + p.hosts()[0] }

// origins returns the value of --origins with which the nodes accept calls of
// the page.
func (p *demoPage) origins() string { return "http://" + strings.Join(p.hosts(), ",http://") }

func (p *demoPage) newHandler() http.Handler {
	files, err := fs.Sub(demoFiles, "static")
	if err != nil {
		panic(err) // the directory is embedded
	}
	content := http.FileServerFS(files)
	mux := http.NewServeMux()
	mux.HandleFunc("GET /", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Security-Policy", fmt.Sprintf(demoPolicy, strings.Join(p.nodeURLs(), " ")))
		w.Header().Set("Cache-Control", "no-cache")
		content.ServeHTTP(w, r)
	})
	mux.Handle("GET /chat/client.js", web.Script())
	mux.Handle("GET /chat/admin.js", web.Script())
	mux.HandleFunc("GET /me/", func(w http.ResponseWriter, r *http.Request) {
		http.StripPrefix("/me", page.Handler(p.nodeURLs()...)).ServeHTTP(w, r)
	})
	mux.HandleFunc("GET /me/session.json", p.serveSession)
	mux.HandleFunc("GET /demo/status", p.serveStatus)
	mux.HandleFunc("POST /demo/kill", func(w http.ResponseWriter, r *http.Request) {
		sendKey(r.Context(), p.keys, "k")
		p.serveStatus(w, r)
	})
	return mux
}

// checkHost refuses other host names, with which a hostile web page could reach
// a server on this machine (DNS rebinding), and requests of pages from other
// origins.
func (p *demoPage) checkHost(next http.Handler) http.Handler {
	next = http.NewCrossOriginProtection().Handler(next)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if hosts := p.hosts(); r.Host != hosts[0] && r.Host != hosts[1] {
			http.Error(w, "This server is only for "+p.url()+".", http.StatusMisdirectedRequest)
			return
		}
		w.Header().Set("X-Content-Type-Options", "nosniff")
		next.ServeHTTP(w, r)
	})
}

// serveSession serves session.json, see package page.
func (p *demoPage) serveSession(w http.ResponseWriter, r *http.Request) {
	s := page.Session{Endpoints: page.Endpoints(p.nodeURLs())}
	name := r.FormValue("as")
	if c := p.conversations.users[name]; c != nil {
		// logged out on the page
		if _, err := c.Room(r.Context(), p.conversations.rooms[launch]); errors.Is(err, client.ErrUnauthenticated) {
			// if it fails, the page shows the error of its first call
			_, _ = c.Login(r.Context(), name, password)
		}
		s.User, s.Token = name, c.Token()
	}
	s.ServeHTTP(w, r)
}

// serve creates the users and their conversations, and starts the server.
func (p *demoPage) serve(ctx context.Context) (err error) {
	if p.conversations, err = openConversations(ctx, p.demo.cluster.addrs()); err != nil {
		return err
	}
	p.goroutine.Go(func() { _ = p.server.Serve(p.listener) }) // returns after close
	return nil
}

func (p *demoPage) close() error {
	errs := []error{p.server.Close()}
	if err := p.listener.Close(); !errors.Is(err, net.ErrClosed) { // Serve was not called
		errs = append(errs, err)
	}
	p.goroutine.Wait()
	return errors.Join(append(errs, p.conversations.close())...)
}

// pageNode is a node on the page.
type pageNode struct {
	ID   string `json:"id"`
	URL  string `json:"url"`
	PID  int    `json:"pid"`
	Role string `json:"role"` // or the state of the process, such as "down"
	Text string `json:"text"` // more about the state, such as "restarts in 3 s"
}

// pageStatus is the state of the cluster on the page.
type pageStatus struct {
	Nodes []pageNode `json:"nodes"`
	// the last leader failure and its effect; empty before the first one
	News   string `json:"news"`
	Counts counts `json:"counts"`
	Room   string `json:"room"`
}

func (p *demoPage) serveStatus(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	_ = json.NewEncoder(w).Encode(p.status()) // fails if the page was closed
}

func (p *demoPage) status() pageStatus {
	v := p.demo.latestView()
	s := pageStatus{News: v.describeFailure(), Counts: v.counts, Room: p.conversations.rooms[launch]}
	for _, n := range v.nodes {
		role, text, _ := strings.Cut(n.role, ", ") // "down, restarts in 3 s"
		s.Nodes = append(s.Nodes, pageNode{ID: n.id, URL: "http://" + n.addr, PID: n.pid, Role: role, Text: cmp.Or(text, role)})
	}
	return s
}

func (p *demoPage) nodeURLs() (urls []string) {
	for _, n := range p.demo.latestView().nodes {
		urls = append(urls, "http://"+n.addr)
	}
	return urls
}

// describeFailure describes the last leader failure and its effect in one or
// two sentences.
func (v view) describeFailure() string {
	switch {
	case v.faults == 0:
		return ""
	case v.outage == 0:
		return v.failure + ". Messages wait until there is a new leader."
	default:
		return fmt.Sprintf("%s. %s is the leader after %.2f\u00a0s; until then, messages waited.", v.failure, v.newLeader, v.outage.Seconds())
	}
}
