package browsertest

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/timestamppb"

	"example.com/chat"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/client"
)

// TestRoom_States: the element follows its attributes, and says why it cannot
// show a room.
func TestRoom_States(t *testing.T) {
	pages.enter(t)
	s := sharedSite(t)
	ann := s.newUser("ann")
	ben := s.newUser("ben")
	order := s.newKeyRoom("Order 1", ann)
	order.post(client.Draft{Text: "Order placed", Type: "order", Data: "{}"})

	tab := ann.open(fmt.Sprintf(`<chat-room room-key=%q></chat-room>`, order.Key))
	set := func(name, value string) { tab.run(`$("chat-room").setAttribute(%q, %q)`, name, value) }
	tab.sees("header", "Order 1")
	tab.sees(".row:has(.sign)", "Order placed")

	// The application creates this room after the page has asked for it.
	later := admin.Room{Key: "order:" + randomName(), DisplayName: "Order 2", Members: []string{ann.name}}
	set("room-key", later.Key)
	tab.sees(".vacant", "does not exist, or you are not a member")
	_, err := s.node.Admin().EnsureRoom(t.Context(), later)
	assert.NoError(t, err)
	tab.sees(".beginning", "Order 2")

	set("room", "nonsense")
	tab.sees(".vacant", "does not exist, or you are not a member")

	private, err := ben.CreatePrivateRoom(t.Context(), "plans", ann.name)
	assert.NoError(t, err)
	set("room", private.ID)
	tab.sees(".vacant", "invited you")
	tab.click("button", "Join")
	tab.say("thanks")
	tab.hasOnce("thanks")

	// Messages that are on their way outlast the room, and a reload.
	tab.run(`const mentions = new Promise((_, reject) => (globalThis.release = reject));
	  for (const text of ["one", "two"]) ui.session.mirror.send(%q, { text }, mentions)`, private.ID)
	assert.NoError(t, ben.Ban(t.Context(), private.ID, ann.name))
	tab.sees(".vacant", "does not exist, or you are not a member")
	tab.run(`release()`)
	const showsBoth = `[...($("dialog")?.querySelectorAll("textarea") ?? [])].map((e) => e.value).join() === "one,two"`
	tab.waitFor(showsBoth)
	tab.sees("dialog", "Not sent")
	tab.checkAccessible("stranded messages")
	tab.screenshot("stranded")

	tab.click("dialog button", "Cancel")
	tab.misses("dialog", "")
	tab.reload()
	tab.waitFor(showsBoth)
	tab.click("dialog button", "Discard")
	tab.misses("dialog", "")
	tab.expect(`ui.session.mirror.listStranded().length`, "0")

	// The title of a public room cannot hide its name.
	public := s.newRoom(ben, ann)
	title := "announcements"
	_, err = ben.UpdateRoom(t.Context(), public.ID, client.RoomUpdate{DisplayName: &title})
	assert.NoError(t, err)
	ben.send(public, "welcome")
	set("room", public.ID)
	tab.sees("header", public.Name)
	tab.hasOnce("welcome")

	// A framework may move the element.
	tab.run(`document.body.prepend($("chat-room"))`)
	tab.waitFor(`ui.session.mirror.get(%q).room.readSeq === %dn`, public.ID, ben.send(public, "moved"))

	assert.NoError(t, ann.Logout(t.Context()))
	tab.sees("chat-room", "Log in")
	tab.misses(".row", "")
}

