package browsertest

import "testing"

// TestPhone_Actions: the buttons of a short message are on the screen, for the
// sender and for the reader.
func TestPhone_Actions(t *testing.T) {
	pages.enter(t)
	alice, bob := openPair(t)
	alice.say("?")
	for _, a := range []person{alice, bob} {
		a.usePhone()
		a.hasOnce("?")
		eval[any](t, a, `document.querySelector(".messages > li").focus()`)
		a.sees(".actions", "")
		box := eval[map[string]float64](t, a, `document.querySelector(".actions").getBoundingClientRect().toJSON()`)
		if box["left"] < 0 || box["right"] > 390 {
			t.Errorf("%s has the buttons from %.0f to %.0f, want 0 to 390", a.name, box["left"], box["right"])
		}
	}
}

// TestPhone_Views: a phone shows either a room or the conversations. The room
// reports a lost connection, and the conversations have their newest messages.
func TestPhone_Views(t *testing.T) {
	pages.enter(t)
	alice, bob := openPair(t)
	bob.usePhone()
	setOffline(t, bob.Context, true)
	bob.sees(".reconnecting", "")
	setOffline(t, bob.Context, false)
	bob.misses(".reconnecting", "")

	bob.click("#back", "")
	alice.say("lunch at noon?")
	bob.sees("#rooms .preview", "alice: lunch at noon?")
	alice.openMenu("lunch at noon?", "Delete for everybody")
	alice.click("dialog button", "Delete")
	bob.misses("#rooms .preview", "lunch at noon?")
}
