package web

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/gobwas/ws"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/connlimit"
	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/rpc/chatpb"
)

const (
	socketPath     = "/socket"
	socketProtocol = "raftchat.v1"

	// maxSocketCalls is the number of calls that may wait for their responses
	// on one socket, as on a connection of HTTP/2.
	maxSocketCalls = 100

	// maxHandshakeHeaders limits the header lines of a handshake, because each
	// call gets a copy of them for a request of a few bytes.
	maxHandshakeHeaders = 100

	// authenticationTimeout is the time that a new socket has for its first
	// authenticated call. After that call, idleTimeout applies.
	authenticationTimeout = 10 * time.Second

	// maxIdleDelay limits how long the queue of an overloaded node postpones these
	// timeouts, because an attacker can always have a request in that queue.
	maxIdleDelay = time.Minute
)

// These are the errors with which a socket itself rejects a call.
var (
	errHTTPRequired = grpcerr.Failure{
		Code:   codes.FailedPrecondition,
		Reason: "HTTP_REQUIRED",
		Message: "the handshake of this socket has credentials, such as a cookie, " +
			"that the node cannot check again; make this call over HTTP",
	}.Err()
	errTooManyCalls = grpcerr.ToStatus(fmt.Errorf("%w: %d calls of this socket have no response yet",
		chaterr.ErrOverloaded, maxSocketCalls))
	errNoSocketMethod = grpcerr.Failure{
		Code:   codes.Unimplemented,
		Reason: "UNIMPLEMENTED",
		Message: "a socket serves the methods of raftchat.v1, such as /raftchat.v1.MessageService/Send, " +
			"except EventService.Connect",
	}.Err()
	errSocketClosing = status.Error(codes.Unavailable, "the socket is closing; open a new one")
)

// socket is a WebSocket with the calls and the subscription of one client.
// SocketRequest in raftchat.v1 documents the protocol.
//
// One goroutine runs serve until the connection ends, and each call has a
// goroutine. The subscription has a goroutine only while it sends, unless an
// interceptor waits for it.
type socket struct {
	mux      *serviceMux
	conn     *socketConn
	ctx      context.Context // has the values of the handshake, and never ends
	metadata metadata.MD     // of the handshake
	release  func()          // lets Drain continue; may be called many times

	// hasUser is true if the handshake alone identifies a user. Only the first
	// request of such a socket can be served, and only if it is a subscription
	// and maySubscribe is true.
	hasUser, maySubscribe bool

	// hasAuthorization is true if the handshake has the header Authorization. A
	// proxy may have checked or set that header, so no token may replace it.
	hasAuthorization bool

	authorization []string       // the metadata for the current token; only for serve
	running       sync.WaitGroup // counts the calls until they have finished

	mu           sync.Mutex // guards the fields below
	calls        map[uint32]*socketCall
	subscription *socketCall // the newest one, until it has its response
	idleTimer    *time.Timer
	idleTime     time.Time // when a socket without a subscription is idle

	// closing says how the socket closes as soon as all calls have their
	// responses. Until then, new calls fail with rejection, if that is not nil.
	closing   *closeError
	rejection error
}

// isSocketHandshake reports whether a request asks for a socket with our
// protocol. Package ws checks the rest of the handshake.
func isSocketHandshake(r *http.Request) bool {
	if r.ProtoMajor != 1 || !strings.EqualFold(r.Header.Get("Upgrade"), "websocket") {
		return false
	}

	protocols := strings.Join(r.Header.Values("Sec-WebSocket-Protocol"), ",")
	for protocol := range strings.SplitSeq(protocols, ",") {
		if strings.TrimSpace(protocol) == socketProtocol {
			return true
		}
	}
	return false
}

func rejectSocket(w http.ResponseWriter, _ *http.Request) {
	writeError(w, http.StatusBadRequest, "open a WebSocket with the subprotocol %s; "+
		"a proxy must forward the Upgrade and Connection headers over HTTP/1.1", socketProtocol)
}

