package linkpreview

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"golang.org/x/net/html"
	"golang.org/x/net/html/charset"
	"golang.org/x/text/encoding/charmap"

	"example.com/chat/internal/state"
	"example.com/chat/rpc/internal/text"
)

const (
	// maxTitleBytes is the limit of the name of an attachment.
	maxTitleBytes       = state.MaxDisplayName
	maxDescriptionBytes = 512

	// maxRawBytes limits the work of cleaning a text.
	maxRawBytes = 4 << 10
)

// page is what a preview shows. Each text is one line of UTF-8.
type page struct{ title, description string }

// parsePage returns the title and the description of an HTML document. It
// prefers those of Open Graph (ogp.me). A document that breaks off after its
// title is not an error.
func parsePage(r io.Reader, contentType string) (page, error) {
	var title, description, graphTitle, graphDescription string
	pictures := 0 // open svg elements, which have titles of their own

	tokens := html.NewTokenizer(decode(r, contentType))
	for isDone := false; !isDone && tokens.Next() != html.ErrorToken; {
		switch token := tokens.Token(); tagOf(token) {
		case "svg":
			pictures++
		case "/svg":
			pictures--
		case "title":
			if title == "" && pictures <= 0 {
				title = clean(readTitle(tokens), maxTitleBytes)
			}
		case "meta", "meta/":
			content := attribute(token, "content")
			switch name := strings.ToLower(cmp.Or(attribute(token, "property"), attribute(token, "name"))); {
			case name == "og:title" && graphTitle == "":
				graphTitle = clean(content, maxTitleBytes)
			case name == "og:description" && graphDescription == "":
				graphDescription = clean(content, maxDescriptionBytes)
			case name == "description" && description == "":
				description = clean(content, maxDescriptionBytes)
			}
		case "/head", "body": // some frameworks put the title into the body
			isDone = title != "" || graphTitle != ""
		}
	}

	p := page{cmp.Or(graphTitle, title), cmp.Or(graphDescription, description)}
	switch {
	case p.title == "" && errors.Is(tokens.Err(), io.EOF):
		return page{}, errors.New("the page has no title")
	case p.title == "":
		return page{}, fmt.Errorf("read the page: %w", tokens.Err())
	case p.description == p.title:
		p.description = ""
	}
	return p, nil
}

// decode converts a document to UTF-8.
//
// The default of HTML is Windows-1252, but many pages are UTF-8 and declare
// that too late or never. So decode leaves such a document as it is, and clean
// converts the bytes that are not UTF-8.
func decode(r io.Reader, contentType string) io.Reader {
	buffered := bufio.NewReader(r)
	beginning, _ := buffered.Peek(1024) // the next read fails again

	encoding, name, _ := charset.DetermineEncoding(beginning, contentType)
	if name == "windows-1252" {
		return buffered
	}
	return encoding.NewDecoder().Reader(buffered)
}

// tagOf returns "a" for <a>, "/a" for </a>, and "a/" for <a/>. It returns ""
// for a token that is not a tag.
func tagOf(t html.Token) string {
	switch t.Type {
	case html.StartTagToken:
		return t.Data
	case html.EndTagToken:
		return "/" + t.Data
	case html.SelfClosingTagToken:
		return t.Data + "/"
	default:
		return ""
	}
}

// readTitle returns the text after <title>, or "" if its end tag is missing.
func readTitle(tokens *html.Tokenizer) string {
	if tokens.Next() != html.TextToken {
		return ""
	}

	title := string(tokens.Text())
	if tokens.Next() != html.EndTagToken {
		return ""
	}
	return title
}

func attribute(t html.Token, key string) string {
	for _, a := range t.Attr {
		if a.Key == key {
			return a.Val
		}
	}
	return ""
}

// clean returns a text of a page as one line of at most maxBytes, without
// invisible characters. A text that was cut ends with an ellipsis.
func clean(raw string, maxBytes int) string {
	var decoded strings.Builder
	for raw = strings.TrimSpace(raw); raw != "" && decoded.Len() < maxRawBytes; {
		r, size := utf8.DecodeRuneInString(raw)
		if r == utf8.RuneError && size == 1 { // see decode
			r = charmap.Windows1252.DecodeByte(raw[0])
		}
		decoded.WriteRune(r)
		raw = raw[size:]
	}

	line := strings.Join(strings.Fields(text.CleanLabel(decoded.String())), " ")
	if len(line) <= maxBytes {
		return line
	}

	const ellipsis = "…"
	return strings.ToValidUTF8(line[:maxBytes-len(ellipsis)], "") + ellipsis
}
