package browsertest

import (
	"fmt"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/client"
)

// largeRoom is a room of more than 100 members. Ann watches, and Ben owns it.
type largeRoom struct {
	testRoom
	ann, ben testUser
	members  int // created by addMember
}

func newLargeRoom(t *testing.T) *largeRoom {
	t.Helper()
	s := startSite(t, hostUsers(map[string]string{"ann": "Ann", "ben": "Ben"}))
	r := &largeRoom{ann: s.newUserNamed("ann"), ben: s.newUserNamed("ben")}
	r.testRoom = s.newRoom(r.ben, r.ann)
	for range 100 {
		r.addMember()
	}

	bot := &adminpb.CreateAccountRequest{Name: "bot", Kind: chatpb.AccountKind_ACCOUNT_KIND_BOT}
	must.Get(s.node.Admin().CreateAccount(t.Context(), bot))
	r.setRole("bot", chatpb.MemberRole_MEMBER_ROLE_MEMBER)
	r.fill(100, r.ben)
	return r
}

// addMember returns a new member, whom no page knows.
func (r *largeRoom) addMember() string {
	r.members++
	id := fmt.Sprintf("user%03d", r.members)
	must.Do(r.site.node.Admin().EnsureUser(r.site.t.Context(), admin.User{ID: id, DisplayName: "Name of " + id}))
	r.setRole(id, chatpb.MemberRole_MEMBER_ROLE_MEMBER)
	return id
}

func (r *largeRoom) setRole(user string, role chatpb.MemberRole) {
	request := &adminpb.SetRoleRequest{RoomId: r.ID, User: user, Role: role}
	must.Get(r.site.node.Admin().SetRole(r.site.t.Context(), request))
}

// sendAsNewcomer sends a message as a new member, and returns its number.
func (r *largeRoom) sendAsNewcomer(d client.Draft) uint64 {
	return must.Get(r.site.node.Admin().PostAs(r.site.t.Context(), r.addMember(), client.ToRoom(r.ID), d)).Seq
}

// unsharedEvents are the kinds of events that only one user or a sink receives,
// or that no large room has.
var unsharedEvents = []string{
	"messagesHidden", "settingsChanged", "accountChanged", "blocksChanged", "archiveChanged", "savedChanged",
	"restrictionChanged",
	"messageReported", "accountDeleted", "eventsSkipped",
}

// causeEvents causes each kind of event that all watchers of the room receive,
// and waits until a page has drawn them. The page itself causes markerMoved.
func (r *largeRoom) causeEvents(tab person) {
	t := r.site.t
	ctx := t.Context()
	old := uint64(r.members%45 + 1) // a message that the page has not loaded

	mentioned := r.addMember()
	must.Get(r.ben.UpdateRoom(ctx, r.ID, client.RoomUpdate{Topic: &mentioned}))
	text := "hello @Name of " + mentioned
	r.sendAsNewcomer(client.Draft{Text: text, Mentions: []string{mentioned, "ann"}, ReplyTo: old})
	r.setRole(mentioned, chatpb.MemberRole_MEMBER_ROLE_NONE)

	seq := r.ben.send(r.testRoom, "news")
	must.Get(r.ben.Edit(ctx, r.ID, seq, client.Draft{Text: "edited"}))
	must.Get(r.ben.React(ctx, r.ID, seq, "👍"))
	must.Do(r.ben.Pin(ctx, r.ID, seq))
	must.Do(r.ben.Delete(ctx, r.ID, r.ben.send(r.testRoom, "mistake")))
	r.ben.sendDraft(client.ToThread(r.ID, 100), client.Draft{Text: "reply for " + mentioned})
	r.ben.attach(r.testRoom, r.ben.upload("photo.png", "image/png", noisePNG(t, 8, 8)))

	answer := r.site.node.Admin().Stream(ctx, "bot", client.ToRoom(r.ID), client.Draft{})
	for _, word := range []string{"an answer for ", mentioned} {
		must.Get(io.WriteString(answer, word))
		tab.waitFor(`ui.session.mirror.get(%q).last.text.endsWith(%q)`, r.ID, word)
	}
	must.Do(answer.Close())
	tab.settle()
}

