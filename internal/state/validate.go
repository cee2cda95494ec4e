package state

import (
	"cmp"
	"crypto/sha256"
	"unicode/utf8"

	"example.com/chat/internal/state/fsmpb"
)

// This file checks the fields of commands against their limits. Each function
// whose name begins with "check" returns a rejection, or nil.

// checkContent checks a message with a type, which may be empty.
func checkContent(c content, messageType string) *Result {
	send, _ := c.(*SendMessage)
	text := c.GetText()
	isEmpty := text == "" && len(c.GetAttachments()) == 0 && c.GetData() == ""
	switch {
	case isEmpty && !send.GetStream():
		return invalid("the message is empty; add a text, an attachment or data")
	case len(text) > MaxText:
		return tooLong("text", MaxText)
	case !utf8.ValidString(text):
		return invalid("text is not UTF-8; convert it")
	case len(c.GetMentions()) > MaxMentions:
		return tooMany("mentions", MaxMentions)
	case len(c.GetAttachments()) > MaxAttachments:
		return tooMany("attachments", MaxAttachments)
	case len(c.GetData()) > MaxData:
		return tooLong("data", MaxData)
	case len(messageType) > MaxMessageType:
		return tooLong("type", MaxMessageType)
	case messageType != "" && text == "":
		return invalid("a message with a type needs a text; add one for the clients that do not know the type")
	}

	for _, a := range c.GetAttachments() {
		if r := checkAttachment(a); r != nil {
			return r
		}
	}
	return checkChoices(send.GetChoices())
}

// ValidateAttachment returns an error that names the field of an attachment
// which is outside its limits, or nil.
func ValidateAttachment(a *Attachment) error { return Err(checkAttachment(a)) }

func checkAttachment(a *Attachment) *Result {
	switch {
	case a.Uri == "" || len(a.Uri) > MaxURI:
		return invalidSize("attachments.uri", MaxURI)
	case len(a.Name) > MaxDisplayName:
		return tooLong("attachments.name", MaxDisplayName)
	case len(a.MediaType) > MaxDisplayName:
		return tooLong("attachments.media_type", MaxDisplayName)
	case len(a.Sha256) != 0 && len(a.Sha256) != sha256.Size:
		return invalid("attachments.sha256 is not a SHA-256 hash; send its %d bytes, or omit it", sha256.Size)
	case len(a.Data) > MaxAttachmentData:
		return tooLong("attachments.data", MaxAttachmentData)
	case len(a.ThumbnailUri) > MaxURI:
		return tooLong("attachments.thumbnail_uri", MaxURI)
	}
	return nil
}

func checkChoices(labels []string) *Result {
	if len(labels) > MaxChoices {
		return tooMany("choices", MaxChoices)
	}
	for _, label := range labels {
		if label == "" || len(label) > MaxChoice {
			return invalidSize("a choice", MaxChoice)
		}
	}
	return nil
}

func checkProfile(displayName, avatarURI string) *Result {
	switch {
	case len(displayName) > MaxDisplayName:
		return tooLong("display_name", MaxDisplayName)
	case len(avatarURI) > MaxTopic:
		return tooLong("avatar_uri", MaxTopic)
	}
	return nil
}

func checkRoomName(name string) *Result {
	if !validName(name) {
		return invalidSize("name", MaxName)
	}
	return nil
}

func checkDetails(d *fsmpb.RoomDetails) *Result {
	switch {
	case len(d.Topic) > MaxTopic:
		return tooLong("topic", MaxTopic)
	case len(d.Data) > MaxData:
		return tooLong("data", MaxData)
	}
	return checkProfile(d.DisplayName, d.AvatarUri)
}

// ValidateRules returns an error that names the rule of a room which is outside
// its range, or nil.
func ValidateRules(r *Rules) error { return Err(checkRules(r)) }

func checkRules(r *Rules) *Result {
	if ms := r.GetSlowModeMs(); ms < 0 || ms > MaxSlowMode.Milliseconds() {
		return invalid("rules.slow_mode is out of range; use 0 to %v hours", MaxSlowMode.Hours())
	}

	return cmp.Or(
		checkPeriod("rules.retention", r.GetRetentionMs()),
		checkRuleRole("rules.send", r.GetSend()),
		checkRuleRole("rules.invite", r.GetInvite()),
		checkRuleRole("rules.update", r.GetUpdate()),
		checkRuleRole("rules.react", r.GetReact()),
		checkRuleRole("rules.mention_everyone", r.GetMentionEveryone()),
		checkRuleRole("rules.pin", r.GetPin()),
		checkRuleRole("rules.thread_reply", r.GetThreadReply()),
		checkRuleRole("rules.set_slow_mode", r.GetSetSlowMode()),
	)
}

func checkRuleRole(field string, role Role) *Result {
	if role != 0 && (role < RoleReader || role > fsmpb.Role_ROLE_NOBODY) {
		return invalid("%s is not a valid role for a member; use READER, MEMBER, MODERATOR, OWNER or NOBODY", field)
	}
	return nil
}

// checkPeriod checks a retention, a lifetime, or a window for edits or
// deletions.
func checkPeriod(field string, ms int64) *Result {
	if ms != 0 && ms < MinRetention.Milliseconds() {
		return invalid("%s is too short; use 0, or at least %v seconds", field, MinRetention.Seconds())
	}
	return nil
}

// ValidateRestrict returns an error that names the field of a command which is
// outside its limits, or nil.
func ValidateRestrict(c *Restrict) error { return Err(checkRestrict(c)) }

func checkRestrict(c *Restrict) *Result {
	isInRange := c.DurationMs >= MinRestriction.Milliseconds() && c.DurationMs <= MaxRestriction.Milliseconds()
	switch {
	case c.Kind != Mute && c.Kind != Ban:
		return invalid("kind is missing or unknown; use MUTE or BAN")
	case c.Lift && (c.DurationMs != 0 || c.Reason != ""):
		return invalid("lift is set together with duration or reason; omit one of them")
	case c.DurationMs != 0 && !isInRange:
		return invalid("duration is out of range; use a second to %v days, or 0 for no end", MaxRestriction.Hours()/24)
	case len(c.Reason) > MaxRestrictionReason:
		return tooLong("reason", MaxRestrictionReason)
	}
	return nil
}

func validName(s string) bool         { return validText(s, MaxName) }
func validAccountName(s string) bool  { return validText(s, MaxAccountName) }
func validServerID(s string) bool     { return validText(s, MaxServerID) }
func validOperator(s string) bool     { return s == "" || validText(s, MaxOperator) }
func validPasswordHash(s string) bool { return s != "" && len(s) <= MaxPasswordHash }
func validReaction(k string) bool     { return k != "" && len(k) <= MaxReactionKey }

func validText(s string, maxBytes int) bool {
	return s != "" && len(s) <= maxBytes && utf8.ValidString(s)
}
