package text

import (
	"strings"
	"unicode"

	"go.mau.fi/util/confusable"
)

// Skeleton returns a string that is equal for names that look alike, such as
// "alice" in Latin and in Cyrillic letters. It is the skeleton of UTS 39,
// without the marks that a reader cannot see (section 5.4): a repeated mark,
// and a dot above a letter that has a dot already.
//
// The name must be in the case in which it is shown. In lower case, 1 looks
// like l and rn like m, but 0 does not look like o. No digit looks like another
// digit, so numbered names never collide. Accents count.
//
// A skeleton is not for display, and can change with the version of Unicode.
func Skeleton(name string) string {
	var previous rune
	return strings.Map(func(r rune) rune {
		const dotAbove, dotlessJ = '\u0307', '\u0237'
		if r == dotlessJ { // UTS 39 maps only the dotless i to its letter
			r = 'j'
		}
		if r == previous && unicode.Is(unicode.Mn, r) || r == dotAbove && unicode.Is(unicode.Soft_Dotted, previous) {
			return -1
		}
		previous = r
		return r
	}, confusable.Skeleton(name))
}
