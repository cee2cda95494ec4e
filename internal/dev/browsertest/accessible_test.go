package browsertest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
)

// axeVersion is the version of the npm package axe-core, which has the rules
// for accessible pages.
const axeVersion = "4.11.0"

// TestPage_Accessible: the page follows the rules of axe-core in all states and
// in both color schemes.
func TestPage_Accessible(t *testing.T) {
	pages.enter(t)
	axe := installAxe(t)
	alice, bob := openPair(t)
	check := func(a person, state string) {
		t.Helper()
		a.checkAccessible(axe, state)
	}
	alice.say("@bob see https://example.com")
	alice.openMenu("@bob see", "👍")
	alice.sees(".messages .reactions", "👍 1")
	alice.sees("#rooms [aria-current=true]", "room-")
	check(alice, "messages")
	alice.openMenu("@bob see", "Reply")
	eval[any](t, alice, `(() => { const e = document.querySelector(".composer textarea"); e.value = "@"; e.dispatchEvent(new Event("input")); })()`)
	alice.sees(".names li", "bob")
	check(alice, "reply with names")
	alice.click("[title='Search messages']", "")
	alice.fill("#panel input", "see")
	alice.sees("#panel mark", "see")
	check(alice, "search")
	alice.click("#title", "")
	alice.sees("#panel li", "bob")
	check(alice, "details")
	alice.click("#account", "")
	check(alice, "menu")
	alice.click("#panel button", "Change rules")
	check(alice, "dialog")
	alice.click("dialog button", "Cancel")

	alice.setSize(1440, 900)
	bob.openMenu("@bob see", "Reply in thread")
	bob.fill("#thread textarea", "seen")
	alice.sees(".replies", "1 new")
	alice.choose("[title=Notifications]", "Mute for an hour")
	alice.sees("#rooms .muted", "")
	alice.click("[title=Notifications]", "")
	check(alice, "unread thread and notification settings")
	alice.click(".menu button", "Unmute")
	alice.click(".replies", "")
	alice.sees(".receipt", "Read by bob")
	bob.typeFor(alice, "#thread")
	check(alice, "thread, receipt and typing")
	alice.usePhone()
	check(alice, "thread on a phone")

	ann := register(t, "ann")
	ann.run(`await chat.accounts.updateAccount({ displayName: "Ann" })`)
	ann.loadPage(eval[string](t, ann, `chat.rooms.openDirectRoom({ name: "bob" }).then((r) => r.room.id)`))
	for _, item := range []string{"Sessions", "Profile and privacy"} {
		ann.choose("#account", item)
		ann.sees("#panel li", "")
		check(ann, item)
	}

	p := newProfile(t)
	visitor := person{p.openTab(t, "/me/"), t, "visitor"}
	visitor.sees("#login", "Log in")
	check(visitor, "log in")
	demo := person{p.openTab(t, "/"), t, "demo"}
	demo.sees("#nodes li", "")
	check(demo, "demo")
}

// checkAccessible runs the script of installAxe in both color schemes. state
// names the state of the page in errors.
func (a person) checkAccessible(axe, state string) {
	t := a.t
	t.Helper()
	if !eval[bool](t, a, `"axe" in window`) {
		eval[any](t, a, axe+"; 0")
	}
	for _, scheme := range []string{"light", "dark"} {
		media := emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}}}
		if _, err := chromedp.Call(a, emulation.SetEmulatedMedia, media); err != nil {
			t.Fatal(err)
		}
		// Frames are focusable, but axe-core does not know that a region with
		// frames is.
		for _, violation := range eval[[]string](t, a, `axe.run({ iframes: false, rules: { "scrollable-region-focusable": { enabled: `+strconv.FormatBool(state != "demo")+` } } })
			  .then((r) => r.violations.flatMap((v) => v.nodes.map((n) => v.id + ": " + n.target + ": " + (n.any[0]?.message ?? v.help))))`) {
			t.Errorf("%s, %s: %s", state, scheme, violation)
		}
	}
}

// installAxe returns the script of axe-core.
func installAxe(t *testing.T) string {
	t.Helper()
	npm, err := exec.LookPath("npm")
	if err != nil && os.Getenv("CHAT_BROWSER") != "required" {
		t.Skip("no npm, which installs axe-core")
	}
	dir := t.TempDir()
	if out, err := exec.Command(npm, "install", "--prefix", dir, "--ignore-scripts", "--no-audit", "--no-fund", "axe-core@"+axeVersion).CombinedOutput(); err != nil {
		t.Fatalf("install axe-core: %v\n%s", err, out)
	}
	script, err := os.ReadFile(filepath.Join(dir, "node_modules", "axe-core", "axe.min.js"))
	if err != nil {
		t.Fatal(err)
	}
	return string(script)
}
