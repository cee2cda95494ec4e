//go:build unix

// Command bare is the driver that measures a bare write to a WebSocket with
// TLS. Its server encodes a message once, and writes it to each socket of the
// room. It stores nothing, checks nothing, and has no queues.
package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"sync"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"

	"example.com/chat/examples/bench/internal/harness"
	"example.com/chat/examples/bench/internal/wsclient"
)

func main() {
	harness.Main(harness.Driver{StartNode: startNode, OpenMessenger: openMessenger})
}

func startNode(config harness.NodeConfig) (func(*harness.Usage), error) {
	serverTLS, err := harness.ServerTLS()
	if err != nil {
		return nil, err
	}
	l, err := tls.Listen("tcp", config.Addrs[config.Index].Main, serverTLS)
	if err != nil {
		return nil, err
	}

	s := &server{rooms: map[string][]net.Conn{}}
	go func() { // ends with the process; the clients report a failure
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go s.serve(conn)
		}
	}()
	return nil, nil
}

type server struct {
	mu    sync.Mutex // guards rooms
	rooms map[string][]net.Conn
}

// serve serves a client. Its first message names its room, and is confirmed.
func (s *server) serve(conn net.Conn) {
	defer func() { _ = conn.Close() }() // the client reports the end
	if _, err := ws.Upgrade(conn); err != nil {
		return
	}
	room, err := wsutil.ReadClientBinary(conn)
	if err != nil {
		return
	}

	s.mu.Lock()
	s.rooms[string(room)] = append(s.rooms[string(room)], conn)
	s.mu.Unlock()
	broadcast(room, conn)

	for {
		text, err := wsutil.ReadClientBinary(conn)
		if err != nil {
			return
		}

		s.mu.Lock()
		members := s.rooms[string(room)]
		s.mu.Unlock()
		broadcast(text, members...)
	}
}

func broadcast(text []byte, conns ...net.Conn) {
	frame := ws.MustCompileFrame(ws.NewBinaryFrame(text))
	for _, conn := range conns {
		_, _ = conn.Write(frame) // the client reports a loss
	}
}

// messenger is a [harness.Messenger].
type messenger struct{ addr string }

func openMessenger(_ context.Context, c *harness.Cluster) (harness.Messenger, error) {
	return messenger{c.Addrs[0].Main}, nil
}

// CreateRoom only chooses a name.
func (messenger) CreateRoom(_ context.Context, members []int) (string, error) {
	return fmt.Sprint("room", members[0]), nil
}

func (m messenger) Watch(ctx context.Context, w *harness.Watcher) (harness.SendFunc, error) {
	conn, err := wsclient.Dial(ctx, ws.Dialer{}, "wss://"+m.addr)
	if err != nil {
		return nil, err
	}

	send := func(text string) error { return conn.Write(ws.NewBinaryFrame([]byte(text))) }
	if err := send(w.Room); err != nil {
		return nil, err
	}
	if _, err := conn.Read(); err != nil {
		return nil, err
	}

	go w.ReadFrames(conn.Read)
	return send, nil
}
