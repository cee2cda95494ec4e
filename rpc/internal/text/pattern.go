package text

import (
	"slices"
	"strings"
)

// spellingSeparator separates the spellings in a result of [FoldName]. It is not
// UTF-8, so no result of [Fold] has it.
const spellingSeparator = "\xff"

// FoldName returns the form of a name that a [Pattern] compares: the result of
// [Fold], and that for another spelling, such as "oneill" for "O'Neill".
func FoldName(name string) string {
	if other := otherSpelling(name); other != name {
		return Fold(name) + spellingSeparator + Fold(other)
	}
	return Fold(name)
}

// Pattern selects accounts or rooms by their names. The zero Pattern matches
// everything. A Pattern is not safe for concurrent use.
type Pattern struct {
	folded string
	words  [][]string // the parts of each word between its stars
}

// ParsePattern parses words that are separated by white space. In a word, *
// matches any characters.
func ParsePattern(s string) Pattern {
	p := Pattern{folded: Fold(s)}
	for word := range strings.FieldsSeq(p.folded) {
		if parts := strings.FieldsFunc(word, func(r rune) bool { return r == '*' }); len(parts) > 0 {
			p.words = append(p.words, parts)
		}
	}
	return p
}

// Parts returns the texts that each match has in its folded names. There are none
// if the pattern matches everything.
func (p Pattern) Parts() []string { return slices.Concat(p.words...) }

// Matches reports whether each word of the pattern occurs anywhere in the name
// or in the display name. Both are results of [FoldName].
func (p Pattern) Matches(name, displayName string) bool {
	for i, parts := range p.words {
		if !hasWord(displayName, parts) && !hasWord(name, parts) {
			// The next name probably lacks this word too. Otherwise, fifty words
			// that all names have would multiply the work of a search.
			p.words[0], p.words[i] = p.words[i], p.words[0]
			return false
		}
	}
	return true
}

// Equals reports whether the pattern is the whole of a name, which is a result
// of [FoldName].
func (p Pattern) Equals(name string) bool {
	spelling, _, _ := strings.Cut(name, spellingSeparator)
	return spelling == p.folded
}

func hasWord(name string, parts []string) bool {
	spelling, other, _ := strings.Cut(name, spellingSeparator)
	return containsInOrder(spelling, parts) || containsInOrder(other, parts)
}

func containsInOrder(s string, parts []string) (found bool) {
	for _, part := range parts {
		if _, s, found = strings.Cut(s, part); !found {
			return false
		}
	}
	return true
}
