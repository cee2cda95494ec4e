package browsertest

import (
	"net/http"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/client"
)

// TestHostRoom: the JavaScript client addresses a room by its key and cannot
// forge a card. A card without a sender and a renderer appears as its text.
func TestHostRoom(t *testing.T) {
	pages.enter(t)
	s := sharedSite(t)
	ann := s.newUser("ann")
	room := s.newKeyRoom("Order 1", ann)
	room.post(client.Draft{Text: "Order placed", Type: "order", Data: "{}"})

	tab := ann.open(room.tag())
	tab.run(`const target = toKey(%[1]q);
	  globalThis.rejection = await chat.messages.send({ target, type: "order", text: "paid" }).catch(reason);
	  await chat.messages.send({ target, text: "thanks" });
	  globalThis.room = (await chat.rooms.getRoom({ roomKey: %[1]q })).room`, room.Key)
	tab.expect(`[rejection, room.key, room.lastSeq]`, "NOT_ALLOWED,"+room.Key+",2")
	tab.sees(".row", "Order placed")
	tab.misses(".row .tag", "")
}

// TestHostRoom_SuppliedData: the components load the application's avatar from
// another origin. They offer neither to delete its card nor to choose a name.
func TestHostRoom_SuppliedData(t *testing.T) {
	pages.enter(t)
	s := startSite(t, hostUsers(nil))
	ann := s.newUserNamed("ann")
	room := s.newKeyRoom("Order 1", ann)

	cdn := sharedSite(t)
	avatar := cdn.url + cdn.serve("image/svg+xml", "", `<svg xmlns="http://www.w3.org/2000/svg" width="7" height="7"/>`)
	assert.NoError(t, s.node.Admin().EnsureUser(t.Context(), admin.User{ID: "ann", AvatarURI: avatar}))
	_, err := s.node.Admin().PostAs(t.Context(), "ann", client.ToRoom(room.ID), client.Draft{Text: "Accepted", Type: "offer"})
	assert.NoError(t, err)

	tab := ann.open(room.appTag(), pageOptions{noPolicy: true})
	tab.waitFor(`$(".avatar img")?.naturalWidth === 7`)

	tab.hover(".row", "Accepted")
	tab.click(".actions button:last-child", "")
	tab.sees(".menu button", "Copy text")
	tab.misses(".menu button", "Delete for everyone")
	tab.press("Escape")

	tab.openProfile()
	tab.misses("dialog [name=displayName]", "")
}

// TestHostRoom_Avatars: the page of the handler shows the application's picture
// from another origin, or else only the initial. It requests no address that a
// user has chosen.
func TestHostRoom_Avatars(t *testing.T) {
	pages.enter(t)
	s := startSite(t, hostUsers(map[string]string{"ann": "Ann", "ben": "Ben", "cat": "Cat", "eve": "Eve"}))
	ann, ben, cat, eve := s.newUserNamed("ann"), s.newUserNamed("ben"), s.newUserNamed("cat"), s.newUserNamed("eve")
	room := s.newRoom(eve, ann, ben, cat)

	cdn := newHost()
	t.Cleanup(func() { assert.NoError(t, cdn.stop()) })
	cdn.mux.HandleFunc("/chosen", func(http.ResponseWriter, *http.Request) { t.Error("the page has loaded a user's address") })
	picture := testSite{cdn, t}.serve("image/svg+xml", "", `<svg xmlns="http://www.w3.org/2000/svg" width="7" height="7"/>`)
	assert.NoError(t, s.node.Admin().EnsureUser(t.Context(), admin.User{ID: "ben", AvatarURI: cdn.url + picture}))
	assert.NoError(t, s.node.Admin().EnsureUser(t.Context(), admin.User{ID: "cat", AvatarURI: cdn.url + "/missing"}))

	chosen := cdn.url + "/chosen"
	must.Get(eve.UpdateAccount(t.Context(), client.AccountUpdate{AvatarURI: &chosen}))
	must.Get(eve.UpdateRoom(t.Context(), room.ID, client.RoomUpdate{AvatarURI: &chosen}))
	eve.sendDraft(client.ToRoom(room.ID), client.Draft{
		Text:        "from Eve ![picture](" + chosen + ")",
		Attachments: []client.Attachment{{URI: chosen, ThumbnailURI: chosen, MediaType: "image/png", Name: "it.png"}},
	})
	ben.send(room, "from Ben")
	cat.send(room, "from Cat")

	s.mux.HandleFunc("/login", func(w http.ResponseWriter, r *http.Request) {
		http.SetCookie(w, &http.Cookie{Name: "user", Value: "ann"})
		http.Redirect(w, r, "/page/#"+room.ID, http.StatusSeeOther)
	})
	tab := openURL(t, "ann", s.url+"/login", pageOptions{})
	pictureOf := func(text string) string { return `$(".avatar img", ` + tab.find(".row", text) + ` ?? document.head)` }
	tab.waitFor(`%s?.naturalWidth === 7`, pictureOf("from Ben"))
	tab.waitFor(`%s?.checkVisibility() === false`, pictureOf("from Cat"))
	tab.sees(".row", "from Eve")
	tab.expect(`$$("img").filter((e) => e.src.includes("chosen")).length`, "0")
}

