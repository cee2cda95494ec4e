// Package grpcerr converts the errors of package chaterr to gRPC statuses and
// back.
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
	"google.golang.org/protobuf/types/known/durationpb"

	"example.com/chat/internal/chaterr"
)

// Internal is the reason of an error without a mapping.
const Internal = "INTERNAL"

// HostRefused is the reason of a status with which the host program has refused
// a call.
const HostRefused = "HOST_REFUSED"

// Domain is the domain of the google.rpc.ErrorInfo in each status that this
// package creates.
const Domain = "chat"

// mapping is the status of one error of package chaterr.
type mapping struct {
	sentinel   error
	code       codes.Code
	reason     string
	retryDelay time.Duration // before the client should retry; 0 if it should not
}

// mappings has specific errors before general ones, because ToStatus uses the
// first one that matches.
var mappings = []mapping{
	{chaterr.ErrUnknownOutcome, codes.DeadlineExceeded, "UNKNOWN_OUTCOME", 100 * time.Millisecond},
	{chaterr.ErrNoLeader, codes.Unavailable, "NO_LEADER", 100 * time.Millisecond},
	{chaterr.ErrDraining, codes.Unavailable, "DRAINING", 100 * time.Millisecond},
	{chaterr.ErrClosed, codes.Unavailable, "CLOSED", 100 * time.Millisecond},
	{chaterr.ErrNodeRemoved, codes.FailedPrecondition, "NODE_REMOVED", 100 * time.Millisecond},
	{chaterr.ErrOverloaded, codes.ResourceExhausted, "OVERLOADED", time.Second},
	{chaterr.ErrBadCredentials, codes.Unauthenticated, "BAD_CREDENTIALS", 0},
	{chaterr.ErrUnauthenticated, codes.Unauthenticated, "UNAUTHENTICATED", 0},
	{chaterr.ErrTLSRequired, codes.FailedPrecondition, "TLS_REQUIRED", 0},
	{chaterr.ErrHostAccounts, codes.Unimplemented, "HOST_ACCOUNTS", 0},
	{chaterr.ErrAccountDisabled, codes.PermissionDenied, "ACCOUNT_DISABLED", 0},
	{chaterr.ErrRegistrationClosed, codes.PermissionDenied, "REGISTRATION_CLOSED", 0},
	{chaterr.ErrNameTaken, codes.AlreadyExists, "NAME_TAKEN", 0},
	{chaterr.ErrPasswordChanged, codes.Aborted, "PASSWORD_CHANGED", 0},
	{chaterr.ErrNoSuchUser, codes.NotFound, "NO_SUCH_USER", 0},
	{chaterr.ErrNoSuchRoom, codes.NotFound, "NO_SUCH_ROOM", 0},
	{chaterr.ErrNoSuchMessage, codes.NotFound, "NO_SUCH_MESSAGE", 0},
	{chaterr.ErrNoSuchReport, codes.NotFound, "NO_SUCH_REPORT", 0},
	{chaterr.ErrNotMember, codes.PermissionDenied, "NOT_MEMBER", 0},
	{chaterr.ErrNotAllowed, codes.PermissionDenied, "NOT_ALLOWED", 0},
	{chaterr.ErrNotAccepted, codes.PermissionDenied, "NOT_ACCEPTED", 0},
	{chaterr.ErrTooLate, codes.FailedPrecondition, "TOO_LATE", 0},
	{chaterr.ErrRevisionChanged, codes.Aborted, "REVISION_CHANGED", 0},
	{chaterr.ErrSlowDown, codes.ResourceExhausted, "SLOW_DOWN", 0},
	{chaterr.ErrRateLimited, codes.ResourceExhausted, "RATE_LIMITED", 0},
	{chaterr.ErrDirectRoom, codes.FailedPrecondition, "DIRECT_ROOM", 0},
	{chaterr.ErrLimit, codes.ResourceExhausted, "LIMIT", 0},
	{chaterr.ErrNoSpace, codes.ResourceExhausted, "NO_SPACE", 0},
	{chaterr.ErrOperationMismatch, codes.AlreadyExists, "OPERATION_MISMATCH", 0},
	{chaterr.ErrOperationTooOld, codes.FailedPrecondition, "OPERATION_TOO_OLD", 0},
	{chaterr.ErrOperationFromFuture, codes.FailedPrecondition, "OPERATION_FROM_FUTURE", 0},
	{chaterr.ErrBadCursor, codes.InvalidArgument, "BAD_CURSOR", 0},
	{chaterr.ErrOtherCluster, codes.FailedPrecondition, "OTHER_CLUSTER", 0},
	{chaterr.ErrUpgradeNeeded, codes.FailedPrecondition, "UPGRADE_NEEDED", 0},
	{chaterr.ErrNodeIDTaken, codes.AlreadyExists, "NODE_ID_TAKEN", 0},
	{chaterr.ErrDataDirInUse, codes.FailedPrecondition, "DATA_DIR_IN_USE", 0},
	{chaterr.ErrQuorumAlive, codes.FailedPrecondition, "QUORUM_ALIVE", 0},
	{chaterr.ErrNoSuchServer, codes.NotFound, "NO_SUCH_SERVER", 0},
	{chaterr.ErrQuorumAtRisk, codes.FailedPrecondition, "QUORUM_AT_RISK", 0},
	{chaterr.ErrPeerRefused, codes.PermissionDenied, "PEER_REFUSED", 0},
	{chaterr.ErrQuarantined, codes.Internal, "QUARANTINED", 0},
	{chaterr.ErrInvalid, codes.InvalidArgument, "INVALID", 0},
	{chaterr.ErrFault, codes.Internal, "FAULT", 100 * time.Millisecond},
	// a failed node's error wraps ErrFault too, which matches first
	{chaterr.ErrDiverged, codes.Internal, "DIVERGED", 100 * time.Millisecond},
}

