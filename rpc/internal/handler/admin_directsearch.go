package handler

import (
	"cmp"
	"slices"
	"strings"

	"example.com/chat/internal/state"
	"example.com/chat/internal/state/namecache"
	"example.com/chat/rpc/internal/text"
)

// A direct room has no name, and lists show its users instead, such as "erin,
// kim". So a search finds it through the accounts that match.

// These limit the accounts, and their rooms, that one round of a search examines.
// A pattern that matches more of them must be completed.
const (
	maxDirectSearchAccounts = 100
	maxDirectSearchRooms    = 20_000
)

// directSearch finds the direct rooms for a call of ListRooms.
type directSearch struct {
	raw      string       // the pattern of the request
	words    text.Pattern // the same without its commas
	account  uint64       // whose rooms are listed, or 0
	onlyHeld bool
}

// findDirectRooms returns the matches with a rank whose IDs are greater than
// above, sorted by ID. The view keeps the errors.
func (s adminService) findDirectRooms(v *state.View, q directSearch, rank, above uint64) []state.Room {
	parts := q.words.Parts()
	if len(parts) == 0 || (rank != rankWholeName && rank != rankPartOfName) {
		return nil
	}

	accounts := []uint64{q.account}
	if q.account == 0 {
		accounts = s.findDirectUsers(v, q)
	}

	var found []state.Room
	left := maxDirectSearchRooms
	for _, account := range accounts {
		if left <= 0 {
			break
		}
		_, _ = v.ManagedRooms(account, above, left, nil, func(room state.Room) bool {
			left--
			if room.Kind != state.DirectRoom || (q.onlyHeld && !room.LegalHold) {
				return true
			}

			names := []string{room.Peer}
			if q.account == 0 {
				room, _ = v.ManagedRoom(room.ID)
				names = room.OtherMembers
			}
			if r, matches := q.rankOf(names); matches && r == rank {
				found = append(found, room)
			}
			return true
		})
	}

	slices.SortFunc(found, func(a, b state.Room) int { return cmp.Compare(a.ID, b.ID) })
	return slices.CompactFunc(found, func(a, b state.Room) bool { return a.ID == b.ID })
}

// findDirectUsers returns accounts of which each match has one. The account whose
// whole name the pattern begins with is first.
func (s adminService) findDirectUsers(v *state.View, q directSearch) (accounts []uint64) {
	first, _, _ := strings.Cut(q.raw, ",")
	name, _ := s.accountName("pattern", strings.TrimSpace(first)) // no account has an empty name
	exact, _ := v.AccountID(name)
	if exact != 0 {
		accounts = append(accounts, exact)
	}

	longest := slices.MaxFunc(q.words.Parts(), func(a, b string) int { return cmp.Compare(len(a), len(b)) })
	query := &state.NameQuery{
		Fold:    text.FoldName,
		Parts:   []string{longest},
		Matches: func(e namecache.Entry) bool { return strings.Contains(e.FoldedName, longest) },
	}
	_, _ = v.Accounts("", maxDirectSearchAccounts, query, func(a state.Account) bool {
		if a.ID != exact {
			accounts = append(accounts, a.ID)
		}
		return true
	})
	return accounts
}

// rankOf returns the rank of a direct room that a list shows with these names.
func (q directSearch) rankOf(names []string) (rank uint64, matches bool) {
	whole := text.ParsePattern(q.raw)
	isWhole := func(name string) bool { return whole.Equals(text.FoldName(name)) }
	row := strings.Join(names, ", ")
	if isWhole(row) || slices.ContainsFunc(names, isWhole) {
		return rankWholeName, true
	}
	return rankPartOfName, q.words.Matches(text.FoldName(row), "")
}

func newDirectSearch(pattern string, account uint64, onlyHeld bool) directSearch {
	return directSearch{
		raw:      pattern,
		words:    text.ParsePattern(strings.ReplaceAll(pattern, ",", " ")),
		account:  account,
		onlyHeld: onlyHeld,
	}
}

// mergeRooms adds sorted rooms to a list that calls f in the order of the IDs.
// The list and mergeRooms return the ID at which they have stopped, or 0 at the end.
func mergeRooms(rooms []state.Room, list func(f func(state.Room) bool) (uint64, error), f func(state.Room) bool) (uint64, error) {
	var stop uint64
	visit := func(room state.Room) bool {
		if !f(room) {
			stop = room.ID
		}
		return stop == 0
	}
	visitUpTo := func(id uint64) bool {
		for ; stop == 0 && len(rooms) > 0 && rooms[0].ID <= id; rooms = rooms[1:] {
			visit(rooms[0])
		}
		return stop == 0
	}

	var last uint64 // of the list
	next, err := list(func(room state.Room) bool {
		last = room.ID
		return visitUpTo(room.ID) && visit(room)
	})
	visitUpTo(cmp.Or(next, rankStep))

	if isComplete := stop == last && len(rooms) == 0; isComplete {
		return next, err
	}
	return cmp.Or(stop, next), err
}
