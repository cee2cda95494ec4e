package browsertest

import (
	"fmt"
	"net/url"
	"testing"

	"github.com/alecthomas/assert/v2"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/page"
)

// openPage opens rpc/web/page with a login of the user. rest is the query and
// the fragment of the address.
func (u testUser) openPage(rest string, options ...pageOptions) person {
	u.site.t.Helper()
	return openLoggedIn(u.site.t, u.name, u.token, u.site.url+"/page/"+rest, options...)
}

// openLoggedIn opens a page in a browser that has a stored login.
func openLoggedIn(t *testing.T, name, token, address string, options ...pageOptions) person {
	t.Helper()
	u, err := url.Parse(address)
	assert.NoError(t, err)
	a := openURL(t, name, "http://"+u.Host+"/chat/ui/licenses.txt", append(options, pageOptions{})[0])
	a.run(`localStorage.setItem("chat session", JSON.stringify({ user: %q, token: %q }))`, name, token)
	a.navigate(address)
	return a
}

// TestShell: the address and the title of rpc/web/page follow the chat, and
// the chat follows the address and the language of the browser.
func TestShell(t *testing.T) {
	pages.enter(t)
	ann, ben, first := newPair(t)
	second := ann.site.newRoom(ann, ben)
	root := ann.send(first, "in the first room")
	ann.send(second, "in the second room")

	tab := ann.openPage("?from=mail#" + first.ID)
	shows := func(key, text, title string) {
		t.Helper()
		tab.sees(".row", text)
		tab.waitFor(`location.search + location.hash === "?from=mail#%s"`, key)
		tab.waitFor(`document.title === %q`, title)
	}

	shows(first.ID, "in the first room", first.Name+" – chat")
	tab.expect(`$("chat-app").clientHeight === innerHeight`, "true")
	ben.send(second, "unread")
	shows(first.ID, "in the first room", "(1) "+first.Name+" – chat")

	tab.click(".entry", second.Name)
	shows(second.ID, "unread", second.Name+" – chat")
	tab.run(`history.back()`)
	shows(first.ID, "in the first room", first.Name+" – chat")
	tab.run(`location.hash = "%s/%d"`, first.ID, root)
	tab.sees(".row.root", "in the first room")

	waitUntil(t, "the cluster has the read marker", func() bool {
		unread, err := ann.UnreadCount(t.Context())
		return err == nil && unread == 0
	})
	call(tab, emulation.SetUserAgentOverride, emulation.SetUserAgentOverrideParams{UserAgent: "test", AcceptLanguage: "ar"})
	tab.reload()
	shows(fmt.Sprint(first.ID, "/", root), "in the first room", first.Name+" – chat")
	tab.expect(`[document.documentElement.lang, $(".row").matches(":dir(rtl)")]`, "ar,true")

	// The browser accepts the manifest, and finds its icons.
	if manifest := call(tab, page.GetAppManifest, page.GetAppManifestParams{}); manifest.Data == "" || len(manifest.Errors) > 0 {
		t.Errorf("the manifest %q has the errors %v", manifest.Data, manifest.Errors)
	}
	tab.run(`for (const { src } of (await (await fetch("manifest.webmanifest")).json()).icons) {
	    await Object.assign(new Image(), { src }).decode();
	  }`)
}

// TestDemo: both chats of the demo show the conversation under the policy of
// the page, whose nodes have other origins, and a button lets the people chat.
func TestDemo(t *testing.T) {
	clients.enter(t)
	tab := openURL(t, "visitor", demoURL(t)+"/", pageOptions{})
	const inBoth = `frames.length === 2 && [0, 1].every((i) => frames[i].$find && ((w) => %s)(frames[i]))`
	for _, part := range []string{".row", "table", "chat-code", ".quote", ".reactions", ".replies"} {
		tab.waitFor(inBoth, "w.$("+quote(part)+")")
	}
	tab.waitFor(inBoth, `(w.$("chat-attachments")?.scrollIntoView(), w.$("chat-attachments img")?.naturalWidth === 640)`)

	tab.sees("#kill:enabled", "")
	tab.expect(`$("#bob h2").clientWidth > 100`, "true")

	// Only a node that serves has the dot of a follower.
	tab.run(`globalThis.dot = (className) => getComputedStyle(Object.assign($("#nodes li"), { className }), "::before").backgroundColor`)
	tab.expect(`["standby", "starting", "not ready"].filter((role) => dot(role) === dot("follower"))`, "standby")

	tab.click("#talk", "")
	tab.waitFor(inBoth, `w.$find(".row", "Can you read this?")`)
	tab.click("#talk", "")
}
