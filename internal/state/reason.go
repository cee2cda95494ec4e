package state

import (
	"fmt"
	"time"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/state/fsmpb"
)

// reasonErrors maps the reason in a result to the error that callers receive.
var reasonErrors = map[fsmpb.Reason]error{
	fsmpb.Reason_REASON_INVALID:               chaterr.ErrInvalid,
	fsmpb.Reason_REASON_OPERATION_MISMATCH:    chaterr.ErrOperationMismatch,
	fsmpb.Reason_REASON_OPERATION_TOO_OLD:     chaterr.ErrOperationTooOld,
	fsmpb.Reason_REASON_OPERATION_FROM_FUTURE: chaterr.ErrOperationFromFuture,
	fsmpb.Reason_REASON_UNAUTHENTICATED:       chaterr.ErrUnauthenticated,
	fsmpb.Reason_REASON_NAME_TAKEN:            chaterr.ErrNameTaken,
	fsmpb.Reason_REASON_NO_SUCH_USER:          chaterr.ErrNoSuchUser,
	fsmpb.Reason_REASON_PASSWORD_CHANGED:      chaterr.ErrPasswordChanged,
	fsmpb.Reason_REASON_NO_SUCH_ROOM:          chaterr.ErrNoSuchRoom,
	fsmpb.Reason_REASON_NOT_MEMBER:            chaterr.ErrNotMember,
	fsmpb.Reason_REASON_DIRECT_ROOM:           chaterr.ErrDirectRoom,
	fsmpb.Reason_REASON_LIMIT:                 chaterr.ErrLimit,
	fsmpb.Reason_REASON_NO_SUCH_MESSAGE:       chaterr.ErrNoSuchMessage,
	fsmpb.Reason_REASON_CLUSTER_FORMED:        chaterr.ErrOtherCluster,
	fsmpb.Reason_REASON_QUARANTINED:           chaterr.ErrQuarantined,
	fsmpb.Reason_REASON_NOT_ALLOWED:           chaterr.ErrNotAllowed,
	fsmpb.Reason_REASON_TOO_LATE:              chaterr.ErrTooLate,
	fsmpb.Reason_REASON_REVISION_CHANGED:      chaterr.ErrRevisionChanged,
	fsmpb.Reason_REASON_SLOW_DOWN:             chaterr.ErrSlowDown,
	fsmpb.Reason_REASON_NOT_ACCEPTED:          chaterr.ErrNotAccepted,
	fsmpb.Reason_REASON_ACCOUNT_DISABLED:      chaterr.ErrAccountDisabled,
	fsmpb.Reason_REASON_REGISTRATION_CLOSED:   chaterr.ErrRegistrationClosed,
	fsmpb.Reason_REASON_NO_SUCH_REPORT:        chaterr.ErrNoSuchReport,
	fsmpb.Reason_REASON_QUOTA_EXCEEDED:        chaterr.ErrQuotaExceeded,
	fsmpb.Reason_REASON_NO_SUCH_FILE:          chaterr.ErrNoSuchFile,
	fsmpb.Reason_REASON_FILE_TOO_LARGE:        chaterr.ErrFileTooLarge,
	fsmpb.Reason_REASON_STREAM_ENDED:          chaterr.ErrStreamEnded,
	fsmpb.Reason_REASON_LEGAL_HOLD:            chaterr.ErrLegalHold,
	fsmpb.Reason_REASON_CHANGED_ELSEWHERE:     chaterr.ErrChangedElsewhere,
	fsmpb.Reason_REASON_MUTED:                 chaterr.ErrMuted,

	fsmpb.Reason_REASON_FILE_IN_USE: fmt.Errorf(
		"%w: another message or an avatar already has the file; upload it again", chaterr.ErrInvalid),
	fsmpb.Reason_REASON_BAD_AVATAR: fmt.Errorf(
		"%w: an avatar or a thumbnail must be a PNG, JPEG, GIF or WebP image of at most %d MiB and %d by %[3]d "+
			"pixels; scale it down or convert it, and upload it again",
		chaterr.ErrInvalid, MaxAvatarBytes>>20, MaxAvatarSide),
	fsmpb.Reason_REASON_FILE_QUOTA_EXCEEDED: fmt.Errorf(
		"no space for another file: %w", chaterr.ErrQuotaExceeded),
	fsmpb.Reason_REASON_DAILY_UPLOADS_EXCEEDED: fmt.Errorf(
		"%w: too much was uploaded today by this account, or by the guests or new accounts from its address; "+
			"try again after midnight (UTC)", chaterr.ErrLimit),
	fsmpb.Reason_REASON_TOO_MANY_UNUSED_FILES: fmt.Errorf(
		"%w: the account has %d unused uploads; send them, or wait a day until they expire",
		chaterr.ErrLimit, MaxUnusedFiles),
	fsmpb.Reason_REASON_STREAM_OPEN: fmt.Errorf(
		"%w: the message is still being streamed; finish or stop it before an edit", chaterr.ErrInvalid),
	fsmpb.Reason_REASON_WRONG_OFFSET: fmt.Errorf(
		"%w: the offset is after the end of the message, or the message contains different text there; "+
			"read the message, and append at the size of its text in bytes", chaterr.ErrInvalid),
	fsmpb.Reason_REASON_TEXT_TOO_LONG: fmt.Errorf(
		"%w: the message would exceed %d bytes; finish it, and continue in a new message",
		chaterr.ErrInvalid, MaxText),
	fsmpb.Reason_REASON_TOO_MANY_STREAMS: fmt.Errorf(
		"%w: the sender has %d open messages here; finish one of them first", chaterr.ErrLimit, MaxOpenStreams),
	fsmpb.Reason_REASON_BACKUP_DELETION_UNCONFIRMED: fmt.Errorf(
		"%w: a shorter backup window permanently deletes the backup of all times before it, and 0 deletes the "+
			"whole backup; nothing was changed; set confirm_backup_deletion if you want that", chaterr.ErrInvalid),
	fsmpb.Reason_REASON_BACKUP_WINDOW_NOT_ALLOWED: fmt.Errorf(
		"%w: an account cannot change the backup window; use Node.Admin or the credentials of the nodes",
		chaterr.ErrNotAllowed),
}

