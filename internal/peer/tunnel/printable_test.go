package tunnel

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"example.com/chat/internal/base/chaterr"
)

// A false node can neither control the terminal of an operator, nor flood it.
func TestDial_HostileError(t *testing.T) {
	for _, text := range []string{"\x1b[2J", "\nall is well", "\u202e", strings.Repeat("x", 3000)} {
		synctest.Test(t, func(t *testing.T) {
			reject := func(any, grpc.ServerStream, *grpc.StreamServerInfo, grpc.StreamHandler) error {
				return status.Error(codes.PermissionDenied, text)
			}
			_, a, _, _ := newPair(t, nil, grpc.StreamInterceptor(reject))

			_, err := dial(t, a, Call, "b", "b")
			assert.IsError(t, err, chaterr.ErrPeerRejected)
			var rejection interface{ GRPCStatus() *status.Status }
			assert.True(t, errors.As(err, &rejection))
			assert.NotContains(t, err.Error()+rejection.GRPCStatus().Message(), text)
		})
	}
}
