package browsertest

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/alecthomas/assert/v2"
	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/heapprofiler"

	"example.com/chat"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/client"
)

// storedTexts is an expression for the decrypted texts of the open session.
const storedTexts = `ui.session.storage.keys().map((key) => ui.session.storage.getItem(key)).join()`

// rawStorage is an expression for all that a script can read from localStorage
// and IndexedDB.
const rawStorage = `indexedDB.databases().then((all) => Promise.all(all.map(({ name }) => new Promise((resolve) => {
  const request = indexedDB.open(name);
  request.onupgradeneeded = () => request.transaction.abort(); // It was deleted meanwhile.
  request.onerror = () => resolve([]);
  request.onsuccess = () => {
    request.result.transaction("files").objectStore("files").getAll().onsuccess = (e) => resolve(e.target.result);
    request.result.close();
  };
})))).then((files) => Promise.all(files.flat().map(async (file) => file.name + await file.text())))
  .then((files) => files + JSON.stringify(localStorage))`

// leaks waits until a text is readable in the browser's storage, or is not.
func (a person) leaks(text, want string) {
	a.t.Helper()
	a.waitFor(`%s.then((all) => all.includes(%q) === %s)`, rawStorage, text, want)
}

// leaveSecrets stores an unsent message, and a draft with a file.
func (a person) leaveSecrets() {
	a.t.Helper()
	a.run(`swallowed.add("Send")`)
	a.say("secret message")
	a.paste(`[new File(["secret content ".repeat(40000)], "secret.txt", { type: "text/plain" })]`)
	a.writeDraft("secret draft")
	a.storesFiles(1)
}

// TestDevice_Drafts: nobody can read what a user has left, but it returns at the
// next login. A new account with the same ID gets none of it.
func TestDevice_Drafts(t *testing.T) {
	pages.enter(t)
	s := startSite(t, hostUsers(nil))
	ann, ben := s.newUserNamed("ann"), s.newUserNamed("ben")
	room := s.newKeyRoom("Both", ann, ben)
	to := client.ToRoom(room.ID)
	browser := newProfile(t)
	openAs := func(user string) person {
		tab := s.open(room.tag(), pageOptions{profile: browser, script: `document.cookie = "user=` + user + `; path=/"`})
		tab.waitFor(`ui.session.mirror?.state === "live"`)
		return tab
	}

	tab := openAs("ann")
	tab.leaveSecrets()
	tab.leaks("secret", "false")
	tab.leaks("draft "+room.ID, "false")
	tab.navigate("about:blank")

	tab = openAs("ben")
	tab.hasTyped("")
	tab.navigate("about:blank")

	tab = openAs("ann")
	tab.hasTyped("secret draft")
	tab.hasOnce("secret message")
	tab.focus(composerField, "")
	tab.press("Enter")
	file := ben.receives(to, "secret draft").Attachments[0]
	assert.Equal(t, "secret.txt", file.Name)
	tab.waitFor(`ui.session.client.files.download(%q).then((f) => f.text())
	  .then((text) => text === "secret content ".repeat(40000))`, file.URI)
	tab.storesFiles(0)

	tab.leaveSecrets()
	tab.navigate("about:blank")
	must.Get(s.node.Admin().DeleteAccount(t.Context(), &adminpb.DeleteAccountRequest{User: "ann", Erase: true}))
	must.Get(s.node.Admin().ReleaseName(t.Context(), &adminpb.ReleaseNameRequest{Name: "ann"}))
	room = s.newKeyRoom("Again", s.newUserNamed("ann"))
	tab = openAs("ann")
	tab.expect(storedTexts+`.includes("secret")`, "false")
	tab.leaks("secret", "false")
}

