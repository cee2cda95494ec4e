package browsertest

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/client"
)

// TestGuest_ChangeOfUser: whatever a page does with its elements, the session
// is that of its current user, and is replaced only when that user changes.
func TestGuest_ChangeOfUser(t *testing.T) {
	pages.enter(t)
	s := startSite(t, hostUsers(map[string]string{"ada": "Ada", "ben": "Ben"}))
	ada := s.newUserNamed("ada")
	ben := s.newUserNamed("ben")
	s.newKeyRoom("Room of ada", ada)
	s.newKeyRoom("Room of ben", ben)

	for name, c := range map[string]struct{ config, logIn string }{
		"cookie":         {`{}`, `document.cookie = "user=" + name + "; path=/"`},
		"token function": {`{ token: async () => globalThis.user }`, `globalThis.user = name`},
	} {
		t.Run(name, func(*testing.T) {
			tab := s.open(`<chat-unread></chat-unread>`, pageOptions{config: c.config})
			tab.run(`globalThis.logIn = (name) => { %s };
			  globalThis.mount = () => document.body.replaceChildren(document.createElement("chat-room-list"))`, c.logIn)
			tab.waitFor(`ui.session.state === "loggedOut"`)
			tab.run(`logIn("ada"); document.body.append(document.createElement("chat-room-list"))`)
			tab.sees("[part=list]", "Room of ada")

			tab.run(`globalThis.mirror = ui.session.mirror; mount(); mount()`)
			tab.sees("[part=list]", "Room of ada")
			tab.expect(`mirror === ui.session.mirror`, "true")

			// An element that a framework has kept for later returns.
			tab.run(`globalThis.kept = $("chat-room-list"); kept.remove()`)
			tab.run(`logIn("ben"); document.body.append(kept)`)
			tab.watchFor("Room of ada")
			tab.sees("[part=list]", "Room of ben")
			tab.expect(`hasSeen`, "false")

			// Turbo morphs the page after a login.
			for _, user := range []string{"ada", "ben"} {
				tab.run(`logIn(%q); kept.removeAttribute("tabindex")`, user)
				tab.sees("[part=list]", "Room of "+user)
			}

			// An element enters before the application has ended its own login.
			tab.run(`await ui.logout(); mount()`)
			tab.sees("[part=list]", "Room of ben")
			tab.run(`logIn("")`)
			tab.sees("chat-room-list", "Log in")

			tab.run(`logIn("ada"); ui.configure(%s)`, c.config)
			tab.sees("[part=list]", "Room of ada")
		})
	}

	// A fixed token ends with the logout.
	tab := ada.open(`<chat-room-list></chat-room-list>`)
	tab.sees("[part=list]", "Room of ada")
	tab.run(`await ui.logout(); document.body.replaceChildren(document.createElement("chat-room-list"))`)
	tab.watchFor("Room of ada")
	tab.waitFor(`ui.session.confirmUser().then(() => ui.session.state === "loggedOut")`)
	tab.expect(`hasSeen`, "false")
}

// TestGuest_OldTab: the next user logs in while a tab of the previous user is
// open. That tab must neither continue, nor remove the files of the next user.
func TestGuest_OldTab(t *testing.T) {
	pages.enter(t)
	s := startSite(t, hostUsers(nil))
	old := s.open(s.newKeyRoom("Room of ada", s.newUserNamed("ada")).tag(),
		pageOptions{config: `{ user: "ada" }`, script: `document.cookie = "user=ada; path=/"`})
	old.waitFor(`ui.session.mirror?.state === "live"`)

	tab := s.open(s.newKeyRoom("Room of ben", s.newUserNamed("ben")).tag(),
		pageOptions{profile: old.profile(), script: `document.cookie = "user=ben; path=/"`})
	old.waitFor(`ui.session.state === "loggedOut"`)

	tab.willChoose(`new File(["private"], "diary.txt")`)
	tab.click("button", "Attach files")
	const hasFile = storedTexts + `.includes("diary.txt")`
	tab.waitFor(hasFile)

	old.setHidden(false) // which tries the session again
	old.waitFor(`ui.session.state === "loggedOut"`)
	tab.expect(hasFile, "true")
	tab.storesFiles(1)
}