// Err returns the error for a result. It returns nil if the command was carried
// out.
func Err(r *Result) error {
	if r.GetReason() == fsmpb.Reason_REASON_UNSPECIFIED {
		return nil
	}

	err, ok := reasonErrors[r.Reason]
	if !ok {
		err = fmt.Errorf("rejected by a newer node for reason %d: %w", r.Reason, chaterr.ErrInvalid)
	}
	if r.Detail != "" {
		err = fmt.Errorf("%w: %s", err, r.Detail)
	}
	if r.RetryDelayMs > 0 {
		err = &chaterr.DelayError{Err: err, Delay: time.Duration(r.RetryDelayMs) * time.Millisecond}
	}
	if r.Restriction != nil {
		err = newRestrictionError(err, r.Restriction)
	}
	return err
}

func newRestrictionError(err error, n *fsmpb.RestrictionNotice) error {
	roomID := ""
	if n.Room != Everywhere {
		roomID = fmt.Sprint("r", n.Room)
	}
	return chaterr.NewRestrictionError(err, roomID, n.EndTimeMs, n.Reason)
}

// newRejection returns the result of a command that was rejected and changes
// nothing. It is for the reasons that stand for one rule, or are vague on
// purpose.
//
// Many rules share the reasons of invalid, notAllowed and limitReached, so
// these functions need a detail of the form "rule; next step". The caller of
// the command reads it, so it must not reveal what that caller may not know.
func newRejection(r fsmpb.Reason) *Result { return &Result{Reason: r} }

// invalid rejects a command because of its arguments.
func invalid(format string, args ...any) *Result {
	return &Result{Reason: fsmpb.Reason_REASON_INVALID, Detail: fmt.Sprintf(format, args...)}
}

// notAllowed rejects a command for which the actor lacks the right.
func notAllowed(format string, args ...any) *Result {
	return &Result{Reason: fsmpb.Reason_REASON_NOT_ALLOWED, Detail: fmt.Sprintf(format, args...)}
}

// limitReached rejects a command that would exceed a limit.
func limitReached(format string, args ...any) *Result {
	return &Result{Reason: fsmpb.Reason_REASON_LIMIT, Detail: fmt.Sprintf(format, args...)}
}

// malformed rejects a command that no correct node proposes.
func malformed(fault string) *Result { return invalid("%s; report this as a bug in chat", fault) }

// outdated rejects a command that a node has derived from an earlier state.
func outdated(fault string) *Result { return invalid("%s; read the state again", fault) }

func tooLong(field string, maxBytes int) *Result {
	return invalid("%s is longer than %d bytes; shorten it", field, maxBytes)
}

func invalidSize(field string, maxBytes int) *Result {
	return invalid("%s is empty or too long; use 1 to %d bytes", field, maxBytes)
}

func tooMany(field string, limit int) *Result {
	return invalid("%s has more than %d entries; send fewer", field, limit)
}

func invalidCount(field string, limit int) *Result {
	return invalid("%s is empty or has too many entries; send 1 to %d", field, limit)
}

func tooManyLargeRooms(user string) *Result {
	return limitReached("%q has %d rooms with more than %d members; remove the user from one of them",
		user, MaxActiveRooms, MaxArchiveMembers)
}

// needsRole rejects an action for which a rule of the room demands a higher
// role. All members can read the rules.
func needsRole(demanded Role, action string) *Result {
	nextStep := "ask a moderator"
	if demanded > RoleModerator {
		nextStep = "the owner or the application must change its rules first"
	}
	return notAllowed("%s can %s in this room; %s", holdersOf(demanded), action, nextStep)
}

func cannotMentionEveryone(a *access) *Result {
	return notAllowed("%s can mention everyone in this room; omit mentions_everyone", holdersOf(a.roleToMentionEveryone()))
}

// holdersOf names the users whom a rule allows, as the subject of a sentence.
func holdersOf(rule Role) string {
	switch {
	case rule <= RoleMember:
		return "only members, not readers,"
	case rule == RoleModerator:
		return "only moderators"
	case rule == RoleOwner:
		return "only the owner"
	default:
		return "nobody"
	}
}
