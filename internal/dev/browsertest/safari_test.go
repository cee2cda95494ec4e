package browsertest

import (
	"fmt"
	"testing"
)

// The tests of this file imitate what other projects report about Safari. The
// service worker has its own in rpc/web/js/test/pushworker.test.mjs.

const safariScript = `Object.defineProperty(navigator, "vendor", { value: "Apple Computer, Inc." });`

// momentumScript makes the list scroll as on iOS. While it glides, it ignores a
// new position unless its overflow is hidden. overscroll is the distance by
// which the user has pulled it beyond its end, and writes has the overflow at
// each write.
const momentumScript = `
  const view = $(".scroll"), { get, set } = Object.getOwnPropertyDescriptor(Element.prototype, "scrollTop");
  Object.assign(globalThis, { glides: false, overscroll: 0, writes: [] });
  Object.defineProperty(view, "scrollTop", {
    get: () => get.call(view) + overscroll,
    set(top) {
      writes.push(getComputedStyle(view).overflowY);
      if (writes.at(-1) === "hidden") glides = false;
      if (!glides) set.call(view, top);
    },
  })`

// TestSafari_Momentum: the visible messages stay when earlier ones arrive after
// a flick. Only iOS must stop scrolling for that.
func TestSafari_Momentum(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	room.fill(122, ann, ben)

	for _, c := range []struct{ system, script, overflow string }{
		{"iOS", safariScript, "hidden"},
		{"Android", "", "auto"},
	} {
		tab := ann.open(room.tag(), pageOptions{phone: true, script: c.script})
		tab.waitForEnd("message 122")
		tab.settle()
		tab.run(momentumScript)
		tab.run(`const { mirror } = ui.session, load = mirror.loadEarlier.bind(mirror);
		  const released = new Promise((resolve) => (globalThis.release = resolve));
		  mirror.loadEarlier = (key) => released.then(() => load(key));
		  globalThis.rows = $$(".row").length;
		  glides = %t;
		  $(".scroll").scrollTo(0, 300)`, c.system == "iOS")

		tab.keepsPlace(c.system, func() {
			tab.run(`release()`)
			tab.waitFor(`$$(".row").length > rows`)
		})
		tab.expect(`[...new Set(writes)]`, c.overflow)
		tab.expect(`getComputedStyle($(".scroll")).overflowY`, "auto")
	}
}

// TestSafari_Bounce: the page leaves a list alone that is pulled beyond its end.
func TestSafari_Bounce(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	room.fill(40, ann, ben)
	tab := ann.open(room.tag(), pageOptions{phone: true, script: safariScript})
	tab.waitForEnd("message 40")
	tab.settle()
	tab.run(momentumScript)

	tab.run(`for (overscroll of [20, 60, 20, 0]) $(".scroll").dispatchEvent(new Event("scroll"))`)
	tab.expect(`writes.length`, "0")

	ben.send(room, "news")
	tab.waitForEnd("news")
}

// TestSafari_Notifications: an open page closes the notification that it
// replaces, because Safari ignores the tag.
func TestSafari_Notifications(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	tab := ann.open(room.tag(), pageOptions{script: safariScript + alertScript})
	tab.waitFor(`ui.session.mirror?.state === "live"`)
	tab.run(stopClock)
	tab.run(`await Notification.requestPermission()`)
	tab.setFocused(false)

	for i := 1; i <= 2; i++ {
		ben.send(room, fmt.Sprint("news ", i))
		tab.waitFor(`notifications.length === %d`, i)
	}
	tab.expect(`notifications.map((n) => !!n.isClosed)`, "true,false")
}
