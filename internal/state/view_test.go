package state

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
)

var anyName = nameContains("")

// TestView_ListLimit: a list examines a limited number of records in one call,
// even if few of them are results, and reads no further records for the others.
// All pages together have all results.
func TestView_ListLimit(t *testing.T) {
	h := newHarness(t)
	alice := h.addUser("alice")
	lobby := h.mustApply(alice, &CreateRoom{Name: "lobby"}).Room
	const limit = 5
	for i := range 30 {
		h.mustApply(h.addUser(fmt.Sprint("user", i)), &JoinRoom{Room: lobby})
		room := h.mustApply(alice, &CreateRoom{Name: fmt.Sprint("room", i)}).Room
		if i%15 != 7 {
			h.mustApply(alice, &LeaveRoom{Room: room})
		} else {
			h.mustApply(alice, &ArchiveRoom{Room: room})
		}
	}

	var number uint64 // the next page begins after this number
	var got []string
	addRoom := func(r Room) bool {
		got = append(got, r.Name)
		return true
	}
	for what, tt := range map[string]struct {
		page func(*View) error
		want []string
	}{
		"archived rooms": {func(v *View) (err error) {
			number, err = v.ArchivedRooms(alice.Account, number, limit, addRoom)
			return err
		}, []string{"room22", "room7"}},
		"members": {func(v *View) (err error) {
			number, err = v.Members(lobby, number, 0, limit, func(x Member) bool {
				if strings.Contains(x.Name, "7") {
					got = append(got, x.Name)
				}
				return len(x.Name) > 5 // a page may end early, too
			})
			return err
		}, []string{"user7", "user17", "user27"}},
	} {
		number = 0
		got = nil
		for pages := 1; pages == 1 || number != 0; pages++ {
			v := h.newView()
			reads := 0
			before := len(got)
			countReads(v, &reads)
			if err := tt.page(v); err != nil || pages > 31 {
				t.Fatalf("%s: page %d: %v", what, pages, err)
			}

			// A page reads its start, its records with their display names, the
			// record after them, and three records for each result.
			most := 1 + 2*limit + 1 + 3*(len(got)-before)
			if what == "members" {
				most = 3 + limit + 1 + 2*limit // the room and the viewer, too; all are results
			}
			if reads > most {
				t.Errorf("%s: page %d with %d results took %d reads, want at most %d", what, pages, len(got)-before, reads, most)
			}
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %q, want %q", what, got, tt.want)
		}
	}
}

// TestView_StopWhen: every list ends at whichever read the function stops it,
// and reads no further record.
func TestView_StopWhen(t *testing.T) {
	h := newHarness(t)
	alice := h.addUser("alice")
	h.addUser("bob")
	for i := range 5 {
		h.mustApply(alice, &LeaveRoom{Room: h.mustApply(alice, &CreateRoom{Name: fmt.Sprint("left", i)}).Room})
	}
	room := h.mustApply(alice, &CreateRoom{Name: "room"}).Room
	for i := range 5 {
		h.mustApply(alice, &SendMessage{Target: ToRoom(room), Text: "x"})
		h.mustApply(alice, &HideMessages{Room: room, Seqs: []uint64{uint64(i + 1)}})
	}

	stopped := errors.New("stopped")
	for what, read := range map[string]func(v *View) error{
		"rooms": func(v *View) error {
			_, err := v.Rooms(alice.Account, roomOrder(v, alice.Account), 99, func(Room) bool { return true })
			return err
		},
		"public rooms": func(v *View) error {
			_, err := v.PublicRooms(alice.Account, "", 99, anyName, func(Room) bool { return true })
			return err
		},
		"accounts": func(v *View) error {
			_, err := v.Accounts("", 99, anyName, func(Account) bool { return true })
			return err
		},
		"members": func(v *View) error {
			_, err := v.Members(room, 0, 0, 99, func(Member) bool { return true })
			return err
		},
		"messages": func(v *View) error {
			_, err := v.Messages(alice.Account, room, 1, 5, AllMessages, true, 99, func(Message) bool { return true })
			return err
		},
		"archived rooms": func(v *View) error {
			_, err := v.ArchivedRooms(alice.Account, 0, 99, func(Room) bool { return true })
			return err
		},
		"events": func(v *View) error {
			_, _, _, err := v.EventsSince(alice.Account, Position{}, 99, new(Backlog))
			return err
		},
	} {
		for last, ended := 0, false; !ended; last++ {
			v := h.newView()
			reads := 0
			v.StopWhen(func() error {
				reads++
				if reads > last {
					return stopped
				}
				return nil
			})

			err := read(v)
			ended = reads <= last
			if ended && last < 4 {
				t.Errorf("%s: took %d reads", what, reads)
			}
			if ended != (err == nil) || (err != nil && !errors.Is(err, stopped)) || reads > last+1 {
				t.Fatalf("%s: stopped after %d reads, made %d: %v", what, last, reads, err)
			}
		}
	}
}
