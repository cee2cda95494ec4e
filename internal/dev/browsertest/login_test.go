package browsertest

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/client"
)

const appTag = `<chat-app></chat-app>`

// submitLogin fills the form of <chat-app>, and presses Enter.
func (a person) submitLogin(name, password string) {
	a.t.Helper()
	a.write("chat-login [name=name]", name)
	a.fill("chat-login [name=password]", password)
}

// chooseInAccount selects an item in the menu of the account.
func (a person) chooseInAccount(item string) {
	a.t.Helper()
	a.sees(".account", "Connected")
	a.click(".account", "")
	a.click(".menu button", item)
}

// openProfile opens the dialog of the profile, and waits for its fields.
func (a person) openProfile() {
	a.t.Helper()
	a.chooseInAccount("Profile and privacy")
	a.sees("dialog [name=hidePresence]", "")
}

// writeDraft types a draft, and waits until it is stored.
func (a person) writeDraft(text string) {
	a.t.Helper()
	a.write("textarea", text)
	a.waitFor(storedTexts+`.includes(%s)`, quote(text))
}

// TestLogin_Account: a person registers, and is logged in after a reload and in
// a second tab. A new password keeps both tabs open, and a logout closes both
// and leaves nothing in the browser. No page is loaded again for that.
func TestLogin_Account(t *testing.T) {
	pages.enter(t)
	s := sharedSite(t)
	name := "carl-" + randomName()
	ben := s.newUser("ben")
	const newPassword = "ends with a space "

	first := s.open(appTag)
	first.click("chat-login button", "Create an account")
	first.submitLogin(name+" ", password)
	first.sees("chat-rooms", "No conversations yet")
	ben.sendDraft(client.ToUser(name), client.Draft{Text: "welcome"})
	first.reload()
	first.click(".entry", "welcome")
	first.sees(".message", "welcome")

	second := s.open(appTag, pageOptions{
		profile: first.profile(),
		script: `
	  $("chat-app").menuItems = () => [{ label: "Help", run() {} }];
	  $("chat-app").beforeLogout = async () => { globalThis.hookSaw = ui.session.state; throw new Error("on purpose"); };`,
	})
	second.click(".entry", "welcome")
	second.sees(".message", "welcome")
	first.run(`globalThis.isSame = true`)
	first.writeDraft("a long draft")

	first.chooseInAccount("Change password")
	first.write("dialog [name=oldPassword]", "wrong password")
	first.fill("dialog [name=newPassword]", newPassword)
	first.sees("dialog .error", "Incorrect password")
	first.fill("dialog [name=oldPassword]", password)
	first.misses("dialog", "")

	ben.sendDraft(client.ToUser(name), client.Draft{Text: "still there?"})
	second.waitFor(`ui.session.client.token === %s`, quote(eval[string](t, first, `ui.session.client.token`)))
	for _, tab := range []person{first, second} {
		tab.sees(".message", "still there?")
		tab.waitFor(`$("textarea").value === "a long draft"`)
	}

	second.run(`globalThis.old = new Client({ token: ui.session.client.token }); swallowed.add("Send")`)
	second.fill("textarea", "never sent")
	second.chooseInAccount("Help")
	second.chooseInAccount("Log out")
	second.sees("dialog", "unsent messages")
	second.click("dialog button", "Log out")
	for _, tab := range []person{first, second} {
		tab.sees("chat-login", "Log in")
		tab.waitFor(`localStorage.length === 0 && !$("chat-app").room`)
	}
	second.expect(`hookSaw`, "open")
	second.waitFor(`old.accounts.getOwnAccount({}).then(() => false, (err) => reason(err) === "UNAUTHENTICATED")`)

	first.submitLogin(name, newPassword)
	second.click(".entry", "still there?")
	second.sees(".message", "still there?")
	second.expect(`$("textarea").value`, "")

	first.chooseInAccount("Delete account")
	first.fill("dialog [name=password]", newPassword)
	first.sees("dialog", "Your account was deleted")
	first.click("dialog button", "Close")
	first.submitLogin(name, newPassword)
	first.sees("chat-login .error", "Incorrect username or password.")
	second.sees("chat-login", "")
	first.expect(`[isSame, localStorage.length]`, "true,0")
}

// TestLogin_Sessions: a person names a session, and ends another one. A session
// that ends without a logout leaves no readable draft in the storage, but the
// draft returns if the same user logs in again.
func TestLogin_Sessions(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	ben.send(room, "hello")
	assert.NoError(t, ann.UpdateSession(t.Context(), client.SessionUpdate{Label: new("Phone")}))

	tab := ann.site.open(appTag)
	tab.submitLogin(ann.name, password)
	tab.waitFor(`ui.session.state === "open" &&
	  ui.session.client.accounts.listSessions({}).then((r) => r.sessions.some((s) => s.label.startsWith("Chrome on")))`)

	tab.click(".entry", "hello")
	tab.chooseInAccount("Devices")
	tab.click("chat-sessions button", "Rename")
	tab.fill("dialog [name=label]", "My laptop")
	tab.sees("chat-sessions li", "My laptop")
	tab.click("chat-sessions li button", "Log out")
	tab.misses("chat-sessions li", "Phone")

	revoke := func(draft string) {
		t.Helper()
		tab.writeDraft(draft)
		tab.run(`await new Client({ token: ui.session.client.token }).logout()`)
		tab.sees("chat-login .error", "You were logged out")
		tab.leaks(draft, "false")
		tab.expect(`localStorage["chat session"] ?? ""`, "")
	}

	revoke("for ann only")
	tab.reload()
	tab.submitLogin(ann.name, password)
	tab.waitFor(`ui.session.state === "open"`)
	tab.run(`$("chat-app").room = %q`, room.ID)
	tab.waitFor(`$("textarea")?.value === "for ann only"`)

	revoke("a secret")
	tab.submitLogin(ben.name, password)
	tab.sees(".message", "hello")
	tab.expect(`$("textarea").value + JSON.stringify(localStorage).includes("secret")`, "false")
}

