package browsertest

import (
	"fmt"
	"io"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/client"
)

// showsAdditions waits until the boxes of a part have these texts.
func (a person) showsAdditions(part, texts string) {
	a.t.Helper()
	a.waitFor(`$$("slot[part=%s]").map((s) => s.assignedElements()[0]?.textContent).join() === %s`, part, quote(texts))
}

// setClosed lets nobody send to a room with a key, or its members again.
func (r testRoom) setClosed(isClosed bool) {
	rules := new(client.Rules)
	if isClosed {
		rules.Send = client.RoleNobody
	}
	must.Get(r.site.node.Admin().EnsureRoom(r.site.t.Context(), admin.Room{Key: r.Key, Rules: rules}))
}

// TestAdditions_Footer: a footer is text, follows its message and the data of
// its room, and ends with its message. An updated card is not "edited".
func TestAdditions_Footer(t *testing.T) {
	pages.enter(t)
	s := sharedSite(t)
	ctx := t.Context()
	ann, ben := s.newUser("ann"), s.newUser("ben")
	room := s.newKeyRoom("Visit", ann, ben)
	first := ben.send(room, "<img src=x>")
	card := room.post(client.Draft{Type: "order", Text: "placed"})
	tab := ann.open(room.tag())
	tab.sees(".row", "placed")

	tab.run(`Object.assign(globalThis, { calls: [], aborted: [], mark: ":" });
	  $("chat-room").messageFooter = (m, room, { signal }) => {
	    calls.push(m.seq + " " + m.text);
	    signal.onabort = () => aborted.push(m.seq);
	    return m.text === "slow" ? new Promise((resolve) => (globalThis.finish = resolve)) : room.data + mark + m.text;
	  }`)
	tab.showsAdditions("message-footer", ":<img src=x>,:placed")

	// Neither an unsent message nor a growing answer calls the renderer.
	tab.run(`calls.length = 0`)
	tab.say("mine")
	answer := s.node.Admin().Stream(ctx, ben.name, client.ToRoom(room.ID), client.Draft{})
	must.Get(io.WriteString(answer, "one"))
	tab.sees(".row", "one")
	must.Get(io.WriteString(answer, " two"))
	assert.NoError(t, answer.Close())
	tab.showsAdditions("message-footer", ":<img src=x>,:placed,:mine,:one two")
	tab.expect(`[...new Set(calls)].sort()`, "3 mine,4 one two")

	assert.NoError(t, s.node.Admin().Edit(ctx, room.ID, card, client.Draft{Text: "shipped"}))
	room.setData("d")
	tab.showsAdditions("message-footer", "d:<img src=x>,d:shipped,d:mine,d:one two")
	tab.misses(".edited", "")

	// The footer of an old text goes at once, and a late result is dropped.
	must.Get(ben.Edit(ctx, room.ID, first, client.Draft{Text: "slow"}))
	tab.sees(".row:has(.edited)", "slow")
	tab.showsAdditions("message-footer", "d:shipped,d:mine,d:one two")
	must.Get(ben.Edit(ctx, room.ID, first, client.Draft{Text: "fast"}))
	tab.showsAdditions("message-footer", "d:fast,d:shipped,d:mine,d:one two")
	tab.run(`finish("late")`)
	tab.expect(`$("chat-room").textContent.includes("late")`, "false")

	tab.run(`mark = "="; $("chat-room").messageFooter = $("chat-room").messageFooter`)
	tab.showsAdditions("message-footer", "d=fast,d=shipped,d=mine,d=one two")

	tab.run(`await chat.messages.deleteMessages({ roomId: %q, seqs: [3n] })`, room.ID)
	tab.waitFor(`aborted.join() === "3"`)
	tab.run(`$("chat-room").messageFooter = undefined`)
	tab.waitFor(`aborted.length === 4 && !$("chat-room").childElementCount && !$("chat-addition")`)
}

// TestAdditions_BadRenderer: a renderer that fails, hangs, blocks or draws too
// much breaks only its own box.
func TestAdditions_BadRenderer(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	room.fill(12, ben)
	tab := ann.open(room.tag(), pageOptions{css: `.cover { position: fixed; inset: 0 }`})
	tab.sees(".row", "message 12")

	tab.run(`$("chat-room").messageFooter = ({ seq }) => ({
	  7: () => { throw new Error("expected") },
	  8: () => Promise.reject(new Error("expected")),
	  9: () => new Promise(() => {}),
	  10: () => document.body,
	  11: () => Object.assign(document.createElement("p"), { className: "cover" }),
	  12: () => "fine",
	})[seq]?.()`)
	tab.showsAdditions("message-footer", ",fine")
	tab.expect(`[$$(".markdown").length, $(".cover").offsetHeight < 100]`, "12,true")

	// A timer fires before a renderer that blocks has drawn all messages.
	tab.run(`let calls = 0;
	  $("chat-room").messageFooter = () => {
	    if (!calls++) setTimeout(() => (globalThis.callsBeforeTimer = calls));
	    for (const end = performance.now() + 60; performance.now() < end; );
	    return "slow";
	  }`)
	tab.waitFor(`$$("[part=message-footer]").length === 12`)
	tab.expect(`callsBeforeTimer <= 2`, "true")
}

