package text

import (
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// TestFold_EachCharacter: a character folds as its capital, its small form and
// its decomposition do, and the result is final.
func TestFold_EachCharacter(t *testing.T) {
	for r := range rune(0x20000) {
		if !unicode.IsGraphic(r) || unicode.Is(unicode.Han, r) {
			continue
		}
		s := string(r)
		want := Fold(s)
		spellings := []string{want, norm.NFD.String(s)}
		if unicode.IsLetter(r) { // Ⓜ is an emoji, but ⓜ is not
			spellings = append(spellings, strings.ToUpper(s), strings.ToLower(s))
		}
		for _, other := range spellings {
			if got := Fold(other); got != want {
				t.Errorf("%+q folds to %+q, but %+q to %+q", s, want, other, got)
			}
		}
	}
}

func FuzzFold(f *testing.F) {
	for _, tt := range searchCases {
		f.Add(tt.text)
	}
	f.Add("\xff\u200d👍\u200d\u00ad🏽か\u00ad\u3099" + strings.Repeat("\u0e48\u0e38", 40))
	f.Fuzz(func(t *testing.T, s string) {
		folded := Fold(s)
		if again := Fold(folded); again != folded || !utf8.ValidString(folded) {
			t.Errorf("%+q folds to %+q, and then to %+q", s, folded, again)
		}
	})
}