// TestHostRoom_FirstVisit: a member is added before the first visit. An open
// page shows the name as soon as that member has read the room.
func TestHostRoom_FirstVisit(t *testing.T) {
	pages.enter(t)
	s := startSite(t, hostUsers(map[string]string{"sam": "Sam", "ann": "Ann Lee"}))
	sam := s.newUserNamed("sam")
	room := s.newKeyRoom("Order 1", sam, testUser{name: "ann"})
	seq := sam.send(room, "Thank you")
	tab := sam.open(room.appTag())
	tab.sees("[part=header]", "Unnamed user")

	ann := s.newUserNamed("ann")
	waitUntil(t, "the cluster has the name", func() bool {
		return must.Get(ann.OwnAccount(t.Context())).DisplayName != ""
	})
	assert.NoError(t, ann.MarkRead(t.Context(), room.ID, seq))
	tab.sees("[part=header]", "Ann Lee")
}

// TestHostRoom_Described: an open page shows the picture and the topic that the
// application gives a room.
func TestHostRoom_Described(t *testing.T) {
	pages.enter(t)
	s := sharedSite(t)
	ann := s.newUser("ann")
	room := s.newKeyRoom("Order 1", ann, s.newUser("sam"))
	tab := ann.open(room.appTag())
	tab.sees("[part=header]", "Order 1")

	photo := s.serve("image/svg+xml", "", `<svg xmlns="http://www.w3.org/2000/svg" width="7" height="7"/>`)
	_, err := s.node.Admin().EnsureRoom(t.Context(), admin.Room{Key: room.Key, Topic: "A book", AvatarURI: photo})
	assert.NoError(t, err)
	tab.sees("[part=header]", "A book")
	tab.waitFor(`$("[part=header] .avatar img")?.naturalWidth === 7`)
	tab.waitFor(`$("[part~=room-entry] .avatar img")?.naturalWidth === 7`)
}

// TestHostRoom_SharedHistory: a room of two looks like a direct room, so it says
// that later members will read it, unless it hides its history.
func TestHostRoom_SharedHistory(t *testing.T) {
	pages.enter(t)
	s := sharedSite(t)
	ann := s.newUser("ann")
	ben := s.newUser("ben")
	room := s.newKeyRoom("Order 1", ann, ben)

	tab := ann.open(room.tag())
	tab.sees(".beginning", "who are added")

	_, err := s.node.Admin().EnsureRoom(t.Context(), admin.Room{Key: room.Key, Rules: &client.Rules{HideHistory: true}})
	assert.NoError(t, err)
	tab.waitFor(`$(".beginning")?.textContent.includes("who are added") === false`)

	direct, err := ann.OpenDirect(t.Context(), ben.name)
	assert.NoError(t, err)
	tab = ann.open(testRoom{direct, s}.tag())
	tab.sees(".beginning", "")
	tab.misses(".beginning", "who are added")
}

