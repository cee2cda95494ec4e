package browsertest

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/chromedp/cdproto/dom"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"example.com/chat/rpc/client"
)

// uplinkBytes is what passes an [uplink] between two disconnects: 25 seconds at
// 1 Mbit/s. The link is faster than that, so that the test is short.
const uplinkBytes = 3 << 20

// uplink is a slow link for the uploads to a site.
type uplink struct {
	config string                 // for [pageOptions]
	fault  atomic.Pointer[string] // see setFault
}

func newUplink(s testSite) *uplink {
	prefix := "/link-" + randomName()
	l := &uplink{config: fmt.Sprintf(`{ endpoints: [%q] }`, prefix+"/chat")}
	l.setFault("")

	s.mux.Handle(prefix+"/", http.StripPrefix(prefix, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/chat/files" {
			r.Body = l.pass(w, r.Body)
		}
		s.mux.ServeHTTP(w, r)
	})))
	return l
}

// setFault ends each upload in one of these ways, or with "" only a large one:
//
//   - "disconnect" closes the connection.
//   - "truncate" ends the body early, and lets the response of the node pass.
//   - "limit" is a middleware that limits the size of bodies.
func (l *uplink) setFault(fault string) { l.fault.Store(&fault) }

// pass receives the body of an upload, and returns what reaches the node.
func (l *uplink) pass(w http.ResponseWriter, body io.Reader) io.ReadCloser {
	fault := *l.fault.Load()
	var content bytes.Buffer
	for {
		_, err := io.CopyN(&content, body, 64<<10)
		if fault == "disconnect" || content.Len() > uplinkBytes {
			panic(http.ErrAbortHandler)
		}
		if err != nil {
			break
		}
		time.Sleep(20 * time.Millisecond) // the speed of the link
	}

	switch fault {
	case "truncate":
		content.Truncate(content.Len() / 2)
		return io.NopCloser(io.MultiReader(&content, iotest.ErrReader(io.ErrUnexpectedEOF)))
	case "limit":
		return http.MaxBytesReader(w, io.NopCloser(&content), 1)
	}
	return io.NopCloser(&content)
}

// cameraPhoto is an expression for a JPEG of 12 megapixels and over 4 MB, with
// a comment that must not leave the device.
const cameraPhoto = `await (async () => {
  const c = new OffscreenCanvas(4000, 3000).getContext("2d");
  for (let i = 0; i < 12; i++) Object.assign(c, { fillStyle: "hsl(" + i * 30 + " 60% 60%)" }).fillRect(i * 334, i * 99, 334, 3000);
  const jpeg = await c.canvas.convertToBlob({ type: "image/jpeg" });
  const segment = (marker, text) => [new Uint8Array([0xff, marker, 0xff, 0xff]), text.padEnd(0xfffd)];
  const profile = Array(64).fill(segment(0xe2, "ICC_PROFILE")).flat(); // which the client keeps
  return new File([jpeg.slice(0, 2), ...segment(0xfe, "SECRET"), ...profile, jpeg.slice(2)], "IMG_1.jpg", { type: "image/jpeg" });
})()`

// storedFiles is an expression for the number of files in IndexedDB.
const storedFiles = `indexedDB.databases().then((all) => Promise.all(all.map(({ name }) => new Promise((resolve) => {
  const request = indexedDB.open(name);
  request.onupgradeneeded = () => request.transaction.abort(); // It was deleted meanwhile.
  request.onerror = () => resolve(0);
  request.onsuccess = () => {
    request.result.transaction("files").objectStore("files").count().onsuccess = (e) => resolve(e.target.result);
    request.result.close();
  };
})))).then((counts) => counts.reduce((a, b) => a + b, 0))`

func (a person) storesFiles(count int) {
	a.t.Helper()
	a.waitFor(`%s.then((n) => n === %d)`, storedFiles, count)
}

