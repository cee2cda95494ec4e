// Package caseless removes the case of names. It is the part of package text
// that the Go client needs, and links none of the large tables of that package.
package caseless

import (
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

// Name returns a name in small letters and in NFKC. The result is the same for
// the name in capitals and in small letters, by the rules of any language.
//
// The lower case of Unicode is not enough, because it depends on the language
// which small letter a capital stands for: I is i or the Turkish ı, SS is ss or
// the German ß, and Greek capitals have no accents. Name chooses the plain
// letters: Işık becomes işik, Groß becomes gross, and Νίκος becomes νικος.
func Name(name string) string {
	if !strings.ContainsFunc(name, func(r rune) bool { return r > unicode.MaxASCII }) {
		return strings.ToLower(name)
	}

	const dotAbove = '\u0307'
	var small []rune
	var base rune // the last character that is not a mark
	for _, r := range norm.NFKD.String(name) {
		if unicode.Is(unicode.Mn, r) {
			isDotOfI := base == 'i' && r == dotAbove
			if !unicode.Is(unicode.Greek, base) && !isDotOfI {
				small = append(small, r)
			}
			continue
		}

		base = unicode.ToLower(unicode.ToUpper(r))
		if base == 'ß' {
			small = append(small, 's')
			base = 's'
		}
		small = append(small, base)
	}

	// Greek has another sigma for the end of a word.
	for i, r := range small {
		if r != 'σ' {
			continue
		}
		followsLetter := i > 0 && unicode.IsLetter(small[i-1])
		endsWord := i == len(small)-1 || !unicode.IsLetter(small[i+1])
		if followsLetter && endsWord {
			small[i] = 'ς'
		}
	}
	return norm.NFC.String(string(small))
}
