package browsertest

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/alecthomas/assert/v2"
)

// openMirror opens a page with a Mirror of alice in the variable mirror.
// Another page has clients of alice and bob, who are in a new room with the
// messages one and two. The expression texts has the texts of the mirrored
// messages of this room.
func openMirror(t *testing.T) (tab, other context.Context, texts string) {
	t.Helper()
	other = openClient(t, newProfile(t), "alice")
	room := eval[string](t, other, `(async () => {
	  globalThis.alice = chat;
	  globalThis.bob = new Client(await (await fetch("/chat/session.json?as=bob")).json());
	  const { room } = await bob.rooms.createRoom({ name: "room-" + bob.newOperationId().toLowerCase() });
	  globalThis.join = () => alice.rooms.joinRoom({ room: { case: "name", value: room.name } });
	  globalThis.say = (text, replyTo) => bob.messages.send({ target: toRoom(room.id), text, replyTo });
	  globalThis.roomId = room.id;
	  await join();
	  await say("one");
	  await say("two");
	  return room.id;
	})()`)

	tab = openClient(t, newProfile(t), "alice")
	eval[any](t, tab, fmt.Sprintf(`void (globalThis.roomId = %q, globalThis.mirror = new Mirror(chat, { user: "alice" }))`, room))
	waitFor(t, tab, `mirror.state === "live"`)
	return tab, other, `mirror.get(roomId)?.messages.map((m) => m.text).join()`
}

// TestMirror_JoinedAgain: the mirror has no connection while the user leaves a
// room and joins it again. It can still load the message that was sent in
// between. No event contains that message, and the user's only event has a role
// other than MEMBER.
func TestMirror_JoinedAgain(t *testing.T) {
	clients.enter(t)
	tab, other, texts := openMirror(t)
	eval[any](t, tab, `mirror.loadEarlier(roomId)`)
	waitFor(t, tab, texts+` === "one,two"`)

	setOffline(t, tab, true)
	waitFor(t, tab, `mirror.state === "lost"`)
	eval[any](t, other, `alice.rooms.leaveRoom({ roomId }).then(() => say("three")).then(join).then(() => say("four")).then(() => 0)`)
	eval[any](t, other, `bob.rooms.setRole({ roomId, user: "alice", role: 4 /* READER */ }).then(() => 0)`)

	setOffline(t, tab, false)
	waitFor(t, tab, texts+`.endsWith("four") && mirror.get(roomId).room.role === 4`)
	eval[any](t, tab, `mirror.loadEarlier(roomId)`)
	waitFor(t, tab, texts+` === "one,two,three,four"`)
}

// TestMirror_Quoted: a new message replies to one that the mirror does not
// hold. The mirror loads it, and tells the page.
func TestMirror_Quoted(t *testing.T) {
	clients.enter(t)
	tab, other, texts := openMirror(t)
	if got := eval[string](t, tab, texts); got != "two" {
		t.Fatalf("the mirror has the messages %q, want only the last one", got)
	}

	eval[any](t, tab, `void mirror.subscribe(() => (globalThis.quoted = mirror.get(roomId).quoted.get(1n)?.text))`)
	eval[any](t, other, `say("three", 1n).then(() => 0)`)
	waitFor(t, tab, `globalThis.quoted === "one"`)

	const sendToUnknown = `(() => { try { mirror.send("unknown", { text: "lost" }); } catch (err) { return err.message; } })()`
	const want = `the mirror of alice has no room "unknown"; see Mirror.rooms and Mirror.state`
	if got := eval[string](t, tab, sendToUnknown); got != want {
		t.Errorf("a message to an unknown room: got the error %q", got)
	}
}

// TestMirror_Counts: the mirror has the unread counts of the node after each
// kind of change, also at the limit of the counts.
func TestMirror_Counts(t *testing.T) {
	clients.enter(t)
	tab, other, _ := openMirror(t)

	const edit = `await bob.messages.updateMessage({ roomId, seq: %dn, text: "edited", mentions: %s })`
	const counts = `[room.unread, room.unreadMentions].join()`
	for _, step := range []struct{ code, want string }{
		{`await alice.messages.markRead({ roomId, seq: 2n })`, "0,0"},
		{fmt.Sprintf(edit, 1, `["alice"]`), "1,1"},
		{fmt.Sprintf(edit, 1, `[]`), "0,0"},
		{fmt.Sprintf(edit, 1, `["alice"]`), "1,1"},
		{`await alice.messages.markRead({ roomId, seq: 2n })`, "0,0"},
		{`await Promise.all(Array.from({ length: 101 }, () => say("more")))`, "100,0"},
		{`await bob.messages.deleteMessages({ roomId, seqs: [3n, 4n] })`, "99,0"},
		{`await alice.accounts.blockAccount({ user: "bob" })`, "0,0"},
		{`await alice.accounts.blockAccount({ user: "bob", remove: true })`, "99,0"},
		{`await alice.messages.markRead({ roomId, seq: 103n })`, "0,0"},
		{fmt.Sprintf(edit, 2, `["alice"]`), "1,1"},
	} {
		// The node of alice may not have the change of bob yet.
		got := eval[string](t, other, `(async () => { `+step.code+`;
		  const headers = { "Chat-Consistency": "linearizable" };
		  const { room } = await alice.rooms.getRoom({ roomId }, { headers }); return `+counts+`; })()`)
		if got != step.want {
			t.Errorf("%s: the node counts %s, want %s", step.code, got, step.want)
		}
		waitFor(t, tab, fmt.Sprintf(`(({ room }) => %s)(mirror.get(roomId)) === %q`, counts, step.want))
	}

	eval[any](t, tab, `mirror.markRead(roomId)`) // although the marker is at the end
	waitUntil(t, "the node has the marker", func() bool {
		return eval[bool](t, other, `alice.rooms.getRoom({ roomId }).then(({ room }) => !room.unread)`)
	})
}

