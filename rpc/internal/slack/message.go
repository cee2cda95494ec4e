package slack

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// maxDepth limits the nesting of blocks. Those of Slack have four levels.
const maxDepth = 6

// Object is a JSON object of Slack. Tools send all kinds of values, and one odd
// field must not cost an alert. So an object ignores what it does not expect,
// where a struct would fail.
type Object map[string]any

// Message converts the text or the blocks of a message, and its attachments.
// Images and buttons with an address become links. Other controls are omitted.
func (c Converter) Message(m Object) string {
	// Beside blocks, the text only repeats them for notifications.
	text := c.convertBlocks(m)
	if text == "" {
		text = c.mrkdwnField(m, "text")
	}
	return join("\n\n", text, m.joinList("attachments", "\n\n", c.convertAttachment))
}

// colorSigns stand for the color of an attachment, which is often all that
// tells an alarm from its end.
var colorSigns = map[string]string{"danger": "🔴", "warning": "🟡", "good": "🟢"}

func (c Converter) convertAttachment(a Object) string {
	content := join("\n",
		bold(link(c.plainField(a, "title"), a.string("title_link"))),
		c.mrkdwnField(a, "text"),
		c.convertBlocks(a),
		a.joinList("fields", "\n", c.convertField),
	)
	if content == "" {
		content = c.mrkdwnField(a, "fallback")
	}
	content = join("\n",
		link(c.plainField(a, "author_name"), a.string("author_link")),
		content,
		link("", a.string("image_url")),
		a.joinList("actions", " · ", func(button Object) string { return c.convertBlock(button, 0) }),
		c.mrkdwnField(a, "footer"),
	)

	separator := "\n" // code, a quote or a list must begin its line
	if strings.HasPrefix(content, "**") {
		separator = " "
	}
	if content != "" {
		content = join(separator, colorSigns[a.string("color")], content)
	}
	if content != "" && a.string("is_share") == "true" { // a forwarded message
		content = quote(content)
	}
	return join("\n", c.mrkdwnField(a, "pretext"), content)
}

func (c Converter) convertField(f Object) string {
	return join(": ", bold(c.plainField(f, "title")), c.mrkdwnField(f, "value"))
}

func (c Converter) convertBlocks(parent Object) string {
	return parent.joinList("blocks", "\n\n", func(b Object) string { return c.convertBlock(b, 0) })
}

// convertBlock converts a block, an element or a text object; see
// https://api.slack.com/reference/block-kit. Of an unknown type, it keeps the
// texts.
func (c Converter) convertBlock(b Object, depth int) string {
	if len(b) == 0 || depth == maxDepth {
		return ""
	}

	convert := func(child Object) string { return c.convertBlock(child, depth+1) }
	text := cmp.Or(convert(b.child("text")), c.mrkdwnField(b, "text"))
	switch b.string("type") {
	case "plain_text", "raw_text":
		return c.plainField(b, "text")
	case "markdown":
		return b.string("text")
	case "header":
		return bold(text)
	case "video":
		return join("\n", link(convert(b.child("title")), b.string("title_url")), convert(b.child("description")))
	case "button":
		if b.string("url") == "" {
			return "" // it would call an app of Slack
		}
		return link(text, b.string("url"))
	case "image":
		return link(c.plainField(b, "alt_text"), b.string("image_url"))
	case "rich_text":
		return c.Mrkdwn(b.joinList("elements", "\n", richTextBlock))
	case "table":
		return convertTable(b, convert)
	case "context", "actions":
		return b.joinList("elements", " · ", convert)
	}
	return join("\n", text, b.joinList("fields", "\n", convert), b.joinList("elements", "\n", convert),
		convert(b.child("accessory")))
}

// convertTable returns a line for each row.
func convertTable(table Object, convert func(Object) string) string {
	rows, _ := table["rows"].([]any)
	var lines []string
	for _, row := range rows {
		lines = append(lines, Object{"cells": row}.joinList("cells", " | ", convert))
	}
	return join("\n", lines...)
}

// string returns a field that is a string, a number or a boolean.
func (o Object) string(key string) string {
	switch v := o[key].(type) {
	case string:
		return v
	case float64:
		return strconv.FormatFloat(v, 'f', -1, 64)
	case bool:
		return strconv.FormatBool(v)
	}
	return ""
}

// plainField returns a field for which Slack has no formatting.
func (c Converter) plainField(o Object, key string) string { return c.plain(o.string(key)) }

// mrkdwnField returns a field that has Slack's mrkdwn, unless o turns that off.
func (c Converter) mrkdwnField(o Object, key string) string {
	if o.string("mrkdwn") == "false" {
		return c.plainField(o, key)
	}
	return c.Mrkdwn(o.string(key))
}

func (o Object) child(key string) Object {
	child, _ := o[key].(map[string]any)
	return child
}

// joinList converts the objects in a list, and joins the results.
func (o Object) joinList(key, separator string, convert func(Object) string) string {
	list, _ := o[key].([]any)
	var parts []string
	for _, element := range list {
		if child, ok := element.(map[string]any); ok {
			parts = append(parts, convert(child))
		}
	}
	return join(separator, parts...)
}

// join joins parts, and leaves out those for which a separator would separate
// nothing.
func join(separator string, parts ...string) string {
	isBlank := func(part string) bool { return separator != "" && strings.TrimSpace(part) == "" }
	return strings.Join(slices.DeleteFunc(parts, isBlank), separator)
}
