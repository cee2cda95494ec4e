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

	"example.com/chat/internal/dev/testproc"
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
	cmd.Env = append(os.Environ(), "SHOP_FOR_BROWSER="+dir)
	_, inErr := cmd.StdinPipe() // ends the shop if this process dies
	out, outErr := cmd.StdoutPipe()
	assert.NoError(t, errors.Join(inErr, outErr))
	testproc.Start(t, cmd)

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
// beside their order while the leader dies. The cards, the badge, the colors
// and the offer are those of the shop. Then the assistant answers in the popup,
// and hands over. "make picture" takes the pictures of the tutorial from here.
func TestShop(t *testing.T) {
	waits.enter(t)
	s := startShop(t, t.TempDir())
	alice := s.logIn("Alice")
	sam := s.logIn("Sam's Books")
	bob := s.logIn("Bob")

	bob.click("button", "Order a pen")
	bob.fill("[part=input]", "Does it come with ink?")
	bob.hasOnce("Does it come with ink?")

	alice.click("button", "Order a book")
	alice.sees("chat-room > * > .card", "Order 2 is placed")
	alice.expect(`getComputedStyle($("chat-room >>> [part=frame]")).color === getComputedStyle(document.body).color`, "true")
	alice.sees("chat-room >>> [part=header]", "Sam's Books")
	alice.waitFor(`$("chat-room >>> [part=header] .avatar img")?.naturalWidth === 64`)
	alice.fill("[part=input]", "Can you wrap it as a **gift**?")
	sam.sees("chat-unread >>> [part=badge]", "4")

	// The seller's inbox begins with the newest message, and names the buyers.
	sam.click("[part=launcher]", "Open chat")
	sam.waitFor(`/Alice.*Order 2.*gift.*Bob.*Order 1.*ink/s.test($("chat-popup >>> [part=list]")?.textContent)`)
	sam.checkPart("inbox in the popup", "chat-popup")
	sam.screenshot("shop-seller-popup")
	sam.click("[part~=room-entry]", "Alice")
	sam.fill("[part=input]", "Of course. It leaves today.")
	alice.sees("[part~=message]", "It leaves today")
	sam.click("header a", "Messages")
	sam.sees("[part~=message] strong", "gift")

	alice.click("[slot=composer]", "Make an offer")
	alice.fill("#offer input", "18.00")
	sam.sees(".card", "Offer: €18.00")
	alice.click("[slot=composer]", "Make an offer")
	alice.fill("#offer input", "19,50")
	sam.sees(".card.replaced", "Offer: €18.00")
	sam.misses(".card.replaced button", "")

	alice.sees(".card", "Waiting for the seller")
	alice.misses(".card button", "")

	sam.sees(".card.open button", "Accept the offer")
	sam.screenshot("shop-seller")
	sam.click(".card button", "Accept the offer")
	alice.sees(".card.accepted", "Offer: €19.50")
	alice.sees("#total", "€19.50")
	sam.misses(".card button", "")
	alice.checkPart("bubbles", "chat-room")
	alice.screenshot("shop-buyer")

	sam.usePhone()
	sam.click("[aria-label=Back]", "")
	sam.screenshot("shop-seller-phone")
	sam.setSize(1100, 700)
	sam.navigate(eval[string](t, alice, `location.href`))

	s.sendWhileLeaderDies(alice, sam)

	alice.click("a.brand", "")
	alice.click("[part=launcher]", "Open chat")
	alice.click("[part=choice]", "Can I return")
	alice.sees("[part~=message] li", "You get your money back when the parcel arrives.")
	alice.sees("[part=choice]", "Talk to a person")
	alice.misses("[part=quote]", "")
	alice.checkPart("assistant in the popup", "chat-popup")
	alice.screenshot("shop-buyer-popup")

	alice.usePhone()
	alice.expect(`(({ x, y, width, height }) => [x, y, width, height])($("[part=window]").getBoundingClientRect())`, "0,0,390,844")
	alice.checkPart("popup on a phone", "chat-popup")
	alice.screenshot("shop-buyer-phone")

	alice.click("[part=choice]", "Talk to a person")
	alice.sees("[part=header]", "Sam's Books")
	sam.click("header a", "Messages")
	sam.click("[part~=room-entry]", "will answer you here")
	sam.sees("[part~=message]", "will answer you here")

	const hasTexts = `Object.keys(localStorage).some((key) => key.startsWith("chat "))`
	alice.write("[part=input]", "a private draft")
	alice.waitFor(hasTexts)
	alice.click(".minimize", "")
	alice.click("button", "Log out")
	alice.sees("button", "Log in as Alice")
	alice.expect(hasTexts, "false")
}

