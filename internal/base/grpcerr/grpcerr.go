// Package grpcerr converts the errors of package [chaterr] to gRPC statuses and
// back.
//
// A status code alone does not identify an error. So each status also has a
// reason, such as NO_LEADER, in a google.rpc.ErrorInfo, and the status of a
// temporary error has a delay in a google.rpc.RetryInfo. The table in reasons.go
// says what each reason means to all clients.
package grpcerr

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/protoadapt"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/durationpb"

	"example.com/chat/internal/base/chaterr"
)

// Domain is the domain of the google.rpc.ErrorInfo in each status that this
// package creates.
const Domain = "chat"

// ToStatus returns the status error that a node sends for err, or nil for nil:
//
//   - An error of package chaterr gets its code and its reason.
//   - Another error that is a status already is returned unchanged.
//   - The error of a context becomes Canceled or DeadlineExceeded.
//   - Every other error is caused by a bug or by the disk. It becomes
//     [codes.Internal] with the reason [Internal], and its text is not sent.
func ToStatus(err error) error {
	if err == nil {
		return nil
	}

	for _, m := range mappings {
		if m.matches(err) {
			return m.newStatus(err)
		}
	}

	if _, ok := status.FromError(err); ok {
		return err
	}
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		return status.FromContextError(err).Err()
	}
	return mapping{code: codes.Internal, reason: Internal}.newStatus(errors.New("internal error"))
}

// newStatus returns a status error with the text of err. If err is a status
// from another node, the new status keeps its metadata, its retry delay and the
// application's details.
func (m mapping) newStatus(err error) error {
	f := Failure{
		Code:       m.code,
		Reason:     m.reason,
		Message:    err.Error(),
		Metadata:   Metadata(err),
		RetryDelay: cmp.Or(RetryDelay(err), m.retryDelay),
	}

	if Reason(err) != "" { // the details of another service, such as a bucket, are not for users
		f.Details, _ = ApplicationDetails(err)
	}
	if errors.As(err, new(*chaterr.HookError)) {
		f.Metadata = map[string]string{"source": "application"}
	}
	if rate, ok := errors.AsType[*chaterr.RateError](err); ok {
		f.Metadata = map[string]string{"limit": rate.Limit, "scope": rate.Scope}
	}
	if other, ok := errors.AsType[*chaterr.ClusterError](err); ok {
		f.Metadata = map[string]string{"cluster": other.ID}
	}
	if restricted, ok := errors.AsType[*chaterr.RestrictionError](err); ok {
		f.Metadata = restrictionMetadata(restricted)
	}
	if delayed, ok := errors.AsType[*chaterr.DelayError](err); ok {
		f.RetryDelay = delayed.Delay
	}
	return f.status()
}

// IsTemporary reports whether a call that has failed with a status code may
// succeed when the caller retries it unchanged.
func IsTemporary(code codes.Code) bool {
	switch code {
	case codes.Unavailable, codes.DeadlineExceeded, codes.Canceled, codes.Aborted,
		codes.ResourceExhausted, codes.Internal, codes.Unknown:
		return true
	default:
		return false
	}
}

// NameHostRejection adds the reason [HostRejected] to an error with which the
// application has rejected a call. Without a reason, clients would take the
// rejection for the error of a proxy, and would retry the call.
//
// It returns these errors unchanged: nil, an error that has a reason, a status
// with a temporary code, and the error of a context.
func NameHostRejection(err error) error {
	s, hasStatus := status.FromError(err)
	if !hasStatus {
		s = status.FromContextError(err)
	}

	isPlain := !hasStatus && s.Code() == codes.Unknown
	if err == nil || Reason(err) != "" || (IsTemporary(s.Code()) && !isPlain) {
		return err
	}

	named, detailsErr := s.WithDetails(&errdetails.ErrorInfo{Reason: HostRejected, Domain: Domain})
	if detailsErr != nil {
		return err
	}
	return named.Err()
}

