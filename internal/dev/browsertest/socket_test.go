package browsertest

import (
	"crypto/sha1"
	"encoding/base64"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/alecthomas/assert/v2"
)

// waitForSocket calls send until a message and all other calls meanwhile have
// used a socket. On a busy machine, a timeout can move a call to HTTP.
func (a person) waitForSocket(send func()) {
	a.t.Helper()
	waitUntil(a.t, a.name+" sends over a socket", func() bool {
		a.run(`attempts.length = 0`)
		send()
		return eval[bool](a.t, a, `attempts.includes("socket Send") && !attempts.some((a) => a.startsWith("HTTP"))`)
	})
}

// TestSocket_Page: one socket carries the events, the calls and the signals of
// the page, whose content security policy names nodes on other origins.
func TestSocket_Page(t *testing.T) {
	clients.enter(t)
	s := demoSite(t)
	user := s.newUser("ann")
	ann := openLoggedIn(t, user.name, user.token, demoURL(t)+"/chat/#"+s.newRoom(user).ID)

	n := 0
	ann.waitForSocket(func() {
		n++
		ann.fill("textarea", fmt.Sprint("message ", n))
		ann.sees(".row:not(.pending)", fmt.Sprint("message ", n))
	})

	waitUntil(t, "a signal uses the socket", func() bool {
		ann.typeText("a")
		return eval[bool](t, ann, `attempts.includes("socket SendSignal")`)
	})
	waitFor(t, ann, `sockets.filter((s) => s.readyState === WebSocket.OPEN).length === 1`)
}

// TestSocket_Cookie: with a cookie, the events arrive over a socket, also after
// a change of the subscription. The calls use HTTP, so that the application
// checks the cookie each time.
func TestSocket_Cookie(t *testing.T) {
	waits.enter(t)
	ann := person{newProfile(t).openTab(t, startSite(t, hostUsers(nil)).url+"/chat/ui/licenses.txt"), t, "ann"}
	ann.run(`document.cookie = "user=Xk3Pa; path=/";
	  Object.assign(globalThis, await import("/chat/client.js"), { texts: [] });
	  globalThis.chat = new Client({ user: "Xk3Pa" });
	  await new Promise(async (onLive) => {
	    globalThis.events = chat.events({ onLive });
	    for await (const { kind } of events) if (kind.case === "message") texts.push(kind.value.text);
	  })`)

	const subscribed = `attempts.findLast((a) => a.endsWith("Subscribe")) === "socket Subscribe"`
	for i := range 2 {
		waitFor(t, ann, subscribed)
		ann.run(`await chat.messages.send({ target: toUser("Xk3Pa"), text: "%d" })`, i)
		waitFor(t, ann, fmt.Sprintf(`texts.length > %d && %s`, i, subscribed))
		ann.expect(`attempts.includes("socket Send")`, "false")
		ann.run(`attempts.length = 0; events.watchPresence(["user%d"])`, i)
	}
	ann.expect(`texts`, "0,1")
}

// TestSocket_Fallback: behind each obstacle to sockets, the client works over
// HTTP. When the obstacle is gone, it moves to a socket. Each message arrives
// once.
func TestSocket_Fallback(t *testing.T) {
	clients.enter(t)
	p := newProfile(t)
	first := openClient(t, p, "carol")
	token := eval[string](t, first, `chat.token`)
	node, err := url.Parse(eval[string](t, first, `fetch("/chat/session.json").then((r) => r.json()).then((s) => s.endpoints[0])`))
	assert.NoError(t, err)

	for _, obstacle := range []string{"no upgrade", "hanging handshake", "silent socket", "policy", "no global"} {
		t.Run(obstacle, func(t *testing.T) {
			t.Parallel()
			gone := make(chan struct{})
			tab := person{p.openTab(t, startObstacle(t, node, obstacle, gone)), t, "carol"}
			tab.run(`Object.assign(globalThis, await import("/chat/client.js"), { Socket: WebSocket });
			  if (%t) delete globalThis.WebSocket;
			  globalThis.chat = new Client({ endpoints: ["/chat"], token: %q })`, obstacle == "no global", token)
			readEvents(t, tab, obstacle)

			var want []int
			send := func() {
				js := fmt.Sprintf(`chat.messages.send({ target: toUser("carol"), text: %q }).then((r) => Number(r.receipt.seq))`, obstacle)
				want = append(want, eval[int](t, tab, js))
				waitFor(t, tab, fmt.Sprintf(`!!ended || seqs.length >= %d`, len(want)))
			}
			send()
			tab.expect(`attempts.includes("socket Send")`, "false")

			if obstacle != "policy" { // a page keeps its policy
				close(gone)
				tab.run(`globalThis.WebSocket = Socket`)
				waitFor(t, tab, `sockets.at(-1)?.readyState === WebSocket.OPEN && attempts.at(-1) === "socket Subscribe"`)
				tab.waitForSocket(send)
			}

			got := eval[[]int](t, tab, `seqs`)
			ended := eval[string](t, tab, `ended`)
			if !slices.Equal(got, want) || ended != "" {
				t.Errorf("got %v and the error %q, want %v", got, ended, want)
			}
		})
	}
}

