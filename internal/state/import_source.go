package state

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"strconv"
	"strings"

	"example.com/chat/internal/state/fsmpb"
)

// A deleted room or account loses its name, so a second import would create it
// again. ImportSource records remember what the names stood for. They outlast
// an erasure, so their keys have only salted hashes of the names.

// sourceHash returns the salted hash of a name.
func sourceHash(meta *fsmpb.Meta, parts ...string) [sha256.Size]byte {
	return sha256.Sum256([]byte(meta.FirstClusterId + "\x00" + strings.Join(parts, "\x00")))
}

// roomSourceKey returns the key for a room that a command selects by its key,
// its source ID or its name.
func roomSourceKey(meta *fsmpb.Meta, c *ImportMessages) []byte {
	switch {
	case c.RoomKey != "":
		return importSourceKey(sourceHash(meta, "key", c.RoomKey, c.SourceId))
	case c.SourceId != "":
		return importSourceKey(sourceHash(meta, "id", c.SourceId))
	default:
		return importSourceKey(sourceHash(meta, "name", c.Name))
	}
}

// directSourceKey returns the key for a room that a command selects by its
// direct users.
func (r *reader) directSourceKey(meta *fsmpb.Meta, c *ImportMessages) []byte {
	a := r.importedAccount(meta, c.Users[c.Direct[0]].Name)
	b := r.importedAccount(meta, c.Users[c.Direct[1]].Name)
	return importSourceKey(sourceHash(meta, "direct", string(directKey(a, b))))
}

// userSourceKey returns the key for a user.
func userSourceKey(meta *fsmpb.Meta, u *ImportedUser) []byte {
	skeleton := cmp.Or(u.Skeleton, u.Name)
	return importUserKey(sourceHash(meta, "skeleton", skeleton), sourceHash(meta, "user", u.Name))
}

func userSourcePrefix(meta *fsmpb.Meta, skeleton string) []byte {
	return importUserPrefix(sourceHash(meta, "skeleton", skeleton))
}

// accountSourceKey returns the key of the record that has the first
// ImportedUser.Key of an account.
func accountSourceKey(meta *fsmpb.Meta, account uint64) []byte {
	return importSourceKey(sourceHash(meta, "account", strconv.FormatUint(account, 10)))
}

// deletedSourceKey returns the key for a user who was deleted at the source.
func deletedSourceKey(meta *fsmpb.Meta, name string) []byte {
	return importSourceKey(sourceHash(meta, "deleted", name))
}

// importedAccount returns the account that a name of an import stands for, or 0.
// It is a deleted one if the source has said so.
func (r *reader) importedAccount(meta *fsmpb.Meta, name string) uint64 {
	if account := r.accountID(name); account != 0 {
		return account
	}
	return r.readID(deletedSourceKey(meta, name))
}

// findImportRoom returns the room of a command, or 0 if it does not exist yet.
// isDeleted is true if an earlier import has used the room or one of its direct
// users, which was then deleted.
func (r *reader) findImportRoom(meta *fsmpb.Meta, c *ImportMessages) (room uint64, isDeleted bool) {
	switch {
	case c.Room != 0, len(c.Accounts) > 0:
		return c.Room, false
	case len(c.Direct) == 2:
		a := c.Users[c.Direct[0]]
		b := c.Users[c.Direct[1]]
		room = r.readID(directKey(r.importedAccount(meta, a.Name), r.importedAccount(meta, b.Name)))
		earlier := r.readID(r.directSourceKey(meta, c))
		isRoomDeleted := earlier != 0 && earlier != room
		return room, isRoomDeleted || r.isDeletedUser(meta, a) || r.isDeletedUser(meta, b)
	}

	// Anybody may have created a room with the same name, so only the room of
	// an earlier import counts.
	room = r.readID(roomSourceKey(meta, c))
	return room, room != 0 && !isManaged(r.room(room))
}

// ImportRoom returns the room of a command, without the fields that depend on
// an account. Its ID is 0 if the room does not exist. isNew is true if no import
// has created it yet.
func (v *View) ImportRoom(c *ImportMessages) (room Room, isNew bool, err error) {
	id, isDeleted := v.findImportRoom(v.meta, c)
	if rec := v.room(id); isManaged(rec) {
		return newRoom(id, rec, v.details(id)), false, v.err
	}
	return Room{}, id == 0 && !isDeleted, v.err
}

// isDeletedUser reports whether an earlier import has made a user a member, and
// that account was deleted. The name may have a new account by now.
func (r *reader) isDeletedUser(meta *fsmpb.Meta, u *ImportedUser) bool {
	account := r.readID(userSourceKey(meta, u))
	return account != 0 && r.activeAccount(account) == nil
}

// doubtfulUsers returns the names of the unconfirmed users of a command whose
// accounts may belong to somebody else. An account that an earlier import
// has made a member was created or confirmed then, but only for that source.
func (r *reader) doubtfulUsers(meta *fsmpb.Meta, c *ImportMessages) (names []string) {
	for _, u := range c.Users {
		if !u.Unconfirmed {
			continue
		}
		id := r.accountID(u.Name)
		a := r.activeAccount(id)
		if a == nil {
			continue
		}

		wasMember := r.readID(userSourceKey(meta, u)) == id
		firstKey := r.readID(accountSourceKey(meta, id))
		isNamesake := firstKey != u.Key && (wasMember || firstKey != 0)
		mayBeStranger := !wasMember && (a.PasswordHash != noPassword || kindOf(a) != Person)
		if isNamesake || mayBeStranger {
			names = append(names, u.Name)
		}
	}

	// No existing account belongs to a user who was deleted at the source.
	for _, a := range c.Accounts {
		if name := c.Users[a.User].Name; a.Deleted && r.accountID(name) != 0 {
			names = append(names, name)
		}
	}
	return names
}

// DoubtfulUsers returns the names of the accounts for which an import is
// rejected; see [ImportedUser].
func (v *View) DoubtfulUsers(c *ImportMessages) ([]string, error) {
	return v.doubtfulUsers(v.meta, c), v.err
}

// rememberSource writes an ImportSource record, unless there is one.
func (t *tx) rememberSource(k []byte, id uint64) {
	if !t.has(k) {
		t.setID(k, id)
	}
}

// forgetImportedUsers removes the ImportSource records of deleted accounts with
// a skeleton. It returns false if there are none.
func (t *tx) forgetImportedUsers(skeleton string) (found bool) {
	var keys [][]byte
	t.scanPrefix(userSourcePrefix(t.batch.meta, skeleton), func(k, _ []byte) bool {
		keys = append(keys, bytes.Clone(k))
		return len(keys) < maxCleanup
	})

	for _, k := range keys {
		if t.activeAccount(t.readID(k)) == nil {
			t.remove(k)
			found = true
		}
	}
	return found
}
