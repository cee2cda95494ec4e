// Package chaterr defines the errors that callers can handle. The packages chat
// and client export the values that their callers need, under the same names.
// So errors.Is works for an error of this process and for one that a node has
// returned over gRPC.
//
// There are three groups: the operation was not done, its outcome is unknown,
// or it was refused.
package chaterr

import (
	"errors"
	"fmt"
	"strings"
	"time"
)

// Not done. Repeat the call, preferably on another node.
var (
	// ErrNoLeader: the node knows no leader, so it cannot commit anything.
	// Retry, on another node first.
	ErrNoLeader = errors.New("no leader is known")
	// ErrDraining: the node is shutting down. Retry on another node.
	ErrDraining = errors.New("the node is draining")
	// ErrOverloaded: a queue is full, or too many calls are running. Retry
	// after a pause.
	ErrOverloaded = errors.New("overloaded")
	// ErrFault: the node has failed and serves no calls until it is restarted
	// or, if the error is also ErrDiverged, until it has replaced its state.
	// Retry on another node.
	ErrFault = errors.New("the node has failed")
	// ErrDiverged: the node's state differs from that of most nodes. It serves
	// no calls until it has replaced its state by theirs. Retry on another
	// node.
	ErrDiverged = errors.New("the node's state differs from that of most nodes")
	// ErrNodeRemoved: an operator has removed the node from its cluster. Retry
	// on another node.
	ErrNodeRemoved = errors.New("the node was removed from its cluster")
	// ErrClosed: the node or client was closed by its owner. Give up.
	ErrClosed = errors.New("closed")
)

// ErrUnknownOutcome: the operation may have been done, or may still be done.
// Retry with the same operation ID, so that it is done only once. Without an
// operation ID, find out first whether it was done.
var ErrUnknownOutcome = errors.New("the outcome is unknown")

// Refused. Other nodes refuse the call, too. After ErrRateLimited, ErrSlowDown
// and ErrNoSpace, it can succeed later.
var (
	// ErrInvalid: an argument is outside its documented range. Correct it, or
	// give up.
	ErrInvalid = errors.New("invalid argument")
	// ErrUnauthenticated: there is no session, or it has ended. Log in again.
	ErrUnauthenticated = errors.New("not logged in")
	// ErrBadCredentials: the account does not exist, or the password is wrong.
	// Ask the user for both again.
	ErrBadCredentials = errors.New("wrong name or password")
	// ErrRateLimited: the caller does something too often. Retry after the
	// delay of RateError.
	ErrRateLimited = errors.New("rate limit exceeded")
	// ErrTLSRequired: the call contains a password, and others could read it on
	// the way. Use TLS.
	ErrTLSRequired = errors.New("passwords need a connection with TLS")
	// ErrHostAccounts: the host program authenticates the callers, so users
	// cannot register or log in with a password.
	ErrHostAccounts = errors.New("accounts are managed by the host program")
	// ErrAccountDisabled: an operator has disabled the account. Ask an
	// operator.
	ErrAccountDisabled = errors.New("the account is disabled; ask an operator")
	// ErrRegistrationClosed: the settings of the cluster allow no new accounts
	// of this kind. Ask an operator for an account.
	ErrRegistrationClosed = errors.New("the cluster accepts no new accounts of this kind; ask an operator")
	// ErrNameTaken: another account or room has the name. Choose another name.
	ErrNameTaken = errors.New("the name is taken")
	// ErrPasswordChanged: a concurrent call changed the password. Start again.
	ErrPasswordChanged = errors.New("the password was changed meanwhile")
	// ErrNoSuchUser: no user has the name.
	ErrNoSuchUser = errors.New("no such user")
	// ErrNoSuchRoom: the room does not exist, or the caller may not see it.
	ErrNoSuchRoom = errors.New("no such room")
	// ErrNotMember: the caller is not a member of the room. Join it first.
	ErrNotMember = errors.New("not a member of the room")
	// ErrNotAllowed: the caller's role in the room does not allow this, or the
	// host program refuses it. A moderator can change the role.
	ErrNotAllowed = errors.New("not allowed")
	// ErrNotAccepted: the other user blocks the caller, or accepts no new
	// contacts. Give up.
	ErrNotAccepted = errors.New("the user does not accept this")
	// ErrTooLate: the message is older than the settings of the cluster allow
	// for an edit or a deletion. Send a new message.
	ErrTooLate = errors.New("the message is too old for this change; send a new one, or ask a moderator or an operator to delete it")
	// ErrRevisionChanged: the message was edited since the caller has read it.
	// Read it again.
	ErrRevisionChanged = errors.New("the message was edited in the meantime")
	// ErrSlowDown: the room has a slow mode, and the caller has just sent a
	// message. Retry after the delay of DelayError.
	ErrSlowDown = errors.New("the room has a slow mode; wait before you send another message")
	// ErrDirectRoom: direct rooms have no roles, names or rules, and users
	// cannot leave or delete them.
	ErrDirectRoom = errors.New("not possible in a direct room")
	// ErrNoSuchMessage: the room has no message with the number.
	ErrNoSuchMessage = errors.New("no such message")
	// ErrNoSuchReport: no report has the ID. Reports are deleted after 30 days.
	// List them again.
	ErrNoSuchReport = errors.New("no such report; list the reports again, because they expire after 30 days")
	// ErrLimit: a documented limit is reached. Leave a room, close a stream, or
	// wait.
	ErrLimit = errors.New("limit reached")
	// ErrNoSpace: the disks of the cluster are almost full. Add disk space.
	// Reads and deletions still work, but may free too little.
	ErrNoSpace = errors.New("the disks of the cluster are almost full")
	// ErrOperationMismatch: the operation ID was used for another operation.
	// Create a new ID.
	ErrOperationMismatch = errors.New("the operation id was used for another operation")
	// ErrOperationTooOld: the operation ID is older than the time for which the
	// cluster stores operation IDs. This call has done nothing, but an earlier
	// call with the ID may have. Find out before a new attempt.
	ErrOperationTooOld = errors.New("the operation id is too old")
	// ErrOperationFromFuture: the clock that created the operation ID is more
	// than five minutes ahead. Correct the clock and create a new ID.
	ErrOperationFromFuture = errors.New("the operation id is from the future")
	// ErrBadCursor: the cursor is malformed. Start without a cursor.
	ErrBadCursor = errors.New("malformed cursor")
	// ErrOtherCluster: a cursor, a data directory or a peer belongs to another
	// cluster.
	ErrOtherCluster = errors.New("belongs to another cluster")
)

