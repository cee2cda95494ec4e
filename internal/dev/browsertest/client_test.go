package browsertest

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"sync"
	"testing"

	"github.com/alecthomas/assert/v2"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
)

// openClient opens an empty page with a client of a user of the demo in the
// variable chat. It counts the subscriptions of the page in the variable
// subscriptions.
func openClient(t *testing.T, p profile, user string) (tab context.Context) {
	t.Helper()
	tab = p.openTab(t, "/chat/session.json")
	eval[any](t, tab, fmt.Sprintf(`(async () => {
	  Object.defineProperty(globalThis, "subscriptions", { get: () => attempts.filter((a) => a.endsWith(" Subscribe")).length });
	  Object.assign(globalThis, await import("/chat/client.js"));
	  globalThis.chat = new Client(await (await fetch("/chat/session.json?as=%s")).json());
	})()`, user))
	return tab
}

// readEvents collects the numbers of new messages whose text is text in the
// variable seqs, and the reason of an error in the variable ended. It returns
// when a node has accepted the subscription.
func readEvents(t *testing.T, tab context.Context, text string) {
	t.Helper()
	eval[any](t, tab, fmt.Sprintf(`new Promise((resolve) => {
	  globalThis.seqs = [];
	  globalThis.ended = "";
	  (async () => {
	    for await (const { kind } of chat.events({ onLive: resolve })) {
	      if (kind.case === "message" && kind.value.text === %q) seqs.push(Number(kind.value.seq));
	    }
	  })().catch((err) => (ended = reason(err)));
	})`, text))
}

// TestTabs_Shared: eight tabs share one connection for events. The tab with the
// connection closes while messages arrive. Each other tab gets all messages
// once and in order, and one of them has the new connection.
func TestTabs_Shared(t *testing.T) {
	clients.enter(t)
	p := newProfile(t)
	const n = 200
	var tabs []context.Context
	for range 8 {
		tab := openClient(t, p, "alice")
		readEvents(t, tab, "shared")
		tabs = append(tabs, tab)
	}

	subscriptions := func() (counts []int) {
		for _, tab := range tabs {
			counts = append(counts, eval[int](t, tab, `subscriptions`))
		}
		return counts
	}
	if got := subscriptions(); !slices.Equal(got, []int{1, 0, 0, 0, 0, 0, 0, 0}) {
		t.Errorf("subscriptions of the tabs: got %v, want only one in the first tab", got)
	}

	bob := openClient(t, newProfile(t), "bob")
	eval[any](t, bob, fmt.Sprintf(`void (async () => {
	  for (let i = 0; i < %d; i += 10) {
	    await Promise.all(Array.from({ length: 10 }, () => chat.messages.send({ target: toUser("alice"), text: "shared" })));
	  }
	})()`, n))
	waitFor(t, tabs[1], `seqs.length > 0`)

	if err := chromedp.Cancel(tabs[0]); err != nil { // closes the tab
		t.Fatal(err)
	}
	tabs = tabs[1:]
	if got := eval[int](t, tabs[0], `seqs.length`); got == n {
		t.Fatal("the tab was closed after the last message")
	}

	for i, tab := range tabs {
		waitFor(t, tab, fmt.Sprintf(`seqs.length >= %d`, n))
		got := eval[[]int](t, tab, `seqs`)
		for j := range got {
			if len(got) != n || got[j] != got[0]+j {
				t.Fatalf("tab %d: got the messages %v, want %d consecutive ones", i, got, n)
			}
		}
	}

	if got := subscriptions(); !slices.Equal(slices.Sorted(slices.Values(got)), []int{0, 0, 0, 0, 0, 0, 1}) {
		t.Errorf("subscriptions of the remaining tabs: got %v, want one in one tab", got)
	}
}

// TestTabs_Frozen: the browser suspends the tab with the connection, as phones
// do in the background. Another tab takes over the connection, and the first
// tab has all messages after its return.
func TestTabs_Frozen(t *testing.T) {
	clients.enter(t)
	p := newProfile(t)
	tabs := []context.Context{openClient(t, p, "carol"), openClient(t, p, "carol")}
	for _, tab := range tabs {
		readEvents(t, tab, "frozen")
	}

	setState := func(state page.SetWebLifecycleStateState) {
		t.Helper()
		if _, err := chromedp.Call(tabs[0], page.SetWebLifecycleState, page.SetWebLifecycleStateParams{State: state}); err != nil {
			t.Fatal(err)
		}
	}

	setState(page.SetWebLifecycleStateStateFrozen)
	eval[any](t, openClient(t, newProfile(t), "bob"), `chat.messages.send({ target: toUser("carol"), text: "frozen" }).then(() => 0)`)
	waitFor(t, tabs[1], `seqs.length === 1 && subscriptions === 1`)

	setState(page.SetWebLifecycleStateStateActive)
	waitFor(t, tabs[0], `seqs.length === 1`)
}

