package browsertest

import (
	"crypto/rand"
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// register creates an account whose name begins with prefix, and opens an empty
// page with its client in a new profile. The users of the demo are not suitable
// for presence and settings, because all tests share them.
func register(t *testing.T, prefix string) person {
	t.Helper()
	a := person{openClient(t, newProfile(t), ""), t, prefix + "-" + strings.ToLower(rand.Text()[:6])}
	a.run(`const user = %q;
	  await chat.accounts.register({ name: user, password: "correct horse" });
	  await chat.login(user, "correct horse");
	  sessionStorage.setItem("chat session", JSON.stringify({ user, token: chat.token }))`, a.name)
	return a
}

// registerPair registers two users who are members of a new room. Their pages
// have its ID in the variable roomId.
func registerPair(t *testing.T) (ann, ben person, room string) {
	t.Helper()
	ann, ben = register(t, "ann"), register(t, "ben")
	ann.run(`globalThis.roomId = (await chat.rooms.createRoom({ name: "room-%s" })).room.id`, ann.name)
	ben.run(`globalThis.roomId = (await chat.rooms.joinRoom({ room: { case: "name", value: "room-%s" } })).room.id`, ann.name)
	return ann, ben, eval[string](t, ann, `roomId`)
}

// loadPage loads the chat of a registered user, also if it is open already.
func (a person) loadPage(room string) {
	a.t.Helper()
	if err := chromedp.Do(a, chromedp.Navigate(demoURL(a.t)+"/me/?"+rand.Text()+"#"+room)); err != nil {
		a.t.Fatal(err)
	}
	a.sees("#state.live", "")
}

// choose opens a menu and selects an item.
func (a person) choose(button, item string) {
	a.t.Helper()
	a.click(button, "")
	a.click(".menu button", item)
}

// typeFor types in a view until another person sees it there. Single signals
// may be lost.
func (a person) typeFor(other person, view string) {
	a.t.Helper()
	waitUntil(a.t, other.name+" sees "+a.name+" type", func() bool {
		a.run(`const e = document.querySelector("%s textarea"); e.value = "hm"; e.dispatchEvent(new Event("input"))`, view)
		return eval[bool](a.t, other, other.find(view+" .typing", a.name+" is typing")+" !== undefined")
	})
}

// TestPage_Presence: two people in two browsers see each other type, read and
// leave while the leader is killed. No message moves because of that.
func TestPage_Presence(t *testing.T) {
	faults.enter(t)
	ann, ben, _ := registerPair(t)
	room := eval[string](t, ann, fmt.Sprintf(`chat.rooms.openDirectRoom({ name: %q }).then((r) => r.room.id)`, ben.name))
	ann.loadPage(room)
	ann.sees("#topic", "last seen")
	ben.loadPage(room)
	ann.sees("#people [data-presence=online]", "")
	ben.sees("#topic", "online")
	ben.setHidden(true)
	ann.say("are you there?")
	ben.hasOnce("are you there?")
	ann.hasOnce("are you there?")
	ann.sees("#topic", "away")
	ann.misses(".receipt", "Read")
	const position = `document.querySelector(".bubble").getBoundingClientRect().top`
	before := eval[float64](t, ann, position)

	killLeader(t)
	ben.setHidden(false)
	ann.sees("#topic", "online")
	ann.sees(".receipt", "Read")
	ben.typeFor(ann, "#room")
	if after := eval[float64](t, ann, position); after != before {
		t.Errorf("the receipt and the typing line have moved a message from %v to %v", before, after)
	}
	ann.typeFor(ben, "#room")

	// The signal of this receipt is lost.
	ann.setHidden(true)
	ben.say("yes")
	ann.hasOnce("yes")
	ann.misses(".typing", "typing")
	setOffline(t, ben, true)
	ann.run(`const { Client } = await import("/chat/client.js");
	  const { endpoints } = await (await fetch("session.json")).json();
	  const chat = new Client({ endpoints, ...JSON.parse(sessionStorage.getItem("chat session")) });
	  const headers = { "Chat-Consistency": "linearizable" };
	  globalThis.hasRead = async () => !(await chat.rooms.getRoom({ roomId: %q }, { headers })).room.unread`, room)
	ann.expect(`hasRead()`, "false")
	ann.setHidden(false)
	waitFor(t, ann, `hasRead()`)
	setOffline(t, ben, false)
	ben.sees(".receipt", "Read")

	if err := chromedp.Cancel(ben); err != nil { // closes the tab
		t.Fatal(err)
	}
	ann.sees("#topic", "last seen")
	waitForLeader(t) // for the next test
}

// TestPage_Block: ann reports and blocks ben. His messages disappear and make
// no room unread, until she ends the block.
func TestPage_Block(t *testing.T) {
	pages.enter(t)
	ann, ben, room := registerPair(t)
	ann.loadPage(room)
	ann.say("hello")
	ann.hasOnce("hello")
	ben.run(`await chat.messages.send({ target: toRoom(roomId), text: "buy now" })`)
	ann.openMenu("buy now", "Report")
	ann.fill("dialog textarea", "spam")
	ann.sees("dialog", "Your report is sent")
	ann.click("dialog button", "Close")
	ann.openMenu("buy now", "Block "+ben.name)
	ann.click("dialog button", "Block")
	ann.misses(".messages > li", "buy now")
	ann.hasOnce("hello")

	ben.run(`await chat.messages.send({ target: toRoom(roomId), text: "last offer" })`)
	ann.loadPage("none")
	ann.sees("#rooms li > button:not(.unread)", "room-")
	ann.click("#rooms li > button", "room-")
	ann.choose("#account", "Blocked users")
	ann.click("#panel button", "Unblock")
	ann.sees("#panel .empty", "You block nobody")
	ann.hasOnce("buy now")
	ann.hasOnce("last offer")
}

// TestPage_Notifications: the settings of a room determine which messages the
// title counts, and where the room is listed.
func TestPage_Notifications(t *testing.T) {
	pages.enter(t)
	ann, ben, room := registerPair(t)
	const bell = "[title=Notifications]"
	ann.loadPage(room)
	ann.setHidden(true) // messages stay unread
	ben.run(`for (const mentions of [[], [%q]]) await chat.messages.send({ target: toRoom(roomId), text: "news", mentions })`, ann.name)
	waitFor(t, ann, `document.title.startsWith("(2) ")`)
	ann.choose(bell, "Notify of mentions")
	waitFor(t, ann, `document.title.startsWith("(1) ")`)
	ann.choose(bell, "Mute for an hour")
	ann.choose(bell, "Add to favorites")
	ann.sees("#favorites .muted", "room-")
	waitFor(t, ann, `document.title.startsWith("room-")`)
	ann.choose(bell, "Unmute")
	waitFor(t, ann, `document.title.startsWith("(1) ")`)

	ann.setHidden(false)
	ann.misses("#favorites .unread", "")
	ann.choose(bell, "Mark as unread") // before the page has sent the read marker
	ann.sees("#favorites .unread", "")
	ann.loadPage("")
	ann.click("#favorites .unread:not(:has(.mentions))", "")
	ann.misses("#favorites .unread", "")
}

// TestPage_Profile: a display name does not hide the unique name, and a picture
// causes no request that its user chooses.
func TestPage_Profile(t *testing.T) {
	pages.enter(t)
	ann, ben, room := registerPair(t)
	ben.run(`await chat.accounts.updateAccount({ displayName: "@alice\u202e " + "W".repeat(200), avatarUri: "avatars/../../logout.png" });
	  await chat.messages.send({ target: toRoom(roomId), text: "trust me" });
	  void chat.events().next()`)
	ann.run(`await chat.accounts.updateAccount({ avatarUri: "avatars/ann.png" })`)
	ann.loadPage(room)
	ann.sees(".head .by", "alice W")
	ann.misses(".head .by", "@alice")
	waitFor(t, ann, ann.find(".head bdi", "@"+ben.name)+`.getBoundingClientRect().right < innerWidth`)
	waitFor(t, ann, `performance.getEntriesByType("resource").flatMap((r) => r.name.match(/\w+\.png/) ?? []).join() === "ann.png"`)

	ann.sees(".messages [data-presence=online]", "")
	ann.choose("#account", "Profile and privacy")
	ann.click("dialog [name=hidePresence]", "")
	ann.fill("dialog [name=displayName]", "Ann Lee")
	ann.sees("#account", "Ann Lee @"+ann.name)
	ann.misses(".messages [data-presence=online]", "")
}

// TestPage_Sessions: a person names a session, and ends another one.
func TestPage_Sessions(t *testing.T) {
	pages.enter(t)
	laptop := register(t, "ann")
	phone := person{newProfile(t).openTab(t, "/me/"), t, laptop.name}
	phone.sees("#login", "")
	phone.run(`const { name, password } = document.querySelector("#login form").elements; name.value = %q; password.value = "correct horse"`, phone.name)
	phone.click("#login button", "Log in")
	phone.sees("#state.live", "")

	laptop.loadPage("")
	laptop.choose("#account", "Sessions")
	laptop.click("#panel button", "Rename")
	laptop.fill("dialog [name=label]", "My laptop")
	laptop.sees("#panel li", "My laptop")
	laptop.click("#panel [aria-label^='End session Chrome on']", "")
	laptop.misses("#panel li", "Chrome on")
	phone.sees("#login .error", "Your session has ended")
}

// TestTabs_Presence: tabs that share a stream watch different users. Each one
// receives only its own, also after the tab with the connection has closed. The
// user is away only while all tabs are hidden.
func TestTabs_Presence(t *testing.T) {
	pages.enter(t)
	ann, ben, room := registerPair(t)
	dave := person{openClient(t, newProfile(t), "dave"), t, "dave"}
	dave.run(`await chat.rooms.joinRoom({ room: { case: "name", value: "room-%s" } })`, ann.name)
	defer dave.run(`await chat.rooms.leaveRoom({ roomId: %q })`, room)
	watch := func(a person, user string) {
		a.run(`globalThis.states = {};
		  const onSignal = ({ kind }) => kind.case === "presence" && (states[kind.value.user] = PresenceState[kind.value.state]);
		  globalThis.events = chat.events({ onSignal });
		  events.watchPresence([%q]);
		  void Array.fromAsync(events)`, user)
	}
	expect := func(a person, user, state string) {
		t.Helper()
		waitFor(t, a, fmt.Sprintf(`Object.entries(states).join() === "%s,%s"`, user, state))
	}
	p := newProfile(t)
	var tabs []person
	// the stream has the third one already
	for _, user := range []string{ann.name, ben.name, ann.name} {
		tab := person{openClient(t, p, "dave"), t, "dave"}
		watch(tab, user)
		expect(tab, user, "OFFLINE")
		tabs = append(tabs, tab)
	}
	watch(ann, "dave")
	expect(tabs[0], ann.name, "ONLINE")
	expect(tabs[2], ann.name, "ONLINE")
	for _, tab := range tabs {
		tab.setHidden(true)
	}
	expect(ann, "dave", "AWAY")
	tabs[2].setHidden(false)
	expect(ann, "dave", "ONLINE")

	if err := chromedp.Cancel(tabs[0]); err != nil {
		t.Fatal(err)
	}
	watch(ben, "dave")
	expect(tabs[1], ben.name, "ONLINE")
	tabs[2].run(`states = {}; events.watchPresence([%q])`, ben.name)
	expect(tabs[2], ben.name, "ONLINE")
}

// TestClient_NewToken: the events and the calls of a client continue after a
// new password or a second login has replaced its token.
func TestClient_NewToken(t *testing.T) {
	pages.enter(t)
	ann := register(t, "ann")
	ann.run(`globalThis.texts = [];
	  await new Promise(async (onLive) => {
	    for await (const { kind } of chat.events({ onLive })) if (kind.case === "message") texts.push(kind.value.text);
	  });
	  const send = (text) => chat.messages.send({ target: { to: { case: "user", value: %[1]q } }, text });
	  const tokens = new Set([chat.token]);
	  await Promise.all([chat.accounts.changePassword({ oldPassword: "correct horse", newPassword: "another horse" }), send("a")]);
	  tokens.add(chat.token);
	  await Promise.all([chat.login(%[1]q, "another horse"), send("b")]);
	  await send("tokens: " + tokens.add(chat.token).size)`, ann.name)
	waitFor(t, ann, `texts.join() === "a,b,tokens: 3"`)
}
