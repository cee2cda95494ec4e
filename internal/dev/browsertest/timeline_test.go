package browsertest

import (
	"flag"
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/alecthomas/assert/v2"
	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/performance"

	"example.com/chat/rpc/client"
)

var historySize = flag.Int("history", 400, "messages through which TestTimeline_History scrolls")

// settle waits until the page has drawn its changes and has acted on them.
func (a person) settle() {
	a.t.Helper()
	a.run(`for (let i = 0; i < 3; i++) await new Promise(requestAnimationFrame)`)
}

// keepsPlace fails if a change moves the last message that begins in view.
func (a person) keepsPlace(what string, change func()) {
	a.t.Helper()
	a.settle()
	a.run(`const { bottom } = $(".scroll").getBoundingClientRect();
	  globalThis.marked = $$(".row .body").findLast((e) => e.getBoundingClientRect().top < bottom)`)
	const position = `marked.getBoundingClientRect().top`
	before := eval[float64](a.t, a, position)

	change()
	a.settle()
	if moved := eval[float64](a.t, a, position) - before; math.Abs(moved) > 1 {
		a.t.Errorf("%s: the messages in view have moved by %.1f pixels", what, moved)
	}
}

// waitForEnd waits until the page shows the end of the room, with a message,
// and the history above it. A room first shows only its last message, below an
// edge that stands for the messages that are still loading.
func (a person) waitForEnd(text string) {
	a.t.Helper()
	a.sees(".row:last-child", text)
	a.waitFor(`((view) => {
	  const { top } = view.getBoundingClientRect();
	  const hasHistory = [...view.querySelectorAll(".edge")].every((e) => e.getBoundingClientRect().bottom <= top);
	  // The three sizes are rounded, so they can differ by a pixel.
	  return hasHistory && view.scrollHeight - view.clientHeight - view.scrollTop < 2;
	})($(".scroll"))`)
}

// expectMarker checks the read marker in the page, which moves before that of
// the cluster does.
func (a person) expectMarker(r testRoom, want uint64) {
	a.t.Helper()
	a.settle()
	a.expect(fmt.Sprintf(`ui.session.mirror.get(%q).room.readSeq`, r.ID), fmt.Sprint(want))
}

// waitForMarker waits until the cluster has a read marker of the user.
func (u testUser) waitForMarker(r testRoom, want uint64) {
	t := u.site.t
	t.Helper()
	waitUntil(t, fmt.Sprint("the read marker is at ", want), func() bool {
		room, err := u.Room(t.Context(), r.ID)
		assert.NoError(t, err)
		return room.ReadSeq == want
	})
}

// lastInView is the number of the last message whose end is in view.
const lastInView = `Number($$(".row").findLast((e) =>
  e.getBoundingClientRect().bottom - 4 < $(".scroll").getBoundingClientRect().bottom).dataset.id)`

// TestTimeline_Unread: a room opens at its first unread message, and the marker
// moves only over messages that were in view.
func TestTimeline_Unread(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	room.fill(100, ann, ben)
	ben.sendDraft(client.ToRoom(room.ID), client.Draft{Text: "@" + ann.name + " first", Mentions: []string{ann.name}})
	ben.sendMany(room, 120)

	tab := ann.openRoom(room)
	tab.sees(".row.mentioned:has(.unread)", "first")
	tab.waitFor(`ui.session.mirror.get(%q).room.readSeq > 100n`, room.ID)
	tab.expect(`Math.abs($(".unread").getBoundingClientRect().top - $(".scroll").getBoundingClientRect().top - 24) <= 1`, "true")
	seen := eval[uint64](t, tab, lastInView)
	ann.waitForMarker(room, seen)
	tab.expect(`$$(".announcer p").length`, "0")

	// A jump over unread messages leaves them unread.
	tab.run(`$("chat-conversation").navigate({ key: %q, seq: 180n })`, room.ID)
	tab.sees(".row.found:focus", "message 79")
	tab.expectMarker(room, seen)

	tab.click(".newest", "new messages")
	tab.waitForEnd("message 120")
	tab.misses(".newest", "")
	tab.expectMarker(room, 221)
}

