package browsertest

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/must"
)

// flowScript has the functions with which a page that drives itself waits.
const flowScript = `
const until = async (what, find) => {
  for (const end = Date.now() + 25_000; Date.now() < end; await new Promise((resolve) => setTimeout(resolve, 50)))
    if (find()) return find();
  throw new Error("not seen: " + what);
};
const see = (selector, text) => until(selector + " " + (text ?? ""), () => $find(selector, text));`

// storageFlow uses client.js alone, then the components with a token, and then
// <chat-app> with its login. It reports "done", or the first error of the page.
const storageFlow = `
const { ann, ben, password, roomId, resultPath } = %s;
const { Client, Mirror, toRoom } = await import("/chat/client.js");
const benSends = (text) => new Client({ token: ben }).messages.send({ target: toRoom(roomId), text });
const show = (tag, properties) => document.body.replaceChildren(Object.assign(document.createElement(tag), properties));
const type = (field, value) => Object.assign(field, { value }).dispatchEvent(new Event("input"));

async function checkBrowser() {
  for (const access of [() => localStorage.length, () => sessionStorage.length, () => navigator.locks.query()]) {
    const error = await Promise.try(access).then(() => {}, (err) => err.name);
    if (error !== "SecurityError") throw new Error("the browser allows " + access);
  }
}

async function useClient() {
  const chat = new Client(ann);
  const mirror = new Mirror(chat, { user: ann.user });
  await until("a live mirror", () => mirror.state === "live" || mirror.error);
  for await (const { kind } of chat.events({ onLive: () => benSends("for the client") }))
    if (kind.case === "message") break;
  await until("the message in the mirror", () => mirror.get(roomId).last?.text === "for the client");
  mirror.close();
}

async function chat(text) {
  await see(".row", "for the client");
  await until("a live session", () => ui.session.mirror.state === "live");
  await benSends("for " + text);
  await see(".row", "for " + text);

  type(await see("textarea"), "from " + text);
  $("chat-composer").addFiles([new File(["content"], text + ".txt")]);
  (await see("[part=send]:enabled")).click();
  await see(".row.own:not(.pending)", "from " + text);
  await see(".row.own:not(.pending)", text + ".txt");
}

async function usePopup() {
  globalThis.ui = await import("/chat/ui.js");
  ui.configure({ ...ann, pushKey: "key" });
  show("chat-popup");
  (await see("[part=launcher]")).click();
  (await see("button.entry")).click();
  await chat("the popup");

  // A draft lasts as long as the page.
  type($("textarea"), "a draft");
  show("chat-room", { room: roomId });
  await until("the draft", () => $("textarea")?.value === "a draft");

  // So does a choice. Notifications need no Web Push, which the browser would refuse.
  Object.defineProperty(Notification, "permission", { value: "granted" });
  (await see("header button", "Notifications")).click();
  (await see(".menu button", ui.t("pushOff"))).click();
  (await see("header button", "Notifications")).click();
  await see(".menu button", ui.t("pushOn"));
  await ui.logout();
}

async function useApp() {
  ui.configure({});
  show("chat-app", { room: roomId });
  type(await see("chat-login [name=name]"), ann.user);
  type($("chat-login [name=password]"), password);
  $("chat-login form").requestSubmit();
  const entry = await see("button.entry");
  document.dispatchEvent(new Event("visibilitychange")); // which reads the login again
  entry.click();
  await chat("the app");

  const client = new Client({ token: ui.session.client.token });
  await ui.logout();
  await see("chat-login");
  let hasEnded = false;
  await until("the end of the session", () => (client.rooms.listRooms({}).catch(() => (hasEnded = true)), hasEnded));
}

const uncaught = new Promise((_, reject) => {
  addEventListener("error", (e) => e.error && reject(e.error));
  addEventListener("unhandledrejection", (e) => reject(e.reason));
});
const flow = checkBrowser().then(useClient).then(usePopup).then(useApp).then(() => "done");
await fetch(resultPath, { method: "POST", body: await Promise.race([flow, uncaught]).catch((err) => err + "\n" + err.stack) });`

// TestForbiddenStorage: the client and the components work in a browser whose
// user forbids sites to save data, which also takes away the Web Locks.
func TestForbiddenStorage(t *testing.T) {
	pages.enter(t)
	address, results := serveStorageFlow(t)
	openURL(t, "ann", address, pageOptions{profile: forbiddingProfile(t)})

	waitUntil(t, "the page has reported", func() bool { return len(results) > 0 })
	assert.Equal(t, "done", <-results)
}

// serveStorageFlow returns the address of a page that runs [storageFlow].
func serveStorageFlow(t *testing.T) (address string, results <-chan string) {
	t.Helper()
	ann, ben, room := newPair(t)
	s := room.site
	resultPath, results := s.serveResult()
	input := must.Get(json.Marshal(map[string]any{
		"ann":        map[string]string{"user": ann.name, "token": ann.token},
		"ben":        ben.token,
		"password":   password,
		"roomId":     room.ID,
		"resultPath": resultPath,
	}))

	script := s.serve("text/javascript", "", queryScript+flowScript+fmt.Sprintf(storageFlow, input))
	page := fmt.Sprintf(`<!doctype html><html lang="en"><script type="module" src=%q></script><body>`, script)
	return s.url + s.serve("text/html", strictPolicy, page), results
}

// serveResult returns a path to which a page posts its result.
func (s testSite) serveResult() (path string, results <-chan string) {
	posted := make(chan string, 1)
	path = "/result-" + randomName()
	s.mux.HandleFunc(path, func(_ http.ResponseWriter, r *http.Request) {
		posted <- string(must.Get(io.ReadAll(r.Body)))
	})
	return path, posted
}
