package browsertest

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/testport"
)

// TestDevServer: a user logs in and chats through "npm run dev". The scripts
// have source maps, and the page shows a change of a source by itself.
func TestDevServer(t *testing.T) {
	heavy.OnlyFull(t)
	waits.enter(t)
	ann, ben, room := newPair(t)
	ben.send(room, "hello")

	dir := copyFrontend(t)
	port := testport.One(t)
	addr := "127.0.0.1:" + port
	startServer(t, dir, addr, []string{"PORT=" + port}, "dev.mjs", ann.site.url)

	tab := openURL(t, ann.name, "http://"+addr+"/chat/", pageOptions{})
	tab.submitLogin(ann.name, password)
	tab.click(".entry", "hello")
	tab.waitFor(`sockets.some((s) => s.readyState === WebSocket.OPEN)`)
	ben.send(room, "```go\nfunc main() {}\n```")
	tab.sees("chat-code .keyword", "func") // from a module that loads on demand

	tab.run(`const script = await (await fetch("ui.js")).text();
	  globalThis.sourceMap = await (await fetch(script.match(/sourceMappingURL=(.*)\n$/)[1])).json()`)
	tab.expect(`sourceMap.sources.some((name) => name.endsWith("/ui/core/theme.ts"))`, "true")

	appendLine := func(name, line string) {
		t.Helper()
		source := must.Get(os.ReadFile(filepath.Join(dir, name)))
		writeFiles(t, dir, map[string]string{name: string(source) + line + "\n"})
	}
	appendLine("ui/core/theme.ts", `Object.assign(globalThis, { isEdited: true });`)
	tab.waitFor(`globalThis.isEdited`)
	appendLine("../page/page.css", `body { order: 7; }`)
	tab.waitFor(`document.body && getComputedStyle(document.body).order === "7"`)
	tab.sees(".message", "hello")
}

// copyFrontend returns a copy of rpc/web/js that a test may change.
func copyFrontend(t *testing.T) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "js")
	for _, name := range []string{"client", "gen", "ui", "../page"} {
		assert.NoError(t, os.CopyFS(filepath.Join(dir, name), os.DirFS(filepath.Join(packageSource, name))))
	}
	for _, name := range []string{"dev.mjs", "package.json", "tsconfig.json", "index.ts", "script.ts", "admin.ts"} {
		source := must.Get(os.ReadFile(filepath.Join(packageSource, name)))
		writeFiles(t, dir, map[string]string{name: string(source)})
	}

	modules := must.Get(filepath.Abs(packageSource + "/node_modules"))
	assert.NoError(t, os.Symlink(modules, filepath.Join(dir, "node_modules")))
	return dir
}
