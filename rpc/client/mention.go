package client

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"example.com/chat/internal/text/caseless"
)

// rpc/web/client/mention.ts has the same rule. testdata/mentions.json tests
// both.

const (
	maxMentions      = 50  // the limit of the cluster
	maxMentionSigns  = 200 // bounds the work for one text
	maxMentionRunes  = 256 // the longest display name
	maxPatternRunes  = 32
	maxAccountsBatch = 100
	mentionTimeout   = 3 * time.Second
	everyoneName     = "everyone"
)

// mentionToken matches a run of backticks, a link or the sign of a mention.
var mentionToken = regexp.MustCompile("`+|[@＠]|" +
	`(?:://|\b[wW]{3}\.|\w\.[a-zA-Z]{2,}/)[^\s\pZ<>"\x60，。、！？）」]*`)

// FindMentions returns the values of [Draft.Mentions] and
// [Draft.MentionsEveryone] for a text. Of members, it reads Name and
// DisplayName. [Client.FindMentions] also finds the members.
//
// A mention is @ or ＠ and the longest name or display name that follows, in any
// case, or "everyone". A name wins over an equal display name, and a display
// name that several members share mentions nobody. In scripts with spaces, a
// mention is not part of a word: @marathon and team@mara do not mention mara,
// but 请问@maraさん does. Links and code in backticks mention nobody. Only the
// first 200 signs count, and the result has at most 50 names.
func FindMentions(text string, members []Account) (names []string, everyone bool) {
	owners := map[string]string{} // the value is empty for an ambiguous key
	for _, m := range members {
		key := caseless.Name(strings.TrimSpace(m.DisplayName))
		if owner, ok := owners[key]; ok && owner != m.Name {
			owners[key] = ""
		} else {
			owners[key] = m.Name
		}
	}
	for _, m := range members {
		owners[caseless.Name(m.Name)] = m.Name
	}
	owners[everyoneName] = everyoneName
	scanMentions(text, func(rest []rune) int {
		for n := len(rest); n > 0; n-- {
			if continuesWord(rest, n) {
				continue
			}
			name, ok := owners[caseless.Name(string(rest[:n]))]
			if !ok {
				continue
			}
			if name == everyoneName {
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
// A mention must not hold up its message. So if the search fails or takes more
// than 3 s, the word after each @ counts as a name, and the cluster drops the
// names of those who cannot read the room.
func (c *Client) FindMentions(ctx context.Context, to Target, text string) (names []string, everyone bool) {
	var patterns []string
	var guesses []Account
	scanMentions(text, func(rest []rune) int {
		n := 1
		for n < min(len(rest), maxPatternRunes) && isWordRune(rest[0]) && isWordRune(rest[n]) {
			n++
		}
		patterns = append(patterns, string(rest[:n]))
		for continuesWord(rest, n) || !isWordRune(rest[0]) && n < len(rest) && unicode.IsLetter(rest[n]) {
			n++
		}
		guesses = append(guesses, Account{Name: caseless.Name(string(rest[:n]))})
		return 0
	})
	if len(patterns) == 0 {
		return nil, false
	}
	ctx, cancel := context.WithTimeout(ctx, mentionTimeout)
	defer cancel()
	slices.Sort(patterns)
	members, err := c.matchingMembers(ctx, to, slices.Compact(patterns))
	if err != nil {
		members = guesses
	}
	return FindMentions(text, members)
}

// matchingMembers returns at least the members who match one of the patterns.
func (c *Client) matchingMembers(ctx context.Context, to Target, patterns []string) ([]Account, error) {
	if to.user != "" {
		return c.Accounts(ctx, to.user)
	}
	var names []string
	for _, pattern := range patterns {
		for m, err := range c.SearchMembers(ctx, to.room, pattern) {
			if err != nil {
				return nil, err
			}
			if m.Name != "" {
				names = append(names, m.Name)
			}
		}
	}
	slices.Sort(names)
	var members []Account
	for batch := range slices.Chunk(slices.Compact(names), maxAccountsBatch) {
		accounts, err := c.Accounts(ctx, batch...)
		if err != nil {
			return nil, err
		}
		members = append(members, accounts...)
	}
	return members, nil
}

// scanMentions calls match with the text after each sign that can begin a
// mention. match returns the number of runes that belong to the mention.
func scanMentions(text string, match func(rest []rune) int) {
	text = string([]rune(text)) // replaces invalid bytes, whose length would change below
	for at, signs := 0, 0; signs < maxMentionSigns; {
		found := mentionToken.FindStringIndex(text[at:])
		if found == nil {
			return
		}
		before, _ := utf8.DecodeLastRuneInString(text[:at+found[0]])
		token := text[at+found[0] : at+found[1]]
		at += found[1]
		if token[0] == '`' {
			at += codeLength(text[at:], len(token))
		} else if (token == "@" || token == "＠") && !isWordRune(before) {
			signs++
			rest := []rune(text[at:min(len(text), at+utf8.UTFMax*maxMentionRunes)])
			if len(rest) > 0 && !unicode.IsSpace(rest[0]) {
				at += len(string(rest[:match(rest[:min(len(rest), maxMentionRunes)])]))
			}
		}
	}
}

// codeLength returns the number of bytes up to the end of the code that a run
// of backticks has opened. As in CommonMark, an equally long run closes the
// code, and only a fence needs no end.
func codeLength(text string, backticks int) int {
	for at := 0; at < len(text); at++ {
		run := len(text[at:]) - len(strings.TrimLeft(text[at:], "`"))
		if at += run; run == backticks {
			return at
		}
	}
	if backticks >= 3 {
		return len(text)
	}
	return 0
}

// continuesWord reports whether a name cannot end before text[i]. A dot or an @
// between letters continues the word, as in an e-mail address.
func continuesWord(text []rune, i int) bool {
	if i == len(text) {
		return false
	}
	isJoiner := func(r rune) bool { return r == '.' || r == '@' }
	return unicode.IsMark(text[i]) || isWordRune(text[i-1]) &&
		(isWordRune(text[i]) || isJoiner(text[i]) && i+1 < len(text) && isWordRune(text[i+1])) ||
		i > 1 && isWordRune(text[i-2]) && isJoiner(text[i-1]) && isWordRune(text[i])
}

// isWordRune reports whether r is part of a word in a script with spaces.
// Korean has spaces, but attaches particles to names.
func isWordRune(r rune) bool {
	return r == '_' || unicode.In(r, unicode.L, unicode.M, unicode.Nd) && r != 'ー' && r != '\ufe0f' &&
		!unicode.In(r, unicode.Han, unicode.Hiragana, unicode.Katakana, unicode.Hangul,
			unicode.Thai, unicode.Lao, unicode.Khmer, unicode.Myanmar, unicode.Tibetan)
}
