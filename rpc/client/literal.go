package client

import (
	"regexp"
	"strings"
)

// A literal is code or a link, in which @ mentions nobody.
// rpc/web/client/literal.ts has the same rule, by which the web components also
// format messages. testdata/mentions.json tests both.

// An address ends before white space, a symbol, the punctuation of any script,
// or a bracket without its partner. The exceptions occur in real addresses.
const (
	addressCharacter = `=[\w+,:|]*\w|\*?[\w!#$%&'+,./:;=?@\\^~\pL\pM\pN\x{200c}–·・-]`
	inBrackets       = `[^\pZ<>"\x60()[\]{}\pC]*`
	addressPattern   = `(?:(?:[hH][tT][tT][pP][sS]?)?://|\b[wW]{3}\.|\w\.[a-zA-Z]{2,}/|\w:\d+/)` +
		`(?:` + addressCharacter + `|\(` + inBrackets + `\)|\[` + inBrackets + `\]|\{` + inBrackets + `\})*`
	linkPattern = `!?\[(?:[^[\]\n]|\[[^[\]\n]*\])*\]` +
		`\((?:https?://|mailto:)(?:[^\s\pZ()]|\([^\s\pZ()]*\))+(?: "[^"\n]*")?\)`
)

// literalOrSign matches the start of code, a link or the sign of a mention.
var literalOrSign = regexp.MustCompile("`+|[@＠]|" + `~{3,}\w*\r?\n|` + linkPattern + `|` + addressPattern)

// codeEnd returns the end of the code that a run of backticks or tildes opens
// at text[start], or the end of the run if it opens none. As in CommonMark, an
// equally long run of backticks closes code. A run of three or more at the
// start of a line is a fence: a longer run closes it too, and it needs no end.
// A shorter run may be a stray one, so its code cannot reach past an empty line
// or a fence.
func codeEnd(text string, start int) int {
	sign := text[start : start+1]
	runAt := func(at int) int { return len(text[at:]) - len(strings.TrimLeft(text[at:], sign)) }
	opening, before := runAt(start), strings.TrimRight(text[:start], " ")
	isFence := opening >= 3 && (before == "" || strings.HasSuffix(before, "\n"))
	for at := start + opening; at < len(text) && (isFence || sign == "`"); at++ {
		run := runAt(at)
		if at += run; run == opening || isFence && run > opening {
			return at
		}
		if opening < 3 && endsParagraph(text[at:]) {
			break
		}
	}
	if isFence {
		return len(text)
	}
	return start + opening
}

// endsParagraph reports whether text begins with a line break before an empty
// line or a fence.
func endsParagraph(text string) bool {
	line, ok := strings.CutPrefix(text, "\n")
	if !ok {
		return false
	}
	line = strings.TrimLeft(line, " ")
	return strings.HasPrefix(line, "\n") || strings.HasPrefix(line, "\r\n") || strings.HasPrefix(line, "```")
}
