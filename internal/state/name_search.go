package state

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"sort"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/state/namecache"
)

// NameQuery selects accounts or rooms by their names. A nil *NameQuery selects
// all of them.
type NameQuery struct {
	// Fold returns the form of a name that Matches compares. The results are
	// cached, so all queries must have the same function.
	Fold func(name string) string

	// Parts are texts that each match has in its folded names. They spare most
	// calls of Matches.
	Parts []string

	Matches func(namecache.Entry) bool
}

// nameSearch applies a query to lists of accounts or rooms.
//
// Most lists are short, and a common name fills a page early. So a search begins
// by reading the records of each entry. Only if that takes long, it continues
// with the cache, which has all names of the cluster.
type nameSearch struct {
	view        *View
	query       *NameQuery
	source      nameSource
	directReads int // that are left

	// found has the results of matchesIn, because several lists can need them.
	found map[uint64][]uint64
}

func (v *View) searchAccounts(q *NameQuery) *nameSearch {
	return v.newNameSearch(q, v.names.ofAccounts())
}
func (v *View) searchRooms(q *NameQuery) *nameSearch { return v.newNameSearch(q, v.names.ofRooms()) }

func (v *View) newNameSearch(q *NameQuery, source nameSource) *nameSearch {
	return &nameSearch{view: v, query: q, source: source, directReads: v.names.directReads, found: map[uint64][]uint64{}}
}

// scanIDs is [View.scanIDs] for the IDs that match. limit counts only these.
//
// The list and the matches skip to each other's next ID. So a short list needs
// few blocks, and a rare name few entries of the list.
func (s *nameSearch) scanIDs(prefix []byte, above uint64, limit int, f func(id uint64) bool) (next uint64, err error) {
	v := s.view
	if s.query == nil || above == math.MaxUint64 {
		return v.scanIDs(prefix, above, limit, func(id uint64, _ []byte) bool { return f(id) })
	}

	list := v.newSeqIterator(prefix, above+1, math.MaxUint64, false)
	defer list.close()
	for list.value != nil {
		id := list.seq
		if candidate := s.nextCandidate(id); candidate > id {
			list.seek(candidate)
			continue
		}

		limit--
		isEnough := !f(id) || limit == 0
		list.move(list.iter.Next)
		if isEnough && list.value != nil {
			return id, v.err
		}
	}

	list.close() // which reports an error of the iterator
	return 0, v.err
}

// nextCandidate returns id if it matches, and otherwise a higher ID below which
// nothing matches.
func (s *nameSearch) nextCandidate(id uint64) uint64 {
	if s.directReads > 0 {
		if s.readAndMatch(id) {
			return id
		}
		return id + 1
	}

	size := s.view.names.blockIDs
	matches := s.matchesIn(id / size)
	if i, _ := slices.BinarySearch(matches, id); i < len(matches) {
		return matches[i]
	}
	return (id/size + 1) * size
}

// matchesIn returns the sorted IDs of the matches in a block.
func (s *nameSearch) matchesIn(number uint64) []uint64 {
	ids, isKnown := s.found[number]
	if isKnown {
		return ids
	}
	b := s.block(number)
	if b == nil {
		return nil
	}

	for e := range b.Find(s.query.Parts, "", "") {
		if s.query.Matches(e) {
			ids = append(ids, e.ID)
		}
	}
	slices.Sort(ids)
	s.found[number] = ids
	return ids
}

// scanNames is [View.scanNames] for the names that match. limit counts only
// these.
func (s *nameSearch) scanNames(letter byte, after string, limit int, f func(id uint64) bool) (next string, err error) {
	v := s.view
	if s.query == nil {
		return v.scanNames(letter, after, limit, func(_ string, id uint64) bool { return f(id) })
	}

	isEnough := false
	next, err = v.scanNames(letter, after, s.directReads, func(_ string, id uint64) bool {
		if s.readAndMatch(id) {
			limit--
			isEnough = !f(id) || limit == 0
		}
		return !isEnough
	})
	if next == "" || isEnough || err != nil {
		return next, err
	}

	for i, e := range s.firstByName(letter, next, limit) {
		if !f(e.ID) || i+1 == limit {
			return e.Name, v.err
		}
	}
	return "", v.err
}

// firstByName returns the first limit matches whose names follow after, among
// the entries that the names with a letter lead to.
func (s *nameSearch) firstByName(letter byte, after string, limit int) (first []namecache.Entry) {
	before := "" // once first is full, a further match must precede this name
	for b := s.block(0); b != nil; b = s.block(b.Next) {
		for e := range b.Find(s.query.Parts, after, before) {
			isListed := letter != keyPublic || e.Flags.Has(namecache.Public)
			if !isListed || !s.query.Matches(e) {
				continue
			}

			at := sort.Search(len(first), func(i int) bool { return first[i].Name > e.Name })
			if at == limit {
				break
			}
			first = slices.Insert(first[:min(len(first), limit-1)], at, e)
		}

		if len(first) == limit {
			before = first[limit-1].Name
		}
	}
	return first
}

// readAndMatch applies the query to the records of an ID.
func (s *nameSearch) readAndMatch(id uint64) bool {
	read := func(kind byte) (value []byte) {
		s.view.readValue(idKey(kind, id), func(v []byte) error {
			value = bytes.Clone(v)
			return nil
		})
		return value
	}

	s.directReads--
	e, ok := s.newEntry(id, read(s.source.mainKind), read(s.source.detailKind))
	return ok && s.query.Matches(e)
}

// newEntry decodes the records of an ID. ok is false if they have no names.
func (s *nameSearch) newEntry(id uint64, main, detail []byte) (e namecache.Entry, ok bool) {
	n, err := s.source.decode(main, detail)
	if err != nil {
		s.view.setError(idKey(s.source.mainKind, id), fmt.Errorf("%w: %w", chaterr.ErrCorrupt, err))
	}

	return namecache.Entry{
		ID:                id,
		Name:              n.name,
		FoldedName:        s.query.Fold(n.name),
		FoldedDisplayName: s.query.Fold(n.displayName),
		Flags:             n.flags,
	}, n != names{}
}