// countingScript counts the calls of the components in calls, without their
// retries, and collects the kinds of events in kinds. It shortens the delays
// that merge calls in small rooms. A period of the pacer lasts until endPeriod,
// so the counts do not depend on the speed of the machine.
const countingScript = `
  const { client: { transport }, mirror } = ui.session;
  const unary = transport.unary.bind(transport), start = setTimeout, periods = [];
  Object.assign(globalThis, { calls: {}, kinds: new Set(), endPeriod: () => periods.splice(0).forEach((end) => end()) });
  transport.unary = (method, ...args) => {
    calls[method.name] = (calls[method.name] ?? 0) + 1;
    return unary(method, ...args);
  };
  mirror.subscribe((event) => event && kinds.add(event.kind.case));
  globalThis.setTimeout = (f, ms) => (ms > 15_000 ? void periods.push(f) : start(f, ms <= 1000 ? ms / 10 : ms))`

// TestLargeRoom_Calls: the calls of a page do not grow with the events of a
// large room, whatever the page shows. Each watcher would make such a call.
func TestLargeRoom_Calls(t *testing.T) {
	pages.enter(t)
	r := newLargeRoom(t)
	tab := r.ann.open(`<chat-room-list></chat-room-list><chat-unread></chat-unread><chat-popup></chat-popup>`+r.tag(),
		pageOptions{css: `body > chat-room { flex: 3 }`})
	tab.sees(".row", "message 60")
	tab.run("%s", countingScript)

	// paced has the methods that may be called once in a period.
	check := func(view string, paced ...string) {
		t.Helper()
		tab.settle()
		start := time.Now()
		tab.run(`calls = {}`)
		for range 3 {
			r.causeEvents(tab)
		}

		calls := eval[map[string]int](t, tab, `calls`)
		limits := map[string]int{
			"GetRoom":          1,
			"MarkRead":         2,
			"BatchGetAccounts": 1, // for the members who have left
			"BatchGetFileURLs": 2 + int(time.Since(start)/(6*time.Second)),
		}
		for _, method := range paced {
			limits[method]++
		}
		for method, n := range calls {
			if n > limits[method] {
				t.Errorf("%s: got %d calls of %s, want at most %d", view, n, method, limits[method])
			}
		}
	}

	check("at the end")
	tab.sees(".row:has(.quote) [part=name]", "Name of user106")
	tab.sees(".row:has(.quote) [part~=mention]", "@Name of user105")
	tab.sees(".quote", "message 15")

	tab.click("header .title", "")
	tab.sees("chat-members", "Name of user040")
	check("members", "ListMembers")

	tab.click("chat-details button", "Pinned")
	tab.sees(".results", "edited")
	check("pins", "ListMessages")
	tab.waitFor(`$$(".results > li").length === 9`)

	tab.run(`$("chat-conversation").navigate({ key: "%s/100" })`, r.ID)
	tab.sees(".thread .row", "reply for user101")
	check("thread", "GetRoom", "ListMessages")
	tab.sees(".thread .row", "reply for user123")

	mistake := must.Get(r.ben.Send(t.Context(), client.ToThread(r.ID, 100), client.Draft{Text: "wrong thread"}))
	tab.sees(".thread .row", "wrong thread")
	must.Do(r.ben.Delete(t.Context(), mistake.RoomID, mistake.Seq))
	tab.misses(".thread .row", "wrong thread")

	// What has waited is not lost.
	tab.run(`endPeriod()`)
	tab.waitFor(`ui.session.mirror.get(%q).room.members === 115n`, r.ID)
	tab.waitFor(`$$(".photo img").at(-1).naturalWidth`)
	tab.screenshot("large-room")

	tab.run(`$(".scroll").scrollTop -= 1000`)
	tab.keepsPlace("events", func() { check("scrolled up") })
	tab.setHidden(true)
	check("hidden")

	known := slices.Concat(unsharedEvents, eval[[]string](t, tab, `[...kinds]`))
	kinds := new(chatpb.Event).ProtoReflect().Descriptor().Oneofs().ByName("kind").Fields()
	for i := range kinds.Len() {
		name := kinds.Get(i).JSONName()
		assert.True(t, slices.Contains(known, name), "add the event %s to causeEvents or to unsharedEvents", name)
	}
}

// TestLargeRoom_Reader: a waiting read marker is sent when the reader leaves,
// and a flood neither moves a reader who has scrolled up nor fills the page.
func TestLargeRoom_Reader(t *testing.T) {
	pages.enter(t)
	r := newLargeRoom(t)
	tab := r.ann.openRoom(r.testRoom)
	tab.sees(".row", "message 60")
	tab.run("%s", countingScript)
	read := func() uint64 {
		seq := r.ben.send(r.testRoom, "news")
		tab.waitFor(`ui.session.mirror.get(%q).room.readSeq === %dn`, r.ID, seq)
		return seq
	}
	r.ann.waitForMarker(r.testRoom, read())

	seq := read()
	tab.setHidden(true)
	r.ann.waitForMarker(r.testRoom, seq)
	tab.setHidden(false)

	seq = read()
	tab.run(`$(".scroll").scrollTop -= 200`)
	tab.keepsPlace("a flood", func() {
		r.ben.sendMany(r.testRoom, 300)
		tab.waitFor(`ui.session.mirror.get(%q).last.seq === %dn && $$(".row").length === 300`, r.ID, seq+300)
	})
	tab.expect(`calls.MarkRead`, "2")

	tab.run(`$("chat-room").remove()`)
	r.ann.waitForMarker(r.testRoom, seq)
}

