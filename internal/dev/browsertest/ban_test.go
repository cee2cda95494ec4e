package browsertest

import (
	"fmt"
	"testing"
	"time"

	"example.com/chat/internal/dev/must"
)

// TestBan_Notice: a banned user sees why and for how long, also after a reload,
// and can copy the draft. A ban without a reason reveals no private room.
func TestBan_Notice(t *testing.T) {
	pages.enter(t)
	ctx := t.Context()
	ann, ben, room := newPair(t)
	match := room.site.newKeyRoom("Match", ben)
	secret := must.Get(ann.CreatePrivateRoom(ctx, "secret", ben.name))

	tab := ben.open(room.tag(), pageOptions{phone: true, lang: "de"})
	tab.write(composerField, "my last words")
	must.Do(ann.Ban(ctx, room.ID, ben.name))
	tab.sees(".vacant", "Sie sind für diesen Raum gesperrt.")
	tab.misses(".vacant button", "")
	tab.expect(`$(".lost-draft textarea").value`, "my last words")

	must.Get(ann.BanFor(ctx, room.ID, ben.name, time.Hour, "<b>spam</b>"))
	tab.reload()
	tab.sees(".vacant", "Grund: <b>spam</b>")
	tab.sees(".vacant", "Bis ")
	tab.screenshot("ban-notice")

	must.Do(ann.Ban(ctx, secret.ID, ben.name))
	tab.expect(fmt.Sprintf(`chat.rooms.getRoom({ roomId: %q }).catch((e) => [e.reason, "room_id" in e.metadata])`, secret.ID),
		"NO_SUCH_ROOM,false")

	must.Get(room.site.node.Admin().Ban(ctx, match.ID, ben.name, time.Hour, "cheating"))
	tab.run(`Object.assign($("chat-room"), { room: "", roomKey: %q })`, match.Key)
	tab.sees(".vacant", "Grund: cheating")
}
