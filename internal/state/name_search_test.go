package state

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/internal/state/namecache"
	"example.com/chat/internal/state/statetest"
)

// nameContains returns the query for the names and display names that contain a
// text in lower case.
func nameContains(part string) *NameQuery {
	return &NameQuery{Fold: strings.ToLower, Parts: []string{part}, Matches: func(e namecache.Entry) bool {
		return strings.Contains(e.FoldedName, part) || strings.Contains(e.FoldedDisplayName, part)
	}}
}

// TestNameSearch_Random compares each search for names with a plain scan, after
// random commands, restarts and gaps in the IDs. An old view searches too, and
// must neither see nor spoil the names of a new view.
func TestNameSearch_Random(t *testing.T) {
	heavy.OrRace(t)
	randomized.Run(t, randomized.Seeds{Count: 4}, func(t *testing.T, seed uint64) {
		h := newHarness(t)
		g := statetest.NewGenerator(seed)
		restart := func() {
			h.state = must.Get(Open(h.state.db, CurrentLevel))
			h.state.names.blockIDs = uint64(1 + g.IntN(8))
			h.state.names.directReads = 1 + g.IntN(2)
		}
		restart()

		old := h.newView()
		for range 400 {
			switch g.IntN(100) {
			case 0:
				restart()
			case 1:
				h.state.meta.LastId += 1 << 40 // as a restore does
			}
			h.applyRandom(g, 1)

			current := h.newView()
			for _, v := range []*View{old, current} {
				checkCachedNames(t, v)
				checkNameSearches(t, v, g)
			}
			checkCachedNames(t, old)
			old = current
		}
	})
}

// checkCachedNames compares the blocks that a view gets with its records.
func checkCachedNames(t *testing.T, v *View) {
	t.Helper()
	for _, s := range []*nameSearch{v.searchAccounts(anyName), v.searchRooms(anyName)} {
		for number := uint64(0); s.block(number) != nil; number = s.block(number).Next {
			got := slices.Collect(s.block(number).Find(nil, "", ""))
			want := slices.Collect(s.buildBlock(number).Find(nil, "", ""))
			if !slices.Equal(got, want) {
				t.Fatalf("entry %d: the cache has %v, want %v", v.Applied(), got, want)
			}
		}
	}
}

// checkNameSearches searches each kind of list for a part of one of its names.
func checkNameSearches(t *testing.T, v *View, g *statetest.Generator) {
	t.Helper()
	var listed []namecache.Entry
	add := func(id uint64, name, displayName string) bool {
		if name != "" {
			listed = append(listed, namecache.Entry{ID: id, FoldedName: strings.ToLower(name), FoldedDisplayName: strings.ToLower(displayName)})
		}
		return g.IntN(5) > 0
	}
	addAccount := func(a Account) bool { return add(a.ID, a.Name, a.DisplayName) }
	addRoom := func(r Room) bool { return add(r.ID, r.Name, r.DisplayName) }
	addMember := func(m Member) bool {
		a, _, _ := v.Account(m.Account) // the list returns the error
		return addAccount(a)
	}

	rooms := append(v.lastNumbers(kindPrefix(keyRoom)), 0)
	room := rooms[g.IntN(len(rooms))]
	accounts := append(v.lastNumbers(kindPrefix(keyAccount)), 0)
	account := accounts[g.IntN(len(accounts))]
	viewer := v.Viewer(account, SeesMembers)

	var name string // the next page begins after name or id
	var id uint64
	for i, readPage := range []func(limit int, q *NameQuery){
		func(limit int, q *NameQuery) { name = must.Get(v.Accounts(name, limit, q, addAccount)) },
		func(limit int, q *NameQuery) { name = must.Get(v.PublicRooms(account, name, limit, q, addRoom)) },
		func(limit int, q *NameQuery) { id = must.Get(v.AccountsInRooms(rooms, id, limit, q, addAccount)) },
		func(limit int, q *NameQuery) { id = must.Get(viewer.SearchMembers(room, id, 0, limit, q, addMember)) },
		func(limit int, q *NameQuery) { id = must.Get(v.ManagedRooms(0, id, limit, q, addRoom)) },
		func(limit int, q *NameQuery) { id = must.Get(v.ManagedRooms(account, id, limit, q, addRoom)) },
	} {
		readAll := func(limit int, q *NameQuery) []namecache.Entry {
			listed = nil
			for more := true; more; more = name != "" || id != 0 {
				readPage(limit, q)
			}
			return listed
		}

		all := readAll(math.MaxInt, nil)
		if len(all) == 0 {
			continue
		}
		sample := all[g.IntN(len(all))]
		part := sample.FoldedName + sample.FoldedDisplayName
		part = part[g.IntN(len(part)):]
		q := nameContains(part[:min(len(part), g.IntN(4))])

		want := slices.DeleteFunc(all, func(e namecache.Entry) bool { return !q.Matches(e) })
		if got := readAll(1+g.IntN(4), q); !slices.Equal(got, want) {
			t.Fatalf("entry %d, list %d, %q: got %v, want %v", v.Applied(), i, q.Parts, got, want)
		}
	}
}

