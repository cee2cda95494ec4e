// Package grpcerr converts the errors of package [chaterr] to gRPC statuses and
// back.
//
// A status code alone does not identify an error. So each status also has a
// reason, such as NO_LEADER, in a google.rpc.ErrorInfo, and the status of a
// temporary error has a delay in a google.rpc.RetryInfo.
package grpcerr

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/protoadapt"
	"google.golang.org/protobuf/types/known/durationpb"

	"example.com/chat/internal/base/chaterr"
)

// Internal is the reason in the status for an unexpected error, which is one
// that matches no error of package chaterr.
const Internal = "INTERNAL"

// HostRejected is the reason of a status with which the application has
// rejected a call.
const HostRejected = "HOST_REJECTED"

// Domain is the domain of the google.rpc.ErrorInfo in each status that this
// package creates.
const Domain = "chat"

// mapping describes the status for one error of package chaterr.
type mapping struct {
	sentinel   error
	code       codes.Code
	reason     string
	retryDelay time.Duration // 0 for none, unless the error has its own
}

// mappings lists specific errors before general errors, because an error can
// wrap several sentinels, and ToStatus uses the first that matches.
var mappings = []mapping{
	{chaterr.ErrUnknownOutcome, codes.DeadlineExceeded, "UNKNOWN_OUTCOME", 100 * time.Millisecond},
	{chaterr.ErrNoToken, codes.Unavailable, "NO_TOKEN", 0},
	{chaterr.ErrNoLeader, codes.Unavailable, "NO_LEADER", 100 * time.Millisecond},
	{chaterr.ErrDraining, codes.Unavailable, "DRAINING", 100 * time.Millisecond},
	{chaterr.ErrStreamExpired, codes.Unavailable, "STREAM_EXPIRED", 0},
	{chaterr.ErrClosed, codes.Unavailable, "CLOSED", 100 * time.Millisecond},
	{chaterr.ErrNodeRemoved, codes.FailedPrecondition, "NODE_REMOVED", 100 * time.Millisecond},
	{chaterr.ErrOverloaded, codes.ResourceExhausted, "OVERLOADED", time.Second},
	{chaterr.ErrBadCredentials, codes.Unauthenticated, "BAD_CREDENTIALS", 0},
	{chaterr.ErrUnauthenticated, codes.Unauthenticated, "UNAUTHENTICATED", 0},
	{chaterr.ErrLoginTooOld, codes.Unauthenticated, "LOGIN_TOO_OLD", 0},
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
	{chaterr.ErrNoSuchFile, codes.NotFound, "NO_SUCH_FILE", 0},
	{chaterr.ErrNoBucket, codes.FailedPrecondition, "NO_BUCKET", 0},
	{chaterr.ErrBucketUnavailable, codes.Unavailable, "BUCKET_UNAVAILABLE", time.Second},
	{chaterr.ErrFileTooLarge, codes.InvalidArgument, "FILE_TOO_LARGE", 0},
	{chaterr.ErrFileCorrupt, codes.DataLoss, "FILE_CORRUPT", 0},
	{chaterr.ErrTransferStalled, codes.DeadlineExceeded, "TRANSFER_STALLED", 0},
	{chaterr.ErrNotMember, codes.PermissionDenied, "NOT_MEMBER", 0},
	{chaterr.ErrNotAllowed, codes.PermissionDenied, "NOT_ALLOWED", 0},
	{chaterr.ErrNotAccepted, codes.PermissionDenied, "NOT_ACCEPTED", 0},
	{chaterr.ErrTooLate, codes.FailedPrecondition, "TOO_LATE", 0},
	{chaterr.ErrLegalHold, codes.FailedPrecondition, "LEGAL_HOLD", 0},
	{chaterr.ErrRevisionChanged, codes.Aborted, "REVISION_CHANGED", 0},
	{chaterr.ErrStreamEnded, codes.FailedPrecondition, "STREAM_ENDED", 0},
	{chaterr.ErrSlowDown, codes.ResourceExhausted, "SLOW_DOWN", 0},
	{chaterr.ErrRateLimited, codes.ResourceExhausted, "RATE_LIMITED", 0},
	{chaterr.ErrDirectRoom, codes.FailedPrecondition, "DIRECT_ROOM", 0},
	{chaterr.ErrLimit, codes.ResourceExhausted, "LIMIT", 0},
	{chaterr.ErrQuotaExceeded, codes.ResourceExhausted, "QUOTA_EXCEEDED", 0},
	{chaterr.ErrNoSpace, codes.ResourceExhausted, "NO_SPACE", 0},
	{chaterr.ErrOperationMismatch, codes.AlreadyExists, "OPERATION_MISMATCH", 0},
	{chaterr.ErrOperationTooOld, codes.FailedPrecondition, "OPERATION_TOO_OLD", 0},
	{chaterr.ErrOperationFromFuture, codes.FailedPrecondition, "OPERATION_FROM_FUTURE", 0},
	{chaterr.ErrBadCursor, codes.InvalidArgument, "BAD_CURSOR", 0},
	{chaterr.ErrOtherCluster, codes.FailedPrecondition, "OTHER_CLUSTER", 0},
	{chaterr.ErrUpgradeNeeded, codes.FailedPrecondition, "UPGRADE_NEEDED", 0},
	{chaterr.ErrNodeIDTaken, codes.AlreadyExists, "NODE_ID_TAKEN", 0},
	{chaterr.ErrDataDirInUse, codes.FailedPrecondition, "DATA_DIR_IN_USE", 0},
	{chaterr.ErrBackupKey, codes.FailedPrecondition, "BACKUP_KEY", 0},
	{chaterr.ErrQuorumAlive, codes.FailedPrecondition, "QUORUM_ALIVE", 0},
	{chaterr.ErrNoSuchServer, codes.NotFound, "NO_SUCH_SERVER", 0},
	{chaterr.ErrQuorumAtRisk, codes.FailedPrecondition, "QUORUM_AT_RISK", 0},
	{chaterr.ErrPeerRejected, codes.PermissionDenied, "PEER_REJECTED", 0},
	{chaterr.ErrQuarantined, codes.Internal, "QUARANTINED", 0},
	{chaterr.ErrInvalid, codes.InvalidArgument, "INVALID", 0},
	{chaterr.ErrFault, codes.Internal, "FAULT", 100 * time.Millisecond},
	// The error of a node that has failed because of its divergence also wraps
	// ErrFault, which matches first.
	{chaterr.ErrDiverged, codes.Internal, "DIVERGED", 100 * time.Millisecond},
}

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

