package state

import (
	"cmp"
	"math"
	"slices"
)

// maxMergedMembers limits the matches that one call of [View.AccountsInRooms]
// takes from member lists.
const maxMergedMembers = 10 * MaxActiveRooms

// RoomsForUserSearch returns the rooms in which the viewer searches for users:
// its active rooms, and the archived rooms among its newest MaxActiveRooms
// memberships, unless they hide their audience. The smallest room comes first.
func (w *Viewer) RoomsForUserSearch() ([]uint64, error) {
	v := w.view
	account := w.account
	candidates := v.activeRoomIDs(account)
	it := v.newSeqIterator(memberPrefix(account), 0, math.MaxUint64, true)
	for n := 0; n < MaxActiveRooms && it.value != nil; n++ {
		candidates = append(candidates, it.seq)
		it.move(it.iter.Prev)
	}
	it.close()
	slices.Sort(candidates)

	var rooms []uint64
	sizes := map[uint64]uint64{}
	for _, room := range slices.Compact(candidates) {
		rec, own, rejection := v.membership(account, room)
		if rejection == nil && w.sight.shows(rec, own, silentMember) {
			rooms = append(rooms, room)
			sizes[room] = rec.Members
		}
	}

	slices.SortStableFunc(rooms, func(a, b uint64) int { return cmp.Compare(sizes[a], sizes[b]) })
	return rooms, v.err
}

// AccountsInRooms calls f once for each member of some rooms who matches and
// whose account ID is greater than above, sorted by ID, until f returns false. It
// examines at most limit matches. next is the value of above for the following
// call, and 0 at the end.
func (v *View) AccountsInRooms(
	rooms []uint64, above uint64, limit int, q *NameQuery, f func(Account) bool,
) (next uint64, err error) {
	ids, next := v.searchAccounts(q).mergeMembers(rooms, above, limit)
	for i, id := range ids {
		a, exists, err := v.Account(id)
		if err != nil {
			return 0, err
		}

		isFull := exists && !f(a)
		examined := i + 1
		if (isFull || examined == limit) && examined < len(ids) {
			return id, v.err
		}
	}
	return next, v.err
}

// mergeMembers returns the sorted IDs of the matching members of some rooms from
// after above up to last. last is 0 if no members follow.
//
// A thousand rooms can have the same members, so each room gets only a share of
// maxMergedMembers. Small rooms should come first, because they leave the rest
// of their shares to the later rooms.
func (s *nameSearch) mergeMembers(rooms []uint64, above uint64, maxPerRoom int) (ids []uint64, last uint64) {
	for i, room := range rooms {
		share := (maxMergedMembers - len(ids)) / (len(rooms) - i)
		limit := min(max(share, 1), maxPerRoom)
		end, _ := s.scanIDs(rosterPrefix(room), above, limit, func(id uint64) bool { // the view keeps the error
			ids = append(ids, id)
			return true
		})
		if end != 0 && (last == 0 || end < last) {
			last = end
		}
	}

	ids = slices.DeleteFunc(ids, func(id uint64) bool { return last != 0 && id > last })
	slices.Sort(ids)
	return slices.Compact(ids), last
}
