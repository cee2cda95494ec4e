package state

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"math"
	"strconv"
	"strings"

	"example.com/chat/internal/state/fsmpb"
)

// A deleted room or account loses its name, so a second import would create it
// again. ImportSource records remember what the names stood for. They outlast
// an erasure, so their keys have only salted hashes of the names.
//
// An operator who gives up a move deletes the tenant, and later imports a newer
// export. So a deletion stops only the exports up to the newest one that has
// used the room or the account. A newer export creates a successor, which has a
// record of its own. The old record stays, and still stops the old exports.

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

// exportTimeKey returns the key of the record that has the time of the newest
// export that has used a room or an account.
func exportTimeKey(meta *fsmpb.Meta, id uint64) []byte {
	return importSourceKey(sourceHash(meta, "export time", strconv.FormatUint(id, 10)))
}

// successorKey returns the key for the room or the account that a newer export
// has created in the place of a deleted one.
func successorKey(meta *fsmpb.Meta, id uint64) []byte {
	return importSourceKey(sourceHash(meta, "successor", strconv.FormatUint(id, 10)))
}

// importSource is the ImportSource record that counts for a command.
type importSource struct {
	key       []byte
	id        uint64 // of the room or the account; 0 if there is no record
	isDeleted bool
}

// findSource returns the record with a key, or that of a successor if the
// command comes from a newer export.
func (r *reader) findSource(meta *fsmpb.Meta, c *ImportMessages, key []byte) importSource {
	s := importSource{key: key}
	for {
		s.id = r.readID(s.key)
		s.isDeleted = s.id != 0 && r.activeAccount(s.id) == nil && !isManaged(r.room(s.id))
		if !s.isDeleted || c.ExportTimeMs <= r.readID(exportTimeKey(meta, s.id)) {
			return s
		}
		s.key = successorKey(meta, s.id)
	}
}

// findUser is findSource for a user of the command.
func (r *reader) findUser(meta *fsmpb.Meta, c *ImportMessages, user uint32) importSource {
	return r.findSource(meta, c, userSourceKey(meta, c.Users[user]))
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
		a, b := c.Direct[0], c.Direct[1]
		room = r.readID(directKey(r.importedAccount(meta, c.Users[a].Name), r.importedAccount(meta, c.Users[b].Name)))
		earlier := r.findSource(meta, c, r.directSourceKey(meta, c))
		return room, earlier.isDeleted || r.findUser(meta, c, a).isDeleted || r.findUser(meta, c, b).isDeleted
	}

	// Anybody may have created a room with the same name, so only the room of
	// an earlier import counts.
	earlier := r.findSource(meta, c, roomSourceKey(meta, c))
	return earlier.id, earlier.isDeleted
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

// doubtfulUsers returns the names of the unconfirmed users of a command whose
// accounts may belong to somebody else. An account that an earlier import
// has made a member was created or confirmed then, but only for that source.
func (r *reader) doubtfulUsers(meta *fsmpb.Meta, c *ImportMessages) (names []string) {
	keys := map[string]uint64{} // of the users before, by name
	for i, u := range c.Users {
		if !u.Unconfirmed {
			continue
		}
		if key := keys[u.Name]; key != 0 && u.Key != 0 && key != u.Key {
			names = append(names, u.Name)
			continue
		}
		keys[u.Name] = cmp.Or(keys[u.Name], u.Key)

		id := r.accountID(u.Name)
		a := r.activeAccount(id)
		if a == nil {
			continue
		}

		wasMember := r.findUser(meta, c, uint32(i)).id == id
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

// rememberSource records the room or the account for which a name stands, unless
// an earlier import has done so, and the time of the command's export.
func (im *importer) rememberSource(key []byte, id uint64) {
	meta := im.batch.meta
	s := im.findSource(meta, im.command, key)
	if s.id == 0 {
		im.setID(s.key, id)
	}

	if timeMS := im.command.ExportTimeMs; timeMS != 0 && timeMS > im.readID(exportTimeKey(meta, id)) {
		im.setID(exportTimeKey(meta, id), timeMS)
	}
}

// forgetImportedUsers removes the ImportSource records of deleted accounts with
// a skeleton, unless they have a successor that is in use. It returns false if
// there are none.
func (t *tx) forgetImportedUsers(skeleton string) (found bool) {
	var keys [][]byte
	t.scanPrefix(userSourcePrefix(t.batch.meta, skeleton), func(k, _ []byte) bool {
		keys = append(keys, bytes.Clone(k))
		return len(keys) < maxCleanup
	})

	newest := &ImportMessages{ExportTimeMs: math.MaxUint64}
	for _, k := range keys {
		if t.activeAccount(t.findSource(t.batch.meta, newest, k).id) == nil {
			t.remove(k)
			found = true
		}
	}
	return found
}
