package state

import (
	"fmt"
	"slices"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/cursor"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/internal/state/statetest"
)

// openCase creates a room with a key, and posts a message that is unread for
// its members.
func (h *harness) openCase(key string, members ...string) (room uint64) {
	h.t.Helper()
	h.nowMS++
	room = h.mustApply(Actor{}, &EnsureRoom{Key: key, Members: members}).Room
	h.mustApply(Actor{}, &PostMessage{Message: &SendMessage{Target: ToRoom(room), Text: "x"}})
	return room
}

// TestArchive_FindsReadRoom: the only read room is archived wherever it is in
// the list, also if an earlier search has passed it.
func TestArchive_FindsReadRoom(t *testing.T) {
	const limit = 3 * maxArchiveCandidates
	limitActiveRooms(t, limit)
	atLevels(t, 3, func(h *harness, hasLevel bool) {
		nurse := h.addUser("nurse")
		var rooms []uint64
		for i := range limit {
			rooms = append(rooms, h.openCase(fmt.Sprint(i), "nurse"))
		}

		for _, read := range []uint64{rooms[limit-1], rooms[limit/2]} {
			h.mustApply(nurse, &MarkRead{Room: read, Seq: 1})
			h.openCase(fmt.Sprint("after ", read), "nurse")
			assert.Equal(h.t, hasLevel, h.newView().member(nurse.Account, read).Archived)
		}
		assert.Equal(h.t, !hasLevel, h.newView().member(nurse.Account, rooms[0]).Archived)
	})
}

// TestArchive_Favorites: a list loses its other read rooms first, then its read
// favorites, and only then an unread room.
func TestArchive_Favorites(t *testing.T) {
	const favorites = 2 * maxArchiveCandidates
	limitActiveRooms(t, favorites+2)
	atLevels(t, 3, func(h *harness, hasLevel bool) {
		nurse := h.addUser("nurse")
		unread := h.openCase("unread", "nurse")
		rooms := h.createRooms(nurse, favorites+1)
		for _, room := range rooms[:favorites] {
			h.mustApply(nurse, &UpdateNotificationSettings{Room: room, Settings: &NotificationSettings{Favorite: true}})
		}
		isArchived := func(room uint64) bool { return h.newView().member(nurse.Account, room).Archived }

		h.openCase("first", "nurse")
		assert.Equal(h.t, hasLevel, isArchived(rooms[favorites]))
		for i := range favorites {
			h.openCase(fmt.Sprint(i), "nurse")
		}
		assert.Equal(h.t, !hasLevel, isArchived(unread))
	})
}

// TestArchive_UnreadThread: a room stays while a followed thread is unread,
// however many threads it has.
func TestArchive_UnreadThread(t *testing.T) {
	limitActiveRooms(t, 2)
	for _, threads := range []uint64{1, 101} {
		h := newHarness(t)
		nurse := h.addUser("nurse")
		room := h.mustApply(Actor{}, &EnsureRoom{Key: "k", Members: []string{"nurse"}}).Room
		var thread uint64
		for root := uint64(1); root <= threads; root++ {
			post := &PostMessage{Message: &SendMessage{Target: ToRoom(room), Text: "x"}}
			if root == threads {
				post.Sender = "nurse"
			}
			h.mustApply(Actor{}, post)
			thread = h.mustApply(Actor{}, &PostMessage{Message: &SendMessage{Target: ToRoom(room), ThreadRoot: root, Text: "x"}}).Room
		}

		h.nowMS++
		h.createRooms(nurse, 1)
		second := h.openCase("second", "nurse")
		h.checkActive(nurse, room, second)

		h.mustApply(nurse, &MarkRead{Room: thread, Seq: 1})
		third := h.openCase("third", "nurse")
		h.checkActive(nurse, second, third)
	}
}

