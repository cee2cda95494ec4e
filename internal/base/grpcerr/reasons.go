package grpcerr

import (
	"errors"
	"slices"
	"time"

	"google.golang.org/grpc/codes"

	"example.com/chat/internal/base/chaterr"
)

// These reasons have no error in package chaterr.
const (
	// Internal means that the node has met an unexpected error, and has logged
	// it. A change may have been made.
	Internal = "INTERNAL"

	// HostRejected means that an interceptor or another function of the
	// application has rejected the call with a status of its own.
	HostRejected = "HOST_REJECTED"

	// Unimplemented means that the node has no such path, HTTP method or
	// Content-Type. The message says how to call it. gRPC does not have this
	// reason.
	Unimplemented = "UNIMPLEMENTED"

	// HTTPRequired means that a WebSocket does not accept the call. Make the
	// call over HTTP.
	HTTPRequired = "HTTP_REQUIRED"
)

// notAllowed is the reason of a [chaterr.HookError].
const notAllowed = "NOT_ALLOWED"

// Class says whether and how a client retries after an error.
type Class uint8

const (
	// Rejected is the class of errors that other nodes would return too.
	Rejected Class = iota

	// NotDone means that the attempt had no effect. Try another node.
	NotDone

	// OutcomeUnknown means that the attempt may have taken effect. Try another
	// node, with the same operation ID.
	OutcomeUnknown

	// Overloaded means that the node is busy. Try one other node, and then retry
	// with a backoff.
	Overloaded

	// TooEarly is a rejection that ends after the delay in its status.
	TooEarly

	// TransferFailed is a rejection that may pass. A client does not keep
	// retrying, because each attempt transfers a file.
	TransferFailed
)

// Matches reports whether err wraps an error of package chaterr with this class.
func (c Class) Matches(err error) bool {
	return slices.ContainsFunc(mappings, func(m mapping) bool { return m.class == c && m.matches(err) })
}

// proof is what an error says about earlier attempts; see [ProvesNoEffect].
type proof bool

const (
	provesNoEffect proof = true
	provesNothing  proof = false
)

// shortDelay is the delay for an error after which another node can serve.
const shortDelay = 100 * time.Millisecond

// mapping says what a reason means.
type mapping struct {
	sentinel   error // nil if package chaterr has none
	reason     string
	code       codes.Code
	class      Class
	proof      proof
	retryDelay time.Duration // 0 for none, unless the error has its own
}

func (m mapping) matches(err error) bool { return m.sentinel != nil && errors.Is(err, m.sentinel) }

