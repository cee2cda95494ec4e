package browsertest

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat"
	"example.com/chat/rpc/adminpb"
)

// adminTest is the state of TestAdmin. olga is an operator, and ben owns the
// room lobby. Both are empty pages with clients and the variable roomId.
type adminTest struct {
	cluster
	t         *testing.T
	olga, ben person
	page      person // the page for operators, with the session of olga
}

// TestAdmin uses the page for operators, and checks the effects in the cluster
// and in the chat. The steps share a cluster, and depend on the earlier ones.
func TestAdmin(t *testing.T) {
	waits.enter(t)
	p := newProfile(t)
	c := startCluster(t)
	a := adminTest{cluster: c, t: t, olga: c.register(t, p, "olga"), ben: c.register(t, p, "ben")}
	c.makeOperator(a.olga)
	a.ben.run(`globalThis.roomId = (await chat.rooms.createRoom({ name: "lobby", topic: "Questions and news" })).room.id`)
	a.olga.run(`globalThis.roomId = (await chat.rooms.joinRoom({ room: { case: "name", value: "lobby" } })).room.id`)

	a.page = c.openPage(a.olga, "/")
	a.page.sees(".connection.live", "")
	a.page.expect(`performance.getEntriesByType("resource").some((e) => /admin|view-/.test(e.name))`, "false")
	a.page.waitFor(`$("chat-app").menuItems()[0]`) // the account is loaded
	a.page.choose(".account", "Administration")
	a.page.sees(".notice", "No reports")

	a.testReports()
	a.testAccounts()
	a.testMembers()
	a.testRetention()
	a.testGuest()
	a.testRejections()
	a.testRemoval()
	a.testOtherUser()
	a.testDeletion()
	a.testPaging()
	a.testEmbedded()
	a.testCluster()
}

func (a adminTest) testReports() {
	const hostile = "<img src=x onerror=alert(1)> https://evil.example \u202egnp.exe"
	a.ben.run(`for (const text of ["hello", %[1]q]) {
	    const file = await chat.files.upload(new File([text], "evidence.html"));
	    await chat.messages.send({ target: toRoom(roomId), text, attachments: [file, { name: %[1]q, uri: "https://evil.example/" + "x".repeat(200) }] });
	  }`, hostile)
	a.olga.run(`await chat.messages.reportMessage({ roomId, seq: 2n, reason: %q })`, hostile)

	a.page.click("nav button", "Reports")
	a.page.sees(".reported", "<img src=x onerror=alert(1)> https://evil.example [U+202E]gnp.exe")
	a.page.checkAccessible("reports")
	a.page.screenshot("admin-reports")
	a.page.click("summary", "")
	a.page.sees("details blockquote", "hello")
	a.page.usePhone()
	a.page.expect(`[$$(".report :is(img, a)").length, $(".frame").scrollWidth <= 390]`, "0,true")

	a.page.click(".report button", "Delete message")
	a.page.submit("Delete message")
	a.page.sees(".report .tag", "This message was deleted")

	dir := a.page.allowDownloads()
	a.page.click(".reported button", "Download evidence.html")
	waitUntil(a.t, "the file of the report is saved", func() bool {
		data, err := os.ReadFile(filepath.Join(dir, "evidence.html"))
		return err == nil && string(data) == hostile
	})

	a.page.click(".report button", "Resolve")
	a.page.submit("Resolve report", "resolution", "<b>spam</b>")
	a.page.sees(".notice", "No reports")
	a.page.setValue(".filter", "resolved")
	a.page.sees(".report", "by olga<b>spam</b>")
}

func (a adminTest) testAccounts() {
	a.page.click("nav button", "Accounts")
	a.page.click("button", "Create bot")
	a.page.submit("Create bot", "name", "deploy")
	a.page.submit("Create token")
	a.page.sees("[name=token]", "")

	a.olga.run(`globalThis.bot = new Client({ token: %q });
	  await bot.rooms.joinRoom({ room: { case: "name", value: "lobby" } });
	  await bot.messages.send({ target: toRoom(roomId), text: "version 2 runs" })`, eval[string](a.t, a.page, `$("[name=token]").value`))
	a.page.click("dialog button", "Close")
	a.act("deploy", "Log out everywhere")
	a.olga.expect(`bot.messages.send({ target: toRoom(roomId), text: "again" }).catch(reason)`, "UNAUTHENTICATED")

	// The response to the first attempt is lost. Without an operation ID, the
	// second one would fail with NAME_TAKEN.
	a.page.run(`const request = fetch;
	  globalThis.fetch = async (url, o) => {
	    const response = await request(url, o);
	    if (!url.endsWith("/CreateAccount")) return response;
	    globalThis.fetch = request;
	    throw new TypeError("no network");
	  }`)
	a.page.click("button", "Create account")
	a.page.submit("Create account", "name", "carl", "password", "first password")

	a.act("carl", "Reset password", "password", "second password")
	a.act("carl", "Deactivate account")
	a.page.click("nav button", "Accounts")
	a.page.sees(".tag", "deactivated")
	a.page.checkAccessible("accounts")
	a.page.screenshot("admin-accounts")

	const login = `new Client().login("carl", "second password").then((account) => account.name, reason)`
	a.olga.expect(login, "ACCOUNT_DISABLED")
	a.act("carl", "Reactivate account")
	a.olga.expect(login, "carl")
}