// TestRoom_KeyGetsNewRoom: each element follows its key to the next room, and
// takes nothing along that the user has meant for the previous room.
func TestRoom_KeyGetsNewRoom(t *testing.T) {
	pages.enter(t)
	s := sharedSite(t)
	ann := s.newUser("ann")
	ben := s.newUser("ben")
	table := s.newKeyRoom("Round 1", ann, ben)
	ben.send(table, "your turn")

	ensure := func(title string, members ...string) {
		table.Room = must.Get(s.node.Admin().EnsureRoom(t.Context(), admin.Room{Key: table.Key, DisplayName: title, Members: members}))
	}
	remove := func() { must.Get(s.node.Admin().DeleteRoom(t.Context(), &adminpb.DeleteRoomRequest{RoomId: table.ID})) }
	replace := func(title string) {
		remove()
		ensure(title, ann.name, ben.name)
	}

	tab := ann.open(fmt.Sprintf(`<chat-room-list for="r"></chat-room-list><chat-room id="r" room-key=%[1]q></chat-room>
	  <chat-unread room-key=%[1]q></chat-unread><chat-popup room-key=%[1]q></chat-popup>`, table.Key),
		pageOptions{script: `globalThis.missing = 0; addEventListener("chat-missing-room", () => missing++)`})
	shows := func(title string) {
		t.Helper()
		tab.sees("chat-room >>> header", title)
		tab.sees("[aria-current]", title)
		tab.expect(`$("chat-room >>> textarea").value`, "")
		tab.misses("chat-room >>> chat-composer :is(.subject, li)", "")
	}

	// The draft has a quote, a text and a file, and the user is still typing.
	tab.openMenu("your turn", "Reply")
	tab.write("textarea", "my secret")
	tab.run(`$("chat-composer").addFiles([new File(["aces"], "cards.txt")])`)
	tab.sees("chat-composer", "cards.txt")
	replace("Round 2")
	shows("Round 2")
	tab.misses("chat-composer", "cards.txt")
	tab.expect(`$focused().localName`, "body")

	// The popup is closed while it shows a thread.
	ben.send(table, "a thread")
	tab.run(`$("chat-popup").open = true`)
	tab.sees("chat-popup >>> .row", "a thread")
	tab.run(`$("chat-popup >>> chat-conversation").navigate({ key: "%s/1" })`, table.ID)
	tab.sees("chat-popup >>> .thread", "a thread")
	tab.run(`$("chat-popup").open = false`)
	for round := 3; round <= 6; round++ {
		replace(fmt.Sprint("Round ", round))
	}
	shows("Round 6")
	tab.run(`$("chat-popup").open = true`)
	tab.sees("chat-popup >>> header", "Round 6")

	// Each element asks a few times for a deleted room, however often it is drawn.
	tab.run(`attempts.length = 0`)
	remove()
	ensure("Round 7", ben.name)
	tab.sees("chat-room >>> .vacant", "does not exist")
	tab.sees("chat-popup >>> .vacant", "does not exist")
	tab.run(`for (let i = 0; i < 20; i++) await new Promise((done) => (ui.session.notify(), requestAnimationFrame(done)))`)
	calls := eval[int](t, tab, `attempts.filter((a) => a.endsWith("GetRoom")).length`)
	assert.True(t, calls < 20, "%d calls of GetRoom for 20 frames", calls)

	ensure("Round 7", ann.name)
	shows("Round 7")
	tab.sees("chat-popup >>> header", "Round 7")
	tab.run(`$("chat-popup").open = false`)

	// The page is offline, and has an unsent message.
	setOffline(t, tab, true)
	tab.fill("chat-room >>> textarea", "too late")
	tab.sees(".row.pending", "too late")
	replace("Round 8")
	tab.run(`setOffline(false); dispatchEvent(new Event("online"))`)
	tab.waitFor(`$("dialog textarea")?.value === "too late"`)
	tab.click("dialog button", "Discard")
	shows("Round 8")
	assert.Equal(t, 0, must.Get(ben.Room(t.Context(), table.ID)).LastSeq)

	// The user has archived the previous room.
	must.Do(ann.Archive(t.Context(), table.ID))
	tab.waitFor(`ui.session.mirror.get(%q).room.archived`, table.ID)
	replace("Round 9")
	shows("Round 9")
	tab.expect(fmt.Sprintf(`ui.session.mirror.resolve(%q)`, table.Key), table.ID)
	tab.screenshot("new-room")

	// The mirror does not load a room that another device has archived.
	setOffline(t, tab, true)
	replace("Round 10")
	must.Do(ann.Archive(t.Context(), table.ID))
	tab.run(`setOffline(false); dispatchEvent(new Event("online"))`)
	tab.sees("chat-room >>> header", "Round 10")

	// The same happens while the element already says that the room is missing.
	remove()
	tab.sees("chat-room >>> .vacant", "does not exist")
	setOffline(t, tab, true)
	tab.waitFor(`ui.session.mirror.state === "lost"`)
	tab.run(`for (let i = 0; i < 3; i++) await new Promise(requestAnimationFrame)`) // elements learn of it with a frame
	ensure("Rematch", ann.name, ben.name)
	must.Do(ann.Archive(t.Context(), table.ID))
	tab.run(`setOffline(false); dispatchEvent(new Event("online"))`)
	tab.sees("chat-room >>> header", "Rematch")

	tab.run(`$("chat-room").remove()`)
	replace("Round 11")
	ben.send(table, "unread")
	tab.sees("chat-unread >>> .badge", "1 unread message")
	tab.expect(`missing`, "0")

	// The page is asked again after an outage, but not after it has declined.
	// The timer of a retry runs at once here, so that no backoff hides a loop.
	remove()
	tab.waitFor(`!ui.session.mirror.get(%q)`, table.ID)
	tab.run(`const start = setTimeout;
	  addEventListener("chat-missing-room", (e) => {
	    e.detail.waitUntil(Promise.resolve(new Response("", { status: missing === 1 ? 503 : 410 })));
	  });
	  globalThis.setTimeout = (f, ms) => start(f, String(f).includes("isConnected") ? 0 : ms);
	  $("chat-popup").open = true`)
	tab.waitFor(`missing >= 2`)
	tab.sees("chat-popup >>> .vacant button", "Try again")
	tab.run(`for (let i = 0; i < 20; i++) await new Promise(requestAnimationFrame)`)
	tab.expect(`missing`, "2")
}

