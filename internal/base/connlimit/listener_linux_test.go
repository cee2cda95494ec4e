package connlimit

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"runtime"
	"testing"

	"github.com/alecthomas/assert/v2"
	"golang.org/x/sys/unix"

	"example.com/chat/internal/base/limit"
	"example.com/chat/internal/base/overload"
)

// TestListener: a connection that takes the place of another one closes it. The
// kernel ends connections whose peer has disappeared, as for the connections
// that gRPC recognizes.
func TestListener(t *testing.T) {
	inner, err := net.Listen("tcp", "127.0.0.1:0")
	assert.NoError(t, err)
	defer func() { _ = inner.Close() }() // nothing depends on it
	conns := limit.NewShares[netip.Prefix](2)
	l := NewListener(inner, conns, overload.NewQueue(nil, nil))
	connect := func(from string) (client, server net.Conn) {
		d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}
		client, err := d.DialContext(t.Context(), "tcp", inner.Addr().String())
		if err == nil {
			server, err = l.Accept()
		}
		assert.NoError(t, err)
		return client, server
	}

	_, first := connect("127.0.0.1")
	closedClient, closed := connect("127.0.0.1")
	_, other := connect("127.0.0.2")
	if _, err := closedClient.Read(make([]byte, 1)); err == nil {
		t.Error("the newest connection of the largest share is open")
	}

	raw, err := other.(*countedConn).Conn.(*net.TCPConn).SyscallConn()
	assert.NoError(t, err)
	option := func(name int) (value int) {
		var optionErr error
		assert.NoError(t, raw.Control(func(fd uintptr) { value, optionErr = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, name) }))
		assert.NoError(t, optionErr)
		return value
	}
	assert.Equal(t, 64<<10, option(unix.TCP_NOTSENT_LOWAT))
	assert.Equal(t, 45_000, option(unix.TCP_USER_TIMEOUT))
	ClearUserTimeout(other.LocalAddr())
	assert.Equal(t, 0, option(unix.TCP_USER_TIMEOUT))

	for _, c := range []net.Conn{first, closed, other} {
		_ = c.Close() // one is closed already
	}
	for range 2 {
		if _, ok := conns.Add(netip.Prefix{}, func() { t.Error("a closed connection is counted") }); !ok {
			t.Error("a closed connection is counted")
		}
	}
}

// TestHandshake_ClientHasLeft: the server never sees the ClientHello of a
// client that has given up.
func TestHandshake_ClientHasLeft(t *testing.T) {
	inner, err := net.Listen("tcp", "127.0.0.1:0")
	assert.NoError(t, err)
	l := NewListener(inner, limit.NewShares[netip.Prefix](2), overload.NewQueue(nil, nil))
	defer func() { _ = l.Close() }() // nothing depends on it
	client, dialErr := net.Dial("tcp", inner.Addr().String())
	server, acceptErr := l.Accept()
	assert.NoError(t, errors.Join(dialErr, acceptErr))
	defer func() { _ = server.Close() }() // as above

	raw := server.(*countedConn).Conn
	_, err = io.WriteString(client, helloRecord)
	assert.NoError(t, err)
	assert.False(t, hasEnded(raw), "the connection has ended too early")

	assert.NoError(t, client.Close())
	for !hasEnded(raw) {
		runtime.Gosched()
	}
	if n, err := server.Read(make([]byte, 100)); n != 0 || !errors.Is(err, io.EOF) {
		t.Errorf("got %d bytes, %v", n, err)
	}
}
