package state

import (
	"fmt"
	"slices"
	"testing"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/internal/state/statetest"
)

// TestMigration_Random mixes imports with random details, memberships and
// accounts into the other commands. No command panics, batches change no result,
// and the lists agree with the records. The export of the result does not depend
// on the size of its pages, and ends from any cursor.
func TestMigration_Random(t *testing.T) {
	heavy.OrRace(t)
	limitActiveRooms(t, 3)
	randomized.Run(t, randomized.Seeds{Count: 6}, func(t *testing.T, seed uint64) {
		h := newHarness(t)
		g := statetest.NewGenerator(seed)
		h.applyRandom(g, 100)
		for step := range 300 {
			h.applyRandom(g, 1)
			h.apply(Actor{}, nil, randomImport(g, h.nowMS, step/20))
		}

		batched := newHarness(t)
		for len(batched.log) < len(h.log) {
			batched.applyBatch(batched.missingEntries(h, 1+g.IntN(40)))
		}
		checkEqual(t, batched, h)

		v := h.newView()
		rooms := must.Get(v.RoomsAfter(0, 1000))
		assert.Zero(t, v.meta.Quarantined)
		h.checkUsage()
		for account := range v.meta.LastId + 1 {
			if v.activeAccount(account) != nil {
				h.checkArchive(v, account)
			}
		}
		for _, room := range rooms {
			rec := v.room(room)
			members := v.lastNumbers(rosterPrefix(room))
			assert.Equal(t, int(rec.Members), len(members))
			assert.True(t, rec.Owner == 0 || slices.Contains(members, rec.Owner))
		}

		whole := exportAll(t, v, rooms, RoomExportCursor{}, 0)
		for cost := 1; cost < 5; cost++ {
			assert.Equal(t, whole, exportAll(t, v, rooms, RoomExportCursor{}, cost))
		}
		for range 100 {
			number := func() uint64 { return g.Uint64N(9) - 2 } // also the largest ones
			forged := RoomExportCursor{g.Uint32N(uint32(len(rooms))), uint8(g.IntN(9)), number(), number(), number()}
			exportAll(t, v, rooms[:forged.Room+1], forged, 3)
		}
	})
}

// randomImport returns a command with few keys and names, so that its parts refer
// to each other. Each era has new rooms and users, because an import fills a room
// only until it is in use.
func randomImport(g *statetest.Generator, nowMS int64, era int) *ImportMessages {
	c := &ImportMessages{}
	names := []string{fmt.Sprint("user", g.IntN(4)), "old0", fmt.Sprint("a", era), fmt.Sprint("b", era)}
	for _, name := range names {
		c.Users = append(c.Users, &ImportedUser{Name: name})
	}
	user := func() uint32 { return g.Uint32N(uint32(len(names))) }
	key := func() uint64 { return g.Uint64N(10) }
	oneIn := func(n int) bool { return g.IntN(n) == 0 }

	switch g.IntN(5) {
	case 0:
		c.Accounts = []*ImportedAccount{{
			User:     user(),
			Deleted:  oneIn(3),
			Kind:     AccountKind(g.IntN(4)),
			Disabled: oneIn(4),
			Blocked:  []string{names[user()]},
		}}
		return c
	case 1:
		c.Direct = []uint32{user(), user()}
	case 2:
		c.RoomKey = fmt.Sprint("moved", era)
	default:
		c.Name = fmt.Sprint("moved", era)
		c.Public = oneIn(2)
	}

	c.Details = &ImportedDetails{Rules: &Rules{HideHistory: oneIn(2)}, CreateTimeMs: g.Int64N(9)}
	for range g.IntN(4) {
		c.Messages = append(c.Messages, &ImportedMessage{
			Key:            1 + key(),
			Sender:         user(),
			TimeMs:         nowMS,
			Text:           "text",
			ThreadRoot:     key(),
			Deleted:        oneIn(5),
			System:         oneIn(5),
			Requester:      new(user()),
			ShowsRequester: oneIn(2),
			Reactions:      []*ImportedReaction{{Key: "ok", Users: []uint32{user()}}},
		})
	}
	for range g.IntN(4) {
		c.Memberships = append(c.Memberships, &ImportedMembership{
			User:         user(),
			Role:         []Role{0, RoleBanned, RoleInvited, RoleReader, RoleMember, RoleModerator, RoleOwner}[g.IntN(7)],
			Inviter:      names[user()],
			ThreadRoot:   key() * g.Uint64N(2),
			FirstVisible: key() * g.Uint64N(2),
			FirstUnread:  key(),
			Archived:     oneIn(3),
			Hidden:       []uint64{key(), key()},
		})
	}
	return c
}

// exportAll describes the records from a cursor on, which it reads in pages with
// a cost.
func exportAll(t *testing.T, v *View, rooms []uint64, from RoomExportCursor, cost int) (all []string) {
	SetTestExportCost(cost)
	defer SetTestExportCost(0)

	for range 100_000 {
		records, next, err := v.ExportRooms(rooms, from, 0)
		assert.NoError(t, err)
		for _, record := range records {
			all = append(all, fmt.Sprint(record))
		}
		if next == (RoomExportCursor{}) {
			return all
		}
		from = next
	}
	t.Fatalf("the export does not end at %v", from)
	return nil
}

// TestExport_FutureTime: after a restore that has set the clock back, an import
// would reject the messages from the future, and all that follow them.
func TestExport_FutureTime(t *testing.T) {
	h := newHarness(t)
	alice := h.addUser("alice")
	room := h.mustApply(alice, &CreateRoom{Name: "room"}).Room
	h.mustApply(alice, &SendMessage{Target: ToRoom(room), Text: "x"})

	v := h.newView()
	v.meta = proto.CloneOf(v.meta)
	v.meta.TimeMs -= 1000
	records, _, err := v.ExportRooms([]uint64{room}, RoomExportCursor{}, 0)
	assert.NoError(t, err)
	assert.Equal(t, v.meta.TimeMs, records[1].(ExportedMessage).TimeMS)
}
