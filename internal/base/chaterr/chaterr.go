// Package chaterr defines the errors that callers can handle. The public
// packages export the values that their callers need, under the same names. So
// [errors.Is] works both for an error of this process and for an error that a
// node has returned over gRPC.
//
// The error of a call has one of three meanings: the node could not do the
// operation, the outcome is unknown, or the cluster has rejected the operation.
// A further group of errors concerns the setup of nodes.
package chaterr

import (
	"errors"
	"fmt"
	"strings"
	"time"
)

// These errors mean that this node has not done the operation. The caller
// should retry the call, preferably on another node.
var (
	// ErrNoLeader means that the node knows no leader, so it cannot commit
	// anything. Retry, on another node first.
	ErrNoLeader = errors.New("no leader is known")

	// ErrDraining means that the node is shutting down. Retry on another node.
	ErrDraining = errors.New("the node is draining")

	// ErrStreamExpired means that a stream has lasted so long that its caller
	// must be authenticated again. Continue at once on a new stream.
	ErrStreamExpired = errors.New("the stream has expired; open a new one")

	// ErrOverloaded means that a queue is full, or that too many calls are
	// running. Retry with backoff.
	ErrOverloaded = errors.New("overloaded")

	// ErrFault means that the node has failed. It serves no calls until it is
	// restarted or, if the error is also ErrDiverged, until it has replaced its
	// state. Retry on another node.
	ErrFault = errors.New("the node has failed")

	// ErrDiverged means that the node's state differs from the state of most
	// nodes. The node serves no calls until it has replaced its state by
	// theirs. Retry on another node.
	ErrDiverged = errors.New("the node's state differs from that of most nodes")

	// ErrNodeRemoved means that an operator has removed the node from its
	// cluster. Retry on another node.
	ErrNodeRemoved = errors.New("the node was removed from its cluster")

	// ErrClosed means that the owner of the node or client has closed it. A
	// caller in the same process should give up. A remote client retries on
	// another node.
	ErrClosed = errors.New("closed")
)

// ErrUnknownOutcome means that the operation may have been done, or may still
// be done. Retry with the same operation ID, so that the operation is done only
// once. Without an operation ID, find out first whether it was done.
var ErrUnknownOutcome = errors.New("the outcome is unknown")

