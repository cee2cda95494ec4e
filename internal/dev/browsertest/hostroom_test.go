package browsertest

import (
	"os/exec"
	"testing"
)

// TestHostRoom: the JavaScript client addresses a room by its key and cannot
// forge a card, and the page shows a card without a sender as its text.
func TestHostRoom(t *testing.T) {
	waits.enter(t)
	p, c := newProfile(t), startCluster(t)
	ann := c.register(t, p, "ann")
	for _, args := range [][]string{
		{"admin", "ensure-room", "order:1", "ann", "--title", "Order 1"},
		{"admin", "post", "key=order:1", "Order placed", "--type", "order", "--data", "{}"},
	} {
		cmd := exec.Command(standalone(t), append(args, "--servers", c.addrs[0], "--secret-file", c.secretFile)...)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %v\n%s", cmd, err, out)
		}
	}
	ann.run(`const target = toKey("order:1");
	  globalThis.refusal = await chat.messages.send({ target, type: "order", text: "paid" }).catch(reason);
	  await chat.messages.send({ target, text: "thanks" });
	  globalThis.room = (await chat.rooms.getRoom({ roomKey: "order:1" })).room`)
	ann.expect(`[refusal, room.key, room.lastSeq]`, "NOT_ALLOWED,order:1,2")
	page := c.openPage(p, ann, "/#"+eval[string](t, ann, "room.id"))
	page.sees("#room", "Order placed")
	page.sees("#room .tag", "system")
}
