package browsertest

import (
	"context"
	"io"
	"testing"

	"example.com/chat"
	"example.com/chat/internal/dev/must"
)

// TestIntent_Emoji: Enter sends a text that merely ends like a shortcode.
func TestIntent_Emoji(t *testing.T) {
	pages.enter(t)
	ann, _, room := newPair(t)
	tab := ann.openRoom(room)
	tab.focus(composerField, "")

	for _, text := range []string{"meet at :30", "score 3 :10", "returns :ok"} {
		tab.typeText(text)
		tab.sees(".suggestions li", "")
		tab.misses(".suggestions [aria-selected=true]", "")
		tab.press("Enter")
		tab.hasOnce(text)
	}

	tab.typeText(":ok")
	tab.sees(".suggestions li", "🆗")
	tab.press("ArrowDown", "Enter")
	tab.hasTyped("🆗 ")
}

// TestIntent_Stop: an assistant can be stopped before its first word, its
// suggested replies return, and a late click on Stop sends none of them.
func TestIntent_Stop(t *testing.T) {
	pages.enter(t)
	answer := func(ctx context.Context, q chat.Question, a *chat.Answer) error {
		if q.Message.Text == "Think" {
			<-ctx.Done()
			return ctx.Err()
		}
		a.SetChoices("Think", "Talk to a person")
		_, err := io.WriteString(a, "re: "+q.Message.Text)
		return err
	}
	s := startSite(t, func(o *chat.Options) { o.Bots = map[string]chat.Bot{"helper": {Answer: answer}} })
	ann := s.newUser("ann")
	room := testRoom{site: s, Room: must.Get(ann.OpenDirect(t.Context(), "helper"))}
	tab := ann.openRoom(room, pageOptions{phone: true})

	tab.run(`new MutationObserver(() => {
	    const button = $(".choices button");
	    if (button) globalThis.atFirst ??= getComputedStyle(button).pointerEvents;
	  }).observe($("chat-timeline"), { childList: true, subtree: true })`)
	ann.send(room, "hello")
	tab.click(".choices button", "Think")
	tab.expect(`atFirst`, "none")

	tab.sees("chat-composer .stop", "Stop")
	tab.screenshot("intent-typing")
	tab.click("chat-composer .stop", "Stop")
	tab.sees(".progress", "This answer was stopped.")
	tab.misses("chat-composer .stop", "")
	tab.screenshot("intent-stopped")

	tab.click(".row:last-child .choices button", "Talk to a person")
	tab.hasOnce("re: Talk to a person")
	tab.waitFor(`$$(".choices").length === 1`)
}

// TestIntent_Back: Back closes a photo, and no room changes behind a photo.
func TestIntent_Back(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	other := room.site.newRoom(ben, ann)
	ben.send(other, "elsewhere")
	ben.attach(room, ben.upload("cat.png", "image/png", noisePNG(t, 40, 30)))

	tab := ann.openPage("#" + other.ID)
	tab.sees(".row", "elsewhere")
	tab.click("chat-rooms .entry", room.Name)
	tab.click(".photo", "cat.png")
	tab.sees("chat-viewer dialog", "")
	tab.run(`history.back()`)
	tab.misses("chat-viewer dialog", "")
	tab.waitFor(`location.hash === "#%[1]s" && $("chat-app").room === %[1]q`, room.ID)

	tab.click(".photo", "cat.png")
	tab.sees("chat-viewer dialog", "")
	tab.run(`$("chat-app").room = %q`, other.ID)
	tab.misses("chat-viewer dialog", "")
	tab.sees(".row", "elsewhere")
}
