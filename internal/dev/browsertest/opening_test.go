package browsertest

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/client"
	"example.com/chat/rpc/web"
)

// oneRound lets only the calls through that a page makes before it has any
// response. firstRound has their methods.
const oneRound = `
  const request = fetch;
  let hasResponse = false;
  globalThis.firstRound = [];
  swallowed.add("Subscribe");
  globalThis.fetch = async (url, options) => {
    if (hasResponse) return new Promise(() => {});
    firstRound.push(String(url).split("/").at(-1));
    return request(url, options).finally(() => (hasResponse = true));
  };`

// scriptBytes is the size of the components' files that a page has loaded.
const scriptBytes = `performance.getEntriesByType("resource").filter((e) => e.name.includes("/chat/ui"))
  .reduce((sum, e) => sum + e.encodedBodySize, 0)`

// TestOpening_OneRound: each element shows its content after one round of calls,
// and loads only the code that it needs.
func TestOpening_OneRound(t *testing.T) {
	pages.enter(t)
	s := startSite(t, hostUsers(nil))
	ann, ben := s.newUserNamed("ann"), s.newUserNamed("ben")
	room := s.newKeyRoom("Order 1", ann, ben)
	ben.sendMany(room, 3)
	for range 50 { // which fill the first page of the list
		s.newKeyRoom("Newer", ann)
	}
	newest := s.newKeyRoom("Newest", ann, ben)
	ben.send(newest, "news")

	const (
		badgeBytes = 120_000
		roomBytes  = 165_000
	)
	listCalls := []string{"GetOwnAccount", "GetSettings", "ListBlockedAccounts", "ListRooms", "ListThreads"}
	roomCalls := slices.Sorted(slices.Values(append([]string{"GetRoom", "ListMessages"}, listCalls...)))
	byKey := fmt.Sprintf(`<chat-room room-key=%q></chat-room>`, room.Key)
	const withToken = `{ token: async () => "ann" }`

	for _, tt := range []struct {
		html, selector, text string
		calls                []string
		maxBytes             int
	}{
		{`<chat-unread></chat-unread>`, ".badge", "1", listCalls, badgeBytes},
		{`<chat-popup></chat-popup>`, ".launcher .badge", "1", listCalls, badgeBytes},
		{`<chat-app></chat-app>`, ".entry", "news", listCalls, roomBytes},
		{room.tag(), ".row", "message 1", roomCalls, roomBytes},
		{byKey, ".row", "message 1", roomCalls, roomBytes},
	} {
		tab := s.open(tt.html, pageOptions{config: withToken, script: oneRound, phone: true})
		tab.sees(tt.selector, tt.text)
		assert.Equal(t, tt.calls, eval[[]string](t, tab, `firstRound.toSorted()`), tt.html)

		if size := eval[int](t, tab, scriptBytes); size > tt.maxBytes {
			t.Errorf("%s loads %d bytes, want at most %d; load more code with import()", tt.html, size, tt.maxBytes)
		}
	}

	// A visitor causes only two calls. A cookie needs a second round at the first visit.
	tab := s.open(byKey)
	tab.sees(".vacant", "Log in")
	tab.expect(`attempts.toSorted()`, "HTTP GetOwnAccount,HTTP GetSettings")

	tab.run(`document.cookie = "user=ann"`)
	tab.reload()
	tab.sees(".row", "message 1")
	for _, method := range roomCalls {
		tab.expect(fmt.Sprintf(`attempts.filter((a) => a.endsWith(" %s")).length`, method), "1")
	}

	later := s.open(byKey, pageOptions{profile: tab.profile(), script: oneRound})
	later.sees(".row", "message 1")
}

// TestOpening_LateViews: the calls do not wait for the code of the conversation,
// and the page shows what has happened until that code arrives.
func TestOpening_LateViews(t *testing.T) {
	pages.enter(t)
	s := startSite(t)
	ann, ben := s.newUser("ann"), s.newUser("ben")
	room := s.newRoom(ann, ben)
	edited, deleted := ben.send(room, "first draft"), ben.send(room, "mistake")

	isReleased := make(chan struct{})
	s.interceptViews(func(r *http.Request) bool {
		select {
		case <-isReleased:
		case <-r.Context().Done():
		}
		return true
	})

	// The event "load" may wait for a script that is still requested.
	tab := ann.open("")
	tab.run(`document.body.append(Object.assign(document.createElement("chat-room"), { room: %q }))`, room.ID)
	tab.waitFor(`ui.session.mirror?.get(%q)?.messages.length === 2`, room.ID)
	tab.expect(`$("chat-room").insertText("About order 1")`, "true")

	_, err := ben.Edit(t.Context(), room.ID, edited, client.Draft{Text: "**final** text"})
	assert.NoError(t, err)
	assert.NoError(t, ben.Delete(t.Context(), room.ID, deleted))
	ben.send(room, "meanwhile")
	close(isReleased)

	tab.sees(".row strong", "final")
	tab.sees(".row", "meanwhile")
	tab.misses(".row", "mistake")
	tab.expect(`$$(".row .text").map((e) => e.textContent)`, "final text,meanwhile")
	tab.expect(`$("textarea").value`, "About order 1")
}

// TestOpening_FailedViews: a popup whose code has not arrived says so, and opens
// at the next attempt.
func TestOpening_FailedViews(t *testing.T) {
	pages.enter(t)
	s := startSite(t)
	ann := s.newUser("ann")
	room := s.newRoom(ann)
	ann.send(room, "hello")

	isReachable := make(chan struct{})
	s.interceptViews(func(*http.Request) bool {
		select {
		case <-isReachable:
			return true
		default:
			return false
		}
	})

	tab := ann.open(fmt.Sprintf(`<chat-popup room=%q></chat-popup>`, room.ID))
	tab.click(".launcher", "")
	tab.sees(".vacant", "could not be loaded")

	close(isReachable)
	tab.click(".vacant button", "")
	tab.hover(".row", "hello")
	tab.click(".actions button:last-child", "")
	tab.sees(".menu button", "Copy text")
}

// interceptViews asks isServed before the site serves a script that ui.js does not name.
func (s testSite) interceptViews(isServed func(*http.Request) bool) {
	frontend := web.Mount("/chat/", web.Frontend(nil))
	firstLoad := regexp.MustCompile(`ui/[\w-]+\.js`).FindAllString(fetchText(s.t, s.url+"/chat/ui.js"), -1)
	s.mux.HandleFunc("GET /chat/ui/{file}", func(w http.ResponseWriter, r *http.Request) {
		if slices.Contains(firstLoad, strings.TrimPrefix(r.URL.Path, "/chat/")) || isServed(r) {
			frontend.ServeHTTP(w, r)
		} else {
			w.WriteHeader(http.StatusBadGateway)
		}
	})
}

func fetchText(t *testing.T, url string) string {
	t.Helper()
	res := must.Get(http.DefaultClient.Do(must.Get(http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil))))
	defer res.Body.Close()
	return string(must.Get(io.ReadAll(res.Body)))
}