// TestTimeline_OutOfSight: messages that arrive while the user cannot see the
// room stay unread, and the reader continues at the first of them.
func TestTimeline_OutOfSight(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	room.fill(40, ann, ben)
	tab := ann.open(room.tag()+"<dialog>cover</dialog>", pageOptions{css: `
	  .away chat-room { translate: 0 200% } .none chat-room { display: none } .clear chat-room { opacity: 0 }
	  .covered::after { content: ""; position: fixed; inset: 0 }`})
	tab.waitForEnd("message 40")

	toggle := func(class string) string { return fmt.Sprintf(`document.body.classList.toggle(%q)`, class) }
	for _, js := range []string{
		toggle("away"), toggle("none"), toggle("clear"), toggle("covered"),
		`const d = document.querySelector("dialog"); d.open ? d.close() : d.showModal()`,
	} {
		tab.run("%s", js)
		seq := ben.send(room, "news")
		tab.waitFor(`$('.row[data-id="%d"] .unread')`, seq)
		tab.expectMarker(room, seq-1)
		tab.run("%s", js)
		tab.waitFor(`ui.session.mirror.get(%q).room.readSeq === %dn`, room.ID, seq)
	}

	tab.setHidden(true)
	first := ben.send(room, "while hidden")
	ben.sendMany(room, 50)
	tab.waitFor(`$('.row[data-id="%d"]')`, first+50)
	tab.expectMarker(room, first-1)

	tab.setHidden(false)
	tab.sees(".row:has(.unread)", "while hidden")
	tab.waitFor(`ui.session.mirror.get(%q).room.readSeq == %s`, room.ID, lastInView)
	const isLineInView = `$(".unread").getBoundingClientRect().top > 0`
	tab.expect(isLineInView, "true")

	// After a night without a connection, the messages arrive all at once.
	tab.click(".newest", "")
	tab.waitForEnd("message 50")
	setOffline(t, tab, true)
	tab.waitFor(`ui.session.mirror.state === "lost"`)
	first = ben.send(room, "in the night")
	ben.sendMany(room, 50)

	tab.run(`const morning = Date.now() + 8 * 3600_000; Date.now = () => morning; setOffline(false); dispatchEvent(new Event("online"))`)
	tab.waitFor(`$('.row[data-id="%d"]')`, first+50)
	tab.sees(".row:has(.unread)", "in the night")
	tab.waitFor(`ui.session.mirror.get(%q).room.readSeq == %s`, room.ID, lastInView)
	tab.expect(isLineInView, "true")
}

// TestTimeline_Position: nothing that loads or grows moves the messages in
// view, and a reader at the end stays there.
func TestTimeline_Position(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	room.fill(400, ann, ben)
	tab := ann.openRoom(room)
	tab.sees(".row", "message 360")
	grow := func(row string) func() {
		return func() { tab.run(`%s.querySelector(".body").style.paddingBottom = "333px"`, row) }
	}

	grow(`$$(".row").at(-2)`)()
	tab.waitForEnd("message 400")
	tab.write("textarea", "a\nlong\ndraft\nof\nlines")
	tab.waitForEnd("message 400")
	ben.sendDraft(client.ToRoom(room.ID), client.Draft{Text: "about that", ReplyTo: 100})
	tab.waitForEnd("about that")

	tab.run(`$(".scroll").scrollTop -= 1000`)
	tab.keepsPlace("a row above grows", grow(`$$(".row").findLast((e) => e.getBoundingClientRect().bottom < 0)`))
	tab.keepsPlace("the composer grows", func() { tab.insertText("\nand\nmore") })
	tab.keepsPlace("a new message", func() {
		ben.send(room, "news")
		tab.sees(".newest", "1 new message")
	})
	tab.keepsPlace("messages above disappear", func() {
		assert.NoError(t, ann.Hide(t.Context(), room.ID, 355, 356, 357))
		tab.misses(".row", "message 356")
	})

	// A quote leads to a window that has neither end of the room.
	tab.click(".quote", "message 100")
	tab.sees(".row.found", "message 100")
	tab.misses(".row", "about that")
	tab.settle()

	// Any script can force a layout while the new rows are still empty.
	tab.run(`const s = $(".scroll"), rows = $(".rows").children;
	  $("chat-timeline").addController({ hostUpdated: () => s.scrollHeight });
	  const frame = () => new Promise((done) => // just before the paint
	    new ResizeObserver((_, observer) => done(observer.disconnect())).observe(s));
	  for (const step of [1, 1, 1, 1, -1, -1, -1]) {
	    const edge = () => rows[step > 0 ? rows.length - 1 : 0], old = edge();
	    s.scrollTop = step > 0 ? s.scrollHeight : 0;
	    const text = old.querySelector(".body"), top = text.getBoundingClientRect().top;
	    for (let frames = 0; frames < 3; frames += edge() !== old) {
	      await frame();
	      const moved = text.getBoundingClientRect().top - top;
	      if (Math.abs(moved) > 1) throw new Error("a load has moved the messages by " + moved);
	    }
	  }`)

	// A framework moves the element, and the browser forgets its position.
	const move = `document.body.append($("chat-room"))`
	tab.run(`$(".scroll").scrollTop = 2000`)
	tab.settle()
	row := eval[uint64](t, tab, lastInView)
	tab.run(move)
	tab.waitFor(`$(".row") && Math.abs(%s - %d) < 3`, lastInView, row)

	// An unsent message is shown although the newest ones cannot be loaded.
	setOffline(t, tab, true)
	tab.fill(composerField, "mine")
	tab.sees(".row.pending", "mine")
	setOffline(t, tab, false)
	tab.misses(".row.pending", "")
	tab.waitForEnd("mine")
	tab.sees(".row", "message 390")
	tab.run(move)
	tab.settle()
	tab.waitForEnd("mine")

	// Two elements for one room do not fight over its window. The second is
	// inert, because it would lead if it appeared under the pointer.
	tab.run(`document.body.append(Object.assign($("chat-room").cloneNode(), { inert: true }))`)
	tab.waitFor(`$$(".scroll:not(.opening)").length == 2`)
	tab.run(`$("chat-conversation").navigate({ key: %q, seq: 20n })`, room.ID)
	tab.sees(".row.found", "message 20")
	tab.run(`for (let i = 0; i < 30; i++) {
	    $$(".scroll")[1].scrollTop = 1e9;
	    await new Promise(requestAnimationFrame);
	    await ui.session.mirror.loadAround(%q, ui.session.mirror.get(%[1]q).messages[0].seq); // waits for a load
	    if (!$('.row[data-id="20"]')) throw new Error("the second element has moved the first");
	  }`, room.ID)
}

