package browsertest

import (
	"testing"

	"github.com/chromedp/chromedp"
)

// TestTabs_TokenFunction: a tab whose token function fails does not keep the
// connection from a tab whose function works.
func TestTabs_TokenFunction(t *testing.T) {
	clients.enter(t)
	p := newProfile(t)
	const connect = `const session = await (await fetch("/chat/session.json?as=carol")).json();
	  globalThis.chat = new Client({ ...session, token: () => %s })`
	broken := person{openClient(t, p, ""), t, "carol"}
	working := person{openClient(t, p, ""), t, "carol"}
	broken.run(connect, `Promise.reject(new Error("the issuer is down"))`)
	working.run(connect, `session.token`)

	broken.run(`await new Promise((onError) => void chat.events({ onError, onLive: (live) => (globalThis.live = live) }).next())`)
	readEvents(t, working, "")
	waitFor(t, broken, `globalThis.live === true`)
}

// TestTabs_Denied: a tab takes over the connection while a proxy denies access.
// Its subscription has been running, so it waits for the end of the denial.
func TestTabs_Denied(t *testing.T) {
	clients.enter(t)
	p := newProfile(t)
	first := openClient(t, p, "carol")
	second := person{openClient(t, p, "carol"), t, "carol"}
	readEvents(t, first, "denied")
	readEvents(t, second, "denied")

	second.run(`const request = fetch;
	  delete globalThis.WebSocket;
	  globalThis.fetch = async () => {
	    globalThis.firstDenial ??= Date.now();
	    if (Date.now() - firstDenial > 2500) globalThis.fetch = request;
	    return new Response("reloading", { status: 403 });
	  }`)
	if err := chromedp.Cancel(first); err != nil { // closes the tab
		t.Fatal(err)
	}

	eval[any](t, openClient(t, newProfile(t), "bob"), `chat.messages.send({ target: toUser("carol"), text: "denied" }).then(() => 0)`)
	waitFor(t, second, `ended !== "" || seqs.length === 1`)
	second.expect(`ended`, "")
}

// TestClient_CompleteRequests: the client does not abort a request that has its
// answer. The tools of a browser may show that request as failed.
func TestClient_CompleteRequests(t *testing.T) {
	clients.enter(t)
	alice := person{openClient(t, newProfile(t), "alice"), t, "alice"}
	alice.run(`const request = fetch;
	  globalThis.signals = [];
	  globalThis.fetch = (url, o) => (signals.push(o.signal), request(url, o));
	  await chat.accounts.getOwnAccount({});
	  await chat.rooms.getRoom({}).catch(() => {})`)
	alice.expect(`signals.slice(-2).map((signal) => signal.aborted)`, "false,false")
}
