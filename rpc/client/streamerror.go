package client

import (
	"context"

	"google.golang.org/grpc"

	"example.com/chat/internal/base/grpcerr"
)

// NewStream opens a stream whose error has its reason, even if an interceptor
// of the application has rebuilt that error.
func (c *connection) NewStream(
	ctx context.Context, desc *grpc.StreamDesc, method string, opts ...grpc.CallOption,
) (grpc.ClientStream, error) {
	stream, err := c.ClientConn.NewStream(ctx, desc, method, opts...)
	if err != nil {
		return nil, err
	}
	return restoringStream{stream}, nil
}

type restoringStream struct{ grpc.ClientStream }

func (s restoringStream) RecvMsg(m any) error {
	if err := s.ClientStream.RecvMsg(m); err != nil {
		return grpcerr.RestoreFromTrailer(err, s.Trailer())
	}
	return nil
}