// ToStatus returns the status error that a node sends for err. An error that is
// a status already, and has no mapping, is returned unchanged. An error of a
// context becomes the status for it. Every other error without a mapping is
// caused by a bug or a disk: it becomes codes.Internal with the reason
// INTERNAL, and its text is not sent.
func ToStatus(err error) error {
	if err == nil {
		return nil
	}
	for _, m := range mappings {
		if errors.Is(err, m.sentinel) {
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

// newStatus returns a status error with the text of err. If another node has
// sent err, its details remain.
func (m mapping) newStatus(err error) error {
	s := status.New(m.code, err.Error())
	info := &errdetails.ErrorInfo{Reason: m.reason, Domain: Domain, Metadata: errorInfo(err).GetMetadata()}
	if r := (*chaterr.RateError)(nil); errors.As(err, &r) {
		info.Metadata = map[string]string{"limit": r.Limit, "scope": r.Scope}
	}
	delay := cmp.Or(RetryDelay(err), m.retryDelay)
	if d := (*chaterr.DelayError)(nil); errors.As(err, &d) {
		delay = d.Delay
	}
	var detailed *status.Status
	var detailsErr error
	if delay > 0 {
		detailed, detailsErr = s.WithDetails(info, &errdetails.RetryInfo{RetryDelay: durationpb.New(delay)})
	} else {
		detailed, detailsErr = s.WithDetails(info)
	}
	if detailsErr != nil {
		return s.Err() // the details could not be marshaled
	}
	return detailed.Err()
}

// IsTemporary reports whether a call that has failed with a status code can
// succeed if the caller only repeats it.
func IsTemporary(code codes.Code) bool {
	switch code {
	case codes.Unavailable, codes.DeadlineExceeded, codes.Canceled, codes.Aborted, codes.ResourceExhausted, codes.Internal, codes.Unknown:
		return true
	default:
		return false
	}
}

// NameHostRefusal adds the reason HOST_REFUSED to an error of the host program.
// Without a reason, clients would take the refusal for the error of a proxy,
// and repeat the call. Errors with a reason, temporary statuses, errors of a
// context and nil are returned unchanged.
func NameHostRefusal(err error) error {
	s, hasStatus := status.FromError(err)
	if !hasStatus {
		s = status.FromContextError(err)
	}
	isPlain := !hasStatus && s.Code() == codes.Unknown
	if err == nil || Reason(err) != "" || IsTemporary(s.Code()) && !isPlain {
		return err
	}
	named, detailsErr := s.WithDetails(&errdetails.ErrorInfo{Reason: HostRefused, Domain: Domain})
	if detailsErr != nil {
		return err
	}
	return named.Err()
}

// FromStatus converts a received status error to an error that wraps the
// matching one of package chaterr and has the text of the status. An error
// without a known reason is returned unchanged.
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
		if m.reason == reason {
			return &remoteError{sentinel: m.sentinel, status: s}
		}
	}
	return err
}

// FromReason is like FromStatus for a status that was received as fields of a
// message. retryDelay may be 0.
func FromReason(code codes.Code, reason, message string, retryDelay time.Duration) error {
	if code == codes.OK {
		code = codes.Unknown // a status with codes.OK would not be an error
	}
	if reason == "" {
		return status.Error(code, message)
	}
	return FromStatus(mapping{code: code, reason: reason, retryDelay: retryDelay}.newStatus(errors.New(message)))
}

// Reason returns the reason in a status error. It is empty if err has no
// google.rpc.ErrorInfo with our Domain.
func Reason(err error) string { return errorInfo(err).GetReason() }

// errorInfo returns the details of package chat in a status error, or nil.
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

// RetryDelay returns the time after which the caller should repeat a call that
// failed with a status error, or 0.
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

// Invalid returns an error that wraps chaterr.ErrInvalid and says what is wrong
// with a field.
func Invalid(field, format string, args ...any) error {
	return fmt.Errorf("%w: %s %s", chaterr.ErrInvalid, field, fmt.Sprintf(format, args...))
}
