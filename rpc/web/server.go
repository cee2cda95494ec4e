package web

import (
	"net"
	"net/http"
	"sync"
	"time"
)

// idleTimeout limits the time between two requests of a connection.
const idleTimeout = 2 * time.Minute

// NewServer returns an [http.Server] with limits that keep strangers from
// exhausting its memory, as chat.ServerOptions does for gRPC. The limits apply
// to all routes of handler:
//
//   - The header of a request has at most 16 KiB, and must arrive within 10
//     seconds. The TLS handshake has that time, too. Our clients wait as long,
//     so a busy node gives up on none that still waits.
//   - The client must read a response within 2 minutes. This limit does not end
//     the event streams and the files of [NewHandler].
//   - An HTTP/2 connection has at most 100 requests at a time, and frames of at
//     most 16 KiB. The server buffers 256 KiB of a request, and 3 MiB in all.
//   - A connection ends after 2 minutes without a request.
//
// To limit the number of connections too, serve on a listener from
// chat.LimitListener. Strangers can also cause many long lines in the ErrorLog
// of the server, which is the standard logger by default. Set a logger that
// limits its rate.
//
// The caller may change the fields of the server, except IdleTimeout and
// ConnState. In Go 1.26, the timer of IdleTimeout keeps the memory of an HTTP/2
// connection that the client has closed during a request, so a stranger could
// exhaust the memory with short connections. The server therefore closes idle
// connections through ConnState.
func NewServer(handler http.Handler) *http.Server {
	return &http.Server{
		Handler:           handler,
		MaxHeaderBytes:    16 << 10,
		ReadHeaderTimeout: 10 * time.Second,
		WriteTimeout:      responseTimeout,
		HTTP2: &http.HTTP2Config{
			MaxConcurrentStreams: 100, MaxReadFrameSize: 16 << 10,
			// By default, one upload that waits for the bucket would use up the
			// window of its connection, and block all other calls on it.
			MaxReceiveBufferPerStream: 256 << 10, MaxReceiveBufferPerConnection: 3 << 20,
		},
		// Zero would mean the value of ReadTimeout.
		// TestServer_IdleTimeoutKeepsConns reports when Go is fixed and this
		// field can be used.
		IdleTimeout: -1,
		ConnState:   new(idleConns).recordState,
	}
}

// idleConns closes the connections of a server after idleTimeout.
type idleConns struct {
	timers sync.Map // from net.Conn to *time.Timer
}

func (c *idleConns) recordState(conn net.Conn, state http.ConnState) {
	if timer, ok := c.timers.LoadAndDelete(conn); ok {
		timer.(*time.Timer).Stop()
	}
	if state == http.StateIdle {
		// Close fails if the client has already closed the connection.
		c.timers.Store(conn, time.AfterFunc(idleTimeout, func() { _ = conn.Close() }))
	}
}
