package browsertest

import (
	"fmt"
	"testing"

	"example.com/chat/rpc/client"
)

// storedDrafts is an expression for the keys of the drafts in the storage.
const storedDrafts = `ui.session.storage.keys().filter((key) => key.startsWith("draft "))`

// TestDrafts: a draft stays with its quote and its file until one of the tabs
// sends it, or until the user logs out.
func TestDrafts(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	other := ann.site.newRoom(ann)
	question := ben.send(room, "where is the plan?")
	tab := ann.open(room.tag())
	tab.sees("chat-timeline", "where is the plan?")

	// Keys neither write to the storage nor draw the messages. The test is in
	// one task, so that no timer and no event of the cluster interferes.
	tab.expect(`(async () => {
	  const [field, timeline, { setItem }] = [$("chat-composer textarea"), $("chat-timeline"), Storage.prototype];
	  await timeline.updateComplete;
	  let work = 0;
	  Storage.prototype.setItem = timeline.requestUpdate = ui.session.notify = () => work++;
	  for (const key of "a long draft") {
	    field.value += key;
	    field.dispatchEvent(new InputEvent("input", { bubbles: true }));
	    await $("chat-composer").updateComplete;
	  }
	  Storage.prototype.setItem = setItem;
	  return work;
	})()`, "0")
	tab.reload()
	tab.hasTyped("a long draft")

	tab.sees("chat-timeline", "where is the plan?")
	tab.run(`$("chat-composer").reply(ui.session.mirror.get(%q).messages[0])`, room.ID)
	tab.paste(`[new File(["plan"], "plan.txt")]`)
	tab.sees(".upload small", "1 kB")

	// While another tab sends a draft, no text names its file for a moment.
	tab.run(`await new Promise((resolve) => {
	  const { storage, files } = ui.session, { keys } = storage;
	  storage.keys = () => ((storage.keys = keys), resolve(), []);
	  files.removeUnusedSoon();
	})`)

	tab.run(`$("chat-room").setAttribute("room", %q)`, other.ID)
	tab.hasTyped("")
	tab.write(composerField, "a note")
	tab.run(`$("chat-room").setAttribute("room", %q)`, room.ID)
	tab.hasTyped("a long draft")

	second := ann.open(room.tag(), pageOptions{profile: tab.profile()})
	second.hasTyped("a long draft")
	second.sees(".subject", "where is the plan?")
	second.fill(composerField, "here")
	if m := ben.receives(client.ToRoom(room.ID), "here"); m.ReplyTo != question || len(m.Attachments) != 1 {
		t.Errorf("the second tab has sent %+v", m)
	}
	tab.hasTyped("")
	tab.misses(":is(.upload, .subject)", "")

	// A tab that gets no events, like a frozen one, ends with the old draft.
	second.run(`addEventListener("storage", (e) => globalThis.isFrozen && e.stopImmediatePropagation(), true)`)
	tab.write(composerField, "only once")
	second.hasTyped("only once")
	second.run(`globalThis.isFrozen = true`)
	tab.press("Enter")
	second.waitFor(storedDrafts + `.length === 1`)
	second.reload()
	second.sees("chat-timeline", "only once")
	second.hasTyped("")

	// Old, corrupt and surplus drafts are removed.
	tab.run(`const store = (key, age) => ui.session.storage.setItem("draft " + key,
	    JSON.stringify({ time: Date.now() - age, typed: { text: "x", chosen: [] }, replyTo: 0, files: [] }));
	  store("old", 31 * 864e5);
	  ui.session.storage.setItem("draft %s", "{");
	  for (let i = 0; i < 120; i++) store("many" + i, 1e6 + i)`, room.ID)
	tab.reload()
	tab.write(composerField, "the newest")
	tab.waitFor(`((keys) => keys.length === 100 && keys.includes("draft %s") && !keys.includes("draft old"))(%s)`, room.ID, storedDrafts)

	// If the storage is full, an unsent message stays, and the page warns.
	tab.run(`globalThis.setItem = Storage.prototype.setItem;
	  Storage.prototype.setItem = () => { throw new DOMException("full", "QuotaExceededError") };
	  ui.session.mirror.send(%q, { text: "too long ".repeat(2000) })`, room.ID)
	tab.sees(".failed", "too long")
	tab.expect(fmt.Sprintf(`(() => {
	  const warns = () => !dispatchEvent(new Event("beforeunload", { cancelable: true }));
	  const whileFull = warns();
	  Storage.prototype.setItem = setItem;
	  dispatchEvent(new StorageEvent("storage", { key: "cart" }));
	  return [ui.session.mirror.get(%q).outgoing.length, whileFull, warns()];
	})()`, room.ID), "1,true,false")

	tab.typeText(" secret")
	tab.run(`await ui.session.logOut()`)
	tab.misses("chat-composer", "")
	second.misses("chat-composer", "")
	tab.setHidden(true) // would save the draft
	tab.expect(`Object.keys(localStorage)`, "")
}
