package browsertest

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestPage_Search: results lead to an old message, and on a phone to a thread
// that the user does not follow.
func TestPage_Search(t *testing.T) {
	pages.enter(t)
	ann, ben, room := registerPair(t)
	ann.run(`const { toRoom, toThread, toUser } = await import("/chat/client.js");
	  const send = (target, text) => chat.messages.send({ target, text });
	  await send(toRoom(roomId), "Lunch on Friday?");
	  await send(toThread(roomId, 1n), "Pizza for lunch, <b>again</b>");
	  await Promise.all(Array.from({ length: 120 }, (_, i) => send(toRoom(roomId), "note " + i)));
	  await send(toUser(%q), "The meeting was long. ".repeat(20) + "We had no lunch.")`, ben.name)
	ben.setSize(1440, 900)
	ben.loadPage(room)
	ben.click("[title='Search messages']", "")
	ben.fill("#panel input", "note")
	ben.click("#panel button", "Show more")
	ben.sees("#panel li:nth-child(60)", "note")
	ben.fill("#panel input", "dinner")
	ben.sees("#panel .empty", "No message")
	ben.fill("#panel input", "lunch")
	ben.sees("#panel li:first-child", "We had no lunch.")
	ben.click("#panel mark", "Lunch")
	ben.sees(".messages > li:focus", "Lunch on Friday?")
	ben.click("#panel label", "Only in")
	ben.sees("#panel li:first-child", "<b>again</b>")

	ben.usePhone()
	ben.loadPage("")
	ben.run(`const e = document.querySelector("#find"); e.value = "lunch"; e.dispatchEvent(new Event("input"))`)
	ben.click("#found button", "Search messages")
	ben.click("#panel .jump", "Pizza")
	ben.sees("#thread .messages > li:focus", "Pizza")
}

func TestPage_Export(t *testing.T) {
	pages.enter(t)
	ann, _, room := registerPair(t)
	ann.loadPage(room)
	ann.say("my words")
	ann.hasOnce("my words")
	dir := ann.allowDownloads()
	ann.choose("#account", "Download my data")
	ann.click("dialog button", "Download")
	waitUntil(t, "the file has the account and the message", func() bool {
		data, err := os.ReadFile(filepath.Join(dir, "chat-"+ann.name+".zip")) // without compression
		return err == nil && strings.Contains(string(data), `{"account":`) && strings.Contains(string(data), `"text":"my words"`)
	})
}

// TestPage_Year: a date has its year, unless that is the current one.
func TestPage_Year(t *testing.T) {
	pages.enter(t)
	ann := register(t, "ann")
	const hasYear = `import("/me/dom.js").then(({ dayAndTime }) => /\d{4}/.test(dayAndTime.format(new Date(%s))))`
	ann.expect(fmt.Sprintf(hasYear, "2016, 6, 23"), "true")
	ann.expect(fmt.Sprintf(hasYear, ""), "false")
}
