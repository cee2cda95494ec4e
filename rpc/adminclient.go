package rpc

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/oklog/ulid/v2"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"example.com/chat/internal/chaterr"
	"example.com/chat/internal/grpcerr"
	"example.com/chat/rpc/adminpb"
)

const (
	// adminRetryTime is the time for which a client of NewAdminClient repeats a
	// call, with adminRetryPause between two attempts. Several elections fit
	// into it.
	adminRetryTime, adminRetryPause = 5 * time.Second, 100 * time.Millisecond
)

// NewAdminClient returns a client of chat.admin.v1 that makes its calls with
// invoke, whose errors are those of package chaterr. It adds operation IDs, and
// repeats calls during an election.
func NewAdminClient(invoke func(ctx context.Context, method string, req, resp any) error) adminpb.AdminServiceClient {
	return adminpb.NewAdminServiceClient(adminConn(invoke))
}

type adminConn func(ctx context.Context, method string, req, resp any) error

func (invoke adminConn) Invoke(ctx context.Context, method string, req, resp any, _ ...grpc.CallOption) error {
	encoded, err := proto.Marshal(req.(proto.Message))
	r := req.(proto.Message).ProtoReflect().New() // a copy, for the operation ID
	if err := cmp.Or(err, proto.Unmarshal(encoded, r.Interface())); err != nil {
		return grpcerr.Invalid("request", "cannot be encoded: %v", err)
	}
	if id := r.Descriptor().Fields().ByName("operation_id"); id != nil && !r.Has(id) {
		r.Set(id, protoreflect.ValueOfString(ulid.Make().String()))
	}
	var unknown error // of an attempt that may have succeeded
	for start := time.Now(); ; time.Sleep(adminRetryPause) {
		err := invoke(ctx, method, r.Interface(), resp)
		switch {
		case errors.Is(err, chaterr.ErrUnknownOutcome) && method != adminpb.AdminService_CreateToken_FullMethodName:
			// it has no operation ID
			unknown = err
		case errors.Is(err, chaterr.ErrNoLeader):
		case err != nil && (ctx.Err() != nil || grpcerr.RetryDelay(err) > 0):
			// the state has not answered
			return cmp.Or(unknown, err)
		default:
			return err
		}
		if ctx.Err() != nil || time.Since(start) > adminRetryTime {
			return cmp.Or(unknown, err)
		}
	}
}

func (adminConn) NewStream(context.Context, *grpc.StreamDesc, string, ...grpc.CallOption) (grpc.ClientStream, error) {
	return nil, errors.ErrUnsupported // chat.admin.v1 has no streams
}
