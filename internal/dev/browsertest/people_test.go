package browsertest

import (
	"crypto/rand"
	"fmt"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"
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
	  await chat.login(user, "correct horse")`, a.name)
	return a
}

// registerPair registers two users who are members of a new room. Their pages
// have its ID in the variable roomId.
func registerPair(t *testing.T) (ann, ben person, room string) {
	t.Helper()
	ann = register(t, "ann")
	ben = register(t, "ben")
	ann.run(`globalThis.roomId = (await chat.rooms.createRoom({ name: "room-%s" })).room.id`, ann.name)
	ben.run(`globalThis.roomId = (await chat.rooms.joinRoom({ room: { case: "name", value: "room-%s" } })).room.id`, ann.name)
	return ann, ben, eval[string](t, ann, `roomId`)
}

// TestTabs_Presence: tabs that share a stream watch different users. Each one
// receives only its own, also after the tab with the connection has closed. The
// user is away only while all tabs are hidden.
func TestTabs_Presence(t *testing.T) {
	clients.enter(t)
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
	// The third tab watches a user whom the stream already has.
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

	assert.NoError(t, chromedp.Cancel(tabs[0]))
	watch(ben, "dave")
	expect(tabs[1], ben.name, "ONLINE")
	tabs[2].run(`states = {}; events.watchPresence([%q])`, ben.name)
	expect(tabs[2], ben.name, "ONLINE")
}

// TestClient_NewToken: the events and the calls of a client continue after a
// new password or a second login has replaced its token.
func TestClient_NewToken(t *testing.T) {
	clients.enter(t)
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
