package handler

import (
	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/state"
	"example.com/chat/internal/state/namecache"
	"example.com/chat/rpc/internal/text"
)

// These are the limits of ListMembersRequest.mention_texts.
const (
	maxMentionTexts     = 200
	maxMentionTextBytes = 1024
)

// namePattern is the field pattern of a list of accounts, rooms or members.
type namePattern struct {
	text.Pattern
	raw string

	// mentions, if not nil, must also have one of the names of a match.
	mentions *text.Prefixes
}

func parseNamePattern(pattern string) (namePattern, error) {
	if err := checkSize("pattern", pattern, maxInputBytes); err != nil {
		return namePattern{}, err
	}
	return namePattern{Pattern: text.ParsePattern(pattern), raw: pattern}, nil
}

// parseMentionTexts parses the field mention_texts. It returns nil without texts.
func parseMentionTexts(texts []string) (mentions *text.Prefixes, err error) {
	if len(texts) > maxMentionTexts {
		return nil, grpcerr.Invalid("mention_texts", "has %d texts, at most %d are allowed", len(texts), maxMentionTexts)
	}
	for _, s := range texts {
		if err := checkSize("mention_texts", s, maxMentionTextBytes); err != nil {
			return nil, err
		}
	}

	if len(texts) > 0 {
		mentions = text.NewPrefixes(texts)
	}
	return mentions, nil
}

func (p namePattern) matchesAll() bool { return len(p.Parts()) == 0 && p.mentions == nil }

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
		case p.mentions != nil && !p.mentions.Has(e.FoldedDisplayName) && !p.mentions.Has(e.FoldedName):
			return false
		case s.isID(e.Name):
			return e.Name == p.raw || p.Matches("", e.FoldedDisplayName)
		default:
			return p.matchesEntry(e)
		}
	})
}
