package browsertest

import (
	"fmt"
	"strings"
	"testing"

	"example.com/chat/rpc/client"
)

// show opens a room or a thread in <chat-app>, and waits until it has its place.
func (a person) show(key string) {
	a.t.Helper()
	a.run(`$("chat-app").room = %q`, key)
	a.waitFor(`$$("chat-timeline").at(-1)?.key === %q && !$(".opening")`, key)
	a.settle()
}

// scrollTo scrolls into a message of the open room or thread. It returns an
// expression that is true while the message has this position.
func (a person) scrollTo(seq int) (isThere string) {
	a.t.Helper()
	row := fmt.Sprintf(`$('.row[data-id="%d"]', $$("chat-timeline").at(-1))`, seq)
	a.waitFor(`%s && !$(".opening")`, row)
	a.settle()
	a.run(`%s.scrollIntoView(); $$(".scroll").at(-1).scrollTop += 7`, row)
	a.settle()

	top := row + `?.getBoundingClientRect().top`
	return fmt.Sprintf(`Math.abs(%s - %f) < 2`, top, eval[float64](a.t, a, top))
}

// TestPosition: a room or a thread reopens where the user has left it, until it
// has a new message, or the user logs out.
func TestPosition(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	other := ann.site.newRoom(ann, ben)
	room.fill(200, ann, ben)
	root := ben.send(other, "a thread that Ann does not follow")
	for range 5 {
		ben.sendDraft(client.ToThread(other.ID, root), client.Draft{Text: strings.Repeat("line\n", 15)})
	}
	thread := fmt.Sprint(other.ID, "/", root)

	tab := ann.open(appTag)
	tab.show(thread)
	inThread := tab.scrollTo(2)
	tab.show(room.ID)
	tab.run(`await $("chat-timeline").jump(12n)`)
	inRoom := tab.scrollTo(12)

	tab.show(thread)
	tab.waitFor("%s", inThread)
	tab.show(room.ID)
	tab.waitFor("%s", inRoom)

	tab.show(other.ID)
	ben.send(room, "news")
	tab.sees(".preview", "news")
	tab.show(room.ID)
	tab.waitForEnd("news")
	ann.waitForMarker(room, 201)

	tab.scrollTo(180)
	tab.run(`const { configuration } = ui.session; await ui.logout(); ui.configure(configuration)`)
	tab.settle()
	tab.show(room.ID)
	tab.waitForEnd("news")
}

// TestPosition_Restore: a restore that loses messages ends all positions.
func TestPosition_Restore(t *testing.T) {
	waits.enter(t)
	s := startRestorableSite(t)
	ann := s.newUser("ann")
	ben := s.newUser("ben")
	room := s.newRoom(ann, ben)
	room.fill(40, ann, ben)
	backup := s.backUp()
	s.redial(ann).send(room, "lost")

	tab := ann.open(appTagFor(room.ID))
	tab.waitForEnd("lost")
	tab.scrollTo(12)

	s.stopNode()
	s.startNode(backup)
	s.publish()
	tab.waitForEnd("message 40")
}
