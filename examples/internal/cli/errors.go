package cli

import (
	"context"
	"errors"
	"strings"

	"example.com/chat/examples/internal/config"
	"example.com/chat/rpc/client"
)

// usagef returns the error for a mistake in the flags, or in the arguments of a
// command.
func usagef(format string, args ...any) error { return config.UsageErrorf(format, args...) }

// explanations translates errors for the user. text says what has happened, and
// next says what the user can do. If text is empty, the user sees the text of
// the error itself, because it contains details.
var explanations = []struct {
	err        error
	text, next string
}{
	{errNotConnected, "", "check that the nodes of --servers are running"},
	{
		client.ErrUnknownOutcome, "the cluster has not confirmed this in time, but may still do it",
		"check the result with /messages before you try again",
	},
	{
		client.ErrNoLeader, "no node can do this now: the cluster has no leader, or a restore has replaced it",
		"/status shows its nodes",
	},
	{context.DeadlineExceeded, "the cluster did not respond in time", "/status shows its nodes"},
	{context.Canceled, "interrupted", ""},
	{client.ErrOverloaded, "the cluster is busy", "try again later"},
	{client.ErrUnauthenticated, "you are not logged in", "log in first: /login NAME"},
	{client.ErrBadCredentials, "wrong name or password", "/register NAME creates an account"},
	{client.ErrAccountDisabled, "the account is disabled", "ask an operator to enable it"},
	{
		client.ErrRegistrationClosed, "the cluster accepts no new accounts of this kind",
		"ask an operator for an account",
	},
	{client.ErrNameTaken, "the name is taken, or looks like one that is", "choose another name"},
	{client.ErrNoSuchUser, "there is no such user", "check the name with /list NAME; the names of rooms begin with #"},
	{
		client.ErrNoSuchRoom, "there is no such room or conversation",
		"/rooms shows your rooms, and /rooms NAME finds a public one",
	},
	{client.ErrNotMember, "you are not a member of this room", "join the room first: /join ROOM"},
	{
		client.ErrNotAllowed, "your role or a ban does not allow this",
		"ask a moderator of the room; /help guest shows the limits of guests",
	},
	{client.ErrNotAccepted, "the user does not accept messages or invitations from you", ""},
	{client.ErrDirectRoom, "this is not possible in a direct room", "/create ROOM creates a room"},
	{client.ErrNoSuchMessage, "there is no such message", "/messages shows the messages and their IDs"},
	{
		client.ErrTooLate, "the message is too old for this change",
		"send a new one, or ask a moderator or an operator to delete it",
	},
	{client.ErrRevisionChanged, "the message has just been edited", "read it before you try again"},
	{client.ErrUpgradeNeeded, "some nodes of the cluster are too old for this, or down", "run all nodes with the new version"},
	{
		client.ErrQuotaExceeded, "your storage quota is used up",
		"delete messages, or ask an operator for a higher quota",
	},
	{client.ErrNoBucket, "", ""},
	{client.ErrBucketUnavailable, "the storage for files is unavailable", "messages still work; try again later"},
	{client.ErrNoSuchFile, "there is no such file, or you may not read it", "its message may have been deleted"},
	{client.ErrFileTooLarge, "", ""},
	{client.ErrNoSpace, "", "ask an operator to free disk space"},
	{client.ErrSlowDown, "", ""},
	{client.ErrRateLimited, "", ""},
	{
		client.ErrTLSRequired, "nodes on other machines get passwords and tokens only with TLS",
		"start the nodes with a certificate, and the client with --tls-ca",
	},
	{client.ErrInvalid, "", ""},
	{client.ErrLimit, "", ""},
}

// explain returns a sentence about an error, and the next step of the user,
// which may be empty.
func explain(err error) (text, next string) {
	if r, ok := client.RestrictionOf(err); ok {
		return "you are " + describeRestriction(r, "this room"), ""
	}

	for _, e := range explanations {
		if !errors.Is(err, e.err) {
			continue
		}

		text, details, ok := strings.Cut(err.Error(), e.err.Error()+": ")
		switch {
		case ok && errors.Is(e.err, client.ErrNotAllowed):
			// The application or the node has given a reason, which is more
			// exact than the general sentence.
			return "not allowed: " + details, ""
		case e.text != "":
			return e.text, e.next
		case !ok:
			return e.err.Error(), e.next
		case errors.Is(e.err, client.ErrInvalid):
			return details, e.next
		default:
			return text + e.err.Error() + " (" + details + ")", e.next
		}
	}
	return err.Error(), ""
}

// printError prints an error with the next step.
func (p printer) printError(err error) {
	text, next := explain(err)
	object := map[string]any{"reason": errorReason(err), "message": p.commandText(text)}
	if r, ok := client.RestrictionOf(err); ok {
		object["message"] = text
		object["restriction"] = restrictionObject(r)
		p.print(map[string]any{"error": object}, "%s%s", trustedText(p.program), text) // the reason is a user's text
		return
	}
	if next != "" {
		object["next"] = p.commandText(next)
		next = "; " + next
	}
	p.print(map[string]any{"error": object}, "%s%s", trustedText(p.program), trustedText(sanitize(text+next)))
}

// errorReason returns the reason code of an error for JSON output.
func errorReason(err error) string {
	if errors.As(err, new(config.UsageError)) || errors.Is(err, ErrNotConfirmed) {
		return "USAGE"
	}
	if errors.Is(err, errNotConnected) {
		err = client.ErrNoLeader
	}
	return client.Reason(err)
}
