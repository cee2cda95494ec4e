package browsertest

import (
	"fmt"
	"testing"

	"github.com/alecthomas/assert/v2"
	"github.com/chromedp/chromedp"

	"example.com/chat/rpc/client"
)

func appTagFor(roomID string) string { return fmt.Sprintf(`<chat-app room=%q></chat-app>`, roomID) }

// TestApp_Notifications: the settings of a room determine which messages the
// title counts, and where the room is listed.
func TestApp_Notifications(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	tab := ann.open(appTagFor(room.ID), pageOptions{script: recordEvents})

	choose := func(item string) {
		t.Helper()
		tab.click("header .icon", "Notifications")
		tab.click(".menu button", item)
	}
	counts := func(n int) {
		t.Helper()
		tab.waitFor(`last["chat-title"]?.unread === %d && last["chat-title"].title === %q`, n, room.Name)
	}

	counts(0)
	tab.run(`Object.defineProperty(document, "hidden", { value: true, configurable: true })`) // messages stay unread
	ben.send(room, "news")
	ben.sendDraft(client.ToRoom(room.ID), client.Draft{Text: "for you", Mentions: []string{ann.name}})
	counts(2)

	choose("Mentions only")
	counts(1)
	choose("Mute for 1 hour")
	tab.sees(".conversations .muted", room.Name)
	choose("Add to favorites")
	tab.sees(".favorites .muted", room.Name)
	counts(0)
	choose("Unmute")
	counts(1)

	tab.setHidden(false)
	tab.misses(".favorites .unread", "")
	choose("Mark as unread") // before the page has sent the read marker
	tab.sees(".favorites .unread .dot", "")
	tab.click(".favorites .unread", "")
	tab.misses(".favorites .unread", "")

	ben.sendDraft(client.ToUser(ann.name), client.Draft{Text: "psst"})
	tab.waitFor(`$(".announcer").textContent.includes("psst")`)
	tab.expect(`location.hash + document.title`, "test")
}

// TestApp_Narrow: the list and the conversation take turns, and a message that
// the list covers stays unread.
func TestApp_Narrow(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	seq := ben.send(room, "lunch at noon?")
	tab := ann.open(appTag, pageOptions{phone: true, script: recordEvents})
	tab.sees(".unread .preview", "lunch at noon?")
	tab.misses("chat-conversation", "")

	tab.click(".entry", room.Name)
	tab.sees(".message", "lunch at noon?")
	tab.misses("chat-rooms", "")
	tab.expect(`[last["chat-open"].room, last["chat-open"].replace]`, room.ID+",false")

	tab.click("header .icon", "Back")
	tab.waitFor(`$focused().matches(".entry") && $("chat-app").room === ""`)
	assert.NoError(t, ben.Delete(t.Context(), room.ID, seq))
	tab.sees(".preview", "This message was deleted")

	tab.run(`$("chat-app").room = %q`, room.ID)
	tab.sees("chat-conversation", room.Name)
	tab.press("Control+k")
	tab.sees("chat-rooms", "")
	ben.send(room, "or later?")
	tab.sees(".unread .preview", "or later?")
	tab.chooseInAccount("Saved messages")
	tab.sees("chat-panel", "Saved messages")
}

// TestApp_Presence: two people in two browsers see each other type, read and
// leave while the leader is killed. No message moves because of that.
func TestApp_Presence(t *testing.T) {
	faults.enter(t)
	s := demoSite(t)
	annUser := s.newUser("ann")
	benUser := s.newUser("ben")
	s.newRoom(annUser, benUser)
	room, err := annUser.OpenDirect(t.Context(), benUser.name)
	assert.NoError(t, err)

	ann := annUser.open(appTagFor(room.ID))
	ann.sees(".topic", "last seen 1 minute ago")
	ben := benUser.open(appTagFor(room.ID))
	ann.sees(".conversations [data-presence=online]", "")
	ben.sees(".topic", "online")

	ben.setHidden(true)
	ann.fill("textarea", "are you there?")
	ben.sees(".message", "are you there?")
	ann.waitFor(`!ui.session.mirror.get(%q).outgoing.length`, room.ID)
	ann.sees(".topic", "away")
	ann.misses(".receipt", "Read")
	const position = `$(".message").getBoundingClientRect().top`
	before := eval[float64](t, ann, position)

	killLeader(t)
	ben.setHidden(false)
	ann.sees(".topic", "online")
	ann.sees(".receipt", "Read")
	waitUntil(t, "ann sees ben type", func() bool { // single signals may be lost
		ben.write("textarea", "hm")
		return eval[bool](t, ann, `!!$find(".typing", "is typing") && !!$find(".preview", "is typing")`)
	})
	if after := eval[float64](t, ann, position); after != before {
		t.Errorf("the read marker and the typing line have moved a message from %v to %v", before, after)
	}

	// The signal of this read marker is lost.
	ann.setHidden(true)
	ben.fill("textarea", "yes")
	ann.sees(".message", "yes")
	ann.misses(".typing", "typing")
	setOffline(t, ben, true)
	ben.sees(".account", "Reconnecting")
	ann.setHidden(false)
	ann.waitFor(`chat.rooms.getRoom({ roomId: %q }, { headers: { "Chat-Consistency": "linearizable" } })
	  .then(({ room }) => !room.unread)`, room.ID)
	setOffline(t, ben, false)
	ben.sees(".receipt", "Read")

	assert.NoError(t, chromedp.Cancel(ben)) // closes the tab
	ann.sees(".topic", "last seen")
	waitForLeader(t) // for the next test
}