func (a adminTest) testMembers() {
	a.page.click("nav button", "Rooms")
	a.page.click(".list button", "3 members")
	a.page.click("button", "Add member")
	a.page.submit("Add member", "user", "carl")
	a.act("carl", "Change role", "role", "6")
	a.page.sees(".list li", "carlModerator")
	a.act("carl", "Ban")
	a.page.setValue(".filter", "1")
	a.page.sees(".list li", "carlbanned")
	a.act("carl", "Unban")
	a.page.misses(".list li", "carlbanned")

	// The history of the page has the section and its selection.
	a.page.run(`history.back()`)
	a.page.sees(".list button", "3 members")
	a.page.screenshot("admin-rooms")
	a.page.run(`history.forward()`)
	a.page.sees("h2", "Members of lobby")
}

func (a adminTest) testRetention() {
	const times = `admin.getSettings({}).then(({ settings: s }) => [s.retention?.seconds ?? 0, s.editWindow.seconds])`
	a.page.click("nav button", "Settings")
	a.page.sees(".value", "1 day")

	// The page must not undo this change.
	a.olga.run(`await admin.updateSettings({ editWindow: { seconds: 3600n } })`)
	a.changeSetting("Message retention", "unit", "86400", "amount", "30")
	a.page.sees("dialog", "older than 30 days")
	a.olga.expect(times, "0,3600")
	a.page.submit("Delete old messages")
	a.olga.expect(times, "2592000,3600")

	a.changeSetting("Message retention", "amount", "60") // needs no confirmation
	a.page.sees(".value", "60 days")
	a.changeSetting("Maximum file size", "unit", "1048576", "amount", "2048")
	a.page.sees(".value", "2 GiB")
	a.page.checkAccessible("settings")
	a.page.screenshot("admin-settings")
}

func (a adminTest) testGuest() {
	a.changeSetting("Sign-up", "choice", "1")
	a.changeSetting("New guests", "choice", "1")
	a.changeSetting("Time to delete", "unit", "3600", "amount", "2")

	for _, addr := range a.addrs { // the call waits until the node has the settings
		a.olga.run(`await createAdminClient(new Client({ endpoints: ["http://%s/chat"], token: chat.token })).getSettings({})`, addr)
	}

	owner := a.openPage(a.ben, "/")
	owner.click(".entry", "lobby")
	owner.sees(".row .person", "deploy bot")

	guest := openURL(a.t, "guest", a.url, pageOptions{})
	guest.sees("button", "Continue as guest")
	guest.misses("button", "Create an account")
	guest.click("button", "Continue as guest")
	guest.submit("Continue as guest", "displayName", "Gil")
	guest.sees(".account .tag", "guest")

	guest.write(".find input", "lobby")
	guest.click(".result", "lobby")
	guest.sees(".error", "need an invitation")
	guest.misses("button", "Create room")

	owner.click("button.title", "")
	owner.click("button", "Room settings")
	owner.click("[name=guestsAllowed]", "")
	owner.submit("Room settings")
	guest.click(".result", "lobby")
	guest.sees(".title", "lobby")
	guest.fill("textarea", "my phone number")
	owner.sees(".row .person .tag", "guest")

	// The message becomes too old to edit, and then too old to delete.
	guest.run(`globalThis.now = Date.now`)
	openMenu := func() {
		guest.hover(".row:not(.pending) .body", "my phone number")
		guest.click(".row:hover .actions button", "More")
		guest.sees(".menu button", "Copy text")
		guest.misses(".menu button", "Copy ID")
	}

	for minutes, want := range map[int]string{0: "Edit,Delete", 90: "Delete", 150: ""} {
		guest.run(`Date.now = () => now() + %d * 60_000`, minutes)
		openMenu()
		guest.expect(`(Date.now = now, $(".menu").textContent.match(/Edit|Delete(?= for everyone)/g) ?? "")`, want)
		guest.press("Escape")
		guest.misses(".menu", "")
	}

	operator := a.openPage(a.olga, "/")
	operator.click(".entry", "lobby")
	operator.run(`navigator.clipboard.writeText = async (text) => (globalThis.copied = text)`)
	operator.waitFor(`$("chat-app").menuItems()[0]`) // the account is loaded
	operator.openMenu("my phone number", "Copy ID")
	a.page.click("nav button", "Rooms")
	a.page.click("button", "Delete message by ID")
	a.page.submit("Delete message by ID", "id", eval[string](a.t, operator, "copied"))
	a.page.click("dialog button", "Close")
	guest.sees(".row", "This message was deleted")

	guest.choose(".account", "Log out")
	guest.sees("dialog", "cannot log back in")
	guest.click("dialog button", "Cancel")
	guest.choose(".account", "Delete account")
	guest.submit("Delete account") // without a password
	guest.sees("chat-login", "")
}

