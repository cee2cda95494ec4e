package web

import (
	"net"
	"net/http"
	"testing"

	"github.com/alecthomas/assert/v2"
	"github.com/gobwas/ws"
	"golang.org/x/sys/unix"

	"example.com/chat/internal/base/connlimit"
	"example.com/chat/internal/base/overload"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/internal/guard"
)

// TestSplit_UserTimeout expects that the kernel ends a connection whose peer
// has disappeared after 45 s.
func TestSplit_UserTimeout(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	assert.NoError(t, err)
	forGRPC, forHTTP := Split(l)

	client, err := net.Dial("tcp", l.Addr().String())
	assert.NoError(t, err)
	if _, err := client.Write([]byte("GET / HTTP/1.1\r\n")); err != nil {
		t.Fatal(err)
	}
	conn, err := forHTTP.Accept()
	assert.NoError(t, err)
	assert.Equal(t, 45_000, readUserTimeout(t, conn.(*replayConn).Conn))

	for _, c := range []interface{ Close() error }{client, conn, forGRPC, forHTTP} {
		assert.NoError(t, c.Close())
	}
}

// TestUpgrade_UserTimeout expects that a WebSocket has no such timeout, which
// would end it behind a proxy whose client is slow.
func TestUpgrade_UserTimeout(t *testing.T) {
	l := reportingListener{must.Get(net.Listen("tcp", "127.0.0.1:0")), make(chan net.Conn, 1)}
	forGRPC, forHTTP := split(connlimit.NewListener(l, connlimit.Connections(), overload.NewQueue(nil, nil)))
	sockets := make(chan *socketConn, 1)
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		sockets <- upgrade(w, r, guard.SlowCalls{})
	})}
	go func() { _ = server.Serve(forHTTP) }() // ends with Close

	client, _, _, err := ws.Dial(t.Context(), "ws://"+l.Addr().String())
	assert.NoError(t, err)
	socket := <-sockets
	assert.Equal(t, 0, readUserTimeout(t, <-l.accepted))

	for _, c := range []interface{ Close() error }{client, socket.conn, server, forGRPC} {
		assert.NoError(t, c.Close())
	}
}

// reportingListener also sends each connection to a channel.
type reportingListener struct {
	net.Listener
	accepted chan net.Conn
}

func (l reportingListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err == nil {
		l.accepted <- conn
	}
	return conn, err
}

// readUserTimeout returns TCP_USER_TIMEOUT in milliseconds.
func readUserTimeout(t *testing.T, conn net.Conn) (timeout int) {
	t.Helper()
	var optionErr error
	err := must.Get(conn.(*net.TCPConn).SyscallConn()).Control(func(fd uintptr) {
		timeout, optionErr = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT)
	})
	assert.NoError(t, err)
	assert.NoError(t, optionErr)
	return timeout
}
