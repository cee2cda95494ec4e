// Package slack converts a message of Slack to Markdown that reads the same in
// the web components. Incoming webhooks and exports have the same format; see
// https://api.slack.com/reference/surfaces/formatting.
//
// testdata/mrkdwn.json has texts of Slack, their Markdown, and what a page
// shows. The tests of this package and of rpc/web/js each check one step.
package slack

import (
	"cmp"
	"regexp"
	"strings"

	"example.com/chat/rpc/internal/shortcode"
)

// Converter converts messages. Its zero value shows users and channels by the
// labels that a message has for them, or else by their IDs.
type Converter struct {
	// User and Channel return the name for an ID, or "" if they know none. They
	// may be nil.
	User, Channel func(id string) string
}

// Signs have no meaning in code, links and names. So placeholders stand for
// these parts while the text around them is converted. Unicode reserves the two
// characters for the internal use of programs.
const (
	inlinePlaceholder = "\ufdd0"
	blockPlaceholder  = "\ufdd1"
)

const (
	// referencePattern matches a link, a user, a channel, a group or a date.
	referencePattern = `<(?:[a-zA-Z][\w+.-]*://|mailto:|tel:|[@#!])[^<>]+>`
	addressPattern   = `https?://[^\s<>]*[^\s<>*_~]`
	// emojiPattern does not match within a time or a network address.
	emojiPattern = `\B` + emojiName + `|` + emojiName + `\B`
	emojiName    = `:[a-z0-9_+-]+:(?::skin-tone-[2-6]:)?`
)

var (
	reference = regexp.MustCompile(referencePattern)
	emoji     = regexp.MustCompile(emojiPattern)

	// These match the parts that get a placeholder.
	plainPart  = regexp.MustCompile(addressPattern + "|" + emojiPattern)
	mrkdwnPart = regexp.MustCompile("```(?s:.+?)```|`[^`\n]+`|" + referencePattern + "|" + plainPart.String())

	entities     = strings.NewReplacer("&amp;", "&", "&lt;", "<", "&gt;", ">")
	placeholders = strings.NewReplacer(inlinePlaceholder, "\ufffd", blockPlaceholder, "\ufffd")
)

// Mrkdwn converts a text in Slack's own markup.
func (c Converter) Mrkdwn(text string) string {
	source, parts := c.hide(text, mrkdwnPart)
	source = convertEmphasis(source, true)

	var lines []string
	quotesRest := false
	wasQuote := false
	for line := range strings.SplitSeq(source, "\n") {
		isQuote := quotesRest
		if rest, ok := strings.CutPrefix(line, ">>>"); ok && !isQuote {
			quotesRest = true
			isQuote = true
			line = strings.TrimPrefix(rest, " ")
			if line == "" {
				continue
			}
		} else if rest, ok := strings.CutPrefix(line, ">"); ok && !isQuote && continuesAsQuote(rest, wasQuote) {
			isQuote = true
			line = strings.TrimPrefix(rest, " ")
		}

		line = parts.reveal(escapeLine(line, isQuote))
		if isQuote {
			line = quote(line)
		}
		lines = append(lines, line)
		wasQuote = isQuote
	}
	return strings.Trim(strings.Join(lines, "\n"), "\n")
}

// continuesAsQuote reports whether the rest of a line makes its ">" the sign of
// a quote, and not a sign on its own or a face.
func continuesAsQuote(rest string, followsQuote bool) bool {
	if rest == "" {
		return followsQuote
	}
	return !strings.HasPrefix(rest, "_<") && !strings.HasPrefix(rest, ".<")
}

// plain converts a text for which Slack has entities and emoji, but no markup.
func (c Converter) plain(text string) string {
	source, parts := c.hide(text, plainPart)
	lines := strings.Split(convertEmphasis(source, false), "\n")
	for i, line := range lines {
		lines[i] = parts.reveal(escapeLine(line, false))
	}
	return strings.Join(lines, "\n")
}

// Unformatted returns a text for a place without Markdown, such as a topic.
func (c Converter) Unformatted(text string) string {
	return emoji.ReplaceAllStringFunc(c.code(text), convertEmoji)
}

// hidden has the Markdown for the placeholders of a text, in their order.
type hidden []string

// hide converts the parts that match a pattern, and returns the rest of the
// text with placeholders and without entities.
func (c Converter) hide(text string, pattern *regexp.Regexp) (string, *hidden) {
	text = placeholders.Replace(text)

	var source strings.Builder
	var parts hidden
	at := 0
	for _, found := range pattern.FindAllStringIndex(text, -1) {
		start, end := found[0], found[1]
		part := text[start:end]
		placeholder := inlinePlaceholder
		switch {
		case strings.HasPrefix(part, fence):
			placeholder = blockPlaceholder
			part = "\n" + codeBlock(c.code(part[len(fence):len(part)-len(fence)])) + "\n"
		case part[0] == '`':
			part = c.code(part)
		case part[0] == '<':
			part = separate(text[:start], c.convertReference(part), text[end:])
		case part[0] == ':':
			part = convertEmoji(part)
		default:
			part = entities.Replace(part)
		}

		source.WriteString(entities.Replace(text[at:start]) + placeholder)
		parts = append(parts, part)
		at = end
	}
	return source.String() + entities.Replace(text[at:]), &parts
}

// reveal replaces the placeholders in the next line.
func (h *hidden) reveal(line string) string {
	var revealed strings.Builder
	for _, r := range line {
		if s := string(r); s != inlinePlaceholder && s != blockPlaceholder {
			revealed.WriteRune(r)
			continue
		}
		revealed.WriteString((*h)[0])
		*h = (*h)[1:]
	}
	return strings.Trim(revealed.String(), "\n")
}

// code returns the text of code. Slack marks addresses and names there, too.
func (c Converter) code(text string) string {
	return entities.Replace(reference.ReplaceAllStringFunc(text, c.label))
}

// convertReference converts a match of referencePattern.
func (c Converter) convertReference(markup string) string {
	target, label, _ := strings.Cut(markup[1:len(markup)-1], "|")
	address := entities.Replace(target)
	switch {
	case strings.ContainsAny(target[:1], "@#!"):
		return entities.Replace(c.label(markup))
	case linkAddress.MatchString(address):
		return link(c.plain(label), address)
	case strings.HasSuffix(target, label): // pages do not link to other schemes
		return entities.Replace(c.label(markup))
	}
	return c.plain(label) + " (" + address + ")"
}

// label returns what Slack shows for a match of referencePattern.
func (c Converter) label(markup string) string {
	target, label, _ := strings.Cut(markup[1:len(markup)-1], "|")
	id := target[1:]
	switch {
	case target[0] == '@':
		return "@" + cmp.Or(lookUp(c.User, id), strings.TrimPrefix(label, "@"), id)
	case target[0] == '#':
		return "#" + cmp.Or(lookUp(c.Channel, id), label, id)
	case strings.HasPrefix(target, "!date^"):
		return cmp.Or(label, id)
	case target[0] == '!':
		return "@" + strings.TrimPrefix(cmp.Or(label, strings.TrimPrefix(id, "subteam^")), "@")
	}
	return cmp.Or(label, target)
}

func lookUp(name func(id string) string, id string) string {
	if name == nil {
		return ""
	}
	return name(id)
}

func convertEmoji(markup string) string {
	name, _, _ := strings.Cut(markup, "::skin-tone-")
	return shortcode.Emoji(strings.TrimSuffix(name, ":") + ":")
}
