package browsertest

import (
	"fmt"
	"testing"

	cdpbrowser "github.com/chromedp/cdproto/browser"
	"github.com/chromedp/chromedp"
)

// willChoose makes the next dialog for files return the result of a JavaScript
// expression.
func (a person) willChoose(file string) {
	a.t.Helper()
	a.run(`const files = new DataTransfer();
	  files.items.add(%s);
	  HTMLInputElement.prototype.click = function () {
	    this.files = files.files;
	    this.dispatchEvent(new Event("change"));
	  }`, file)
}

// allowDownloads returns the directory in which the browser then saves files.
func (a person) allowDownloads() string {
	a.t.Helper()
	dir := a.t.TempDir()
	downloads := cdpbrowser.SetDownloadBehaviorParams{Behavior: "allow", DownloadPath: dir, BrowserContextID: chromedp.FromContext(a).BrowserContextID}
	if _, err := chromedp.Call(a, cdpbrowser.SetDownloadBehavior, downloads); err != nil {
		a.t.Fatal(err)
	}
	return dir
}

// TestPage_Files: a photo and an avatar load for another user, the script in a
// file does not run, and the URL of a deleted photo fails.
func TestPage_Files(t *testing.T) {
	pages.enter(t)
	ann, ben, room := registerPair(t)
	const photo = `new File([await new OffscreenCanvas(40, 30).getContext("2d").canvas.convertToBlob()], "cat.png")`
	ann.loadPage(room)
	ann.willChoose(photo)
	ann.choose("#account", "Change picture")
	waitFor(t, ann, `document.querySelector("#account .avatar img")?.naturalWidth === 40`)
	ann.willChoose(photo)
	ann.click(".composer .attach", "")
	ann.willChoose(`new File(Array(101).fill(new Blob([new Uint8Array(1 << 20)])), "huge.bin")`)
	ann.click(".composer .attach", "")
	ann.sees(".composer .hint", "huge.bin was not sent. The file is too large")

	ben.run(`globalThis.urls = [];
	  const script = "<script>localStorage.hacked = 1</script>";
	  for (const type of ["text/html", "image/svg+xml", "image/png"]) {
	    const content = '<svg xmlns="http://www.w3.org/2000/svg">' + script + "</svg>";
	    const file = await chat.files.upload(new File([content], "evil", { type }));
	    await chat.messages.send({ target: toRoom(roomId), attachments: [file] });
	    urls.push(await chat.files.url(file.uri));
	  }`)
	for _, url := range eval[[]string](t, ben, `urls`) {
		// The browser aborts the navigation, because it saves the file.
		if err := chromedp.Do(ben, chromedp.Navigate(url)); err == nil {
			t.Errorf("the browser has opened %s; its script has run: %t", url, eval[bool](t, ben, `!!localStorage.hacked`))
		}
	}

	ben.loadPage(room)
	ben.sees("button.file", "evil")
	const image = `document.querySelector(".file img[alt='cat.png']")`
	waitFor(t, ben, image+`?.naturalWidth === 40 && `+image+`.height === 30`)
	waitFor(t, ben, `document.querySelector(".messages .avatar img")?.naturalWidth === 40`)
	url := eval[string](t, ben, image+`.src`)

	// An image whose URL has stopped working gets a new one.
	ben.run(`%s.src += "expired"`, image)
	waitFor(t, ben, image+`?.complete && `+image+`.naturalWidth === 40 && !`+image+`.src.endsWith("expired")`)

	ann.run(`const { Client, toRoom } = await import("/chat/client.js");
	  const { endpoints } = await (await fetch("session.json")).json();
	  const chat = new Client({ endpoints, ...JSON.parse(sessionStorage.getItem("chat session")) });
	  const { messages } = await chat.messages.listMessages({ target: toRoom(%q) });
	  const { roomId, seq } = messages.find((m) => m.attachments[0].name === "cat.png");
	  await chat.messages.deleteMessages({ roomId, seqs: [seq] })`, room)
	if status := eval[int](t, ben, fmt.Sprintf(`fetch(%q).then((r) => r.status)`, url)); status != 404 {
		t.Errorf("the URL of a deleted photo has the status %d", status)
	}
}
