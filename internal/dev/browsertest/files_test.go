package browsertest

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"image"
	"image/png"
	"io"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"
	cdpbrowser "github.com/chromedp/cdproto/browser"
	"github.com/chromedp/chromedp"

	"example.com/chat/rpc/client"
)

// willChoose makes the next dialog for files return the result of a JavaScript
// expression, which is a File or an array of them.
func (a person) willChoose(file string) {
	a.t.Helper()
	a.run(`const files = new DataTransfer();
	  for (const file of [%s].flat()) files.items.add(file);
	  HTMLInputElement.prototype.click = function () {
	    this.files = files.files;
	    this.dispatchEvent(new Event("change"));
	  }`, file)
}

// allowDownloads returns the directory in which the browser then saves files.
func (a person) allowDownloads() string {
	a.t.Helper()
	dir := a.t.TempDir()
	downloads := cdpbrowser.SetDownloadBehaviorParams{
		Behavior:         "allow",
		DownloadPath:     dir,
		BrowserContextID: chromedp.FromContext(a).BrowserContextID,
	}
	if _, err := chromedp.Call(a, cdpbrowser.SetDownloadBehavior, downloads); err != nil {
		a.t.Fatal(err)
	}
	return dir
}

// upload stores a file of the user.
func (u testUser) upload(name, mediaType string, content []byte) client.Attachment {
	t := u.site.t
	t.Helper()
	o := client.UploadOptions{Name: name, MediaType: mediaType, Size: int64(len(content))}
	a, err := u.Upload(t.Context(), bytes.NewReader(content), o)
	assert.NoError(t, err)
	return a
}

// attach sends a message without a text, and returns its number.
func (u testUser) attach(r testRoom, attachments ...client.Attachment) uint64 {
	u.site.t.Helper()
	return u.sendDraft(client.ToRoom(r.ID), client.Draft{Attachments: attachments})
}

// readFile returns the content of a stored file.
func (u testUser) readFile(uri string) []byte {
	t := u.site.t
	t.Helper()
	d, err := u.Download(t.Context(), uri)
	assert.NoError(t, err)
	defer d.Close()
	content, err := io.ReadAll(d)
	assert.NoError(t, err)
	return content
}

// noisePNG returns an image that no compression can make smaller.
func noisePNG(t *testing.T, width, height int) []byte {
	m := image.NewGray(image.Rect(0, 0, width, height))
	_, _ = rand.Read(m.Pix) // never fails
	var b bytes.Buffer
	assert.NoError(t, png.Encode(&b, m))
	return b.Bytes()
}

// silentWAV returns a second of audio.
func silentWAV() []byte {
	const rate = 8000
	size := func(n uint32) string { return string(binary.LittleEndian.AppendUint32(nil, n)) }
	return []byte("RIFF" + size(36+rate) + "WAVEfmt " + size(16) + "\x01\x00\x01\x00" + size(rate) + size(rate) +
		"\x01\x00\x08\x00data" + size(rate) + strings.Repeat("\x80", rate))
}

