package browsertest

import (
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/rpc/client"
)

// TestLinkPreview: a preview is plain text, and names the host that it opens,
// whatever its title claims. An edit does not repeat it. The harness
// checks that the page requests no other host.
func TestLinkPreview(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	send := func(u testUser, text, uri, title, description string) {
		preview := client.Attachment{URI: uri, MediaType: client.LinkPreviewType, Name: title, Data: description}
		draft := client.Draft{Text: text, Attachments: []client.Attachment{preview}}
		_, err := sharedSite(t).node.Admin().PostAs(t.Context(), u.name, client.ToRoom(room.ID), draft)
		assert.NoError(t, err)
	}
	send(ben, "https://bank.com", "https://bank.com@аpple.com/", "<i>bank.com</i>", "<img src=x>")
	send(ben, "long", "https://"+strings.Repeat("bank.com.", 20)+"evil.org/", strings.Repeat("W", 256), "")
	send(ben, "script", "javascript:alert(1)", "Click", "")
	send(ann, "see https://shop.example/returns", "https://shop.example/returns", "Returns", "Within 30 days.")

	var files []string
	for m, err := range ann.History(t.Context(), client.ToRoom(room.ID), client.Query{Filter: client.MessagesWithFiles}) {
		assert.NoError(t, err)
		files = append(files, m.Text)
	}
	assert.Equal(t, nil, files, "previews are not files")

	tab := ann.openRoom(room, pageOptions{phone: true})
	tab.sees(`.link-preview[href="https://shop.example/returns"]`, "Within 30 days.")
	tab.sees(".link-preview b", "<i>bank.com</i>")
	tab.sees(".link-preview span", "<img src=x>")
	tab.sees(".link-preview small", "xn--pple-43d.com")
	tab.sees(".link-preview small", ".evil.org")
	tab.expect(`$$("chat-attachments a").length`, "3")
	tab.expect(`$$(".link-preview, .link-preview > *").some((e) => e.scrollWidth > e.clientWidth)`, "false")
	tab.screenshot("link-preview")

	tab.focus("textarea", "")
	tab.press("ArrowUp")
	tab.waitFor(`$("textarea").value.startsWith("see")`)
	tab.write("textarea", "never mind")
	tab.click(`[part~="send"]`, "")
	tab.sees(".row", "never mind")
	tab.misses(".link-preview", "Returns")
}
