package client

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"time"

	"example.com/chat/rpc/chatpb"
)

var errNeedsGRPC = errors.New("this client uses gRPC: want host:port of a server with Node.Register, " +
	"or of Node.Serve; inside the application, use Node.Client")

// fromWebServer matches the errors of gRPC for a server that has only HTTP/1,
// without or with TLS, and for a server with HTTP/2 that has no such route.
var fromWebServer = regexp.MustCompile(`server preface.*frame too large|` +
	`no application protocol|missing selected ALPN|received from server: (200|404|405)`)

// awaitNode makes the first call of [Dial]. It gives up early if all endpoints
// turn out to be web servers, such as the port of Node.Handler.
func (c *Client) awaitNode(ctx context.Context) error {
	type result = attemptResult[*chatpb.GetStatusResponse]
	req := &chatpb.GetStatusRequest{}
	candidates := slices.Clone(c.seeds)
	start := time.Now()

	resp, err := tryNodes(ctx, c, req, func(ctx context.Context, a attempt) result {
		r := callNode(ctx, c, a, chatpb.NewClusterServiceClient, chatpb.ClusterServiceClient.GetStatus, req)
		if r.err == nil || !fromWebServer.MatchString(r.err.Error()) {
			return r
		}

		// A proxy may respond like that for a moment.
		addr := a.conn.endpoint.addr
		candidates = slices.DeleteFunc(candidates, func(other string) bool { return other == addr })
		if len(candidates) == 0 && time.Since(start) >= maxDeniedTime {
			return result{err: fmt.Errorf("%s is a web server, but %w", addr, errNeedsGRPC), isFinal: true}
		}
		return r
	})
	if err != nil {
		return err
	}

	c.updateEndpoints(resp)
	c.updateClock(resp.ServerTime)
	return nil
}
