package slack

import (
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"example.com/chat/rpc/internal/text/literal"
)

const fence = "```"

// Some signs are text in Slack, but markup in a page. A page accepts a
// backslash as an escape only in a few places, because users also type paths
// and patterns. Elsewhere, characters that readers do not see break the markup.
const (
	wordJoiner = "\u2060"
	hairSpace  = "\u200a" // emphasis cannot begin before a space
)

var (
	// heading matches the sign of a heading, also in an item of a list.
	heading = regexp.MustCompile(`^(\s*(?:(?:[-+*>]|\d+[.)]) +)*)#+ `)
	// otherBlock matches a rule, the second line of a table, a fence of tildes
	// and a quote. Lists are not escaped, because they read the same.
	otherBlock = regexp.MustCompile(`^\s*(?:[|: ]*-[-|: ]*[-|]|(?:[*_=] *){3,}|~{3,}\w*|>.*)\s*$`)
	// backslash matches a backslash that a page could take for an escape.
	backslash = regexp.MustCompile(`((?:^|[\s(])\\)([*_~#>+-])`)

	identifier = regexp.MustCompile(`^\w+$`)
	onlySigns  = regexp.MustCompile(`^[ [:punct:]]*$`)
	extension  = regexp.MustCompile(`^\.\w`)
)

// escapeLine keeps a page from finding blocks and links in a line of text.
func escapeLine(line string, isQuote bool) string {
	line = backslash.ReplaceAllString(line, "${1}"+wordJoiner+"${2}")
	line = strings.ReplaceAll(line, "](", "]"+wordJoiner+"(")

	// The text after a block of code begins a new line.
	pieces := strings.Split(line, blockPlaceholder)
	for i, piece := range pieces {
		found := heading.FindStringSubmatch(piece)
		switch {
		case found != nil && found[1] == "" && !isQuote:
			pieces[i] = `\` + piece
		case found != nil:
			pieces[i] = found[1] + wordJoiner + piece[len(found[1]):]
		case otherBlock.MatchString(piece):
			pieces[i] = wordJoiner + piece
		}
	}
	return strings.Join(pieces, blockPlaceholder)
}

// convertEmphasis converts the pairs of signs that are emphasis in Slack, and
// escapes the other pairs. Without isMrkdwn, no pair is emphasis.
func convertEmphasis(text string, isMrkdwn bool) string {
	for _, sign := range []string{"*", "~", "_"} {
		text = convertPairs(text, sign, isMrkdwn)
	}
	return text
}

// convertPairs is [convertEmphasis] for one sign. A pair encloses whole words,
// so 2*3*4 and snake_case have none.
func convertPairs(text, sign string, isMrkdwn bool) string {
	var converted strings.Builder
	written := 0
	opening := -1 // the start of the last run of signs that can open a pair
	for end := 0; strings.Contains(text[end:], sign); {
		start := end + strings.Index(text[end:], sign)
		end = len(text) - len(strings.TrimLeft(text[start:], sign))
		before, after := lastRune(text[:start]), firstRune(text[end:])
		opens := !isWord(before) && !strings.ContainsRune(`)]/\`, before) && !unicode.IsSpace(after)
		closes := !unicode.IsSpace(before) && !isWord(after) && !extension.MatchString(text[end:min(end+2, len(text))])

		if closes && opening >= 0 {
			pair := text[opening:end]
			converted.WriteString(text[written:opening] + convertPair(pair, sign, isMrkdwn))
			written = end
			opening = -1
		} else if opens {
			opening = start
		}
	}
	return converted.String() + text[written:]
}

// convertPair converts a text that begins and ends with a sign.
func convertPair(pair, sign string, isMrkdwn bool) string {
	inner := strings.Trim(pair, sign)
	opening := pair[:len(pair)-len(strings.TrimLeft(pair, sign))]
	isEmphasis := isMrkdwn && !strings.ContainsAny(inner, "\n"+blockPlaceholder)
	isPath := strings.HasPrefix(inner, "/") && strings.HasSuffix(inner, "/")
	switch {
	case onlySigns.MatchString(inner), isPath, opening == "__" && identifier.MatchString(inner):
		return pair // pages also take *_*, */tmp/* and __init__ for text
	case isEmphasis && sign != "_":
		return sign + sign + inner + sign + sign
	case isEmphasis && opening == "_":
		return pair
	}
	return opening + hairSpace + pair[len(opening):]
}

// separate keeps a mention, an address or a link from merging with the text
// before and after it.
func separate(before, part, after string) string {
	isMention := strings.HasPrefix(part, "@")
	isLikeImage := strings.HasPrefix(part, "[") && strings.HasSuffix(before, "!")
	isOpenAddress := strings.HasPrefix(part, "http") && !endsAddress(after)

	if isLikeImage || (isMention && isWord(lastRune(before))) {
		part = wordJoiner + part
	}
	continuesName := isMention && isWord(firstRune(strings.TrimLeft(after, ".@_")))
	if isOpenAddress || continuesName {
		part += wordJoiner
	}
	return part
}

// endsAddress reports whether a page ends an address before a text.
func endsAddress(text string) bool {
	return unicode.IsSpace(firstRune(strings.TrimLeft(text, `.,;:!?)"*~`)))
}

