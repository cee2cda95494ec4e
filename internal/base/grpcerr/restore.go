package grpcerr

import (
	"sync/atomic"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	spb "google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/protoadapt"
	"google.golang.org/protobuf/types/known/durationpb"
)

// Many interceptors rebuild each error from its code and its text. That drops
// the reason, without which a client cannot tell what has happened.

// reasonTrailer is the key of the trailer with the code and the details
// of a stream's error, as a google.rpc.Status.
const reasonTrailer = "chat-reason-bin"

// Original remembers the error that the node has passed to an interceptor. It
// is safe for concurrent use, because an interceptor with a timeout may leave
// the handler running.
type Original struct{ status atomic.Pointer[status.Status] }

// Keep remembers err and returns it.
func (o *Original) Keep(err error) error {
	if err != nil {
		o.status.Store(status.Convert(err))
	}
	return err
}

// Restore adds the reason and the other details of the original error to the
// error of the interceptor. It returns err unchanged if that has a reason, or
// another code: the interceptor then means something else.
func (o *Original) Restore(err error) error { return restoreReason(err, o.status.Load().Err()) }

func restoreReason(err, original error) error {
	info := errorInfo(original)
	s, hasStatus := status.FromError(err)
	if info == nil || !hasStatus || s.Code() != status.Code(original) || Reason(err) != "" {
		return err
	}

	details := []protoadapt.MessageV1{info}
	if delay := RetryDelay(original); delay > 0 {
		details = append(details, &errdetails.RetryInfo{RetryDelay: durationpb.New(delay)})
	}
	restored, detailsErr := s.WithDetails(details...)
	if detailsErr != nil {
		return err
	}

	result := restored.Proto()
	if kept, _ := ApplicationDetails(err); len(kept) == 0 {
		dropped, _ := ApplicationDetails(original)
		result.Details = append(result.Details, dropped...)
	}
	return status.ErrorProto(result)
}

// ToTrailer returns a trailer for [RestoreFromTrailer], or nil if err has no
// reason. The stream interceptors of an application's server run after all code
// of the node, so only the client can restore the reason.
func ToTrailer(err error) metadata.MD {
	if Reason(err) == "" {
		return nil
	}

	withoutText := restoreReason(status.Error(status.Code(err), ""), err)
	data, marshalErr := proto.Marshal(status.Convert(withoutText).Proto())
	if marshalErr != nil {
		return nil
	}
	return metadata.Pairs(reasonTrailer, string(data))
}

// RestoreFromTrailer is [Original.Restore] for the error of a stream.
func RestoreFromTrailer(err error, trailer metadata.MD) error {
	var original spb.Status
	values := trailer.Get(reasonTrailer)
	if len(values) != 1 || proto.Unmarshal([]byte(values[0]), &original) != nil {
		return err
	}
	return restoreReason(err, status.ErrorProto(&original))
}
