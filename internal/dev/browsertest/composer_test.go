package browsertest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/chromedp/cdproto/input"

	"example.com/chat/rpc/client"
)

// composerField is the selector of the field for new messages.
const composerField = "chat-composer textarea"

// hasTyped waits until the composer has a text.
func (a person) hasTyped(text string) {
	a.t.Helper()
	a.waitFor(`$(%q)?.value === %s`, composerField, quote(text))
}

// paste pastes the files of a JavaScript array, and texts by their types.
func (a person) paste(files string, typesAndTexts ...string) {
	a.t.Helper()
	var texts string
	for i := 0; i < len(typesAndTexts); i += 2 {
		texts += fmt.Sprintf("data.setData(%q, %q);", typesAndTexts[i], typesAndTexts[i+1])
	}

	a.focus(composerField, "")
	a.run(`const data = new DataTransfer();
	  for (const file of %s) data.items.add(file);
	  %s
	  $focused().dispatchEvent(new ClipboardEvent("paste", { clipboardData: data, cancelable: true }))`, files, texts)
}

// receives waits until a conversation has a message with a text, and returns
// the newest such message.
func (u testUser) receives(in client.Target, text string) (found client.Message) {
	t := u.site.t
	t.Helper()
	waitUntil(t, fmt.Sprintf("%s receives %.80q", u.name, text), func() bool {
		for m, err := range u.History(t.Context(), in, client.Query{}) {
			found = m
			if err == nil && m.Text == text {
				return true
			}
		}
		return false
	})
	return found
}

// TestComposer_Text: the text arrives as the user has seen it, and keys of an
// input method send nothing.
func TestComposer_Text(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	to := client.ToRoom(room.ID)
	tab := ann.open(room.tag())

	// The page has a shortcut, and cannot see that the user is in a field.
	tab.run(`document.onkeydown = (e) => e.key !== "a" || e.target.matches("textarea")`)
	tab.write(composerField, "日本")
	call(tab, input.DispatchKeyEvent, input.DispatchKeyEventParams{Type: "rawKeyDown", Key: "Enter", WindowsVirtualKeyCode: 229})
	tab.run(`globalThis.oneLine = $(%q).offsetHeight`, composerField)
	tab.press("Shift+Enter", "a", "Shift+Enter", "b")
	tab.waitFor(`$(%q).offsetHeight > 2 * oneLine`, composerField)
	tab.press("Enter")
	if m := ben.receives(to, "日本\na\nb"); m.Seq != 1 {
		t.Errorf("the first message has the number %d", m.Seq)
	}

	tab.write(composerField, "test \x1b[31mFAILED\x1b[0m\x00 \x1b]8;;https://example.org\x1b\\in\x1b]8;;\a\x1b(B 2 s")
	tab.hasTyped("test FAILED in 2 s")
	tab.fill(composerField, "\n  indented\n  code\n")
	ben.receives(to, "  indented\n  code")

	// The first message waits for the table of emoji, and the second message
	// waits for the first.
	tab.fill(composerField, "done :tada: `:tada:`")
	tab.fill(composerField, "later")
	if ben.receives(to, "done 🎉 `:tada:`").Seq > ben.receives(to, "later").Seq {
		t.Error("a message has overtaken one with an emoji")
	}

	tab.typeText("go :rocke")
	tab.sees(".suggestions [aria-selected=true]", "🚀")
	tab.press("Tab")
	tab.hasTyped("go 🚀 ")

	// The limit is in bytes, so 6,000 of these characters exceed it.
	long := strings.Repeat("語", 6000)
	tab.fill(composerField, long)
	tab.sees("chat-composer [role=alert]", "539 characters too long")
	tab.hasTyped(long)

	tab.click("chat-composer button", "Attach it as a file")
	tab.click(".upload button", "Remove message.txt")
	tab.hasTyped(long)
	tab.click("chat-composer button", "Attach it as a file")
	tab.fill(composerField, "the log")
	if files := ben.receives(to, "the log").Attachments; len(files) != 1 || files[0].Size != uint64(len(long)) {
		t.Errorf("the text has become %+v", files)
	}
}

