package state

import (
	"fmt"
	"testing"
)

// TestViewer_ManyDirectRooms: the number of direct rooms has no limit, so the
// work for each account that a viewer asks about must not grow with it. Each
// search in the store allocates, which makes the work countable.
func TestViewer_ManyDirectRooms(t *testing.T) {
	r := newTeam(t)
	stranger := r.addUser("stranger")
	const peers = 100
	for i := range peers {
		name := fmt.Sprint("peer", i)
		r.addUser(name)
		for _, user := range []Actor{r.eve, stranger} {
			r.mustApply(user, &SendMessage{Target: ToUser(name), Text: "hello"})
		}
	}

	viewer := r.newView().Viewer(r.eve.Account, SeesMembers)
	for user, want := range map[Actor]bool{r.alice: true, stranger: false} {
		allocations := testing.AllocsPerRun(1, func() {
			if got, _, err := viewer.Sees(user.Account); got != want || err != nil {
				t.Errorf("eve sees account %d: %v, %v, want %v", user.Account, got, err, want)
			}
		})
		if allocations >= peers {
			t.Errorf("account %d needs %v allocations", user.Account, allocations)
		}
	}
}
