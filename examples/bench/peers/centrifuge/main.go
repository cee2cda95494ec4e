//go:build unix

// Command centrifuge is the driver with which the benchmark measures the
// library centrifuge. It has one node, because more nodes would need a broker.
// Each room is a channel, and each subscriber has a WebSocket with TLS and
// JSON. The node keeps messages only in memory, and checks no permissions.
package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/centrifugal/centrifuge"
	"github.com/gobwas/ws"

	"example.com/chat/examples/bench/internal/harness"
	"example.com/chat/examples/bench/internal/wsclient"
)

// historySize is the number of messages that a channel keeps.
const historySize = 100

func main() {
	harness.Main(harness.Driver{StartNode: startNode, OpenGateway: openGateway, OpenMessenger: openMessenger})
}

func startNode(config harness.NodeConfig) (func(*harness.Usage), error) {
	node, err := centrifuge.New(centrifuge.Config{})
	if err != nil {
		return nil, err
	}
	node.OnConnecting(func(_ context.Context, e centrifuge.ConnectEvent) (centrifuge.ConnectReply, error) {
		return centrifuge.ConnectReply{Credentials: &centrifuge.Credentials{UserID: e.Token}}, nil
	})
	node.OnConnect(func(c *centrifuge.Client) {
		c.OnSubscribe(func(_ centrifuge.SubscribeEvent, reply centrifuge.SubscribeCallback) {
			reply(centrifuge.SubscribeReply{}, nil)
		})
		c.OnPublish(func(_ centrifuge.PublishEvent, reply centrifuge.PublishCallback) {
			options := centrifuge.PublishOptions{HistorySize: historySize, HistoryTTL: time.Hour}
			reply(centrifuge.PublishReply{Options: options}, nil)
		})
	})

	mux := http.NewServeMux()
	mux.Handle("/socket", centrifuge.NewWebsocketHandler(node, centrifuge.WebsocketConfig{
		// The pool saves a buffer for each idle connection.
		UseWriteBufferPool: true,

		// With the defaults, the node would drop clients that only wait for the
		// CPUs, which they share with it. Clients then must not answer pings.
		WriteTimeout:   time.Minute,
		PingPongConfig: centrifuge.PingPongConfig{PongTimeout: -1},
	}))
	mux.HandleFunc("/publish", func(w http.ResponseWriter, r *http.Request) {
		data := []byte(strconv.Quote(r.FormValue("text")))
		history := centrifuge.WithHistory(historySize, time.Hour)
		if _, err := node.Publish(r.FormValue("channel"), data, history); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	})

	serverTLS, err := harness.ServerTLS()
	if err != nil {
		return nil, err
	}
	l, err := tls.Listen("tcp", config.Addrs[config.Index].Main, serverTLS)
	if err != nil {
		return nil, err
	}
	go func() { _ = http.Serve(l, mux) }() // the clients report a failure
	return nil, node.Run()
}

// gateway is a [harness.Gateway] and a [harness.Messenger].
type gateway struct {
	addr       string
	httpClient *http.Client
}

func openGateway(_ context.Context, c *harness.Cluster) (harness.Gateway, error) {
	return newGateway(c), nil
}

func openMessenger(_ context.Context, c *harness.Cluster) (harness.Messenger, error) {
	return newGateway(c), nil
}

func newGateway(c *harness.Cluster) *gateway {
	transport := &http.Transport{MaxIdleConnsPerHost: harness.SetupConcurrency, TLSClientConfig: harness.ClientTLS()}
	return &gateway{c.Addrs[0].Main, &http.Client{Transport: transport}}
}

// CreateRoom only chooses a name, because a channel exists without being
// created.
func (g *gateway) CreateRoom(_ context.Context, members []int) (string, error) {
	return fmt.Sprint("room", members[0]), nil
}

// Send adds a message to the history of the channel.
func (g *gateway) Send(_ context.Context, _ int, room, text string) error {
	form := url.Values{"channel": {room}, "text": {text}}
	response, err := g.httpClient.PostForm("https://"+g.addr+"/publish", form)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }() // only read
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("publish: %s", response.Status)
	}
	return nil
}

func (g *gateway) Subscribe(ctx context.Context, user int, room string) (func() ([]byte, error), error) {
	s, err := g.subscribe(ctx, user, room)
	return s.conn.Read, err
}

func (g *gateway) Watch(ctx context.Context, w *harness.Watcher) (harness.SendFunc, error) {
	s, err := g.subscribe(ctx, w.User, w.Room)
	if err != nil {
		return nil, err
	}

	go w.ReadFrames(s.conn.Read)
	return func(text string) error {
		return s.write(fmt.Sprintf(`{"id":3,"publish":{"channel":%q,"data":%q}}`, w.Room, text))
	}, nil
}

func (g *gateway) subscribe(ctx context.Context, user int, room string) (s socket, err error) {
	if s.conn, err = wsclient.Dial(ctx, ws.Dialer{}, "wss://"+g.addr+"/socket"); err != nil {
		return s, err
	}

	for _, command := range []string{
		fmt.Sprintf(`{"id":1,"connect":{"token":%q}}`, harness.UserName(user)),
		fmt.Sprintf(`{"id":2,"subscribe":{"channel":%q}}`, room),
	} {
		if err := s.write(command); err != nil {
			return s, err
		}
		if _, err := s.conn.Read(); err != nil {
			return s, err
		}
	}
	return s, nil
}

// socket is the connection of a user.
type socket struct{ conn *wsclient.Conn }

func (s socket) write(command string) error { return s.conn.Write(ws.NewTextFrame([]byte(command))) }