// TestNameCache_Drop: an erased name leaves the memory at once, and an older view
// does not bring it back. A change of other data keeps the block.
func TestNameCache_Drop(t *testing.T) {
	h := newHarness(t)
	h.state.names.directReads = 2
	search := func(v *View) { must.Get(v.Accounts("", 9, anyName, func(Account) bool { return true })) }
	isCached := func() bool { return h.state.names.accounts.Get(0, math.MaxUint64) != nil }

	ann := h.addUser("ann")
	search(h.newView())
	assert.False(t, isCached(), "a short list needs no cache")

	for i := range 3 {
		h.addUser(fmt.Sprint("user", i))
	}
	old := h.newView()
	search(old)
	h.login(ann.Account, 1)
	h.mustApply(ann, &UpdateAccount{Data: new("data")})
	assert.True(t, isCached())

	h.mustApply(ann, &DeleteAccount{PasswordVersion: 1, Erase: true})
	search(old)
	assert.False(t, isCached())
}

// TestNameCache_Disabled: a disabled account has only a display name from the
// application. Random commands seldom get there.
func TestNameCache_Disabled(t *testing.T) {
	h := newHarness(t)
	ann := h.addUser("ann")
	h.mustApply(ann, &UpdateAccount{DisplayName: new("Ann")})
	checkCachedNames(t, h.newView())

	h.mustApply(Actor{}, &AdminUpdateAccount{Name: "ann", Disabled: new(true)})
	checkCachedNames(t, h.newView())

	h.mustApply(Actor{}, &SetHostProfile{Account: ann.Account, DisplayName: "Ann"})
	checkCachedNames(t, h.newView())
}

// TestNameSearch_OnlyOwnBlocks: a search in a small tenant does not read the names
// of the whole cluster.
func TestNameSearch_OnlyOwnBlocks(t *testing.T) {
	h := newHarness(t)
	h.state.names.blockIDs = 4
	h.state.names.directReads = 0
	room := h.mustApply(h.addUser("ann"), &CreateRoom{Name: "room"}).Room
	stranger := h.addUser("bob")

	must.Get(h.newView().AccountsInRooms([]uint64{room}, 0, 9, nameContains("bob"), nil))
	assert.Zero(t, h.state.names.accounts.Get(stranger.Account/4, math.MaxUint64))
}

// TestNameSearch_Canceled: a search that ends at any of its reads leaves no
// incomplete block in the cache.
func TestNameSearch_Canceled(t *testing.T) {
	h := newHarness(t)
	for i := range 9 {
		h.addUser(fmt.Sprint("user", i))
	}

	for limit := 0; ; limit++ {
		h.state.names = &nameCaches{blockIDs: 8, directReads: 1}
		v := h.newView()
		reads := 0
		v.StopWhen(func() error {
			reads++
			if reads > limit {
				return context.Canceled
			}
			return nil
		})

		_, err := v.Accounts("", 9, nameContains("8"), func(Account) bool { return true })
		checkCachedNames(t, h.newView())
		if reads <= limit {
			assert.NoError(t, err)
			return
		}
		assert.IsError(t, err, context.Canceled)
	}
}
