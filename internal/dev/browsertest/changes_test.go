package browsertest

import (
	"testing"

	"github.com/alecthomas/assert/v2"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"

	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/client"
)

// lossyPage is a page with two further functions. cutAfter ends the network in
// place of the next response of a method. expireCalls ends the usual time
// limit of the running calls, as a long outage does.
var lossyPage = pageOptions{
	config: `{ async fetch(url, options) {
	  const response = await fetch(url, options);
	  if (!String(url).endsWith("/" + globalThis.lostMethod)) return response;
	  lostMethod = undefined;
	  setOffline(true);
	  globalThis.isCut = true;
	  throw new TypeError("no network");
	} }`,
	script: `globalThis.cutAfter = (method) => Object.assign(globalThis, { lostMethod: method, isCut: false });
	  const start = setTimeout, limits = [];
	  globalThis.setTimeout = (f, ms) => (ms === 30000 && limits.push(f), start(f, ms));
	  globalThis.expireCalls = () => limits.splice(0).forEach((f) => f());`,
}

// reconnect ends the state of [setOffline], and tells the page.
func (a person) reconnect() {
	a.t.Helper()
	a.run(`setOffline(false); dispatchEvent(new Event("online"))`)
}

// loseResponse runs an action of a [lossyPage], whose response is followed by a
// long outage.
func (a person) loseResponse(method string, action func()) {
	a.t.Helper()
	a.run(`cutAfter(%q)`, method)
	action()
	a.waitFor(`isCut`)
	a.run(`expireCalls()`)
	a.reconnect()
}

// TestChanges_ClosedPage: a deletion and a reaction that wait for the network
// outlast their page. So does the news that a change has failed.
func TestChanges_ClosedPage(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	ann.send(room, "my PIN is 4711")
	ben.send(room, "lunch?")
	gone := ben.send(room, "soon gone")
	o := pageOptions{profile: newProfile(t)}

	tab := ann.openRoom(room, o)
	tab.openMenu("my PIN", "Delete for everyone")
	setOffline(t, tab, true)
	tab.click("dialog button", "Delete")
	tab.openMenu("lunch?", "👍")
	tab.openMenu("soon gone", "Pin")
	tab.sees("[part=toast]", "Waiting for connection")
	tab.sees(".row:has([part=reaction]) .marks", "Waiting for connection")
	tab.screenshot("changes-waiting")
	assert.NoError(t, chromedp.Cancel(tab)) // closes the tab

	other := ben.openRoom(room)
	other.run(`await chat.messages.deleteMessages({ roomId: %q, seqs: [%dn] })`, room.ID, gone)
	tab = ann.openRoom(room, o)
	other.misses(".row", "my PIN")
	other.sees("[part=reaction]", "👍")

	tab.sees("dialog", "A pin was not changed")
	tab.screenshot("changes-failed")
	tab.click("dialog button", "Close")
	tab.waitFor(`ui.session.mirror.changes.length === 0`)
}

// TestChanges_Offline: a canceled edit returns to the field and never arrives, and a
// saved one outlasts its page. A waiting message marks nothing unseen as read.
func TestChanges_Offline(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	to := client.ToRoom(room.ID)
	ann.send(room, "price is 100")
	o := pageOptions{profile: newProfile(t)}

	tab := ann.openRoom(room, o)
	tab.openMenu("price is 100", "Edit")
	setOffline(t, tab, true)
	tab.fill(composerField, "price is 999")
	tab.sees(".row:has(.note)", "price is 999")
	tab.screenshot("changes-edit")
	tab.click(".row .note button", "Cancel")
	tab.hasTyped("price is 999")
	tab.sees(".row", "price is 100")

	tab.fill(composerField, "price is 120")
	tab.hasTyped("")
	tab.fill(composerField, "written offline")
	tab.sees(".row.late", "written offline")
	assert.NoError(t, chromedp.Cancel(tab)) // closes the tab

	ben.send(room, "meanwhile")
	list := ann.open(`<chat-room-list></chat-room-list>`, o)
	ben.receives(to, "written offline")
	assert.Equal(t, 1, ben.receives(to, "price is 120").Revision)
	assert.Equal(t, 1, must.Get(ann.Room(t.Context(), room.ID)).Unread)
	list.waitFor(`((m) => !m.changes.length && !m.rooms[0].outgoing.length && m.unread === 1)(ui.session.mirror)`)
}