// FromStatus reverses [ToStatus]. If a received status error has the reason of
// an error of package chaterr, the result wraps that error, and keeps the text
// and the details of the status. Any other error is returned unchanged.
func FromStatus(err error) error {
	if err == nil {
		return nil
	}
	s, ok := status.FromError(err)
	if !ok {
		return err
	}

	reason := Reason(err)
	for _, m := range mappings {
		if m.reason == reason && m.sentinel != nil {
			return &remoteError{sentinel: m.sentinel, status: s}
		}
	}
	return err
}

// Failure has the parts of a status, which streams send as fields of a message.
type Failure struct {
	Code       codes.Code
	Reason     string
	Message    string
	Metadata   map[string]string
	RetryDelay time.Duration // 0 for none
	Details    []*anypb.Any  // see [ApplicationDetails]
}

// Err is like [FromStatus] for the status with these parts. It is never nil.
func (f Failure) Err() error {
	if f.Code == codes.OK {
		f.Code = codes.Unknown // a status with codes.OK would not be an error
	}
	if f.Reason == "" {
		return status.Error(f.Code, f.Message)
	}
	return FromStatus(f.status())
}

func (f Failure) status() error {
	// The text may quote a request. If it were not UTF-8, the status could not
	// be encoded, and the client would see neither the code nor the reason.
	s := status.New(f.Code, toUTF8(f.Message))

	details := []protoadapt.MessageV1{&errdetails.ErrorInfo{Reason: f.Reason, Domain: Domain, Metadata: f.Metadata}}
	if f.RetryDelay > 0 {
		details = append(details, &errdetails.RetryInfo{RetryDelay: durationpb.New(f.RetryDelay)})
	}

	detailed, err := s.WithDetails(details...)
	if err != nil {
		return s.Err() // the details could not be marshaled
	}

	complete := detailed.Proto()
	complete.Details = append(complete.Details, f.Details...)
	return status.ErrorProto(complete)
}

// Reason returns the reason in a status error. It returns "" if err has no
// google.rpc.ErrorInfo with the domain [Domain].
func Reason(err error) string { return errorInfo(err).GetReason() }

// Metadata returns the metadata that belongs to the [Reason], or nil.
func Metadata(err error) map[string]string { return errorInfo(err).GetMetadata() }

// errorInfo returns the ErrorInfo with our Domain in a status error, or nil.
func errorInfo(err error) *errdetails.ErrorInfo {
	s, ok := status.FromError(err)
	if !ok {
		return nil
	}
	for _, d := range s.Details() {
		if info, ok := d.(*errdetails.ErrorInfo); ok && info.Domain == Domain {
			return info
		}
	}
	return nil
}

// RetryDelay returns how long the caller should wait before it retries a call
// that has failed with a status error. It returns 0 if the status has no delay.
func RetryDelay(err error) time.Duration {
	for _, d := range status.Convert(err).Details() {
		if info, ok := d.(*errdetails.RetryInfo); ok {
			return info.RetryDelay.AsDuration()
		}
	}
	return 0
}

// remoteError is a received error of package chaterr together with its status.
type remoteError struct {
	sentinel error
	status   *status.Status
}

func (e *remoteError) Error() string {
	if e.status.Message() == "" {
		return e.sentinel.Error()
	}
	return e.status.Message()
}

func (e *remoteError) Unwrap() error              { return e.sentinel }
func (e *remoteError) GRPCStatus() *status.Status { return e.status }

// PendingError is the status UNAVAILABLE from one of our own hooks, which cannot
// decide yet although nothing has failed. The client sees its text, and retries.
type PendingError string

func (e PendingError) Error() string              { return string(e) }
func (e PendingError) GRPCStatus() *status.Status { return status.New(codes.Unavailable, string(e)) }

// Invalid returns an error that wraps [chaterr.ErrInvalid]. Its text has the
// name of the field, followed by the formatted description of what is wrong.
func Invalid(field, format string, args ...any) error {
	return fmt.Errorf("%w: %s %s", chaterr.ErrInvalid, field, fmt.Sprintf(format, args...))
}