// TestTabs_SessionEnds: when a session ends, the events end in all tabs that
// use it.
func TestTabs_SessionEnds(t *testing.T) {
	clients.enter(t)
	p := newProfile(t)
	first := openClient(t, p, "")
	token := eval[string](t, first, `(async () => {
	  const name = "user-" + chat.newOperationId().toLowerCase();
	  await chat.accounts.register({ name, password: "correct horse" });
	  await chat.login(name, "correct horse");
	  return chat.token;
	})()`)

	tabs := []context.Context{first}
	for range 2 {
		tab := openClient(t, p, "")
		eval[any](t, tab, fmt.Sprintf(`(async () => {
		  const { endpoints } = await (await fetch("/chat/session.json")).json();
		  globalThis.chat = new Client({ endpoints, token: %q });
		})()`, token))
		tabs = append(tabs, tab)
	}
	for _, tab := range tabs {
		readEvents(t, tab, "")
	}

	eval[any](t, tabs[1], `chat.logout()`)
	for _, tab := range tabs {
		waitFor(t, tab, `ended === "UNAUTHENTICATED"`)
	}
}

// TestClient_LeaderDies: calls without an answer from a killed leader take
// effect once.
func TestClient_LeaderDies(t *testing.T) {
	faults.enter(t)
	tab := openClient(t, newProfile(t), "carol")
	eval[any](t, tab, `void (globalThis.done = (async () => {
	  const { room } = await chat.rooms.createRoom({ name: "room-" + chat.newOperationId().toLowerCase() });
	  globalThis.room = room.id;
	  globalThis.sent = [];
	  globalThis.stop = false;
	  const send = async (sender) => {
	    for (let i = 1; !stop; i++) {
	      await chat.messages.send({ target: toRoom(room.id), text: sender + " " + i });
	      sent.push(sender + " " + i);
	    }
	  };
	  await Promise.all(["a", "b", "c", "d", "e"].map(send));
	})())`)
	waitFor(t, tab, `globalThis.sent?.length > 20`)

	killLeader(t)
	eval[any](t, tab, `void (globalThis.before = sent.length)`)
	waitFor(t, tab, `sent.length > before + 20`)

	sent := eval[[]string](t, tab, `(stop = true, done.then(() => sent))`)
	got := eval[[]string](t, tab, `(async () => {
	  const texts = [];
	  for (let pageToken = ""; ; ) {
	    const page = await chat.messages.listMessages({ target: toRoom(room), pageToken, pageSize: 500 });
	    texts.push(...page.messages.map((m) => m.text));
	    if (!(pageToken = page.nextPageToken)) return texts;
	  }
	})()`)

	slices.Sort(sent)
	slices.Sort(got)
	if !slices.Equal(got, sent) {
		t.Errorf("the room has %d messages, want the %d that were sent", len(got), len(sent))
	}
}

// TestEventSource: a page without a library gets the events with the cookies of
// the application, also those that it has missed while it was disconnected.
func TestEventSource(t *testing.T) {
	clients.enter(t)
	p := newProfile(t)
	tab := openClient(t, p, "carol")
	bob := openClient(t, p, "bob")
	token := eval[string](t, tab, `chat.token`)
	node, err := url.Parse(eval[string](t, tab, `fetch("/chat/session.json").then((r) => r.json()).then((s) => s.endpoints[0])`))
	assert.NoError(t, err)

	// The application authenticates the page with a cookie.
	var offline sync.Mutex // requests wait while it is locked
	proxy := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(&url.URL{Scheme: node.Scheme, Host: node.Host})
		if c, err := r.In.Cookie("session"); err == nil {
			r.Out.Header.Set("Authorization", "Bearer "+c.Value)
		}
	}}
	host := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		offline.Lock()
		offline.Unlock()
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(host.Close)
	t.Cleanup(host.CloseClientConnections) // Close waits for the stream

	assert.NoError(t, chromedp.Do(tab, chromedp.Navigate(host.URL+"/chat/session.json")))
	eval[any](t, tab, fmt.Sprintf(`new Promise((resolve, reject) => {
	  document.cookie = "session=" + %q;
	  globalThis.texts = [];
	  const events = new EventSource("/chat/events");
	  events.onopen = resolve;
	  events.onerror = () => events.readyState === EventSource.CLOSED && reject(new Error("rejected"));
	  events.onmessage = ({ data }) => {
	    const { message } = JSON.parse(data);
	    if (message?.text?.startsWith("missed ")) texts.push(message.text);
	  };
	})`, token))

	send := func(text string) {
		eval[any](t, bob, fmt.Sprintf(`chat.messages.send({ target: toUser("carol"), text: %q }).then(() => 0)`, text))
	}
	send("missed 0")
	waitFor(t, tab, `texts.length > 0`)

	offline.Lock()
	host.CloseClientConnections()
	send("missed 1")
	offline.Unlock()
	send("missed 2")

	waitFor(t, tab, `texts.length >= 3`)
	if got, want := eval[[]string](t, tab, `texts`), []string{"missed 0", "missed 1", "missed 2"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
