package client

import (
	"context"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"example.com/chat/rpc/internal/text/caseless"
	"example.com/chat/rpc/internal/text/literal"
)

// rpc/web/js/client/api/mention.ts has the same rule. testdata/mentions.json
// tests both.

const (
	maxMentions         = 50  // the limit of the cluster
	maxMentionSigns     = 200 // bounds the work for one text
	maxMentionRunes     = 256 // the longest display name
	maxPatternRunes     = 32
	maxAccountsBatch    = 100
	maxNameRunes        = 64
	memberSearchTimeout = 2 * time.Second
	mentionTimeout      = 3 * time.Second
	everyoneName        = "everyone"
)

// FindMentions returns the values of [Draft.Mentions] and
// [Draft.MentionsEveryone] for a text. Of members, it reads Name, NameIsID
// and DisplayName. [Client.FindMentions] also finds the members.
//
// A mention is @ or ＠ and the longest name or display name that follows, in any
// case, or "everyone". A name wins over an equal display name, and a display
// name that several members share mentions nobody. In scripts with spaces, a
// mention is not part of a word: @marathon and team@mara do not mention mara,
// but 请问@maraさん does. Links mention nobody, nor does code in backticks or
// between lines of ~~~. Only the first 200 signs count, and the result has at
// most 50 names. A member with [Account.NameIsID] is mentioned only by the
// display name, and the result has the ID.
func FindMentions(text string, members []Account) (names []string, everyone bool) {
	owners := map[string]string{} // the value is empty for an ambiguous key
	for _, m := range members {
		key := mentionKey(strings.TrimSpace(m.DisplayName))
		if owner, ok := owners[key]; ok && owner != m.Name {
			owners[key] = ""
		} else {
			owners[key] = m.Name
		}
	}
	for _, m := range members {
		if !m.NameIsID {
			owners[mentionKey(m.Name)] = m.Name
		}
	}
	owners[everyoneName] = ""

	scanMentions(text, func(rest []rune) int {
		for n := len(rest); n > 0; n-- {
			if continuesWord(rest, n) {
				continue
			}
			key := mentionKey(string(rest[:n]))
			name, ok := owners[key]
			if !ok {
				continue
			}

			if key == everyoneName {
				everyone = true
			} else if name != "" && len(names) < maxMentions && !slices.Contains(names, name) {
				names = append(names, name)
			}
			return n
		}
		return 0
	})
	return names, everyone
}

// FindMentions applies the function [FindMentions] to the members of a
// conversation. It loads only members who match a word after an @, so a text
// without @ needs no call.
//
// A mention must not hold up its message. So the search among the members ends
// after 2 s, which can be too short for a room with tens of thousands. Names
// are then still found, but display names only among the members who were
// searched. If no node responds within 3 s, the word after each @ counts as a
// name. The cluster drops the names of those who cannot read the room.
func (c *Client) FindMentions(ctx context.Context, to Target, text string) (names []string, everyone bool) {
	var patterns, possible []string
	var guesses []Account
	scanMentions(text, func(rest []rune) int {
		n := 1
		if isWordRune(rest[0]) {
			for n < min(len(rest), maxPatternRunes) && isWordRune(rest[n]) && continuesWord(rest, n) {
				n++
			}
		}
		patterns = append(patterns, string(rest[:n]))

		lacksSpaces := !isWordRune(rest[0]) // the script has none between words
		for continuesWord(rest, n) || (lacksSpaces && n < len(rest) && unicode.IsLetter(rest[n])) {
			n++
		}
		guesses = append(guesses, Account{Name: mentionKey(string(rest[:n]))})
		possible = append(possible, possibleNames(rest)...)
		return 0
	})
	if len(patterns) == 0 {
		return nil, false
	}

	ctx, cancel := context.WithTimeout(c.bindLogin(ctx), mentionTimeout)
	defer cancel()
	slices.Sort(patterns)
	found, isComplete := c.matchingMembers(ctx, to, slices.Compact(patterns))
	if !isComplete {
		found = append(found, possible...)
	}

	slices.Sort(found)
	var members []Account
	for batch := range slices.Chunk(slices.Compact(found), maxAccountsBatch) {
		accounts, err := c.Accounts(ctx, batch...)
		if err != nil {
			return FindMentions(text, guesses)
		}
		members = append(members, accounts...)
	}
	return FindMentions(text, members)
}