// startObstacle starts a proxy for a node, and returns the URL of an empty
// page. The proxy has an obstacle to sockets until gone is closed.
func startObstacle(t *testing.T, node *url.URL, obstacle string, gone <-chan struct{}) string {
	proxy := &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(&url.URL{Scheme: node.Scheme, Host: node.Host})
			r.Out.Host = r.In.Host // the node compares it with the origin
		},
		ErrorLog: log.New(io.Discard, "", 0),
	}

	mux := http.NewServeMux()
	mux.Handle("/chat/", proxy)
	mux.HandleFunc("/{$}", func(w http.ResponseWriter, r *http.Request) {
		if obstacle == "policy" {
			w.Header().Set("Content-Security-Policy", "connect-src http://"+r.Host)
		}
	})
	mux.HandleFunc("/chat/socket", func(w http.ResponseWriter, r *http.Request) {
		select {
		case <-gone:
		default:
			switch obstacle {
			case "no upgrade":
				r.Header.Del("Upgrade")
			case "hanging handshake":
				select {
				case <-gone:
				case <-r.Context().Done():
				}
			case "silent socket":
				swallowSocket(t, w, r)
				return
			}
		}
		proxy.ServeHTTP(w, r)
	})

	server := httptest.NewServer(mux)
	t.Cleanup(server.Close) // after the tab has closed
	return server.URL
}

// swallowSocket completes the handshake of RFC 6455, and then drops all
// messages.
func swallowSocket(t *testing.T, w http.ResponseWriter, r *http.Request) {
	sum := sha1.Sum([]byte(r.Header.Get("Sec-WebSocket-Key") + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"))
	w.Header().Set("Sec-WebSocket-Accept", base64.StdEncoding.EncodeToString(sum[:]))
	w.Header().Set("Sec-WebSocket-Protocol", "raftchat.v1")
	w.Header().Set("Connection", "Upgrade")
	w.Header().Set("Upgrade", "websocket")
	w.WriteHeader(http.StatusSwitchingProtocols)

	conn, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		t.Error(err)
		return
	}
	defer conn.Close()
	_, _ = io.Copy(io.Discard, conn) // until the browser gives up
}

// TestSocket_NodeDies: the node of the socket is killed while five sends are in
// flight. Each message is stored once and arrives once, and the client
// continues on a socket of another node.
func TestSocket_NodeDies(t *testing.T) {
	faults.enter(t)
	p := newProfile(t)
	waitForLeader(t)
	carol := person{openClient(t, p, "carol"), t, "carol"}
	readEvents(t, carol, "in flight")
	carol.run(`globalThis.roomId = (await chat.rooms.createRoom({ name: "room-" + chat.newOperationId().toLowerCase() })).room.id;
	  globalThis.receipts = [];
	  globalThis.send = async () => receipts.push(Number((await chat.messages.send({ target: toRoom(roomId), text: "in flight" })).receipt.seq))`)
	send := func() { carol.run(`await send()`) }
	carol.waitForSocket(send)

	// The node applies five sends, but their answers and events are lost.
	socket := eval[string](t, carol, `(() => {
	  const socket = sockets.findLast((s) => s.readyState === WebSocket.OPEN);
	  socket.onmessage = () => (globalThis.hasAnswer = true);
	  globalThis.done = Promise.all(Array.from({ length: 5 }, send));
	  return socket.url.replace("ws", "http");
	})()`)
	waitFor(t, carol, `globalThis.hasAnswer === true`)

	nodes := demoNodes(t)
	i := slices.IndexFunc(nodes, func(n node) bool { return strings.HasPrefix(socket, n.URL+"/") })
	assert.NoError(t, syscall.Kill(nodes[i].PID, syscall.SIGKILL))
	carol.run(`await done`)
	carol.waitForSocket(send)

	waitFor(t, carol, `!!ended || seqs.length >= receipts.length`)
	want := eval[string](t, carol, `Array.from(receipts, (_, i) => i + 1).join()`)
	carol.expect(`receipts.toSorted((a, b) => a - b)`, want)
	carol.expect(`seqs`, want)
	carol.expect(`chat.rooms.getRoom({ roomId }).then(({ room }) => room.lastSeq - BigInt(receipts.length))`, "0")
}
