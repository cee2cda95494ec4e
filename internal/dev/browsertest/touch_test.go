package browsertest

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/alecthomas/assert/v2"
	"github.com/chromedp/cdproto/input"

	"example.com/chat"
	"example.com/chat/rpc/client"
)

// navbar is the bar of a page with Bootstrap.
const (
	navbar      = `<nav><a href="#top">Shop</a></nav>`
	navbarStyle = `body > nav { position: fixed; inset: 0 0 auto; z-index: 1030; height: 56px; background: gray }`
)

// TestTouch_Popup: on a phone, the popup is above the bar of the page, has
// targets for fingers, and stays above the keyboard. Back leaves one view at a
// time, and the history stays as it is.
func TestTouch_Popup(t *testing.T) {
	pages.enter(t)
	ann, _, room := newRichRoom(t)
	tab := ann.open(navbar+`<chat-popup></chat-popup>`, pageOptions{phone: true, css: navbarStyle})
	steps := eval[string](t, tab, `String(history.length)`)
	look := func(name string) {
		t.Helper()
		tab.expectTouchTargets()
		tab.screenshots("touch-" + name)
	}

	tab.tap("[part=launcher]", "")
	tab.tap(".minimize", "")
	tab.misses(".window", "")

	tab.tap("[part=launcher]", "")
	tab.sees(".entry", room.Name)
	look("list")
	tab.tap(".entry", room.Name)
	tab.sees(".reactions", "👍")
	look("room")

	tab.tap("textarea", "")
	tab.expectAboveKeyboard(".pane > header", "[part=composer]")

	tab.tap("chat-composer button", "Add emoji")
	tab.sees("chat-emoji-picker [role=option]", "")
	look("emoji")
	tab.goBack("chat-emoji-picker", ".pane.room")

	tab.tap(".photo", "")
	tab.sees("chat-viewer .original", "")
	tab.goBack("chat-viewer", ".pane.room")

	tab.tap("header button", "Search messages")
	tab.sees("chat-search input", "")
	look("search")
	tab.goBack("chat-search", ".pane.room")

	tab.tap("button.title", "")
	tab.sees("chat-members li", "")
	look("details")
	tab.tap("chat-members .icon", "")
	tab.sees(".menu", "")
	tab.goBack(".menu", "chat-details")
	tab.tap("chat-details button", "topic")
	tab.sees(".dialog", "")
	look("dialog")
	tab.expectAboveKeyboard(".dialog h2", ".dialog footer")
	tab.goBack(".dialog", "chat-details")
	tab.tap("chat-details button", "Files")
	tab.sees("chat-collection", "")
	tab.goBack("chat-collection", "chat-details")
	tab.goBack("chat-details", ".pane.room")

	// One tap opens three levels, which a browser would close together.
	tab.tap(".replies", "")
	tab.tap(".minimize", "")
	tab.tap("[part=launcher]", "")
	tab.longPress(".thread .body", "And a reply")
	look("menu")
	tab.goBack(".sheet", ".pane.thread")
	tab.goBack(".pane.thread", ".pane.room")
	tab.goBack(".pane.room", "chat-rooms")
	tab.write("chat-rooms input", "nobody")
	tab.sees("chat-finder", "")
	tab.goBack("chat-finder", "chat-rooms")
	tab.goBack(".window", "[part=launcher]")
	tab.expect(`history.length`, steps)

	// A popup that the page hides, or that has become small, frees the page.
	tab.tap("[part=launcher]", "")
	tab.run(`$("chat-popup").hidden = true`)
	tab.waitFor(`!$(":modal")`)
	tab.run(`$("chat-popup").hidden = false`)
	tab.waitFor(`$(".window:modal")`)
	tab.setSize(800, 1000)
	tab.waitFor(`$(".window[open]:not(:modal)")`)
}

