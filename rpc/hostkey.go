package rpc

import (
	"context"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
)

// IsHostKeyCall reports whether ctx is that of a call with a valid host key.
// The key opens only chat's methods, and not the application's own.
func (s *Server) IsHostKeyCall(ctx context.Context) bool {
	method, _ := grpc.Method(ctx)
	authorization := metadata.ValueFromIncomingContext(ctx, "authorization")
	return strings.HasPrefix(method, "/raftchat.") && s.options.Policy.HostKeys.Find(authorization) != 0
}
