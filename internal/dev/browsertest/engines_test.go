//go:build full && unix

package browsertest

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/testproc"
	"example.com/chat/rpc/client"
)

// engineFlow is a user's way through the popup. The page drives itself, and
// reports its result, so that the test needs no driver for each browser.
const engineFlow = `
import { configure, session } from "/chat/ui.js";
async function flow() {
  configure({ token: %q });
  (await see("[part=launcher]:has([part=badge])")).click();
  await see("[part=formula] mfrac");
  const field = await see("textarea");
  field.value = "hello from here";
  field.dispatchEvent(new Event("input"));
  $("chat-composer").addFiles([new File([await (await fetch(%q)).blob()], "photo.png", { type: "image/png" })]);
  await until("an enabled button", () => !$("[part=send]").disabled);
  $("[part=send]").click();
  await see(".row.own:not(.pending)", "hello from here");
  await until("the photo", () => $("[part=photo] img")?.naturalWidth);
  await until("no unread message", () => session.mirror.unread === 0);
  return session.mirror.rooms[0].last.attachments[0].thumbnailUri ? "with a thumbnail" : "without a thumbnail";
}
await fetch(%q, { method: "POST", body: await flow().catch(String) });`

// TestEngines runs one flow in Firefox and in WebKitGTK. Firefox resists
// fingerprinting, so its canvas returns random pixels.
func TestEngines(t *testing.T) {
	waits.enter(t)
	firefox := newFirefox(t, `user_pref("privacy.resistFingerprinting", true);`)

	for name, c := range map[string]struct {
		engine
		want string
	}{
		"Firefox":   {firefox, "without a thumbnail"},
		"WebKitGTK": {findWebKit(), "with a thumbnail"},
	} {
		t.Run(name, func(t *testing.T) {
			s := sharedSite(t)
			ann := s.newUser("ann")
			room := s.newKeyRoom("Help", ann)
			room.post(client.Draft{Text: `Half is \( \frac{1}{2} \).`})

			resultPath, results := s.serveResult()
			photo := s.serve("image/png", "", string(noisePNG(t, 400, 300)))
			script := s.serve("text/javascript", "", queryScript+flowScript+fmt.Sprintf(engineFlow, ann.token, photo, resultPath))
			page := s.serve("text/html", strictPolicy,
				fmt.Sprintf(`<!doctype html><html lang="en"><script type="module" src=%q></script><chat-popup room-key=%q>`, script, room.Key))

			assert.Equal(t, c.want, c.visit(t, s.url+page, results))
		})
	}
}

// TestEngines_ForbiddenStorage is TestForbiddenStorage in a Firefox that blocks
// all cookies. Unlike Chromium, it also refuses a BroadcastChannel.
func TestEngines_ForbiddenStorage(t *testing.T) {
	waits.enter(t)
	firefox := newFirefox(t, `user_pref("network.cookie.cookieBehavior", 2);`)
	address, results := serveStorageFlow(t)
	assert.Equal(t, "done", firefox.visit(t, address, results))
}

// shopFlow presses the buttons of the shop. It runs again in each page.
const shopFlow = `
const step = Number(sessionStorage.step ?? 0);
sessionStorage.step = step + 1;
const label = ["Log in as Alice", "Log out", "Log in as Alice"][step];
const button = [...document.querySelectorAll("button")].find((b) => b.textContent.includes(label));
if (button && step < 2) button.click();
else fetch("/result", { method: "POST", body: button ? "logged in and out" : "no button: " + label });`

// TestEngines_ShopLogin: WebKit drops a secure cookie on localhost, so the shop
// must not use one there. A proxy adds shopFlow to the page of the shop.
func TestEngines_ShopLogin(t *testing.T) {
	waits.enter(t)
	proxy := httputil.NewSingleHostReverseProxy(must.Get(url.Parse(startShop(t, t.TempDir()).url)))
	results := make(chan string, 1)

	mux := http.NewServeMux()
	mux.Handle("/", proxy)
	mux.HandleFunc("/{$}", func(w http.ResponseWriter, r *http.Request) {
		page := httptest.NewRecorder()
		proxy.ServeHTTP(page, r)
		_, _ = fmt.Fprintf(w, `%s<script type="module">%s</script>`, page.Body, shopFlow) // fails if the browser has ended
	})
	mux.HandleFunc("/result", func(_ http.ResponseWriter, r *http.Request) {
		results <- string(must.Get(io.ReadAll(r.Body)))
	})
	server := httptest.NewServer(mux)
	defer server.Close()

	address := strings.Replace(server.URL, "127.0.0.1", "localhost", 1)
	assert.Equal(t, "logged in and out", findWebKit().visit(t, address, results))
}

// engine is a browser other than Chromium.
type engine struct {
	command  []string
	packages string // of Debian
}

// newFirefox returns Firefox with a new profile. preferences are lines of user.js.
func newFirefox(t *testing.T, preferences string) engine {
	t.Helper()
	profile := t.TempDir()
	preferences += `user_pref("network.proxy.type", 0);`
	assert.NoError(t, os.WriteFile(filepath.Join(profile, "user.js"), []byte(preferences), 0o600))
	return engine{[]string{"firefox-esr", "--headless", "--profile", profile}, "firefox-esr"}
}

func findWebKit() engine {
	installed := must.Get(filepath.Glob("/usr/lib/*/webkit2gtk-4.*/MiniBrowser"))
	miniBrowser := append(installed, "MiniBrowser")[0]
	return engine{[]string{"xvfb-run", "-a", miniBrowser}, "webkit2gtk-driver xvfb xauth"}
}

// visit opens a page, and returns the result that the page reports.
func (e engine) visit(t *testing.T, address string, results <-chan string) (result string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	_, err := exec.LookPath(e.command[0])
	assert.NoError(t, err, "install it with: apt-get install %s", e.packages)

	cmd := exec.Command(e.command[0], append(e.command[1:], address)...)
	cmd.Env = append(os.Environ(), "HOME="+t.TempDir(), "WEBKIT_DISABLE_SANDBOX_THIS_IS_DANGEROUS=1")
	// A daemon of the browser may leave the group, and would keep a pipe open.
	log := must.Get(os.Create(filepath.Join(t.TempDir(), "log")))
	defer log.Close()
	cmd.Stderr = log
	defer testproc.StartGroup(t, cmd).Kill()

	select {
	case result = <-results:
	case <-ctx.Done():
		t.Fatalf("the page has not reported; is this installed? %s", e.packages)
	}
	return result
}