// TestRoom_Focus: focus() leads to the field, also of a room that loads later.
func TestRoom_Focus(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	const isInField = `$focused().matches("textarea")`

	// The session is not open yet.
	tab := ben.open(`<button id="guard">Guard</button>`+room.tag(), pageOptions{script: `document.querySelector("chat-room").focus()`})
	tab.waitFor(isInField)
	tab.typeText("hello\n")
	tab.hasOnce("hello")

	// A dialog traps Tab with a listener for the key, or with a guard.
	for _, trap := range []string{"keydown", "focusout"} {
		tab.run(`$("#guard").focus();
		  $("#guard").addEventListener(%q, (e) => (e.preventDefault(), $("chat-room").focus()), { once: true })`, trap)
		tab.press("Tab")
		tab.expect(`new Promise(requestAnimationFrame).then(() => $focused().matches(".frame"))`, "true")
	}

	// The element is not drawn yet.
	for _, tag := range []string{"chat-app", "chat-popup", "chat-room"} {
		tab.run(`const e = Object.assign(document.createElement(%q), { room: %q, open: true });
		  e.focus();
		  $("#guard").nextElementSibling.replaceWith(e);
		  e.focus()`, tag, room.ID)
		tab.waitFor(isInField)
		tab.run(`$("#guard").focus(); $(%q).focus()`, tag)
		tab.waitFor(isInField)
	}

	// The user has moved on before the room appears.
	later := admin.Room{Key: "order:" + randomName(), Members: []string{ben.name}}
	tab.run(`Object.assign($("chat-room"), { room: "", roomKey: %q })`, later.Key)
	tab.sees(".vacant", "does not exist")
	tab.run(`$("chat-room").focus()`)
	tab.focus("#guard", "")
	must.Get(ben.site.node.Admin().EnsureRoom(t.Context(), later))
	tab.sees(".beginning", "")
	tab.expect(`$focused().id`, "guard")

	must.Do(ann.SetRole(t.Context(), room.ID, ben.name, client.RoleReader))
	tab.run(`$("chat-room").room = %q`, room.ID)
	tab.sees("textarea:disabled", "")
	tab.run(`$("chat-room").focus()`)
	tab.waitFor(`$focused().matches(".scroll")`)
}

// TestRoom_FocusNextRoom: focus() means the field of the room that the page has
// just chosen. If the room stays, so does the position of the cursor.
func TestRoom_FocusNextRoom(t *testing.T) {
	pages.enter(t)
	_, ben, room := newPair(t)
	tab := ben.open(room.tag(), pageOptions{script: `document.querySelector("chat-room").focus()`})
	tab.waitFor(`$focused().matches("textarea")`)

	tab.typeText("ac")
	tab.run(`$focused().setSelectionRange(1, 1); $("chat-room").layout = "bubbles"; $("chat-room").focus()`)
	tab.typeText("b\n")
	tab.hasOnce("abc")

	for _, property := range []string{"roomKey", "roomKey", "room"} {
		key := "ticket:" + randomName()
		next := must.Get(ben.site.node.Admin().EnsureRoom(t.Context(), admin.Room{Key: key, DisplayName: key, Members: []string{ben.name}}))
		value := map[string]string{"roomKey": key, "room": next.ID}[property]
		tab.waitFor(`!!ui.session.mirror.get(%q)`, next.ID)

		tab.run(`Object.assign($("chat-room"), { room: "", %s: %q }).focus()`, property, value)
		tab.sees(".beginning", key)
		tab.waitFor(`$focused().matches("textarea")`)
		tab.typeText("hello\n")
		tab.hasOnce("hello")
	}
}

