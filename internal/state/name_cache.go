package state

import (
	"math"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/state/fsmpb"
	"example.com/chat/internal/state/namecache"
)

// nameCaches has the names of accounts and rooms for searches. Commands drop
// blocks from it, but never read it. See "Searches for names" in ACCOUNTS.md.
type nameCaches struct {
	accounts, rooms namecache.Cache

	// Tests use smaller values for these fields.
	blockIDs    uint64 // number of IDs in a block
	directReads int    // number of names that a search reads before it uses a cache
}

// newNameCaches returns empty caches. A block takes about a millisecond to
// build, and the direct reads are enough for the largest page of a list.
func newNameCaches() *nameCaches { return &nameCaches{blockIDs: 1024, directReads: 512} }

// names is the part of an account or a room on which searches depend. It is
// zero if no search can find the account or the room.
type names struct {
	name, displayName string
	flags             namecache.Flags
}

// nameSource describes the two records that have the names of an account or of
// a room.
type nameSource struct {
	cache                *namecache.Cache
	mainKind, detailKind byte
	decode               func(main, detail []byte) (names, error)
}

func (c *nameCaches) ofAccounts() nameSource {
	return nameSource{&c.accounts, keyAccount, keyProfile, decodeAccountNames}
}

func (c *nameCaches) ofRooms() nameSource {
	return nameSource{&c.rooms, keyRoom, keyDetails, decodeRoomNames}
}

func decodeAccountNames(account, profile []byte) (n names, err error) {
	var a fsmpb.Account
	if err := fsmpb.Unmarshal(account, &a); err != nil || a.Deleted {
		return n, err
	}
	var p fsmpb.Profile
	if err := fsmpb.Unmarshal(profile, &p); err != nil {
		return n, err
	}

	n = names{name: a.Name, displayName: shownProfile(&a, &p).DisplayName}
	if a.Disabled {
		n.flags |= namecache.Disabled
	}
	if a.Kind == Guest {
		n.flags |= namecache.Guest
	}
	return n, nil
}

func decodeRoomNames(room, details []byte) (n names, err error) {
	var rec fsmpb.Room
	if err := fsmpb.Unmarshal(room, &rec); err != nil || !isManaged(&rec) {
		return n, err
	}
	var d fsmpb.RoomDetails
	if err := fsmpb.Unmarshal(details, &d); err != nil {
		return n, err
	}

	n = names{name: rec.Name, displayName: d.DisplayName}
	if rec.Kind == PublicRoom {
		n.flags |= namecache.Public
	}
	if rec.Keyed {
		n.flags |= namecache.Keyed
	}
	return n, nil
}

// dropChangedNames drops the block whose names a write changes. Call it before
// the cache of records has the write.
//
// Each message writes the Room record, so a comparison would slow down sends.
// The command that renames a room therefore calls dropRoomNames itself.
func (b *Batch) dropChangedNames(c change) {
	switch kind := c.key[0]; {
	case kind == keyAccount && changesRecord(b, c, isSameAccountName):
		b.dropAccountNames(parseIDKey(c.key))
	case kind == keyProfile && changesRecord(b, c, isSameDisplayName):
		b.dropAccountNames(parseIDKey(c.key))
	case kind == keyRoom && parseIDKey(c.key) > b.meta.LastId: // a new room
		b.dropRoomNames(parseIDKey(c.key))
	case kind == keyDetails && changesRecord(b, c, isSameRoomName):
		b.dropRoomNames(parseIDKey(c.key))
	case isInList(c.key, listDeletedRooms):
		b.dropRoomNames(lastNumber(c.key))
	}
}

func (b *Batch) dropAccountNames(account uint64) {
	b.state.names.accounts.Drop(account/b.state.names.blockIDs, b.meta.Index)
}

func (b *Batch) dropRoomNames(room uint64) {
	b.state.names.rooms.Drop(room/b.state.names.blockIDs, b.meta.Index)
}

// changesRecord reports whether a write may change what isSame compares. Most
// writes do not, such as those of a login, and they would keep the caches empty.
func changesRecord[T any, M interface {
	*T
	proto.Message
}](b *Batch, c change, isSame func(before, after M) bool) bool {
	old := b.state.cache.get(c.key)
	if old == nil {
		return true
	}

	before, after := M(new(T)), M(new(T))
	areValid := fsmpb.Unmarshal(old.value, before) == nil && fsmpb.Unmarshal(c.value, after) == nil
	return !areValid || !isSame(before, after)
}

func isSameAccountName(a, b *fsmpb.Account) bool {
	return a.Name == b.Name && a.Disabled == b.Disabled && a.Kind == b.Kind
}

func isSameDisplayName(a, b *fsmpb.Profile) bool {
	return a.DisplayName == b.DisplayName && a.DisplayNameFromHost == b.DisplayNameFromHost
}

func isSameRoomName(a, b *fsmpb.RoomDetails) bool { return a.DisplayName == b.DisplayName }

// CacheAccountNames builds one block of the names of accounts, so that no search
// needs to. number is 0 at first, and then the value of next from the previous
// call. next is 0 at the end. fold is [NameQuery.Fold].
//
// The last block is left to the searches, because each new account drops it. A
// small cluster has no other.
func (v *View) CacheAccountNames(number uint64, fold func(name string) string) (next uint64, err error) {
	if number >= v.meta.LastId/v.names.blockIDs {
		return 0, v.err
	}
	if b := v.searchAccounts(&NameQuery{Fold: fold}).block(number); b != nil {
		next = b.Next
	}
	return next, v.err
}

// block returns the block with a number, and builds it if necessary. It returns
// nil after the last block, and after an error.
func (s *nameSearch) block(number uint64) *namecache.Block {
	v := s.view
	if number > v.meta.LastId/v.names.blockIDs || !v.canRead() {
		return nil
	}
	if b := s.source.cache.Get(number, v.applied); b != nil {
		return b
	}

	b := s.buildBlock(number)
	if v.err != nil {
		return nil
	}
	s.source.cache.Add(number, v.applied, b)
	return b
}

func (s *nameSearch) buildBlock(number uint64) *namecache.Block {
	v := s.view
	size := v.names.blockIDs
	first, end := number*size, (number+1)*size
	main := v.newSeqIterator(kindPrefix(s.source.mainKind), first, math.MaxUint64, false)
	defer main.close()
	details := v.newSeqIterator(kindPrefix(s.source.detailKind), first, end, false)
	defer details.close()

	var entries []namecache.Entry
	for ; main.value != nil && main.seq < end; main.move(main.iter.Next) {
		detail, hasDetail := details.seek(main.seq)
		if !hasDetail {
			detail = nil
		}
		if e, ok := s.newEntry(main.seq, main.value, detail); ok {
			entries = append(entries, e)
		}
	}

	// New IDs are above all earlier ones, so the gap after the block stays empty.
	nextID := max(end, v.meta.LastId+1)
	if main.value != nil {
		nextID = main.seq
	}
	return namecache.NewBlock(first, nextID/size, entries)
}