func (a adminTest) testRejections() {
	ben := a.openPage(a.ben, "/admin/#accounts")
	ben.sees(".notice", "Only admins")
	ben.misses("button", "Create")

	ben.run(`const request = fetch; globalThis.fetch = (url, o) => request(url.replace("raftchat.admin.v1.", "chat.missing.v1."), o)`)
	ben.click("nav button", "Cluster")
	ben.sees(".notice", "does not offer")

	ben.run(`localStorage.clear(); setTimeout(() => location.reload())`)
	ben.sees(".notice", "not logged in")
}

// embed opens a page of olga that has the element in the variable element.
func (a adminTest) embed(section string) person {
	host := a.openPage(a.olga, "/")
	host.sees(".connection.live", "")
	host.run(`globalThis.ui = await import("/chat/ui.js");
	  globalThis.element = Object.assign(document.createElement("chat-admin"), { section: %q });
	  $("chat-app").replaceWith(element)`, section)
	return host
}

// testRemoval: an element that returns to the page, as with a router, has no
// old dialog and no old data.
func (a adminTest) testRemoval() {
	host := a.embed("accounts")
	host.sees(".list li", "olga")
	host.click("button", "Create account")
	host.sees("dialog", "Create account")

	host.run(`element.remove()`)
	a.olga.run(`await admin.createAccount({ name: "meanwhile" })`)
	host.run(`document.body.append(element)`)
	host.expect(`$$("dialog[open]").length`, "0")
	host.sees(".list li", "meanwhile")
}

// testOtherUser: the next user of a page gets neither the selection of the
// operator nor a late response to the operator.
func (a adminTest) testOtherUser() {
	host := a.embed("rooms")
	logIn := func(u person) {
		host.run(`ui.configure({ user: %q, token: %q })`, u.name, eval[string](a.t, u, "chat.token"))
	}

	host.click(".list button", "member")
	host.sees("h2", "Members of lobby")
	logIn(a.ben)
	host.sees(".notice", "Only admins")
	host.expect(`$("h2").textContent`, "Rooms")

	logIn(a.olga)
	host.sees(".list li", "lobby") // the new session replaces the buttons
	host.click("nav button", "Accounts")
	host.sees(".list li", "olga")

	// Each render sets the property again, so the replacement must ignore that.
	host.run(`const view = $("chat-admin-view"), { createAdmin } = view;
	  const delayed = (op) => ({ async createAccount(request) {
	    const response = await createAdmin(op).createAccount(request);
	    await new Promise((resolve) => (globalThis.respond = resolve));
	    return response;
	  } });
	  Object.defineProperty(view, "createAdmin", { get: () => delayed, set() {} });
	  element.requestUpdate()`)
	host.click("button", "Create bot")
	host.setValue("dialog [name=name]", "late")
	host.click("dialog .primary", "")
	host.waitFor(`globalThis.respond`)

	logIn(a.ben)
	host.sees(".notice", "Only admins")
	// The second timer runs after the one that would open the next dialog.
	host.run(`respond(); await new Promise((r) => setTimeout(r)); await new Promise((r) => setTimeout(r))`)
	host.expect(`[$$("dialog").length, element.selection?.pattern]`, "0,")
}

func (a adminTest) testDeletion() {
	a.page.click("nav button", "Accounts")
	a.act("carl", "Delete account")
	a.page.misses(".list li", "carl")

	a.page.choose("[title='Actions for ben']", "Show rooms")
	a.page.sees(".list .tag", "Owner")
	a.testLegalHold()
	a.act("lobby", "Delete room")
	a.page.sees(".notice", "No rooms")
}

