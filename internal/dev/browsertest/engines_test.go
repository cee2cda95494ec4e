//go:build full && unix

package browsertest

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/client"
)

// engineFlow is a user's way through the popup. The page drives itself, and
// reports its result, so that the test needs no driver for each browser.
const engineFlow = `
import { configure, session } from "/chat/ui.js";
const until = async (what, find) => {
  for (const end = Date.now() + 40_000; Date.now() < end; await new Promise((resolve) => setTimeout(resolve, 50)))
    if (find()) return find();
  throw new Error("not seen: " + what);
};
const see = (selector, text) => until(selector + " " + (text ?? ""), () => $find(selector, text));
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
	profile := t.TempDir()
	const preferences = `user_pref("privacy.resistFingerprinting", true); user_pref("network.proxy.type", 0);`
	assert.NoError(t, os.WriteFile(filepath.Join(profile, "user.js"), []byte(preferences), 0o600))
	installed := must.Get(filepath.Glob("/usr/lib/*/webkit2gtk-4.*/MiniBrowser"))
	miniBrowser := append(installed, "MiniBrowser")[0]

	for name, c := range map[string]struct {
		command  []string
		packages string
		want     string
	}{
		"Firefox":   {[]string{"firefox-esr", "--headless", "--profile", profile}, "firefox-esr", "without a thumbnail"},
		"WebKitGTK": {[]string{"xvfb-run", "-a", miniBrowser}, "webkit2gtk-driver xvfb xauth", "with a thumbnail"},
	} {
		t.Run(name, func(t *testing.T) {
			s := sharedSite(t)
			ann := s.newUser("ann")
			room := s.newKeyRoom("Help", ann)
			room.post(client.Draft{Text: `Half is \( \frac{1}{2} \).`})

			results := make(chan string, 1)
			resultPath := "/result-" + randomName()
			s.mux.HandleFunc(resultPath, func(_ http.ResponseWriter, r *http.Request) {
				results <- string(must.Get(io.ReadAll(r.Body)))
			})
			photo := s.serve("image/png", "", string(noisePNG(t, 400, 300)))
			script := s.serve("text/javascript", "", queryScript+fmt.Sprintf(engineFlow, ann.token, photo, resultPath))
			page := s.serve("text/html", strictPolicy,
				fmt.Sprintf(`<!doctype html><html lang="en"><script type="module" src=%q></script><chat-popup room-key=%q>`, script, room.Key))

			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
			cmd := exec.CommandContext(ctx, c.command[0], append(c.command[1:], s.url+page)...)
			cmd.Env = append(os.Environ(), "HOME="+t.TempDir(), "WEBKIT_DISABLE_SANDBOX_THIS_IS_DANGEROUS=1")
			cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
			cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
			defer func() {
				cancel()
				_ = cmd.Wait() // reports the kill
			}()
			assert.NoError(t, cmd.Start(), "install it with: apt-get install %s", c.packages)

			select {
			case got := <-results:
				assert.Equal(t, c.want, got)
			case <-ctx.Done():
				t.Fatalf("the page has not reported; is this installed? %s", c.packages)
			}
		})
	}
}
