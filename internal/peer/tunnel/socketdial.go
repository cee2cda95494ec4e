package tunnel

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"net/http"
	"strings"

	"github.com/gobwas/ws"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/connlimit"
	"example.com/chat/internal/peer/nodeinfo"
)

// maxResponseSize limits the response to a request for a socket, in bytes.
const maxResponseSize = 32 << 10

// dialSocket opens a WebSocket to the handler at a URL.
func (e *Endpoint) dialSocket(ctx context.Context, addr string) (net.Conn, error) {
	withName, _ := nodeinfo.SplitVia(addr)
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, nodeinfo.NormalizeAddress(withName)+socketPath, nil)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Upgrade", "websocket")
	req.Header.Set("Connection", "Upgrade")
	req.Header.Set("Sec-WebSocket-Version", "13")
	req.Header.Set("Sec-WebSocket-Key", base64.StdEncoding.EncodeToString(newNonce()))
	req.Header.Set("Sec-WebSocket-Protocol", socketProtocol)
	token := e.keys.signHello([]byte(tokenText))
	req.Header.Set(tokenHeader, base64.RawURLEncoding.EncodeToString(token))

	conn, err := e.dialNetwork(ctx, addr)
	if err != nil {
		return nil, err
	}

	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	s, err := e.requestSocket(conn, req)
	if !stop() {
		err = fmt.Errorf("no response to GET %s: %w", req.URL.Path, ctx.Err())
	}
	if err != nil {
		_ = conn.Close() // nobody uses it
		return nil, err
	}
	return s, nil
}

// requestSocket runs the handshakes of TLS and of the WebSocket. It does not
// use the dialer of package ws, which hides most responses that explain a wrong
// address.
func (e *Endpoint) requestSocket(conn net.Conn, req *http.Request) (*socket, error) {
	var tlsState *tls.ConnectionState
	if req.URL.Scheme == "https" {
		tlsConn, err := e.startTLS(req.Context(), conn, req.URL.Hostname())
		if err != nil {
			return nil, err
		}
		conn = tlsConn
		tlsState = new(tlsConn.ConnectionState())
	}

	_ = req.Write(conn) // the next read returns the reason
	limited := &io.LimitedReader{R: conn, N: maxResponseSize}
	reader := bufio.NewReader(limited)
	resp, err := http.ReadResponse(reader, req) // the caller closes conn
	if err != nil {
		kind := nodeinfo.Dropped
		if hasResponded := limited.N < maxResponseSize; hasResponded || isTLSError(err) {
			kind = nodeinfo.Rejected
		}
		cause, _, _ := strings.Cut(err.Error(), ` "`) // without the received bytes
		text := fmt.Sprintf("no valid response (%.100s): if this is a gRPC server, write its address as %s; "+
			"otherwise check the scheme and the TLS settings", printable(cause), nodeinfo.HostPort(req.URL.String()))
		return nil, connectError{kind, text, nil}
	}
	if resp.StatusCode != http.StatusSwitchingProtocols || resp.Header.Get("Sec-WebSocket-Protocol") != socketProtocol {
		return nil, explainResponse(resp)
	}

	limited.N = math.MaxInt64
	return newSocket(conn, reader, ws.StateClientSide, tlsState), nil
}

// startTLS runs the TLS handshake for an https URL. Without Options.TLS, it
// trusts the authorities of the system.
func (e *Endpoint) startTLS(ctx context.Context, conn net.Conn, host string) (*tls.Conn, error) {
	config := cmp.Or(e.options.TLS.Clone(), &tls.Config{})
	config.ServerName = cmp.Or(config.ServerName, host)
	config.NextProtos = []string{"http/1.1"}

	tlsConn := tls.Client(conn, connlimit.MarkAsNode(config))
	err := tlsConn.HandshakeContext(ctx)
	if errors.As(err, new(tls.RecordHeaderError)) {
		return nil, connectError{nodeinfo.Rejected, "the server does not use TLS: start its URL with http://", nil}
	}
	if errors.As(err, new(x509.UnknownAuthorityError)) {
		return nil, fmt.Errorf("%w: add the authority of the server to RootCAs of PeerTLS", err)
	}
	return tlsConn, err
}

// explainResponse returns the cause and the fix for a response that does not
// open a socket.
func explainResponse(resp *http.Response) error {
	code := resp.StatusCode
	fix := ""
	switch reason := resp.Header.Get(errorHeader); {
	case reason != "" && code == http.StatusForbidden:
		return connectError{nodeinfo.Rejected, printable(reason), chaterr.ErrPeerRejected}
	case reason != "":
		fix = printable(reason)
	case wantsTLS(resp):
		fix = "the server uses TLS: start its URL with https://"
	case code == http.StatusUnauthorized || code == http.StatusForbidden:
		fix = "a middleware or a proxy demands a login: let this path through, because nodes authenticate each other"
	case code/100 == 3:
		target, _, _ := strings.Cut(resp.Header.Get("Location"), "?")
		fix = fmt.Sprintf("nodes do not follow the redirect to %.80q: "+
			"if it leads to a login, let this path through; otherwise correct the URL", target)
	case code < 300 || code == http.StatusNotFound || code == http.StatusMethodNotAllowed:
		fix = "this is not the handler of a node: end the URL with the prefix of Node.Handler, " +
			"and exempt this path from any login; a proxy may also lack the route until its node has started"
	case code >= http.StatusBadGateway:
		fix = "a proxy cannot reach the node: check that the node is running, " +
			"and route this path even while it is not ready"
	default:
		fix = "a middleware or a proxy rejects the request: let WebSockets through on this path"
	}

	kind := nodeinfo.Rejected
	if code >= http.StatusBadGateway {
		kind = nodeinfo.Dropped
	}
	text := fmt.Sprintf("GET %s: %d %s: %s", resp.Request.URL.Path, code, http.StatusText(code), fix)
	return connectError{kind, text, nil}
}

// wantsTLS recognizes the responses of net/http, nginx and Apache to plain HTTP
// on a port with TLS.
func wantsTLS(resp *http.Response) bool {
	if resp.StatusCode != http.StatusBadRequest || resp.Request.URL.Scheme != "http" {
		return false
	}
	body, _ := io.ReadAll(resp.Body) // a part is enough
	return bytes.Contains(body, []byte("HTTPS"))
}