// matchingMembers returns at least the names of the members who match one of
// the patterns. If the search fails, it returns the names that it has found.
func (c *Client) matchingMembers(ctx context.Context, to Target, patterns []string) (names []string, isComplete bool) {
	if to.user != "" {
		return []string{to.user}, true
	}

	ctx, cancel := context.WithTimeout(ctx, memberSearchTimeout)
	defer cancel()
	for _, pattern := range patterns {
		for m, err := range c.SearchMembers(ctx, to.room, pattern) {
			if err != nil {
				return names, false
			}
			if m.Name != "" {
				names = append(names, m.Name)
			}
		}
	}
	return names, true
}

// possibleNames returns the names with which the text after a sign can begin.
func possibleNames(rest []rune) (names []string) {
	for n := 1; n <= min(len(rest), maxNameRunes) && !unicode.IsSpace(rest[n-1]); n++ {
		if !continuesWord(rest, n) && !unicode.IsPunct(rest[n-1]) {
			names = append(names, mentionKey(string(rest[:n])))
		}
	}
	return names
}

// scanMentions calls match with the text after each sign that can begin a
// mention. match returns the number of runes that belong to the mention.
func scanMentions(text string, match func(rest []rune) int) {
	text = string([]rune(text)) // replaces invalid bytes, whose length would change below
	at := 0
	for signs := 0; signs < maxMentionSigns; {
		start, next, ok := literal.Next(text, at)
		if !ok {
			return
		}
		token := text[start:next]
		at = next

		isSign := token == "@" || token == "＠"
		if isSign && mayPrecedeMention(text[:start]) {
			signs++
			end := min(len(text), at+utf8.UTFMax*maxMentionRunes)
			rest := []rune(text[at:end])
			if len(rest) > 0 && !unicode.IsSpace(rest[0]) {
				matched := match(rest[:min(len(rest), maxMentionRunes)])
				at += len(string(rest[:matched]))
			}
		}
	}
}

// mayPrecedeMention reports whether a sign after a text can begin a mention,
// and is not part of an e-mail address. Arabic and Hebrew attach "and" and
// prepositions to the front of a name, and Markdown attaches underscores.
func mayPrecedeMention(text string) bool {
	r, _ := utf8.DecodeLastRuneInString(strings.TrimSuffix(strings.TrimSuffix(text, "_"), "_"))
	return !isWordRune(r) || unicode.In(r, unicode.Arabic, unicode.Hebrew)
}

// mentionKey returns the form in which names are compared. The keyboards of
// phones replace the apostrophe by a typographic one.
func mentionKey(name string) string { return strings.ReplaceAll(caseless.Name(name), "’", "'") }

// continuesWord reports whether a name cannot end before text[i]. A dot or an @
// between letters continues the word, as in an e-mail address. Underscores at
// its end do not.
func continuesWord(text []rune, i int) bool {
	end := i
	for end < min(len(text), i+2) && text[end] == '_' {
		end++
	}
	if end == len(text) || (end > i && !isWordRune(text[end])) {
		return false
	}

	isInWord := isWordRune(text[i-1]) && isWordRune(text[i])
	return isInWord || unicode.IsMark(text[i]) || joinsWords(text, i) || joinsWords(text, i-1)
}

// joinsWords reports whether text[i] is a dot or an @ between two words.
func joinsWords(text []rune, i int) bool {
	isJoiner := text[i] == '.' || text[i] == '@'
	hasNeighbors := i > 0 && i+1 < len(text)
	return isJoiner && hasNeighbors && isWordRune(text[i-1]) && isWordRune(text[i+1])
}

// isWordRune reports whether r is part of a word in a script with spaces.
// Korean has spaces, but attaches particles to names.
func isWordRune(r rune) bool {
	switch r {
	case '_':
		return true
	case 'ー', '\ufe0f':
		return false
	}
	return unicode.In(r, unicode.L, unicode.M, unicode.Nd) &&
		!unicode.In(r, unicode.Han, unicode.Hiragana, unicode.Katakana, unicode.Hangul,
			unicode.Thai, unicode.Lao, unicode.Khmer, unicode.Myanmar, unicode.Tibetan)
}
