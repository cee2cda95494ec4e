package state

import (
	"cmp"
	"math"
	"slices"
)

// checkReaders tries each way into each room with each account, including the
// accounts that have never been in the room.
func (m *model) checkReaders(h *harness, v *View) {
	h.t.Helper()
	for account, a := range m.accounts {
		if a.deleted {
			continue
		}

		searched, _ := v.SearchRooms(account, 1, math.MaxUint64, math.MaxInt)
		recent, _ := v.RecentRooms(account, 1, MaxActiveRooms)
		for _, room := range searched {
			if got, want := slices.Contains(recent, room), room.FirstRecent(1) <= room.Last; got != want {
				h.t.Fatalf("RecentRooms has room %d for account %d: %t, want %t", room.ID, account, got, want)
			}
		}

		for id, room := range m.rooms {
			check := func(method string, got, want bool) {
				if got != want {
					h.t.Fatalf("%s allows room %d to account %d: %t, want %t", method, id, account, got, want)
				}
			}

			reads := !room.deleted && !room.top().deleted && room.role(account) >= RoleReader
			check("LastSeq", succeeds(v.LastSeq(account, id)), reads)
			check("SearchRoom", succeeds(v.SearchRoom(account, id)), reads)
			check("Threads", succeeds(v.Threads(account, id, 0, 1, func(Room) bool { return true })), reads)
			check("SearchRooms", slices.ContainsFunc(searched, func(r SearchRoom) bool { return r.ID == id }),
				reads && room.parent == nil)
			if room.key != "" {
				found, _ := v.RoomByKey(account, room.key)
				check("RoomByKey", found == id, reads)
			}

			sender := cmp.Or(room.top().rules.GetSend(), RoleMember)
			if room.parent != nil {
				sender = cmp.Or(room.parent.rules.GetThreadReply(), sender)
			}
			isMuted := m.isMuted(account, &SendMessage{Target: ToRoom(id)})
			check("CheckSignal", succeeds(v.CheckSignal(account, id)), reads && room.role(account) >= sender && !isMuted)
		}
	}
}

func succeeds[T any](_ T, err error) bool { return err == nil }
