package browsertest

import (
	"fmt"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/chromedp/cdproto/input"

	"example.com/chat/internal/dev/must"
)

// pointer is a mouse or a finger that stays in its place. Its events carry the
// times of its own clock, so its pauses neither take time nor depend on the load.
type pointer struct {
	person
	isFinger bool
	x, y     float64
	now      time.Time
	count    int64 // of the quick clicks in a row
}

// newPointer returns a mouse, or a finger on a touch screen.
func (a person) newPointer(isFinger bool) *pointer {
	a.run(`globalThis.clicks = 0;
	  addEventListener("click", (e) => (clicks += e.isTrusted), true);
	  // A busy machine must not turn a tap into a long press.
	  const start = setTimeout;
	  globalThis.setTimeout = (f, ms) => (ms === 450 ? 0 : start(f, ms))`)
	return &pointer{person: a, isFinger: isFinger, now: time.Now()}
}

// moveTo moves the pointer to an element with a text.
func (p *pointer) moveTo(selector, text string) {
	p.t.Helper()
	var point []float64
	waitUntil(p.t, "the pointer reaches "+p.find(selector, text), func() bool {
		point = p.aim(selector, text, false)
		return len(point) > 0
	})
	p.x, p.y = point[0], point[1]
	p.count = 0
}

// tapOn taps an element, long after the previous tap.
func (p *pointer) tapOn(selector, text string) {
	p.t.Helper()
	p.moveTo(selector, text)
	p.tapAfter(time.Second)
}

// tapAfter taps again after a pause.
func (p *pointer) tapAfter(pause time.Duration) {
	p.t.Helper()
	p.pressAfter(pause)
	p.release()
}

func (p *pointer) pressAfter(pause time.Duration) {
	p.t.Helper()
	p.now = p.now.Add(pause)
	p.count++
	p.send("touchStart", "mousePressed", &input.TouchPoint{X: p.x, Y: p.y})
}

// release returns after the click, which follows a touch in another task.
func (p *pointer) release() {
	p.t.Helper()
	before := eval[int](p.t, p, `clicks`)
	p.now = p.now.Add(30 * time.Millisecond)
	p.send("touchEnd", "mouseReleased")
	p.waitFor(`clicks > %d`, before)
}

func (p *pointer) send(touch input.DispatchTouchEventType, mouse input.DispatchMouseEventType, fingers ...*input.TouchPoint) {
	p.t.Helper()
	at := input.TimeSinceEpoch(float64(p.now.UnixMilli()) / 1000)
	if p.isFinger {
		call(p.person, input.DispatchTouchEvent, input.DispatchTouchEventParams{
			Type:        touch,
			TouchPoints: append([]*input.TouchPoint{}, fingers...),
			Timestamp:   at,
		})
		return
	}

	call(p.person, input.DispatchMouseEvent, input.DispatchMouseEventParams{
		Type:       mouse,
		X:          p.x,
		Y:          p.y,
		Button:     input.MouseButtonLeft,
		ClickCount: p.count,
		Timestamp:  at,
	})
}

// isOver waits until an element with a text is under the pointer.
func (p *pointer) isOver(selector, text string) {
	p.t.Helper()
	p.waitFor(`((e) => e?.contains(e.getRootNode().elementFromPoint(%f, %f)))(%s)`, p.x, p.y, p.find(selector, text))
}

// expectIgnored runs a tap, and checks that no event of it reaches its target.
func (p *pointer) expectIgnored(tap func()) {
	p.t.Helper()
	p.run(`globalThis.passed = [];
	  globalThis.note ??= (e) => passed.push(e.type);
	  for (const type of ["mouseup", "click"]) document.addEventListener(type, note, true)`)
	tap()
	p.expect(`passed`, "")
}

// strays taps again after a pause, and checks that the page ignores the tap.
func (p *pointer) strays(pause time.Duration) {
	p.t.Helper()
	p.expectIgnored(func() { p.tapAfter(pause) })
}

const (
	shortPause = 120 * time.Millisecond
	longPause  = 400 * time.Millisecond
)

// TestDoubleTap: with a mouse and with a finger, the second tap hits no control
// that has taken the place of the first, and all deliberate input works.
func TestDoubleTap(t *testing.T) {
	pages.enter(t)
	for name, isFinger := range map[string]bool{"mouse": false, "finger": true} {
		t.Run(name, func(t *testing.T) {
			ann, ben, room := newPair(t)
			tab := ann.open(fmt.Sprintf(`<chat-app room=%q voice-messages></chat-app>`, room.ID),
				pageOptions{phone: isFinger, script: microphoneScript})
			tab.setSize(1100, 700)
			d := doubleTapTest{tab.newPointer(isFinger), ann, ben, room}

			d.testInvitations()
			d.testSend()
			d.testReactions()
			d.testViewer()
			d.testDialog()
			d.testContent()
		})
	}
}

type doubleTapTest struct {
	*pointer
	ann, ben testUser
	room     testRoom
}