// serveSocket completes the handshake of a socket.
//
// If possible, it returns immediately, so that net/http frees its buffers and
// its large stack. But the values of a middleware are valid only until then: a
// router may reuse them for the request of another user. A middleware may also
// end the context of a user at a logout. So a request with such values or with
// a user lasts as long as its socket and its calls, like GET /events.
func (s *serviceMux) serveSocket(w http.ResponseWriter, r *http.Request) {
	lines := 0
	for _, values := range r.Header {
		lines += len(values)
	}
	if lines > maxHandshakeHeaders {
		writeError(w, http.StatusRequestHeaderFieldsTooLarge,
			"the handshake of a socket has %d headers: send at most %d", lines, maxHandshakeHeaders)
		return
	}

	c := &socket{
		mux:              s,
		ctx:              withPeer(context.WithoutCancel(r.Context()), r.RemoteAddr, r.TLS),
		metadata:         handshakeMetadata(r),
		maySubscribe:     mayUseCredentials(r),
		hasAuthorization: r.Header["Authorization"] != nil,
		calls:            map[uint32]*socketCall{},
	}
	c.hasUser = c.identifiesUser(withPeer(r.Context(), r.RemoteAddr, r.TLS))

	c.conn = upgrade(w, r, s.slowCalls)
	if c.conn == nil {
		return
	}

	if c.hasUser {
		ctx, cancel := withoutDeadline(r.Context())
		defer cancel(nil)
		stop := context.AfterFunc(ctx, c.conn.drop)
		defer stop()
	} else if !mayHaveHostValues(r.Context()) {
		go c.serve()
		return
	}
	c.serve()
	c.running.Wait()
}

// plainContext matches the description of a context as net/http creates it.
var plainContext = regexp.MustCompile(
	`^context\.Background(\.WithValue\(net/http context value [^()]*\))*(\.WithCancel)*$`)

// mayHaveHostValues reports whether the application may have added a value to
// the context of a request. Only the description of a context lists its values.
// If Go changes that description, the result is true, which only costs memory.
func mayHaveHostValues(ctx context.Context) bool {
	described, ok := ctx.(fmt.Stringer)
	return !ok || !plainContext.MatchString(fmt.Sprint(described))
}

// handshakeMetadata returns the headers that all calls of a socket share.
// Browsers open a socket with the credentials of the user even for a page of
// another origin, which must not use these credentials.
func handshakeMetadata(r *http.Request) metadata.MD {
	header := http.Header{}
	isTrusted := mayUseCredentials(r)
	for name, values := range r.Header {
		isCredential := name == "Cookie" || name == "Authorization"
		isHandshake := name == "Connection" || name == "Upgrade" || strings.HasPrefix(name, "Sec-Websocket-")
		if !isHandshake && (!isCredential || isTrusted) {
			header[name] = values
		}
	}
	return toMetadata(header)
}

// identifiesUser reports whether the application names a user for a call that
// has no token, or does not rule that out. An interceptor may prepare the user
// for the Authenticator, so the question looks like GetOwnAccount. Only
// UNAUTHENTICATED means no, because any other rejection may concern just this
// method or this moment.
func (c *socket) identifiesUser(ctx context.Context) bool {
	const method = chatpb.AccountService_GetOwnAccount_FullMethodName
	call := &socketCall{socket: c, method: c.mux.socketMethods[method]}
	ctx = metadata.NewIncomingContext(ctx, c.metadata)
	ctx = grpc.NewContextWithServerTransportStream(ctx, call)
	identify := func(ctx context.Context, _ any) (any, error) {
		return &chatpb.GetOwnAccountResponse{}, c.mux.socketService.Identify(ctx)
	}

	var err error
	if intercept := c.mux.options.UnaryInterceptor; intercept != nil {
		info := &grpc.UnaryServerInfo{Server: call.method.service, FullMethod: method}
		_, err = intercept(ctx, &chatpb.GetOwnAccountRequest{}, info, identify)
	} else {
		_, err = identify(ctx, nil)
	}
	return ctx.Err() != nil || status.Code(err) != codes.Unauthenticated
}

// serve reads the requests of the client until the connection ends.
func (c *socket) serve() {
	stop := c.start()
	defer stop()

	for {
		data, err := c.conn.read()
		if err == nil {
			err = c.handleRequest(data)
		}
		if err != nil {
			c.end(err)
			return
		}
	}
}

// start makes the socket close when it is idle, or when the node rejects calls.
// The caller must call stop after the connection has ended.
func (c *socket) start() (stop func()) {
	serving, release := c.mux.socketService.OpenSocket(c.ctx)
	c.release = sync.OnceFunc(release)

	c.mu.Lock()
	defer c.mu.Unlock()
	c.idleTime = time.Now().Add(authenticationTimeout)
	c.idleTimer = time.AfterFunc(authenticationTimeout, c.closeIfIdle)

	stopWatching := context.AfterFunc(serving, func() {
		c.conn.hurry()
		c.closeAfterCalls(errGoingAway, grpcerr.ToStatus(context.Cause(serving)))
	})
	return func() {
		stopWatching()
		c.release()
	}
}

// end cancels all calls, and closes the connection. reason is the error that
// has ended the reading.
func (c *socket) end(reason error) {
	closing, hasCode := errors.AsType[*closeError](reason)
	if hasCode {
		c.conn.close(closing)
	}

	c.mu.Lock()
	c.rejection = errSocketClosing
	c.closing = nil
	c.idleTimer.Stop()
	c.cancelCallsLocked()
	c.mu.Unlock()

	if hasCode && closing != errClosedByClient {
		// Closing a connection with unread data would reset it, and the client
		// might never see the code. The copy ends with the connection.
		_, _ = io.CopyN(io.Discard, c.conn.reader, 4*maxRequestSize)
	}
	c.conn.drop()
}

