package text

import (
	"slices"
	"strings"
)

// Prefixes is the set of the beginnings of some texts. It finds the names that
// a message can mention, although nothing in the message says where a name ends.
type Prefixes struct {
	texts []string // folded and sorted
}

// NewPrefixes returns the beginnings of some texts.
func NewPrefixes(texts []string) *Prefixes {
	p := &Prefixes{}
	for _, s := range texts {
		p.texts = append(p.texts, strings.TrimSpace(Fold(s)))
	}
	slices.Sort(p.texts)
	return p
}

// Has reports whether one of the texts begins with a name, which is a result of
// [FoldName]. No text begins with an empty name.
func (p *Prefixes) Has(name string) bool {
	name, _, _ = strings.Cut(name, spellingSeparator)
	name = strings.TrimSpace(name)

	// The texts that begin with the name directly follow it in the sort order.
	i, _ := slices.BinarySearch(p.texts, name)
	return name != "" && i < len(p.texts) && strings.HasPrefix(p.texts[i], name)
}