func (d doubleTapTest) testInvitations() {
	for range 5 {
		assert.NoError(d.t, d.ben.Invite(d.t.Context(), d.room.site.newRoom(d.ben).ID, d.ann.name))
	}
	remain := func(n int) { d.waitFor(`$$(".invitation").length === %d`, n) }
	remain(5)

	d.tapOn(".invitation button", "Decline")
	remain(4)
	d.isOver(".invitation button", "Decline")
	d.strays(shortPause)
	d.x += 5
	d.strays(longPause) // a third tap

	d.tapAfter(600 * time.Millisecond)
	remain(3)

	// The first card leaves only while the finger is down. A mouse then clicks on nothing.
	if d.isFinger {
		d.run(`swallowed.add("LeaveRoom")`)
		d.tapAfter(time.Second)
		d.pressAfter(shortPause)
		d.run(`$(".invitation").hidden = true`)
		d.isOver(".invitation button", "Decline")
		d.expectIgnored(d.release)
		d.run(`swallowed.clear()`)
	}
}

func (d doubleTapTest) testSend() {
	d.write(composerField, "hello")
	d.tapOn("[part=send]", "")
	d.isOver("[part=record]", "")
	d.strays(longPause)
	d.hasOnce("hello")
	d.expect(`[tracks.length, $$(".recorder").length, $focused().localName]`, "0,0,textarea")

	// Neither the keyboard nor a script has to wait.
	d.write(composerField, "again")
	d.tapAfter(time.Second)
	d.isOver("[part=record]", "")
	d.pressAfter(shortPause)
	d.focus("header button", "Search messages")
	d.press("Enter")
	d.sees("chat-search", "")
	d.run(`$("chat-panel header .icon").click()`)
	d.misses("chat-search", "")
	d.expectIgnored(d.release)
}

func (d doubleTapTest) testReactions() {
	seq := d.ben.send(d.room, "lunch?")
	must.Get(d.ann.React(d.t.Context(), d.room.ID, seq, "🎉"))
	must.Get(d.ben.React(d.t.Context(), d.room.ID, seq, "👍"))
	d.sees(".reactions button + button", "👍 1")

	// Lit reuses the button of the first reaction for the second one.
	d.run(`globalThis.first = $(".reactions button")`)
	d.tapOn(".reactions button", "🎉")
	d.isOver(".reactions button", "👍")
	d.expect(`first === $(".reactions button")`, "true")
	d.strays(shortPause)

	d.tapAfter(time.Second)
	d.isOver(".reactions [aria-pressed=true]", "👍 2")
	d.tapAfter(shortPause)
	d.sees(".reactions [aria-pressed=false]", "👍 1")
}

func (d doubleTapTest) testViewer() {
	photo := noisePNG(d.t, 40, 30)
	d.ben.attach(d.room,
		d.ben.upload("a.png", "image/png", photo), d.ben.upload("b.png", "image/png", photo), d.ben.upload("c.png", "image/png", photo))

	// A tap beside the photo would close the viewer.
	d.tapOn(".photo", "a.png")
	d.isOver("chat-viewer .stage", "")
	d.strays(shortPause)

	d.moveTo("chat-viewer button", "Next")
	for _, name := range []string{"b.png", "c.png"} {
		d.tapAfter(shortPause)
		d.sees("chat-viewer .about", name)
	}
	d.press("Escape")
	d.misses("chat-viewer dialog", "")
}

func (d doubleTapTest) testDialog() {
	d.tapOn("chat-rooms .find button", "")
	d.moveTo(".menu button", "Create")
	d.tapAfter(shortPause) // quickly, but elsewhere
	d.sees(".dialog", "")

	// A label also clicks on its checkbox.
	d.tapOn(".dialog .checkbox span", "")
	d.sees(".dialog :checked", "")
	d.tapAfter(shortPause)
	d.misses(".dialog :checked", "")

	// The application's page has a link behind the dialog.
	d.moveTo(".dialog button", "Cancel")
	d.run(`const link = Object.assign(document.createElement("a"), { href: "#followed", id: "behind" });
	  Object.assign(document.body.appendChild(link).style, { position: "fixed", inset: 0 })`)
	d.tapAfter(time.Second)
	d.isOver("#behind", "")
	d.strays(longPause)
	d.expect(`($("#behind").remove(), location.hash)`, "")
}

func (d doubleTapTest) testContent() {
	// The application replaces its button after each click.
	d.run(`const count = (n) => Object.assign(document.createElement("button"), {
	    textContent: "count " + n,
	    onclick: (e) => e.target.replaceWith(count(n + 1)),
	  });
	  $("chat-app").messageFooter = (m) => m.text === "word" && ((box) => (box.append(count(0)), box))(document.createElement("div"))`)
	d.ben.send(d.room, "word")
	d.tapOn("button", "count 0")
	d.tapAfter(shortPause)
	d.sees("button", "count 2")

	if !d.isFinger {
		d.moveTo(".markdown", "word")
		d.x = eval[float64](d.t, d, d.find(".markdown", "word")+`.getBoundingClientRect().x + 10`)
		d.tapAfter(time.Second)
		d.tapAfter(shortPause)
		d.expect(`getSelection().toString().trim()`, "word")
	}
}