// TestTouch_Page: in the handler's own page, Back leads from the details to the
// room and to the list, and leaves no step in the history.
func TestTouch_Page(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	ben.send(room, "hello")
	tab := ann.openPage("", pageOptions{phone: true})
	tab.sees(".entry", room.Name)
	start := eval[string](t, tab, `String(navigation.currentEntry.index)`)

	tab.tap(".entry", room.Name)
	tab.tap("textarea", "")
	tab.expectAboveKeyboard(".pane > header", "[part=composer]")

	tab.tap("button.title", "")
	tab.sees("chat-details", "")
	tab.goBack("chat-details", ".pane.room")
	tab.goBack(".row", "chat-rooms")
	tab.waitFor(`!location.hash && navigation.currentEntry.index === %s`, start)
}

// TestTouch_Actions: a long press opens the menu, and a tap does not. A change
// appears at once, also without a network, and a rejected one is taken back.
func TestTouch_Actions(t *testing.T) {
	pages.enter(t)
	var rejects atomic.Bool
	s := startSite(t, func(o *chat.Options) {
		o.Authorizer = func(_ context.Context, a chat.Action) error {
			if rejects.Load() && strings.HasSuffix(a.Method, "/React") {
				return chat.Reject("no reactions today")
			}
			return nil
		}
	})
	ann := s.newUser("ann")
	ben := s.newUser("ben")
	room := s.newRoom(ann, ben)
	ben.send(room, "lunch?")
	ben.send(room, "https://example.com/spam")
	ann.send(room, "a mistake")
	tab := ann.openRoom(room, pageOptions{phone: true})

	tab.tap(".markdown", "lunch?")
	tab.sees(".row:focus", "lunch?")
	tab.expect(`$$(".menu, .actions:not(.lone)").length + getComputedStyle($(".actions")).opacity`, "00")
	tab.longPress(".markdown", "lunch?")
	tab.run(`const root = $("chat-room").shadowRoot; // The note is brief.
	  new MutationObserver(() => (globalThis.isSaved ||= !!$find("[part=toast]", "Saved")))
	    .observe(root, { subtree: true, childList: true, characterData: true })`)
	tab.tap(".sheet button", "Save")
	tab.waitFor(`globalThis.isSaved`)

	setOffline(t, tab, true)
	for _, emoji := range []string{"👍", "🎉", "👀"} {
		tab.longPress(".markdown", "lunch?")
		tab.tap(".sheet button", emoji)
		tab.sees(".reactions [aria-pressed=true]", emoji+" 1")
	}
	tab.tap(".reactions button", "🎉")
	tab.misses(".reactions button", "🎉")

	tab.longPress(".markdown", "lunch?")
	tab.tap(".sheet button", "Pin")
	tab.sees(".row:has(.pinned)", "lunch?")
	tab.longPress(".markdown", "a mistake")
	tab.tap(".sheet button", "Delete for every")
	tab.tap(".dialog .danger", "")
	tab.sees(".row.deleted", "")

	// The end of the press does not follow the link.
	for _, answer := range []string{"Cancel", "Delete"} {
		tab.longPress("a", "spam")
		tab.tap(".sheet button", eval[string](t, tab, `ui.t("hideMessage")`))
		tab.tap(".dialog button", answer)
	}
	tab.misses(".row", "spam")
	tab.sees("[part=toast]", "Waiting for connection")
	tab.screenshots("touch-offline")

	setOffline(t, tab, false)
	tab.misses("[part=toast]", "")
	tab.waitFor(`((ms) => ms.length === 2 && ms[0].pinTime && ms[1].deleteTime && ms[0].ownReactions.toSorted().join() === "👀,👍")(
	  ui.session.mirror.get(%q).messages)`, room.ID)
	tab.expect(`$$(".reactions button").map((b) => b.textContent.trim()).sort()`, "👀 1,👍 1")

	// The retry of a setting does not overwrite a later choice.
	tab.run(`globalThis.levels = [];
	  ui.session.onEvent.add(({ kind }) => {
	    const level = kind.case === "settingsChanged" && kind.value.notificationSettings.level;
	    if (level) levels.push(NotificationLevel[level]);
	  })`)
	setOffline(t, tab, true)
	for _, level := range []string{"Nothing", "Mentions"} {
		tab.tap("header button", "Notifications")
		tab.tap(".menu button", level)
	}
	tab.reconnect()
	tab.waitFor(`levels.length === 2`)
	tab.expect(`levels`, "NONE,MENTIONS")

	rejects.Store(true)
	tab.tap(".reactions button", "👍")
	tab.sees(".dialog", "")
	tab.sees(".reactions [aria-pressed=true]", "👍 1")
}