// TestRoom_Rejected: if the Authorizer begins to reject a room, with whatever
// final error, the other rooms go on.
func TestRoom_Rejected(t *testing.T) {
	waits.enter(t)
	var rejections sync.Map // by the ID of the room
	s := startSite(t, func(o *chat.Options) {
		o.Authorizer = func(_ context.Context, a chat.Action) error {
			if rejection, ok := rejections.Load(a.RoomID); ok && a.Method == chatpb.RoomService_GetRoom_FullMethodName {
				return rejection.(error)
			}
			return nil
		}
	})

	ann := s.newUser("ann")
	ben := s.newUser("ben")
	lobby := s.newRoom(ben, ann)
	tab := ann.openRoom(lobby)

	for _, rejection := range []error{
		chat.Reject("the ticket is closed"),
		status.Error(codes.PermissionDenied, "the ticket has moved"),
	} {
		ticket := s.newRoom(ben, ann)
		tab.waitFor(`!!ui.session.mirror.get(%q)`, ticket.ID)
		rejections.Store(ticket.ID, rejection)
		assert.NoError(t, ben.SetRole(t.Context(), ticket.ID, ann.name, client.RoleModerator)) // the mirror reads the room again
		tab.waitFor(`!ui.session.mirror.get(%q)`, ticket.ID)
		ben.send(lobby, rejection.Error())
		tab.hasOnce(rejection.Error())
	}
}

// TestRoom_RejectionLanguage: the rule of a rejection appears only in English,
// and other users get a text in their language. A text of the application
// appears as it is.
func TestRoom_RejectionLanguage(t *testing.T) {
	waits.enter(t)
	s := startSite(t, func(o *chat.Options) {
		o.BeforeCommit = func(_ context.Context, _ chat.Action, d *client.Draft) error {
			if d.Text == "rude" {
				return chat.Reject("bitte bleiben Sie freundlich")
			}
			return nil
		}
	})
	ann := s.newUser("ann")
	ben := s.newUser("ben")
	room := s.newRoom(ben, ann)
	tab := ann.openRoom(room)
	assert.NoError(t, ben.SetRole(t.Context(), room.ID, ann.name, client.RoleReader))

	tab.run(`for (const text of ["hello", "rude"]) ui.session.mirror.send(%q, { text })`, room.ID)
	tab.sees(".row.failed [role=alert]", "can send messages in this room; ask a moderator")

	tab.run(`document.documentElement.lang = "de"`)
	tab.sees(".row.failed [role=alert]", "Dazu fehlt Ihnen die Berechtigung.")
	tab.sees(".row.failed [role=alert]", "Bitte bleiben Sie freundlich")
}

// TestRoom_AnnouncementsExpire: the log for screen readers has copies of the
// messages, which must not outlast a deletion for long.
func TestRoom_AnnouncementsExpire(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	tab := ann.openRoom(room)
	tab.sees(".beginning", "")
	tab.run(`const start = setTimeout;
	  globalThis.minutes = [];
	  globalThis.setTimeout = (f, ms) => (ms === 60_000 ? void minutes.push(f) : start(f, ms))`)

	ben.send(room, "my address")
	tab.sees(".announcer", "my address")
	tab.run(`for (const expire of minutes) expire()`)
	tab.expect(`$$(".announcer p").length`, "0")
}