// TestArchive_UnreadStays: whatever a user does, a command archives an unread
// room only if the list had no read one.
func TestArchive_UnreadStays(t *testing.T) {
	randomized.Run(t, randomized.Seeds{Count: heavy.Choose(2, 30)}, func(t *testing.T, seed uint64) {
		limitActiveRooms(t, 2*maxArchiveCandidates+int(seed%5))
		h := newHarness(t)
		g := statetest.NewGenerator(seed)
		nurse := h.addUser("nurse")
		rooms := []uint64{h.openCase("first", "nurse")}

		for i := range 400 {
			var unread []uint64
			hasRead := false
			v := h.newView()
			for _, id := range v.activeRoomIDs(nurse.Account) {
				r, err := v.Room(nurse.Account, id)
				assert.NoError(t, err)
				isUnread := r.Unread > 0
				_, err = v.FollowedThreads(nurse.Account, id, 0, MaxFollowed, func(thread Room) bool {
					isUnread = isUnread || thread.Unread > 0
					return true
				})
				assert.NoError(t, err)
				if isUnread || r.Settings.GetMarkedUnread() {
					unread = append(unread, id)
				} else {
					hasRead = true
				}
			}

			room := rooms[len(rooms)-1-g.IntN(min(len(rooms), 30))]
			send := &SendMessage{Target: ToRoom(room), Text: "x"}
			reply := &SendMessage{Target: ToRoom(room), ThreadRoot: 1, Text: "x", Mentions: []string{"nurse"}}
			switch g.IntN(16) {
			case 7, 8:
				h.mustApply(nurse, send)
				h.mustApply(Actor{}, &PostMessage{Message: reply})
			case 9, 10:
				h.mustApply(nurse, reply)
			case 0:
				h.mustApply(nurse, &MarkRead{Room: room, Seq: v.room(room).LastSeq})
			case 1:
				h.mustApply(nurse, send)
			case 2:
				settings := &NotificationSettings{Favorite: g.IntN(4) == 0, MarkedUnread: g.IntN(2) == 0}
				h.mustApply(nurse, &UpdateNotificationSettings{Room: room, Settings: settings})
			case 3:
				h.mustApply(nurse, &ArchiveRoom{Room: room, Restore: g.IntN(2) == 0})
			case 4, 5, 6:
				h.mustApply(Actor{}, &PostMessage{Message: send})
			default:
				rooms = append(rooms, h.openCase(fmt.Sprint(i), "nurse"))
				room = 0
			}

			v = h.newView()
			h.checkArchive(v, nurse.Account)
			for _, id := range unread {
				if hasRead && id != room && v.member(nurse.Account, id).Archived {
					t.Fatalf("step %d has archived the unread room %d, although another one was read", i, id)
				}
			}
		}
	})
}

// TestArchiveForAll_Random: the application closes and reopens cases while
// members come, go, write and archive. The lists follow a simple model, and the
// events tell each member the same, live and after a resumption.
func TestArchiveForAll_Random(t *testing.T) {
	randomized.Run(t, randomized.Seeds{Count: heavy.Choose(2, 30)}, func(t *testing.T, seed uint64) {
		h := newHarness(t)
		g := statetest.NewGenerator(seed)
		names := []string{"ann", "bob", "eve"}
		users := map[string]Actor{}
		for _, name := range names {
			users[name] = h.addUser(name)
		}
		room := h.mustApply(Actor{}, &EnsureRoom{Key: "k"}).Room
		start := cursor.EndOf(h.index)

		isClosed := false
		archived := map[string]bool{} // by member
		unread, hasRead, awaits := map[string]bool{}, map[string]bool{}, map[string]bool{}
		setAll := func(value bool) {
			isClosed = value
			for name := range archived {
				awaits[name] = value && !archived[name] && unread[name] && (len(archived) <= 2 || hasRead[name])
				archived[name] = value && !awaits[name]
			}
		}

		for range 200 {
			name := names[g.IntN(len(names))]
			_, isMember := archived[name]
			switch n := g.IntN(9); {
			case n < 4:
				c := &EnsureRoom{Key: "k", Members: []string{name}, RemoveOthers: g.IntN(8) == 0}
				c.Archived = []*bool{nil, nil, new(true), new(false)}[n]
				h.mustApply(Actor{}, c)
				for other := range archived {
					if c.RemoveOthers && other != name {
						delete(archived, other)
					}
				}
				if c.Archived != nil {
					setAll(*c.Archived)
				}
				if !isMember {
					archived[name] = isClosed
					unread[name], hasRead[name], awaits[name] = false, false, false
				}
			case n == 4:
				h.mustApply(Actor{}, &PostMessage{Message: &SendMessage{Target: ToRoom(room), Text: "x"}})
				setAll(false)
				for name := range archived {
					unread[name] = true
				}
			case n == 8:
				if isMember && unread[name] {
					h.mustApply(users[name], &MarkRead{Room: room, Seq: h.newView().room(room).LastSeq})
					archived[name] = archived[name] || awaits[name]
					unread[name], hasRead[name], awaits[name] = false, true, false
				}
			case n == 5:
				h.mustApply(Actor{}, &RemoveMembers{Room: room, Members: []string{name}})
				delete(archived, name)
			case isMember:
				archived[name] = n == 6
				awaits[name] = awaits[name] && n != 6
				h.mustApply(users[name], &ArchiveRoom{Room: room, Restore: n != 6})
			}

			for name, user := range users {
				var want []uint64
				if isArchived, isMember := archived[name]; isMember && !isArchived {
					want = []uint64{room}
				}
				h.checkActive(user, want...)
			}
			r, err := h.newView().HostRoom(room)
			assert.NoError(t, err)
			assert.Equal(t, isClosed, r.Archived)
		}

		for name, want := range archived {
			account := users[name].Account
			for _, events := range [][]Event{h.liveEvents(account), h.eventsSince(account, start, 10)} {
				got := false
				for _, e := range events {
					if e.Kind == ArchiveChanged || (e.Kind == MemberChanged && e.Account == account) {
						got = e.Object == true
					}
				}
				assert.Equal(t, want, got, "the events of %s", name)
			}
		}
	})
}