// TestPopup_Desktop: a popup whose first calls fail says so, and starts by
// itself later. It stays open on the next page. Only one message has stops of
// Tab.
func TestPopup_Desktop(t *testing.T) {
	pages.enter(t)
	var fails atomic.Bool
	s := startSite(t, func(o *chat.Options) {
		o.Authorizer = func(_ context.Context, a chat.Action) error {
			if fails.Load() && strings.HasSuffix(a.Method, "/ListRooms") {
				return chat.Reject("the list is closed")
			}
			return nil
		}
	})
	ann := s.newUser("ann")
	room := s.newKeyRoom("Help", ann)
	for i := range 10 {
		room.post(client.Draft{Text: fmt.Sprintf("[link %d](https://example.com/%[1]d)", i)})
	}
	room.post(client.Draft{Type: "offer", Text: "an offer", Data: "{}"})
	room.post(client.Draft{Text: "[the last](https://example.com)"})

	fails.Store(true)
	tab := ann.open(`<input><chat-popup></chat-popup>`, pageOptions{
		script: `ui.registerCard("offer", () => Object.assign(document.createElement("button"), { textContent: "Accept" }))`,
	})
	tab.waitFor(`ui.session.hasFailed`)
	tab.click("[part=launcher]", "")
	tab.sees(".window [part=notice]:not(.waiting)", "")
	tab.screenshots("popup-failed")
	fails.Store(false)
	tab.click(".entry", "Help")
	tab.sees("a", "the last")

	tab.reload()
	tab.sees("a", "the last")
	tab.sees("button", "Accept")
	tab.expect(`$focused().localName`, "body")

	tab.waitFor(`!$(".opening")`)
	tab.focus(".scroll", "")
	tab.press("End")
	tab.waitFor(`((s) => s.scrollHeight - s.clientHeight - s.scrollTop < 2)($(".scroll"))`)
	tab.press("Tab")
	tab.expect(`$focused().textContent`, "the last")
	tab.press("ArrowUp", "Tab")
	tab.expect(`$focused().textContent`, "Accept")
	tab.focus(".row", "link 3")
	tab.press("Tab")
	tab.expect(`$focused().textContent`, "link 3")
	tab.press("Tab", "Tab")
	tab.expect(`!!$focused().closest("chat-composer")`, "true")

	// Escape closes the menu, and then the window, which stays closed.
	tab.click("header button", "Notifications")
	tab.sees(".menu", "")
	tab.press("Escape")
	tab.waitFor(`!$(".menu") && $(".window")`)
	tab.press("Escape")
	tab.misses(".window", "")
	tab.reload()
	tab.sees("[part=launcher][aria-expanded=false]", "")
}