// TestApp_DisplayNames: a user can be recognized and found by the display name.
func TestApp_DisplayNames(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	ben.setDisplayName("Quentin Acme")
	ben.sendDraft(client.ToRoom(room.ID), client.Draft{Text: "hi"})
	dave := room.site.newUser("d")
	dave.setDisplayName(dave.name + " Miller")
	dave.sendDraft(client.ToRoom(room.site.newRoom(dave, ann).ID), client.Draft{Text: "hi"})
	ben.sendDraft(client.ToUser(ann.name), client.Draft{Text: "hello"})

	tab := ann.open(appTag)
	tab.sees(".conversations .avatar", "Q")
	tab.sees(".conversations .preview", "Quentin Acme: hi")
	tab.sees(".conversations .preview", " Miller: hi")

	tab.write("chat-rooms input", "quent")
	tab.sees(".result", "Quentin Acme @"+ben.name)
	tab.press("Enter")
	tab.sees("textarea[placeholder*=Quentin]", "")
	tab.sees("textarea[placeholder*='@"+ben.name+"']", "")

	tab.click("header .icon", "Search messages")
	tab.fill("chat-panel input[type=search]", "hello")
	tab.sees("chat-panel .by", "Quentin Acme")

	// A sentence omits a unique name with which the display name begins.
	dave.sendDraft(client.ToUser(ann.name), client.Draft{Text: "psst"})
	tab.click(".entry", "psst")
	tab.sees("textarea[placeholder*=Miller]:not([placeholder*='@'])", "")
}

// TestApp_HostUsers: the elements show display names and never an ID.
func TestApp_HostUsers(t *testing.T) {
	pages.enter(t)
	s := startSite(t, hostUsers(map[string]string{"Xk3Pa": "Ann Lee", "Xk3Pb": "Kim", "Xk3PB": "Kim"}))
	ann := s.newUserNamed("Xk3Pa")
	kim := s.newUserNamed("Xk3Pb")
	otherKim := s.newUserNamed("Xk3PB")
	unnamed := s.newUserNamed("Xk3Pc")

	room := s.newRoom(ann, kim, otherKim, unnamed)
	for _, u := range []testUser{kim, otherKim, unnamed} {
		u.sendDraft(client.ToRoom(room.ID), client.Draft{Text: "hello @Ann Lee", Mentions: []string{ann.name}})
	}
	kim.sendDraft(client.ToUser(ann.name), client.Draft{Text: "psst"})
	_, err := otherKim.CreatePrivateRoom(t.Context(), "secret", ann.name)
	assert.NoError(t, err)

	// The page records an ID that is shown for a single frame, too.
	tab := ann.open(appTagFor(room.ID), pageOptions{script: recordEvents + `globalThis.shown = "";
	  const look = () => {
	    const texts = $$("chat-app >>> *").flatMap((e) => [e.textContent, e.title, e.ariaLabel, e.placeholder]);
	    shown ||= [...texts, last["chat-title"]?.title].join(" ").match(/.{0,40}xk3p.{0,40}/is)?.[0] ?? "";
	    requestAnimationFrame(look);
	  };
	  look();`})
	tab.sees(".account", "Ann Lee")
	tab.sees(".message", "Unnamed user")
	tab.sees(".preview", "Unnamed user")
	tab.sees(".mention.own", "@Ann Lee")
	tab.sees(".invitation", "Kim")

	tab.write("chat-rooms input", "kim")
	tab.click(".result", "Kim")
	tab.sees(".message", "psst")
	tab.waitFor(`last["chat-title"].title.includes("Kim")`)
	tab.expect(`shown`, "")

	// A user with a cookie transfers a file.
	tab.run(`document.cookie = "user=Xk3Pb";
	  const { files } = new Client({ user: "Xk3Pb" });
	  const { uri } = await files.upload(new Blob(["tea"]));
	  globalThis.texts = await (await files.download(uri)).text() + await (await fetch(await files.url(uri))).text()`)
	tab.expect(`texts`, "teatea")
}
