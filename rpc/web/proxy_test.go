package web_test

import (
	"context"
	"net/http"
	"net/http/httptrace"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"example.com/chat"
	"example.com/chat/internal/dev/heavy"
)

// TestHandler_ClosesConnWhenStalled: behind a TCP load balancer, a browser
// reaches another node only with a new connection. So a node that is cut off
// closes the connection, but not during an election.
func TestHandler_ClosesConnWhenStalled(t *testing.T) {
	heavy.OrRace(t)
	for _, version := range []int{1, 2} {
		synctest.Test(t, func(t *testing.T) {
			h := startHost(t, testOptions{nodes: 3})
			c := h.newHTTPClient(version)
			isReused := func() (reused bool) {
				for range 2 {
					trace := &httptrace.ClientTrace{GotConn: func(info httptrace.GotConnInfo) { reused = info.Reused }}
					ctx := httptrace.WithClientTrace(t.Context(), trace)
					url := h.url("raftchat.v1.ClusterService/GetSettings")
					r, _ := http.NewRequestWithContext(ctx, "POST", url, strings.NewReader("{}")) // the URL is valid
					r.Header.Set("Content-Type", "application/json")
					res, err := c.Do(r)
					assert.NoError(t, err)
					readAll(t, res.Body)
					synctest.Wait()
				}
				return reused
			}

			for _, other := range h.nodes[1:] {
				h.network.Cut(h.nodes[0].addr, other.addr)
			}
			time.Sleep(time.Second)
			if !isReused() {
				t.Errorf("HTTP/%d: the connection was closed after a second without a leader", version)
			}

			time.Sleep(3 * time.Second)
			if isReused() {
				t.Errorf("HTTP/%d: the connection stays open after four seconds without a leader", version)
			}
			h.network.HealAll()
		})
	}
}

// TestHandler_NamesRejections: clients retry a call after an error without a
// reason. So the rejections of the application have one, and its failures none.
func TestHandler_NamesRejections(t *testing.T) {
	for code, named := range map[codes.Code]bool{codes.PermissionDenied: true, codes.NotFound: true, codes.Unavailable: false, codes.Internal: false} {
		synctest.Test(t, func(t *testing.T) {
			rejection := status.Error(code, "says the host")
			h := startHost(t, testOptions{web: chat.WebOptions{
				UnaryInterceptor: func(context.Context, any, *grpc.UnaryServerInfo, grpc.UnaryHandler) (any, error) {
					return nil, rejection
				},
				StreamInterceptor: func(any, grpc.ServerStream, *grpc.StreamServerInfo, grpc.StreamHandler) error { return rejection },
			}})

			_, unary := h.post("RoomService/ListRooms", "{}")
			stream := readAll(t, h.do(h.newHTTPClient(1), "GET", h.url("events"), nil).Body)
			for _, body := range []string{unary, stream} {
				if strings.Contains(body, "HOST_REJECTED") != named || !strings.Contains(body, "says the host") {
					t.Errorf("%v: got %s", code, body)
				}
			}
		})
	}
}