// TestGuest_UserChangesDuringUpload: the message of the first user is not sent.
func TestGuest_UserChangesDuringUpload(t *testing.T) {
	pages.enter(t)
	started := make(chan struct{}, 10)
	resume := make(chan struct{})
	s := startSite(t, hostUsers(nil), func(o *chat.Options) {
		o.Authorizer = func(_ context.Context, a chat.Action) error {
			if strings.HasSuffix(a.Method, "/UploadFile") {
				started <- struct{}{}
				<-resume
			}
			return nil
		}
	})
	ada := s.newUserNamed("ada")
	ben := s.newUserNamed("ben")
	room := s.newKeyRoom("Both", ada, ben)

	tab := s.open(``)
	const mount = `document.cookie = "user=%s; path=/";
	  document.body.replaceChildren(Object.assign(document.createElement("chat-room"), { roomKey: %q }))`
	tab.run(mount, "ada", room.Key)
	tab.willChoose(`new File(["private"], "diary.txt")`)
	tab.click("button", "Attach files")
	tab.fill("textarea", "my diary")
	<-started

	tab.run(mount, "ben", room.Key)
	tab.watchFor("diary")
	tab.waitFor(`ui.session.user === "ben"`)
	close(resume)

	tab.say("hello")
	tab.hasOnce("hello")
	tab.expect(fmt.Sprintf(`[hasSeen, ui.session.mirror.get(%q).room.lastSeq]`, room.ID), "false,1")
}

// TestGuest_Container: the element works in the page's own popup, and its cards
// survive a morph.
func TestGuest_Container(t *testing.T) {
	pages.enter(t)
	s := sharedSite(t)
	ann := s.newUser("ann")
	ben := s.newUser("ben")
	room := s.newKeyRoom("Order 1", ann, ben)
	room.fill(40, ann, ben)
	ben.send(room, "first unread")
	room.post(client.Draft{Type: "order", Text: "a card", Data: "{}"})

	tab := ann.open(`<button id="below"></button><div id="popup">`+room.tag()+`</div>`, pageOptions{
		script: `ui.registerCard("order", () => "drawn card")`,
		css: `#below, #popup { position: fixed; inset: 0; width: 400px; height: 560px }
		  #popup { transform: scale(0); transition: transform 0.2s }
		  #popup.open { transform: none } #popup.faded { opacity: 0; pointer-events: none }`,
	})
	tab.waitFor(`$$(".row").length > 40 && !$(".opening")`)

	tab.run(`$("#popup").className = "open"`)
	tab.waitFor(`ui.session.mirror.get(%q).room.unread === 0n`, room.ID)
	tab.waitFor(`((e) => e.scrollHeight - e.clientHeight - e.scrollTop < 8)($(".scroll"))`)
	tab.run(`$("#popup").className = "open faded"`)
	tab.expect(`document.elementFromPoint(200, 300).id`, "below")

	tab.run(`$("#popup").className = "open"; $("chat-room").replaceChildren(); $("chat-room").removeAttribute("tabindex")`)
	tab.sees("chat-room > *", "drawn card")
	tab.expect(`$("chat-room").tabIndex`, "0")
}

// TestGuest_Actions: the page adds and removes actions, and cannot break the
// menu with them.
func TestGuest_Actions(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	ben.send(room, "hello")
	tab := ann.open(fmt.Sprintf(`<chat-room room=%q hide-actions="react thread"><b slot="composer">mine</b></chat-room>`, room.ID))
	tab.sees("b", "mine")
	tab.hover(".body", "hello")
	tab.sees(".actions [title=Reply]", "")
	tab.expect(`$$(".actions button").length`, "2")

	tab.run(`$("chat-room").messageActions = () => { throw new Error("no list") }`)
	tab.openMenu("hello", "Save")

	tab.run(`$("chat-room").messageActions = (m) => [false, { label: "Fail " + m.text, run() { throw new Error("no luck") } }]`)
	tab.openMenu("hello", "Fail hello")
	tab.sees("dialog", "No luck")
	tab.press("Escape")
	tab.say("still here")
	tab.hasOnce("still here")

	app := ann.open(fmt.Sprintf(`<chat-app room=%q hide-actions="pin save"></chat-app>`, room.ID))
	app.click("button.title", "")
	app.sees("chat-details button", "Files")
	app.misses("chat-details button", "Pinned")
	app.click(".account", "")
	app.sees(".menu button", "Blocked")
	app.misses(".menu button", "Saved")
}

