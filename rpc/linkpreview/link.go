package linkpreview

import (
	"net/url"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/net/idna"

	"example.com/chat/internal/state"
	"example.com/chat/rpc/internal/text/literal"
)

// This file finds the link that the web components show first. The rules are
// those of rpc/web/js/ui/message/links.ts, and testdata/links.json tests both.

// maxHostBytes is the limit of DNS. It also limits the work of the conversion
// to Punycode, which takes quadratic time.
const maxHostBytes = 253

// knownDomains are the top-level domains of the addresses that need no scheme.
const knownDomains = "com|org|net|edu|gov|int|info|biz|io|ai|app|dev|co|me|tv|fm|gg|ly|gl|to|xyz|shop|store|blog|" +
	"news|site|online|tech|cloud|page|link|chat|social|wiki|eu|ae|ar|at|au|be|bg|br|by|ca|ch|cl|" +
	"cn|cz|de|dk|ee|eg|es|fi|fr|gr|hk|hr|hu|id|ie|il|in|ir|is|it|jp|ke|kr|kz|lt|lu|lv|ma|mx|my|ng|" +
	"nl|no|nz|pe|ph|pk|pl|pt|ro|ru|sa|se|sg|si|sk|th|tr|tw|ua|uk|us|vn|za"

var (
	// labeled matches a whole [label](href "title").
	labeled = regexp.MustCompile(`^!?\[(?:[^[\]]|\[[^[\]]*\])*\]\((\S+)(?: "[^"]*")?\)$`)

	hasScheme = regexp.MustCompile(`(?i)^https?://.`)
	hasHost   = regexp.MustCompile(`(?i)^(?:https?:|:|www\.)`)

	// lacksScheme matches www.example.com and example.com/returns.
	lacksScheme = regexp.MustCompile(`^(?:(?i:www)\.[^./]+\.|(?:[\pL\pM\d-]+\.)+(?:` + knownDomains + `)(?::\d+)?/)`)

	// continuesName matches the text before a name that is only the end of
	// something else, such as a path or a mention.
	continuesName = regexp.MustCompile(`(?:[@＠/\\]|[^\s_]_)$`)

	// Some languages continue a sentence without a space. Their letters can be
	// part of a path, but do not follow a Latin host name, and a particle does
	// not follow a Latin word. A path can also have punctuation, but a host
	// cannot.
	beforeWords = regexp.MustCompile(`(?i)^((?:\w+://)?[\w.-]+\.[a-z]+(?::\d+)?)` +
		`(?:[\p{Han}\p{Hiragana}\p{Katakana}\p{Hangul}\p{Thai}ー・,;!'(–]|\.\.)|` +
		`^([!-~]*[a-z\d])[\p{Hiragana}\p{Hangul}]`)

	notASCII = regexp.MustCompile(`[^!-~]+`)
)

// firstLink returns the first link to a web page in the text of a message. It
// returns nil if there is none, or if that link cannot have a preview.
func firstLink(text string) *url.URL {
	for at := 0; ; {
		start, end, ok := literal.Next(text, at)
		if !ok {
			return nil
		}
		at = end

		isCodeOrSign := strings.IndexAny(text[start:end], "`~@＠") == 0
		if isCodeOrSign {
			continue
		}
		if address := toAddress(text[:start], text[start:end]); address != "" {
			return parseLink(address)
		}
	}
}

// toAddress returns the address to which a literal leads, with its scheme. It
// returns "" if the literal is not a link to a web page. before is the text in
// front of the literal.
func toAddress(before, token string) string {
	if m := labeled.FindStringSubmatch(token); m != nil {
		return withScheme(m[1])
	}

	// Without a scheme, a literal begins near the end of its host name.
	if !hasHost.MatchString(token) {
		start, ok := findHostStart(before)
		if !ok {
			return ""
		}
		token = strings.TrimLeft(before[start:], ".-") + token
		before = before[:start]
	}
	return withScheme(trimAddress(before, token))
}

// withScheme returns an address with its scheme, or "" if it is not that of a
// web page.
func withScheme(address string) string {
	switch {
	case hasScheme.MatchString(address):
		return address
	case lacksScheme.MatchString(address):
		return "https://" + address
	default:
		return ""
	}
}

// findHostStart returns the start of the host name with which a text ends. ok
// is false if that name is only the end of something else.
func findHostStart(text string) (start int, ok bool) {
	start = len(strings.TrimRightFunc(text, func(r rune) bool {
		isLetter := unicode.In(r, unicode.Latin, unicode.Cyrillic, unicode.Greek, unicode.M)
		return isLetter || strings.ContainsRune("0123456789.-", r)
	}))
	if dots := strings.LastIndex(text[start:], ".."); dots >= 0 { // an ellipsis
		start += dots + 1
	}
	return start, !continuesName.MatchString(text[max(0, start-utf8.UTFMax):start])
}

// trimAddress removes the end of the sentence from an address.
func trimAddress(before, address string) string {
	if m := beforeWords.FindStringSubmatch(address); m != nil {
		address = m[1] + m[2]
	}
	if strings.HasSuffix(before, "'") {
		address, _, _ = strings.Cut(address, "'")
	}

	// An ID can end with an underscore, so that is only taken for emphasis.
	signs := `.,;:!?'*~–·・\`
	if strings.HasSuffix(before, "_") {
		signs += "_"
	}
	return strings.TrimRight(address, signs)
}

// parseLink returns an address in ASCII, with its host in Punycode. It returns
// nil if the address is invalid, too long, or has credentials.
func parseLink(address string) *url.URL {
	link, err := url.Parse(address)
	if err != nil || link.User != nil || link.Hostname() == "" || len(link.Hostname()) > maxHostBytes {
		return nil
	}

	if name := link.Hostname(); notASCII.MatchString(name) {
		punycode, err := idna.Lookup.ToASCII(name)
		if err != nil || punycode == "" {
			return nil
		}
		link.Host = strings.Replace(link.Host, name, punycode, 1)
	}
	link.Host = strings.ToLower(link.Host) // only now, or İ would become i
	if link.Path == "" {
		link.Path = "/"
	}
	link.RawQuery = notASCII.ReplaceAllStringFunc(link.RawQuery, url.PathEscape)

	if len(link.String()) > state.MaxURI {
		return nil
	}
	return link
}