// TestArchiveForAll_FullList: closed cases displace no open one, neither when
// they are created nor when a colleague joins them. A repeated call causes no
// event.
func TestArchiveForAll_FullList(t *testing.T) {
	limitActiveRooms(t, 1)
	h := newHarness(t)
	ann := h.addUser("ann")
	tom := h.addUser("tom")
	open := h.openCase("open", "ann", "tom")

	closing := &EnsureRoom{Key: "closed", Members: []string{"ann"}, Archived: new(true)}
	h.mustApply(Actor{}, closing)
	h.mustApply(Actor{}, &EnsureRoom{Key: "closed", Members: []string{"tom"}})
	h.checkActive(ann, open)
	h.checkActive(tom, open)

	events := len(h.events)
	h.mustApply(Actor{}, closing)
	assert.Equal(t, events, len(h.events))
}

// TestArchiveForAll_Large: a room cannot be archived beyond MaxArchiveMembers,
// but an archived room can grow and be reopened.
func TestArchiveForAll_Large(t *testing.T) {
	h := newHarness(t)
	var names []string
	for i := range MaxArchiveMembers {
		names = append(names, fmt.Sprint("user", i))
	}
	h.addHostUsers(names...)
	last := h.addUser("last")
	room := h.mustApply(Actor{}, &EnsureRoom{Key: "k", Members: names, Archived: new(true)}).Room

	h.checkRejected(Actor{}, nil, &EnsureRoom{Key: "k", Members: []string{"last"}, Archived: new(true)}, chaterr.ErrLimit)
	h.mustApply(Actor{}, &EnsureRoom{Key: "k", Members: []string{"last"}})
	h.checkActive(last, room)
	archived := h.newView().room(room).Archived
	assert.Equal(t, MaxArchiveMembers, len(archived))
	assert.False(t, slices.Contains(archived, last.Account))

	h.mustApply(Actor{}, &EnsureRoom{Key: "k", Archived: new(false)})
	assert.Equal(t, 0, len(h.newView().room(room).Archived))
	h.checkRejected(Actor{}, nil, &EnsureRoom{Key: "k", Archived: new(true)}, chaterr.ErrLimit)
}

// TestArchiveForAll_Order: neither a retry nor a delayed call closes a case that
// a newer call has reopened.
func TestArchiveForAll_Order(t *testing.T) {
	h := newHarness(t)
	ann := h.addUser("ann")
	room := h.openCase("k", "ann")
	closing := &EnsureRoom{Key: "k", Archived: new(true)}
	first := h.newULID()
	assert.NoError(t, Err(h.apply(Actor{}, first, closing)))

	h.nowMS++
	delayed := h.newULID()
	h.nowMS += 2 * lateAfter.Milliseconds()
	assert.NoError(t, Err(h.apply(Actor{}, h.newULID(), &EnsureRoom{Key: "k", Archived: new(false)})))

	assert.NoError(t, Err(h.apply(Actor{}, first, closing)))
	h.checkRejected(Actor{}, delayed, closing, chaterr.ErrOperationTooOld)
	h.checkActive(ann, room)
}
