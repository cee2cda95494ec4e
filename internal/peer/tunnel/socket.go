package tunnel

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"io"
	"net"

	"github.com/gobwas/ws"
	"google.golang.org/grpc/credentials"
)

// If the address of a node is a URL, the HTTP/2 connections that carry its
// tunnels run inside WebSockets. Everything above these connections is the same
// as on a gRPC server.
const (
	// socketPath follows the URL of a node.
	socketPath     = "tunnel"
	socketProtocol = "raftchat.peer.v1"

	// tokenHeader has the MACs of tokenText in a request for a socket. The text
	// is not a valid hello, so a token cannot begin a tunnel.
	tokenHeader = "Chat-Tunnel-Token"
	tokenText   = "websocket"

	// errorHeader says why a node has rejected a request for a socket. It tells
	// the responses of a node from those of middleware and proxies.
	errorHeader = "Chat-Tunnel-Error"
)

// socket is a byte stream over the binary messages of a WebSocket (RFC 6455).
// It never buffers a whole frame. One goroutine may read while others write,
// and the socket is unusable after any error.
type socket struct {
	net.Conn
	info socketInfo

	reader *bufio.Reader
	state  ws.State  // the side, and whether a message is incomplete
	frame  ws.Header // of the data that Read returns
	offset int64     // in the payload of frame

	masks     bool          // true on the dialling node
	writeLock chan struct{} // holds one token during a write; guards written
	written   bytes.Buffer
}

// newSocket returns one side of a connection after the upgrade. tlsState is nil
// without TLS.
func newSocket(conn net.Conn, reader *bufio.Reader, side ws.State, tlsState *tls.ConnectionState) *socket {
	s := &socket{Conn: conn, reader: reader, state: side, masks: side.ClientSide(), writeLock: make(chan struct{}, 1)}
	if tlsState != nil {
		s.info.State = *tlsState
	}
	return s
}

func (s *socket) Read(p []byte) (int, error) {
	for s.offset == s.frame.Length {
		if err := s.nextFrame(); err != nil {
			return 0, err
		}
	}

	size := min(int64(len(p)), s.frame.Length-s.offset)
	n, err := s.reader.Read(p[:size])
	if s.frame.Masked {
		ws.Cipher(p[:n], s.frame.Mask, int(s.offset%4))
	}
	s.offset += int64(n)
	return n, err
}

// nextFrame reads the header of a data frame, or a whole control frame. Nodes
// send neither fragments nor pings, but a proxy may.
func (s *socket) nextFrame() error {
	h, err := ws.ReadHeader(s.reader)
	if err == nil {
		err = ws.CheckHeader(h, s.state)
	}
	switch {
	case err != nil:
		return err
	case h.OpCode == ws.OpClose:
		return io.EOF
	case h.OpCode.IsData():
		s.frame = h
		s.offset = 0
		s.state = s.state.Clear(ws.StateFragmented)
		if !h.Fin {
			s.state = s.state.Set(ws.StateFragmented)
		}
		return nil
	}

	payload := make([]byte, h.Length) // CheckHeader allows 125 bytes
	if _, err := io.ReadFull(s.reader, payload); err != nil {
		return err
	}
	if h.OpCode != ws.OpPing {
		return nil
	}
	ws.Cipher(payload, h.Mask, 0) // the mask is zero if there is none
	return s.writeFrame(ws.OpPong, payload)
}

func (s *socket) Write(p []byte) (int, error) {
	if err := s.writeFrame(ws.OpBinary, p); err != nil {
		return 0, err
	}
	return len(p), nil
}

// writeFrame sends the header and the payload in one write.
func (s *socket) writeFrame(op ws.OpCode, payload []byte) error {
	s.writeLock <- struct{}{}
	defer func() { <-s.writeLock }()

	h := ws.Header{Fin: true, OpCode: op, Length: int64(len(payload)), Masked: s.masks}
	if h.Masked {
		h.Mask = ws.NewMask()
	}

	s.written.Reset()
	_ = ws.WriteHeader(&s.written, h) // a buffer never fails
	s.written.Write(payload)
	frame := s.written.Bytes()
	if h.Masked {
		ws.Cipher(frame[len(frame)-len(payload):], h.Mask, 0)
	}

	_, err := s.Conn.Write(frame)
	return err
}

// socketInfo is what a gRPC stream knows about its socket.
type socketInfo struct {
	credentials.TLSInfo // of the connection below the socket; zero without TLS

	accepted *acceptedConn // nil on the dialling node
}

// socketCredentials passes the socketInfo of each connection to gRPC, and
// leaves the connection as it is.
type socketCredentials struct{}

var _ credentials.TransportCredentials = socketCredentials{}

func (socketCredentials) ServerHandshake(conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return conn, conn.(*socket).info, nil
}

func (c socketCredentials) ClientHandshake(
	_ context.Context, _ string, conn net.Conn,
) (net.Conn, credentials.AuthInfo, error) {
	return c.ServerHandshake(conn)
}

func (socketCredentials) Info() credentials.ProtocolInfo {
	return credentials.ProtocolInfo{SecurityProtocol: "websocket"}
}

func (c socketCredentials) Clone() credentials.TransportCredentials { return c }
func (socketCredentials) OverrideServerName(string) error           { return nil }
