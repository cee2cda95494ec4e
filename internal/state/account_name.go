package state

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"

	"example.com/chat/internal/state/fsmpb"
)

// skeletonHash returns the number by which the state finds the names that look
// like a name. The handler computes the skeleton, because that needs Unicode
// tables. The state keeps only a hash, so that the name of a deleted account
// cannot be read from it.
func skeletonHash(name, skeleton string) uint64 {
	sum := sha256.Sum256([]byte(cmp.Or(skeleton, name)))
	return binary.BigEndian.Uint64(sum[:])
}

// newName is the name of a new account.
type newName struct {
	name, skeleton string

	// hostUser is true for the ID of a user of the application. The application
	// knows its users apart, so only an equal name prevents the account.
	hostUser bool
}

// takeAccountName gives a name to a new account. It returns false if the name
// is taken.
func (t *tx) takeAccountName(account uint64, a *fsmpb.Account, n newName) bool {
	if t.isNameTaken(n) {
		return false
	}

	hash := skeletonHash(n.name, n.skeleton)
	a.Name = n.name
	a.SkeletonHash = hash
	t.setID(accountNameKey(n.name), account)
	t.releaseName(deletedNameHash(n.name))

	rec := t.skeleton(hash)
	rec.Names++
	t.putSkeleton(hash, rec)
	return true
}

// IsNameTaken reports whether [RegisterAccount] would find a name taken.
func (v *View) IsNameTaken(name, skeleton string) (bool, error) {
	return v.isNameTaken(newName{name: name, skeleton: skeleton}), v.err
}

func (r *reader) isNameTaken(n newName) bool {
	if r.has(accountNameKey(n.name)) {
		return true
	}
	return !n.hostUser && r.has(skeletonKey(skeletonHash(n.name, n.skeleton)))
}

// holdAccountName removes the name of a deleted account, and keeps its skeleton
// taken. Otherwise somebody else could register the name, and receive what
// others still send to it. Nobody can choose the name of a guest, and a visitor
// of the application may return after the expiry, so that name is not held.
func (t *tx) holdAccountName(a *fsmpb.Account) {
	t.remove(accountNameKey(a.Name))
	rec := t.skeleton(a.SkeletonHash)
	rec.Names--
	if a.Kind != Guest {
		t.beginHold(a.SkeletonHash, rec)
		t.holdDeletedName(a.Name)
	}
	t.putSkeleton(a.SkeletonHash, rec)
}

// holdDeletedName keeps the next call of a user of the application from
// recreating a deleted account. The hold of the skeleton cannot do that,
// because it would also lock out other users whose IDs look alike.
func (t *tx) holdDeletedName(name string) {
	hash := deletedNameHash(name)
	rec := t.skeleton(hash)
	t.beginHold(hash, rec)
	t.putSkeleton(hash, rec)
}

// IsDeletedName reports whether a deleted account holds exactly this name.
func (v *View) IsDeletedName(name string) (bool, error) { return v.isDeletedName(name), v.err }

func (r *reader) isDeletedName(name string) bool { return r.has(skeletonKey(deletedNameHash(name))) }

// deletedNameHash is skeletonHash for an exact name. No name has a line break,
// so the hash is not that of a skeleton.
func deletedNameHash(name string) uint64 { return skeletonHash("deleted\n"+name, "") }

// maxErasable is the number of deleted accounts that one name remembers. A guest
// can return with a new account after each deletion.
const maxErasable = 32

// keepErasable lets eraseDeletedAccounts find an account that is deleted without
// an erasure. The record expires like a held name, but takes no name.
func (t *tx) keepErasable(account uint64, name string) {
	if t.batch.meta.Level < 3 {
		return
	}

	hash := erasableNameHash(name)
	rec := t.skeleton(hash)
	accounts := rec.ErasableAccounts
	rec.ErasableAccounts = append(accounts[max(0, len(accounts)+1-maxErasable):], account)
	t.beginHold(hash, rec)
	t.putSkeleton(hash, rec)
}

// eraseDeletedAccounts begins the erasure of the recently deleted accounts that
// had a name. found is false if there are none.
func (t *tx) eraseDeletedAccounts(name string) (found bool, rejection *Result) {
	hash := erasableNameHash(name)
	for _, account := range t.skeleton(hash).ErasableAccounts {
		if r := t.beginErasure(account); r != nil {
			return true, r
		}
	}
	return t.releaseName(hash), nil
}

// erasableNameHash is like deletedNameHash, for the record of keepErasable.
func erasableNameHash(name string) uint64 { return skeletonHash("erasable\n"+name, "") }

