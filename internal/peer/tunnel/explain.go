package tunnel

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"syscall"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/errno"
	"example.com/chat/internal/peer/nodeinfo"
)

// Explain reduces an error of [Endpoint.Dial] to what an operator needs: the
// cause, such as "connection refused", and the fix if it is known.
func Explain(err error) *nodeinfo.DialError {
	text := err.Error()
	var withStatus interface{ GRPCStatus() *status.Status }
	if errors.As(err, &withStatus) {
		text = withStatus.GRPCStatus().Message()
	}

	var known connectError
	switch {
	case errors.Is(err, errLoop):
		return &nodeinfo.DialError{Text: text, Kind: nodeinfo.Loop}
	case errors.As(err, &known):
		return &nodeinfo.DialError{Text: text, Kind: known.kind}
	case errors.Is(err, chaterr.ErrPeerRejected):
		return &nodeinfo.DialError{Text: text, Kind: nodeinfo.Rejected}
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded):
		return &nodeinfo.DialError{Text: "no response", Kind: nodeinfo.Unreachable}
	default:
		return &nodeinfo.DialError{Text: text, Kind: nodeinfo.Unreachable}
	}
}

// connectError says in a short text why no connection to a node opens.
type connectError struct {
	kind  nodeinfo.DialErrorKind
	text  string
	cause error // may be nil
}

func (e connectError) Error() string { return e.text }
func (e connectError) Unwrap() error { return e.cause }

// GRPCStatus lets callers find the text as they do for a rejected tunnel.
func (e connectError) GRPCStatus() *status.Status { return status.New(codes.Unavailable, e.text) }

// explainSocketError classifies an error of dialSocket.
func explainSocketError(err error) connectError {
	var known connectError
	switch {
	case errors.As(err, &known):
		return known
	case errno.Is(err, syscall.ECONNREFUSED):
		return connectError{nodeinfo.Unreachable, "connection refused", err}
	case isTLSError(err):
		return connectError{nodeinfo.Rejected, err.Error(), err}
	case errors.As(err, new(*net.DNSError)):
		return connectError{nodeinfo.Unresolved, err.Error(), err}
	case errors.As(err, new(net.Error)):
		return connectError{nodeinfo.Unreachable, err.Error(), err}
	default:
		return connectError{nodeinfo.Dropped, err.Error(), err}
	}
}

// explainGRPCError adds the fix to the error of a connection to the host:port
// in addr. gRPC reports the cause only as text; TestSocket_WrongAddress and
// TestSetup in package e2e notice when the texts change.
func explainGRPCError(addr string, err error) error {
	has := func(text string) bool { return strings.Contains(err.Error(), text) }
	after := func(text string) string {
		_, rest, _ := strings.Cut(err.Error(), text)
		return strings.TrimSuffix(rest, `"`)
	}
	isUnavailable := status.Code(err) == codes.Unavailable
	lacksHTTP2 := has("no application protocol") || has("missing selected ALPN")
	isHTTPResponse := has("unexpected HTTP status") || has("content-type")

	switch {
	case has("server preface") && has("frame too large"):
		return connectError{nodeinfo.Rejected, "this is an HTTP server, not a gRPC server: " +
			"use the URL of the node's handler, such as http://" + addr + "/chat/", err}
	case lacksHTTP2, isHTTPResponse && !isUnavailable:
		return connectError{nodeinfo.Rejected, "an HTTP server or a proxy responds instead of gRPC: route " +
			ServiceName + " to the node, or use the URL of the node's handler, such as https://" + addr + "/chat/", err}
	case errors.Is(err, errNotFromNode) && !has("RST_STREAM"): // gRPC itself turns a reset into a status
		return explainInterception(err)
	case has("does not look like a TLS handshake"):
		return connectError{nodeinfo.Rejected,
			"the server does not use TLS: give it TLS credentials, or remove PeerTLS", err}
	case isUnavailable && isTLSError(err):
		return connectError{nodeinfo.Rejected,
			"tls: " + after("tls: ") + "; check PeerTLS and the certificate of the server", err}
	case has("server preface") && has("EOF"), errno.InText(err, syscall.ECONNRESET), errno.InText(err, syscall.EPIPE):
		// A server that rejects gRPC's first bytes closes the connection.
		// Whether a read or a write notices that first is a race.
		return connectError{nodeinfo.Dropped, "the server has closed the connection: " +
			"if it uses TLS, set PeerTLS with a certificate that the server accepts; " +
			"if it is an HTTP server, use the URL of the node's handler, such as http://" + addr + "/chat/", err}
	case errno.InText(err, syscall.ECONNREFUSED):
		return connectError{nodeinfo.Unreachable, "connection refused", err}
	case has("Error while dialing: ") && has("lookup "):
		return connectError{nodeinfo.Unresolved, after("Error while dialing: "), err}
	case has("Error while dialing: "):
		return connectError{nodeinfo.Unreachable, after("Error while dialing: "), err}
	}
	return err
}

// isTLSError reports whether one side of a TLS handshake has rejected the other.
func isTLSError(err error) bool { return strings.Contains(err.Error(), "tls: ") }

// nodeTrailer is set on each stream that has reached a node. A status without
// this trailer comes from the application's server or from a proxy.
const nodeTrailer = "chat-node"

// errNotFromNode marks a status without nodeTrailer.
var errNotFromNode = errors.New("the call has not reached the node")

// explainInterception returns the fix for an error that wraps errNotFromNode.
func explainInterception(err error) error {
	if status.Code(err) == codes.Unimplemented {
		return connectError{nodeinfo.Rejected,
			"this gRPC server has no node: call Node.Register on it before Serve, or correct the address", err}
	}

	return connectError{nodeinfo.Rejected, fmt.Sprintf("an interceptor or a proxy rejects the call with %v (%.250s): "+
		"let calls through if chat.IsPeerMethod is true, because nodes authenticate each other",
		status.Code(err), Explain(err).Text), err}
}