// TestGuest_Inbox: the newest message is first among many orders, and the list
// follows the members. An invitation to a deleted room can be declined.
func TestGuest_Inbox(t *testing.T) {
	pages.enter(t)
	s := startSite(t, hostUsers(map[string]string{"sam": "Sam", "ada": "Ada", "ben": "Ben"}))
	sam := s.newUserNamed("sam")
	ada := s.newUserNamed("ada")
	ben := s.newUserNamed("ben")
	var orders []testRoom
	for i := range 25 {
		orders = append(orders, s.newKeyRoom(fmt.Sprint("Order ", i+1), sam, ada))
	}

	tab := sam.open(`<chat-room-list></chat-room-list>`)
	const first = "li:first-child > [part~=room-entry]"
	for _, i := range []int{24, 3} {
		ada.send(orders[i], "where is it?")
		tab.waitFor(`/Ada.*Order %d\b.*where is it/s.test($(%q)?.textContent)`, i+1, first)
	}
	tab.sees(first+" time", "")
	tab.misses(".sign", "")

	_, err := s.node.Admin().EnsureRoom(t.Context(), admin.Room{Key: orders[3].Key, Members: []string{ben.name}})
	assert.NoError(t, err)
	tab.waitFor(`$(%q).textContent.trim() === "Order 4"`, first+" [part=name]")

	private, err := ben.CreatePrivateRoom(t.Context(), "plans", sam.name)
	assert.NoError(t, err)
	tab.sees("[part=invitation]", "plans")
	assert.NoError(t, ben.DeleteRoom(t.Context(), private.ID))
	tab.click("button", "Decline")
	tab.misses("[part=invitation]", "")
	tab.expect(`$("dialog")`, "null")
}

// TestGuest_BusyRoom: a room opens at its first unread message, although new
// ones arrive during each step of the opening.
func TestGuest_BusyRoom(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	ben.sendMany(room, 120)
	tab := ann.open(`<chat-room></chat-room>`)
	tab.waitFor(`ui.session.mirror?.state === "live"`)

	tab.run(`const { mirror } = ui.session, load = mirror.loadAround;
	  mirror.loadAround = async (...args) => { await new Promise((resolve) => (globalThis.resume = resolve)); await load.apply(mirror, args) };
	  $("chat-room").room = %q`, room.ID)
	tab.waitFor(`globalThis.resume`)
	tab.run(`await new Promise(requestAnimationFrame); await new Promise(requestAnimationFrame)`)

	tab.waitFor(`ui.session.mirror.get(%q).room.lastSeq === %dn`, room.ID, ben.send(room, "news"))
	tab.run(`await new Promise(requestAnimationFrame); resume()`)
	ben.sendMany(room, 5)

	tab.sees(".row[data-id='1']", "")
	tab.waitFor(`ui.session.mirror.get(%q).room.readSeq > 0n`, room.ID)
	tab.expect(fmt.Sprintf(`ui.session.mirror.get(%q).room.readSeq < 50n`, room.ID), "true")
}

// TestGuest_Formulas: the text of a program is standard Markdown. A hostile
// formula stays text, and the harness notices a script or a request.
func TestGuest_Formulas(t *testing.T) {
	pages.enter(t)
	s := sharedSite(t)
	ann := s.newUser("ann")
	room := s.newKeyRoom("Lesson", ann)
	tab := ann.open(room.tag())

	ann.send(room, `typed \( x \)`)
	room.post(client.Draft{Text: "See [your order](/orders/7). The area is \\( \\frac{a}{2} \\).\n\n" +
		`$$\begin{aligned} \sum_{i=1}^n \mathbf{x}_i &= \boxed{\sqrt{2}} \\ y &= \overline{z} \end{aligned}$$`})
	tab.sees("[part=formula] mfrac", "a2")
	tab.sees("[part=formula] mtable", "")
	tab.sees("[part=text]", `typed \( x \)`)
	tab.expect(`$("[part=link]").href`, s.url+"/orders/7")
	tab.checkPart("formulas", "chat-room")
	tab.screenshot("formulas")

	for _, tex := range []string{
		`\href{javascript:alert(1)}{x}`, `\includegraphics{https://evil.example/a.png}`, `\style{position:fixed}{x}`,
		`\def\a{\a\a}\a`, `\begin{alignedat} {999999999} a \end{alignedat}`, `\eqref{a} \label{b}`, `\rule{9999em}{9999em}`,
		`\color{url(https://evil.example)} x`, `\pmb{x} \sideset{_a}{_b}\sum`,
		strings.Repeat(`\left(\frac{`, 80) + "x" + strings.Repeat(`}{1}\right)`, 80),
		strings.Repeat(`\cancelto{0}{`, 16) + "x" + strings.Repeat("}", 16),
	} {
		tab.waitFor(`$('.row[data-id="%d"] chat-formula')`, room.post(client.Draft{Text: "$$" + tex + "$$"}))
	}

	room.post(client.Draft{Text: `the end: $\sqrt[3]{y}$`})
	tab.sees("[part=formula] mroot", "y")
	tab.expect(`$$("chat-formula :is([href], [src], [id], img)").length`, "0")
	tab.expect(`$$("chat-formula").every((e) => e.offsetHeight < 500)`, "true")
}
