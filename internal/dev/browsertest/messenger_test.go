package browsertest

import (
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/rpc/client"
)

// TestFirstConversation follows a new user on a phone from the empty list to a
// conversation with audio files, during which the application refreshes her
// token.
func TestFirstConversation(t *testing.T) {
	pages.enter(t)
	s := sharedSite(t)
	ann := s.newUser("ann")
	bob := s.newUser("bob")
	bob.setDisplayName(bob.name + " Tanaka")

	tab := ann.open(`<chat-app></chat-app>`, pageOptions{phone: true})
	tab.sees(".note", "Find someone to message")
	tab.sees(".note button", "Find by name")
	tab.checkPart("empty list", "chat-app")

	songs := []client.Attachment{bob.upload("a.wav", "", silentWAV()), bob.upload("b.wav", "", silentWAV())}
	bob.sendDraft(client.ToUser(ann.name), client.Draft{Text: "see example.com/returns", Attachments: songs})
	tab.sees(".entry .label", "Tanaka")
	tab.misses(".entry .label", "@")

	tab.click(".entry", "Tanaka")
	tab.sees(".row a[href='https://example.com/returns']", "example.com/returns")
	tab.misses(".divider", "New messages")

	tab.click("[part=audio] button", "Play a.wav")
	tab.click("[part=audio] button", "Play b.wav")
	tab.waitFor(`$$("audio").filter((a) => a.duration === 1).length === 2`)
	tab.run(`for (const audio of $$("audio")) await Object.assign(audio, { loop: true }).play()`)
	tab.expect(`$$("audio").map((a) => a.paused)`, "true,false")
	tab.run(`$$("audio")[1].pause()`)

	// The session continues with the new token when the old one ends. It gets no
	// timer for its question, because the machine may be busy.
	tab.write("textarea", "still")
	tab.run(`globalThis.mirror = ui.session.mirror;
	  const next = new Client();
	  await next.login(%q, %q);
	  const realTimeout = setTimeout;
	  globalThis.setTimeout = () => 0;
	  ui.configure({ endpoints: ui.session.configuration.endpoints, token: next.token });
	  globalThis.setTimeout = realTimeout;
	  await ui.session.confirmUser()`, ann.name, password)
	assert.NoError(t, ann.Logout(t.Context()))
	bob.sendDraft(client.ToUser(ann.name), client.Draft{Text: "after the refresh"})
	tab.sees(".row", "after the refresh")
	tab.typeText(" typing")
	tab.expect(`[mirror === ui.session.mirror, $focused().value]`, "true,still typing")
	tab.press("Control+Enter")
	tab.hasOnce("still typing")

	// The next user's token has no owner yet, because the nodes do not respond.
	// An element that enters shows nothing, even if a framework repeats the call,
	// and the session of the previous user does not stay open.
	tab.run(`const { endpoints } = ui.session.configuration;
	  const resumed = new Promise((resolve) => (globalThis.resume = resolve));
	  const options = { endpoints, token: %q, fetch: (...args) => resumed.then(() => fetch(...args)) };
	  ui.configure(options);
	  document.body.append(document.createElement("chat-room-list"));
	  ui.configure(options)`, bob.token)
	tab.expect(`$("chat-room-list").hasUser`, "false")
	tab.waitFor(`ui.session.state === "starting"`)
	tab.run(`resume()`)
	tab.waitFor(`ui.session.user === %q && mirror !== ui.session.mirror`, bob.name)
}