// TestComposer_TakesText: what the user types or pastes after a click elsewhere in
// a pane goes to the field of that pane, and not to a shortcut of the page.
func TestComposer_TakesText(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	root := ben.send(room, "Lunch")
	tab := ann.open(room.tag())
	tab.run(`document.onkeydown = (e) => e.ctrlKey || e.key !== "/"`)

	for _, place := range []string{".row .body", ".beginning p", "chat-composer .status"} {
		tab.click(place, "")
		tab.typeText("/Monday")
		tab.hasTyped("/Monday")
		tab.press("Control+a", "Backspace")
	}

	tab.hover(".row", "Lunch")
	tab.click(".actions button:last-child", "")
	tab.click(".menu button", "👍")
	tab.sees(".reactions", "👍")
	tab.typeText("on Monday\n")
	ben.receives(client.ToRoom(room.ID), "on Monday")
	assert.Equal(t, 1, len(ben.receives(client.ToRoom(room.ID), "Lunch").Reactions))

	tab.click(".row .body", "Lunch")
	tab.run(`getSelection().selectAllChildren(%s)`, tab.find(".row .body", "Lunch"))
	tab.press("Control+c", "Control+v")
	tab.waitFor(`$(%q).value.trim() === "Lunch"`, composerField)

	tab.hover(".row", "Lunch")
	tab.click(".actions button", "Reply in thread")
	tab.click(".thread .row .body", "Lunch")
	tab.typeText("Pizza\n")
	ben.receives(client.ToThread(room.ID, root), "Pizza")
}

// TestComposer_LeavesKeys: the field takes no key for which the application, a
// button, a menu, a dialog or an input method has a use.
func TestComposer_LeavesKeys(t *testing.T) {
	pages.enter(t)
	s := sharedSite(t)
	ann := s.newUser("ann")
	room := s.newKeyRoom("Order 1", ann, s.newUser("sam"))
	room.post(client.Draft{Type: "offer", Text: "An offer"})
	ann.send(room, "Lunch")

	html := fmt.Sprintf(`<chat-room room=%q><input id="own" slot="composer"></chat-room><button id="outside">x</button>`, room.ID)
	tab := ann.open(html, pageOptions{script: `ui.registerCard("offer", () =>
	  Object.assign(document.createElement("button"), { id: "card", textContent: "Accept" }))`})
	staysAt := func(selector, text string, press func()) {
		t.Helper()
		tab.focus(selector, text)
		press()
		tab.expect(`$focused() === `+tab.find(selector, text), "true")
	}

	for _, selector := range []string{"#own", "#card", "#outside"} {
		staysAt(selector, "", func() { tab.typeText("a") })
	}
	tab.expect(`$("#own").value`, "a")
	staysAt(".row", "Lunch", func() { tab.press("Control+c", "Alt+d", "Space") })
	staysAt(".row", "Lunch", func() {
		call(tab, input.DispatchKeyEvent, input.DispatchKeyEventParams{Type: "rawKeyDown", Key: "a", WindowsVirtualKeyCode: 229})
	})

	for _, key := range []string{"Space", "Enter"} {
		tab.focus(".row", "Lunch")
		tab.focus(".row:focus-within .actions button:last-child", "")
		tab.press(key)
		staysAt(".menu button", "Copy text", func() { tab.typeText("z") })
		tab.press("Escape")
		tab.misses(".menu", "")
	}

	tab.choose(".row:focus-within .actions button:last-child", "Delete for everyone")
	staysAt("dialog button", "Cancel", func() { tab.typeText("a") })
	tab.hasTyped("")
}

// TestComposer_Edit: an edit keeps the files of its message, and replaces
// neither a draft nor an edit from elsewhere without a notice.
func TestComposer_Edit(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	to := client.ToRoom(room.ID)
	draft := client.Draft{Text: "first", Attachments: []client.Attachment{{URI: "https://example.org/a.pdf"}}}
	seq := ann.sendDraft(to, draft)
	tab := ann.open(room.tag())
	tab.sees("chat-timeline", "first")

	tab.write(composerField, "a long draft")
	edit := func() {
		tab.run(`$("chat-composer").edit(ui.session.mirror.get(%q).messages[0])`, room.ID)
		tab.hasTyped("first")
	}
	edit()
	tab.press("Escape")
	tab.hasTyped("a long draft")

	tab.fill(composerField, "second")
	tab.waitFor(`ui.session.mirror.get(%q).messages.length === 2`, room.ID)
	tab.press("ArrowUp")
	tab.hasTyped("second")

	edit()
	tab.typeText(" try")
	tab.run(`$("chat-composer").reply(ui.session.mirror.get(%q).messages[1])`, room.ID)
	tab.click("dialog button", "Cancel")
	tab.reload()
	tab.sees(".subject", "Edit message")
	tab.hasTyped("first try")

	draft.Text = "from the phone"
	_, err := ann.Edit(t.Context(), room.ID, seq, draft)
	assert.NoError(t, err)
	tab.sees("chat-timeline", draft.Text)
	tab.fill(composerField, "first try, @"+ben.name+" ")
	tab.sees("chat-composer [role=alert]", "edited somewhere else")
	tab.click("chat-composer button", "Save")
	if m := ben.receives(to, "first try, @"+ben.name); len(m.Attachments) != 1 || len(m.Mentions) != 1 {
		t.Errorf("the edit has resulted in %+v", m)
	}
	tab.hasTyped("")
}

