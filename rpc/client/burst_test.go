package client_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/rpc/client"
)

// No frame may exceed what the server accepts, because that ends the stream for
// all sends. An oversized message fails alone.
func TestSend_BurstWithData(t *testing.T) {
	runWithNode(t, func(t *testing.T, n *realNode) {
		n.setFault(func(_ context.Context, method string, handle func() error) error {
			err := handle()
			if status.Code(err) == codes.ResourceExhausted && grpcerr.Reason(err) == "" {
				t.Errorf("%s: %v", method, err)
			}
			return err
		})

		ctx, cancel := context.WithTimeout(t.Context(), time.Hour) // for the rate limit
		defer cancel()
		send := func(dataBytes int, want error) {
			draft := client.Draft{Text: "a", Data: strings.Repeat("a", dataBytes)}
			if _, err := n.ann.Send(ctx, client.ToRoom(n.room), draft); !errors.Is(err, want) {
				t.Errorf("%d bytes: got %v, want %v", dataBytes, err, want)
			}
		}

		var sends sync.WaitGroup
		for range 600 {
			sends.Go(func() { send(4000, nil) })
		}
		sends.Go(func() { send(1<<20-43, client.ErrInvalid) }) // it fits into a call, but not into a frame
		sends.Wait()
	})
}