func (a adminTest) testPaging() {
	a.olga.run(`await Promise.all(Array.from({ length: 50 }, (_, i) => admin.createAccount({ name: "user" + (10 + i) })))`)
	a.page.click("nav button", "Accounts")
	a.page.click("button", "Next page")
	a.act("user59", "Make admin")
	a.page.sees(".list li", "user59admin")
	a.page.click("button", "Previous page")
	a.page.sees(".list li", "olga")
	a.page.setValue(".filter", "r59")
	a.page.sees(".list li:only-child", "user59")
}

// testEmbedded puts the element into another page, which translates it.
func (a adminTest) testEmbedded() {
	host := a.embed("accounts")
	host.run(`ui.addStrings("de", { adminAccounts: "Konten" });
	  document.documentElement.lang = "de";
	  addEventListener("chat-section", (e) => (globalThis.detail = e.detail));
	  globalThis.address = location.href`)

	host.sees("h2", "Konten")
	host.sees("button", "Konto erstellen") // a text that the chat also has
	host.sees("button", "Create bot")      // a text without a translation
	host.choose("[title='Aktionen für ben']", "Show rooms")
	host.sees("h2", "Rooms of ben")
	host.expect(`[detail.section, detail.selection.user, location.href === address, $focused().localName]`, "rooms,ben,true,h2")
}

func (a adminTest) testCluster() {
	a.page.click("nav button", "Cluster")
	a.page.sees(".health", "has a leader")
	a.page.sees(".list li", "push")

	for _, n := range a.nodes[1:] {
		n.Kill()
	}
	a.page.click("nav button", "Accounts")
	a.page.click(".notice button", "Show cluster status")
	shows := func(selector, text string) bool {
		return eval[bool](a.t, a.page, a.page.find(selector, text)+" !== undefined")
	}
	// The finding can follow the loss of the leader by seconds.
	waitUntil(a.t, "the page shows that there is no leader, and a critical finding", func() bool {
		a.page.click("button", "Check again")
		a.waitUntilLoaded()
		return shows(".health", "no leader") && shows(".tag", "critical")
	})
	a.page.checkAccessible("cluster")
	a.page.screenshot("admin-cluster")
}

// act selects an item in the menu of a row, and submits its dialog.
func (a adminTest) act(row, item string, fields ...string) {
	a.t.Helper()
	a.waitUntilLoaded()
	a.page.choose(fmt.Sprintf("[title='Actions for %s']", row), item)
	a.page.submit(item, fields...)
}

func (a adminTest) changeSetting(title string, fields ...string) {
	a.t.Helper()
	a.waitUntilLoaded()
	a.page.click(fmt.Sprintf("[aria-label='Change: %s']", title), "")
	a.page.submit(title, fields...)
}

func (a adminTest) waitUntilLoaded() {
	a.t.Helper()
	waitFor(a.t, a.page, `!$(".section > .loader > .waiting")`)
}

// submit waits for a dialog, sets fields from pairs of name and value, submits
// it, and waits until it has closed.
func (a person) submit(title string, fields ...string) {
	a.t.Helper()
	a.sees("dialog h2", title)
	for i := 0; i < len(fields); i += 2 {
		a.setValue("dialog[open] [name="+fields[i]+"]", fields[i+1])
	}
	a.click("dialog :is(.primary, .danger)", "")
	a.misses("dialog h2", title)
}

// TestAdmin_OneNode: the page describes a single node in plain words, and has a
// section for sinks only if there are any.
func TestAdmin_OneNode(t *testing.T) {
	pages.enter(t)
	openCluster := func(s testSite) person {
		olga := s.newUser("olga")
		_, err := s.node.Admin().UpdateAccount(t.Context(), &adminpb.UpdateAccountRequest{User: olga.name, Operator: new(true)})
		assert.NoError(t, err)
		return olga.openPage("admin/#cluster")
	}

	tab := openCluster(sharedSite(t))
	tab.sees(".health", "One node, without failover.")
	tab.waitFor(`!$(".waiting")`)
	tab.misses("h3", "Sinks")
	tab.screenshot("admin-one-node")

	deliver := func(context.Context, *chat.Node, []chat.Event) error { return nil }
	tab = openCluster(startSite(t, func(o *chat.Options) { o.Sinks = map[string]chat.Sink{"mail": {Deliver: deliver}} }))
	tab.sees("h3", "Sinks")
	tab.sees(".list", "mail")
}