// TestAdditions_Room: each element with a list shows labels, and the notice of
// the open room replaces its field, but never hides a draft.
func TestAdditions_Room(t *testing.T) {
	pages.enter(t)
	s := sharedSite(t)
	ann := s.newUser("ann")
	first := s.newKeyRoom("First", ann)
	awaitNextTimestamp()
	second := s.newKeyRoom("Second", ann)
	first.setData("<b>open")

	tab := ann.open(`<chat-app></chat-app><chat-room-list></chat-room-list><chat-popup></chat-popup>`, pageOptions{
		script: `for (const e of document.querySelectorAll("chat-app, chat-room-list, chat-popup")) e.roomLabel = (room) => room.data;
		  document.querySelector("chat-app").readOnlyNotice = ({ displayName }) => displayName === "First" &&
		    Object.assign(document.createElement("button"), { textContent: "Reopen " + displayName });
		  document.querySelector("chat-popup").open = true`,
	})
	tab.showsAdditions("room-label", "<b>open,<b>open,<b>open")
	tab.run(`$("chat-room-list").remove(); $("chat-popup").remove()`)
	first.setData("mine")
	tab.showsAdditions("room-label", "mine")

	tab.write("[part=search]", "First")
	tab.waitFor(`$(".result [part=room-label]")`)
	tab.click(".result", "First")
	tab.write("textarea", "a draft")
	first.setClosed(true)
	tab.showsAdditions("read-only-notice", "Reopen First")
	tab.expect(`[$("textarea").value, $("textarea").checkVisibility()]`, "a draft,true")
	tab.expect(`$("chat-app").insertText("no")`, "false")

	tab.focus("chat-app > * > button", "Reopen")
	first.setClosed(false)
	tab.waitFor(`$focused() === $("textarea")`)
	tab.press("Control+a", "Backspace")
	first.setClosed(true)
	tab.misses("textarea", "")
	tab.checkPart("with a label and a notice", "chat-app")

	second.setClosed(true)
	tab.click("[part~=room-entry]", "Second")
	tab.sees("textarea:disabled", "")
	tab.showsAdditions("read-only-notice", "")
}

// TestAdditions_InsertText: the text goes to the cursor, is one step to undo,
// and never goes into another room or into a field of the page.
func TestAdditions_InsertText(t *testing.T) {
	pages.enter(t)
	s := sharedSite(t)
	ann := s.newUser("ann")
	first := s.newKeyRoom("First", ann)
	second := s.newKeyRoom("Second", ann)
	root := first.post(client.Draft{Text: "a question"})
	tab := ann.open(`<chat-app></chat-app><dialog><input></dialog>`)
	const fields = `$$("textarea").map((e) => e.value)`
	insert := func(arguments, want string) {
		t.Helper()
		tab.expect(`$("chat-app").insertText(`+arguments+`)`, want)
	}

	tab.click("[part~=room-entry]", "First")
	tab.focus("textarea", "")
	tab.typeText("Hi !")
	tab.press("ArrowLeft")
	tab.typeText("Bo")
	insert(`",\n<b>thanks"`, "true")
	tab.expect(fields, "Hi Bo,\n<b>thanks!")
	tab.run(`document.execCommand("undo")`)
	tab.expect(fields, "Hi Bo!")

	insert(`"1", `+quote(second.Key), "false")
	insert(`"2", `+quote(first.Key), "true")
	tab.run(`$("body > dialog").showModal()`)
	insert(`"3"`, "true")
	tab.expect(`[$("dialog > input").value, $("body > dialog").close(), `+fields+`]`, ",,Hi Bo23!")

	thread := fmt.Sprintf("%s/%d", first.ID, root)
	tab.run(`$("chat-app").room = %q`, thread)
	tab.focus(".thread textarea", "")
	insert(`"4"`, "true")
	insert(`"5", `+quote(first.ID), "true")
	insert(`"6"`, "true")
	insert(`"7", `+quote(thread), "true")
	tab.expect(fields, "Hi Bo2356!,47")

	tab.run(`$("chat-app").room = %q; $("chat-app").insertText("8")`, second.ID)
	tab.expect(fields, "8")
	tab.press("Enter")
	tab.hasOnce("8")
}
