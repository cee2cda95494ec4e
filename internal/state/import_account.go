package state

import (
	"cmp"
	"strconv"

	"example.com/chat/internal/state/fsmpb"
)

// checkImportedAccount returns a rejection if an account is malformed.
func checkImportedAccount(c *ImportedAccount, isUnknown func(user uint32) bool) *Result {
	switch kind := cmp.Or(c.Kind, Person); {
	case isUnknown(c.User):
		return malformed("an account is not among the users of the import")
	case kind != Person && kind != Guest && kind != Bot:
		return invalid("an account cannot have this kind; use PERSON, GUEST or BOT")
	case len(c.Data) > MaxData:
		return tooLong("data", MaxData)
	case len(c.StorageKey) != 0 && len(c.StorageKey) != StorageKeySize:
		return malformed("storage_key does not have 32 bytes")
	case len(c.Blocked) > MaxBlocked:
		return tooMany("blocked", MaxBlocked)
	}
	return cmp.Or(checkProfile("", c.AvatarUri), checkImportedRestriction(c.Mute), checkImportedRestriction(c.Ban))
}

// importAccounts carries out an ImportMessages that has accounts in place of a
// room.
func (im *importer) importAccounts() *Result {
	meta := im.batch.meta
	if len(im.doubtfulUsers(meta, im.command)) > 0 {
		return newRejection(fsmpb.Reason_REASON_NAME_TAKEN)
	}

	r := &Result{}
	for _, c := range im.command.Accounts {
		outcome := im.accountOutcome(meta, im.command, c.User)
		r.ImportOutcomes = append(r.ImportOutcomes, outcome)
		switch {
		case outcome == ImportUserDeleted:
		case c.Deleted && outcome == ImportAdded:
			im.addDeletedAccount(im.command.Users[c.User], c.Kind)
		case c.Deleted:
		default:
			account := im.rememberUser(c.User)
			if outcome == ImportAdded {
				im.describeAccount(account, c)
			}
			im.blockImported(account, c.Blocked)
			im.muteImportedEverywhere(account, c.Mute)
		}
	}

	im.hideEventsFromSinks()
	return r
}

// accountOutcome returns what an import does with the account of a user.
func (r *reader) accountOutcome(meta *fsmpb.Meta, c *ImportMessages, user uint32) ImportOutcome {
	switch {
	case r.findUser(meta, c, user).isDeleted:
		return ImportUserDeleted
	case r.importedAccount(meta, c.Users[user].Name) != 0:
		return ImportExists
	default:
		return ImportAdded
	}
}

// addDeletedAccount creates the record of an account that was deleted at the
// source, so that its messages can refer to it. The name of the user stands for
// it only in imports.
func (im *importer) addDeletedAccount(u *ImportedUser, kind AccountKind) {
	account := im.newID()
	im.put(accountKey(account), im.newDeletedAccount(im.batch.meta.TimeMs, kind))
	im.setID(deletedSourceKey(im.batch.meta, u.Name), account)
}

// describeAccount completes an account that the import has just created.
func (im *importer) describeAccount(account uint64, c *ImportedAccount) {
	a := im.activeAccount(account)
	if a == nil {
		return // im.err has the reason
	}

	now := im.batch.meta.TimeMs
	a.Kind = c.Kind
	a.HostBot = c.Kind == Bot && c.HostBot
	a.Disabled = c.Disabled && !im.hasEnded(c.Ban)
	a.HidePresence = c.HidePresence
	a.HideReadMarkers = c.HideReadMarkers
	a.RejectNewContacts = c.RejectNewContacts
	a.CreateTimeMs = pastTime(c.CreateTimeMs, now)
	if c.LoginTimeMs > 0 || c.Kind == Guest {
		a.LoginTimeMs = pastTime(c.LoginTimeMs, now)
	}
	im.listGuest(account, a) // a guest expires as it would have at the source
	im.put(accountKey(account), a)

	profile := im.profile(account)
	profile.DisplayNameFromHost = c.DisplayNameFromHost
	profile.AvatarUri = c.AvatarUri
	profile.AvatarFromHost = c.AvatarFromHost
	profile.Data = c.Data
	profile.StorageKey = c.StorageKey
	im.adoptFiles(account, appendFileID(nil, c.AvatarUri))
	im.put(profileKey(account), profile)

	if a.Disabled {
		im.restrictImported(RestrictionID{Everywhere, Ban, account}, c.Ban)
	}
}

// pastTime returns a time of the source, or now if it is missing or later.
func pastTime(timeMS, nowMS int64) int64 {
	if timeMS <= 0 {
		return nowMS
	}
	return min(timeMS, nowMS)
}

// blockImported lets an account block some users. It does so once for each pair
// of accounts, so that a second import brings back no block that the user has
// ended.
func (im *importer) blockImported(account uint64, names []string) {
	meta := im.batch.meta
	im.account = account
	for _, name := range names {
		other := im.importedAccount(meta, name)
		k := importSourceKey(sourceHash(meta, "block", strconv.FormatUint(account, 10), strconv.FormatUint(other, 10)))
		if other != 0 && !im.has(k) {
			im.setID(k, account)
			im.setBlock(other, false)
		}
	}
	im.account = 0
}

// adoptFiles makes an account the uploader of those files that the application
// has uploaded for an import. It can then use them like its own uploads.
func (im *importer) adoptFiles(account uint64, ids []string) {
	for _, id := range ids {
		if f := im.file(id); f.GetAccount() == Host && f.Status == fileUnused && account != 0 {
			f.Account = account
			im.putFile(id, f)
		}
	}
}