// sendByTouch attaches a file, and sends it with a caption.
func (a person) sendByTouch(file, caption string) {
	a.t.Helper()
	a.paste("[" + file + "]")
	a.write(composerField, caption)
	a.tap("chat-composer .send", "")
	a.waitFor(`$("chat-composer textarea").value === ""`)
}

// TestOutbox_Phone: on a bad link, a photo and a later text survive the end of
// their tab, and arrive once and in order. The user sees each state.
func TestOutbox_Phone(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	to := client.ToRoom(room.ID)
	ben.send(room, "what does it look like?")
	link := newUplink(ann.site)
	o := pageOptions{phone: true, config: link.config, profile: newProfile(t)}
	bubbles := fmt.Sprintf(`<chat-room room=%q layout="bubbles"></chat-room>`, room.ID)

	link.setFault("disconnect")
	tab := ann.open(bubbles, o)
	tab.sendByTouch(cameraPhoto, "like this, and the box was open when it arrived")
	tab.sees(".row.pending .photo canvas", "")
	tab.sees(".row.pending", "Upload interrupted")
	tab.sendByTouch(`new File(["x"], "mistake.pdf")`, "wrong file")
	tab.storesFiles(2)
	tab.screenshot("outbox-uploading")
	tab.tap(".row.pending:has(.file) button", "Cancel")
	tab.misses(".row", "wrong file")
	tab.waitFor(`$("chat-composer textarea").value === "wrong file"`)
	tab.sees("chat-composer .uploads", "mistake.pdf")
	tab.tap("chat-composer .uploads button", "")
	tab.storesFiles(1)
	tab.sendByTouch("", "can I return it?")
	tab.sees(".row.late", "can I return it?")
	assert.NoError(t, chromedp.Cancel(tab)) // closes the tab

	link.setFault("truncate")
	list := ann.open(`<chat-room-list></chat-room-list>`, o)
	list.sees(".preview", "Sending…You: can I return it?")
	list.screenshot("outbox-list")
	o.dark = true
	tab = ann.open(bubbles, o)
	tab.sees(".row.pending .photo canvas", "")
	tab.sees(".row.pending", "Upload interrupted")
	tab.screenshot("outbox-uploading-dark")

	link.setFault("")
	photo := ben.receives(to, "like this, and the box was open when it arrived").Attachments[0]
	assert.Equal(t, "IMG_1.jpg 2048 1536", fmt.Sprint(photo.Name, " ", photo.Width, " ", photo.Height))
	assert.False(t, bytes.Contains(ben.readFile(photo.URI), []byte("SECRET")))
	tab.sees(".receipt", "Sent")
	tab.misses(".row.pending", "")
	tab.storesFiles(0)
	assert.Equal(t, "what like can", firstWords(ben.history(to)))

	// The photo and its caption are one bubble.
	tab.waitFor(`$(".photo img")?.naturalWidth`)
	tab.expect(`[".body:has(.photo)", ".body:has(.photo) chat-content"].map((s) =>
	  getComputedStyle($(s)).backgroundColor === "rgba(0, 0, 0, 0)")`, "false,true")
	tab.screenshot("outbox-sent-dark")

	// The original is a choice, which the draft keeps.
	tab = ann.open(bubbles, pageOptions{phone: true, profile: o.profile})
	tab.paste("[" + cameraPhoto + "]")
	tab.tap(".size-choice input", "")
	tab.sees(".size-choice input:checked", "")
	tab.write(composerField, "in full")
	list.sees(".preview", "Draft: in full")
	tab.storesFiles(1)
	tab.reload()
	tab.sees(".upload canvas", "")
	tab.screenshot("outbox-draft")
	list.screenshot("outbox-list-draft")
	tab.sendByTouch("", "original")
	photo = ben.receives(to, "original").Attachments[0]
	assert.Equal(t, 4000, photo.Width)
	assert.False(t, bytes.Contains(ben.readFile(photo.URI), []byte("SECRET")))

	link.setFault("limit")
	tab = ann.open(bubbles, pageOptions{phone: true, config: link.config, profile: o.profile})
	tab.sendByTouch(`new File(["too much"], "bill.pdf")`, "the bill")
	tab.sees(".row.failed", "Not sent. The file could not be uploaded.")
	tab.screenshot("outbox-rejected")
}

