package browsertest

import (
	"fmt"
	"os"
	"testing"

	"github.com/alecthomas/assert/v2"
	"github.com/chromedp/cdproto/emulation"

	"example.com/chat/rpc/client"
)

const richText = "# Plan\n**Bold**, _slanted_, ~~struck~~, `code` and [a link](https://example.com)\n\n> a quotation\n\n" +
	"1. first\n2. second\n\n- [x] done\n- [ ] open\n\n| a | b |\n|---|---|\n| 1 | 2 |\n\n" +
	"```go\n// a comment that is longer than the screen of a phone is wide\nfunc main() { println(\"hi\", 1) }\n```"

// TestAccessible_Components: axe-core finds nothing in any state of the
// components.
func TestAccessible_Components(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newRichRoom(t)

	for _, o := range []pageOptions{{}, {phone: true, dir: "rtl"}} {
		// Landmarks and the first heading are the task of the host's page.
		o.css = "main { flex: 1; min-width: 0 } main > chat-app { height: 100% } h1 { position: absolute; margin: 0; clip-path: inset(50%) }"
		page := ann.open("<main><h1>Shop</h1>"+room.appTag()+"</main>", o)
		// axe-core checks only the colors of visible elements.
		page.setSize(eval[int64](t, page, `innerWidth`), 1500)

		// Each run takes time, so it covers only the part that has changed.
		check := func(part, content string) {
			t.Helper()
			page.sees(content, "")
			page.checkPart(fmt.Sprintf("%s, phone %t", part, o.phone), part)
		}

		page.sees("chat-timeline .reactions", "")
		page.sees("chat-timeline pre span", "func")
		check("html", "chat-timeline .photo")

		page.openMenu("photo of", "Reply")
		page.write("chat-composer textarea", "@"+ben.name[:2])
		check("chat-composer", ".suggestions li")
		page.press("Escape", "Escape", "Backspace", "Backspace", "Backspace")

		page.focus("chat-timeline .row", "photo of")
		page.press("Enter")
		check(".menu", ".menu")
		page.click(".menu [title='More reactions']", "")
		check("chat-emoji-picker", "chat-emoji-picker [role=option]")
		page.press("Escape")

		page.click("chat-timeline .photo", "")
		check("chat-viewer", "chat-viewer .original")
		page.press("Escape")

		page.click("chat-timeline .replies", "")
		check(".pane.thread", ".thread .row + .row")
		page.click("[aria-label='Close thread']", "")

		page.click("[aria-label='Search messages']", "")
		page.fill("chat-search .filter input", "photo")
		check("chat-panel", "chat-search mark")
		page.press("Escape")
		page.click("button.title", "")
		check("chat-panel", "chat-members li")
		page.click("chat-details button", "Room settings")
		check("dialog", "dialog")
		page.press("Escape", "Escape")
		if o.phone {
			page.click("chat-conversation [aria-label=Back]", "")
			check("html", "chat-rooms .count")
		}
	}

	visitor := room.site.open("<main><h1>Shop</h1><chat-app></chat-app></main>")
	visitor.sees("chat-login", "")
	visitor.checkAccessible("login")
}

// newRichRoom returns a room with each kind of content. ann also has an unread
// room and an invitation.
func newRichRoom(t *testing.T) (ann, ben testUser, room testRoom) {
	t.Helper()
	ann, ben, room = newPair(t)
	ben.setDisplayName("Ben Okafor")

	to := client.ToRoom(room.ID)
	first := ann.send(room, richText)
	room.post(client.Draft{Type: "order", Text: "Order placed", Data: "{}"})
	root := ben.sendDraft(to, client.Draft{
		Text:     "A photo of it, @" + ann.name,
		Mentions: []string{ann.name},
		ReplyTo:  first,
		Attachments: []client.Attachment{
			ben.upload("it.png", "image/png", noisePNG(t, 60, 40)), ben.upload("plan.pdf", "application/pdf", []byte("%PDF")),
		},
	})
	ben.sendDraft(client.ToThread(room.ID, root), client.Draft{Text: "And a reply"})

	ben.sendDraft(client.ToUser(ann.name), client.Draft{Text: "Are you there?"})
	_, err := ann.React(t.Context(), room.ID, root, "👍")
	assert.NoError(t, err)
	assert.NoError(t, ben.Invite(t.Context(), room.site.newRoom(ben).ID, ann.name))
	return ann, ben, room
}

// TestAccessible_Demo: axe-core finds nothing in the pages of the demo.
func TestAccessible_Demo(t *testing.T) {
	clients.enter(t)
	page := openURL(t, "alice", demoURL(t)+"/chat/?as=alice", pageOptions{})
	page.sees("chat-composer textarea", "")
	page.checkAccessible("page")
	page.navigate(demoURL(t) + "/")
	page.sees("#nodes li", "")
	page.checkAccessible("demo")
}

