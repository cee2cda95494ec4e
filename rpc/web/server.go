package web

import (
	"net"
	"net/http"
	"sync"
	"time"
)

// idleTimeout limits the time between two requests of a connection.
const idleTimeout = 2 * time.Minute

// NewServer returns an http.Server with limits for the open internet, as
// chat.ServerOptions does for gRPC. They apply to all routes of handler. Serve
// it on a listener of chat.LimitListener. The caller may change its fields,
// except for IdleTimeout and ConnState.
//
//   - The header of a request has at most 16 KiB, and must arrive within 5
//     seconds.
//   - The client must read a response within 2 minutes. This does not end the
//     event streams of NewHandler.
//   - An HTTP/2 connection has at most 100 requests at a time, and frames of 16
//     KiB.
//   - A connection ends after 2 minutes without a request.
//
// Strangers can cause many long lines in ErrorLog, which is the standard logger
// by default. Set one that limits its rate.
//
// The server does not use IdleTimeout for the last limit. In Go 1.26, its timer
// keeps the memory of an HTTP/2 connection that the client has closed during a
// request, so that a stranger can exhaust the memory with short connections.
func NewServer(handler http.Handler) *http.Server {
	return &http.Server{
		Handler:           handler,
		MaxHeaderBytes:    16 << 10,
		ReadHeaderTimeout: 5 * time.Second,
		WriteTimeout:      responseTimeout,
		HTTP2:             &http.HTTP2Config{MaxConcurrentStreams: 100, MaxReadFrameSize: 16 << 10},
		// 0 would mean ReadTimeout; TestServer_IdleTimeoutKeepsConns tells when
		// the field can be used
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
		// the client may have closed it
		c.timers.Store(conn, time.AfterFunc(idleTimeout, func() { _ = conn.Close() }))
	}
}
