package text

import (
	"iter"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/clipperhouse/uax29/v2/graphemes"
	"golang.org/x/text/width"
)

// charClass is the role of a character in the division of a text into words. A
// word is an emoji, or a run of letters of one class.
//
// The word boundaries of UAX 29 do not suit a search: they keep example.com
// together, and they need a dictionary for scripts without spaces.
type charClass uint8

const (
	classSpace charClass = iota
	classPunctuation
	classSymbol
	classEmoji

	// classLetter has digits, and the letters of scripts in which a noun begins
	// after a space.
	classLetter

	// classAttaching has the letters of scripts that attach articles and
	// prepositions to the front of a noun.
	classAttaching

	// classHangul has the letters of Korean, which joins nouns to each other
	// and to particles.
	classHangul

	// classUnspaced has the letters of scripts without spaces between words.
	classUnspaced
)

// symbolicPunctuation has the characters that Unicode counts as punctuation,
// although they stand for a word or belong to a name, as in C# and 5%.
const symbolicPunctuation = `#%&/@\§‰٪`

func charClassOf(r rune) charClass {
	switch {
	case isEmojiPart(r):
		return classEmoji
	case unicode.IsSpace(r) || unicode.IsControl(r):
		return classSpace
	case unicode.IsPunct(r) && !strings.ContainsRune(symbolicPunctuation, r):
		return classPunctuation
	case !unicode.In(r, unicode.Letter, unicode.Number, unicode.Mark):
		return classSymbol
	case unicode.In(r, unicode.Arabic, unicode.Hebrew, unicode.Syriac, unicode.Ethiopic):
		return classAttaching
	case unicode.Is(unicode.Hangul, r):
		return classHangul
	// The width also covers the signs of no single script, such as ー.
	case width.LookupRune(r).Kind() == width.EastAsianWide,
		unicode.In(r, unicode.Thai, unicode.Lao, unicode.Khmer, unicode.Myanmar, unicode.Tai_Le,
			unicode.New_Tai_Lue, unicode.Tai_Tham, unicode.Tai_Viet, unicode.Javanese, unicode.Balinese):
		return classUnspaced
	}
	return classLetter
}

// isEmojiPart reports whether a character is an emoji or occurs in the
// composition of one (UTS 51, section 1.4).
func isEmojiPart(r rune) bool {
	return isPictograph(r) || unicode.Is(unicode.Regional_Indicator, r) ||
		r == zeroWidthJoiner || r == keycap || isTag(r) || isSkinTone(r)
}

// AppendWords appends the words of a text to b. The words are folded as by
// [Fold], and have one space before, between and after them. Each emoji is one
// word.
//
// If withSigns is true, each symbol and each punctuation mark is a word too,
// and white space becomes a second space. Then "C#" differs from "C" and from
// "C #".
//
// Otherwise, if users also spell a word of the text in another way, a line feed
// and the words in that spelling follow.
func AppendWords(b []byte, s string, withSigns bool) []byte {
	b = appendWords(b, s, withSigns)
	if !withSigns {
		if other := otherSpelling(s); other != s {
			b = appendWords(append(b, '\n'), other, false)
		}
	}
	return b
}

func appendWords(b []byte, s string, withSigns bool) []byte {
	b = append(b, ' ')
	if !withSigns && isPlainASCII(s) {
		return appendASCIIWords(b, s)
	}

	s = Fold(s)
	previous := classSpace
	for s != "" {
		class, size := nextChars(s)
		if class != previous {
			b = endWord(b)
		}
		switch {
		case class >= classLetter:
			b = append(b, s[:size]...)
		case class == classEmoji:
			for emoji := graphemes.FromString(s[:size]); emoji.Next(); {
				b = append(append(b, emoji.Value()...), ' ')
			}
		case withSigns && class != classSpace:
			b = append(append(b, s[:size]...), ' ')
		case withSigns && previous != classSpace:
			b = append(b, ' ')
		}
		previous = class
		s = s[size:]
	}
	return endWord(b)
}