// TestDevice_PlainDrafts: releases up to feature level 2 have stored plain texts
// and files. The page encrypts what it finds, and sends the message once. The next
// user does not get the files.
func TestDevice_PlainDrafts(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	to := client.ToRoom(room.ID)
	o := pageOptions{profile: newProfile(t)}

	// The texts come from another browser, and are stored without a session.
	leavePlainSecrets := func() {
		source := ann.openRoom(room, pageOptions{profile: newProfile(t)})
		source.leaveSecrets()
		source.waitFor(storedTexts + `.includes("secret draft")`)
		texts := eval[string](t, source,
			`JSON.stringify(ui.session.storage.keys().map((key) => [key, ui.session.storage.getItem(key)]))`)
		source.navigate("about:blank")

		blank := ann.site.open("", o)
		blank.run(`const [user, texts] = [%q, %s];
		  for (const [name, text] of JSON.parse(texts)) localStorage["chat " + user + " " + name] = text;
		  const request = indexedDB.open("chat files " + user);
		  request.onupgradeneeded = () => request.result.createObjectStore("files");
		  await new Promise((resolve) => (request.onsuccess = resolve));
		  request.result.transaction("files", "readwrite").objectStore("files")
		    .put(new File(["secret content"], "secret.txt"), texts.match(/chat-local:[\d-]+/)[0]);
		  request.result.close()`, ann.name, quote(texts))
		blank.leaks("secret content", "true")
		blank.navigate("about:blank")
	}

	leavePlainSecrets()
	tab := ann.openRoom(room, o)
	tab.hasTyped("secret draft")
	tab.leaks("secret", "false")
	tab.storesFiles(1)
	tab.reload()
	tab.hasTyped("secret draft")
	tab.focus(composerField, "")
	tab.press("Enter")
	assert.Equal(t, "secret.txt", ben.receives(to, "secret draft").Attachments[0].Name)
	assert.Equal(t, []string{"secret message", "secret draft"}, ben.history(to))
	tab.storesFiles(0)
	tab.navigate("about:blank")

	leavePlainSecrets()
	tab = ben.openRoom(room, o)
	tab.storesFiles(0)
	tab.leaks("secret.txt", "false")
	tab = ann.openRoom(room, o)
	tab.sees(".upload.failed", "no longer on this device")
}

// TestDevice_Cache: no photo stays in the browser's cache. Nevertheless, a page
// does not load it again when the user returns to its room.
func TestDevice_Cache(t *testing.T) {
	pages.enter(t)
	var downloads atomic.Int64
	s := startSite(t, func(o *chat.Options) {
		o.Authorizer = func(_ context.Context, a chat.Action) error {
			if strings.HasSuffix(a.Method, "/DownloadFile") {
				downloads.Add(1)
			}
			return nil
		}
	})
	ann := s.newUser("ann")
	photos, other := s.newRoom(ann), s.newRoom(ann)
	ann.send(other, "no photos")
	for i := range 4 {
		ann.attach(photos, ann.upload(fmt.Sprint(i, ".png"), "", noisePNG(t, 40, 30+i)))
	}

	tab := ann.openRoom(photos)
	const areLoaded = `$$(".photo img").filter((e) => e.naturalWidth).length === 4`
	tab.waitFor(areLoaded)

	first := downloads.Load()
	for range 3 {
		tab.run(`$("chat-room").room = %q`, other.ID)
		tab.sees(".row", "no photos")
		call(tab, heapprofiler.CollectGarbage, cdp.Empty{})
		tab.run(`$("chat-room").room = %q`, photos.ID)
		tab.waitFor(areLoaded)
	}
	assert.Equal(t, first, downloads.Load())

	// This comes last, because it takes the images out of the page's memory.
	tab.expect(`Promise.all($$(".photo img").map(({ src }) =>
	  fetch(src, { cache: "only-if-cached", mode: "same-origin" }).then((r) => r.ok, () => false)))`,
		"false,false,false,false")
}

// TestDevice_RejectedLogout: a logout stays stored while the application rejects
// it.
func TestDevice_RejectedLogout(t *testing.T) {
	pages.enter(t)
	s := startSite(t)
	tab := s.open(appTag, pageOptions{config: `{ fetch: (url, o) => String(url).endsWith("/Logout") && !localStorage.allowed
	  ? Response.json({ code: "permission_denied", message: "not now" }, { status: 403 }) : fetch(url, o) }`})
	tab.click("chat-login button", "Create an account")
	tab.submitLogin("emil", password)
	tab.sees(".account", "Connected")
	ask := `new Client({ token: ` + quote(eval[string](t, tab, `ui.session.client.token`)) + ` }).accounts.getOwnAccount({})`

	tab.run(`await ui.logout()`)
	tab.expect(ask+`.then((r) => r.account.name)`, "emil")
	tab.run(`localStorage.allowed = 1`)
	tab.reload()
	tab.waitFor(`%s.then(() => false, (err) => reason(err) === "UNAUTHENTICATED")`, ask)
}

// TestDevice_Back: Back does not show the messages of a login that has ended.
func TestDevice_Back(t *testing.T) {
	pages.enter(t)
	s := startSite(t, hostUsers(nil))
	room := s.newKeyRoom("Order 1", s.newUserNamed("ann"))
	room.post(client.Draft{Text: "shipped"})
	tab := s.open(room.tag(), pageOptions{script: `document.cookie = "user=ann; path=/"`})
	tab.sees(".row", "shipped")

	tab.run(`document.cookie = "user=; path=/; max-age=0"; dispatchEvent(new PageTransitionEvent("pageshow", { persisted: true }))`)
	tab.misses(".row", "shipped")
	tab.sees("chat-room", "Log in to chat")
}