// TestFiles_Upload: photos and videos leave the browser without their metadata,
// but with the same pixels and orientation, and get thumbnails.
func TestFiles_Upload(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	tab := ann.open(room.tag())

	names := []string{"photo.jpg", "photo.avif", "animation.png", "animation.webp", "animation.gif", "video.mp4"}
	tab.run(`globalThis.originals = []`)
	addFile := func(name string, content []byte) {
		path := ann.site.serve("application/octet-stream", "", string(content))
		tab.run(`originals.push(new File([await (await fetch(%q)).blob()], %q))`, path, name)
	}
	for _, name := range names {
		content, err := os.ReadFile(filepath.Join("testdata", "media", name))
		assert.NoError(t, err)
		if !bytes.Contains(content, []byte("SECRET")) {
			t.Fatalf("%s has no metadata", name)
		}
		addFile(name, content)
	}
	addFile("large.png", noisePNG(t, 1200, 600))

	// A large animation has no thumbnail, which would stand still. A decoder
	// ignores this chunk with a color profile.
	animation, err := os.ReadFile("testdata/media/animation.webp")
	assert.NoError(t, err)
	animation = append(animation, "ICCP"...)
	animation = binary.LittleEndian.AppendUint32(animation, 120_000)
	animation = append(animation, make([]byte, 120_000)...)
	binary.LittleEndian.PutUint32(animation[4:], uint32(len(animation)-8))
	addFile("large.webp", animation)

	tab.willChoose("originals")
	tab.click("chat-composer button", "Attach files")
	tab.fill("textarea", "holidays")
	tab.waitFor(`(globalThis.message = ui.session.mirror.get(%q).messages[0])`, room.ID)
	tab.run(`globalThis.sent = message.attachments`)

	messages, err := ben.Messages(t.Context(), room.ID, eval[uint64](t, tab, `Number(message.seq)`))
	assert.NoError(t, err)
	var got []string
	for _, a := range messages[0].Attachments {
		if bytes.Contains(ben.readFile(a.URI), []byte("SECRET")) {
			t.Errorf("%s still has its metadata", a.Name)
		}
		got = append(got, fmt.Sprint(a.MediaType, " ", a.Width*a.Height, " ", a.ThumbnailURI != ""))
	}
	const want = "image/jpeg 512 false, image/avif 512 true, image/png 512 false, image/webp 512 false, " +
		"image/gif 512 true, video/mp4 512 true, image/png 720000 true, image/webp 512 false"
	if got := strings.Join(got, ", "); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}

	// The client does the same for a page with its own interface.
	for keep, want := range map[bool]string{false: "photo.jpg,false", true: "photo.jpg,true"} {
		tab.expect(fmt.Sprintf(`chat.files.upload(originals[0], { keepMetadata: %t }).then(async ({ name, uri }) =>
		  [name, (await (await chat.files.download(uri)).text()).includes("SECRET")])`, keep), want)
	}

	tab.expect(`[sent[0].width, sent[0].height]`, "16,32") // turned by its orientation

	tab.run(`globalThis.decode = async (blob, type) => {
	    const decoder = new ImageDecoder({ data: await blob.arrayBuffer(), type });
	    await decoder.tracks.ready;
	    const frames = [];
	    for (let frameIndex = 0; frameIndex < decoder.tracks[0].frameCount; frameIndex++) {
	      const { image } = await decoder.decode({ frameIndex });
	      const canvas = new OffscreenCanvas(32, 32).getContext("2d");
	      canvas.drawImage(image, 0, 0);
	      image.close();
	      frames.push(canvas.getImageData(0, 0, 32, 32).data.join());
	    }
	    return frames;
	  }`)
	tab.expect(`Promise.all(sent.slice(0, 5).map(async ({ uri, mediaType }, i) => {
	    const [before, after] = [await decode(originals[i], mediaType), await decode(await chat.files.download(uri), mediaType)];
	    return String(before) === String(after) ? after.length : "changed";
	  }))`, "1,1,2,2,2")

	// The message shows the thumbnail of the large image, and the GIF itself.
	tab.waitFor(`$$(".photo img")[5]?.naturalWidth === 980 && $$(".photo img").every((e) => e.naturalWidth)`)
	tab.expect(`$$(".photo img")[4].src.includes(sent[4].uri.slice("chat-file:".length))`, "true")
	tab.click("[part=video] button", "Play video.mp4")
	tab.waitFor(`$("video")?.currentTime > 0 && $focused() === $("video")`)

	tab.willChoose(`new File(Array(101).fill(new Blob([new Uint8Array(1 << 20)])), "huge.bin")`)
	tab.click("chat-composer button", "Attach files")
	tab.sees("[part=upload]", "too large")
}

// TestFiles_Avatar: a picture becomes a small square.
func TestFiles_Avatar(t *testing.T) {
	pages.enter(t)
	tab := sharedSite(t).newUser("ann").open(`<chat-app></chat-app>`)
	tab.waitFor(`ui.session.limits && ui.session.mirror?.profile(%q)`, tab.name) // They decide what the menu offers.
	tab.openProfile()

	choose := func(file string) {
		t.Helper()
		tab.willChoose(file)
		tab.click("dialog button", "Upload photo")
	}

	choose(`new File(["text"], "cat.png", { type: "image/png" })`)
	tab.sees("dialog", "format is not supported")
	choose(`new File([await new OffscreenCanvas(900, 300).getContext("2d").canvas.convertToBlob()], "cat.png")`)
	tab.waitFor(`$(".avatar img")?.naturalWidth === 256 && $(".avatar img").naturalHeight === 256`)
	tab.expect(`ui.session.mirror.account.avatarUri`, "")
	tab.submit("Profile")
	tab.waitFor(`$("button.account img")?.naturalWidth === 256`)
}