func firstWords(texts []string) string {
	var words []string
	for _, text := range texts {
		words = append(words, strings.Fields(text)[0])
	}
	return strings.Join(words, " ")
}

// TestOutbox_Storage: a file is sent without any storage, and by another tab if
// its own closes. It does not outlast a logout, but waits for its user while
// another one has the browser.
func TestOutbox_Storage(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	to := client.ToRoom(room.ID)
	link := newUplink(ann.site)
	const file = `[new File(["private"], "a.txt")]`
	sendStuck := func(tab person, caption string) {
		t.Helper()
		link.setFault("disconnect")
		tab.paste(file)
		tab.say(caption)
		tab.sees(".row.pending", "Upload interrupted")
	}

	tab := ann.openRoom(room, pageOptions{config: link.config, script: uploadScript + `
	  Storage.prototype.setItem = IDBFactory.prototype.open = () => { throw new DOMException("no", "SecurityError") }`})
	sendStuck(tab, "without storage")
	tab.expect(`warns()`, "true")
	link.setFault("")
	assert.Equal(t, 1, len(ben.receives(to, "without storage").Attachments))

	o := pageOptions{config: link.config, script: uploadScript, profile: newProfile(t)}
	tab = ann.openRoom(room, o)
	other := ann.openRoom(room, o)
	sendStuck(tab, "handed over")
	tab.waitFor(`!warns()`)
	tab.navigate("about:blank")
	link.setFault("")
	ben.receives(to, "handed over")
	other.storesFiles(0)

	tab = ann.openRoom(room, o)
	sendStuck(tab, "before the logout")
	tab.storesFiles(1)
	other.run(`await ui.logout()`)
	tab.misses(".row", "")
	tab.storesFiles(0)

	tab = ann.openRoom(room, o)
	sendStuck(tab, "before the next user")
	tab.paste(file)
	tab.storesFiles(2)
	tab.waitFor(`!warns()`)
	tab.navigate("about:blank")
	link.setFault("")
	tab = ben.openRoom(room, o)
	tab.leaks("a.txt", "false")

	tab = ann.openRoom(room, o)
	assert.Equal(t, "a.txt", ben.receives(to, "before the next user").Attachments[0].Name)
	tab.sees(".upload", "a.txt")
	tab.storesFiles(1)
	assert.Equal(t, []string{"without storage", "handed over", "before the next user"}, ben.history(to))
}

// TestOutbox_DeletedFile: the user deletes a file after attaching it, and the
// copy in IndexedDB is sent.
func TestOutbox_DeletedFile(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	path := filepath.Join(t.TempDir(), "a.txt")
	assert.NoError(t, os.WriteFile(path, []byte("content"), 0o600))

	// The other profiles are private, so their IndexedDB is not on the disk.
	tab := ann.openRoom(room, pageOptions{profile: defaultProfile(t)})
	field := call(tab, runtime.Evaluate, runtime.EvaluateParams{
		Expression: `globalThis.chooser = Object.assign(document.createElement("input"), { type: "file" })`,
	})
	call(tab, dom.SetFileInputFiles, dom.SetFileInputFilesParams{Files: []string{path}, ObjectID: field.Result.ObjectID})
	tab.waitFor(`chooser.files.length`)
	tab.paste(`chooser.files`)
	tab.storesFiles(1)

	assert.NoError(t, os.Remove(path))
	tab.say("a copy")
	sent := ben.receives(client.ToRoom(room.ID), "a copy").Attachments[0]
	assert.Equal(t, "content", string(ben.readFile(sent.URI)))
}