// These errors mean that the call was rejected, and that retrying it
// immediately does not help. After ErrRateLimited, ErrSlowDown, ErrLimit,
// ErrQuotaExceeded and ErrNoSpace, the same call can succeed later.
var (
	// ErrInvalid means that an argument is outside its documented range.
	// Correct the argument, or give up.
	ErrInvalid = errors.New("invalid argument")

	// ErrNoToken means that the token function of a client has failed or has
	// not returned in time. Only clients create it. Retry later.
	ErrNoToken = errors.New("the token function has failed")

	// ErrUnauthenticated means that the caller has no session, or that the
	// session has ended. Log in again.
	ErrUnauthenticated = errors.New("not logged in")

	// ErrLoginTooOld means that a change by an operator needs a more recent
	// login. Log in again, and retry the call.
	ErrLoginTooOld = errors.New("operators must have logged in within the last hour to make changes; log in again")

	// ErrBadCredentials means that the account does not exist, or that the
	// password is wrong. Ask the user for the name and the password again.
	ErrBadCredentials = errors.New("wrong name or password")

	// ErrRateLimited means that the caller does something too often. Retry
	// after the delay in the [RateError].
	ErrRateLimited = errors.New("rate limit exceeded")

	// ErrTLSRequired means that the call contains a password or a token, which
	// others could read on this connection. Connect with TLS.
	ErrTLSRequired = errors.New("passwords and tokens require a TLS connection")

	// ErrHostAccounts means that the application authenticates the callers, so
	// users can neither register nor use a password. Use the credentials of the
	// application.
	ErrHostAccounts = errors.New("accounts are managed by the application")

	// ErrAccountDisabled means that an operator has disabled the account. Ask
	// an operator.
	ErrAccountDisabled = errors.New("the account is disabled; ask an operator")

	// ErrRegistrationClosed means that the settings of the cluster allow no new
	// accounts of this kind. Ask an operator for an account.
	ErrRegistrationClosed = errors.New("the cluster accepts no new accounts of this kind; ask an operator")

	// ErrNameTaken means that another account or room has the name or one that
	// looks like it, that the application has reserved it, or that its account
	// was deleted recently. Choose another name.
	ErrNameTaken = errors.New("the name is taken")

	// ErrPasswordChanged means that a concurrent call has changed the password.
	// Start again with the new password.
	ErrPasswordChanged = errors.New("the password was changed in the meantime")

	// ErrNoSuchUser means that no user has the name.
	ErrNoSuchUser = errors.New("no such user")

	// ErrNoSuchRoom means that the room does not exist, or that the caller may
	// not see it.
	ErrNoSuchRoom = errors.New("no such room")

	// ErrNotMember means that the caller is not a member of the room. Join the
	// room first.
	ErrNotMember = errors.New("not a member of the room")

	// ErrNotAllowed means that the caller lacks the right for the call: the
	// role in the room is too low, the caller is a guest or no operator, or the
	// application rejects the call. The text names the rule.
	ErrNotAllowed = errors.New("not allowed")

	// ErrNotAccepted means that the other user blocks the caller, or accepts no
	// new contacts. Give up.
	ErrNotAccepted = errors.New("the user does not accept this")

	// ErrMuted means that the caller is muted, in the room or everywhere, and
	// so cannot do what other users would see. The metadata end_time, reason
	// and room_id describe the mute. Keep the user's text, and do not retry
	// before the end.
	ErrMuted = errors.New("you are muted")

	// ErrTooLate means that the message is older than the settings of the
	// cluster allow for an edit or a deletion. Send a new message.
	ErrTooLate = errors.New(
		"the message is too old for this change; send a new one, or ask a moderator or an operator to delete it")

	// ErrLegalHold means that the call would remove something that a legal hold
	// of a room preserves. Retry after an operator has ended the hold.
	ErrLegalHold = errors.New("not possible during a legal hold")

	// ErrRevisionChanged means that the message was edited after the caller
	// read it. Read the message again.
	ErrRevisionChanged = errors.New("the message was edited in the meantime")

	// ErrChangedElsewhere means that the state is not what the request expects.
	// Read it again, and ask the user anew.
	ErrChangedElsewhere = errors.New("this was changed in the meantime")

	// ErrStreamEnded means that a streamed message takes no more text, because
	// a member has stopped it, or because it was finished or interrupted. Stop
	// writing, or send a new message.
	ErrStreamEnded = errors.New("the streamed message has ended; stop writing, or send a new message")

	// ErrSlowDown means that the room has a slow mode, and that the caller has
	// just sent a message. Retry after the delay in the [DelayError].
	ErrSlowDown = errors.New("the room is in slow mode; wait before you send another message")

	// ErrDirectRoom means that the call does not apply to a direct room. Direct
	// rooms have no roles, names or rules, and users cannot delete them.
	ErrDirectRoom = errors.New("not possible in a direct room")

	// ErrNoSuchMessage means that the room has no message with the number.
	ErrNoSuchMessage = errors.New("no such message")

	// ErrNoSuchReport means that no report has the ID. Reports are deleted
	// after 30 days. List the reports again.
	ErrNoSuchReport = errors.New("no such report; list the reports again, because they expire after 30 days")

	// ErrLimit means that a documented limit is reached. The text names the
	// limit, and what to do.
	ErrLimit = errors.New("limit reached")

	// ErrQuotaExceeded means that the account would store more than its quota,
	// alone or together with the guests or new accounts from its address.
	// The answers of bots count for the user who has asked. Delete messages or
	// such answers, or ask an operator for a higher quota.
	ErrQuotaExceeded = errors.New(
		"the storage quota is used up; delete messages, or ask an operator for a higher quota")

	// ErrNoSpace means that the disks of the cluster are almost full. Reads and
	// deletions still work, but deletions may free too little. Add disk space.
	ErrNoSpace = errors.New("the disks of the cluster are almost full")

	// ErrOperationMismatch means that the operation ID was already used for
	// another operation. Create a new ID.
	ErrOperationMismatch = errors.New("the operation id was used for another operation")

	// ErrOperationTooOld means that the operation ID is older than the time for
	// which the cluster remembers operation IDs. This call has done nothing,
	// but an earlier call with the ID may have succeeded. Find that out before
	// a new attempt.
	ErrOperationTooOld = errors.New("the operation id is too old")

	// ErrOperationFromFuture means that the clock that created the operation ID
	// is more than five minutes ahead. Correct the clock and create a new ID.
	ErrOperationFromFuture = errors.New("the operation id is from the future")

	// ErrBadCursor means that the cursor is malformed. Start without a cursor.
	ErrBadCursor = errors.New("malformed cursor")

	// ErrOtherCluster means that a cursor, a data directory or a peer belongs
	// to another cluster. A node also rejects clients with this error if it
	// belongs to a second cluster with the same name (split brain).
	ErrOtherCluster = errors.New("belongs to another cluster")
)