// TestFiles_Photos: photos have their size before they load and after they
// fail, load only near the screen, and open in the viewer.
func TestFiles_Photos(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	photo := func(name string, width, height int) client.Attachment {
		a := ben.upload(name, "", noisePNG(t, width, height))
		a.Width = uint32(width)
		a.Height = uint32(height)
		return a
	}

	ben.attach(room, photo("far.png", 10, 10))
	for range 5 {
		ben.send(room, strings.Repeat("line\n", 20))
	}
	broken := ben.upload("broken.png", "", noisePNG(t, 200, 100)[:30])
	ben.attach(room, broken)
	seq := ben.attach(room, photo("cat.png", 40, 30), photo("dog.png", 1500, 20), ben.upload("song.wav", "", silentWAV()))
	ann.send(room, "nice") // The room now opens at its end.

	tab := ann.open(room.tag(), pageOptions{script: `
	  const { show } = Object.getPrototypeOf(ui.session.client.files);
	  const allowed = new Promise((resolve) => (globalThis.allow = resolve));
	  Object.getPrototypeOf(ui.session.client.files).show = function (...args) { allowed.then(() => show.apply(this, args)) }`})
	const sizes = `$$("chat-attachments").map((e) => e.offsetHeight).join()`
	tab.waitFor(`$$(".photo").length === 4 && $$(".photo img").length >= 3`)
	before := eval[string](t, tab, sizes)

	tab.run(`allow()`)
	tab.waitFor(`$$(".photos img").map((e) => e.naturalWidth).join() === "40,1500"`)
	tab.expect(`$("img", $find(".photo", "far.png"))`, "null")
	tab.click("[part=audio] button", "Play song.wav")
	tab.waitFor(`$("audio")?.duration === 1`)

	tab.focus(".photo", "cat.png")
	tab.press("Enter")
	tab.sees("dialog .original[alt='cat.png']", "")
	tab.press("ArrowRight")
	tab.sees("dialog", "2 of 2")
	tab.sees("dialog .original[alt='dog.png']", "")
	tab.click("dialog button", "Actual size")
	tab.waitFor(`$(".original").width === 1500`)
	tab.click("dialog button", "Next photo")

	dir := tab.allowDownloads()
	tab.click("dialog button", "Download cat.png")
	waitUntil(t, "the photo is saved", func() bool {
		_, err := os.Stat(filepath.Join(dir, "cat.png"))
		return err == nil
	})

	tab.press("Escape")
	tab.waitFor(`!$("dialog") && $focused() === $find(".photo", "cat.png")`)

	// An image whose URL has stopped working gets a new one.
	const cat = `$(".photos img")`
	url := eval[string](t, tab, cat+`.src`)
	tab.run(`%s.src += "expired"`, cat)
	tab.waitFor(`%s.complete && %[1]s.naturalWidth === 40 && !%[1]s.src.endsWith("expired")`, cat)

	tab.sees(".photo", "Photo unavailable")
	tab.expect(sizes, before)
	assert.NoError(t, ben.Delete(t.Context(), room.ID, seq))
	tab.expect(fmt.Sprintf(`fetch(%q).then((r) => r.status)`, url), "404")
}

// TestFiles_Pixels: images with too many pixels appear as files, whatever size
// their sender claims.
func TestFiles_Pixels(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	var files []client.Attachment
	for _, side := range []uint32{16_000, 7000, 3000, 3001} {
		content := noisePNG(t, 1, 1)
		binary.BigEndian.PutUint32(content[16:], side)
		binary.BigEndian.PutUint32(content[20:], side)
		a := ben.upload(fmt.Sprint(side, ".png"), "", content)
		a.Width = 400
		a.Height = 300
		files = append(files, a)
	}

	ben.attach(room, files...)
	tab := ann.open(room.tag(), pageOptions{})
	tab.waitFor(`$$("button.file").length === 3 && $$(".photo").length === 1 && !!$find(".photo", "3000.png")`)
}