// measureCosts returns the milliseconds for which the page needs a processor
// after a new message and after a key. Other processes do not count.
func (a person) measureCosts(sender testUser, r testRoom) (message, key float64) {
	a.t.Helper()
	call(a, performance.Enable, performance.EnableParams{TimeDomain: "threadTicks"})

	used := func() float64 {
		metrics := call(a, performance.GetMetrics, cdp.Empty{}).Metrics
		i := slices.IndexFunc(metrics, func(m *performance.Metric) bool { return m.Name == "TaskDuration" })
		return 1000 * metrics[i].Value
	}
	median := func(action func()) float64 {
		var costs []float64
		for range samples {
			before := used()
			action()
			a.settle()
			costs = append(costs, used()-before)
		}
		slices.Sort(costs)
		return costs[samples/2]
	}

	a.focus("textarea", "")
	key = median(func() { a.press("a") })
	message = median(func() {
		a.run(`const { mirror } = ui.session, isRead = () => mirror.get(%q).room.readSeq === %dn;
		  if (!isRead()) await new Promise((done) => mirror.subscribe(() => isRead() && done()))`, r.ID, sender.send(r, "news"))
	})
	call(a, performance.Disable, cdp.Empty{})
	return message, key
}

const samples = 5

// TestTimeline_History: the page has a limited size however far the reader has
// scrolled, and a new message leaves the other rows alone. The test logs the
// costs; use -history 10000 for a long room.
func TestTimeline_History(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	room.fill(*historySize, ann, ben)
	tab := ann.openRoom(room)
	tab.run(`const { mirror } = ui.session, key = %q;
	  while (mirror.get(key).messages.length < 100) await mirror.loadEarlier(key)`, room.ID)
	message100, key100 := tab.measureCosts(ben, room)

	most := 0
	for _, top := range []string{"0", "1e9"} {
		for isAtEdge := false; !isAtEdge; {
			isAtEdge = eval[bool](t, tab, fmt.Sprintf(`(async () => {
			  const s = $(".scroll"), old = s.querySelector(".rows").textContent;
			  s.scrollTop = %[1]s;
			  while (s.querySelector(".rows").textContent === old) await new Promise(requestAnimationFrame);
			  return !!s.querySelector(%[1]s ? ".receipt" : ".beginning");
			})()`, top))
			most = max(most, eval[int](t, tab, `$$("*").length`))
		}
	}
	if most > 6000 {
		t.Errorf("the page had %d elements, want at most 6000", most)
	}

	tab.expect(fmt.Sprintf(`$$(".announcer p").length <= %d`, samples), "true")
	tab.expect(`$(".rows").childNodes.length - 3 * $(".rows").children.length`, "1") // Lit has two comments for a row
	tab.focus(".scroll", "")
	tab.press("End")
	tab.waitForEnd("news")

	tab.run(`globalThis.changes = 0;
	  const observer = new MutationObserver((list) => (changes += list.length));
	  for (const row of $$(".row").slice(20, -20))
	    observer.observe(row, { subtree: true, childList: true, attributes: true, characterData: true })`)
	message, key := tab.measureCosts(ben, room)
	tab.expect(`changes`, "0")
	t.Logf("at most %d elements; a new message takes %.1f ms with 100 messages and %.1f ms after %d; a key %.1f and %.1f ms",
		most, message100, message, *historySize, key100, key)
}
