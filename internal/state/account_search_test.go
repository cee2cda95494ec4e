package state

import (
	"fmt"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/must"
)

// TestAccountsInRooms expects each member of overlapping rooms once, with pages
// of any size. Other accounts must cause no work.
func TestAccountsInRooms(t *testing.T) {
	h := newHarness(t)
	ann := h.addUser("ann")
	var rooms []uint64
	for i := range 3 {
		rooms = append(rooms, h.mustApply(ann, &CreateRoom{Name: fmt.Sprint("room", i)}).Room)
	}

	want := []string{"ann"}
	for i := range 16 {
		name := fmt.Sprint("user", i)
		user := h.addUser(name)
		for bit, room := range rooms {
			if i&(1<<bit) != 0 {
				h.mustApply(user, &JoinRoom{Room: room})
			}
		}
		if i%4 != 0 {
			want = append(want, name)
		}
	}
	h.mustApply(ann, &ArchiveRoom{Room: rooms[1]})
	h.mustApply(ann, &LeaveRoom{Room: rooms[2]})

	list := func(limit int) (reads int) {
		v := h.newView()
		countReads(v, &reads)
		own := must.Get(v.Viewer(ann.Account, SeesMembers).RoomsForUserSearch())

		var got []string
		for next, more := uint64(0), true; more; more = next != 0 {
			before := len(got)
			next = must.Get(v.AccountsInRooms(own, next, limit, nil, func(a Account) bool {
				got = append(got, a.Name)
				return len(got)%5 != 0
			}))
			assert.True(t, len(got)-before <= limit)
		}
		assert.Equal(t, want, got, "limit %d", limit)
		return reads
	}
	for limit := 1; limit < 16; limit++ {
		list(limit)
	}

	reads := list(100)
	for i := range 50 {
		h.addUser(fmt.Sprint("stranger", i))
	}
	assert.Equal(t, reads, list(100))
}