// TestChanges_Tabs: the messages of two tabs without a network keep their order.
// One of them is withdrawn, and returns to the field.
func TestChanges_Tabs(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	ben.send(room, "hello")
	o := pageOptions{profile: newProfile(t), phone: true}
	tabs := []person{ann.openRoom(room, o), ann.openRoom(room, o)}
	for _, tab := range tabs {
		setOffline(t, tab, true)
	}

	for i, text := range []string{"A", "B", "C", "wrong room"} {
		tab := tabs[i%2]
		tab.run(`ui.session.mirror.send(%q, { text: %q })`, room.ID, text)
		tabs[1-i%2].waitFor(storedTexts+`.includes('"%s"')`, text)
	}
	tabs[1].sees(".row.late:last-child", "wrong room")
	tabs[1].screenshot("changes-withdraw")
	tabs[1].tap(".row.late:last-child button", "Cancel")
	tabs[1].waitFor(`$("textarea").value === "wrong room"`)

	tabs[1].reconnect()
	ben.receives(client.ToRoom(room.ID), "C")
	tabs[0].reconnect()
	for _, tab := range tabs {
		tab.waitFor(`!$(".row.pending") && !ui.session.mirror.changes.length`)
		tab.sees(".row", "C")
		assert.Equal(t, []string{"hello", "A", "B", "C"}, tab.sent())
	}
}

// TestChanges_WithdrawArrived: a withdrawn message is deleted if only its
// response was lost.
func TestChanges_WithdrawArrived(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	ben.send(room, "hello")
	other := ben.openRoom(room)
	o := lossyPage
	o.script += `swallowed.add("Subscribe"); cutAfter("Send");` // no event tells the outcome
	tab := ann.openRoom(room, o)

	tab.fill("textarea", "wrong room")
	other.sees(".row", "wrong room")
	tab.click(".row.late button", "Cancel")
	tab.reconnect()
	other.misses(".row", "wrong room")
}

// TestChanges_Shortcode: the name of an emoji waits for the table of emoji.
func TestChanges_Shortcode(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	ben.send(room, "hello")
	tab := ann.openRoom(room)

	for _, reloads := range []bool{false, true} {
		tab.reload()
		tab.sees(".row", "hello")
		setOffline(t, tab, true)
		call(tab, network.SetBlockedURLs, network.SetBlockedURLsParams{URLPatterns: []*network.BlockPattern{
			{URLPattern: "*://*:*/*emoji*", Block: true},
		}})
		name, emoji := ":smile:", "😄"
		if reloads {
			name, emoji = ":tada:", "🎉"
		}
		tab.fill("textarea", name)
		tab.sees(".row.late", name)

		call(tab, network.SetBlockedURLs, network.SetBlockedURLsParams{})
		if reloads {
			tab.reload()
		}
		tab.reconnect()
		ben.receives(client.ToRoom(room.ID), emoji)
	}
}

// TestChanges_Dialogs: after a lost response and a long outage, each dialog ends
// with the true result. Cancel says if it may have come too late.
func TestChanges_Dialogs(t *testing.T) {
	pages.enter(t)
	name := "dora-" + randomName()
	title := "lost-" + randomName()
	const newPassword = "another long password"

	tab := sharedSite(t).open(appTag, lossyPage)
	tab.click("chat-login button", "Create an account")
	tab.submitLogin(name, password)
	tab.sees("chat-rooms", "No conversations yet")
	tab.reload()

	tab.write("chat-rooms input", title)
	tab.click("chat-finder button", "Create room")
	tab.loseResponse("CreateRoom", func() { tab.click("dialog button", "Create room") })
	tab.misses("dialog", "")
	tab.sees(".conversations [aria-current]", title)
	tab.expect(`ui.session.client.rooms.listRooms({}).then((r) => r.rooms.length)`, "1")

	tab.click("button.title", "")
	tab.click("chat-details button", "Delete room")
	tab.sees("dialog", "All its messages")
	setOffline(t, tab, true)
	tab.click("dialog button", "Delete room")
	tab.sees("dialog .status", "Waiting for connection")
	tab.screenshot("changes-dialog")
	tab.click("dialog button", "Cancel")
	tab.sees("dialog", "may still take effect")
	tab.click("dialog button", "Close")
	tab.reconnect()

	tab.chooseInAccount("Change password")
	tab.write("dialog [name=oldPassword]", password)
	tab.loseResponse("ChangePassword", func() { tab.fill("dialog [name=newPassword]", newPassword) })
	tab.sees("[part=toast]", "Your password was changed")
	tab.expect(`ui.session.client.rooms.listRooms({}).then((r) => r.rooms.length)`, "1")

	tab.chooseInAccount("Delete account")
	tab.loseResponse("DeleteAccount", func() { tab.fill("dialog [name=password]", newPassword) })
	tab.sees("chat-login", "")
	tab.sees("dialog", "Your account was probably deleted")
}

// TestChanges_Logout: a logout without a network ends the session later, even if
// its page has closed.
func TestChanges_Logout(t *testing.T) {
	pages.enter(t)
	tab := sharedSite(t).open(appTag)
	tab.click("chat-login button", "Create an account")
	tab.submitLogin("emil-"+randomName(), password)
	tab.sees(".account", "Connected")
	token := eval[string](t, tab, `ui.session.client.token`)

	tab.run(`swallowed.add("Logout")`)
	tab.chooseInAccount("Log out")
	tab.sees("chat-login", "")
	tab.reload()
	tab.sees("chat-login", "")
	tab.waitFor(`localStorage.length === 0`)
	tab.expect(`new Client({ token: `+quote(token)+` }).accounts.getOwnAccount({}).catch(reason)`, "UNAUTHENTICATED")
}
