package browsertest

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"github.com/alecthomas/assert/v2"
)

// buildShop builds the tests of examples/embed, of which one serves the shop on
// three nodes.
var buildShop = sync.OnceValues(func() ([]byte, error) {
	cmd := exec.Command("go", "test", "-c", "-vet=off", "-ldflags=-s -w", "-o", filepath.Join(tempDir, "shop"), "./examples/embed")
	cmd.Dir = "../../.."
	return cmd.CombinedOutput()
})

// shop is the shop on three nodes. Its leader is killed in the middle of the
// first large upload.
type shop struct {
	t      *testing.T
	url    string
	output io.Reader
}

// startShop starts a shop that also serves a directory under /app/.
func startShop(t *testing.T, dir string) shop {
	t.Helper()
	needBrowser(t)
	if out, err := buildShop(); err != nil {
		t.Fatalf("build the shop: %v\n%s", err, out)
	}
	cmd := exec.CommandContext(t.Context(), filepath.Join(tempDir, "shop"), "-test.run=TestCluster_ForBrowser")
	cmd.Env, cmd.Stderr = append(os.Environ(), "SHOP_FOR_BROWSER="+dir), t.Output()
	_, inErr := cmd.StdinPipe() // ends the shop if this process dies
	out, outErr := cmd.StdoutPipe()
	assert.NoError(t, errors.Join(inErr, outErr, cmd.Start()))
	t.Cleanup(func() { _ = cmd.Wait() }) // the context has killed it
	s := shop{t: t, output: out}
	_, err := fmt.Fscanln(out, &s.url)
	assert.NoError(t, err)
	return s
}

// logIn opens the shop in a new profile.
func (s shop) logIn(name string) person {
	s.t.Helper()
	a := openURL(s.t, name, s.url, pageOptions{})
	a.click("button", "Log in as "+name)
	a.sees("button", "Log out "+name)
	return a
}

// sendWhileLeaderDies sends a large photo with a caption, and waits until each
// of both pages shows the photo once.
func (s shop) sendWhileLeaderDies(sender, reader person) {
	s.t.Helper()
	// Noise cannot be compressed, so the photo has about 2 MB.
	sender.run(`const noise = new ImageData(800, 600), canvas = new OffscreenCanvas(800, 600);
	  noise.data.forEach((_, i) => (noise.data[i] = Math.random() * 256));
	  canvas.getContext("2d").putImageData(noise, 0, 0);
	  globalThis.photo = new File([await canvas.convertToBlob()], "parcel.png", { type: "image/png" })`)
	sender.willChoose("photo")
	sender.click("button", "Attach files")
	sender.fill("[part=input]", "The parcel is damaged")
	for _, a := range []person{sender, reader} {
		a.sees("[part~=message]", "The parcel is damaged")
		a.waitFor(`$("[part=photo] img")?.naturalWidth`)
		a.expect(`$$("[part=photo]").length`, "1")
	}
	var line string
	if _, err := fmt.Fscanln(s.output, &line); err != nil || line != "killed" {
		s.t.Fatalf("the shop has printed %q, %v; want killed", line, err)
	}
}

// TestShop: under the strict policy of the shop, a buyer and a seller talk
// beside their order while the leader dies. The card, the badge and the colors
// are those of the shop. Then the assistant answers, and hands over.
func TestShop(t *testing.T) {
	waits.enter(t)
	s := startShop(t, t.TempDir())
	alice, sam := s.logIn("Alice"), s.logIn("Sam's Books")
	alice.click("button", "Order a book")
	alice.sees("chat-room > * > .card", "Order 1 is placed")
	alice.expect(`getComputedStyle($("chat-room >>> [part=frame]")).color === getComputedStyle(document.body).color`, "true")
	alice.fill("[part=input]", "Can you wrap it as a **gift**?")
	sam.sees("chat-unread >>> [part=badge]", "2")
	sam.screenshot("shop-catalog")
	sam.click("header a", "Messages")
	sam.sees("[part~=message] strong", "gift")
	sam.screenshot("shop-messages")
	sam.click(".card a", "Order 1")
	sam.sees("h1", "Order 1")
	sam.fill("[part=input]", "Of course. It leaves today.")
	sam.misses("[part=badge]", "")
	alice.sees("[part~=message]", "It leaves today")
	alice.screenshot("shop-order")

	s.sendWhileLeaderDies(alice, sam)

	alice.click("header a", "Help")
	alice.click("[part=choice]", "Can I return")
	alice.sees("[part~=message] li", "You get your money back when the parcel arrives.")
	alice.sees("[part=choice]", "Talk to a person")
	alice.screenshot("shop-assistant")
	alice.click("[part=choice]", "Talk to a person")
	sam.sees("chat-unread >>> [part=badge]", "5")
	sam.click("header a", "Messages")
	sam.sees("[part~=message]", "will answer you here")
	sam.screenshot("shop-handover")

	alice.write("[part=input]", "a private draft")
	alice.waitFor(`JSON.stringify(localStorage).includes("a private draft")`)
	alice.click("button", "Log out")
	alice.sees("button", "Log in as Alice")
	alice.expect(`JSON.stringify(localStorage).includes("a private draft")`, "false")
}
