//go:build unix

// Package wsclient is the WebSocket client of all drivers. The clients share
// the CPUs with the nodes, so they must cost little, and the same for each
// system.
package wsclient

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"slices"
	"syscall"

	"github.com/gobwas/ws"
	"golang.org/x/sys/unix"

	"example.com/chat/examples/bench/internal/harness"
)

// Conn is a WebSocket with TLS. One goroutine may read, and many may write.
type Conn struct {
	conn    net.Conn
	in      *bufio.Reader
	message []byte
}

// Dial returns a connection that lasts until ctx ends. The server must not send
// before the client does.
func Dial(ctx context.Context, dialer ws.Dialer, url string) (*Conn, error) {
	dialer.TLSConfig = harness.ClientTLS()
	conn, _, _, err := dialer.Dial(ctx, url)
	if err != nil {
		return nil, err
	}

	context.AfterFunc(ctx, func() { _ = conn.Close() }) // nothing is left to write
	return &Conn{conn: conn, in: bufio.NewReaderSize(conn, 512)}, nil
}

// Read returns the next message, which is valid until the next call. It
// responds to pings in the meantime.
func (c *Conn) Read() ([]byte, error) {
	c.message = c.message[:0]
	for {
		header, err := ws.ReadHeader(c.in)
		if err != nil {
			return nil, err
		}

		start := len(c.message)
		size := int(header.Length)
		c.message = slices.Grow(c.message, size)[:start+size]
		if _, err := io.ReadFull(c.in, c.message[start:]); err != nil {
			return nil, err
		}

		switch {
		case header.OpCode == ws.OpPing:
			if err := c.Write(ws.NewPongFrame(c.message[start:])); err != nil {
				return nil, err
			}
			c.message = c.message[:start]
		case header.OpCode.IsControl():
			return nil, fmt.Errorf("the server has closed the WebSocket: %q", c.message[start:])
		case header.Fin:
			return c.message, nil
		}
	}
}

// HasUnread reports whether the kernel has data that Read has not taken yet. Any
// goroutine may call it.
func (c *Conn) HasUnread() (hasUnread bool) {
	raw, err := c.conn.(*tls.Conn).NetConn().(syscall.Conn).SyscallConn()
	if err != nil {
		return false
	}

	// Control fails if the connection is closed, and then it has no data.
	_ = raw.Control(func(fd uintptr) {
		n, _, err := unix.Recvfrom(int(fd), make([]byte, 1), unix.MSG_PEEK|unix.MSG_DONTWAIT)
		hasUnread = err == nil && n > 0
	})
	return hasUnread
}

// Write sends a frame in one piece, as a browser does. It overwrites the
// payload.
func (c *Conn) Write(frame ws.Frame) error {
	data, err := ws.CompileFrame(ws.MaskFrameInPlace(frame))
	if err != nil {
		return err
	}
	_, err = c.conn.Write(data)
	return err
}