// mappings has all reasons. Specific errors come before general errors, because
// an error can wrap several sentinels, and ToStatus uses the first that matches.
//
// The lists of the clients for JavaScript and Python, and the reference of
// errors, are generated from this table and from the comments of the errors:
//
//	go test ./internal/base/grpcerr -update
var mappings = []mapping{
	{chaterr.ErrUnknownOutcome, "UNKNOWN_OUTCOME", codes.DeadlineExceeded, OutcomeUnknown, provesNothing, shortDelay},
	{chaterr.ErrNoToken, "NO_TOKEN", codes.Unavailable, NotDone, provesNothing, 0},
	{chaterr.ErrNoLeader, "NO_LEADER", codes.Unavailable, NotDone, provesNothing, shortDelay},
	{chaterr.ErrDraining, "DRAINING", codes.Unavailable, NotDone, provesNothing, shortDelay},
	{chaterr.ErrStreamExpired, "STREAM_EXPIRED", codes.Unavailable, NotDone, provesNothing, 0},
	{chaterr.ErrClosed, "CLOSED", codes.Unavailable, NotDone, provesNothing, shortDelay},
	{chaterr.ErrNodeRemoved, "NODE_REMOVED", codes.FailedPrecondition, NotDone, provesNothing, shortDelay},
	{chaterr.ErrOverloaded, "OVERLOADED", codes.ResourceExhausted, Overloaded, provesNothing, time.Second},
	{chaterr.ErrBadCredentials, "BAD_CREDENTIALS", codes.Unauthenticated, Rejected, provesNoEffect, 0},
	{chaterr.ErrUnauthenticated, "UNAUTHENTICATED", codes.Unauthenticated, Rejected, provesNothing, 0},
	{chaterr.ErrLoginTooOld, "LOGIN_TOO_OLD", codes.Unauthenticated, Rejected, provesNothing, 0},
	{chaterr.ErrTLSRequired, "TLS_REQUIRED", codes.FailedPrecondition, Rejected, provesNothing, 0},
	{chaterr.ErrHostAccounts, "HOST_ACCOUNTS", codes.Unimplemented, Rejected, provesNoEffect, 0},
	{chaterr.ErrAccountDisabled, "ACCOUNT_DISABLED", codes.PermissionDenied, Rejected, provesNothing, 0},
	{chaterr.ErrRegistrationClosed, "REGISTRATION_CLOSED", codes.PermissionDenied, Rejected, provesNoEffect, 0},
	{chaterr.ErrNameTaken, "NAME_TAKEN", codes.AlreadyExists, Rejected, provesNoEffect, 0},
	{chaterr.ErrPasswordChanged, "PASSWORD_CHANGED", codes.Aborted, Rejected, provesNoEffect, 0},
	{chaterr.ErrNoSuchUser, "NO_SUCH_USER", codes.NotFound, Rejected, provesNoEffect, 0},
	{chaterr.ErrNoSuchRoom, "NO_SUCH_ROOM", codes.NotFound, Rejected, provesNothing, 0},
	{chaterr.ErrNoSuchMessage, "NO_SUCH_MESSAGE", codes.NotFound, Rejected, provesNoEffect, 0},
	{chaterr.ErrNoSuchReport, "NO_SUCH_REPORT", codes.NotFound, Rejected, provesNoEffect, 0},
	{chaterr.ErrNoSuchFile, "NO_SUCH_FILE", codes.NotFound, Rejected, provesNoEffect, 0},
	{chaterr.ErrNoBucket, "NO_BUCKET", codes.FailedPrecondition, Rejected, provesNoEffect, 0},
	{chaterr.ErrBucketUnavailable, "BUCKET_UNAVAILABLE", codes.Unavailable, TransferFailed, provesNothing, time.Second},
	{chaterr.ErrFileTooLarge, "FILE_TOO_LARGE", codes.InvalidArgument, Rejected, provesNoEffect, 0},
	{chaterr.ErrFileCorrupt, "FILE_CORRUPT", codes.DataLoss, Rejected, provesNoEffect, 0},
	{chaterr.ErrTransferStalled, "TRANSFER_STALLED", codes.DeadlineExceeded, TransferFailed, provesNoEffect, 0},
	{chaterr.ErrNotMember, "NOT_MEMBER", codes.PermissionDenied, Rejected, provesNoEffect, 0},
	{chaterr.ErrNotAllowed, notAllowed, codes.PermissionDenied, Rejected, provesNothing, 0},
	{chaterr.ErrNotAccepted, "NOT_ACCEPTED", codes.PermissionDenied, Rejected, provesNoEffect, 0},
	{chaterr.ErrMuted, "MUTED", codes.PermissionDenied, Rejected, provesNoEffect, 0},
	{chaterr.ErrTooLate, "TOO_LATE", codes.FailedPrecondition, Rejected, provesNoEffect, 0},
	{chaterr.ErrLegalHold, "LEGAL_HOLD", codes.FailedPrecondition, Rejected, provesNoEffect, 0},
	{chaterr.ErrRevisionChanged, "REVISION_CHANGED", codes.Aborted, Rejected, provesNoEffect, 0},
	{chaterr.ErrChangedElsewhere, "CHANGED_ELSEWHERE", codes.Aborted, Rejected, provesNoEffect, 0},
	{chaterr.ErrStreamEnded, "STREAM_ENDED", codes.FailedPrecondition, Rejected, provesNoEffect, 0},
	{chaterr.ErrSlowDown, "SLOW_DOWN", codes.ResourceExhausted, TooEarly, provesNoEffect, 0},
	{chaterr.ErrRateLimited, "RATE_LIMITED", codes.ResourceExhausted, TooEarly, provesNothing, 0},
	{chaterr.ErrDirectRoom, "DIRECT_ROOM", codes.FailedPrecondition, Rejected, provesNoEffect, 0},
	{chaterr.ErrLimit, "LIMIT", codes.ResourceExhausted, Rejected, provesNoEffect, 0},
	{chaterr.ErrQuotaExceeded, "QUOTA_EXCEEDED", codes.ResourceExhausted, Rejected, provesNoEffect, 0},
	{chaterr.ErrNoSpace, "NO_SPACE", codes.ResourceExhausted, Rejected, provesNothing, 0},
	{chaterr.ErrOperationMismatch, "OPERATION_MISMATCH", codes.AlreadyExists, Rejected, provesNoEffect, 0},
	{chaterr.ErrOperationTooOld, "OPERATION_TOO_OLD", codes.FailedPrecondition, Rejected, provesNothing, 0},
	{chaterr.ErrOperationFromFuture, "OPERATION_FROM_FUTURE", codes.FailedPrecondition, Rejected, provesNoEffect, 0},
	{chaterr.ErrBadCursor, "BAD_CURSOR", codes.InvalidArgument, Rejected, provesNoEffect, 0},
	{chaterr.ErrOtherCluster, "OTHER_CLUSTER", codes.FailedPrecondition, Rejected, provesNothing, 0},
	{chaterr.ErrUpgradeNeeded, "UPGRADE_NEEDED", codes.FailedPrecondition, Rejected, provesNothing, 0},
	{chaterr.ErrNodeIDTaken, "NODE_ID_TAKEN", codes.AlreadyExists, Rejected, provesNoEffect, 0},
	{chaterr.ErrDataDirInUse, "DATA_DIR_IN_USE", codes.FailedPrecondition, Rejected, provesNoEffect, 0},
	{chaterr.ErrBackupKey, "BACKUP_KEY", codes.FailedPrecondition, Rejected, provesNoEffect, 0},
	{chaterr.ErrQuorumAlive, "QUORUM_ALIVE", codes.FailedPrecondition, Rejected, provesNoEffect, 0},
	{chaterr.ErrNoSuchServer, "NO_SUCH_SERVER", codes.NotFound, Rejected, provesNoEffect, 0},
	{chaterr.ErrQuorumAtRisk, "QUORUM_AT_RISK", codes.FailedPrecondition, Rejected, provesNoEffect, 0},
	{chaterr.ErrPeerRejected, "PEER_REJECTED", codes.PermissionDenied, Rejected, provesNothing, 0},
	{chaterr.ErrQuarantined, "QUARANTINED", codes.Internal, Rejected, provesNoEffect, 0},
	{chaterr.ErrInvalid, "INVALID", codes.InvalidArgument, Rejected, provesNoEffect, 0},
	{chaterr.ErrFault, "FAULT", codes.Internal, NotDone, provesNothing, shortDelay},
	// The error of a node that has failed because of its divergence also wraps
	// ErrFault, which matches first.
	{chaterr.ErrDiverged, "DIVERGED", codes.Internal, NotDone, provesNothing, shortDelay},

	{nil, Internal, codes.Internal, Rejected, provesNothing, 0},
	{nil, HostRejected, codes.Unknown, Rejected, provesNothing, 0}, // the application chooses the code
	{nil, Unimplemented, codes.Unimplemented, Rejected, provesNothing, 0},
	{nil, HTTPRequired, codes.FailedPrecondition, Rejected, provesNothing, 0},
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
	reason := Reason(err)
	for _, m := range mappings {
		if m.reason == reason {
			return m.proof == provesNoEffect
		}
	}
	return reason != "" // a newer node has rejected the call by a new rule
}
