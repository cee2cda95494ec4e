package browsertest

import (
	"context"
	"fmt"
	"testing"

	"github.com/alecthomas/assert/v2"
	cdpbrowser "github.com/chromedp/cdproto/browser"
	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/serviceworker"
	"github.com/chromedp/chromedp"
)

// pushScript replaces the subscription, for which Chromium needs the service of
// its vendor. It also adds a key to session.json, and records the last request
// of UpdateSession that the node has accepted, for which the page uses HTTP.
const pushScript = `{
  delete globalThis.WebSocket;
  const subscription = { endpoint: "https://push.example/1", unsubscribe: async () => (window.subscribedKey = "") };
  PushManager.prototype.subscribe = async (o) => ((window.subscribedKey = o.applicationServerKey), subscription);
  PushManager.prototype.getSubscription = async () => subscription;
  window.sessionUpdate = "";
  const request = fetch;
  globalThis.fetch = async (url, options) => {
    const response = await request(url, options);
    if (/session\.json/.test(url)) return Response.json({ pushKey: "key" });
    if (/UpdateSession/.test(url) && response.ok) window.sessionUpdate = await new Response(options.body).text();
    return response;
  };
}`

// isRemoval is true if the last request has an empty push token, the field 3.
const isRemoval = `sessionUpdate.includes("\x1a\x00")`

// TestPage_Push: ann turns notifications on, receives one that is then closed,
// and turns them off. They follow her session, and end with a logout.
func TestPage_Push(t *testing.T) {
	pages.enter(t)
	ann := sharedSite(t).newUser("ann")
	tab := ann.openPage("", pageOptions{profile: defaultProfile(t)}) // only the default profile has notifications
	var cancel func()
	tab.Context, cancel = context.WithTimeout(tab.Context, 2*evalLimit)
	defer cancel()

	check := func(_ any, err error) {
		t.Helper()
		assert.NoError(t, err)
	}
	check(chromedp.CallBrowser(tab, cdpbrowser.SetPermission, cdpbrowser.SetPermissionParams{
		Permission: &cdpbrowser.PermissionDescriptor{Name: "notifications"},
		Setting:    cdpbrowser.PermissionSettingGranted,
	}))
	check(chromedp.Call(tab, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{Source: pushScript}))
	tab.reload()

	choose := func(item string) {
		t.Helper()
		tab.click(".account", "")
		tab.click(".menu button", item)
	}
	choose("Turn on notifications")
	const subscribed = `sessionUpdate.includes("push.example") && !` + isRemoval + ` && subscribedKey === "key"`
	waitFor(t, tab, subscribed)

	updates := chromedp.Events(tab, serviceworker.WorkerRegistrationUpdated)
	check(chromedp.Call(tab, serviceworker.Enable, cdp.Empty{}))
	for e, err := range updates {
		check(nil, err)
		if len(e.Registrations) > 0 {
			// A notification can be missing if the page lists the notifications
			// while the browser shows it. So each message is retried.
			deliver := func(message, want string) {
				t.Helper()
				waitUntil(t, "the browser has handled "+message, func() bool {
					check(chromedp.Call(tab, serviceworker.DeliverPushMessage, serviceworker.DeliverPushMessageParams{
						Origin:         ann.site.url,
						RegistrationID: e.Registrations[0].RegistrationID,
						Data:           `{"badge":1,` + message + "}",
					}))
					return eval[string](t, tab, listNotifications) == want
				})
			}
			for _, step := range []struct{ message, want string }{
				{`"action":"show","id":"a","title":"bob","body":"hello","tag":"r7","roomId":"r7","firstSeq":2`, "bob,hello,r7"},
				{`"action":"close","tag":"r7","firstSeq":1,"lastSeq":1`, "bob,hello,r7"},
				{`"action":"close","tag":"r7","firstSeq":1,"lastSeq":2`, ""},
				{`"action":"show","id":"b","title":"bob","body":"reply","tag":"r8","roomId":"r7","firstSeq":1`, "bob,reply,r7"},
				{`"action":"close","tag":"r7","firstSeq":0,"lastSeq":18446744073709551615`, ""},
			} {
				deliver(step.message, step.want)
			}

			// The page is faster than the push message, which then changes nothing.
			ben := ann.site.newUser("ben")
			room := ann.site.newRoom(ann, ben)
			tab.waitFor(`import("./ui.js").then((ui) => !!ui.session.mirror.get(%q) && !!`+stopClock+`)`, room.ID)
			tab.run(`const worker = ServiceWorkerRegistration.prototype, show = worker.showNotification;
			  worker.showNotification = function (...args) { return (globalThis.showing = show.apply(this, args)) }`)
			tab.setHidden(true)
			seq := ben.send(room, "hello")
			tab.waitFor(`globalThis.showing?.then(() => true)`) // which nobody retries
			fromPage := fmt.Sprintf("%s,%s: hello,%s", room.Name, ben.name, room.ID)
			waitUntil(t, "the page has notified", func() bool { return eval[string](t, tab, listNotifications) == fromPage })
			show := fmt.Sprintf(`"action":"show","id":"c","title":"ben","body":"pushed","tag":%q,"roomId":%[1]q,"firstSeq":`, room.ID)
			deliver(fmt.Sprint(show, seq), fromPage)
			const later = ",~later,hello,r0" // shows that the worker has handled the message before it
			deliver(`"action":"show","id":"d","title":"~later","body":"hello","tag":"r0","roomId":"r0","firstSeq":1`, fromPage+later)
			deliver(fmt.Sprint(show, seq+1), "ben,pushed,"+room.ID+later)

			// The page closes a pushed notification when its message is read.
			seq = ben.send(room, "again")
			deliver(fmt.Sprint(show, seq), "ben,pushed,"+room.ID+later)
			assert.NoError(t, ann.MarkRead(t.Context(), room.ID, seq))
			waitUntil(t, "the page has closed the notification", func() bool {
				return eval[string](t, tab, listNotifications) == later[1:]
			})
			tab.setHidden(false)
			break
		}
	}

	tab.reload()
	waitFor(t, tab, subscribed) // without a question
	const unsubscribed = isRemoval + ` && subscribedKey === ""`
	choose("Turn off notifications")
	waitFor(t, tab, unsubscribed)
	choose("Turn on notifications")
	waitFor(t, tab, subscribed+` && localStorage.getItem("chat push") !== null`)

	// The subscription of a previous user, who has not logged out, ends.
	tab.run(`localStorage["chat push"] = JSON.stringify({ ...JSON.parse(localStorage["chat push"]), user: "previous" })`)
	tab.reload()
	waitFor(t, tab, `window.subscribedKey === "" && localStorage.getItem("chat push") === null`)
	choose("Turn on notifications")
	waitFor(t, tab, subscribed+` && localStorage.getItem("chat push") !== null`)

	// A new password begins a new session, which needs the subscription.
	tab.run(`sessionUpdate = ""`)
	choose("Change password")
	tab.write("[name=oldPassword]", password)
	tab.fill("[name=newPassword]", "another horse")
	waitFor(t, tab, subscribed)

	choose("Log out")
	waitFor(t, tab, unsubscribed)
}

const listNotifications = `(async () => {
  await new Promise((resolve) => setTimeout(resolve, 200));
  const notifications = await (await navigator.serviceWorker.ready).getNotifications();
  return notifications.map((n) => [n.title, n.body, n.data.roomId]).sort().join();
})()`
