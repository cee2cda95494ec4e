package slack

import (
	"cmp"
	"strconv"
	"strings"
)

// Rich text is the tree that Slack's editor makes of a text. The functions in
// this file turn it into mrkdwn, as Slack does for the text of a message.

var toEntities = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;")

// richTextBlock returns the mrkdwn for a section, a quote, code or a list.
func richTextBlock(b Object) string {
	text := strings.TrimSuffix(b.joinList("elements", "", richTextElement), "\n")
	switch b.string("type") {
	case "rich_text_quote":
		return quote(text)
	case "rich_text_preformatted":
		return fence + text + fence
	case "rich_text_list":
		return richTextList(b)
	}
	return text
}

func richTextList(list Object) string {
	const maxIndent = 8
	indent, _ := strconv.Atoi(list.string("indent"))
	margin := strings.Repeat("   ", min(max(indent, 0), maxIndent))

	number, _ := strconv.Atoi(list.string("offset"))
	return list.joinList("elements", "\n", func(item Object) string {
		number++
		marker := "- "
		if list.string("style") == "ordered" {
			marker = strconv.Itoa(number) + ". "
		}
		return margin + marker + item.joinList("elements", "", richTextElement)
	})
}

func richTextElement(e Object) string {
	text := toEntities.Replace(cmp.Or(e.string("text"), e.string("fallback"), e.string("value")))
	switch e.string("type") {
	case "emoji":
		return ":" + e.string("name") + ":"
	case "user":
		text = "<@" + e.string("user_id") + ">"
	case "channel":
		text = "<#" + e.string("channel_id") + ">"
	case "broadcast", "usergroup":
		text = "<!" + e.string("range") + e.string("usergroup_id") + ">"
	}
	if address := e.string("url"); linkAddress.MatchString(address) {
		text = "<" + toEntities.Replace(address) + "|" + text + ">"
	} else if text == "" {
		text = toEntities.Replace(address)
	}

	for _, style := range []struct{ name, sign string }{{"code", "`"}, {"bold", "*"}, {"italic", "_"}, {"strike", "~"}} {
		if e.child("style").string(style.name) == "true" {
			text = enclose(text, style.sign)
		}
	}
	return text
}

// enclose puts signs around the words of each line.
func enclose(text, sign string) string {
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if words := strings.TrimSpace(line); words != "" {
			lines[i] = strings.Replace(line, words, sign+words+sign, 1)
		}
	}
	return strings.Join(lines, "\n")
}
