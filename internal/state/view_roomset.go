package state

import (
	"iter"
	"math"
	"slices"

	"example.com/chat/internal/state/viewcache"
)

// Two users can each have 100,000 rooms, and reading both lists to find a shared
// one takes tens of milliseconds. So each node keeps the long lists in memory, as
// sorted IDs. ACCOUNTS.md has the invariant.

// roomList selects one of the lists of an account's rooms.
type roomList int

const (
	joinedRooms roomList = iota // public and private rooms of which it is a member
	knownRooms                  // rooms in which it has a Member record
)

func (l roomList) prefix(account uint64) []byte {
	if l == joinedRooms {
		return joinedRoomPrefix(account)
	}
	return memberPrefix(account)
}

// roomSetBytes limits the memory for each roomList. A room takes 8 bytes.
const roomSetBytes = 32 << 20

// roomSets has a shelf of roomSet values for each roomList, by account.
type roomSets [2]*viewcache.Shelf

func newRoomSets() *roomSets {
	return &roomSets{viewcache.NewShelf(roomSetBytes), viewcache.NewShelf(roomSetBytes)}
}

// roomSet has each room that a list has contained from the log index first to
// last, and perhaps others. It is immutable.
type roomSet struct {
	first, last uint64
	rooms       []uint64 // sorted
}

// noteMembership logs that a room may have entered a roomList of an account.
func (t *tx) noteMembership(account, room uint64) {
	t.batch.state.memberLog.add(loggedChange{t.batch.meta.Index, room, account})
}

// loadRoomSet returns the rooms of a list and perhaps others, in ascending order.
// The caller must not modify them.
func (v *View) loadRoomSet(list roomList, account uint64) []uint64 {
	shelf := v.roomSets[list]
	log := v.memberLog.load()
	index := v.meta.Index

	set, isKnown := shelf.Get(account).(roomSet)
	switch {
	case isKnown && index < set.first:
		return v.lastNumbers(list.prefix(account))
	case isKnown && index <= set.last:
	case isKnown && set.last >= log.after:
		set.rooms = addLoggedRooms(set, account, log.changes)
		set.last = index
	default:
		set = roomSet{index, index, slices.Clone(v.lastNumbers(list.prefix(account)))}
	}

	if v.err == nil {
		shelf.Put(account, set, 8*cap(set.rooms))
	}
	return set.rooms
}

// addLoggedRooms returns the rooms of a set, and those that its account has got
// since.
func addLoggedRooms(set roomSet, account uint64, changes []loggedChange) []uint64 {
	var added []uint64
	for _, c := range changes {
		if c.account == account && c.index > set.last && !containsSorted(set.rooms, c.room) {
			added = append(added, c.room)
		}
	}
	if len(added) == 0 {
		return set.rooms
	}

	rooms := slices.Concat(set.rooms, added)
	slices.Sort(rooms)
	return slices.Compact(rooms)
}

// maxStoredSteps is the number of steps in the stored lists after which
// sharedRooms continues in memory.
const maxStoredSteps = 256

// sharedRooms yields each room that is in a list of the viewer and of an account.
// It may yield other rooms too, and a room more than once.
//
// Each stored list skips to the current room of the other, so a buyer's few rooms
// bound the work, however many the seller has.
func (w *Viewer) sharedRooms(list roomList, account uint64) iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		a := w.view.newSeqIterator(list.prefix(w.account), 0, math.MaxUint64, true)
		defer a.close()
		b := w.view.newSeqIterator(list.prefix(account), 0, math.MaxUint64, true)
		defer b.close()

		for step := 0; a.value != nil && b.value != nil; step++ {
			switch {
			case step == maxStoredSteps:
				w.yieldFromSets(list, account, yield)
				return
			case a.seq > b.seq:
				a.seek(b.seq)
			case b.seq > a.seq:
				b.seek(a.seq)
			case !yield(a.seq):
				return
			default:
				a.move(a.iter.Prev)
			}
		}
	}
}

// maxSharedRooms limits the work for two accounts that share ever more rooms, none
// of which shows them to each other.
const maxSharedRooms = 5 * MaxActiveRooms

// yieldFromSets is sharedRooms for long lists. Of more than maxSharedRooms rooms, it
// yields the oldest ones, and those that are active for the viewer.
func (w *Viewer) yieldFromSets(list roomList, account uint64, yield func(uint64) bool) {
	v := w.view
	shared := intersectSorted(v.loadRoomSet(list, w.account), v.loadRoomSet(list, account))
	if len(shared) > maxSharedRooms {
		isUnshared := func(room uint64) bool { return !containsSorted(shared, room) }
		shared = append(slices.DeleteFunc(v.activeRoomIDs(w.account), isUnshared), shared[:maxSharedRooms]...)
	}
	slices.Values(shared)(yield)
}

func intersectSorted(a, b []uint64) (both []uint64) {
	for len(a) > 0 && len(b) > 0 {
		switch {
		case a[0] < b[0]:
			a = a[1:]
		case b[0] < a[0]:
			b = b[1:]
		default:
			both = append(both, a[0])
			a = a[1:]
		}
	}
	return both
}

func containsSorted(sorted []uint64, n uint64) bool {
	_, found := slices.BinarySearch(sorted, n)
	return found
}