// newStatus returns a status error with the text of err. If err is a status
// from another node, the new status keeps its metadata and its retry delay.
func (m mapping) newStatus(err error) error {
	f := Failure{
		Code:       m.code,
		Reason:     m.reason,
		Message:    err.Error(),
		Metadata:   Metadata(err),
		RetryDelay: cmp.Or(RetryDelay(err), m.retryDelay),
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

// ProvesNoEffect reports whether the error of a retry proves that the earlier
// attempts of the call have had no effect either.
//
// Most rejections do: the cluster checks the operation ID before its rules, and
// would have returned the stored result. But an error that concerns the caller,
// the connection or the node arises before this check, and proves nothing. The
// same holds for a room or a right that the caller has lost since, and for an
// operation ID that the cluster has forgotten.
func ProvesNoEffect(err error) bool {
	switch Reason(err) {
	case "", HostRejected, Internal, "UNKNOWN_OUTCOME":
		return false
	case "UNAUTHENTICATED", "LOGIN_TOO_OLD", "ACCOUNT_DISABLED", "RATE_LIMITED":
		return false
	case "OPERATION_TOO_OLD", "NO_SUCH_ROOM", "NOT_ALLOWED":
		return false
	case "TLS_REQUIRED", "PEER_REJECTED", "OTHER_CLUSTER":
		return false
	case "NO_LEADER", "DRAINING", "CLOSED", "NODE_REMOVED", "OVERLOADED", "FAULT", "DIVERGED",
		"NO_SPACE", "UPGRADE_NEEDED", "BUCKET_UNAVAILABLE":
		return false
	default:
		return true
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
		if m.reason == reason {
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
	s := status.New(f.Code, strings.ToValidUTF8(f.Message, "\ufffd"))

	details := []protoadapt.MessageV1{&errdetails.ErrorInfo{Reason: f.Reason, Domain: Domain, Metadata: f.Metadata}}
	if f.RetryDelay > 0 {
		details = append(details, &errdetails.RetryInfo{RetryDelay: durationpb.New(f.RetryDelay)})
	}

	detailed, err := s.WithDetails(details...)
	if err != nil {
		return s.Err() // the details could not be marshaled
	}
	return detailed.Err()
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
