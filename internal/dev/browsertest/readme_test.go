package browsertest

import (
	"os"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/rpc/client"
)

// TestReadme_Tag pastes the HTML of the README into an empty page, and chats.
func TestReadme_Tag(t *testing.T) {
	pages.enter(t)
	readme, err := os.ReadFile("../../../README.md")
	assert.NoError(t, err)
	_, html, _ := strings.Cut(string(readme), "```html\n")
	html, _, _ = strings.Cut(html, "```")

	s := sharedSite(t)
	ann := s.newUser("ann")
	s.newUser("ben").sendDraft(client.ToUser(ann.name), client.Draft{Text: "hello"})

	tab := openURL(t, ann.name, s.url+s.serve("text/html", "", "<!doctype html>"+html), pageOptions{})
	tab.submitLogin(ann.name, password)
	tab.click(".entry", "hello")
	tab.sees(".message", "hello")
}