// TestAccessible_Keyboard: a user without a mouse opens a room, sends, reacts,
// replies in a thread, searches and changes the topic. The focus is always
// visible, and returns after each menu, dialog and panel.
func TestAccessible_Keyboard(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	ben.send(room, "Lunch on Friday?")
	other := room.site.newRoom(ann)
	page := ann.open(other.appTag())

	isAt := func(selector, text string) string {
		return fmt.Sprintf(`$focused() === %s`, page.find(selector, text))
	}
	expectFocus := func(selector, text string) {
		t.Helper()
		waitFor(t, page, isAt(selector, text))
	}

	// reach presses a key until the focus is on an element.
	reach := func(key, selector, text string) {
		t.Helper()
		page.sees(selector, text)
		for n := 0; !eval[bool](t, page, isAt(selector, text)); n++ {
			if n == 30 {
				t.Fatalf("%s does not lead to %s with %q", key, selector, text)
			}
			page.press(key)
			page.waitFor(`$focused().checkVisibility({ opacityProperty: true, visibilityProperty: true })`)
		}
	}

	page.sees("button.title", other.Name)
	reach("Tab", "chat-rooms input", "")
	reach("ArrowDown", "chat-rooms .entry", room.Name)
	page.press("Enter")
	page.sees("chat-timeline .row", "Lunch")

	reach("Tab", "chat-composer textarea", "")
	page.typeText("Yes\n")
	page.sees("chat-timeline .row", "Yes")
	ben.send(room, "Good")
	page.sees("[role=log]", "Good")

	reach("Shift+Tab", "chat-timeline .scroll", "")
	reach("ArrowUp", "chat-timeline .row", "Lunch")
	page.press("Enter")
	expectFocus(".menu button", "👍")
	page.press("Enter")
	page.sees("chat-timeline .reactions", "👍")
	expectFocus(".row:focus-within [aria-label=More]", "")

	page.press("Enter")
	expectFocus(".menu button", "👍")
	reach("r", ".menu button", "Reply in thread")
	page.press("Enter")
	expectFocus(".thread textarea", "")
	page.typeText("Pizza\n")
	page.sees(".thread .row", "Pizza")
	page.press("Escape")
	expectFocus(".room textarea", "")

	reach("Shift+Tab", "[aria-label=Notifications]", "")
	page.press("Enter")
	page.sees(".menu", "")
	page.press("End", "Escape")
	expectFocus("[aria-label=Notifications]", "")

	page.press("Shift+Tab", "Enter")
	expectFocus("chat-search input", "")
	page.typeText("lunch\n")
	reach("Tab", "chat-search .jump", "Lunch")
	page.press("Enter")
	expectFocus("chat-timeline .row", "Lunch")

	reach("Shift+Tab", "button.title", "")
	page.press("Enter")
	expectFocus("chat-panel h2", "Details")
	reach("Tab", "chat-details button", "Edit name and topic")
	page.press("Enter")
	expectFocus("dialog [name=name]", "")
	page.press("Tab")
	page.typeText("Food\n")
	page.sees("chat-details .topic", "Food")
	expectFocus("chat-details button", "Edit name and topic")
	page.press("Escape")
	expectFocus("button.title", "")
}

// checkAccessible runs axe-core in both color schemes. state names the state of
// the page in errors.
func (a person) checkAccessible(state string) {
	a.t.Helper()
	a.checkPart(state, "html")
}

// checkPart is checkAccessible for the first element that matches a selector.
func (a person) checkPart(state, selector string) {
	t := a.t
	t.Helper()
	if !eval[bool](t, a, `"axe" in window`) {
		script, err := os.ReadFile("../../../rpc/web/js/node_modules/axe-core/axe.min.js")
		if err != nil && os.Getenv("CHAT_BROWSER") != "required" {
			t.Skip("no axe-core; install it with: make client")
		}
		assert.NoError(t, err)
		eval[any](t, a, string(script)+"; 0")
	}

	for _, run := range []struct{ scheme, options string }{
		// The scheme changes only colors, so the other rules need only one run.
		{"dark", `runOnly: ["color-contrast", "link-in-text-block"]`},
		// Frames are focusable, but axe-core does not know that a region with
		// frames is. The rule for the size of targets is off by default.
		{"light", `rules: { "scrollable-region-focusable": { enabled: !$("iframe") }, "target-size": { enabled: true } }`},
	} {
		call(a, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{
			{Name: "prefers-color-scheme", Value: run.scheme},
			{Name: "prefers-reduced-motion", Value: "reduce"}, // no color is in transition
		}})

		// Without ignorePseudo, axe-core skips the text beside a decoration.
		js := fmt.Sprintf(`axe.run($(%q), {
		    iframes: false, preload: false, resultTypes: ["violations"],
		    checks: { "color-contrast": { options: { ignorePseudo: true } } }, %s,
		  }).then((r) => r.violations.flatMap((v) => v.nodes.map((n) => v.id + ": " + n.target + ": " + n.failureSummary)))`,
			selector, run.options)
		for _, violation := range eval[[]string](t, a, js) {
			t.Errorf("%s, %s: %s", state, run.scheme, violation)
		}
	}
}