// adminReleaseName releases a name that an account or a public room has had.
func (t *tx) adminReleaseName(c *AdminReleaseName) *Result {
	ofAccount := t.releaseName(skeletonHash("", c.Skeleton))
	ofHostUser := t.releaseName(deletedNameHash(c.Name))
	ofRoom := t.releaseName(roomSkeletonHash("", c.Skeleton))
	ofImport := t.forgetImportedUsers(c.Skeleton)
	ofErasure := t.releaseName(erasableNameHash(c.Name)) // the next owner of the name may be somebody else
	if !ofAccount && !ofHostUser && !ofRoom && !ofImport && !ofErasure {
		return newRejection(fsmpb.Reason_REASON_NO_SUCH_USER)
	}
	return &Result{}
}

// expireNames releases up to maxCleanup names whose hold began before a time.
func (t *tx) expireNames(c *ExpireNames) *Result {
	t.scanExpired(heldNamePrefix(), c.BeforeMs, maxCleanup, func(k []byte) { t.releaseName(parseHeldNameKey(k)) })
	return &Result{}
}

// releaseName ends the hold of a skeleton. It returns false if there is none.
func (t *tx) releaseName(hash uint64) bool {
	rec := t.skeleton(hash)
	if rec.DeleteTimeMs == nil {
		return false
	}
	t.endHold(hash, rec)
	t.putSkeleton(hash, rec)
	return true
}

// beginHold adds a skeleton to listHeldNames, or moves it to the end. The
// caller writes its record.
func (t *tx) beginHold(hash uint64, rec *fsmpb.Skeleton) {
	t.endHold(hash, rec)
	rec.DeleteTimeMs = new(t.batch.meta.TimeMs)
	t.set(heldNameKey(rec.GetDeleteTimeMs(), hash), nil)
}

// endHold removes a skeleton from listHeldNames. The caller writes its record.
func (t *tx) endHold(hash uint64, rec *fsmpb.Skeleton) {
	if rec.DeleteTimeMs != nil {
		t.remove(heldNameKey(rec.GetDeleteTimeMs(), hash))
		rec.DeleteTimeMs = nil
	}
}

// skeleton returns an empty record if the skeleton is free.
func (r *reader) skeleton(hash uint64) *fsmpb.Skeleton {
	rec := &fsmpb.Skeleton{}
	r.get(skeletonKey(hash), rec)
	return rec
}

// putSkeleton writes a record, or deletes it if the skeleton is free.
func (t *tx) putSkeleton(hash uint64, rec *fsmpb.Skeleton) {
	if rec.Names == 0 && rec.DeleteTimeMs == nil {
		t.remove(skeletonKey(hash))
	} else {
		t.put(skeletonKey(hash), rec)
	}
}

// HoldsNames reports whether [ExpireNames] with this time would release a name.
// It searches from a position, which it advances.
func (v *View) HoldsNames(beforeMS int64, at *ExpiryPosition) (bool, error) {
	return v.findExpired(heldNamePrefix(), beforeMS, at)
}

// roomSkeletonHash is skeletonHash for a public room. No name has a line
// break, so a room never collides with an account.
func roomSkeletonHash(name, skeleton string) uint64 {
	return skeletonHash("room\n"+cmp.Or(skeleton, name), "")
}

// takeRoomName gives a name to the public room of an owner. It returns false if
// another public room has the name or one that looks like it, or if the name is
// held for another owner. The caller writes the details.
func (t *tx) takeRoomName(room, owner uint64, details *fsmpb.RoomDetails, name, skeleton string) bool {
	details.SkeletonHash = roomSkeletonHash(name, skeleton)
	rec := t.skeleton(details.SkeletonHash)
	isHeldForOther := rec.DeleteTimeMs != nil && rec.Owner != owner
	if t.has(publicRoomKey(name)) || rec.Names > 0 || isHeldForOther {
		return false
	}

	t.setID(publicRoomKey(name), room)
	t.endHold(details.SkeletonHash, rec)
	t.putSkeleton(details.SkeletonHash, &fsmpb.Skeleton{Names: 1})
	return true
}

// holdRoomName removes the name of a public room, and holds it for the owner.
// Otherwise somebody else could create a room with the name, and own the room
// that users still join by this name. payer is charged until the hold ends.
func (t *tx) holdRoomName(rec *fsmpb.Room, details *fsmpb.RoomDetails, payer uint64) {
	t.remove(publicRoomKey(rec.Name))
	held := &fsmpb.Skeleton{Owner: rec.Owner, Payer: payer}
	t.beginHold(details.SkeletonHash, held)
	t.putSkeleton(details.SkeletonHash, held)
}
