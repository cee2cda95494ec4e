// Package text is the one package that knows human text: which spellings mean
// the same word, where words and emoji begin and end, what a label may contain,
// and which names look alike.
//
// The results depend on the version of Unicode, which can differ between nodes.
// The replicated state therefore never calls this package. A handler calls it,
// and puts the result into its command.
//
// All functions are safe for concurrent use.
package text

import (
	"strings"
	"sync/atomic"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"
)

//go:generate go run letters_gen.go

// Fold reduces a text to what a user types to find it, so that all spellings of
// a word have the same bytes. The result is for comparisons, not for display.
//
// Fold removes case, compatibility forms such as full-width letters, accents,
// strokes, the optional vowel marks of Arabic and Hebrew, and invisible
// characters. It gives one form to digits, to apostrophes, to dashes, to
// hiragana and katakana, and to letters that differ only by the keyboard. Marks
// that make another letter stay, as in й, ぎ and का. An emoji loses its
// variation selectors, skin tone, gender sign, hair and direction. Bytes that
// are not UTF-8 become U+FFFD.
//
// Folding a result again does not change it.
func Fold(s string) string {
	if isPlainASCII(s) {
		return strings.ToLower(s)
	}

	s = norm.NFC.String(strings.ToValidUTF8(s, "\ufffd"))
	var b strings.Builder
	b.Grow(len(s))
	inEmoji := false
	for i, r := range s {
		if inEmoji && isSkinTone(r) {
			continue
		}
		c := lookupChar(r)
		if c.folded != "" {
			b.WriteString(c.folded)
			inEmoji = c.class == classEmoji
		} else if inEmoji && continuesEmoji(s[i:]) {
			b.WriteRune(r)
		}
	}

	// Folding can bring a letter and its mark together, as in the half-width
	// ｷﾞ.
	return norm.NFC.String(foldEmojiVariants(b.String()))
}

// continuesEmoji reports whether the invisible character at the start of s
// belongs to the emoji before it: a joiner before a further emoji, or a tag of
// a flag (UTS 51, section 1.4.5).
func continuesEmoji(s string) bool {
	if rest, ok := strings.CutPrefix(s, "\u200d"); ok {
		next, _ := utf8.DecodeRuneInString(rest)
		return lookupChar(next).class == classEmoji && lookupChar(next).folded != "" && !isSkinTone(next)
	}
	r, _ := utf8.DecodeRuneInString(s)
	return lookupChar(r).class == classEmoji
}

func isPlainASCII(s string) bool {
	for i := range len(s) {
		if s[i] >= utf8.RuneSelf {
			return false
		}
	}
	return true
}

// char has the properties of a character that a search needs.
type char struct {
	folded string // empty if the character is ignored
	class  charClass
}

const charsPerPage = 128

// firstRareChar begins the planes of Unicode that have only rare ideographs,
// invisible characters, and characters for private use.
const firstRareChar = 0x20000

// charPages holds the properties of the characters in the first two planes of
// Unicode, because computing them takes a hundred times as long as reading
// them. A page is computed at its first use. All pages together have 4 MiB.
var charPages [firstRareChar / charsPerPage]atomic.Pointer[[charsPerPage]char]

func lookupChar(r rune) char {
	if r >= firstRareChar {
		return newChar(r)
	}

	page := charPages[r/charsPerPage].Load()
	if page == nil {
		page = new([charsPerPage]char)
		for i := range page {
			page[i] = newChar(r - r%charsPerPage + rune(i))
		}
		charPages[r/charsPerPage].Store(page)
	}
	return page[r%charsPerPage]
}