// ErrQuarantined: applying the command caused a panic, so all nodes have
// skipped it. This is a bug of this library: report it with the log. Give up,
// because the same call is likely to fail again.
var ErrQuarantined = errors.New("the command caused a panic and was skipped")

// Errors of New, Start and the operator's functions. Change the setup of the
// process.
var (
	// ErrDataDirInUse: the data directory is open in another process or in
	// another node of this process, or another node runs with a copy of it.
	ErrDataDirInUse = errors.New("the data directory is in use")
	// ErrOtherNode: the data directory belongs to a node with another ID.
	ErrOtherNode = errors.New("the data directory belongs to another node")
	// ErrUpgradeNeeded: a newer version has written the log or the state. Run
	// that version; nothing was changed. A call fails with this error if some
	// nodes of the cluster run a version that does not support it. Upgrade
	// them.
	ErrUpgradeNeeded = errors.New("a newer version is needed")
	// ErrQuorumAlive: another server answers, so this node must not be
	// recovered alone. Start the voters, or stop all servers if most of the
	// voters are lost for good.
	ErrQuorumAlive = errors.New("another server answers")
	// ErrServersNotNamed: the caller of Recover has not named all other
	// servers. Make sure that none of them runs, and name them.
	ErrServersNotNamed = errors.New("not all other servers are named")
	// ErrCorrupt: data on disk is damaged. The error names the file.
	ErrCorrupt = errors.New("damaged data")
	// ErrNodeIDTaken: another node has the node ID or the address. It is
	// running, or has not been silent for long enough to be replaced. Choose
	// another ID or address, or remove the old server first.
	ErrNodeIDTaken = errors.New("the node id or address is taken")
	// ErrNoSuchServer: no server of the cluster has the node ID.
	ErrNoSuchServer = errors.New("no such server")
	// ErrQuorumAtRisk: without the server, most of the remaining voters would
	// not answer. Start or remove those first.
	ErrQuorumAtRisk = errors.New("the cluster would lose its majority")
	// ErrPeerRefused: the other node does not accept this one. They have
	// different secrets or belong to different clusters, or the node at the
	// address is not the expected one.
	ErrPeerRefused = errors.New("refused by the peer")
)

// DelayError wraps an error after which a retry can succeed, but not before the
// delay.
type DelayError struct {
	Err   error
	Delay time.Duration
}

func (e *DelayError) Error() string { return fmt.Sprintf("%v: %v left", e.Err, e.Delay) }
func (e *DelayError) Unwrap() error { return e.Err }

// RateError is an ErrRateLimited that names the rate. It includes a DelayError.
type RateError struct {
	Limit string // what the caller does too often, such as failed_logins
	Scope string // what has the rate, such as address or account
	Delay time.Duration
}

func (e *RateError) Error() string {
	return fmt.Sprintf("%v: too many %s for this %s; retry in %v", ErrRateLimited, strings.ReplaceAll(e.Limit, "_", " "), e.Scope, max(e.Delay.Round(time.Second), time.Second))
}
func (e *RateError) Unwrap() error { return &DelayError{ErrRateLimited, e.Delay} }
