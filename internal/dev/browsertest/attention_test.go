package browsertest

import (
	"fmt"
	"strings"
	"testing"

	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/client"
)

// setFocused simulates the user's move to another window, or the return.
func (a person) setFocused(focused bool) {
	a.t.Helper()
	a.run(`document.hasFocus = () => %t;
	  dispatchEvent(new Event(document.hasFocus() ? "focus" : "blur"))`, focused)
}

// TestAttention_OtherWindow: a window without the focus follows new messages,
// but they alert, and stay unread until the user returns.
func TestAttention_OtherWindow(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	root := ann.send(room, "question")
	tab := ann.open(appTagFor(fmt.Sprint(room.ID, "/", root)), pageOptions{script: alertScript + recordEvents})
	tab.sees(".row.root", "question")
	tab.waitFor(`ui.session.mirror.state === "live"`)
	tab.click("textarea", "") // which allows sounds
	tab.run(stopClock)
	tab.run(`await Notification.requestPermission()`)

	tab.setFocused(false)
	ben.sendDraft(client.ToThread(room.ID, root), client.Draft{Text: "in the thread"})
	for i := range 4 {
		ben.send(room, strings.Repeat("line\n", 15)+fmt.Sprint("news ", i+1))
	}
	tab.waitForEnd("news 4")
	tab.sees(".row:has(.unread)", "news 1")
	tab.sees(".thread .row", "in the thread")
	tab.waitFor(`sounds > 0 && new Set(notifications.map((n) => n.tag)).size === 2`)
	tab.waitFor(`last["chat-title"].unread === 5`)
	tab.expectMarker(room, root)

	// After a short outage, old unread messages do not count as a backlog.
	tab.run(`for (const m of ui.session.mirror.get(%q).messages) m.createTime.seconds -= 60n`, room.ID)
	setOffline(t, tab, true)
	tab.sees(".connection", "Reconnecting")
	last := ben.send(room, "after the outage")
	tab.run(`setOffline(false); dispatchEvent(new Event("online"))`)
	tab.sees(".row", "after the outage")
	tab.expectMarker(room, root)
	tab.waitForEnd("after the outage")

	tab.setFocused(true)
	tab.waitFor(`last["chat-title"].unread === 0 && notifications.at(-1).isClosed`)
	tab.expectMarker(room, last)
}

// TestAttention_MarkedUnread: a room that opens in a window without the focus
// keeps the mark of "Mark as unread".
func TestAttention_MarkedUnread(t *testing.T) {
	pages.enter(t)
	ann, _, room := newPair(t)
	tab := ann.open(appTag)
	tab.sees(".entry", room.Name)
	tab.run(`await ui.session.mirror.updateSettings(%q, { markedUnread: true })`, room.ID)

	tab.setFocused(false)
	tab.run(`$("chat-app").room = %q`, room.ID)
	tab.sees(".beginning", room.Name)
	tab.settle()
	tab.expect(`attempts.filter((a) => a.includes("NotificationSettings")).length`, "1")

	tab.setFocused(true)
	tab.misses(".entry .dot", "")
}

// TestAttention_Frame: a frame has the focus of its page, without a click.
func TestAttention_Frame(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	tab := ann.open(room.tag(), pageOptions{noPolicy: true})
	frame := fmt.Sprintf(`<iframe src=%q width="600" height="600"></iframe>`, eval[string](t, tab, `location.href`))
	tab.navigate(ann.site.url + ann.site.serve("text/html", "", frame))
	tab.waitFor(`frames[0].$find(".beginning")`)
	tab.run(`globalThis.ui = frames[0].ui; frames[0].document.hasFocus = () => false`)

	tab.setFocused(false)
	seq := ben.send(room, "news")
	tab.waitFor(`frames[0].$find(".row", "news")`)
	tab.expectMarker(room, 0)

	tab.setFocused(true)
	tab.waitFor(`ui.session.mirror.get(%q).room.readSeq === %dn`, room.ID, seq)
}

// TestAttention_FrameOfOtherOrigin: such a frame cannot see the focus of its
// page. It needs its own focus, except on a phone.
func TestAttention_FrameOfOtherOrigin(t *testing.T) {
	pages.enter(t)
	// The page can neither look into the frame, nor take the emulated focus away.
	const script = `document.hasFocus = () => false;
	  onmessage = () => { document.hasFocus = () => true; dispatchEvent(new Event("focus")) };
	  setInterval(() => $find(".row", "news") && parent.postMessage($("chat-timeline").isWatched, "*"), 50)`
	other := testSite{host: newHost(), t: t}
	t.Cleanup(func() { must.Do(other.stop()) })

	for _, isPhone := range []bool{false, true} {
		ann, ben, room := newPair(t)
		tab := ann.open(room.tag(), pageOptions{noPolicy: true, phone: isPhone, script: script})
		frame := fmt.Sprintf(`<script>reports = []; onmessage = (e) => reports.push(e.data)</script>
		  <iframe src=%q width="350" height="600"></iframe>`, eval[string](t, tab, `location.href`))
		tab.navigate(other.url + other.serve("text/html", "", frame))

		seq := ben.send(room, "news")
		if !isPhone {
			tab.waitFor(`reports.length > 5`)
			tab.expect(`reports.includes(true)`, "false")
			tab.run(`frames[0].postMessage("focus", "*")`)
		}
		ann.waitForMarker(room, seq)
	}
}

// TestAttention_Start: the app opens no unread room by itself.
func TestAttention_Start(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	read := ann.site.newRoom(ann)
	ann.send(read, "a note")
	ben.send(room, "a question")

	tab := ann.open(appTag)
	tab.sees(".row", "")
	tab.expect(`$("chat-app").room`, read.ID)
	tab.expectMarker(room, 0)
}