// TestShop_Inbox: the seller filters a labeled inbox, translates a question,
// answers with a saved reply, and closes the order, which the buyer reopens.
// Then the seller blocks another buyer, and closes that order.
func TestShop_Inbox(t *testing.T) {
	waits.enter(t)
	s := startShop(t, t.TempDir())
	alice := s.logIn("Alice")
	sam := s.logIn("Sam's Books")
	bob := s.logIn("Bob")

	bob.click("button", "Order a pen")
	bob.click("[slot=composer]", "Make an offer")
	bob.fill("#offer input", "8")
	bob.misses("#offer", "")
	alice.click("button", "Order a book")
	alice.fill("[part=input]", "Wann kommt mein Paket?")

	sam.click("header a", "Messages")
	sam.showsAdditions("room-label", "Open,Offer is waiting")
	sam.waitFor(`$$(".filters chat-unread").map((e) => e.count).join() === "4,2"`)
	sam.click(".filters button", "With an offer")
	sam.showsAdditions("room-label", "Offer is waiting")
	sam.click(".filters button", "All")

	sam.click("[part~=room-entry]", "Alice")
	sam.openMenu("Wann kommt", "Translate")
	sam.sees(".translation", "When will my parcel arrive?")
	sam.sees(".translation", "phrase book")
	sam.write("[part=input]", "Hello!")
	sam.click("[slot=composer]", "Reply: shipping")
	sam.typeText(" It takes two days.")
	sam.checkPart("inbox", "main")
	sam.screenshot("shop-inbox")
	sam.press("Enter")
	alice.sees("[part~=message]", "Hello! Thank you for your order! It leaves our shop today. It takes two days.")

	sam.click("[slot=composer]", "Close order")
	sam.showsAdditions("room-label", "Offer is waiting")
	for _, a := range []person{sam, alice} {
		a.sees(".order-notice", "This order is closed.")
		a.misses("[part=input]", "")
	}
	alice.reload()
	alice.sees(".order-notice", "This order is closed.")
	alice.checkPart("closed order", "chat-room")
	alice.screenshot("shop-closed")
	alice.click(".order-notice button", "Reopen")
	alice.sees("[part=input]", "")
	sam.showsAdditions("room-label", "Open,Offer is waiting")

	// A block hides the buyer's offer, but not the way to close the order.
	bob.fill("[part=input]", "Take it or leave it")
	bob.hasOnce("Take it or leave it")
	bob.write("[part=input]", "Or 8.50?")
	bob.click("a.brand", "")
	bob.sees("h1", "For reading and writing")
	sam.click("[part~=room-entry]", "Bob")
	sam.openMenu("Take it or leave it", "Block")
	sam.click("dialog button", "Block")
	sam.sees(".label", "Buyer is blocked")
	sam.misses(".label", "Offer is waiting")
	sam.click(".filters button", "With an offer")
	sam.misses(".label", "")
	sam.click(".filters button", "All")
	sam.click(".order-notice button", "Close order")
	sam.showsAdditions("room-label", "Open")

	// The closed order stays in the buyer's list and badge until he has read it.
	bob.sees("header >>> [part=badge]", "1")
	bob.click("header a", "Messages")
	bob.click("[part~=room-entry]", "Closed the order")
	bob.sees(".card.ended", "Offer: €8.00")
	bob.sees(".order-notice", "This order is closed.")
	bob.hasTyped("Or 8.50?")
	bob.misses("chat-composer .error", "")
	bob.waitFor(`$("header chat-unread").count === 0`)
	bob.click(".card a", "Order 1")
	bob.click(".order-notice button", "Reopen")
	bob.click("[slot=composer]", "Make an offer")

	// After a logout in another tab, an offer fails visibly and keeps its price.
	bob.run(`await fetch("/logout", { method: "POST" })`)
	bob.fill("#offer input", "9")
	bob.sees("#offer [role=alert]", "Log in again")

	// Back does not show the order to the next user.
	alice.click("button", "Log out")
	alice.click("button", "Log in as Bob")
	alice.sees("button", "Log out Bob")
	alice.run(`history.go(-2)`)
	alice.sees("body", "You have no such order")
}