// TestLargeRoom_DeletedAccount: an open page loses the name of a deleted account
// in messages, quotes and the list of rooms, long before its profile is old.
func TestLargeRoom_DeletedAccount(t *testing.T) {
	pages.enter(t)
	r := newLargeRoom(t)
	tab := r.ann.open(`<chat-room-list></chat-room-list>` + r.tag())
	tab.sees(".row", "message 60")
	tab.run("%s", countingScript)

	for _, erase := range []bool{false, true} {
		user := r.addMember()
		sender := r.site.newUserNamed(user)
		sender.sendDraft(client.ToUser("ann"), client.Draft{Text: "hello"})
		seq := sender.send(r.testRoom, "hello")
		r.ben.send(r.testRoom, "between")
		r.ben.sendDraft(client.ToRoom(r.ID), client.Draft{Text: "welcome", ReplyTo: seq})
		tab.sees(".quote", "Name of "+user)
		tab.sees("chat-rooms", "Name of "+user)

		tab.run(`endPeriod()`)
		must.Get(r.site.node.Admin().DeleteAccount(t.Context(), &adminpb.DeleteAccountRequest{User: user, Erase: erase}))
		tab.misses(".row, chat-rooms", user)
		tab.waitFor(`ui.session.mirror.rooms.every(({ room }) => !room.peer)`)
	}
}

// TestLargeRoom_Audience: with the default reach, a room grows beyond 100
// members and shrinks again while Ann has its members open. Her list does not
// return, but she mentions and blocks a writer. As a moderator, she bans a silent
// member.
func TestLargeRoom_Audience(t *testing.T) {
	pages.enter(t)
	ctx := t.Context()
	s := startSite(t, hostUsers(map[string]string{"ann": "Ann"}), func(o *chat.Options) { o.PublicDirectory = false })
	room := must.Get(s.node.Admin().EnsureRoom(ctx, admin.Room{Key: "news", Members: []string{"ann"}}))
	r := &largeRoom{testRoom: testRoom{Room: room, site: s}, ann: s.newUserNamed("ann")}
	for range 99 {
		r.addMember()
	}

	tab := r.ann.openRoom(r.testRoom)
	tab.run("%s", countingScript)
	tab.click("header .title", "")
	tab.sees("chat-members", "Name of user040")
	showsCount := func(n int) {
		t.Helper()
		tab.waitFor(`(endPeriod(), $("chat-members h3").textContent === "%d members")`, n)
	}

	r.sendAsNewcomer(client.Draft{Text: "buy now"})
	r.addMember()
	showsCount(102)
	tab.sees("chat-members", "Only moderators can see everyone in this room.")
	tab.misses("chat-members", "Name of user040")
	tab.sees("chat-members", "Name of user100")
	tab.sees(".row [part=name]", "Name of user100")
	tab.screenshot("large-room-audience")

	r.setRole("ann", chatpb.MemberRole_MEMBER_ROLE_MODERATOR)
	tab.click("chat-members button", "Actions for Name of user040")
	tab.click(".menu button", "Ban from room")
	tab.submit("Ban ")
	showsCount(101)
	r.setRole("ann", chatpb.MemberRole_MEMBER_ROLE_MEMBER)
	tab.sees("chat-members", "Only moderators")

	r.setRole("user001", chatpb.MemberRole_MEMBER_ROLE_NONE)
	showsCount(100)
	tab.sees("chat-members", "Only moderators")
	tab.misses("chat-members", "Name of user0")
	r.addMember()
	showsCount(101)
	tab.press("Escape")

	tab.write("textarea", "@Name")
	tab.sees("[role=option]", "Name of user100")
	tab.expect(`$$("[role=option]").length`, "1")
	tab.press("Tab", "Enter")
	tab.sees(".row [part~=mention]", "@Name of user100")

	tab.openMenu("buy now", "Block")
	tab.click("dialog button", "Block")
	tab.misses(".row", "buy now")
}
