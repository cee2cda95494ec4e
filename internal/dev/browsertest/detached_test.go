package browsertest

import "testing"

// TestDetached_WaitingMessage: a message that waits for the network has a timer,
// which draws its timeline again after the user has left the room.
func TestDetached_WaitingMessage(t *testing.T) {
	pages.enter(t)
	ann, _, room := newPair(t)
	other := room.site.newRoom(ann)
	ann.send(room, "sent")
	ann.send(other, "elsewhere")
	tab := ann.open(room.appTag(), pageOptions{script: `$("chat-app").messageFooter = () => "a footer"`})
	tab.sees(".row", "sent")

	setOffline(t, tab, true)
	tab.say("waiting")
	tab.sees(".row.pending", "waiting")
	tab.run(`globalThis.left = [$("chat-timeline"), ...$$("chat-timeline *")].filter((e) => e.requestUpdate)`)
	tab.click(".entry", other.Name)
	tab.waitFor(`!left[0].isConnected`)

	tab.run(`await Promise.all(left.map((e) => (e.requestUpdate(), e.updateComplete)))`)
	tab.expect(`left.every((e) => e.host === $("chat-app"))`, "true")
}