var (
	linkAddress = regexp.MustCompile(`^(?:https?://|mailto:)\S`)

	// linkLabel matches the labels that our Markdown allows, which have no
	// brackets except pairs, as in "[FIRING:1] DiskFull".
	linkLabel = regexp.MustCompile(`^(?:[^[\]]|\[[^[\]]*\])*$`)

	addressEscapes = strings.NewReplacer(" ", "%20", "\n", "", "(", "%28", ")", "%29")
	roundBrackets  = strings.NewReplacer("[", "(", "]", ")")
)

// link returns a link, or only the label if the address is not for the web or
// for mail.
func link(label, address string) string {
	label = oneLine(label)
	switch {
	case !linkAddress.MatchString(address):
		return label
	case label != "" && label != address:
		return labeledLink(label, address)
	}

	start, end, _ := literal.Next(address, 0)
	isFoundWhole := start == 0 && end == len(address) && !strings.ContainsRune(`.,;:!?'*~`, lastRune(address))
	if isFoundWhole {
		return address
	}
	return labeledLink(oneLine(address), address)
}

func labeledLink(label, address string) string {
	if !linkLabel.MatchString(label) {
		label = roundBrackets.Replace(label)
	}
	return "[" + label + "](" + addressEscapes.Replace(address) + ")"
}

func bold(text string) string {
	// After the asterisks, a sign of a heading needs no escape.
	text = oneLine(text)
	if strings.HasPrefix(text, `\#`) {
		text = text[1:]
	}
	if text == "" {
		return ""
	}
	return "**" + text + "**"
}

func quote(text string) string { return "> " + strings.ReplaceAll(text, "\n", "\n> ") }

// codeBlock puts the fences on lines of their own, because Markdown would take
// the first word of the code for the name of its language.
func codeBlock(code string) string { return fence + "\n" + strings.Trim(code, "\n") + "\n" + fence }

// oneLine keeps other spaces than those of ASCII, such as hairSpace.
func oneLine(text string) string {
	isSpace := func(r rune) bool { return r < utf8.RuneSelf && unicode.IsSpace(r) }
	return strings.Join(strings.FieldsFunc(text, isSpace), " ")
}

// isWord reports whether a page takes a sign beside r for part of a word.
func isWord(r rune) bool {
	return unicode.In(r, unicode.Latin, unicode.Greek, unicode.Cyrillic, unicode.Nd)
}

// firstRune returns a space for an empty text.
func firstRune(text string) rune {
	if text == "" {
		return ' '
	}
	r, _ := utf8.DecodeRuneInString(text)
	return r
}

// lastRune returns a space for an empty text.
func lastRune(text string) rune {
	if text == "" {
		return ' '
	}
	r, _ := utf8.DecodeLastRuneInString(text)
	return r
}
