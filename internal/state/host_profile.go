package state

import "example.com/chat/internal/state/fsmpb"

// setHostProfile stores the profile that the application has supplied. Several
// nodes can notice the same change, so a repetition causes no event.
func (t *tx) setHostProfile(c *SetHostProfile) *Result {
	a := t.activeAccount(c.Account)
	if a == nil {
		return newRejection(fsmpb.Reason_REASON_NO_SUCH_USER)
	}
	if r := checkHostProfile(c); r != nil {
		return r
	}

	profile := t.profile(c.Account)
	formerKind := kindOf(a)
	switch {
	case c.Kind == Guest && !mayBeGuest(a):
		return notAllowed("the account belongs to a full user; authenticate as that user")
	case c.Kind == Guest:
		t.admitGuest(c.Account, a, c.Network)
	case c.Kind == Person && formerKind == Guest:
		t.promoteGuest(c.Account, a)
	}

	if changed := applyHostProfile(profile, c); !changed && kindOf(a) == formerKind {
		return &Result{Account: c.Account}
	}
	return t.recordAccount(c.Account, a, profile)
}

func checkHostProfile(c *SetHostProfile) *Result {
	if len(c.GetData()) > MaxData {
		return tooLong("data", MaxData)
	}
	return checkProfile(c.DisplayName, c.AvatarUri)
}

// applyHostProfile changes a record as [SetHostProfile] describes, and reports
// whether the record differs afterwards.
func applyHostProfile(p *fsmpb.Profile, c *SetHostProfile) (changed bool) {
	apply := func(field *string, fromHost *bool, value string) {
		if supplied := value != ""; supplied != *fromHost || (supplied && value != *field) {
			*field = value
			*fromHost = supplied
			changed = true
		}
	}

	if c.DisplayName != "" {
		apply(&p.DisplayName, &p.DisplayNameFromHost, c.DisplayName)
	}
	if c.AvatarUri != "" || c.ReplacesAvatar {
		apply(&p.AvatarUri, &p.AvatarFromHost, c.AvatarUri)
	}
	if c.Data != nil && *c.Data != p.Data {
		p.Data = *c.Data
		changed = true
	}
	return changed
}

// changesHostField reports whether a command would change a field that belongs
// to the application. A form sends its unchanged fields too, so an equal value
// does not count as a change.
func changesHostField(c *UpdateAccount, p *fsmpb.Profile) bool {
	// Nobody sees the ID of a user of the application, so a chosen name could
	// imitate anybody.
	isHostName := p.DisplayNameFromHost || c.HostUser

	changesName := c.DisplayName != nil && *c.DisplayName != p.DisplayName
	changesAvatar := c.AvatarUri != nil && *c.AvatarUri != p.AvatarUri
	return (isHostName && changesName) || (p.AvatarFromHost && changesAvatar)
}

// NeedsHostProfile reports whether a command would change the account.
func (a *Account) NeedsHostProfile(c *SetHostProfile) bool {
	return applyHostProfile(&fsmpb.Profile{
		DisplayName:         a.DisplayName,
		DisplayNameFromHost: a.DisplayNameFromHost,
		AvatarUri:           a.AvatarURI,
		AvatarFromHost:      a.AvatarFromHost,
	}, c)
}
