package handler

import (
	"example.com/chat/internal/state"
	"example.com/chat/internal/state/namecache"
	"example.com/chat/rpc/internal/text"
)

// namePattern is the field pattern of a list of accounts, rooms or members.
type namePattern struct {
	text.Pattern
	raw string
}

func parseNamePattern(pattern string) (namePattern, error) {
	if err := checkSize("pattern", pattern, maxInputBytes); err != nil {
		return namePattern{}, err
	}
	return namePattern{text.ParsePattern(pattern), pattern}, nil
}

func (p namePattern) matchesAll() bool { return len(p.Parts()) == 0 }

func (p namePattern) matchesEntry(e namecache.Entry) bool {
	return p.Matches(e.FoldedName, e.FoldedDisplayName)
}

// query returns the query for all matches of the pattern.
func (p namePattern) query() *state.NameQuery {
	if p.matchesAll() {
		return nil
	}
	return p.queryFunc(p.matchesEntry)
}

// queryFunc returns the query for some matches of the pattern.
func (p namePattern) queryFunc(matches func(namecache.Entry) bool) *state.NameQuery {
	return &state.NameQuery{Fold: text.FoldName, Parts: p.Parts(), Matches: matches}
}

// userQuery returns the query with which users search for other users. It omits
// the accounts with one of some flags. A few letters occur in many random IDs, so
// an ID matches only as a whole.
func (s *Service) userQuery(p namePattern, omitted namecache.Flags) *state.NameQuery {
	return p.queryFunc(func(e namecache.Entry) bool {
		switch {
		case e.Flags.Has(omitted):
			return false
		case s.isID(e.Name):
			return e.Name == p.raw || p.Matches("", e.FoldedDisplayName)
		default:
			return p.matchesEntry(e)
		}
	})
}