// TestHostRoom_WithoutTitle: the other members name a room without a title. No
// text, label or field has its key or the ID of a user.
func TestHostRoom_WithoutTitle(t *testing.T) {
	pages.enter(t)
	s := startSite(t, hostUsers(nil))
	host := s.node.Admin()
	for id, name := range map[string]string{"Xk3Pa": "Ann", "Xk3Pb": "Bob", "Xk3Pc": "Cat"} {
		assert.NoError(t, host.EnsureUser(t.Context(), admin.User{ID: id, DisplayName: name}))
	}
	ann, bob := s.newUserNamed("Xk3Pa"), s.newUserNamed("Xk3Pb")
	match := admin.Room{Key: "match:Xk3P", Members: []string{ann.name, bob.name}, Rules: &client.Rules{Update: client.RoleMember}}
	room := testRoom{must.Get(host.EnsureRoom(t.Context(), match)), s}
	bob.send(room, "hello")

	tab := ann.open(room.appTag(), pageOptions{script: `addEventListener("chat-title", (e) => (document.title = e.detail.title))`})
	isCalled := func(title, initial, placeholder string) {
		t.Helper()
		for _, place := range []string{".beginning b", "[part=header] .name", "[part~=room-entry] .label"} {
			tab.sees(place, title)
		}
		tab.waitFor(`[document.title, $("textarea").placeholder].join().replace(/\p{Bidi_Control}/gu, "") === %q`, title+","+placeholder)
		tab.expect(`$("[part=header] .avatar").textContent`, initial)
		tab.expect(`$$("*").flatMap((e) => [e.innerText, e.title, e.ariaLabel, e.placeholder, e.value]).filter((s) => /Xk3P/.test(s))`, "")
	}
	isCalled("Bob", "B", "Message Bob")

	tab.click("button", "Search messages")
	tab.fill("chat-panel input", "hello")
	tab.sees("chat-panel .jump", "")
	isCalled("Bob", "B", "Message Bob")

	match.Members = []string{"Xk3Pc"}
	must.Get(host.EnsureRoom(t.Context(), match))
	tab.sees("[part=header]", "3 members")
	tab.waitFor(`/Bob.* and .*Cat|Cat.* and .*Bob/.test(document.title)`)

	assert.NoError(t, host.RemoveMembers(t.Context(), room.ID, bob.name, "Xk3Pc"))
	tab.click("[part=header] .title", "")
	tab.click("chat-details button", "Edit name")
	tab.sees("dialog [name=name]", "")
	isCalled("Conversation", "C", "Write a message")
}

// TestHostRoom_BlockedPartner: a room of two says that the partner is blocked,
// and offers to end that. A group stays open.
func TestHostRoom_BlockedPartner(t *testing.T) {
	pages.enter(t)
	s := sharedSite(t)
	ann, eve := s.newUser("ann"), s.newUser("eve")
	order := s.newKeyRoom("Order 1", ann, eve)
	s.newKeyRoom("Everybody", ann, eve, s.newUser("ben"))
	assert.NoError(t, ann.Block(t.Context(), eve.name))

	tab := ann.open(order.appTag())
	tab.waitFor(`/^You blocked .%s/.test($("textarea:disabled")?.placeholder)`, eve.name)
	tab.click(".entry", "Everybody")
	tab.sees("textarea:enabled", "")

	tab.click(".entry", "Order 1")
	tab.sees("textarea:disabled", "")
	tab.click("[part=header] .title", "")
	tab.click("chat-details button", "Unblock")
	tab.sees("textarea:enabled", "")
}

// TestHostRoom_ReadOnlyOnPhone: the reason why a user cannot write is not cut.
func TestHostRoom_ReadOnlyOnPhone(t *testing.T) {
	pages.enter(t)
	s := sharedSite(t)
	ann := s.newUser("ann")
	room := s.newKeyRoom("News", ann)
	must.Get(s.node.Admin().EnsureRoom(t.Context(), admin.Room{Key: room.Key, Rules: &client.Rules{Send: client.RoleModerator}}))

	tab := ann.open(room.tag(), pageOptions{phone: true})
	tab.sees("textarea:disabled", "")
	tab.expect(`$("chat-composer .copy").scrollWidth - $("chat-composer .copy").clientWidth`, "0")
}
