package browsertest

import (
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/testproc"
	"example.com/chat/rpc/client"
)

// TestReact: examples/react installs the npm package, and is built with Vite.
// The documents' examples and testdata/react compile in the same project.
func TestReact(t *testing.T) {
	waits.enter(t)
	needBrowser(t)

	const example = "../../../examples/react"
	const maxLines = 15
	dir := t.TempDir()
	for name := range strings.FieldsSeq(runCommand(t, example, "git", "ls-files")) {
		text, err := os.ReadFile(filepath.Join(example, name))
		assert.NoError(t, err)
		assert.NoError(t, os.WriteFile(filepath.Join(dir, name), text, 0o600))
		if n := strings.Count(string(text), "\n"); name == "main.tsx" && n > maxLines {
			t.Errorf("%s has %d lines, want at most %d", name, n, maxLines)
		}
	}

	assert.NoError(t, os.CopyFS(filepath.Join(dir, "features"), os.DirFS("testdata/react")))
	for language, document := range map[string]string{"ts": "reference/components.md", "tsx": "howto/react.md"} {
		text := readExamples(t, docs+document, language)
		assert.NoError(t, os.WriteFile(filepath.Join(dir, "guide-"+language+"."+language), []byte(text), 0o600))
	}

	installPackage(t, dir)
	runCommand(t, dir, "node_modules/.bin/tsc", "--noEmit", "false", "--outDir", "compiled", "--rewriteRelativeImportExtensions")
	runCommand(t, dir, "node_modules/.bin/vite", "build", "--base", "./")
	runCommand(t, dir, "node_modules/.bin/vite", "build", "features", "--base", "./")

	t.Run("example", func(t *testing.T) { checkReactExample(t, dir) })
	t.Run("features", func(t *testing.T) { checkReactFeatures(t, dir) })
}

// checkReactExample runs the example with the shop, whose leader dies.
func checkReactExample(t *testing.T, dir string) {
	s := startShop(t, filepath.Join(dir, "dist"))
	alice := s.logIn("Alice")
	sam := s.logIn("Sam's Books")
	alice.click("button", "Order a book")
	alice.sees("h1", "Order 1")

	alice.navigate(s.url + "/app/")
	alice.click("[part~=room-entry]", "Order 1")
	alice.sees("chat-app a", "Order 1: a book for €24.00")
	sam.navigate(s.url + "/app/")
	sam.click("[part~=room-entry]", "Order 1")
	s.sendWhileLeaderDies(alice, sam)

	alice.run(`await fetch("/orders", { method: "POST", body: new URLSearchParams({ item: "a pen" }) })`)
	sam.waitFor(`$("chat-unread").count === 1`)
	sam.sees("h1 >>> [part=badge]", "1")

	// Vite forwards all that the page of an order needs.
	alice.navigate(startVite(t, dir, s.url))
	alice.click("[part~=room-entry]", "Order 1")
	alice.click("chat-app a", "Order 1: a book")
	alice.openMenu("The parcel is damaged", "Translate")
	alice.sees("dialog", "This demo has only a phrase book")
	alice.press("Escape")
	alice.click("button", "Log out")
	alice.sees("h1", "Messages")
	alice.expect(`fetch("/chat/events").then((response) => response.status)`, "401")
}

// startVite serves the built example with the proxy of its vite.config.js, and
// returns its URL.
func startVite(t *testing.T, dir, shopURL string) (address string) {
	t.Helper()
	const script = `import { preview } from "vite";
	  const server = await preview({ logLevel: "silent", preview: { port: 0 } });
	  console.log(server.resolvedUrls.local[0]);`
	cmd := exec.CommandContext(t.Context(), "node", "--input-type=module", "--eval", script)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "SHOP="+shopURL)
	out, err := cmd.StdoutPipe()
	assert.NoError(t, err)
	testproc.Start(t, cmd)

	_, err = fmt.Fscanln(out, &address)
	assert.NoError(t, err)
	return address
}

// checkReactFeatures renders testdata/react in Node.js, and continues with this
// HTML in the browser.
func checkReactFeatures(t *testing.T, dir string) {
	s := sharedSite(t)
	ann := s.newUser("ann")
	room := s.newKeyRoom("First", ann)
	other := s.newKeyRoom("Second", ann)
	seq := room.post(client.Draft{Type: "poll", Text: "a poll", Data: `{"question": "Tea?"}`})
	broken := room.post(client.Draft{Type: "poll", Text: "a broken poll", Data: `null`})
	other.post(client.Draft{Text: "in the second room"})

	html := runCommand(t, dir, "node", "compiled/features/server.js", room.Key)
	if want := fmt.Sprintf(`room-key="%s"`, room.Key); !strings.Contains(html, want) {
		t.Fatalf("the server has rendered %s, want %s", html, want)
	}

	built := filepath.Join(dir, "features/dist")
	prefix := "/react-" + randomName() + "/"
	index, err := os.ReadFile(filepath.Join(built, "index.html"))
	assert.NoError(t, err)
	rendered := strings.Replace(string(index), "SERVER", html, 1)
	assert.NoError(t, os.WriteFile(filepath.Join(built, "index.html"), []byte(rendered), 0o600))

	s.mux.Handle(prefix, http.StripPrefix(prefix, http.FileServer(http.Dir(built))))
	query := url.Values{"token": {ann.token}, "key": {room.Key}}
	a := openURL(t, ann.name, s.url+prefix+"?"+query.Encode(), pageOptions{})

	// A card has the contexts of the application, and keeps its state.
	a.click("chat-room button", "Tea? 0 votes")
	a.sees("[part~=message]", "a broken poll")
	a.click("chat-room button", "0 stars for a poll")
	a.showsAdditions("message-footer", "1 stars for a poll")
	edit := func(seq uint64, data string) {
		assert.NoError(t, s.node.Admin().Edit(t.Context(), room.ID, seq, client.Draft{Text: "a poll", Data: data}))
	}
	edit(seq, `{"question": "Coffee?"}`)
	a.sees("chat-room button", "Coffee? 1 votes")
	edit(broken, `{"question": "Cake?"}`)
	a.sees("chat-room button", "Cake? 0 votes")

	// So does an addition, which also follows the state of the application.
	a.showsAdditions("message-footer", "1 stars for a poll,0 stars for a poll")
	a.showsAdditions("room-label", "Second with 2 cards")

	// A component without content leaves the field in place.
	room.setClosed(true)
	a.sees("textarea:disabled", "")
	room.setData("done")
	a.showsAdditions("read-only-notice", "closed: done")
	a.misses("textarea", "")

	// The hook and the events work, and cards end with their room.
	a.sees("#titles", "First,Second")
	a.sees("#unread", "1")
	a.sees("#cards", "2")
	a.lists("Second") // the filter omits the open room
	a.click("chat-room-list >>> a, button", "Second")
	a.lists("First")
	a.sees("[part~=message]", "in the second room")
	a.sees("#cards", "0")
	a.sees("#unread", "0")
}
