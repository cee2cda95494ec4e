package demo

import (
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
	"sync/atomic"
	"time"

	"example.com/chat/rpc/client"
	"example.com/chat/rpc/web"
)

//go:embed static
var demoFiles embed.FS

// demoPolicy is the Content-Security-Policy of the page around the two chats.
// %s stands for the origins of the nodes. A download from a node counts as a
// navigation of the frame of its chat.
const demoPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; " +
	"connect-src 'self' %[1]s; frame-src 'self' %[1]s; frame-ancestors 'none'; base-uri 'none'; form-action 'none'"

// demoPage serves a web page with the chats of two users side by side, and with
// the state of the cluster above the chats.
//
//	GET  /                the page
//	GET  /chat/           a chat with a form to log in
//	GET  /chat/?as=alice  the chat of a user of the demo
//	GET  /demo/status     the state of the cluster
//	POST /demo/kill       kills the leader
//	POST /demo/pause      pauses the leader
//	POST /demo/add        adds a node
type demoPage struct {
	listener      net.Listener
	server        *http.Server
	goroutine     sync.WaitGroup // of the server
	conversations conversations

	// commands receives the command of each button that a user presses.
	commands chan<- string

	// status is the latest state of the cluster. The demo must store it before
	// it calls serve.
	status atomic.Pointer[pageStatus]
}

// listenDemoPage opens the port of the page, or a later port if that port is in
// use.
func listenDemoPage(port int, commands chan<- string) (*demoPage, error) {
	ports, err := findFreePorts(port, 1)
	if err != nil {
		return nil, err
	}
	l, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(ports[0])))
	if err != nil {
		return nil, err
	}

	p := &demoPage{listener: l, commands: commands}
	p.server = &http.Server{Handler: p.checkHost(p.newHandler()), ReadHeaderTimeout: 10 * time.Second}
	return p, nil
}

// hosts returns the addresses of the page. The demo prints the first address.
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
	content := web.Static(files)

	mux := http.NewServeMux()
	mux.HandleFunc("GET /", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Security-Policy", fmt.Sprintf(demoPolicy, strings.Join(p.nodeURLs(), " ")))
		content.ServeHTTP(w, r)
	})
	// The nodes get killed, so this process serves the front end.
	mux.Handle("GET /chat/", web.Mount("/chat/", web.Frontend(p.configureChat)))

	mux.HandleFunc("GET /demo/status", p.serveStatus)
	for name, command := range map[string]string{"kill": "k", "pause": "p", "add": "a"} {
		mux.HandleFunc("POST /demo/"+name, func(w http.ResponseWriter, r *http.Request) {
			sendCommand(r.Context(), p.commands, command)
			p.serveStatus(w, r)
		})
	}
	return mux
}

// checkHost protects the demo against hostile web pages. Such a page could call
// the demo directly, or under a host name of its own that leads to this machine
// (DNS rebinding). checkHost therefore rejects requests from other origins, and
// all host names except those of the page.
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

// configureChat tells a chat where the nodes are, and who is logged in.
func (p *demoPage) configureChat(r *http.Request) (s web.Page) {
	for _, origin := range p.nodeURLs() {
		s.Endpoints = append(s.Endpoints, origin+"/chat")
	}

	name := r.FormValue("as")
	if c := p.conversations.users[name]; c != nil {
		// A visitor may have logged the user out on the page.
		_, err := c.Room(r.Context(), p.conversations.rooms[launch])
		if errors.Is(err, client.ErrUnauthenticated) {
			// If the login fails, the page shows the error of its first call.
			_, _ = c.Login(r.Context(), name, password)
		}
		s.User = name
		s.Token = c.Token()
	}
	return s
}

// serve creates the users and their conversations, and starts the server.
func (p *demoPage) serve(ctx context.Context, addrs []string) (err error) {
	if p.conversations, err = openConversations(ctx, addrs); err != nil {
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
	errs = append(errs, p.conversations.close())
	return errors.Join(errs...)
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
	Nodes  []pageNode `json:"nodes"`
	Counts counts     `json:"counts"`
	Room   string     `json:"room"` // ID of the room that both chats show

	// News describes the last failure of a leader and its effect, or the result
	// of a later command. It is empty at first.
	News string `json:"news"`
}

// serveStatus serves the latest status as JSON.
func (p *demoPage) serveStatus(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	s := *p.status.Load()
	s.Room = p.conversations.rooms[launch]
	_ = json.NewEncoder(w).Encode(s) // fails if the browser has disconnected
}

// nodeURLs returns the origins of the nodes, which the page may call.
func (p *demoPage) nodeURLs() (urls []string) {
	for _, n := range p.status.Load().Nodes {
		urls = append(urls, n.URL)
	}
	return urls
}