func newChar(r rune) char {
	class := charClassOf(r)
	switch {
	case unicode.In(r, unicode.Cf, unicode.Variation_Selector, unicode.Other_Default_Ignorable_Code_Point):
		return char{"", class}
	case class == classEmoji || (class == classHangul && unicode.IsLetter(r)):
		// The compatibility form of ™ would be letters, and that of the Korean
		// letters ㅋㅠ would be one syllable.
		return char{string(r), class}
	case r >= firstRareChar:
		// No page holds the result, so a text of these characters would make
		// each search slow. They have neither case nor accents.
		return char{norm.NFKC.String(string(r)), class}
	}

	var folded string
	for _, part := range norm.NFKC.String(string(r)) {
		folded += foldChar(part)
	}
	// A symbol that abbreviates a word, as in №5, must not join the next word.
	if class == classSymbol && utf8.RuneCountInString(folded) > 1 {
		folded += " "
	}
	return char{folded, class}
}

// foldChar folds a character that has no compatibility form.
func foldChar(r rune) (folded string) {
	if base, ok := baseLetters[unicode.ToLower(r)]; ok {
		return base
	}
	if unicode.IsSymbol(r) && !unicode.Is(unicode.Dash, r) { // the stroke of ≠ is not an accent
		return string(r)
	}

	for _, part := range norm.NFD.String(string(r)) {
		if isOptionalMark(part) {
			continue
		}
		// Case folding alone turns the small letters of Cherokee into capitals.
		for _, small := range strings.ToLower(cases.Fold().String(string(part))) {
			folded += foldVariant(small)
		}
	}
	return folded
}

// isOptionalMark reports whether writers may leave out a combining mark. The
// canonical combining class tells the kinds of marks apart (UAX 44, section
// 5.7.4). The other classes have the vowels and tones of South and Southeast
// Asia, and the voicing marks of Japanese, which all make another word.
func isOptionalMark(r rune) bool {
	const (
		overlay          = 1
		nukta            = 7
		firstHebrewPoint = 10
		lastSyriacPoint  = 36
		firstAccent      = 200
	)

	class := norm.NFD.PropertiesString(string(r)).CCC()
	isVowelPoint := firstHebrewPoint <= class && class <= lastSyriacPoint
	return class == overlay || class == nukta || isVowelPoint || class >= firstAccent
}

// keyboardVariants replaces characters that users type for each other, although
// no property of Unicode relates them.
var keyboardVariants = strings.NewReplacer(
	"\u0671", "\u0627", // alef wasla: alef
	"\u0629", "\u0647", "\u06c1", "\u0647", "\u06d5", "\u0647", // teh marbuta, heh goal, ae: heh
	"\u0649", "\u064a", "\u06cc", "\u064a", // alef maksura, Farsi yeh: yeh
	"\u06a9", "\u0643", // keheh: kaf
	"\u0901", "\u0902", // candrabindu: anusvara
	// Older keyboards write the chillus of Malayalam and the khanda ta of
	// Bengali as a consonant, a virama and a joiner (Unicode, chapter 12).
	"\u0d7a", "\u0d23\u0d4d", "\u0d7b", "\u0d28\u0d4d", "\u0d7c", "\u0d30\u0d4d",
	"\u0d7d", "\u0d32\u0d4d", "\u0d7e", "\u0d33\u0d4d", "\u0d7f", "\u0d15\u0d4d",
	"\u09ce", "\u09a4\u09cd",
	"‘", "'", "’", "'", "ʻ", "'", "ʼ", "'",
)

// foldVariant returns the usual form of a small letter without marks, of a
// digit, or of a sign.
func foldVariant(r rune) string {
	if base, ok := baseLetters[r]; ok {
		return base
	}

	switch {
	case unicode.IsDigit(r):
		// Unicode encodes all digits in runs from 0 to 9.
		first := r
		for unicode.IsDigit(first - 1) {
			first--
		}
		return string('0' + (r-first)%10)
	case unicode.Is(unicode.Dash, r):
		return "-"
	case 'ァ' <= r && r <= 'ヶ':
		return string(r - 'ァ' + 'ぁ')
	}
	return keyboardVariants.Replace(string(r))
}
