package search

import (
	"bytes"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"

	"example.com/chat/fsm/state"
)

// Term is a sequence of case-folded words, with one space before, between and
// after the words. A search converts each message to the same form. The message
// then has the term exactly if it contains these bytes.
type Term []byte

// ParseTerms splits the text of a query into terms. White space separates the
// terms, except between double quotes, which make one term of a phrase. Terms
// without a word are omitted.
func ParseTerms(text string) (terms []Term) {
	for i, part := range strings.Split(quotes.Replace(text), `"`) {
		fields := strings.Fields(part)
		if i%2 == 1 {
			fields = []string{part}
		}
		for _, field := range fields {
			if term := appendWords(nil, field); len(term) > 1 {
				terms = append(terms, term)
			}
		}
	}
	return terms
}

// quotes replaces the typographic quotation marks that the keyboards of phones
// insert by plain double quotes.
var quotes = strings.NewReplacer("“", `"`, "”", `"`, "„", `"`)

// singleWords has the characters that each count as a word: emoji, and the
// characters of scripts without spaces between words.
var singleWords = []*unicode.RangeTable{
	unicode.Han, unicode.Hiragana, unicode.Katakana, unicode.So,
	unicode.Thai, unicode.Lao, unicode.Khmer, unicode.Myanmar,
}

// appendWords appends a text in the form of a Term.
func appendWords(b []byte, text string) []byte {
	if !isASCII(text) {
		text = norm.NFC.String(cases.Fold().String(text))
	}
	b = append(b, ' ')
	for _, r := range text {
		switch {
		case 'a' <= r && r <= 'z' || '0' <= r && r <= '9':
			b = append(b, byte(r))
		case 'A' <= r && r <= 'Z':
			b = append(b, byte(r-'A'+'a'))
		case r < utf8.RuneSelf || unicode.Is(unicode.Variation_Selector, r):
			b = endWord(b)
		case unicode.In(r, singleWords...):
			b = endWord(utf8.AppendRune(endWord(b), r))
		case unicode.In(r, unicode.Letter, unicode.Number, unicode.Mark):
			b = utf8.AppendRune(b, r)
		default:
			b = endWord(b)
		}
	}
	return endWord(b)
}

func endWord(b []byte) []byte {
	if b[len(b)-1] == ' ' {
		return b
	}
	return append(b, ' ')
}

func isASCII(text string) bool {
	for i := range len(text) {
		if text[i] >= utf8.RuneSelf {
			return false
		}
	}
	return true
}

// foldMessage returns the words in the text of a message and in the names of
// its attachments, in the form of a Term. The result is valid until the next
// call.
func (s *pageSearch) foldMessage(m *state.MessageRecord) []byte {
	s.words = s.words[:0]
	add := func(text string) {
		if !isASCII(text) {
			s.budget -= len(text) / foldedBytesPerUnit
		}
		s.words = appendWords(s.words, text)
	}
	add(m.Text)
	for _, a := range m.Attachments {
		add(a.Name)
	}
	return s.words
}

func (s *pageSearch) matches(m *state.MessageRecord) bool {
	if m.DeleteTimeMs != 0 || s.Sender != 0 && m.Sender != s.Sender || m.TimeMs < s.StartMS || m.TimeMs >= s.EndMS {
		return false
	}
	words := s.foldMessage(m)
	for _, term := range s.Terms {
		if !bytes.Contains(words, term) {
			return false
		}
	}
	return true
}
