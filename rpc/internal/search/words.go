package search

import (
	"bytes"
	"unicode/utf8"

	"example.com/chat/internal/state"
	"example.com/chat/rpc/internal/text"
)

func (s *pageSearch) matches(m *state.MessageRecord) bool {
	if m.DeleteTimeMs != 0 || s.Sender != 0 && m.Sender != s.Sender || m.TimeMs < s.StartMS || m.TimeMs >= s.EndMS {
		return false
	}
	return s.hasTerms(m, false) && s.hasTerms(m, true)
}

// hasTerms reports whether a message has all terms with this value of
// WithSigns.
func (s *pageSearch) hasTerms(m *state.MessageRecord, withSigns bool) bool {
	var words []byte
	for _, term := range s.Terms {
		if term.WithSigns != withSigns {
			continue
		}
		if words == nil {
			words = s.foldMessage(m, withSigns)
		}
		if !bytes.Contains(words, term.Words) {
			return false
		}
	}
	return true
}

// foldMessage returns the words in the text of a message and in the names of
// its attachments, in the form of [text.AppendWords]. The result is valid until
// the next call.
func (s *pageSearch) foldMessage(m *state.MessageRecord, withSigns bool) []byte {
	s.words = s.words[:0]
	add := func(part string) {
		start := len(s.words)
		// No term has a line feed, so no phrase continues in the next part.
		s.words = append(text.AppendWords(s.words, part, withSigns), '\n')
		if utf8.RuneCountInString(part) < len(part) {
			// One character can fold to many, or to none.
			s.budget -= max(len(part), len(s.words)-start) / foldedBytesPerUnit
		}
	}
	add(m.Text)
	for _, a := range m.Attachments {
		add(a.Name)
	}
	return s.words
}