// nextChars returns the class and the size in bytes of the next part of a
// folded text: one character, a run of emoji, or a run of ASCII letters and
// digits.
func nextChars(s string) (class charClass, size int) {
	for size < len(s) && isSmallOrDigit(s[size]) {
		size++
	}
	if size > 0 && isKeycap(s[size-1:]) {
		size--
	}
	if size > 0 {
		return classLetter, size
	}

	r, size := utf8.DecodeRuneInString(s)
	class = lookupChar(r).class
	if class != classEmoji && !isKeycap(s) {
		return class, size
	}

	for _, r := range s[size:] {
		if lookupChar(r).class != classEmoji {
			break
		}
		size += utf8.RuneLen(r)
	}
	return classEmoji, size
}

// isKeycap reports whether a folded text begins with an emoji such as 1️⃣.
func isKeycap(s string) bool {
	return strings.HasPrefix(s[1:], string(keycap)) && strings.Contains("0123456789#*", s[:1])
}

// appendASCIIWords is the fast path for the most frequent texts.
func appendASCIIWords(b []byte, s string) []byte {
	n := len(b)
	previous := byte(' ')
	b = append(b, s...)
	for _, c := range b[n:] {
		c = foldedASCII[c]
		b[n] = c
		if c|previous != ' ' { // not a second space
			n++
		}
		previous = c
	}
	return endWord(b[:n])
}

// foldedASCII has the small letter or the digit for each ASCII character, and a
// space for all other characters.
var foldedASCII = func() (table [256]byte) {
	for c := range table {
		table[c] = byte(unicode.ToLower(rune(c)))
		if !isSmallOrDigit(table[c]) {
			table[c] = ' '
		}
	}
	return table
}()

func isSmallOrDigit(c byte) bool { return ('a' <= c && c <= 'z') || ('0' <= c && c <= '9') }

func endWord(b []byte) []byte {
	if b[len(b)-1] == ' ' {
		return b
	}
	return append(b, ' ')
}

// Keys yields the parts of words by which an index can find them. words is a
// result of [AppendWords], or [Term.Words]. If a text has a term, the keys of
// the text include all keys of the term. A short word may have no key.
//
// A term can end anywhere in a word, so the keys of a word are some of its
// prefixes. In scripts where a term can also begin anywhere, the keys are all
// sequences of a few letters. An emoji is its own key.
func Keys(words []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for start, end := 0, 0; start < len(words); start = end + 1 {
			// Only spaces and line feeds separate the words, so this loop
			// can be much faster than bytes.FieldsSeq.
			end = start
			for end < len(words) && words[end] > ' ' {
				end++
			}
			word := words[start:end]
			if len(word) == 0 {
				continue
			}

			more := true
			switch r, _ := utf8.DecodeRune(word); lookupChar(r).class {
			case classEmoji:
				more = yield(word)
			case classLetter:
				more = yieldPrefixes(word, yield)
			// The more letters a script has, the fewer make a rare sequence.
			case classAttaching:
				more = yieldNGrams(word, 3, yield)
			case classHangul:
				more = yieldNGrams(word, 2, yield)
			case classUnspaced:
				more = yieldNGrams(word, 1, yield)
			}
			if !more {
				return
			}
		}
	}
}

// yieldPrefixes yields the prefixes of 3, 5, 7 and 10 characters. All prefixes
// would make an index three times as large as whole words do.
func yieldPrefixes(word []byte, yield func([]byte) bool) bool {
	for end, n := 0, 1; end < len(word) && n <= 10; n++ {
		_, size := utf8.DecodeRune(word[end:])
		end += size
		isKey := n == 3 || n == 5 || n == 7 || n == 10
		if isKey && !yield(word[:end]) {
			return false
		}
	}
	return true
}

// yieldNGrams yields all sequences of n characters.
func yieldNGrams(word []byte, n int, yield func([]byte) bool) bool {
	for start, end := 0, 0; end < len(word); {
		_, size := utf8.DecodeRune(word[end:])
		end += size
		n--
		if n > 0 {
			continue
		}

		if !yield(word[start:end]) {
			return false
		}
		_, size = utf8.DecodeRune(word[start:])
		start += size
	}
	return true
}