// tap waits until an element with a text is visible and not covered, and taps
// on it with a finger.
func (a person) tap(selector, text string) {
	a.t.Helper()
	waitUntil(a.t, "a tap hits "+a.find(selector, text), func() bool {
		point := a.aim(selector, text, true)
		if len(point) == 0 {
			return false
		}

		// The press must not become long if the machine is busy, so it gets no
		// timer. The click follows the release in another task.
		a.run(`globalThis.realTimeout = setTimeout;
		  addEventListener("pointerdown", () => (globalThis.setTimeout = () => 0), { capture: true, once: true });
		  addEventListener("pointerdown", () => (globalThis.setTimeout = realTimeout), { once: true });
		  globalThis.tapped = new Promise((resolve) => {
		    addEventListener("click", resolve, { capture: true, once: true });
		    setTimeout(resolve, 5000);
		  })`)
		a.touch("touchStart", point)
		a.touch("touchEnd")
		return !eval[bool](a.t, a, `globalThis.setTimeout = realTimeout, tapped.then($hasMissed)`)
	})
}

// touch sends an event of the touch screen, with the points of all fingers.
func (a person) touch(kind input.DispatchTouchEventType, points ...[]float64) {
	a.t.Helper()
	fingers := []*input.TouchPoint{}
	for _, p := range points {
		fingers = append(fingers, &input.TouchPoint{X: p[0], Y: p[1]})
	}
	call(a, input.DispatchTouchEvent, input.DispatchTouchEventParams{Type: kind, TouchPoints: fingers})
}

// longPress rests a finger on an element with a text until a menu opens. The
// menu must stay after the release.
func (a person) longPress(selector, text string) {
	a.t.Helper()
	var point []float64
	waitUntil(a.t, "a finger reaches "+a.find(selector, text), func() bool {
		point = a.aim(selector, text, false)
		return len(point) > 0
	})

	a.touch("touchStart", point)
	a.sees(".sheet", text)
	a.touch("touchEnd")
	a.waitFor(`$(".sheet").getAnimations().length === 0`)
}

// goBack presses the Back button of Android, and checks that one view has gone
// and that another one is there. On a desktop, Chromium makes the same close
// request for Escape, which the page must not see as a key.
func (a person) goBack(gone, next string) {
	a.t.Helper()
	// The elements renew their watcher in a task after each change.
	a.run(`await new Promise(requestAnimationFrame); await new Promise((resolve) => setTimeout(resolve))`)
	a.run(`const key = Object.getOwnPropertyDescriptor(KeyboardEvent.prototype, "key");
	  Object.defineProperty(KeyboardEvent.prototype, "key", { get: () => "GoBack", configurable: true });
	  globalThis.restoreKey = () => Object.defineProperty(KeyboardEvent.prototype, "key", key)`)
	a.press("Escape")
	a.run(`restoreKey()`)

	a.waitFor(`!$(%s)`, quote(gone))
	a.sees(next, "")
}

// expectAboveKeyboard does what iOS does for its keyboard: it shows only a part
// of the page. The first and the last element of a view must be in that part.
func (a person) expectAboveKeyboard(first, last string) {
	a.t.Helper()
	a.run(`for (const [name, value] of Object.entries({ offsetTop: 300, height: 400 }))
	    Object.defineProperty(visualViewport, name, { value, configurable: true });
	  visualViewport.dispatchEvent(new Event("resize"))`)
	a.waitFor(`%s.getBoundingClientRect().top >= 300 && %s.getBoundingClientRect().bottom <= 700`, a.find(first, ""), a.find(last, ""))
	a.run(`delete visualViewport.offsetTop; delete visualViewport.height; visualViewport.dispatchEvent(new Event("resize"))`)
}

// expectTouchTargets checks that each visible control is large enough.
func (a person) expectTouchTargets() {
	a.t.Helper()
	small := eval[[]string](a.t, a, `$$("button, .field, textarea")
	  .filter((e) => e.checkVisibility() && Math.min(e.offsetWidth, e.offsetHeight) < 44)
	  .map((e) => e.ariaLabel ?? e.textContent)`)
	assert.Equal(a.t, "", strings.Join(small, ", "))
}

// screenshots is screenshot in both color schemes.
func (a person) screenshots(name string) {
	a.t.Helper()
	a.setDark(true)
	a.screenshot(name + "-dark")
	a.setDark(false)
	a.screenshot(name)
}