// TestComposer_Rules: the composer says why the user cannot send, and a
// rejected message returns to it.
func TestComposer_Rules(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	to := client.ToRoom(room.ID)
	question := ann.send(room, "who is there?")
	tab := ben.open(room.tag())
	tab.sees("chat-timeline", "who is there?")

	waitUntil(t, "ben sees ann type", func() bool { // Single signals may be lost.
		assert.NoError(t, ann.SendSignal(t.Context(), to, "typing", nil))
		return eval[bool](t, tab, "!!"+tab.find(".typing", "is typing"))
	})

	// The mirror cannot send until the role has changed.
	tab.run(`const { messages } = ui.session.client, { send } = messages;
	  const changed = new Promise((resolve) => (globalThis.release = resolve));
	  messages.send = (request) => changed.then(() => send(request));
	  $("chat-composer").reply(ui.session.mirror.get(%q).messages[0])`, room.ID)
	tab.fill(composerField, "me")
	tab.typeText("and my dog")
	tab.waitFor(`attempts.some((call) => call.endsWith("SendSignal"))`)

	assert.NoError(t, ann.SetRole(t.Context(), room.ID, ben.name, client.RoleReader))
	tab.sees("chat-composer:has(textarea:disabled) [role=alert]", "You do not have permission")
	tab.run(`release()`)
	tab.click("chat-timeline .note button", "Edit")
	tab.hasTyped("me\nand my dog")
	tab.misses("chat-timeline .note", "")

	assert.NoError(t, ann.SetRole(t.Context(), room.ID, ben.name, client.RoleMember))
	_, err := ann.UpdateRoom(t.Context(), room.ID, client.RoomUpdate{Rules: &client.Rules{SlowMode: time.Hour}})
	assert.NoError(t, err)
	tab.click("chat-composer .send", "")
	if m := ann.receives(to, "me\nand my dog"); m.ReplyTo != question {
		t.Errorf("the message replies to %d, want %d", m.ReplyTo, question)
	}

	tab.sees("chat-composer .pause", "you can send again in 60 min")
	tab.fill(composerField, "too early")
	tab.hasTyped("too early")

	direct, err := ben.OpenDirect(t.Context(), ann.name)
	assert.NoError(t, err)
	assert.NoError(t, ben.Block(t.Context(), ann.name))
	tab.run(`$("chat-room").setAttribute("room", %q)`, direct.ID)
	tab.sees(composerField+":disabled", "You blocked")
}

// TestComposer_EditUnsent: while the user's last message is not sent, the arrow
// does not edit the message before it.
func TestComposer_EditUnsent(t *testing.T) {
	pages.enter(t)
	ann, _, room := newPair(t)
	ann.send(room, "earlier")
	tab := ann.openRoom(room)
	tab.sees(".row", "earlier")

	setOffline(t, tab, true)
	tab.fill("textarea", "Mondy")
	tab.sees(".row.pending", "Mondy")
	tab.press("ArrowUp")
	tab.settle()
	tab.expect(`$("textarea").value`, "")

	tab.run(`setOffline(false); dispatchEvent(new Event("online"))`)
	tab.hasOnce("Mondy")
	tab.press("ArrowUp")
	tab.hasTyped("Mondy")
}

// TestComposer_UndoInOtherRoom: the field keeps its focus in the next room, but
// not its undo history.
func TestComposer_UndoInOtherRoom(t *testing.T) {
	pages.enter(t)
	ann, _, room := newPair(t)
	other := ann.site.newRoom(ann)
	tab := ann.open(room.appTag())
	tab.focus("textarea", "")
	tab.typeText("secret\n")
	tab.hasOnce("secret")

	tab.run(`$("chat-app").room = %q`, other.ID)
	tab.sees(".beginning", other.Name)
	tab.sees("textarea:focus", "")
	tab.run(`for (const command of ["undo", "undo", "redo"]) document.execCommand(command)`)
	tab.settle()
	tab.expect(`$("textarea").value`, "")

	tab.typeText("hello\n")
	tab.hasOnce("hello")
}

// TestComposer_PageKeys: Page Up and Page Down scroll the messages, unless the
// field has a text.
func TestComposer_PageKeys(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	room.fill(40, ann, ben)
	tab := ann.openRoom(room)
	tab.waitForEnd("message 40")

	tab.focus("textarea", "")
	tab.press("PageUp")
	tab.expect(lastInView+` < 35`, "true")
	tab.press("PageDown")
	tab.waitForEnd("message 40")

	tab.insertText(strings.Repeat("line\n", 40))
	tab.keepsPlace("Page Up in a draft", func() { tab.press("PageUp") })
	tab.expect(`$("textarea").selectionEnd < $("textarea").value.length`, "true")
}