// TestMirror_Archive: the mirror drops an archived room. It has the room again
// after a new message, with an edit for which it has received no event. A
// watched room stays readable, and pages add the older rooms.
func TestMirror_Archive(t *testing.T) {
	clients.enter(t)
	tab, other, texts := openMirror(t)
	const isListed = `mirror.rooms.some((r) => r.key === roomId)`
	const archive = `alice.rooms.archiveRoom({ roomId }).then(() => 0)`

	eval[any](t, other, archive)
	waitFor(t, tab, `!mirror.get(roomId)`)
	eval[any](t, tab, `void (globalThis.unwatch = mirror.watch(roomId))`)
	waitFor(t, tab, texts+` === "one,two" && !`+isListed)

	eval[any](t, other, `bob.messages.updateMessage({ roomId, seq: 1n, text: "edited" }).then(() => say("three")).then(() => 0)`)
	waitFor(t, tab, texts+` === "edited,two,three" && mirror.get(roomId).room.unread === 3n && `+isListed)

	eval[any](t, tab, `void unwatch()`)
	setOffline(t, tab, true)
	waitFor(t, tab, `mirror.state === "lost"`)
	eval[any](t, other, `say("four").then(() => `+archive+`)`)
	setOffline(t, tab, false)
	waitFor(t, tab, `mirror.state === "live" && !mirror.get(roomId)`)

	eval[any](t, other, `say("five").then(() => alice.rooms.createRoom({ name: "newer", kind: 3 /* PRIVATE */ })).then(() => 0)`)
	eval[any](t, tab, `void (mirror.close(), globalThis.mirror = new Mirror(chat, { user: "alice", rooms: 1 }))`)
	waitFor(t, tab, `mirror.state === "live" && mirror.rooms.length === 1 && mirror.hasMoreRooms`)
	eval[any](t, tab, `(async () => { while (mirror.hasMoreRooms) await mirror.loadRooms(); })()`)
	waitFor(t, tab, texts+` === "five"`)
}

// TestMirror_RoomChanged: a new topic needs no call, and leaves the loaded
// messages in the mirror.
func TestMirror_RoomChanged(t *testing.T) {
	clients.enter(t)
	tab, other, texts := openMirror(t)
	eval[any](t, tab, `mirror.loadEarlier(roomId)`)
	waitFor(t, tab, texts+` === "one,two"`)

	eval[any](t, other, `bob.rooms.updateRoom({ roomId, topic: "news" }).then(() => 0)`)
	waitFor(t, tab, `mirror.get(roomId).room.topic === "news"`)
	if got := eval[string](t, tab, texts); got != "one,two" {
		t.Errorf("the mirror has the messages %q, want both", got)
	}
}

// TestMirror_Import: the mirror reads the messages of a room again after an
// import, whose messages have no events.
func TestMirror_Import(t *testing.T) {
	waits.enter(t)
	c := startCluster(t)
	ann := c.register(t, newProfile(t), "ann")
	ann.run(`globalThis.roomId = (await chat.rooms.createRoom({ name: "old" })).room.id;
	  globalThis.mirror = new Mirror(chat, { user: "ann" })`)
	waitFor(t, ann, `mirror.state === "live"`)

	file := filepath.Join(t.TempDir(), "old.jsonl")
	line := `{"room_id": "` + eval[string](t, ann, `roomId`) + `", ` +
		`"sender": "ada", "time": "2016-03-01T10:00:00Z", "text": "imported"}`
	assert.NoError(t, os.WriteFile(file, []byte(line), 0o600))

	c.runTool(t, "import", file)
	waitFor(t, ann, `mirror.get(roomId).messages[0]?.text === "imported"`)
}