// TestRoom_Messages: a user does everything with the messages of a room.
func TestRoom_Messages(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	old := time.Now().AddDate(-2, 0, 0)
	room.importMessages(&adminpb.ImportedMessage{Id: "1", Sender: ben.name, Text: "long ago", CreateTime: timestamppb.New(old)})
	ben.setDisplayName("@ann " + strings.Repeat("W", 50))

	tab := ann.openRoom(room)
	tab.sees(".divider", fmt.Sprint(old.Year()))
	tab.sees(".head", "ann WWW")
	tab.misses(".head", "@ann")

	plan := ben.send(room, "the **plan**")
	tab.sees(".announcer", ben.name+": the plan")
	ben.send(room, "any thoughts?") // a reply does not quote the message directly above it
	tab.sees(".announcer", "any thoughts?")
	tab.hover(".body", "the plan")
	tab.click(".row:hover .actions [title=Reply]", "")
	tab.say("I like it")
	tab.sees(".row:not(.pending) .quote", "the plan")
	assert.NoError(t, ben.MarkRead(t.Context(), room.ID, plan+2))
	tab.sees(".receipt", "Read by")
	tab.expect(`$$(".announcer p").length <= 2`, "true")

	_, err := ben.React(t.Context(), room.ID, plan, "❤")
	assert.NoError(t, err)
	tab.click(".reactions [aria-pressed=false]", "❤️ 1")
	tab.sees(".reactions [aria-pressed=true]", "❤️ 2")
	tab.waitFor(`$(".reactions button").title.includes(%q)`, ben.name)

	tab.openMenu("the plan", "View reactions")
	tab.sees("dialog", ann.name)
	tab.press("Escape")
	tab.openMenu("the plan", "❤️")
	tab.sees(".reactions [aria-pressed=false]", "❤️ 1")

	tab.openMenu("I like it", "Edit")
	tab.say("I love it")
	tab.sees(".row:has(.edited)", "I love it")
	tab.openMenu("I love it", "Pin")
	tab.sees(".row:has(.pinned)", "I love it")

	tab.openMenu("I love it", "Delete for everyone")
	tab.click("dialog button", "Delete")
	tab.sees(".row.deleted", "This message was deleted")
	tab.openMenu("long ago", "Delete for me")
	tab.click("dialog button", "Delete")
	tab.misses(".row", "long ago")

	// The focus stays in the list, and the keys move it.
	tab.waitFor(`$focused().matches(".scroll")`)
	tab.press("ArrowUp", "ArrowUp", "ArrowUp")
	tab.sees(".row:focus", "the plan")
	tab.press("Escape")
	tab.waitFor(`$focused().matches("textarea")`)

	tab.click("header button", "Notifications")
	tab.click(".menu button", "Mute for 1 hour")
	tab.waitFor(`ui.session.mirror.get(%q).room.notificationSettings?.muteEndTime`, room.ID)

	tab.run(`const dataTransfer = new DataTransfer();
	  dataTransfer.items.add(new File(["hello"], "notes.txt"));
	  globalThis.drag = (type) => $(".row").dispatchEvent(new DragEvent(type, { dataTransfer, bubbles: true, cancelable: true }));
	  drag("dragover")`)
	tab.sees(".drop", "Drop files")
	tab.run(`drag("drop")`)
	tab.sees("chat-composer", "notes.txt")
	tab.misses(".drop", "")
}

// TestRoom_Failures: a rejected message stays, with its reason and with ways to
// go on. So does history that cannot be loaded.
func TestRoom_Failures(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	room.fill(150, ann)
	tab := ben.openRoom(room)
	tab.sees(".row", "message 120")

	setSenders := func(role client.Role) {
		t.Helper()
		_, err := ann.UpdateRoom(t.Context(), room.ID, client.RoomUpdate{Rules: &client.Rules{Send: role}})
		assert.NoError(t, err)
	}

	setSenders(client.RoleOwner)
	tab.sees("textarea:disabled", "")
	tab.run(`for (const text of ["one", "two", "three"]) ui.session.mirror.send(%q, { text })`, room.ID)
	tab.waitFor(`$$(".row.failed").length === 3`)
	tab.sees(".row.failed [role=alert]", "Not sent. ")

	setSenders(client.RoleMember)
	tab.click(".failed button", "Try again")
	tab.hasOnce("one")
	tab.click(".failed button", "Discard")
	tab.misses(".row", "two")
	tab.click(".failed button", "Edit")
	tab.waitFor(`$("textarea").value === "three" && !$(".failed")`)

	tab.run(`ui.session.mirror.loadEarlier = () => Promise.reject(new Error("no history")); $(".scroll").scrollTop = 0`)
	tab.sees(".edge", "No history")
	tab.run(`delete ui.session.mirror.loadEarlier`)
	tab.click(".edge button", "Try again")
	tab.sees(".row", "message 60")
}