// These errors concern files.
var (
	// ErrNoBucket means that the node has no bucket, in which it could store
	// files. The application must set one.
	ErrNoBucket = errors.New("files need a bucket")

	// ErrBucketUnavailable means that the bucket fails or does not respond.
	// Retry later.
	ErrBucketUnavailable = errors.New("the bucket is unavailable")

	// ErrNoSuchFile means that the file does not exist, or that the caller may
	// not read or use it. Upload the file again, or give up.
	ErrNoSuchFile = errors.New("no such file; it may be deleted, expired, or belong to another user")

	// ErrFileTooLarge means that a file is larger than the settings of the
	// cluster allow. Send a smaller file.
	ErrFileTooLarge = errors.New("the file is too large; upload a smaller one, or ask an operator for a higher limit")

	// ErrFileCorrupt means that the bucket has lost or changed the content of a
	// file. Discard what has arrived, and tell an operator.
	ErrFileCorrupt = errors.New("the bucket has lost or changed the content of the file; tell an operator")

	// ErrTransferStalled means that the client has sent or read a file too
	// slowly. Retry with a better connection.
	ErrTransferStalled = errors.New("the client has transferred less than 64 KiB in 30 seconds; try again")
)

// ErrQuarantined means that applying the command has caused a panic, so all
// nodes have skipped the command. This is a bug of this library: report it with
// the log. Give up, because the same call is likely to fail again.
var ErrQuarantined = errors.New("the command caused a panic and was skipped")

// These errors come from starting a node and from the functions for operators.
// The operator must change the setup of the process or of the cluster.
var (
	// ErrDataDirInUse means that another process or another node of this
	// process has the data directory open, or that another node runs with a
	// copy of the directory.
	ErrDataDirInUse = errors.New("the data directory is in use")

	// ErrOtherNode means that the data directory belongs to a node with another
	// ID.
	ErrOtherNode = errors.New("the data directory belongs to another node")

	// ErrUpgradeNeeded means that some nodes of the cluster run a version that
	// does not support the call, or are down at the first use of a new feature.
	// Run these nodes with the new version. A node that starts fails with this
	// error if a newer version has written its log or its state. Nothing was
	// changed; run that version.
	ErrUpgradeNeeded = errors.New("a newer version is needed")

	// ErrQuorumAlive means that another server responds, so this node must not
	// be recovered alone. Start the voters, or stop all servers if most of the
	// voters are lost for good.
	ErrQuorumAlive = errors.New("another server responds")

	// ErrServersNotNamed means that the caller of Recover has not named all
	// other servers. Make sure that none of these servers runs, and name them.
	ErrServersNotNamed = errors.New("not all other servers are named")

	// ErrBucketInUse means that another cluster renews the lease of a bucket.
	// Stop that cluster first.
	ErrBucketInUse = errors.New("the bucket is in use")

	// ErrTimeNotInBackup means that the continuous backup cannot restore a
	// time. Choose one of the times that the error names.
	ErrTimeNotInBackup = errors.New("the backup does not cover that time")

	// ErrBackupKey means that the key of a backup is missing or wrong. Keep the
	// backup, and use the key whose fingerprint the error names.
	ErrBackupKey = errors.New("missing or wrong backup key")

	// ErrCorrupt means that data on disk is corrupt. The error names the file.
	ErrCorrupt = errors.New("corrupt data")

	// ErrNodeIDTaken means that another node has the node ID or the address.
	// That node is running, or has not been unreachable for long enough to be
	// replaced. Choose another ID or address, or remove the old server first.
	ErrNodeIDTaken = errors.New("the node id or address is taken")

	// ErrNoSuchServer means that no server of the cluster has the node ID.
	ErrNoSuchServer = errors.New("no such server")

	// ErrQuorumAtRisk means that a removal was rejected, because most of the
	// remaining voters would not respond or would lack disk space, or because
	// no voter would remain. Repair or remove the failed servers first, or
	// start another node.
	ErrQuorumAtRisk = errors.New("the cluster would lose its quorum")

	// ErrPeerRejected means that the other node does not accept this node. The
	// two have different secrets or belong to different clusters, or the node
	// at the address is not the expected node.
	ErrPeerRejected = errors.New("rejected by the peer")
)

