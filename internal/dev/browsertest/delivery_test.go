package browsertest

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/rpc/client"
	"example.com/chat/rpc/web"
)

// TestComponents_FirstLoad: a page with the whole chat loads the other parts only
// when the user needs them. TestOpening_OneRound checks the sizes.
func TestComponents_FirstLoad(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	ben.send(room, "**Hello** `world` 🎉")
	a := ann.open(room.appTag())
	a.sees("[part~=message] strong", "Hello")

	// Only the test's own script imports client.js.
	a.run(`globalThis.scripts = () => performance.getEntriesByType("resource").filter((r) => /\/chat\/ui.*\.js$/.test(r.name));
	  globalThis.hasLoaded = (name) => scripts().some((r) => r.name.includes(name))`)
	a.expect(`scripts().map((r) => r.name.match(/(\w+)[^/]*$/)[1]).sort()`, "chunk,chunk,formatting,index,ui")

	// client.js recognizes the errors of the components' client.
	a.expect(`ui.session.client.rooms.getRoom({ roomId: "none" }).catch(reason)`, "NO_SUCH_ROOM")

	ben.send(room, "```go\nfunc main() {}\n```")
	a.waitFor(`hasLoaded("highlight")`)

	a.hover("[part~=message]", "Hello")
	a.waitFor(`hasLoaded("extras")`) // while the node that has served the page lives
	a.expect(`hasLoaded("emoji")`, "false")
	a.click("[part=composer] button", "emoji")
	a.waitFor(`hasLoaded("emojipicker")`)
}

// hostileStyles are styles of a page that would destroy elements without a
// shadow root, and some that a shadow root inherits. The page may still move
// and frame the elements, so they keep their box.
const hostileStyles = `
  html { font-size: 4px !important; --size: 200px; --behind: red }
  body { transform: translateX(0); filter: opacity(1) }
  * {
    font: italic small-caps 900 40px/4 cursive !important; color: red !important; background: blue !important;
    letter-spacing: 9px !important; word-spacing: 30px !important; text-transform: uppercase !important;
    text-align: right !important; text-indent: 70px !important; white-space: pre !important; word-break: break-all !important;
    text-shadow: 3px 3px red !important; list-style: square !important; cursor: wait !important; box-sizing: content-box !important;
    fill: red !important; stroke-width: 9px !important; user-select: none !important;
    --paper: red !important; --ink: red !important; --size: 99px !important; --behind: red !important; --fill: red !important;
  }
  button, textarea, input, ul, li, p, a, svg, img, div, span, header, form, dialog, .frame, .message, .menu {
    display: none !important;
  }`

// TestComponents_HostileStyles: the styles of a page change no pixel of the
// chat, and of its menus.
func TestComponents_HostileStyles(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	ben.send(room, "A [link](https://example.org), `code` and a list:\n- one\n- two")
	a := ann.open(room.appTag())
	a.hover("[part~=message]", "a list")
	a.click("[part=actions] button", "More")
	a.sees("[role=menuitem]", "")

	// Both descriptions are made in one task, so nothing else can change.
	changes := eval[[]string](t, a, `(() => {
	  const describe = () => $$("chat-app >>> *").map((e) => {
	    const style = getComputedStyle(e), box = JSON.stringify(e.getBoundingClientRect());
	    return [box, ...[...style].filter((p) => !p.startsWith("--")).map((p) => p + ": " + style.getPropertyValue(p))]
	      .map((text) => e.localName + "." + e.className + " " + text);
	  }).flat();
	  const before = describe(), sheet = new CSSStyleSheet();
	  sheet.replaceSync(`+quote(hostileStyles)+`);
	  document.adoptedStyleSheets = [sheet];
	  return describe().filter((text, i) => text !== before[i]).slice(0, 20);
	})()`)
	if len(changes) > 0 {
		t.Errorf("the page has changed:\n%s", strings.Join(changes, "\n"))
	}
	a.screenshot("hostile")

	a.press("Escape")
	a.fill("[part=input]", "still usable")
	a.sees("[part~=own-message]", "still usable")
}

// TestComponents_OtherOrigin: a page loads the components and their chunks from
// a node of another origin, and calls that node, under the documented policy.
// While chunks do not arrive it still sends, and later it asks for them again.
func TestComponents_OtherOrigin(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	s := ann.site

	h := newHost()
	t.Cleanup(func() { assert.NoError(t, h.stop()) })
	var isDown atomic.Bool
	api := web.Mount("/api/", web.New(web.Options{
		Register:    s.node.RegisterClients,
		AllowOrigin: func(origin string) bool { return origin == s.url },
	}))
	h.mux.HandleFunc("/api/", func(w http.ResponseWriter, r *http.Request) {
		if isDown.Load() && strings.HasSuffix(r.URL.Path, ".js") {
			panic(http.ErrAbortHandler)
		}
		api.ServeHTTP(w, r)
	})

	policy := strings.TrimSpace(readExamples(t, docs+"reference/components.md", "text"))
	policy = strings.ReplaceAll(policy, "'self'", "'self' "+h.url+" ws"+strings.TrimPrefix(h.url, "http")) + "; trusted-types lit-html"
	script := fmt.Sprintf(`import { configure } from "%s/api/ui.js"; configure({ token: %q })`, h.url, ann.token)
	document := fmt.Sprintf(`<!doctype html><script type="module" src=%q></script>%s`, s.serve("text/javascript", "", script), room.tag())

	ben.send(room, "```go\nfunc main() {}\n```")
	a := openURL(t, ann.name, s.url+s.serve("text/html", policy, document), pageOptions{})
	a.sees("[part=code-block] [class*=keyword]", "func")

	isDown.Store(true)
	a.paste(`[new File([await new OffscreenCanvas(4, 3).getContext("2d").canvas.convertToBlob()], "a.png")]`)
	a.fill("[part=input]", "from afar :tada:")
	if m := ben.receives(client.ToRoom(room.ID), "from afar :tada:"); len(m.Attachments) != 1 {
		t.Errorf("the message has the files %+v, want one", m.Attachments)
	}
	a.click("[part=header] button", "Search")
	a.sees("dialog", "could not be loaded")
	a.press("Escape")

	isDown.Store(false)
	a.click("[part=header] button", "Search")
	a.sees("chat-panel input", "")
}
