package browsertest

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/alecthomas/assert/v2"
	"github.com/chromedp/cdproto/input"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/client"
)

// TestFrameworks: single-page applications install the npm package beside their
// framework, and change their user without loading a page.
func TestFrameworks(t *testing.T) {
	waits.enter(t)
	needBrowser(t)

	const radix = "@radix-ui/react-dialog@1.3.9"
	for _, c := range []struct {
		name, source string
		packages     []string
	}{
		{"React 18", "react.jsx", []string{"react@18.3.1", "react-dom@18.3.1", radix, "jsdom@31.3.0"}},
		{"React 19", "react.jsx", []string{"react@19.3.1", "react-dom@19.3.1", radix, "jsdom@31.3.0"}},
		{"Vue", "vue.js", []string{"vue@3.5.49", "vite@8.4.6", "@vitejs/plugin-vue@6.1.2"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.name == "React 18" {
				heavy.OnlyFull(t)
			}

			dir := t.TempDir()
			assert.NoError(t, os.CopyFS(dir, os.DirFS("testdata/spa")))
			assert.NoError(t, os.WriteFile(filepath.Join(dir, "package.json"), []byte(`{ "type": "module" }`), 0o600))
			installPackage(t, dir, c.packages...)
			esbuild := must.Get(filepath.Abs(packageSource + "/node_modules/.bin/esbuild"))
			script := runCommand(t, dir, esbuild, c.source, "--bundle", "--format=esm", "--jsx=automatic")
			isReact := c.source == "react.jsx"
			if isReact {
				assert.Equal(t, "5 empty false", runCommand(t, dir, "node", "jsdom.mjs"))
			}

			s := startSite(t, hostUsers(map[string]string{"ada": "Ada", "ben": "Ben"}))
			ada := s.newUserNamed("ada")
			ben := s.newUserNamed("ben")
			room := s.newKeyRoom("Secret of Ada", ada)
			s.newKeyRoom("Order of Ben", ben)
			room.fill(40, ada)
			room.post(client.Draft{Type: "order", Text: "card 7", Data: `{"id": 7}`})

			page := fmt.Sprintf(`<!doctype html><div id="root"></div><script type="module" src=%q></script>`,
				s.serve("text/javascript", "", script))
			a := openURL(t, "ada", s.url+s.serve("text/html", "", page)+"?key="+room.Key, pageOptions{})
			a.waitFor(`globalThis.logIn`)
			a.run(`logIn("ada")`)
			if isReact {
				checkRadixDialog(a)
			} else {
				a.sees("[part~=message]", "card 7")
			}

			a.run(`logIn("ben")`) // the page forgets logout
			a.watchFor("Secret of Ada")
			a.sees("#titles, [part=list]", "Order of Ben")
			a.expect(`hasSeen`, "false")
			a.run(`await logout(); logIn("ada")`)
			a.sees("#titles, [part=list]", "Secret of Ada")

			if !isReact {
				checkVueGuide(t, dir, s)
			}
		})
	}
}

// checkVueGuide builds the excerpts of vue.md with Vite, and runs them.
func checkVueGuide(t *testing.T, dir string, s testSite) {
	for name, text := range map[string]string{
		"vite.config.js": readExamples(t, docs+"howto/vue.md", "js"),
		"Inbox.vue":      readExamples(t, docs+"howto/vue.md", "vue"),
		"index.html":     `<!doctype html><div id="root"></div><script type="module" src="./guide.js"></script>`,
	} {
		assert.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	runCommand(t, dir, "node_modules/.bin/vite", "build", "--base", "./")
	s.mux.Handle("/vue/", http.StripPrefix("/vue/", http.FileServer(http.Dir(filepath.Join(dir, "dist")))))

	app := s.node.Admin()
	must.Get(app.EnsureRoom(t.Context(), admin.Room{Key: "other", DisplayName: "Other", Members: []string{"eve"}}))
	must.Get(app.EnsureRoom(t.Context(), admin.Room{Key: "order:8", DisplayName: "Lamp", Members: []string{"eve"}}))
	must.Get(app.Post(t.Context(), client.ToKey("other"), client.Draft{Text: "not an order"}))
	must.Get(app.Post(t.Context(), client.ToKey("order:8"), client.Draft{Type: "order", Text: "a card", Data: `{"number": 8}`}))

	a := openURL(t, "eve", s.url+"/vue/", pageOptions{})
	a.sees("h2", "2 conversations")
	a.waitFor(`$("chat-unread").count === 1`)
	a.click(".entry", "Lamp")
	a.misses(".entry", "Other")
	a.sees("chat-room b", "Order 8")

	a.waitFor(`mirror.value.rooms.length === 2 && shared.value.mirror.rooms.length === 2`)
	a.expect(`client.value.token`, "")
}

// checkRadixDialog: in the application's dialog, the element keeps the input
// that it uses, and passes the rest on.
func checkRadixDialog(a person) {
	a.t.Helper()
	a.click("button", "Open")
	a.sees("chat-room.chat b", "card 7")
	a.expect(`roomRef.current.localName`, "chat-room")

	a.waitFor(`(globalThis.top0 = $(".scroll").scrollTop) > 100`)
	call(a, input.DispatchMouseEvent, input.DispatchMouseEventParams{
		Type:   input.DispatchMouseEventTypeMouseWheel,
		X:      400,
		Y:      300,
		DeltaX: 1, // a delta of 0 is not sent
		DeltaY: -100,
	})
	a.waitFor(`$(".scroll").scrollTop < top0 - 50`)

	a.focus("#close", "")
	for _, key := range []string{"Tab", "Shift+Tab"} {
		for _, selector := range []string{"textarea", "#close"} {
			for n := 0; !eval[bool](a.t, a, fmt.Sprintf(`$focused().matches(%q)`, selector)); n++ {
				if n == 15 {
					a.t.Fatalf("%s does not lead to %s", key, selector)
				}
				a.press(key)
			}
		}
	}

	a.openMenu("message 40", "Own action")
	a.waitFor(`document.title === "message 40"`)

	a.openMenu("message 40", "Reply")
	a.click("chat-composer button", "Add emoji")
	a.sees("chat-emoji-picker [role=option]", "")
	a.press("Escape")
	a.misses("chat-emoji-picker", "")
	a.focus("textarea", "")
	a.press("Escape")
	a.misses("chat-composer .subject", "")
	a.sees("#host-dialog", "")
	a.press("Escape")
	a.misses("#host-dialog", "")
}

// watchFor sets the variable hasSeen if any frame from the next one on has a
// text in its DOM.
func (a person) watchFor(text string) {
	a.t.Helper()
	a.run(`globalThis.hasSeen = false;
	  const look = () => {
	    hasSeen ||= $$("body, [part=frame]").some((e) => e.textContent.includes(%q));
	    requestAnimationFrame(look);
	  };
	  requestAnimationFrame(look)`, text)
}