// TestFiles_PageBudget: the limit in pixels also holds across messages, and
// includes thumbnails and posters.
func TestFiles_PageBudget(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	wide := noisePNG(t, 1, 1)
	binary.BigEndian.PutUint32(wide[16:], 16<<10)
	binary.BigEndian.PutUint32(wide[20:], 1<<10)
	video := ben.upload("a.webm", "video/webm", []byte("\x1a\x45\xdf\xa3"))
	video.ThumbnailURI = ben.upload("poster.png", "", noisePNG(t, 1, 1)).URI

	var seqs []uint64
	for range 4 { // together they have the whole budget
		seqs = append(seqs, ben.attach(room, ben.upload("wide.png", "", wide)))
	}
	ben.attach(room, video)

	// The images are corrupt, and would disappear if they were loaded.
	tab := ann.open(room.tag(), pageOptions{script: `Object.getPrototypeOf(ui.session.client.files).show = () => {}`})
	const loaded = `$$("chat-attachments").filter((e) => e.isNear).length === %d && $$(".tile img").length === 4`
	tab.waitFor(loaded, 5)

	assert.NoError(t, ben.Delete(t.Context(), room.ID, seqs[3]))
	tab.waitFor(loaded, 4)
}

// TestFiles_Hostile: no name, type, size or address runs a script, loads from
// another host, or leaves its message.
func TestFiles_Hostile(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	var scripts []client.Attachment
	for _, mediaType := range []string{"text/html", "image/svg+xml", "image/png"} {
		const content = `<svg xmlns="http://www.w3.org/2000/svg"><script>localStorage.hacked = 1</script></svg>`
		scripts = append(scripts, ben.upload("evil", mediaType, []byte(content)))
	}
	ben.attach(room, scripts...)

	for _, size := range [][2]uint32{{1, math.MaxUint32}, {math.MaxUint32, 1}, {0, 7}} {
		a := ben.upload("<img src=x>.png", "", noisePNG(t, 2, 900))
		a.Width = size[0]
		a.Height = size[1]
		a.ThumbnailURI = "https://evil.example/thumbnail.png"
		ben.attach(room, a)
	}

	ben.attach(room,
		client.Attachment{URI: "https://example.com/1", Name: "bill\u202efdp.exe", MediaType: "image/png", Width: 9, Height: 9},
		client.Attachment{URI: "https://bank.example@evil.example/", Name: "bank.example", MediaType: "video/mp4"},
		client.Attachment{URI: "https://" + strings.Repeat("bank.example.", 15) + "evil.example/" + strings.Repeat("a", 1000)},
		client.Attachment{URI: " java\nscript:alert(1)", Name: "click", Size: math.MaxUint64},
		client.Attachment{URI: "data:text/html,x", MediaType: "audio/" + strings.Repeat("x", 200)},
		ben.upload("a.pdf"+strings.Repeat("_W", 100)+".exe", "", []byte("MZ")),
		ben.upload("Z"+strings.Repeat("\u0301", 100)+strings.Repeat("\ufdfd", 15), "", []byte("text")),
	)

	tab := ann.open(room.tag(), pageOptions{noPolicy: true, phone: true})
	tab.setSize(320, 2000)
	tab.sees("a.file", "billfdp.exe")
	tab.waitFor(`$$(".photo img").filter((e) => e.naturalWidth).length === 3`)
	tab.expect(`$$("a.file").map((a) => a.protocol + $("small", a).textContent.slice(-12))`,
		"https:example.com,https:evil.example,https:evil.example")
	tab.expect(`$$(".file, .photo, .file-name > span").filter((e) => {
	    const [box, outer] = [e, e.closest("chat-attachments")].map((e) => e.getBoundingClientRect());
	    return box.right > outer.right + 1 || outer.right > 320 || box.height > (e.matches(".photo") ? 300 : 60);
	  }).map((e) => e.textContent)`, "")

	for _, a := range scripts {
		// The browser aborts the navigation, because it saves the file.
		url := eval[string](t, tab, fmt.Sprintf(`chat.files.url(%q).then((url) => new URL(url, location).href)`, a.URI))
		if err := chromedp.Do(tab, chromedp.Navigate(url)); err == nil {
			t.Errorf("the browser has opened %s; its script has run: %t", url, eval[bool](t, tab, `!!localStorage.hacked`))
		}
	}
}
