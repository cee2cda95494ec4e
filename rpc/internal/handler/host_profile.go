package handler

import (
	"fmt"
	"hash/maphash"
	"strings"
	"unicode/utf8"

	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/internal/text"
)

// profile returns the fields of a user as they are stored. They often come from
// an identity provider, and must not keep the user from the chat. So a long
// display name is cut, and an address that cannot be stored is omitted.
func (u Identity) profile() (displayName, avatarURI string) {
	cut := func(s string, size int) string { return strings.ToValidUTF8(s[:min(len(s), size)], "") }
	label := text.CleanLabel(cut(u.DisplayName, maxRawLabelBytes))
	displayName = strings.TrimSpace(cut(label, state.MaxDisplayName))

	_, isStored := state.FileID(u.AvatarURI) // it would be deleted when the profile changes, and could not return
	if len(u.AvatarURI) > state.MaxTopic || !utf8.ValidString(u.AvatarURI) || isStored {
		return displayName, ""
	}
	return displayName, u.AvatarURI
}

// profileSeed is the seed for the keys of limiters.sameProfiles.
var profileSeed = maphash.MakeSeed()

// storeHostProfile stores the profile that the Authenticator has returned for
// an account, if the account has another one. After a failure, a later call
// tries again.
//
// Two clients of a user can have tokens with different profiles, and the
// address of an avatar can have a new signature each time. Each call would then
// change the state. So a node proposes the same profile at most once a minute,
// and at most profilesPerHour for an account.
func (s *Service) storeHostProfile(a *state.Account, user Identity) {
	// Most calls repeat the stored profile, which needs no cleaning.
	if !a.NeedsHostProfile(&state.SetHostProfile{DisplayName: user.DisplayName, AvatarUri: user.AvatarURI}) {
		return
	}

	displayName, avatarURI := user.profile()
	if avatarURI != user.AvatarURI {
		s.logUnstored("profile", a.ID, errBadAvatar)
	}
	change := &state.SetHostProfile{Account: a.ID, DisplayName: displayName, AvatarUri: avatarURI}
	if !a.NeedsHostProfile(change) {
		return
	}

	if wait := s.sameProfiles.Take(maphash.Comparable(profileSeed, user)); wait > 0 {
		return
	}
	if wait := s.profileChanges.Take(a.ID); wait > 0 {
		s.logUnstored("profile", a.ID, errUnstableProfile)
		return
	}

	s.submitInBackground("profile", a.ID, newOwnCommand(state.Actor{}, change))
}

var (
	errBadAvatar = fmt.Errorf("the AvatarURI of the Authenticator must be UTF-8 of at most %d bytes, "+
		"and must not name a file of the cluster", state.MaxTopic)

	errUnstableProfile = fmt.Errorf("the Authenticator has changed it more than %d times in an hour; "+
		"return the same profile for all tokens and calls of a user", profilesPerHour)
)

// isID reports whether the name of an account is an ID that users must not see.
// The application has chosen its reserved names for users to read.
func (s *Service) isID(name string) bool {
	return s.options.Authenticator != nil && name != "" && !s.IsReservedName(name)
}

// markID sets the field name_is_id, which depends on the options and not on the
// state. It returns its argument.
func (s *Service) markID(a *chatpb.Account) *chatpb.Account {
	a.NameIsId = s.isID(a.Name)
	return a
}

// shownName returns the name by which other users know a user. That is the
// display name in place of an ID, and can then be empty.
func (s *Service) shownName(v *state.View, name string) (string, error) {
	if !s.isID(name) {
		return name, nil
	}
	a, _, err := v.AccountByName(name)
	return a.DisplayName, err
}