// TestLogin_Guest: the page starts while no node answers. A guest can chat
// nevertheless.
func TestLogin_Guest(t *testing.T) {
	waits.enter(t)
	s := startSite(t)
	_, err := s.node.Admin().UpdateSettings(t.Context(),
		&adminpb.UpdateSettingsRequest{GuestsAllowed: new(true), RegistrationClosed: new(true)})
	assert.NoError(t, err)

	tab := s.open(appTag, pageOptions{phone: true, script: `setOffline(true)`})
	tab.sees("chat-app", "Cannot connect to the chat. Still trying")

	setOffline(t, tab, false)
	tab.sees("chat-login", "Only admins can create accounts")
	tab.click("chat-login button", "Continue as guest")
	tab.fill("dialog [name=displayName]", "Gil")
	tab.sees(".account", "Gil")
	tab.sees("chat-rooms", "wait for an invitation")

	tab.write("chat-rooms input", "party")
	tab.sees("chat-finder", "exact name of a room")
	tab.misses("chat-finder", "Create room")

	tab.chooseInAccount("Log out")
	tab.sees("dialog", "Guests cannot log back in")
	tab.click("dialog button", "Log out")
	tab.sees("chat-login", "")
}

// TestLogin_HostCookies: the elements follow the cookie of the application,
// and offer neither a login nor a new conversation.
func TestLogin_HostCookies(t *testing.T) {
	pages.enter(t)
	s := startSite(t, hostUsers(map[string]string{"u1": "Ann", "u2": "Ben"}),
		func(o *chat.Options) { o.PublicDirectory = false })
	ann := s.newUserNamed("u1")
	ben := s.newUserNamed("u2")
	ben.send(s.newKeyRoom("Order 1", ann, ben), "hello")

	// Another program at this address has left a login.
	tab := s.open(appTag, pageOptions{script: `localStorage["chat session"] = '{"user":"old","token":"old"}'`})
	tab.sees("chat-app", "Log in to chat")
	tab.misses("chat-login", "")

	logIn := func(u testUser, name string) {
		t.Helper()
		tab.run(`document.cookie = "user=%s"`, u.name)
		tab.setHidden(false)
		tab.sees(".account", name)
		tab.click(".entry", "Order 1")
		tab.sees(".message", "hello")
	}
	logIn(ann, "Ann")

	tab.click(".account", "")
	tab.sees(".menu", "Saved messages")
	tab.misses(".menu", "Log out")
	tab.press("Escape")

	tab.openProfile()
	tab.misses("dialog [name=rejectNewContacts]", "")
	tab.press("Escape")

	tab.misses("chat-rooms .icon", "New conversation")
	tab.click("chat-rooms .icon", "Show archived rooms")
	tab.sees("chat-finder h2", "Archived")
	tab.press("Escape")

	tab.write("chat-rooms input", "u2")
	tab.sees("chat-finder", "No people or rooms found")
	tab.misses("chat-finder", "Create room")

	tab.writeDraft("from ann")
	logIn(ben, "Ben")
	tab.expect(`$("textarea").value + JSON.stringify(localStorage).includes("from ann")`, "false")

	// The page that logs out has no element, and does not know the user.
	tab.writeDraft("from ben")
	s.open("", pageOptions{profile: tab.profile(), script: `localStorage.cart = 1; ui.logout()`})
	tab.sees("chat-app", "Log in to chat")
	tab.waitFor(`Object.keys(localStorage).join() === "cart"`)
}

// TestLogin_CookieFailsForAWhile: many middlewares treat a failure of their
// database as a missing login. The chat continues by itself after that failure.
func TestLogin_CookieFailsForAWhile(t *testing.T) {
	waits.enter(t)
	var isDown atomic.Bool
	s := startSite(t, hostUsers(nil), func(o *chat.Options) {
		authenticate := o.Authenticator
		o.Authenticator = func(ctx context.Context) (chat.Identity, error) {
			if isDown.Load() {
				return chat.Identity{}, chat.Reject("log in to the shop")
			}
			return authenticate(ctx)
		}
	})
	ann := s.newUserNamed("u1")
	room := s.newKeyRoom("Order 1", ann)
	tab := s.open(room.tag(), pageOptions{script: `document.cookie = "user=u1"`})
	tab.waitFor(`ui.session.mirror?.state === "live"`)

	isDown.Store(true)
	_, err := s.node.Admin().UpdateAccount(t.Context(), &adminpb.UpdateAccountRequest{User: ann.name, EndSessions: true})
	assert.NoError(t, err)
	tab.sees("chat-room", "Log in to chat")

	room.post(client.Draft{Text: "shipped"})
	isDown.Store(false)
	tab.sees(".row", "shipped")
}