func (c *socket) cancelCallsLocked() {
	for _, call := range c.calls {
		call.cancel()
	}
}

// handleRequest starts, cancels or rejects a call. It returns an error if the
// socket must end.
func (c *socket) handleRequest(data []byte) error {
	r, err := decodeSocketRequest(data)
	if err != nil {
		return err
	}
	if r.Cancel {
		return c.cancelCall(r.Id)
	}

	if r.Token != nil {
		c.authorization = nil
		if *r.Token != "" {
			c.authorization = []string{"Bearer " + *r.Token}
		}
	}

	err = c.startCall(r, len(data))
	if _, mustEnd := errors.AsType[*closeError](err); err == nil || mustEnd {
		return err
	}

	if err := c.conn.countWaste(); err != nil {
		return err
	}
	return c.conn.write(encodeFailure(r.Id, err), nil)
}

func (c *socket) cancelCall(id uint32) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if call := c.calls[id]; call != nil && call.ctx.Err() == nil {
		call.isAbandoned.Store(true)
		call.cancel()
		return nil
	}
	return c.conn.countWaste()
}

// startCall starts a call, or returns the reason why it does not. size is the
// size of the whole message in bytes.
func (c *socket) startCall(r *chatpb.SocketRequest, size int) error {
	method := c.mux.socketMethods[r.Method]
	maySubscribe := c.maySubscribe
	c.maySubscribe = false

	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.calls[r.Id] != nil:
		return &closeError{ws.StatusInvalidFramePayloadData, "two calls have the same ID"}
	case c.rejection != nil:
		return c.rejection
	case method == nil:
		return errNoSocketMethod
	case c.hasUser && (method.unary != nil || !maySubscribe):
		return errHTTPRequired
	case c.hasAuthorization && c.authorization != nil:
		return errHTTPRequired
	case len(c.calls) >= maxSocketCalls:
		return errTooManyCalls
	}

	call := c.newCall(r, method, size)
	c.calls[r.Id] = call
	if method.unary == nil {
		call.previous = c.subscription
		if call.previous != nil {
			call.previous.cancel()
		}
		c.subscription = call
	}

	c.running.Add(1)
	go call.run()
	return nil
}

// writeAnswer writes the response of a call. The call counts until its response
// is the next message, so that a client that does not read cannot start more
// calls, and a client that has the response can.
func (c *socket) writeAnswer(call *socketCall, data []byte) {
	// After an error, serve ends the socket.
	_ = c.conn.write(data, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.calls, call.id)
		if c.subscription == call {
			c.subscription = nil
		}
		if call.isAuthenticated {
			c.idleTime = time.Now().Add(idleTimeout)
		}
	})
	c.closeIfDone()
}

// closeIfIdle closes the socket if no user needs it. Running calls do not keep
// it open, because an unauthenticated client could always have one running.
//
// The time for which an overloaded node keeps a request waiting does not count,
// up to maxIdleDelay.
func (c *socket) closeIfIdle() {
	delay, isWaiting := connlimit.ReadDelay(c.conn.conn.LocalAddr())
	isOverloaded := c.mux.options.Queue.IsOverloaded()

	c.mu.Lock()
	if isWaiting || (isOverloaded && len(c.calls) > 0) {
		delay = max(delay, time.Since(c.idleTime)+time.Second) // check again then
	}
	left := time.Until(c.idleTime) + min(delay, maxIdleDelay)
	if c.subscription != nil && c.subscription.isAuthenticated {
		left = idleTimeout
	}
	isIdle := left <= 0
	if isIdle {
		c.cancelCallsLocked()
		c.rejection = errSocketClosing
	} else if c.rejection == nil {
		c.idleTimer.Reset(left)
	}
	c.mu.Unlock()

	if isIdle {
		c.closeAfterCalls(errIdle, errSocketClosing)
	}
}

// closeAfterCalls closes the socket as soon as all its calls have their
// responses. Until then, new calls fail with rejection, unless that is nil.
func (c *socket) closeAfterCalls(closing *closeError, rejection error) {
	c.mu.Lock()
	c.closing = closing
	if rejection != nil {
		c.rejection = rejection
	}
	c.mu.Unlock()
	c.closeIfDone()
}

func (c *socket) closeIfDone() {
	c.mu.Lock()
	closing := c.closing
	isDone := closing != nil && len(c.calls) == 0
	if isDone && c.rejection == nil {
		c.rejection = errSocketClosing
	}
	c.mu.Unlock()

	if isDone {
		c.conn.close(closing)
		c.release()
	}
}