// HookError is an [ErrNotAllowed] from a hook of the application. The
// application has written its text for users, so clients do not translate it.
type HookError struct{ Err error }

func (e *HookError) Error() string {
	if errors.Is(e.Err, ErrNotAllowed) {
		return e.Err.Error()
	}
	return fmt.Sprintf("%v: %v", ErrNotAllowed, e.Err)
}

func (e *HookError) Unwrap() []error { return []error{ErrNotAllowed, e.Err} }

// DelayError wraps an error after which a retry can succeed, but only after
// Delay has passed.
type DelayError struct {
	Err   error
	Delay time.Duration
}

func (e *DelayError) Error() string { return fmt.Sprintf("%v: %v left", e.Err, e.Delay) }
func (e *DelayError) Unwrap() error { return e.Err }

// RestrictionError wraps the error that a mute or a ban of the caller has
// caused. Its text omits the reason, which must stay out of logs.
type RestrictionError struct {
	Err     error
	RoomID  string    // empty if the restriction applies everywhere
	EndTime time.Time // zero if the restriction has no end
	Reason  string
}

// NewRestrictionError takes the end in milliseconds since 1970, or 0 for none.
func NewRestrictionError(err error, roomID string, endTimeMS int64, reason string) *RestrictionError {
	e := &RestrictionError{Err: err, RoomID: roomID, Reason: reason}
	if endTimeMS != 0 {
		e.EndTime = time.UnixMilli(endTimeMS)
	}
	return e
}

func (e *RestrictionError) Error() string {
	if e.EndTime.IsZero() {
		return fmt.Sprintf("%v; the restriction lasts until a moderator or an operator lifts it", e.Err)
	}
	return fmt.Sprintf("%v; the restriction ends at %s", e.Err, e.EndTime.UTC().Format(time.RFC3339))
}

func (e *RestrictionError) Unwrap() error { return e.Err }

// ClusterError is an [ErrOtherCluster] for a call that expects another cluster
// than that of the node.
type ClusterError struct {
	// ID is the ID of the node's cluster.
	ID string
}

func (e *ClusterError) Error() string {
	return fmt.Sprintf("%v: the call expects a cluster other than %q, which a restore may have started; "+
		"read the messages again, because their numbers may have changed", ErrOtherCluster, e.ID)
}

func (e *ClusterError) Unwrap() error { return ErrOtherCluster }

// RateError is an [ErrRateLimited] that tells which rate limit the caller has
// exceeded. It wraps a [DelayError] with the same delay.
type RateError struct {
	// Limit names what the caller does too often, such as "failed_logins".
	Limit string

	// Scope names what the rate limit is counted for: "address", "account", or
	// "room" for a bot.
	Scope string

	// Delay is the time after which a retry can succeed.
	Delay time.Duration
}

func (e *RateError) Error() string {
	return fmt.Sprintf("%v: too many %s for this %s; retry in %v",
		ErrRateLimited, strings.ReplaceAll(e.Limit, "_", " "), e.Scope, max(e.Delay.Round(time.Second), time.Second))
}

func (e *RateError) Unwrap() error { return &DelayError{ErrRateLimited, e.Delay} }
